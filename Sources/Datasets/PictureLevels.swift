package import DMDFiles

/// The values that become black (-1) and white (1). They are the same for all pictures of a data set, so that one stays darker
/// than another.
package struct PictureLevels: Codable, Sendable, Equatable {
    package struct Range: Codable, Sendable, Equatable {
        package let black: Double, white: Double

        package init(black: Double, white: Double) { (self.black, self.white) = (black, white) }

        /// The value between black (0) and white (1).
        package func value(at share: Float) -> Double { black + Double(min(max(share, 0), 1)) * (white - black) }
    }

    /// For pictures of up to 8 bits.
    package var bytes = Range(black: 0, white: 255)
    /// For all others. Nil means all numbers that their bits can hold.
    package var others: Range?

    package init() {}

    /// The same levels for all pictures.
    package init(_ range: Range) { (bytes, others) = (range, range) }

    /// The units in which a student draws.
    package var ofSamples: Range { others ?? bytes }

    func range(of picture: Picture) -> ClosedRange<Double> {
        let range =
            switch picture.samples {
            case .bytes: bytes
            case .words(_, let most): others ?? Range(black: 0, white: Double(most))
            case .numbers: others ?? Range(black: 0, white: 1)
            }
        return range.black...range.white
    }
}

/// The values in a set of pictures.
package struct PictureValues: Sendable, Equatable {
    /// Those of pictures of up to 8 bits, and those of all others. Nil if there are none.
    package private(set) var bytes: Spread?, others: Spread?
    /// The pictures that somebody tried to read, and how many there are.
    private var triedCount = 0
    package let count: Int
    /// True if a picture has other colours than grey.
    package private(set) var hasColours = false

    package init(count: Int) { self.count = count }

    /// The lowest and highest number, and how many are near each value.
    package struct Spread: Sendable, Equatable {
        package private(set) var least = Double.infinity, greatest = -Double.infinity
        /// The largest number that the pictures' bits can hold; nil if any number is possible.
        package private(set) var most: Double?
        /// Numbers by their first 16 bits as a Float, in ascending order.
        private var counts = [Int](repeating: 0, count: 1 << 16)

        fileprivate mutating func add<Sample>(_ samples: [Sample], most: Double?, _ number: (Sample) -> Float) {
            self.most = self.most.flatMap { old in most.map { max($0, old) } } ?? (least > greatest ? most : nil)
            var (low, high) = (Float.infinity, -Float.infinity)
            counts.withUnsafeMutableBufferPointer { counts in
                for sample in samples {
                    let value = number(sample)
                    guard value.isFinite else { continue }
                    (low, high) = (min(low, value), max(high, value))
                    let bits = value.bitPattern
                    counts[Int((bits >> 31 == 1 ? ~bits : bits | 1 << 31) >> 16)] += 1
                }
            }
            (least, greatest) = (min(least, Double(low)), max(greatest, Double(high)))
        }

        /// Two close numbers, between which this share of all numbers ends.
        fileprivate func quantile(_ share: Double) -> ClosedRange<Double> {
            var rest = Int(share * Double(counts.reduce(0, +)))
            let place = counts.firstIndex { count in
                rest -= count
                return rest < 0
            }
            func number(_ bits: UInt32) -> Double {
                Double(Float(bitPattern: bits >> 31 == 1 ? bits & ~(1 << 31) : ~bits))
            }
            let first = UInt32(place ?? counts.count - 1) << 16
            return number(first)...max(number(first), number(first | 0xFFFF))
        }
    }

    /// Counts a picture that cannot be read.
    package mutating func addBroken() { triedCount += 1 }

    package mutating func add(_ picture: Picture) {
        triedCount += 1
        switch picture.samples {
        case .bytes(let samples): add(samples, picture, to: \.bytes, most: 255) { Float($0) }
        case .words(let samples, let most): add(samples, picture, to: \.others, most: Double(most)) { Float($0) }
        case .numbers(let samples): add(samples, picture, to: \.others, most: nil) { $0 }
        }
    }

    private mutating func add<Sample: Equatable>(
        _ samples: [Sample], _ picture: Picture, to place: WritableKeyPath<Self, Spread?>, most: Double?,
        _ number: (Sample) -> Float
    ) {
        var spread = self[keyPath: place] ?? Spread()
        // Otherwise all counts would be copied.
        self[keyPath: place] = nil
        spread.add(samples, most: most, number)
        self[keyPath: place] = spread
        hasColours = hasColours || picture.channels == 3 && Self.hasColours(samples)
    }

    private static func hasColours<Sample: Equatable>(_ samples: [Sample]) -> Bool {
        for pixel in stride(from: 0, to: samples.count, by: 3) {
            if samples[pixel] != samples[pixel + 1] || samples[pixel] != samples[pixel + 2] { return true }
        }
        return false
    }
}

