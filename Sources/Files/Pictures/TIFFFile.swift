import CDMDTIFF
import Foundation

/// An open TIFF file, read by libtiff. It may have many pictures.
package final class TIFFFile {
    /// If the file is in memory, its `bytes` are a copy that this owns.
    private let file: UnsafeMutablePointer<shim_tiff_file>
    private let tiff: OpaquePointer

    /// True if the bytes begin like a TIFF file. The second number is that of files with more than 4 GiB.
    package static func matches(_ bytes: [UInt8]) -> Bool {
        [[0x49, 0x49, 42, 0], [0x4D, 0x4D, 0, 42], [0x49, 0x49, 43, 0], [0x4D, 0x4D, 0, 43]].contains(
            Array(bytes.prefix(4)))
    }

    /// Opens a part of a file, which must stay open as long as this.
    ///
    /// Throws: if it is no TIFF file, or ends before its first directory.
    package convenience init(descriptor: Int32, _ range: Range<Int>) throws(PictureError) {
        var content = shim_tiff_file()
        (content.descriptor, content.start, content.count) = (descriptor, UInt64(range.lowerBound), UInt64(range.count))
        try self.init(content: content)
    }

    /// Opens a file whose bytes are in memory.
    package convenience init(_ bytes: [UInt8]) throws(PictureError) {
        let copy = UnsafeMutablePointer<UInt8>.allocate(capacity: bytes.count + 1)
        copy.initialize(from: bytes, count: bytes.count)
        var content = shim_tiff_file()
        content.bytes = UnsafePointer(copy)
        (content.descriptor, content.count) = (-1, UInt64(bytes.count))
        try self.init(content: content)
    }

    fileprivate static let takesMessages: Void = shim_tiff_take_messages()

    private init(content: shim_tiff_file) throws(PictureError) {
        _ = Self.takesMessages
        file = .allocate(capacity: 1)
        file.initialize(to: content)
        guard let tiff = shim_tiff_open(file, "rm") else {
            let error = PictureError(file)
            content.bytes?.deallocate()
            file.deallocate()
            throw error
        }
        self.tiff = tiff
    }

    deinit {
        TIFFClose(tiff)
        file.pointee.bytes?.deallocate()
        file.deallocate()
    }

    /// Why the file could not be read; nil if it could.
    package var systemError: Int32? { file.pointee.system_error == 0 ? nil : file.pointee.system_error }

    private func describe() -> shim_tiff_picture {
        var picture = shim_tiff_picture()
        shim_tiff_describe(tiff, &picture)
        return picture
    }
}

extension PictureError {
    /// What libtiff first complained about.
    fileprivate init(_ file: UnsafeMutablePointer<shim_tiff_file>) {
        let message = withUnsafeBytes(of: file.pointee.message) { String(field: $0) }
        let endsEarly = message.hasPrefix("Read error") && file.pointee.system_error == 0
        self.init(reason: endsEarly ? "the file ends early" : message.isEmpty ? "damaged TIFF file" : message)
    }
}

// MARK: - The pictures of a file

extension TIFFFile {
    /// Where a picture of a file is.
    package struct Page: Sendable, Equatable {
        /// The place of its directory, and how far its pixels are behind those of this directory.
        fileprivate let directory: UInt64, shift: UInt64
    }

    /// The pictures in the file. Smaller copies of others are none, and neither are masks.
    ///
    /// Throws: if the file ends early, or if its pages are not pictures of their own but the channels of one.
    package func pages() throws(PictureError) -> [Page] {
        let first = describe()
        let stack = ImageStack(first.description.map { String(cString: $0) } ?? "")
        var found: [(page: Page, width: Int, height: Int, kind: UInt32)] = []
        repeat {
            let picture = describe()
            found.append(
                (
                    Page(directory: TIFFCurrentDirOffset(tiff), shift: 0), Int(picture.width), Int(picture.height),
                    picture.kind
                ))
        } while TIFFReadDirectory(tiff) == 1
        guard file.pointee.message.0 == 0 else { throw PictureError(file) }
        let whole = found.filter { $0.kind & UInt32(FILETYPE_REDUCEDIMAGE | FILETYPE_MASK) == 0 }
        let largest = whole.max { $0.width < $1.width } ?? found[0]
        let pages = (whole.isEmpty ? [found[0]] : whole).filter { page in
            // Not all programs mark their smaller copies.
            page.width == largest.width || page.height >= largest.height
                || abs(page.width * largest.height - page.height * largest.width) > max(largest.width, largest.height)
        }.map(\.page)
        if found.count == 1, stack.count > 1 { return try pagesBehind(pages[0], first, count: stack.count) }
        let channels = stack.channels / (stack.countsSamples ? max(1, Int(first.samples)) : 1)
        if channels > 1, pages.count > 1, pages.count.isMultiple(of: channels) {
            throw PictureError(
                reason:
                    "\(channels) channels on pages of their own; save each channel in a file of its own, or all as an array "
                    + "(npy, HDF5)")
        }
        return pages
    }

