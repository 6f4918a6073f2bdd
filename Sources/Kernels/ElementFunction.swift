import DMDDevices
import Glibc

/// A function of one or two numbers, and its derivatives. Each formula serves vectors, constants and programs for devices.
package enum ElementFunction: Sendable, CaseIterable {
    case identity, squareRoot, exponential, logarithm, sine, cosine, tanh, erf, logistic, softplus, mish, absolute,
        floor
    case add, subtract, multiply, divide, power, minimum, maximum
    /// 1 or 0.
    case less, equal
    /// a where b is not 0, and 0 elsewhere, even if a is not finite.
    case masked
    /// a where it is positive, and elsewhere b a, or b (exp(a) - 1).
    case leakyReLU, elu

    /// False if the derivative by operand 0 or 1 is always 0.
    package func hasSlope(_ operand: Int) -> Bool {
        switch self {
        case .floor, .less, .equal: false
        case .masked: operand == 0
        default: true
        }
    }

    /// True if the derivatives do not depend on the operands.
    package var isLinear: Bool { self == .identity || self == .add || self == .subtract }

    package func callAsFunction(_ a: Double, _ b: Double) -> Double { value(a, b) }

    @inline(always)
    func value<Number: ElementNumber>(_ a: Number, _ b: Number) -> Number {
        let (zero, one) = (a.constant(0), a.constant(1))
        switch self {
        case .identity: return a
        case .squareRoot: return a.sqrt()
        case .exponential: return a.exponential()
        case .logarithm: return a.log()
        case .sine: return a.sine()
        case .cosine: return a.cosine()
        case .tanh: return a.tanh()
        case .erf: return a.erf()
        case .logistic: return a.logistic()
        case .softplus: return a.constant(20).ifBelow(a, a, otherwise: (one + a.exponential()).log())
        case .mish: return a * a.tanhOfSoftplus
        case .absolute: return a.ifBelow(zero, zero - a, otherwise: a)
        case .floor: return a.floor()
        case .add: return a + b
        case .subtract: return a - b
        case .multiply: return a * b
        case .divide: return a / b
        case .power: return a.power(b)
        case .minimum: return b.ifBelow(a, b, otherwise: a)
        case .maximum: return a.ifBelow(b, b, otherwise: a)
        case .less: return a.ifBelow(b, one, otherwise: zero)
        case .equal: return a.ifEqual(b, one, otherwise: zero)
        case .masked: return b.ifEqual(zero, zero, otherwise: a)
        case .leakyReLU: return zero.ifBelow(a, a, otherwise: b * a)
        case .elu: return zero.ifBelow(a, a, otherwise: b * (a.exponential() - one))
        }
    }

    /// The derivative by operand 0 or 1. That of a root is 0 at 0, as for PyTorch's norms.
    @inline(always)
    func slope<Number: ElementNumber>(_ operand: Int, _ a: Number, _ b: Number) -> Number {
        let (zero, one, isFirst) = (a.constant(0), a.constant(1), operand == 0)
        switch self {
        case .identity, .add: return one
        case .floor, .less, .equal: return zero
        case .squareRoot: return a.ifEqual(zero, zero, otherwise: a.constant(0.5) / a.sqrt())
        case .exponential: return a.exponential()
        case .logarithm: return one / a
        case .sine: return a.cosine()
        case .cosine: return zero - a.sine()
        case .tanh: return one - a.tanh().squared
        case .erf: return a.constant(1.128_379_2) * (zero - a.squared).exponential()
        case .logistic: return a.logistic() * (zero - a).logistic()
        case .softplus: return a.logistic()
        case .mish:
            let gate = a.tanhOfSoftplus
            return gate + a * a.logistic() * (one - gate.squared)
        case .absolute: return zero.ifBelow(a, one, otherwise: a.ifBelow(zero, zero - one, otherwise: zero))
        case .subtract: return isFirst ? one : zero - one
        case .multiply: return isFirst ? b : a
        case .divide: return isFirst ? one / b : zero - a / b / b
        case .power: return isFirst ? b * a.power(b - one) : zero.ifBelow(a, a.power(b) * a.log(), otherwise: zero)
        case .minimum: return a.ifBelow(b, isFirst ? one : zero, otherwise: isFirst ? zero : one)
        case .maximum: return b.ifBelow(a, isFirst ? one : zero, otherwise: isFirst ? zero : one)
        case .masked: return isFirst ? b.ifEqual(zero, zero, otherwise: one) : zero
        case .leakyReLU: return zero.ifBelow(a, isFirst ? one : zero, otherwise: isFirst ? b : a)
        case .elu:
            let exponential = a.exponential()
            return zero.ifBelow(a, isFirst ? one : zero, otherwise: isFirst ? b * exponential : exponential - one)
        }
    }
}

