package import DMDFiles
import Foundation

/// A picture of a file with several.
struct PageOfFile: Sendable, Equatable {
    /// Counts from 1.
    let number: Int
    let place: TIFFFile.Page
}

extension StoredFile {
    /// Each picture in the file. A file that cannot be read counts as one.
    var pages: [StoredFile] {
        let ending = FileExtension.of(memberName ?? path)
        guard FileExtension.tiff.contains(ending), let (file, range) = try? place(),
            let pages = try? withExtendedLifetime(file, { try Self.tiff(in: $0, range)?.pages() }), pages.count > 1
        else { return [self] }
        return pages.enumerated().map { index, place in
            var picture = self
            picture.page = PageOfFile(number: index + 1, place: place)
            return picture
        }
    }

    /// Reads the picture.
    ///
    /// Throws: `badPicture` if it is missing, or if it is not a complete picture.
    package func picture() throws(DatasetError) -> Picture {
        // A missing picture counts as a broken one.
        guard FileManager.default.fileExists(atPath: path) else {
            throw .badPicture(path: name, reason: "there is no such file")
        }
        var tiff: TIFFFile?
        do {
            // A member of a zip file is read whole for its checksum: a stack of pages, with the first of them.
            if zip != nil, page == nil { return try PictureFile.decode(bytes()) }
            if page?.number == 1 { try zip?.read() }
            let (file, range) = try place()
            defer { withExtendedLifetime(file) {} }
            tiff = try Self.tiff(in: file, range)
            return try tiff?.picture(page?.place) ?? PictureFile.decode(bytes())
        } catch DatasetError.corruptFile where page == nil {
            throw .badPicture(path: name, reason: "its checksum does not match")
        } catch let error as PictureError {
            if let code = tiff?.systemError { throw .readFailed(path: path, reason: systemErrorText(code)) }
            throw .badPicture(path: name, reason: error.reason)
        } catch let error as DatasetError {
            throw error
        } catch {
            throw .badPicture(path: name, reason: "\(error)")
        }
    }

    /// Opens the file if it is a TIFF file. Only the picture that is asked for is read then, and not all of a large stack.
    private static func tiff(in file: OpenFile, _ range: Range<Int>) throws -> TIFFFile? {
        guard TIFFFile.matches(try file.bytes(range.prefix(4))) else { return nil }
        return try TIFFFile(descriptor: file.descriptor, range)
    }
}
