import CDMDPNG

/// PNG images, through libpng's simplified interface.
package enum PNGFile {
    /// The bytes of a PNG file.
    ///
    /// Throws: if libpng refuses the image, for example because it is too large for the format.
    package static func encode(_ raster: Raster) throws(PictureError) -> [UInt8] {
        try encode(raster.samples, width: raster.width, height: raster.height, pixelFormat(channels: raster.channels))
    }

    /// The same with 16 bits for each of the `words`, `[height, width, channels]`.
    package static func encode(words: [UInt16], width: Int, height: Int, channels: Int) throws(PictureError) -> [UInt8]
    {
        try encode(words, width: width, height: height, pixelFormat(channels: channels) | PNG_FORMAT_FLAG_LINEAR)
    }

    private static func encode(_ samples: UnsafeRawPointer, width: Int, height: Int, _ format: png_uint_32)
        throws(PictureError) -> [UInt8]
    {
        var image = png_image()
        image.version = UInt32(PNG_IMAGE_VERSION)
        (image.width, image.height, image.format) = (png_uint_32(width), png_uint_32(height), format)
        var size = png_alloc_size_t()
        guard png_image_write_to_memory(&image, nil, &size, 0, samples, 0, nil) != 0 else { throw failure(of: &image) }
        var bytes = [UInt8](repeating: 0, count: Int(size))
        guard png_image_write_to_memory(&image, &bytes, &size, 0, samples, 0, nil) != 0 else {
            throw failure(of: &image)
        }
        return Array(bytes.prefix(Int(size)))
    }

    /// The image in the bytes of a PNG file; colour becomes three channels, and everything else grey.
    ///
    /// Transparent samples become white. Half-transparent ones are mixed with white as browsers do it, in sRGB.
    ///
    /// Throws: if the bytes are not a complete PNG file.
    package static func decode(_ bytes: [UInt8]) throws(PictureError) -> Raster {
        var image = png_image()
        image.version = UInt32(PNG_IMAGE_VERSION)
        defer { png_image_free(&image) }
        return try bytes.span.withUnsafeBytes { source throws(PictureError) in
            // libpng reads from the bytes until the second call has returned.
            guard png_image_begin_read_from_memory(&image, source.baseAddress, source.count) != 0 else {
                throw failure(of: &image)
            }
            let channels = image.format & UInt32(PNG_FORMAT_FLAG_COLOR) == 0 ? 1 : 3
            let alpha = image.format & UInt32(PNG_FORMAT_FLAG_ALPHA)
            image.format = pixelFormat(channels: channels) | alpha
            // Without this flag, libpng treats 16-bit samples as linear if the file does not state a gamma.
            image.flags |= UInt32(PNG_IMAGE_FLAG_16BIT_sRGB)
            let size = (width: Int(image.width), height: Int(image.height))
            try checkSize(size.width, size.height)
            let storedChannels = alpha == 0 ? channels : channels + 1
            var samples = try [UInt8](count: size.width * size.height * storedChannels) {
                samples throws(PictureError) in
                guard png_image_finish_read(&image, nil, samples.baseAddress, 0, nil) != 0 else {
                    throw failure(of: &image)
                }
            }
            if alpha != 0 { samples = Raster.onWhite(samples, channels: channels) }
            return Raster(width: size.width, height: size.height, channels: channels, samples: samples)
        }
    }

    /// The picture in the bytes of a PNG file, upright, and with 16 bits if it has them. Other programs read the same numbers.
    ///
    /// Throws: if the bytes are not a complete PNG file.
    static func picture(_ bytes: [UInt8]) throws(PictureError) -> Picture {
        // The first chunk says so, after width and height.
        let stored = bytes.count > 24 && bytes[24] == 16 ? try words(bytes) : Picture(try decode(bytes))
        return stored.upright(from: EXIFOrientation(exif: exif(of: bytes)))
    }

    private static func words(_ bytes: [UInt8]) throws(PictureError) -> Picture {
        var header = shim_png_picture()
        func read(_ samples: UnsafeMutablePointer<UInt16>?) throws(PictureError) {
            guard !shim_png_read_words(bytes, bytes.count, &header, samples) else { return }
            throw PictureError(reason: withUnsafeBytes(of: header.message) { String(field: $0) })
        }
        try read(nil)
        let (width, height, sampleCount) = (Int(header.width), Int(header.height), Int(header.samples))
        try checkSize(width, height)
        let samples = try [UInt16](count: width * height * sampleCount) { samples throws(PictureError) in
            try read(samples.baseAddress)
        }
        let channels = sampleCount < 3 ? 1 : 3
        let most = Int(UInt16.max)
        return Picture(
            width: width, height: height, channels: channels,
            sampleCount == channels
                ? .words(samples, most: most) : Picture.onWhite(samples, channels: channels, most: most)
        )
    }

    private static func checkSize(_ width: Int, _ height: Int) throws(PictureError) {
        guard width * height <= Raster.mostPixels else {
            throw PictureError(reason: "\(width) x \(height) pixels are too many")
        }
    }

    /// What a camera wrote about the picture; empty if there is nothing.
    private static func exif(of bytes: [UInt8]) -> [UInt8] {
        // A chunk has the length of its content in four bytes, its name, its content, and four more bytes.
        var chunks = Array(bytes.prefix(8))
        var place = 8
        while place + 12 <= bytes.count {
            let count = bytes[place..<place + 4].reduce(0) { $0 << 8 + Int($1) }
            let chunk = bytes[place..<min(place + 12 + count, bytes.count)]
            if ["IHDR", "eXIf", "tEXt", "zTXt", "iTXt"].contains(where: { chunk.dropFirst(4).starts(with: $0.utf8) }) {
                chunks += chunk
            }
            place += 12 + count
        }
        var count = 0
        guard let start = shim_png_exif(chunks, chunks.count, &count) else { return [] }
        defer { free(start) }
        let profile = UnsafeBufferPointer(start: start, count: count)
        let newline = UInt8(ascii: "\n")
        guard profile.first == newline else { return Array(profile) }
        // ImageMagick's text has a line with the kind, one with the number of bytes, and then two digits for each byte.
        let digits = profile.split(separator: newline).dropFirst(2).joined().compactMap {
            Character(.init($0)).hexDigitValue
        }
        return stride(from: 0, to: digits.count - 1, by: 2).map { UInt8(digits[$0] << 4 | digits[$0 + 1]) }
    }

    private static func pixelFormat(channels: Int) -> png_uint_32 {
        channels == 3 ? png_uint_32(PNG_FORMAT_RGB) : png_uint_32(PNG_FORMAT_GRAY)
    }

    private static func failure(of image: inout png_image) -> PictureError {
        PictureError(reason: String(cString: shim_png_message(&image)))
    }
}
