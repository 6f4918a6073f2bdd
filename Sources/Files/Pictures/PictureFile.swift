import CDMDJPEG
import CDMDWebP

/// Decodes pictures in any supported format.
package enum PictureFile {
    /// The picture in the bytes of a file. The signature decides the format, not the name.
    ///
    /// Throws: if the file is of another kind, or not complete.
    package static func decode(_ bytes: [UInt8]) throws(PictureError) -> Picture {
        if bytes.starts(with: [0xFF, 0xD8]) { return try JPEGFile.decode(bytes) }
        if bytes.starts(with: "RIFF".utf8), bytes.dropFirst(8).starts(with: "WEBP".utf8) {
            return try WebPFile.decode(bytes)
        }
        if bytes.starts(with: "BM".utf8) { return Picture(try BMPFile.decode(bytes)) }
        if TIFFFile.matches(bytes) { return try TIFFFile(bytes).picture() }
        if HEIFFile.matches(bytes) { return Picture(try HEIFFile.decode(bytes)) }
        guard bytes.starts(with: [0x89, 0x50, 0x4E, 0x47]) else {
            if bytes.isEmpty { throw PictureError(reason: "the file is empty") }
            let kind = otherKinds.first { bytes.starts(with: $0.start.utf8) }?.name
            throw PictureError(reason: kind ?? "not a picture that can be read; save it as PNG or JPEG")
        }
        return try PNGFile.picture(bytes)
    }

    /// Other files that are often named like pictures, by signature.
    private static let otherKinds: [(start: String, name: String)] = [
        ("GIF8", "a GIF file; save it as PNG"),
        ("<", "a web page or a drawing, not a picture; download the picture itself"),
        (LFSPointer.signature, "a Git LFS pointer; fetch the picture with git lfs pull"),
    ]
}

/// A file that is not a complete picture, or a picture that its format cannot hold.
package struct PictureError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The fault, in the words of the format's library.
    package let reason: String

    package var description: String { "a picture cannot be converted: \(reason)" }
}

/// JPEG pictures, read by libjpeg-turbo.
enum JPEGFile {
    /// The picture in the bytes of a JPEG file, grey or in colour, and upright if the camera was turned.
    ///
    /// Throws: if the file is not complete, or has the four colours of a printer (CMYK).
    static func decode(_ bytes: [UInt8]) throws(PictureError) -> Picture {
        let header = try read(bytes, into: nil)
        let (width, height, channels) = (Int(header.width), Int(header.height), Int(header.channels))
        guard channels != 4 else { throw PictureError(reason: "CMYK colours; save it in RGB") }
        let samples = try [UInt8](count: width * height * channels) { samples throws(PictureError) in
            _ = try read(bytes, into: samples.baseAddress)
        }
        return Picture(width: width, height: height, channels: channels, .bytes(samples))
            .upright(from: EXIFOrientation(jpeg: bytes))
    }

    /// Reads the header, and with `samples` also the pixels.
    private static func read(
        _ bytes: [UInt8], into samples: UnsafeMutablePointer<UInt8>?
    ) throws(PictureError) -> shim_jpeg_picture {
        var picture = shim_jpeg_picture()
        guard shim_jpeg_read(bytes, bytes.count, &picture, samples) else {
            throw PictureError(reason: withUnsafeBytes(of: picture.message) { String(field: $0) })
        }
        return picture
    }
}

/// WebP pictures, read by libwebp.
enum WebPFile {
    /// The picture in the bytes of a WebP file, in colour, and upright if the camera was turned. Transparent pixels
    /// become white.
    ///
    /// Throws: if the file is not complete, or is an animation.
    static func decode(_ bytes: [UInt8]) throws(PictureError) -> Picture {
        var header = WebPBitstreamFeatures()
        guard WebPGetFeatures(bytes, bytes.count, &header) == VP8_STATUS_OK else {
            throw PictureError(reason: "damaged WebP file")
        }
        guard header.has_animation == 0 else { throw PictureError(reason: "an animation; save one of its pictures") }
        let (width, height) = (Int(header.width), Int(header.height))
        let storedChannels = header.has_alpha == 0 ? 3 : 4
        var samples = [UInt8](repeating: 0, count: width * height * storedChannels)
        let read = header.has_alpha == 0 ? WebPDecodeRGBInto : WebPDecodeRGBAInto
        guard read(bytes, bytes.count, &samples, samples.count, header.width * Int32(storedChannels)) != nil else {
            throw PictureError(reason: "damaged WebP file")
        }
        if storedChannels == 4 { samples = Raster.onWhite(samples, channels: 3) }
        return Picture(width: width, height: height, channels: 3, .bytes(samples))
            .upright(from: EXIFOrientation(webP: bytes))
    }
}