/// What the formulas of ``ElementFunction`` compute with.
protocol ElementNumber {
    /// A number in the form of this one.
    func constant(_ number: Float) -> Self
    static func + (a: Self, b: Self) -> Self
    static func - (a: Self, b: Self) -> Self
    static func * (a: Self, b: Self) -> Self
    static func / (a: Self, b: Self) -> Self
    func sqrt() -> Self
    func exponential() -> Self
    func log() -> Self
    func sine() -> Self
    func cosine() -> Self
    func tanh() -> Self
    func erf() -> Self
    func logistic() -> Self
    func floor() -> Self
    func power(_ exponent: Self) -> Self
    func ifBelow(_ limit: Self, _ then: Self, otherwise: Self) -> Self
    func ifEqual(_ other: Self, _ then: Self, otherwise: Self) -> Self
}

extension ElementNumber {
    @inline(always) fileprivate var squared: Self { self * self }

    /// Formula: (1 - q) / (1 + q) with q = σ(-x)².
    @inline(always) fileprivate var tanhOfSoftplus: Self {
        let q = (constant(0) - self).logistic().squared
        return (constant(1) - q) / (constant(1) + q)
    }
}

extension Lanes: ElementNumber {
    @inline(always) func constant(_ number: Float) -> Self { Self(repeating: number) }
    @inline(always) func sqrt() -> Self { VectorMath.squareRoot(self) }
    @inline(always) func exponential() -> Self { ifBelow(constant(-87), .zero, otherwise: VectorMath.exp(self)) }
    @inline(always) func logistic() -> Self { VectorMath.logistic(self) }
    @inline(always) func tanh() -> Self { (self + self).logistic() * constant(2) - constant(1) }
    func erf() -> Self { VectorMath.normalDistribution(self * constant(1.414_213_5)).share * constant(2) - constant(1) }
    func floor() -> Self { rounded(.down) }
    func sine() -> Self { eachLane { sinf(self[$0]) } }
    func cosine() -> Self { eachLane { cosf(self[$0]) } }
    func power(_ exponent: Self) -> Self { eachLane { powf(self[$0], exponent[$0]) } }
    func log() -> Self { eachLane { logf(self[$0]) } }
    func ifEqual(_ other: Self, _ then: Self, otherwise: Self) -> Self {
        otherwise.replacing(with: then, where: self .== other)
    }

    @inline(never)
    private func eachLane(_ value: (Int) -> Float) -> Self { indices.reduce(into: .zero) { $0[$1] = value($1) } }
}

extension Double: ElementNumber {
    func constant(_ number: Float) -> Self { Self(number) }
    func sqrt() -> Self { squareRoot() }
    func exponential() -> Self { Glibc.exp(self) }
    func log() -> Self { Glibc.log(self) }
    func sine() -> Self { Glibc.sin(self) }
    func cosine() -> Self { Glibc.cos(self) }
    func tanh() -> Self { Glibc.tanh(self) }
    func erf() -> Self { Glibc.erf(self) }
    func logistic() -> Self { 1 / (1 + Glibc.exp(-self)) }
    func floor() -> Self { rounded(.down) }
    func power(_ exponent: Self) -> Self { Glibc.pow(self, exponent) }
    func ifBelow(_ limit: Self, _ then: Self, otherwise: Self) -> Self { self < limit ? then : otherwise }
    func ifEqual(_ other: Self, _ then: Self, otherwise: Self) -> Self { self == other ? then : otherwise }
}

extension StableHLOModule.Value: ElementNumber {
    func constant(_ number: Float) -> Self { module.constant(number, type) }
    func ifBelow(_ limit: Self, _ then: Self, otherwise: Self) -> Self { compare(.less, limit).select(then, otherwise) }
    func ifEqual(_ other: Self, _ then: Self, otherwise: Self) -> Self {
        compare(.equal, other).select(then, otherwise)
    }
}
