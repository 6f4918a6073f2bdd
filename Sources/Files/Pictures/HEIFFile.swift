import CDMDHEIF

/// HEIC and AVIF pictures, as phones save them, read by libheif.
enum HEIFFile {
    /// The names of the formats that a file can have in its first bytes, after "ftyp".
    private static let brands = ["heic", "heix", "heim", "heis", "hevc", "hevx", "mif1", "msf1", "avif", "avis"]

    /// True if the bytes begin like such a file.
    static func matches(_ bytes: [UInt8]) -> Bool {
        guard let first = boxes(in: bytes, 0..<bytes.count).first, first.kind == "ftyp" else { return false }
        // The brand, a version, and further brands.
        return stride(from: first.content.lowerBound, through: first.content.upperBound - 4, by: 4).contains { place in
            brands.contains { bytes[place..<place + 4].elementsEqual($0.utf8) }
        }
    }

    /// The main picture of the file, in colour and upright. Transparent pixels become white.
    ///
    /// Throws: if the file is not complete, or if libheif is not on this machine.
    static func decode(_ bytes: [UInt8]) throws(PictureError) -> Raster {
        let file = withoutSharedReferences(bytes)
        var picture = shim_heif_picture()
        shim_heif_read(file, file.count, Raster.mostPixels, &picture)
        guard let start = picture.samples else {
            let message = withUnsafeBytes(of: picture.message) { String(field: $0) }
            throw PictureError(reason: message.split(whereSeparator: \.isNewline).joined(separator: " "))
        }
        defer { free(start) }
        let (width, height, channels) = (Int(picture.width), Int(picture.height), Int(picture.channels))
        var samples = Array(UnsafeBufferPointer(start: start, count: width * height * channels))
        if picture.is_premultiplied { Raster.divideByOpacity(&samples, channels: 3, most: 255) }
        return Raster(
            width: width, height: height, channels: 3,
            samples: channels == 4 ? Raster.onWhite(samples, channels: 3) : samples)
    }

    /// The file without references from notes and auxiliary pictures to more than one picture.
    ///
    /// HDR photos of iPhones have them since iOS 18, and libheif before 1.18 refuses such a file. The photo itself does
    /// not need them.
    private static func withoutSharedReferences(_ bytes: [UInt8]) -> [UInt8] {
        var file = bytes
        for meta in boxes(in: bytes, 0..<bytes.count) where meta.kind == "meta" {
            for list in boxes(in: bytes, meta.content.dropFirst(4)) where list.kind == "iref" {
                // The first byte is the version. A reference has the number of its origin, and how many pictures it
                // names.
                let originSize = bytes[list.content].first == 0 ? 2 : 4
                for reference in boxes(in: bytes, list.content.dropFirst(4)) {
                    let start = reference.content.lowerBound
                    let count = bytes[reference.content].dropFirst(originSize).prefix(2)
                    if ["cdsc", "auxl"].contains(reference.kind) && !count.elementsEqual([0, 1]) {
                        file.replaceSubrange(start - 4..<start, with: "free".utf8)
                    }
                }
            }
        }
        return file
    }

    /// The parts of a file, or of a part of it: the length of each in four bytes, its kind, and its content.
    private static func boxes(in bytes: [UInt8], _ range: Range<Int>) -> [(kind: String, content: Range<Int>)] {
        func number(at place: Int, byteCount: Int) -> UInt64 {
            bytes[place..<place + byteCount].reduce(0) { $0 << 8 | UInt64($1) }
        }
        var boxes: [(String, Range<Int>)] = []
        var place = range.lowerBound
        while place + 8 <= range.upperBound {
            let rest = UInt64(range.upperBound - place)
            var (size, header) = (number(at: place, byteCount: 4), 8)
            // 1 means that the length follows in eight bytes, and 0 that the part goes to the end.
            if size == 1 && rest >= 16 { (size, header) = (number(at: place + 8, byteCount: 8), 16) }
            if size == 0 { size = rest }
            guard size >= header, size <= rest else { break }
            boxes.append(
                (String(decoding: bytes[place + 4..<place + 8], as: UTF8.self), place + header..<place + Int(size)))
            place += Int(size)
        }
        return boxes
    }
}
