/// The orientation of the camera, EXIF tag 0x0112.
struct EXIFOrientation {
    /// True if rows and columns are exchanged. The other two values are about the rows and columns of the stored
    /// picture.
    let isTransposed: Bool
    let reversesRows: Bool, reversesColumns: Bool

    /// Values other than 2...8 mean upright.
    init(value: Int) {
        isTransposed = (5...8).contains(value)
        reversesRows = [3, 4, 6, 7].contains(value)
        reversesColumns = [2, 3, 7, 8].contains(value)
    }

    var isUpright: Bool { !isTransposed && !reversesRows && !reversesColumns }

    /// Reads the orientation from a JPEG file. It is upright if the file does not have one that can be read.
    init(jpeg file: [UInt8]) {
        // A segment is 0xFF, its kind, its length without these two bytes, and its content. Pixels begin at kind 0xDA.
        var place = 2
        while place + 4 <= file.count, file[place] == 0xFF, file[place + 1] != 0xDA {
            // More of the first byte may stand before a segment.
            if file[place + 1] == 0xFF {
                place += 1
                continue
            }
            let end = place + 2 + Int(file[place + 2]) << 8 + Int(file[place + 3])
            let content = file[min(place + 4, end)..<min(end, file.count)]
            if file[place + 1] == 0xE1, content.starts(with: Self.prefix) {
                self.init(exif: content)
                return
            }
            place = end
        }
        self.init(value: 1)
    }

    /// Reads the orientation from a WebP file, as for JPEG.
    init(webP file: [UInt8]) {
        // After 12 bytes come chunks: a name, the length of the content in four bytes, the content, and a byte if the
        // length is odd.
        var place = 12
        while place + 8 <= file.count {
            let count = file[place + 4..<place + 8].reversed().reduce(0) { $0 << 8 + Int($1) }
            let end = min(place + 8 + count, file.count)
            if file[place...].starts(with: "EXIF".utf8) {
                self.init(exif: file[place + 8..<end])
                return
            }
            place = end + count % 2
        }
        self.init(value: 1)
    }

    /// Reads the orientation from an EXIF profile: a TIFF file, often after "Exif".
    init(exif profile: some Collection<UInt8>) {
        let tiff = Array(profile.starts(with: Self.prefix) ? profile.dropFirst(Self.prefix.count) : profile[...])
        self.init(value: Self.value(tiff: tiff) ?? 1)
    }

    private static let prefix = Array("Exif\0\0".utf8)

    /// The tag's value in the first directory of a TIFF file.
    private static func value(tiff: [UInt8]) -> Int? {
        let isLittleEndian = tiff.starts(with: Array("II".utf8))
        guard isLittleEndian || tiff.starts(with: Array("MM".utf8)) else { return nil }
        func number(at place: Int, byteCount: Int) -> Int? {
            guard place + byteCount <= tiff.count else { return nil }
            let bytes = tiff[place..<place + byteCount]
            return (isLittleEndian ? Array(bytes.reversed()) : Array(bytes)).reduce(0) { $0 << 8 + Int($1) }
        }
        guard let directory = number(at: 4, byteCount: 4), let count = number(at: directory, byteCount: 2) else {
            return nil
        }
        // An entry has 12 bytes: tag, type, count and value. Type 4 is a value of four bytes; the standard has two.
        let entries = (0..<count).lazy.map { directory + 2 + 12 * $0 }
        return entries.first { number(at: $0, byteCount: 2) == 0x0112 }.flatMap { entry in
            number(at: entry + 8, byteCount: number(at: entry + 2, byteCount: 2) == 4 ? 4 : 2)
        }
    }
}

extension EXIFOrientation {
    /// Turns the samples of a stored picture, `[height, width, channels]`, as the photographer saw them.
    func upright<Sample>(_ samples: [Sample], width: Int, height: Int, channels: Int) -> [Sample] {
        let size = isTransposed ? (width: height, height: width) : (width: width, height: height)
        // The stored pixel moves by a fixed number of pixels for each column and each row of the result.
        let rowStep = reversesRows ? -width : width
        let columnStep = reversesColumns ? -1 : 1
        let (xStep, yStep) = isTransposed ? (rowStep, columnStep) : (columnStep, rowStep)
        let first = (reversesRows ? (height - 1) * width : 0) + (reversesColumns ? width - 1 : 0)
        var turned: [Sample] = []
        turned.reserveCapacity(samples.count)
        for y in 0..<size.height {
            var source = (first + y * yStep) * channels
            for _ in 0..<size.width {
                for channel in 0..<channels { turned.append(samples[source + channel]) }
                source += xStep * channels
            }
        }
        return turned
    }
}
