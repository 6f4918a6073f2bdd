import DMDKernels
package import DMDTensors
import Glibc

/// A loss and its derivative by its input.
package struct LossGradient {
    package let loss: Float
    package let gradient: Tensor
}

/// mean over all elements of w[n] (denoised - clean)², and its derivative by `denoised`.
///
/// Shapes: `denoised`, `clean` `[N, H, W, C]`, `weights` `[N]`.
package func weightedSquaredError(_ denoised: Tensor, _ clean: Tensor, weights: [Float]) -> LossGradient {
    precondition(denoised.shape == clean.shape, "weightedSquaredError: \(denoised.shape) and \(clean.shape)")
    let gradient = Tensor(uninitialized: denoised.shape)
    let count = denoised.shape.countPerSample
    let total = Double(denoised.count)
    var loss = 0.0
    let (a, b, result) = (denoised.pointer, clean.pointer, gradient.pointer)
    for (n, weight) in weights.enumerated() {
        let (range, factor) = (n * count..<(n + 1) * count, Float(2 * Double(weight) / total))
        for index in range { result[index] = factor * (a[index] - b[index]) }
        loss += Double(weight) * VectorMath.sums(of: a + n * count, minus: b + n * count, count: count).squares
    }
    withExtendedLifetime((denoised, clean)) {}
    return LossGradient(loss: Float(loss / total), gradient: gradient)
}

/// The distribution-matching loss and its gradient at the student's images (Yin et al. 2024, equation 3; weight of
/// DMD, arXiv 2311.18828, equation 8).
///
/// Formula: g = (critic - teacher) / w, w the mean of |x - teacher| over each image; what is not finite becomes 0.
/// L = ½ mean (g²), the value of ½ mean (x - stopgrad(x - g))², with dL/dx = g / (number of elements).
/// The loss returned is without the weight; the gradient is with it.
/// Shapes: all `[N, H, W, C]`: the student's images and both denoised versions of their noised copies.
/// Under a mask, w is the mean over the `drawnCounts` entries of each image that can differ.
package func distributionMatchingLoss(
    images: Tensor, teacher: Tensor, critic: Tensor, weight lossWeight: Float = 1, drawnCounts: [Int]? = nil
) -> (loss: LossGradient, direction: Tensor) {
    precondition(
        images.shape == teacher.shape && images.shape == critic.shape,
        "distributionMatchingLoss: \(images.shape), \(teacher.shape), \(critic.shape)")
    let direction = Tensor(uninitialized: images.shape)
    let gradient = Tensor(uninitialized: images.shape)
    let count = images.shape.countPerSample
    let total = Float(images.count)
    var loss = 0.0
    let (x, teacherValues, criticValues) = (images.pointer, teacher.pointer, critic.pointer)
    let (directions, slopes) = (direction.pointer, gradient.pointer)
    for n in 0..<images.shape[0] {
        let range = n * count..<(n + 1) * count
        let weight = Float(
            VectorMath.sums(of: x + n * count, minus: teacherValues + n * count, count: count).magnitudes
                / Double(drawnCounts?[n] ?? count))
        for index in range {
            let quotient = (criticValues[index] - teacherValues[index]) / weight
            directions[index] = abs(quotient) < .infinity ? quotient : 0
        }
        for index in range { slopes[index] = lossWeight * (directions[index] / total) }
        loss += VectorMath.sums(of: directions + n * count, count: count).squares
    }
    withExtendedLifetime((images, teacher, critic)) {}
    return (LossGradient(loss: Float(loss / (2 * Double(total))), gradient: gradient), direction)
}

/// The weight of the critic's loss at each noise level, on the denoised image. It is 1/s² + 1/d² under EDM's
/// preconditioning. Otherwise the loss becomes the plain squared error of the network's own output, such as epsilon.
package func criticLossWeights(sigma: [Float], _ preconditioning: Preconditioning) -> [Float] {
    switch preconditioning.prediction {
    case .edm:
        // This is the teacher's weight in the form that DMD2 uses, which rounds differently.
        let dataVariance = preconditioning.sigmaData * preconditioning.sigmaData
        return sigma.map { 1 / ($0 * $0) + 1 / dataVariance }
    case .epsilon, .v, .flow, .reverseFlow, .x0, .denoiser, .score: return sigma.map(preconditioning.lossWeight)
    }
}

/// The answer that the discriminator should give for a batch.
package enum AdversarialTarget: Sendable {
    /// softplus(-logit): the batch should be taken for real.
    case real
    /// softplus(logit): the batch should be taken for generated.
    case generated
}

/// mean softplus(∓logit) times `weight`, and its derivative. Shapes: logits `[N, heads]`.
///
/// Formula: softplus(a) = max(a, 0) + ln(1 + e^-|a|), d softplus / da = 1 / (1 + e^-a).
/// The loss returned is without the weight; the gradient is with it.
package func adversarialLoss(_ logits: Tensor, _ target: AdversarialTarget, weight: Float) -> LossGradient {
    let sign: Double = target == .real ? -1 : 1
    let gradient = Tensor(uninitialized: logits.shape)
    let count = Double(logits.count)
    var loss = 0.0
    for index in 0..<logits.count {
        let a = sign * Double(logits.pointer[index])
        loss += max(a, 0) + log1p(exp(-abs(a)))
        gradient.pointer[index] = Float(sign * Double(weight) / (1 + exp(-a)) / count)
    }
    return LossGradient(loss: Float(loss / count), gradient: gradient)
}