    /// Large stacks of ImageJ describe only their first picture. The pixels of the others follow.
    private func pagesBehind(_ page: Page, _ picture: shim_tiff_picture, count: Int) throws(PictureError) -> [Page] {
        let size = (0..<TIFFNumberOfStrips(tiff)).reduce(0) { $0 + TIFFGetStrileByteCount(tiff, $1) }
        guard Int(picture.compression) == COMPRESSION_NONE, picture.tile_width == 0,
            picture.pixels_start + size * UInt64(count) <= file.pointee.count
        else { throw PictureError(reason: "\(count) pictures are announced, but the file ends early") }
        return (0..<count).map { Page(directory: page.directory, shift: UInt64($0) * size) }
    }
}

/// What microscopes and their programs write about a stack of pictures, as text with its first one.
private struct ImageStack {
    /// Pictures that no directories describe; 1 if there is nothing about it.
    private(set) var count = 1
    private(set) var channels = 1
    /// True if red, green and blue of a pixel count as channels.
    private(set) var countsSamples = false

    init(_ text: String) {
        if text.hasPrefix("ImageJ=") {
            // Lines such as `images=30`.
            let lines = text.split(whereSeparator: \.isNewline).map { $0.split(separator: "=", maxSplits: 1) }
            let values = Dictionary(lines.filter { $0.count == 2 }.map { ($0[0], Int($0[1]) ?? 1) }) { first, _ in first
            }
            (count, channels) = (values["images"] ?? 1, values["channels"] ?? 1)
        } else if let pixels = text.firstRange(of: "<Pixels "), text.contains("openmicroscopy.org") {
            let size = text[pixels.upperBound...].prefix { $0 != ">" }.firstMatch(of: /SizeC="([0-9]+)"/)
            (channels, countsSamples) = (size.flatMap { Int($0.1) } ?? 1, true)
        }
    }
}

// MARK: - Pixels

extension TIFFFile {
    /// Reads a picture; without a page, the only one of the file. Smaller numbers of bits than 8 become 0 to 255.
    ///
    /// Throws: if the file is not complete, or if the picture is neither grey nor in colour.
    package func picture(_ page: Page? = nil) throws(PictureError) -> Picture {
        let pages = if let page { [page] } else { try pages() }
        guard pages.count == 1 else { throw PictureError(reason: "\(pages.count) pictures in one file") }
        file.pointee.shift = 0
        guard TIFFSetSubDirectory(tiff, pages[0].directory) == 1 else { throw PictureError(file) }
        let header = describe()
        file.pointee.shift = pages[0].shift
        let (width, height) = (Int(header.width), Int(header.height))
        guard width > 0, height > 0, width * height <= Raster.mostPixels else {
            throw PictureError(reason: "\(width) x \(height) pixels")
        }
        return try PixelReader(tiff, header, file).picture()
            .upright(from: EXIFOrientation(value: Int(header.orientation)))
    }
}

/// Reads the pixels of a file's current directory.
private struct PixelReader {
    private let tiff: OpaquePointer
    private let header: shim_tiff_picture
    private let file: UnsafeMutablePointer<shim_tiff_file>
    private let width: Int, height: Int
    /// The samples of a pixel in the file. The last one may be its opacity.
    private let sampleCount: Int
    private let hasOpacity: Bool
    private let bits: Int

