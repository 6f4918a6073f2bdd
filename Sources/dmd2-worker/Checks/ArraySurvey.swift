import DMDArrays
import DMDCoordination
package import DMDDatasets
import DMDFiles

extension DataSurvey {
    /// Reads all arrays of some files. Several files have the same arrays.
    package init(arraysIn all: [String], hints: TableHints = TableHints()) throws(DatasetError) {
        let files = try ArrayFile.withRows(all, hints: hints)
        let contents = try ArrayFile.contents(of: files[0], hints: hints)
        guard !contents.arrays.isEmpty else {
            throw .badArray(name: files[0], problem: contents.closed.first ?? "it has no arrays")
        }
        var singles: [String] = []
        for name in files.count > 1 ? contents.arrays : [] where try Self.isSingleNumber(name, in: files[0], hints) {
            singles.append(name)
        }
        let notes = try ArrayFile.notes(on: files, hints: hints)
        var (findings, readable) = ([String](), [(line: Int, array: NumberArray, doubts: [String])]())
        for name in contents.arrays {
            let head = name.isEmpty ? (files.count == 1 ? "array: " : "") : "\(name.onOneLine): "
            do throws(DatasetError) {
                if files.count == 1 {
                    let array = try ArrayFile.open(files[0], array: name, hints: hints)
                    readable.append((findings.count, array, []))
                    findings.append(head + Self.sizes(of: array))
                } else {
                    // Single numbers in the files are taken for their conditions.
                    let data = try ArrayData(
                        files: files, values: [name], conditions: singles.contains(name) ? [] : singles, hints: hints)
                    readable.append((findings.count, data.values[0], data.doubts.filter { !notes.contains($0) }))
                    findings.append(head + data.summary)
                }
            } catch {
                guard case .badArray(_, let problem) = error, !name.isEmpty else { throw error }
                findings.append(head + problem)
            }
        }
        let ranges = try NumberRange.all(of: readable.map(\.array))
        for ((line, array, doubts), numbers) in zip(readable, ranges) {
            findings[line] += ", " + ([Self.text(numbers, of: array)] + doubts).joined(separator: "; ")
        }
        if let settings = try ArrayFile.textSettings(of: files[0], hints: hints) {
            findings.append(settings)
            if contents.arrays.contains(where: { $0.hasPrefix("Unnamed: ") }) {
                findings.append("a run leaves out the columns without a name")
            }
            if ranges.contains(where: { $0.broken.first != nil }) {
                findings.append(
                    "a run learns where numbers are missing, but refuses infinite ones, and gaps in a condition")
            }
        }
        self.init(findings: findings + contents.closed + notes + Self.identities(in: files, hints))
    }

    /// Empty unless the files are a table that a run takes as it is.
    private static func identities(in files: [String], _ hints: TableHints) -> [String] {
        guard let table = try? ArrayData(files: files, values: [], conditions: [], hints: hints), table.form != nil,
            let found = try? Identities(table).found
        else { return [] }
        return found.sorted { $0.key < $1.key }.map { place, kind in
            "a run leaves out `\(table.valueFields[place].name.onOneLine)`: it holds \(kind); the run's data.keep decides"
        }
    }

    private static func sizes(of array: NumberArray) -> String {
        (array.isSingleNumber ? "a single number" : array.sizes.map(NumberText.count).joined(separator: " x "))
            + (array.isReversed && array.sizes.count > 1 ? " (in MATLAB, in reverse)" : "")
    }

    /// False for arrays that cannot be used.
    private static func isSingleNumber(_ name: String, in file: String, _ hints: TableHints) throws(DatasetError)
        -> Bool
    {
        do throws(DatasetError) {
            return try ArrayFile.open(file, array: name, hints: hints).isSingleNumber
        } catch {
            guard case .badArray = error else { throw error }
            return false
        }
    }

    private static func text(_ numbers: NumberRange, of array: NumberArray) -> String {
        if let words = array.words { return "\(counted(words.count, "word")): \(words.listed())" }
        func note(_ examples: NumberRange.Examples, _ fault: String) -> String {
            examples.first.map {
                "; \(fault) in \(counted(examples.count, "example")), first in "
                    + array.place(of: $0).replacing(array.name + ", ", with: "")
            } ?? ""
        }
        // Most arrays have zeros nearly everywhere or nowhere, such as hits and energies.
        let isOdd = array.time == nil && 100 * numbers.notPositive.count <= array.count
        return (array.time?.text(numbers.bounds) ?? NumberText.range(numbers.bounds))
            + note(numbers.broken, "missing or infinite numbers")
            + (isOdd ? note(numbers.notPositive, "numbers that are not above 0") : "")
    }
}
