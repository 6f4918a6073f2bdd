import DMDCoordination
package import DMDDatasets
import DMDFiles

extension DataSurvey {
    /// Reads all arrays of some files. Several files have the same arrays.
    package init(arraysIn all: [String]) throws(DatasetError) {
        let files = try ArrayFile.withRows(all)
        let contents = try ArrayFile.contents(of: files[0])
        guard !contents.arrays.isEmpty else {
            throw .badArray(name: files[0], problem: contents.closed.first ?? "it has no arrays")
        }
        var findings: [String] = []
        if files.count == 1 {
            for name in contents.arrays { findings.append(try Self.text(of: name, in: files[0])) }
        } else {
            findings = try Self.texts(of: contents.arrays, in: files)
        }
        self.init(findings: findings + contents.closed + (try ArrayFile.notes(on: files[0])))
    }

    /// Name, sizes and range of an array.
    private static func text(of name: String, in path: String) throws(DatasetError) -> String {
        let array: any NumberArray
        do throws(DatasetError) {
            array = try ArrayFile.open(path, array: name)
        } catch {
            guard case .badArray(_, let problem) = error, !name.isEmpty else { throw error }
            return "\(name.onOneLine): \(problem)"
        }
        let sizes =
            array.isSingleNumber ? "a single number" : array.sizes.map(NumberText.count).joined(separator: " x ")
        let inMATLAB = array.isReversed && array.sizes.count > 1 ? " (in MATLAB, in reverse)" : ""
        return "\(name.isEmpty ? "array" : name.onOneLine): \(sizes)\(inMATLAB), \(try range(of: array))"
    }

    /// What the examples of each array are, and its range. Single numbers in the files are taken for their conditions.
    private static func texts(of names: [String], in files: [String]) throws(DatasetError) -> [String] {
        var singles: [String] = []
        for name in names where try isSingleNumber(name, in: files[0]) { singles.append(name) }
        var texts: [String] = []
        let notes = try ArrayFile.notes(on: files[0])
        for name in names {
            let head = name.isEmpty ? "" : "\(name.onOneLine): "
            do throws(DatasetError) {
                let data = try ArrayData(
                    files: files, values: [name], conditions: singles.contains(name) ? [] : singles)
                let doubt = data.doubts.filter { !notes.contains($0) }.map { "; \($0)" }.joined()
                texts.append(head + data.summary + ", \(try range(of: data.values[0]))" + doubt)
            } catch {
                guard case .badArray(_, let problem) = error, !name.isEmpty else { throw error }
                texts.append(head + problem)
            }
        }
        return texts
    }

    /// False for arrays that cannot be used.
    private static func isSingleNumber(_ name: String, in file: String) throws(DatasetError) -> Bool {
        do throws(DatasetError) {
            return try ArrayFile.open(file, array: name).isSingleNumber
        } catch {
            guard case .badArray = error else { throw error }
            return false
        }
    }

    private static func range(of array: any NumberArray) throws(DatasetError) -> String {
        if let words = array.words { return "\(counted(words.count, "word")): \(words.listed())" }
        let numbers = try NumberRange(array)
        func note(_ examples: NumberRange.Examples, _ fault: String) -> String {
            examples.first.map {
                "; \(fault) in \(counted(examples.count, "example")), first in "
                    + array.place(of: $0).replacing(array.name + ", ", with: "")
            } ?? ""
        }
        // Most arrays have zeros nearly everywhere or nowhere, such as hits and energies.
        let isOdd = 100 * numbers.notPositive.count <= array.count
        return NumberText.range(numbers.bounds)
            + note(numbers.broken, "missing or infinite numbers")
            + (isOdd ? note(numbers.notPositive, "numbers that are not above 0") : "")
    }
}
