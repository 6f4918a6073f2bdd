import DMDDatasets
import Foundation
import Testing

/// Arrays as h5py, netCDF4, xarray, pandas, PyTables, scipy and numpy write them. `scripts/compare/check-array-forms` has made the files,
/// and the list of the numbers that these programs read.
struct ArrayFormTests {
    private static let folder = Bundle.module.bundleURL.appending(path: "Fixtures/forms")

    struct Form: Decodable, CustomTestStringConvertible {
        let name: String, file: String, array: String
        /// The numbers, of which nil is missing; or a part of the message that refuses the array.
        let sizes: [Int]?, numbers: [Double?]?, refused: String?

        var testDescription: String { name }
    }

    private static let forms =
        (try? JSONDecoder().decode([Form].self, from: Data(contentsOf: folder.appending(path: "forms.json")))) ?? []

    @Test("The numbers that other programs read are those that the networks see")
    func numbers() throws {
        #expect(Self.forms.count > 100)
        for form in Self.forms {
            let path = Self.folder.appending(path: form.file).path
            do {
                let array = try ArrayFile.open(path, array: form.array)
                let (sizes, expected) = (form.sizes ?? [], form.numbers ?? [])
                #expect(array.isSingleNumber ? sizes.isEmpty : array.sizes == sizes, "\(form.name)")
                let numbers = try array.examples(0..<array.count)
                // The products of scales are rounded in double precision here, and sometimes in single precision there.
                let areEqual = zip(numbers, expected).allSatisfy { number, expected in
                    expected.map { abs(number - $0) <= 1e-6 * abs($0) } ?? number.isNaN
                }
                #expect(numbers.count == expected.count && areEqual, "\(form.name): \(numbers), not \(expected)")
            } catch {
                #expect(form.refused.map { "\(error)".contains($0) } == true, "\(form.name): \(error)")
            }
        }
    }

    @Test("An array that cannot be read is refused with its kind and a cure")
    func refusals() {
        for form in Self.forms where form.refused != nil {
            #expect(throws: DatasetError.self, "\(form.name)") {
                try ArrayFile.open(Self.folder.appending(path: form.file).path, array: form.array)
            }
        }
    }
}