    init(_ tiff: OpaquePointer, _ header: shim_tiff_picture, _ file: UnsafeMutablePointer<shim_tiff_file>) {
        (self.tiff, self.header, self.file) = (tiff, header, file)
        (width, height, bits) = (Int(header.width), Int(header.height), Int(header.bits))
        sampleCount = Int(header.samples)
        // Without a note on what it is, the fourth number of a colour picture is its opacity.
        hasOpacity =
            header.extra_count > 0
            ? [EXTRASAMPLE_ASSOCALPHA, EXTRASAMPLE_UNASSALPHA].contains(Int32(header.extra_kind))
            : Int32(header.photometric) == PHOTOMETRIC_RGB && sampleCount == 4
    }

    private var channels: Int { sampleCount - (hasOpacity ? 1 : 0) }

    /// The colours in the file are multiplied by their opacity (TIFF 6.0, section 18).
    private var isPremultiplied: Bool { hasOpacity && Int32(header.extra_kind) == EXTRASAMPLE_ASSOCALPHA }

    /// White is 0 in the file.
    private var isInverted: Bool { Int32(header.photometric) == PHOTOMETRIC_MINISWHITE }

    func picture() throws(PictureError) -> Picture {
        guard TIFFIsCODECConfigured(header.compression) == 1 else {
            throw PictureError(
                reason: "compressed in an unusual way (number \(header.compression)); save it with LZW or deflate")
        }
        switch Int32(header.photometric) {
        case PHOTOMETRIC_SEPARATED: throw PictureError(reason: "CMYK colours; save it in RGB")
        case PHOTOMETRIC_CFA: throw PictureError(reason: "the raw data of a camera; save it in RGB")
        case PHOTOMETRIC_YCBCR where Int32(header.compression) == COMPRESSION_JPEG: shim_tiff_ask_for_colours(tiff)
        case PHOTOMETRIC_YCBCR, PHOTOMETRIC_CIELAB, PHOTOMETRIC_ICCLAB, PHOTOMETRIC_ITULAB, PHOTOMETRIC_LOGL,
            PHOTOMETRIC_LOGLUV:
            return try converted()
        default: break
        }
        guard channels == 1 || channels == 3 else {
            throw PictureError(
                reason: "\(channels) channels, but a picture has 1 or 3; save such pictures as an array (npy, HDF5)")
        }
        let isUnsigned = [SAMPLEFORMAT_UINT, SAMPLEFORMAT_VOID].contains(Int32(header.format))
        guard isUnsigned ? (1...64).contains(bits) : Self.sizes[Int32(header.format)]?.contains(bits) ?? false else {
            throw PictureError(reason: "numbers of an unusual kind; save them with 16 bits, or as an array (npy, HDF5)")
        }
        if Int32(header.photometric) == PHOTOMETRIC_PALETTE { return try coloured() }
        guard isUnsigned, bits <= 16, bits <= 8 || gapValue == nil else { return try numbers() }
        let most = bits <= 8 ? 255 : 1 << bits - 1
        if bits > 8 {
            let samples = plain(try samples(shim_tiff_words, UInt16.self), most: most)
            return Picture(
                width: width, height: height, channels: channels,
                hasOpacity ? Picture.onWhite(samples, channels: channels, most: most) : .words(samples, most: most))
        }
        var samples = plain(try samples(shim_tiff_bytes, UInt8.self), most: most)
        if hasOpacity { samples = Raster.onWhite(samples, channels: channels) }
        return Picture(width: width, height: height, channels: channels, .bytes(samples))
    }

    /// The same samples with 0 for black, and with colours that do not depend on their opacity.
    private func plain<Sample: FixedWidthInteger>(_ stored: consuming [Sample], most: Int) -> [Sample] {
        var samples = stored
        if isPremultiplied { Raster.divideByOpacity(&samples, channels: channels, most: most) }
        if isInverted {
            for place in samples.indices where place % sampleCount < channels {
                samples[place] = Sample(most) - samples[place]
            }
        }
        return samples
    }

    /// The bits that signed numbers and floating-point numbers can have.
    private static let sizes = [SAMPLEFORMAT_INT: [8, 16, 32, 64], SAMPLEFORMAT_IEEEFP: [16, 24, 32, 64]]

    /// The number that GDAL writes where nothing was measured. 0 is black anyway.
    private var gapValue: Float? {
        let text = header.no_data.map { String(cString: $0) } ?? ""
        return Float(text.filter { !$0.isWhitespace }).flatMap { $0 == 0 ? nil : $0 }
    }

