import DMDLibrary
import DMDTransforms

// The functions of include/dmd2.h. The header describes their arguments.

private final class OpenStudent: Sendable {
    let student: Student
    let valueCount: Int

    init(_ student: Student, sizes: [Int]) { (self.student, valueCount) = (student, sizes.reduce(1, *)) }

    static func at(_ pointer: UnsafeRawPointer) -> OpenStudent {
        Unmanaged<OpenStudent>.fromOpaque(pointer).takeUnretainedValue()
    }

    func generate<Number: BinaryFloatingPoint>(
        _ count: Int, _ conditions: UnsafePointer<Number>?, _ seed: UInt64, _ values: UnsafeMutablePointer<Number>
    ) -> StudentGraph.Status {
        guard count > 0 else { return .made }
        let width = student.conditionColumns.count
        let rows = (0..<count).map { row in (0..<width).map { Double(conditions?[row * width + $0] ?? .nan) } }
        guard let events = try? student.events(conditions: rows, seed: seed) else { return .refused }
        for (place, number) in events.values.joined().enumerated() { values[place] = Number(number) }
        return events.extrapolated.isEmpty ? .made : .extrapolated
    }
}

/// Opens the file of a student.
@_cdecl("dmd2_open")
public func open(
    _ path: UnsafePointer<CChar>, _ message: UnsafeMutablePointer<CChar>?, _ size: Int
) -> UnsafeMutableRawPointer? {
    do {
        try Threads.checkProcessor()
        let student = try Student(contentsOf: String(cString: path))
        guard let sizes = student.exampleSizes else {
            throw DMDError.argument("\(String(cString: path)) makes images, and this library makes arrays only")
        }
        return Unmanaged.passRetained(OpenStudent(student, sizes: sizes)).toOpaque()
    } catch {
        guard let message, size > 0 else { return nil }
        let bytes = "\(error)".utf8.prefix(size - 1).map { CChar(bitPattern: $0) } + [0]
        message.update(from: bytes, count: bytes.count)
        return nil
    }
}

/// Closes a student and frees its memory.
@_cdecl("dmd2_close")
public func close(_ student: UnsafeMutableRawPointer?) {
    if let student { Unmanaged<OpenStudent>.fromOpaque(student).release() }
}

/// The number of values in an example.
@_cdecl("dmd2_value_count")
public func valueCount(_ student: UnsafeRawPointer) -> Int { OpenStudent.at(student).valueCount }

/// The number of conditions that an example needs.
@_cdecl("dmd2_condition_count")
public func conditionCount(_ student: UnsafeRawPointer) -> Int {
    OpenStudent.at(student).student.conditionColumns.count
}

/// Writes the range that a condition has in the data. Returns 0, or 1 if it is not known.
@_cdecl("dmd2_condition_range")
public func conditionRange(
    _ student: UnsafeRawPointer, _ index: Int, _ least: UnsafeMutablePointer<Double>,
    _ most: UnsafeMutablePointer<Double>
) -> Int32 {
    let columns = OpenStudent.at(student).student.conditionColumns
    guard columns.indices.contains(index), let range = columns[index].range else { return 1 }
    (least.pointee, most.pointee) = (range.lowerBound, range.upperBound)
    return 0
}

/// Makes examples, and returns their status.
@_cdecl("dmd2_generate")
public func generate(
    _ student: UnsafeRawPointer, _ count: Int, _ conditions: UnsafePointer<Float>?, _ seed: UInt64,
    _ values: UnsafeMutablePointer<Float>
) -> Int32 {
    let opened = OpenStudent.at(student)
    return (opened.student.needsDouble ? .needsFloat64 : opened.generate(count, conditions, seed, values)).rawValue
}

/// The same in double precision.
@_cdecl("dmd2_generate_double")
public func generateDouble(
    _ student: UnsafeRawPointer, _ count: Int, _ conditions: UnsafePointer<Double>?, _ seed: UInt64,
    _ values: UnsafeMutablePointer<Double>
) -> Int32 {
    OpenStudent.at(student).generate(count, conditions, seed, values).rawValue
}
