import DMDFiles
import Glibc

/// An attribute of an array: numbers, or else a text.
struct Attribute: Sendable {
    var numbers: [Double] = [], text = ""

    /// The name of a unit, if this is an attribute `units`.
    var unit: String? { text.isEmpty ? nil : text }
}

extension NumberKind {
    /// What a number is after it was stored; nil if an integer type cannot store it.
    fileprivate func stored(_ number: Double) -> Double? {
        guard isFloat else { return holds(number) ? number : nil }
        return self == .float32 ? Double(Float(number)) : self == .float16 ? Double(Float16(number)) : number
    }

    /// How many different numbers an integer type has.
    fileprivate var span: Double { exp2(Double(8 * byteCount)) }
}

/// What stored numbers mean by the attributes of their array: the attribute conventions of the NetCDF User's Guide, and those of
/// CF and xarray.
///
/// Limits and marks of missing numbers are in the units of the stored numbers. As in Python's `netCDF4`, those that an integer
/// type cannot store count for nothing.
struct AttributeConventions: Sendable {
    /// The type that the stored bits mean. It can have the other sign than the stored one.
    private let type: NumberKind
    /// Nil unless it has.
    private let withOtherSign: (@Sendable (Double) -> Double)?
    private let scale: Double, offset: Double
    private let missing: [Double]
    private let valid: ClosedRange<Double>

    /// `isNetCDF` is true if places that nobody wrote have NetCDF's own mark.
    ///
    /// Throws: if an attribute that changes all numbers is none.
    init(_ stored: NumberKind, isNetCDF: Bool, attribute: (String) -> Attribute?) throws(ArrayProblem) {
        func factor(_ name: String) throws(ArrayProblem) -> Double? {
            guard let own = attribute(name) else { return nil }
            let numbers = Double(own.text.filter { !$0.isWhitespace }).map { [$0] } ?? own.numbers
            guard numbers.count == 1, numbers[0].isFinite else { throw .attribute(name) }
            return numbers[0]
        }
        func numbers(_ name: String) -> [Double] { attribute(name)?.numbers ?? [] }
        (scale, offset) = (try factor("scale_factor") ?? 1, try factor("add_offset") ?? 0)
        let range = numbers("valid_range").count == 2 ? numbers("valid_range") : nil
        let limits = range ?? [numbers("valid_min").first ?? -.infinity, numbers("valid_max").first ?? .infinity]

        let unsigned = attribute("_Unsigned")?.text.lowercased()
        // By CF, a valid range up to 255 says that signed bytes are unsigned.
        let isUnsignedByte = stored == .int8 && limits[0] >= 0 && limits[1] > 127 && limits[1] <= 255
        let hasOtherSign = !stored.isFloat && (unsigned == "\(stored.isSigned)" || isUnsignedByte)
        let type =
            NumberKind(rawValue: hasOtherSign ? (stored.isSigned ? "u" : "i") + "\(stored.byteCount)" : "") ?? stored
        let (least, span) = (type.isSigned ? -type.span / 2 : 0, type.span)
        @Sendable func wrapped(_ number: Double) -> Double {
            number < least ? number + span : number >= least + span ? number - span : number
        }
        func meant(_ number: Double) -> Double? { type.stored(number) ?? stored.stored(number).map(wrapped) }
        let marks = numbers("_FillValue").compactMap(meant)
        missing =
            (marks.isEmpty && isNetCDF ? Self.netCDFMark(stored).map { [$0] } ?? [] : marks)
            + numbers("missing_value").compactMap(meant)
        let ends = limits.map { $0.isInfinite ? $0 : meant($0) }
        let areUsable = range == nil || !ends.contains(nil)
        let (low, high) = (ends[0] ?? -.infinity, ends[1] ?? .infinity)
        valid = areUsable && low <= high ? low...high : Self.all
        (self.type, withOtherSign) = (type, hasOtherSign ? wrapped : nil)
    }

    private static let all = -Double.infinity...Double.infinity

    /// The type that holds what the numbers mean.
    var kind: NumberKind { scale == 1 && offset == 0 ? type : .float64 }

    /// What stored numbers mean; NaN for those that are missing.
    func meanings(_ stored: [Double]) -> [Double] {
        let numbers = withOtherSign.map { stored.map($0) } ?? stored
        if scale == 1, offset == 0, missing.isEmpty, valid == Self.all { return numbers }
        return numbers.map { valid.contains($0) && !missing.contains($0) ? $0 * scale + offset : .nan }
    }

    /// What NetCDF stores in places that nobody wrote. By convention, bytes have no such mark.
    private static func netCDFMark(_ type: NumberKind) -> Double? {
        if type.isFloat { return type.byteCount >= 4 ? 0x1.ep+122 : nil }
        let distance = type.byteCount == 8 ? 2.0 : 1
        return type.byteCount == 1 ? nil : type.isSigned ? distance - type.span / 2 : type.span - distance
    }
}