    /// Signed numbers, floating-point numbers, and those with gaps.
    private func numbers() throws(PictureError) -> Picture {
        let samples = try samples(shim_tiff_floats, Float.self)
        let gap = gapValue
        let valueBits = Int32(header.format) == SAMPLEFORMAT_INT ? bits - 1 : bits
        let opaque = Int32(header.format) == SAMPLEFORMAT_IEEEFP ? 1 : Float(UInt64.max >> (64 - valueBits))
        var numbers: [Float] = []
        numbers.reserveCapacity(width * height * channels)
        for pixel in stride(from: 0, to: samples.count, by: sampleCount) {
            let isTransparent = hasOpacity && samples[pixel + channels] == 0
            let opacity = isPremultiplied ? samples[pixel + channels] / opaque : 1
            for stored in samples[pixel..<pixel + channels] {
                let sample = stored / opacity
                let isGap = sample.isNaN || stored == gap
                numbers.append(isTransparent ? .infinity : isGap ? -.infinity : isInverted ? -sample : sample)
            }
        }
        return Picture(width: width, height: height, channels: channels, .numbers(numbers))
    }

    /// A picture whose samples are places in a list of colours.
    private func coloured() throws(PictureError) -> Picture {
        guard sampleCount == 1, bits <= 16, let red = header.red, let green = header.green, let blue = header.blue
        else {
            throw PictureError(reason: "damaged TIFF file")
        }
        let colours = (0..<1 << bits).map { [red[$0], green[$0], blue[$0]] }
        // Colours have 16 bits. Some programs write 8.
        let shift = colours.joined().contains { $0 > 255 } ? 8 : 0
        let bytes = colours.map { $0.map { UInt8($0 >> shift) } }
        let samples = try samples(shim_tiff_words, UInt16.self)
        return Picture(width: width, height: height, channels: 3, .bytes(samples.flatMap { bytes[Int($0)] }))
    }

    /// Lets libtiff turn unusual colours into red, green and blue of 8 bits.
    private func converted() throws(PictureError) -> Picture {
        var pixels = [UInt32](repeating: 0, count: width * height)
        let orientation = Int32(header.orientation == 0 ? 1 : header.orientation)
        guard TIFFReadRGBAImageOriented(tiff, header.width, header.height, &pixels, orientation, 1) == 1 else {
            throw PictureError(file)
        }
        return Picture(
            width: width, height: height, channels: 3,
            .bytes(pixels.flatMap { [UInt8($0 & 255), UInt8($0 >> 8 & 255), UInt8($0 >> 16 & 255)] }))
    }

    /// All samples of the picture, `[height, width, sampleCount]`, whether the file has them in strips, tiles or planes.
    private func samples<Sample>(_ type: shim_tiff_type, _: Sample.Type) throws(PictureError) -> [Sample] {
        try [Sample](count: width * height * sampleCount) { samples throws(PictureError) in
            try read(type, into: UnsafeMutableRawPointer(samples.baseAddress), sampleSize: MemoryLayout<Sample>.size)
        }
    }

