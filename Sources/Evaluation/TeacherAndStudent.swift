/// Something that the evaluation has for both generators, such as their samples or a figure.
package struct TeacherAndStudent<Value> {
    package let teacher: Value, student: Value

    package init(teacher: Value, student: Value) { (self.teacher, self.student) = (teacher, student) }

    /// From a list in the order of ``both``.
    package init(_ both: [Value]) { self.init(teacher: both[0], student: both[1]) }

    package var both: [Value] { [teacher, student] }

    package func map<Other>(_ change: (Value) throws -> Other) rethrows -> TeacherAndStudent<Other> {
        .init(try both.map(change))
    }
}
