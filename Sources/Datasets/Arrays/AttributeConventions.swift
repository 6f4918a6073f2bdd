import DMDFiles
import Glibc

/// The type of the numbers in a file, as far as the meaning of their attributes depends on it.
struct StoredNumberType: Sendable, Equatable {
    enum Kind: Sendable { case signed, unsigned, float }

    let kind: Kind
    let byteCount: Int

    /// What a number is after it was stored; nil if an integer type cannot store it.
    fileprivate func stored(_ number: Double) -> Double? {
        let bits = Double(8 * byteCount)
        switch kind {
        case .float: return byteCount == 4 ? Double(Float(number)) : byteCount == 2 ? Double(Float16(number)) : number
        case .signed: return number == number.rounded() && abs(number + 0.5) <= exp2(bits - 1) ? number : nil
        case .unsigned: return number == number.rounded() && number >= 0 && number < exp2(bits) ? number : nil
        }
    }
}

/// What stored numbers mean by the attributes of their array: the attribute conventions of the NetCDF User's Guide, and those of
/// CF and xarray.
///
/// Limits and marks of missing numbers are in the units of the stored numbers. As in Python's `netCDF4`, those that an integer
/// type cannot store count for nothing.
struct AttributeConventions: Sendable {
    private let type: StoredNumberType
    /// True if the same bits mean a number of the other sign: signed types store unsigned numbers, or the reverse.
    private let hasOtherSign: Bool
    private let scale: Double, offset: Double
    private let missing: [Double]
    private let valid: ClosedRange<Double>

    /// An attribute of an array.
    enum Value: Sendable, Equatable {
        case numbers([Double])
        case text(String)

        /// The name of a unit, if this is an attribute `units`.
        var unit: String? { if case .text(let text) = self, !text.isEmpty { text } else { nil } }
    }

    /// `isNetCDF` is true if places that nobody wrote have NetCDF's own mark.
    ///
    /// Throws: if an attribute that changes all numbers is none.
    init(_ type: StoredNumberType, isNetCDF: Bool, attribute: (String) -> Value?) throws(ArrayProblem) {
        func factor(_ name: String) throws(ArrayProblem) -> Double? {
            switch attribute(name) {
            case nil: return nil
            case .numbers(let numbers):
                guard numbers.count == 1, numbers[0].isFinite else { throw .attribute(name) }
                return numbers[0]
            case .text(let text):
                guard let number = Double(text.filter { !$0.isWhitespace }), number.isFinite else {
                    throw .attribute(name)
                }
                return number
            }
        }
        func numbers(_ name: String) -> [Double]? {
            guard case .numbers(let numbers) = attribute(name) else { return nil }
            return numbers
        }
        (scale, offset) = (try factor("scale_factor") ?? 1, try factor("add_offset") ?? 0)
        let range = numbers("valid_range").flatMap { $0.count == 2 ? $0 : nil }
        let limits = range ?? [numbers("valid_min")?.first ?? -.infinity, numbers("valid_max")?.first ?? .infinity]

        let unsigned = if case .text(let text) = attribute("_Unsigned") { text.lowercased() } else { "" }
        // By CF, a valid range up to 255 says that signed bytes are unsigned.
        let isUnsignedByte =
            type == StoredNumberType(kind: .signed, byteCount: 1)
            && limits[0] >= 0 && limits[1] > 127 && limits[1] <= 255
        let hasOtherSign =
            type.kind == .signed && (unsigned == "true" || isUnsignedByte)
            || type.kind == .unsigned && unsigned == "false"
        func meant(_ number: Double) -> Double? {
            guard hasOtherSign else { return type.stored(number) }
            let other = StoredNumberType(kind: type.kind == .signed ? .unsigned : .signed, byteCount: type.byteCount)
            return other.stored(number) ?? type.stored(number).map { Self.withOtherSign($0, type) }
        }
        let marks = (numbers("_FillValue") ?? []).compactMap(meant)
        missing =
            (marks.isEmpty && isNetCDF ? Self.netCDFMark(type).map { [$0] } ?? [] : marks)
            + (numbers("missing_value") ?? []).compactMap(meant)
        let ends = limits.map { $0.isInfinite ? $0 : meant($0) }
        let areUsable = range == nil || !ends.contains(nil)
        let (low, high) = (ends[0] ?? -.infinity, ends[1] ?? .infinity)
        valid = areUsable && low <= high ? low...high : Self.all
        (self.type, self.hasOtherSign) = (type, hasOtherSign)
    }

    private static let all = -Double.infinity...Double.infinity

    /// True if all numbers mean what they are.
    var areAbsent: Bool { !hasOtherSign && scale == 1 && offset == 0 && missing.isEmpty && valid == Self.all }

    /// The type that holds what the numbers mean.
    var kind: NumberKind {
        guard scale == 1, offset == 0 else { return .float64 }
        let letter = type.kind == .float ? "f" : (type.kind == .signed) != hasOtherSign ? "i" : "u"
        return NumberKind(rawValue: "\(letter)\(type.byteCount)") ?? .float64
    }

    /// What a stored number means; NaN if it is missing.
    func meaning(_ stored: Double) -> Double {
        let number = hasOtherSign ? Self.withOtherSign(stored, type) : stored
        return valid.contains(number) && !missing.contains(number) ? number * scale + offset : .nan
    }

    private static func withOtherSign(_ number: Double, _ type: StoredNumberType) -> Double {
        let range = exp2(Double(8 * type.byteCount))
        if type.kind == .signed { return number < 0 ? number + range : number }
        return number >= range / 2 ? number - range : number
    }

    /// What NetCDF stores in places that nobody wrote. By convention, bytes have no such mark.
    private static func netCDFMark(_ type: StoredNumberType) -> Double? {
        let bits = Double(8 * type.byteCount)
        switch type.kind {
        case _ where type.byteCount == 1: return nil
        case .float: return type.byteCount >= 4 ? 0x1.ep+122 : nil
        case .signed: return 1 - exp2(bits - 1) + (type.byteCount == 8 ? 1 : 0)
        case .unsigned: return exp2(bits) - 1 - (type.byteCount == 8 ? 1 : 0)
        }
    }
}