extension PictureValues {
    /// Larger sets are not read as a whole before a run begins.
    private static let mostPictures = 2000, mostSamples = 1 << 31
    /// Pictures of 8 bits keep their levels, so a few are enough to describe them.
    private static let mostBytePictures = 64

    /// Reads pictures that are spread over the whole set: all of them, unless they are many or have only 8 bits. Skips those that
    /// cannot be read.
    package init(of pictures: [StoredFile]) {
        self.init(count: pictures.count)
        var sampleCount = 0
        var isRead = [Bool](repeating: false, count: pictures.count)
        for most in [Self.mostBytePictures, Self.mostPictures] {
            for index in pictures.indices.spread(atMost: most) where !isRead[index] {
                guard sampleCount < Self.mostSamples else { return }
                isRead[index] = true
                guard let picture = try? pictures[index].picture() else {
                    addBroken()
                    continue
                }
                add(picture)
                sampleCount += picture.width * picture.height * picture.channels
            }
            if others == nil { return }
        }
    }

    /// The levels that a run takes if nobody sets them. Pictures of 8 bits keep theirs.
    package var levels: PictureLevels {
        var levels = PictureLevels()
        guard let others, others.least <= others.greatest else { return levels }
        let range = others.levels
        var white = range.white
        if triedCount < count, let most = others.most {
            // The others may be brighter: a camera of 12 bits reaches 4,095.
            var next = 255.0
            while next < white { next = 2 * next + 1 }
            white = min(next, most)
        }
        levels.others = .init(black: range.black, white: white)
        return levels
    }

    /// What people should know about the values, a line for each thing. `levels` are those that a run uses, and `channels` those
    /// of its networks' pictures; nil if nobody can choose them.
    package func notes(_ levels: PictureLevels, channels: Int?) -> [String] {
        let areMixed = bytes != nil && others != nil
        let place =
            triedCount < count ? " in \(NumberText.count(triedCount)) of \(NumberText.count(count)) pictures" : ""
        var notes: [String] = []
        if let others {
            let range = levels.others ?? .init(black: 0, white: others.most ?? 1)
            notes += others.notes(range, (areMixed ? " of pictures with more than 8 bits" : "") + place)
        }
        if let bytes { notes += bytes.notes(levels.bytes, (areMixed ? " of pictures with 8 bits" : "") + place) }
        if channels == 3, !hasColours, !notes.isEmpty {
            notes.append("the pictures are grey; data.imageChannels 1 learns them as grey ones")
        }
        if channels == 1, hasColours {
            notes.append("the pictures have colours, which become grey; data.imageChannels 3 keeps them")
        }
        return notes
    }
}

extension PictureValues.Spread {
    /// The levels that show all values. 0 stays black, unless this would leave half of all shades unused.
    fileprivate var levels: PictureLevels.Range {
        let black = least >= 0 && least <= greatest / 2 ? 0 : least
        return .init(black: black, white: greatest > black ? greatest : black + 1)
    }

    fileprivate func notes(_ range: PictureLevels.Range, _ place: String) -> [String] {
        guard least <= greatest else { return [] }
        let (white, black) = ("\(Self.text(range.white)) is white", "\(Self.text(range.black)) is black and ")
        let values =
            "values from \(Self.text(least)) to \(Self.text(greatest))\(most.map { " of " + Self.text($0) } ?? "")\(place); scaled "
            + "so that \(range.black == 0 ? "" : black)\(white)"
        let shades = range.white - range.black
        let used = min(greatest, range.white) - max(least, range.black)
        if used < shades / 4 {
            let share = NumberText.figure(max(0, 100 * used / shades))
            return [values, "the pictures use only \(share)% of all shades: \(Self.cure(levels))"]
        }
        // A few extreme pixels can leave no shades for all others.
        let usual = PictureLevels.Range(
            black: levels.black == 0 ? 0 : quantile(0.001).lowerBound, white: quantile(0.999).upperBound)
        if usual.white > max(usual.black, .ulpOfOne), usual.white - usual.black < shades / 8 {
            return [
                values,
                "almost all values are from \(Self.text(usual.black)) to \(Self.text(usual.white)), which are few of the shades: "
                    + "\(Self.cure(usual)), which cuts off the others",
            ]
        }
        return [values]
    }

    private static func cure(_ range: PictureLevels.Range) -> String {
        "set data.levels to [\(NumberText.round(range.black)), \(NumberText.round(range.white))]"
    }

    /// Whole numbers with all digits, others with three.
    private static func text(_ value: Double) -> String {
        value == value.rounded() && abs(value) < 1e15 ? NumberText.count(Int(value)) : NumberText.figure(value)
    }
}
