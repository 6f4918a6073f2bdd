import DMDFiles

/// How an example is cut into the tokens of a transformer.
///
/// A token writes one patch, and reads it with a margin of one value along each axis that is cut. So a single linear layer
/// already relates neighbours across the borders of patches. Beyond the array are zeros, or the other end of a periodic
/// axis. The last patch of an axis may reach beyond it.
///
/// Numbers that a transform puts before the array are read by all tokens, and written by one
/// more.
struct PatchGrid {
    /// The sizes of the array and of a patch, the last axis fastest.
    let sizes: [Int], patch: [Int]
    /// Counted from 0.
    let periodicAxis: Int?
    let leadingCount: Int

    /// Without a chosen patch, there are at most this many.
    private static let usualTokenCount = 64

    init(_ configuration: NetworkConfiguration) {
        let (image, channels) = (configuration.imageShape, configuration.imageChannels)
        let isPicture = configuration.arraySizes.isEmpty
        sizes = isPicture ? image.sizes : configuration.arraySizes
        periodicAxis = configuration.periodicAxis > 0 ? configuration.periodicAxis - 1 : nil
        leadingCount = image.count - sizes.reduce(1, *)
        let chosen =
            configuration.patch.isEmpty
            ? Self.usualPatch(isPicture ? image.sizes.dropLast() : sizes) : configuration.patch
        patch = chosen + (isPicture ? [channels] : [])
    }

    /// Doubles the patch along the axis with the most patches, until there are few enough.
    private static func usualPatch(_ sizes: [Int]) -> [Int] {
        var patch = sizes.map { _ in 1 }
        while true {
            let counts = counts(sizes, patch)
            guard counts.reduce(1, *) > usualTokenCount, let axis = counts.firstIndex(of: counts.max() ?? 0) else {
                return patch
            }
            patch[axis] = min(sizes[axis], 2 * patch[axis])
        }
    }

    private static func counts(_ sizes: [Int], _ patch: [Int]) -> [Int] { zip(sizes, patch).map { ($0 + $1 - 1) / $1 } }

    /// The patches along each axis.
    var counts: [Int] { Self.counts(sizes, patch) }
    var tokenCount: Int { counts.reduce(1, *) + min(1, leadingCount) }
    var valueCount: Int { leadingCount + sizes.reduce(1, *) }

    private var margins: [Int] { counts.map { $0 > 1 ? 1 : 0 } }
    /// The numbers that a token reads, and those that it writes.
    var readCount: Int { zip(patch, margins).reduce(1) { $0 * ($1.0 + 2 * $1.1) } + leadingCount }
    var writtenCount: Int { patch.reduce(1, *) + leadingCount }

    /// The places in an example of what the tokens read, `[tokenCount, readCount]`. Nil stands for 0.
    var readPlaces: [Int?] {
        let leading: [Int?] = Array(0..<leadingCount)
        let last = leadingCount == 0 ? [] : [Int?](repeating: nil, count: readCount - leadingCount) + leading
        return windows(margins: margins, periodicAxis: periodicAxis).flatMap { $0 + leading } + last
    }

    /// For each number of an example, its place among those that the tokens write, `[tokenCount, writtenCount]`.
    var writtenPlaces: [Int] {
        var places = (0..<valueCount).map { tokenCount * writtenCount - leadingCount + $0 }
        for (token, window) in windows(margins: sizes.map { _ in 0 }, periodicAxis: nil).enumerated() {
            for case (let slot, let place?) in window.enumerated() { places[place] = token * writtenCount + slot }
        }
        return places
    }

    /// The places in an example of each patch with its margins.
    private func windows(margins: [Int], periodicAxis: Int?) -> [[Int?]] {
        var windows: [[Int?]] = [[0]]
        for (axis, size) in sizes.enumerated() {
            let runs = (0..<counts[axis]).map { number in
                (number * patch[axis] - margins[axis]..<(number + 1) * patch[axis] + margins[axis]).map {
                    axis == periodicAxis ? ($0 + size) % size : (0..<size).contains($0) ? $0 : nil
                }
            }
            windows = windows.flatMap { window in
                runs.map { run in
                    window.flatMap { outer in
                        run.map { inner in outer.flatMap { row in inner.map { row * size + $0 } } }
                    }
                }
            }
        }
        return windows.map { $0.map { $0.map { leadingCount + $0 } } }
    }
}

extension NetworkConfiguration {
    private static let mostReadValues = 1 << 25

    /// Why the examples cannot be cut into patches.
    func patchFaults(mostTokens: Int) -> [NetworkFault] {
        let axes = arraySizes.count
        if axes > 0, periodicAxis > axes {
            return [NetworkFault("data.periodicAxis", "\(periodicAxis) is not one of the axes 1 to \(axes)")]
        }
        return patchProblem(mostTokens: mostTokens).map { [NetworkFault("network.patch", $0)] } ?? []
    }

    private func patchProblem(mostTokens: Int) -> String? {
        let sizes = arraySizes.isEmpty ? [resolution, imageWidth] : arraySizes
        guard patch.isEmpty || patch.count == sizes.count && zip(patch, sizes).allSatisfy({ $0 <= $1 }) else {
            return "\(patch) is not a part of an example of \(sizes); give a size for each axis, or write []"
        }
        let grid = PatchGrid(self)
        guard grid.tokenCount <= mostTokens else {
            return "makes \(grid.tokenCount) tokens, and \(mostTokens) are the most; use larger patches"
        }
        return Double(grid.tokenCount) * Double(grid.readCount) <= Double(Self.mostReadValues)
            ? nil : "the tokens read more than \(Self.mostReadValues) numbers of an example; use smaller examples"
    }
}