/// How far the student's images are from the teacher's, and the derivative by the student's. Shapes: `[N, H, W, C]`.
package typealias SampleDistance = (_ images: Tensor, _ targets: Tensor) -> LossGradient

/// mean over all elements of (x - y)².
package func meanSquaredDistance(_ images: Tensor, _ targets: Tensor) -> LossGradient {
    weightedSquaredError(images, targets, weights: [Float](repeating: 1, count: images.shape[0]))
}

/// |x|² of each sample.
func squaredNorms(_ samples: Tensor) -> [Double] {
    let size = samples.shape.countPerSample
    return (0..<samples.shape[0]).map { VectorMath.sums(of: samples.pointer + $0 * size, count: size).squares }
}

/// The loss for a discriminator that does not take `x` for real, and its gradient by `x`.
func deceptionLoss(of x: Tensor, weight: Float, _ logits: (Variable) -> Variable) -> LossGradient {
    // The discriminator judges a copy on its own tape, because the gradient there is a result too.
    let tape = Tape()
    let copy = tape.input(x)
    let logits = logits(copy)
    let loss = adversarialLoss(logits.value, .real, weight: weight)
    tape.backward([(logits, loss.gradient)])
    guard let slope = copy.slot?.gradient else { preconditionFailure("deceptionLoss: the logits do not depend on x") }
    return LossGradient(loss: loss.loss, gradient: slope)
}

/// The energy distance between two sets of rows (Székely and Rizzo 2013), without the term that only depends on the real ones.
///
/// Formula: 2 mean |x - r| - mean |x - x'|, over all pairs of different rows. Shapes: `[N, K]` and `[M, K]`.
package func energyDistance(_ generated: Tensor, to real: Tensor) -> Double {
    let (count, own) = (generated.shape[0], squaredNorms(generated))
    func sumOfDistances(to others: Tensor) -> Double {
        let (products, theirs) = (product(generated, others, transposed: true).elements, squaredNorms(others))
        return products.indices.reduce(0) {
            $0 + abs(own[$1 / theirs.count] + theirs[$1 % theirs.count] - 2 * Double(products[$1])).squareRoot()
        }
    }
    return 2 * sumOfDistances(to: real) / Double(count * real.shape[0])
        - sumOfDistances(to: generated) / Double(max(1, count * (count - 1)))
}

/// The ``energyDistance(_:to:)`` of each of so many equal groups of the rows. Their scatter shows what chance does.
package func energyDistances(_ generated: Tensor, inGroups groups: Int, to real: Tensor) -> [Double] {
    let size = generated.shape[0] / groups
    return (0..<groups).map { energyDistance(generated.samples($0 * size..<($0 + 1) * size), to: real) }
}

/// A distance for rows, in which halving a small error gains as much as halving a large one. So a narrow posterior is learnt as well as a wide
/// one, and a student that cannot jump between two modes chooses one, where squares would draw it to the middle.
///
/// Formula, for the error e of a row, with c² a tenth of the median |e|²: the gradient is that of the mean of c ln(c² + |e|²) / 2
/// (Cauchy's loss), for a fixed c. The value is the mean |e|, which can be compared between steps.
package func relativeDistance(_ images: Tensor, _ targets: Tensor) -> LossGradient {
    let errors = add(Variable(images), scale(Variable(targets), by: -1))
    let (squares, count) = (squaredNorms(errors.value).map { Float($0) }, images.shape[0])
    let floor = max(1e-12, squares.sorted()[count / 2] / 10)
    return LossGradient(
        loss: squares.reduce(0) { $0 + $1.squareRoot() } / Float(count),
        gradient: scale(errors, bySample: squares.map { floor.squareRoot() / (floor + $0) / Float(count) }).value)
}

/// A distance in which fine structure counts beside rare, large errors. Squares see only those, unless the data are whitened.
///
/// Formula, for the error e and its differences Δe between neighbours along each of the A `axes`, with ρ(u) = √(u² + c²) - c
/// (Charbonnier) and c a hundredth of `deviation`: (Σ ρ(e) + 4/A Σ ρ(Δe)) / count.
package func detailDistance(axes: [(size: Int, stride: Int)], deviation: Float) -> SampleDistance {
    { images, targets in
        let (error, softness) = (zip(images.elements, targets.elements).map(-), deviation / 100)
        var (loss, gradient) = (0.0, [Float](repeating: 0, count: error.count))
        func slope(at u: Float, weight: Float) -> Float {
            let (root, share) = ((u * u + softness * softness).squareRoot(), weight / Float(error.count))
            loss += Double(share * (root - softness))
            return share * u / root
        }
        for place in error.indices {
            gradient[place] += slope(at: error[place], weight: 1)
            for (size, stride) in axes where place / stride % size > 0 {
                let own = slope(at: error[place] - error[place - stride], weight: 4 / Float(axes.count))
                gradient[place] += own
                gradient[place - stride] -= own
            }
        }
        return LossGradient(loss: Float(loss), gradient: Tensor(gradient, images.shape))
    }
}
