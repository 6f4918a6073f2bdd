import DMDDevices
import Glibc

/// Group normalisation with everything that follows it in a residual block, NHWC.
///
/// Formula, for a channel c of group g of sample n: y = act((x - mean_ng) rstd_ng gamma_c + beta_c) without modulation;
/// act(((x - mean_ng) rstd_ng gamma_c + beta_c) (1 + scale_nc) + shift_nc) with it. act is SiLU or nothing.
/// Both have the form y = act(x a + b) with two coefficients per sample and channel. Only mean and rstd are kept. The
/// backward pass computes y again.
///
/// The work is divided by sample and panel. A panel is a run of channels of whole groups. It stays in a core's cache
/// between the passes over it. The division depends only on the sizes.
package struct GroupNormalization: Hashable, Sendable {
    /// Samples, pixels of a sample (height times width), channels and groups.
    package let samples: Int, pixels: Int, channels: Int, groups: Int
    /// Added to the variance.
    package let epsilon: Float
    /// True if SiLU follows.
    package let activates: Bool

    private let panelChannels: Int

    private var channelsPerGroup: Int { channels / groups }
    private var panels: Int { channels / panelChannels }
    private var isSmall: Bool { samples * pixels * channels < 16_384 }

    /// Traps: if the groups do not divide the channels.
    package init(samples: Int, pixels: Int, channels: Int, groups: Int, epsilon: Float, activates: Bool) {
        precondition(
            channels.isMultiple(of: groups),
            "GroupNormalization: \(channels) channels do not fall into \(groups) groups")
        (self.samples, self.pixels, self.channels, self.groups) = (samples, pixels, channels, groups)
        (self.epsilon, self.activates) = (epsilon, activates)
        panelChannels = Self.panelChannels(channels: channels, channelsPerGroup: channels / groups)
    }

    /// The smallest number of channels from 64 on that makes whole groups and whole vectors and divides all channels.
    /// If there is none, all channels.
    private static func panelChannels(channels: Int, channelsPerGroup: Int) -> Int {
        stride(from: 64, to: channels, by: 16).first {
            $0.isMultiple(of: channelsPerGroup) && channels.isMultiple(of: $0)
        } ?? channels
    }

    /// Learned scale and offset `[channels]` each.
    package struct Affine {
        package let gamma: UnsafePointer<Float>, beta: UnsafePointer<Float>
        package init(gamma: UnsafePointer<Float>, beta: UnsafePointer<Float>) {
            (self.gamma, self.beta) = (gamma, beta)
        }
    }

    /// The statistics of each sample and group from the forward pass, `[samples, groups]` each.
    package struct Statistics {
        package let mean: UnsafeMutablePointer<Float>, rstd: UnsafeMutablePointer<Float>
        package init(mean: UnsafeMutablePointer<Float>, rstd: UnsafeMutablePointer<Float>) {
            (self.mean, self.rstd) = (mean, rstd)
        }
    }

    /// The gradients besides that of x. Each is nil if it is not wanted.
    package struct ParameterGradients {
        /// `[channels]` each, added to.
        package let gamma: UnsafeMutablePointer<Float>?, beta: UnsafeMutablePointer<Float>?
        /// `[samples, 2 channels]`, written.
        package let modulation: UnsafeMutablePointer<Float>?

        package init(
            gamma: UnsafeMutablePointer<Float>?, beta: UnsafeMutablePointer<Float>?,
            modulation: UnsafeMutablePointer<Float>?
        ) {
            (self.gamma, self.beta, self.modulation) = (gamma, beta, modulation)
        }
    }

    /// Writes the result and the statistics that the backward pass needs.
    ///
    /// Shapes: `x`, `result` `[samples, pixels, channels]` of one type; `modulation` `[samples, 2 channels]`, scale
    /// then shift.
    package func forward(
        _ x: ActivationPointer, _ affine: Affine, modulation: UnsafePointer<Float>?, into result: ActivationPointer,
        statistics: Statistics
    ) {
        kernel(.normalization(.forward, self, x.type), .normalization) { memory in
            let values = traced(memory, x, affine, modulation)
            memory.write(activates ? values.result.silu : values.result, to: result)
        } computed: {
            x.type.withElements { forward($0, x, affine, modulation, result, statistics) }
        }
    }

    private func forward<Element: VectorElement>(
        _ type: Element.Type, _ x: ActivationPointer, _ affine: Affine, _ modulation: UnsafePointer<Float>?,
        _ result: ActivationPointer, _ statistics: Statistics
    ) {
        let (x, result) = (x.elements(type), result.elements(type))
        ThreadPool.forEach(samples * panels, serial: isSmall) { index in
            let panel = Panel(of: self, index)
            let source = UnsafePointer(x + panel.offset)
            let target = result + panel.offset
            withUnsafeTemporaryAllocation(of: Float.self, capacity: 3 * panelChannels) { scratch in
                guard let a = scratch.baseAddress else { return }
                let b = a + panelChannels
                measure(source, panel, scratch: a, statistics)
                coefficients(panel, affine, modulation, statistics, a, b)
                Chunk.forEach(panelChannels) { offset, count in
                    let (a, b) = (Chunk.load(a + offset, count), Chunk.load(b + offset, count))
                    for pixel in 0..<pixels {
                        let index = pixel * channels + offset
                        let p = VectorMath.multiplyAdd(Chunk.load(source + index, count), a, b)
                        Chunk.store(activates ? VectorMath.silu(p) : p, target + index, count)
                    }
                }
            }
        }
    }

    /// Writes the gradient of x, and those of the parameters that are wanted.
    ///
    /// Shapes: `x`, `gradient`, `result`, `addend` and `output` `[samples, pixels, channels]` of one type. `addend` is
    /// added to the gradient of x. It may be the gradient of the residual path, but not the memory of `result`.
    /// `output` receives the result of the forward pass again. It may be the memory of `gradient`.
    package func backward(
        _ x: ActivationPointer, _ affine: Affine, modulation: UnsafePointer<Float>?, statistics: Statistics,
        gradient: ActivationPointer, adding addend: ActivationPointer? = nil, into result: ActivationPointer,
        restoring output: ActivationPointer? = nil, _ parameters: ParameterGradients
    ) {
        kernel(.normalization(.backwardData, self, x.type), .normalization) { memory in
            let values = traced(memory, x, affine, modulation)
            let dy = memory.readFloats(gradient, [samples, pixels, channels])
            let dp = activates ? dy * values.result.siluDerivative : dy
            let dAffine = values.scale.map { dp * $0 } ?? dp
            let dx = (dAffine * values.gamma).reshape(groupShape)
                .normalizationGradient(values.normalized.reshape(groupShape), values.rstd, over: [1, 3])
                .reshape([samples, pixels, channels])
            memory.write(addend.map { dx + memory.readFloats($0, dx.shape) } ?? dx, to: result)
            if let gamma = parameters.gamma {
                memory.add((dAffine * values.normalized).reduce(.add, over: [0, 1]), to: gamma)
            }
            if let beta = parameters.beta { memory.add(dAffine.reduce(.add, over: [0, 1]), to: beta) }
            if let modulation = parameters.modulation {
                let parts = [(dp * values.affine).reduce(.add, over: [1]), dp.reduce(.add, over: [1])]
                memory.write(memory.module.concatenate(parts, axis: 1), to: modulation)
            }
            if let output { memory.write(activates ? values.result.silu : values.result, to: output) }
        } computed: {
            withUnsafeTemporaryAllocation(of: Float.self, capacity: 2 * samples * channels) { sums in
                guard let sums = sums.baseAddress else { return }
                func run<Element: VectorElement>(_ type: Element.Type) {
                    let arrays = BackwardArrays(
                        x: x.elements(type), gradient: gradient.elements(type), addend: addend?.elements(type),
                        result: result.elements(type), output: output?.elements(type))
                    ThreadPool.forEach(samples * panels, serial: isSmall) { index in
                        backward(Panel(of: self, index), arrays, affine, modulation, statistics, sums)
                    }
                }
                x.type.withElements { run($0) }
                addParameterGradients(affine, modulation, sums, parameters)
            }
        }
    }

    private var groupShape: [Int] { [samples, pixels, groups, channelsPerGroup] }

    /// What both passes compute, for a program. Each value has the shape of x, but rstd that of its groups.
    private struct Traced {
        let normalized, rstd, gamma, affine: TracedMemory.Value
        /// 1 + scale; nil without modulation.
        let scale: TracedMemory.Value?
        /// Before the activation.
        let result: TracedMemory.Value
    }

    /// A device measures again in the backward pass, since this costs it less than keeping the statistics.
    private func traced(
        _ memory: TracedMemory, _ x: ActivationPointer, _ affine: Affine, _ modulation: UnsafePointer<Float>?
    ) -> Traced {
        let shape = [samples, pixels, channels]
        func spread(_ values: UnsafePointer<Float>) -> TracedMemory.Value {
            memory.read(values, [channels]).broadcastInDim(shape, axes: [2])
        }
        let (groups, rstd) = memory.readFloats(x, groupShape).normalized(over: [1, 3], epsilon: epsilon)
        let (normalized, gamma) = (groups.reshape(shape), spread(affine.gamma))
        let value = normalized * gamma + spread(affine.beta)
        let parts = modulation.map { modulation in
            let both = memory.read(modulation, [samples, 2 * channels])
            return [0, channels].map { both.slice($0..<$0 + channels, axis: 1).broadcastInDim(shape, axes: [0, 2]) }
        }
        let scale = parts.map { $0[0] + 1 }
        return Traced(
            normalized: normalized, rstd: rstd, gamma: gamma, affine: value, scale: scale,
            result: parts.flatMap { parts in scale.map { value * $0 + parts[1] } } ?? value)
    }

    private func addParameterGradients(
        _ affine: Affine, _ modulation: UnsafePointer<Float>?, _ sums: UnsafePointer<Float>,
        _ parameters: ParameterGradients
    ) {
        for n in 0..<samples {
            let (sumP, sumPX) = (sums + n * 2 * channels, sums + (n * 2 + 1) * channels)
            Chunk.forEach(channels) { c, lanes in
                func load(_ row: UnsafePointer<Float>) -> Lanes { Chunk.load(row + c, lanes) }
                let (p, px) = (load(sumP), load(sumPX))
                let scale = 1 + (modulation.map { load($0 + n * 2 * channels) } ?? .zero)
                if let gamma = parameters.gamma { Chunk.store(load(gamma) + scale * px, gamma + c, lanes) }
                if let beta = parameters.beta { Chunk.store(load(beta) + scale * p, beta + c, lanes) }
                guard let own = parameters.modulation.map({ $0 + n * 2 * channels + c }) else { return }
                Chunk.store(load(affine.gamma) * px + load(affine.beta) * p, own, lanes)
                Chunk.store(p, own + channels, lanes)
            }
        }
    }

    /// A run of channels of one sample.
    private struct Panel {
        let sample: Int, firstChannel: Int, firstGroup: Int
        /// The first element in an activation.
        let offset: Int

        init(of kernel: GroupNormalization, _ index: Int) {
            sample = index / kernel.panels
            firstChannel = index % kernel.panels * kernel.panelChannels
            firstGroup = firstChannel / kernel.channelsPerGroup
            offset = sample * kernel.pixels * kernel.channels + firstChannel
        }
    }

    private struct BackwardArrays<Element: VectorElement> {
        let x: UnsafeMutablePointer<Element>, gradient: UnsafeMutablePointer<Element>
        let addend: UnsafeMutablePointer<Element>?
        let result: UnsafeMutablePointer<Element>
        let output: UnsafeMutablePointer<Element>?
    }

    /// The backward pass of one panel. It writes sum(dp) and sum(dp xhat) over the pixels to `sums` `[samples, 2,
    /// channels]`, with dp = dy act'(p).
    private func backward<Element: VectorElement>(
        _ panel: Panel, _ arrays: BackwardArrays<Element>, _ affine: Affine, _ modulation: UnsafePointer<Float>?,
        _ statistics: Statistics, _ sums: UnsafeMutablePointer<Float>
    ) {
        let source = UnsafePointer(arrays.x + panel.offset)
        let gradient = UnsafePointer(arrays.gradient + panel.offset)
        let target = arrays.result + panel.offset
        let output = arrays.output.map { $0 + panel.offset }
        let sumP = sums + panel.sample * 2 * channels + panel.firstChannel
        let sumPX = sumP + channels
        withUnsafeTemporaryAllocation(of: Float.self, capacity: 4 * panelChannels) { scratch in
            guard let a = scratch.baseAddress else { return }
            let (b, k1, k0) = (a + panelChannels, a + 2 * panelChannels, a + 3 * panelChannels)
            coefficients(panel, affine, modulation, statistics, a, b)
            let mean = statistics.mean + panel.sample * groups + panel.firstGroup
            let rstd = statistics.rstd + panel.sample * groups + panel.firstGroup
            forChannels { c, group in (k1[c], k0[c]) = (rstd[group], -mean[group] * rstd[group]) }
            // First pass: dp into the target, its sums into `sums`; xhat = x k1 + k0.
            Chunk.forEach(panelChannels) { offset, count in
                let (a, b) = (Chunk.load(a + offset, count), Chunk.load(b + offset, count))
                let (k1, k0) = (Chunk.load(k1 + offset, count), Chunk.load(k0 + offset, count))
                var (total, totalX) = (Lanes.zero, Lanes.zero)
                for pixel in 0..<pixels {
                    let index = pixel * channels + offset
                    let value = Chunk.load(source + index, count)
                    var dp = Chunk.load(gradient + index, count)
                    var y = VectorMath.multiplyAdd(value, a, b)
                    if activates {
                        // y = p s, and silu'(p) = s + y (1 - s), with s the logistic function of p.
                        let s = VectorMath.logistic(y)
                        y = y * s
                        dp = dp * VectorMath.multiplyAdd(y, 1 - s, s)
                    }
                    total += dp
                    totalX = VectorMath.multiplyAdd(dp, VectorMath.multiplyAdd(value, k1, k0), totalX)
                    if let output { Chunk.store(y, output + index, count) }
                    Chunk.store(dp, target + index, count)
                }
                Chunk.store(total, sumP + offset, count)
                Chunk.store(totalX, sumPX + offset, count)
            }
            // dx = a dp - rstd (m1 + xhat m2) = a dp + x k1 + k0, m1 and m2 the group means of g dp and g dp xhat.
            for group in 0..<panelChannels / channelsPerGroup {
                var (m1, m2): (Float, Float) = (0, 0)
                let channelRange = group * channelsPerGroup..<(group + 1) * channelsPerGroup
                for c in channelRange {
                    m1 += a[c] * sumP[c]
                    m2 += a[c] * sumPX[c]
                }
                // a is g rstd, so these sums lack only the division.
                let size = Float(pixels * channelsPerGroup)
                let slope = -rstd[group] * m2 / size
                let offset = -m1 / size - mean[group] * slope
                for c in channelRange { (k1[c], k0[c]) = (slope, offset) }
            }
            let addend = arrays.addend.map { UnsafePointer($0 + panel.offset) }
            Chunk.forEach(panelChannels) { offset, count in
                let a = Chunk.load(a + offset, count)
                let (k1, k0) = (Chunk.load(k1 + offset, count), Chunk.load(k0 + offset, count))
                for pixel in 0..<pixels {
                    let index = pixel * channels + offset
                    let rest = VectorMath.multiplyAdd(Chunk.load(source + index, count), k1, k0)
                    var value = VectorMath.multiplyAdd(Chunk.load(target + index, count), a, rest)
                    if let addend { value += Chunk.load(addend + index, count) }
                    Chunk.store(value, target + index, count)
                }
            }
        }
    }

    /// Calls `body` with each channel of a panel and its group. With few pixels, a division for each would matter.
    @inline(always)
    private func forChannels(_ body: (_ channel: Int, _ group: Int) -> Void) {
        let size = channelsPerGroup
        for group in 0..<panelChannels / size {
            for channel in group &* size..<(group &+ 1) &* size { body(channel, group) }
        }
    }

    /// The two coefficients of each channel of a panel: p = x a + b.
    private func coefficients(
        _ panel: Panel, _ affine: Affine, _ modulation: UnsafePointer<Float>?, _ statistics: Statistics,
        _ a: UnsafeMutablePointer<Float>, _ b: UnsafeMutablePointer<Float>
    ) {
        let mean = statistics.mean + panel.sample * groups + panel.firstGroup
        let rstd = statistics.rstd + panel.sample * groups + panel.firstGroup
        let (gamma, beta) = (affine.gamma + panel.firstChannel, affine.beta + panel.firstChannel)
        forChannels { c, group in
            a[c] = rstd[group] * gamma[c]
            b[c] = beta[c] - mean[group] * a[c]
        }
        guard let modulation else { return }
        let scale = modulation + panel.sample * 2 * channels + panel.firstChannel
        let shift = scale + channels
        for c in 0..<panelChannels {
            a[c] *= 1 + scale[c]
            b[c] = b[c] * (1 + scale[c]) + shift[c]
        }
    }

    /// Mean and reciprocal standard deviation of each group of a panel, in one pass.
    ///
    /// Each channel is measured from its own first pixel. So the rounding error depends on its deviation and not on its
    /// mean. Then the channels of a group are combined around the mean of the group, in double precision.
    private func measure<Element: VectorElement>(
        _ x: UnsafePointer<Element>, _ panel: Panel, scratch: UnsafeMutablePointer<Float>, _ statistics: Statistics
    ) {
        let (sums, squares, pivots) = (scratch, scratch + panelChannels, scratch + 2 * panelChannels)
        Chunk.forEach(panelChannels) { offset, count in
            let pivot = Chunk.load(x + offset, count)
            var (sum, square) = (Lanes.zero, Lanes.zero)
            for pixel in 0..<pixels {
                let difference = Chunk.load(x + pixel * channels + offset, count) - pivot
                sum += difference
                square = VectorMath.multiplyAdd(difference, difference, square)
            }
            Chunk.store(pivot, pivots + offset, count)
            Chunk.store(sum, sums + offset, count)
            Chunk.store(square, squares + offset, count)
        }
        let (size, share) = (Double(pixels), 1 / Double(pixels))
        for group in 0..<panelChannels / channelsPerGroup {
            let range = group * channelsPerGroup..<(group + 1) * channelsPerGroup
            var mean = 0.0
            for c in range { mean += Double(pivots[c]) + Double(sums[c]) * share }
            mean /= Double(channelsPerGroup)
            var deviation = 0.0
            for c in range {
                let shift = Double(pivots[c]) - mean
                // Sum of (d + shift)² over the pixels, d the differences from the pivot.
                deviation += Double(squares[c]) + shift * (2 * Double(sums[c]) + size * shift)
            }
            let variance = max(0, deviation / (size * Double(channelsPerGroup)))
            let index = panel.sample * groups + panel.firstGroup + group
            statistics.mean[index] = Float(mean)
            statistics.rstd[index] = Float(1 / (variance + Double(epsilon)).squareRoot())
        }
    }
}