    private func read(
        _ type: shim_tiff_type, into target: UnsafeMutableRawPointer?, sampleSize: Int
    ) throws(PictureError) {
        let isTiled = header.tile_width > 0
        let isSeparate = Int32(header.planes) == PLANARCONFIG_SEPARATE && sampleCount > 1
        let rowSize = Int(isTiled ? TIFFTileRowSize(tiff) : TIFFScanlineSize(tiff))
        let blockSize = Int(isTiled ? TIFFTileSize(tiff) : TIFFStripSize(tiff))
        let blockWidth = isTiled ? Int(header.tile_width) : width
        let blockHeight = isTiled ? Int(header.tile_height) : min(Int(header.rows_per_strip), height)
        guard let target, blockWidth > 0, blockHeight > 0, rowSize > 0, blockSize >= rowSize * blockHeight,
            blockWidth * blockHeight <= Raster.mostPixels
        else { throw PictureError(file) }
        // Then libtiff can write to the result itself.
        let isSame =
            !isTiled && !isSeparate && rowSize == width * sampleCount * sampleSize && bits == 8 * sampleSize
            && (type != shim_tiff_floats || Int32(header.format) == SAMPLEFORMAT_IEEEFP)
        let block = UnsafeMutablePointer<UInt8>.allocate(capacity: isSame ? 1 : blockSize)
        defer { block.deallocate() }
        var isEmpty = true
        for plane in 0..<(isSeparate ? sampleCount : 1) {
            for top in stride(from: 0, to: height, by: blockHeight) {
                for left in stride(from: 0, to: width, by: blockWidth) {
                    let (x, y) = (UInt32(left), UInt32(top))
                    let number =
                        isTiled
                        ? TIFFComputeTile(tiff, x, y, 0, UInt16(plane)) : TIFFComputeStrip(tiff, y, UInt16(plane))
                    let rows = min(blockHeight, height - top)
                    let first = (top * width + left) * sampleCount + plane
                    let place = isSame ? target + first * sampleSize : UnsafeMutableRawPointer(block)
                    let size = tmsize_t(isSame ? rows * rowSize : blockSize)
                    if isTiled, TIFFGetStrileByteCount(tiff, number) == 0 {
                        // GDAL leaves out tiles without a measured value.
                        place.initializeMemory(as: UInt8.self, repeating: 0, count: Int(size))
                    } else {
                        let count =
                            isTiled
                            ? TIFFReadEncodedTile(tiff, number, place, size)
                            : TIFFReadEncodedStrip(tiff, number, place, size)
                        guard count > 0, file.pointee.message.0 == 0 else { throw PictureError(file) }
                        isEmpty = false
                    }
                    if isSame { continue }
                    let columns = min(blockWidth, width - left)
                    for row in 0..<rows {
                        shim_tiff_copy(
                            block + row * rowSize, isSeparate ? columns : columns * sampleCount, Int32(bits),
                            Int32(header.format), type, target + (first + row * width * sampleCount) * sampleSize,
                            isSeparate ? sampleCount : 1)
                    }
                }
            }
        }
        if isEmpty { throw PictureError(reason: "it has no pixels") }
    }
}

// MARK: - Writing

extension TIFFFile {
    /// Writes pictures as the pages of a file, whole or not at all.
    package static func write(_ pictures: [Picture], to path: String) throws {
        let sampleCount = pictures.reduce(0) { $0 + $1.width * $1.height * $1.channels }
        try write(pageCount: pictures.count, sampleCount: sampleCount, to: path) { pictures[$0] }
    }

    /// The same for pictures that are asked for one after the other. Together they have `sampleCount` numbers.
    package static func write(pageCount: Int, sampleCount: Int, to path: String, page: (Int) throws -> Picture) throws {
        _ = takesMessages
        try AtomicFile.stream(to: path) { temporary in
            let descriptor = open(temporary, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0o666)
            guard descriptor >= 0 else { throw CheckpointError.lastSystemError("create", path) }
            defer { close(descriptor) }
            var file = shim_tiff_file()
            file.descriptor = descriptor
            let isWritten = try withUnsafeMutablePointer(to: &file) { file in
                let byteCount = 4 * sampleCount + 256 * pageCount
                guard let tiff = shim_tiff_open(file, byteCount < 1 << 31 ? "w" : "w8") else { return false }
                defer { TIFFClose(tiff) }
                return try (0..<pageCount).allSatisfy { append(try page($0), to: tiff) }
            }
            guard isWritten, file.system_error == 0, fsync(descriptor) == 0 else {
                throw CheckpointError.system(
                    operation: "write", path: path,
                    reason: systemErrorText(file.system_error == 0 ? errno : file.system_error))
            }
        }
    }

    private static func append(_ picture: Picture, to tiff: OpaquePointer) -> Bool {
        var header = shim_tiff_picture()
        (header.width, header.height) = (UInt32(picture.width), UInt32(picture.height))
        (header.samples, header.format) = (UInt16(picture.channels), UInt16(SAMPLEFORMAT_UINT))
        switch picture.samples {
        case .bytes(let samples):
            header.bits = 8
            return shim_tiff_append(tiff, &header, samples)
        case .words(let samples, _):
            header.bits = 16
            return shim_tiff_append(tiff, &header, samples)
        case .numbers(let samples):
            (header.bits, header.format) = (32, UInt16(SAMPLEFORMAT_IEEEFP))
            return shim_tiff_append(tiff, &header, samples)
        }
    }
}
