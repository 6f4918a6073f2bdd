/// Says which entries of an example are drawn, by one of its conditions. The others are padding, gaps or known values.
///
/// Real examples, samples and denoised examples all get the same numbers there, so no loss and no judge finds a difference in them.
package struct EntryMask: Sendable, Equatable, Codable {
    /// An array among the numbers of the conditions, which is repeated along the axes of an example that it lacks.
    package struct Source: Sendable, Equatable, Codable {
        package let places: Range<Int>
        /// The neighbouring entries that share a number.
        package let repeats: Int

        /// Nil unless `sizes` are the first axes of the example, of which those at either end may be 1.
        package init?(first: Int, sizes: [Int], inExampleOf example: [Int]) {
            let own = (sizes.firstIndex { $0 > 1 } ?? 0)..<((sizes.lastIndex { $0 > 1 } ?? -1) + 1)
            let isWhole = sizes.filter { $0 > 1 } == example.filter { $0 > 1 }
            guard isWhole || sizes.count <= example.count && sizes[own] == example[own] else { return nil }
            (places, repeats) = (
                first..<first + sizes.reduce(1, *), isWhole ? 1 : example[own.upperBound...].reduce(1, *)
            )
        }

        package func place(ofEntry entry: Int) -> Int { places.lowerBound + entry / repeats % places.count }
    }

    /// 0 for an entry that is not drawn.
    package let flags: Source
    /// The values of such entries; nil if they are 0.
    package let known: Source?

    package init(flags: Source, known: Source? = nil) { (self.flags, self.known) = (flags, known) }

    /// False in a damaged file.
    package func fits(conditionCount: Int) -> Bool {
        [flags, known ?? flags].allSatisfy {
            $0.repeats > 0 && !$0.places.isEmpty && $0.places.lowerBound >= 0 && $0.places.upperBound <= conditionCount
        }
    }

    /// Without conditions, as when a teacher learns for guidance, all entries are drawn.
    package func isDrawn(_ entry: Int, _ conditions: [some FloatingPoint]) -> Bool {
        conditions.isEmpty || !conditions[flags.place(ofEntry: entry)].isZero
    }

    /// The example with the known values, or 0, in the entries that are not drawn.
    package func completed<Number: FloatingPoint>(_ example: [Number], _ conditions: [Number]) -> [Number] {
        example.indices.map { entry in
            isDrawn(entry, conditions) ? example[entry] : known.map { conditions[$0.place(ofEntry: entry)] } ?? 0
        }
    }

    /// The same with 0 in all of them.
    package func cleared(_ example: [Float], _ conditions: [some FloatingPoint]) -> [Float] {
        example.indices.map { isDrawn($0, conditions) ? example[$0] : 0 }
    }

    /// The place of the flag for each of the ``known`` numbers, in an example of so many entries. Nil if there are none, or if one
    /// serves entries with different flags.
    package func flagsOfKnown(entryCount: Int) -> [Int]? {
        guard let known else { return nil }
        let places = known.places.indices.map { flags.place(ofEntry: ($0 - known.places.lowerBound) * known.repeats) }
        let areUnique = (0..<entryCount).allSatisfy {
            places[known.place(ofEntry: $0) - known.places.lowerBound] == flags.place(ofEntry: $0)
        }
        return areUnique ? places : nil
    }

    /// For statistics of single numbers: an entry that is not drawn gets a value that other examples have in its place, or else any
    /// drawn value.
    package func imputed(_ examples: [[Double]], _ conditions: [[Double]]) -> [[Double]] {
        let donors = examples[0].indices.map { entry in
            examples.indices.filter { isDrawn(entry, conditions[$0]) }.map { examples[$0][entry] }
        }
        let other = donors.joined().first ?? 0
        return examples.indices.map { row in
            donors.enumerated().map { entry, own in
                isDrawn(entry, conditions[row]) ? examples[row][entry] : own.isEmpty ? other : own[row % own.count]
            }
        }
    }
}
