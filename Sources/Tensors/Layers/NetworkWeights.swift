import DMDDevices
package import DMDKernels

/// A network's weights: one flat buffer and its layout. It knows neither which network this is nor what trains it.
///
/// Frozen weights of large networks stay in their files instead. Then there is no buffer.
package final class NetworkWeights {
    package let layout: ParameterLayout
    package var observer: Tape.Observer?
    /// The flat buffer, `[layout.elementCount]`; empty if the weights are in files.
    package var values: Tensor { parameters.onHost }
    /// The same on the host or on a device.
    let parameters: ParameterValues
    /// Reads the weight at an index; nil if the weights are in memory.
    private let read: ((_ index: Int) -> Tensor)?
    /// The type of the activations between the network's layers. Weights, statistics and what leaves the network are
    /// float32 in any case.
    package let precision: ElementType
    /// The frozen network that these weights adapt; nil if they are a whole network. Layers of an adapted network read
    /// the frozen weights, and add the output of the adapters.
    package let adapted: (network: NetworkWeights, adapters: LowRankAdapters)?
    /// Weights of files that are never trained, such as a table of positions. No layer packs them, so they stay once read.
    private var constants: [Int: Tensor] = [:]
    private var version = 0
    private lazy var packed = layout.entries.map { _ in
        PackedWeights(keeping: savesMemory ? .nothing : areInFiles ? .forward : .all)
    }
    private var packedByLayer: [Int: PackedWeights] = [:]
    /// True if each computation packs the weights again, and keeps nothing. Set it before the first one.
    package var savesMemory = false
    /// True for a small network that is never trained. More of its convolutions then use Winograd's algorithm.
    package var areTransformedOnce = false
    /// Where networks compute with these weights; nil for our own kernels.
    package var device = NetworkDevice.ofProcess
    /// What the device has compiled for these weights.
    var compiledNetworks: [CompiledNetwork.Key: CompiledNetwork] = [:]
    /// Weights of files that are in the device's memory, by their index.
    var fileWeightsOnDevice: [Int: DeviceArray] = [:]

    /// Weights of value zero.
    package convenience init(_ layout: ParameterLayout, precision: ElementType = .float32) {
        self.init(layout, precision: precision, values: Tensor(repeating: 0, Shape(layout.elementCount)))
    }

    /// Weights that lie in `values`, `[layout.elementCount]`.
    package init(
        _ layout: ParameterLayout, precision: ElementType, values: Tensor,
        adapted: (network: NetworkWeights, adapters: LowRankAdapters)? = nil
    ) {
        precondition(
            values.count == layout.elementCount,
            "NetworkWeights: \(values.count) values for \(layout.elementCount) elements")
        (self.layout, self.precision, self.adapted) = (layout, precision, adapted)
        parameters = ParameterValues(values)
        read = nil
    }

    /// Frozen weights that `read` takes from files, by their index in the layout. The first computation reads each
    /// weight once and keeps it as its layer needs it. With `savesMemory`, each computation reads it again and keeps
    /// nothing.
    package init(
        _ layout: ParameterLayout, precision: ElementType, savesMemory: Bool,
        reading read: @escaping (_ index: Int) -> Tensor
    ) {
        (self.layout, self.precision, self.read, adapted) = (layout, precision, read, nil)
        parameters = ParameterValues(Tensor(uninitialized: Shape(0)))
        self.savesMemory = savesMemory
    }

    /// Adapters of a frozen network at their starting values. `layout` begins with that of the adapters; further layers
    /// may follow.
    package convenience init(
        adapting network: NetworkWeights, by adapters: LowRankAdapters, _ layout: ParameterLayout, seed: UInt64
    ) {
        self.init(
            layout, precision: network.precision, values: Tensor(repeating: 0, Shape(layout.elementCount)),
            adapted: (network, adapters))
        start(seed: seed)
    }

    /// Weights at their starting values, a function of the seed and each weight's place.
    package convenience init(_ layout: ParameterLayout, precision: ElementType = .float32, seed: UInt64) {
        self.init(layout, precision: precision)
        start(seed: seed)
    }

    private func start(seed: UInt64) {
        if KernelCall.areTraced { return }
        let stream = RandomStream(seed: seed, purpose: .initialWeights)
        for (index, entry) in layout.entries.enumerated() {
            let target = self[index].buffer
            switch entry.initializer {
            case .zeros: break
            case .ones: target.update(repeating: 1)
            case .normal(let deviation):
                stream.normal(into: target, step: 0, sample: index)
                for element in target.indices { target[element] *= deviation }
            case .uniform(let bound):
                for element in target.indices {
                    target[element] = (stream.uniform(step: 1 + element, sample: index) * 2 - 1) * bound
                }
            }
        }
    }

    /// A copy of the weights in memory. It computes in `precision` or, if that is nil, like the original.
    package func copied(precision: ElementType? = nil) -> NetworkWeights {
        let copy = replacingValues(by: Tensor(repeating: 0, Shape(layout.elementCount)), precision: precision)
        self.copy(into: copy.values)
        return copy
    }

    /// These frozen weights with the values that ``WeightRounding`` gives them. Each is rounded when it is read, so there is no
    /// second buffer.
    package func rounded() -> NetworkWeights {
        removePackedForms()
        return NetworkWeights(layout, precision: precision, savesMemory: savesMemory) { [self] index in
            let exact = self[index]
            guard WeightRounding.type(of: layout.entries[index]) == .bfloat16 else { return exact }
            return exact.converted(to: .bfloat16).converted(to: .float32)
        }
    }

    /// The same network with other weights, `[layout.elementCount]`.
    package func replacingValues(by values: Tensor, precision: ElementType? = nil) -> NetworkWeights {
        let other = NetworkWeights(layout, precision: precision ?? self.precision, values: values, adapted: adapted)
        other.savesMemory = savesMemory
        return other
    }

    /// Writes the weights to the beginning of a buffer in the order of the layout.
    package func copy(into buffer: Tensor) {
        precondition(buffer.count >= layout.elementCount, "NetworkWeights.copy: a buffer of \(buffer.count)")
        if read == nil {
            Elementwise.convert(values.activations, into: buffer.activations, count: values.count)
            return
        }
        for (index, entry) in layout.entries.enumerated() {
            let target = Tensor(buffer.storage, offset: buffer.offset + entry.offset, shape: Shape(entry.shape))
            withExtendedLifetime(self[index]) {
                Elementwise.convert($0.activations, into: target.activations, count: entry.count)
            }
        }
    }

    /// The weight at an index: a view of the buffer, or read from a file.
    package subscript(index: Int) -> Tensor {
        let entry = layout.entries[index]
        if let read {
            guard !entry.isTrained, !KernelCall.areTraced else { return read(index) }
            let value = constants[index] ?? read(index)
            constants[index] = value
            return value
        }
        return Tensor(values.storage, offset: values.offset + entry.offset, shape: Shape(entry.shape))
    }

    /// True for weights that stay in their files.
    var areInFiles: Bool { read != nil }

    /// Every weight under its name.
    package var named: [(name: String, value: Tensor)] {
        layout.entries.indices.map { (layout.entries[$0].name, self[$0]) }
    }

    /// Changes the flat buffer, and removes all forms that were derived from it. The next computation makes them again.
    /// Until then their memory is free.
    package func update(_ body: (Tensor) throws -> Void) rethrows {
        defer {
            parameters.hasChangedOnHost()
            removePackedForms()
        }
        try body(values)
    }

    /// Moves the first weights towards all those of `other`, whose layout this one begins with: w += share (other - w).
    package func move(towards other: NetworkWeights, share: Float) {
        precondition(layout.entries.starts(with: other.layout.entries), "NetworkWeights.move: another network")
        update { values in
            OptimizerStep.average(
                values.pointer, towards: other.values.pointer, keep: 1 - share, count: other.layout.elementCount)
        }
    }

    /// Removes all forms that our own kernels have derived from the weights, which have changed or are about to.
    package func removePackedForms() {
        version += 1
        for forms in packed + packedByLayer.values { forms.removeAll() }
    }

    /// The packed forms for a layer whose weight is any function of these weights. The network numbers its layers.
    package func packedForms(ofLayer layer: Int) -> (packed: PackedWeights, version: Int) {
        let forms = packedByLayer[layer] ?? PackedWeights(keeping: savesMemory ? .nothing : .all)
        packedByLayer[layer] = forms
        return (forms, version)
    }

    /// The weight at an index for a layer that only reads it.
    fileprivate func frozenWeight(_ index: Int) -> LayerWeight {
        let value =
            read.map { read in ConvolutionWeight(Shape(layout.entries[index].shape)) { read(index) } }
            ?? ConvolutionWeight(Variable(self[index]))
        return LayerWeight(value: value, packed: packed[index], version: version)
    }

    fileprivate func weight(_ index: Int, _ variable: Variable) -> LayerWeight {
        LayerWeight(value: ConvolutionWeight(variable), packed: packed[index], version: version)
    }
}

/// Weights as one computation sees them: tracked with a place for their gradients, or frozen.
package struct BoundWeights {
    package let weights: NetworkWeights
    private let tracking: (tape: Tape, gradient: Tensor)?
    /// False for layers that are trained whole beside an adapted network, such as a head.
    private var readsAdapted = true
    /// The tape of the whole pass, also within a block that is computed twice.
    private var passTape: Tape?

    /// Weights through which no gradient is recorded; an input's gradient still flows.
    package static func frozen(_ weights: NetworkWeights) -> BoundWeights {
        BoundWeights(weights: weights, tracking: nil)
    }

    /// Weights whose gradients are added to `gradient`, a flat buffer of the weights' layout.
    ///
    /// Traps: if the buffer is too small.
    package static func tracked(_ weights: NetworkWeights, on tape: Tape, gradient: Tensor) -> BoundWeights {
        precondition(
            gradient.count >= weights.layout.elementCount,
            "BoundWeights: gradient of \(gradient.count) for \(weights.layout.elementCount) weights")
        tape.observer = weights.observer
        return BoundWeights(weights: weights, tracking: (tape, gradient), passTape: tape)
    }

    /// The type of the activations between the network's layers.
    package var precision: ElementType { weights.precision }

    /// The tape that records the weights; nil if they are frozen.
    package var tape: Tape? { tracking?.tape }

    /// The buffer that the gradients are added to; nil if the weights are frozen.
    var gradient: Tensor? { tracking?.gradient }

    /// The same view of other weights of the same form.
    func replaced(by weights: NetworkWeights, gradient: (tape: Tape, gradient: Tensor)?) -> BoundWeights {
        BoundWeights(weights: weights, tracking: gradient, readsAdapted: readsAdapted)
    }

    /// The same weights recorded by another tape, or by none.
    package func recorded(on tape: Tape?) -> BoundWeights {
        BoundWeights(
            weights: weights, tracking: tape.flatMap { tape in tracking.map { (tape, $0.gradient) } },
            readsAdapted: readsAdapted, passTape: passTape)
    }

    /// The same weights for layers that are trained whole beside an adapted network. Their indices are those of the
    /// weights' own layout.
    package var ofOwnLayers: BoundWeights {
        var copy = self
        copy.readsAdapted = false
        return copy
    }

    /// The weight at an index. In an adapted network this is the frozen one.
    package subscript(index: Int) -> Variable {
        weights.observer?(nil)
        if readsAdapted, let (network, _) = weights.adapted { return Variable(network[index]) }
        return ownVariable(index)
    }

    /// The same with its packed forms.
    func layerWeight(_ index: Int) -> LayerWeight {
        if readsAdapted, let (network, _) = weights.adapted { return network.frozenWeight(index) }
        return ownWeight(index)
    }

    /// Returns the adapter of the weight at an index, or nil if it has none.
    func adapter(of index: Int) -> LowRankAdapter? {
        guard readsAdapted, let (_, adapters) = weights.adapted, let (down, up) = adapters.places(of: index) else {
            return nil
        }
        return LowRankAdapter(down: ownWeight(down), up: ownWeight(up), scale: adapters.scale)
    }

    private func ownWeight(_ index: Int) -> LayerWeight {
        use(index)
        return tracking == nil ? weights.frozenWeight(index) : weights.weight(index, ownVariable(index))
    }

    private func use(_ index: Int) { passTape?.use(weight: weights.layout.entries[index].elements) }

    private func ownVariable(_ index: Int) -> Variable {
        use(index)
        let value = weights[index]
        guard let tracking else { return Variable(value) }
        let entry = weights.layout.entries[index]
        let gradient = Tensor(
            tracking.gradient.storage, offset: tracking.gradient.offset + entry.offset, shape: value.shape)
        return tracking.tape.weight(value, gradient: gradient)
    }
}

/// How a weight starts.
package enum Initializer: Sendable, Equatable {
    case zeros
    case ones
    /// Uniform in ±bound.
    case uniform(bound: Float)
    /// Normal with mean 0 and this standard deviation.
    case normal(deviation: Float)
}

/// The names, shapes and places of a network's weights in one flat buffer.
///
/// Names are dotted and stable (`model.enc.8x8_block0.conv0.weight`), shapes and element order are PyTorch's, so a
/// state dict loads as it is. Each weight starts on a multiple of sixteen floats; the gaps stay zero.
package struct ParameterLayout: Sendable, Equatable {
    package struct Entry: Sendable, Equatable {
        package let name: String
        package let shape: [Int]
        /// The first element's index in the flat buffer.
        package let offset: Int
        package let initializer: Initializer
        /// False for a number that the network draws once and keeps, such as random frequencies: optimisers leave it
        /// alone.
        package let isTrained: Bool
        package var count: Int { shape.reduce(1, *) }
        /// Its place in the flat buffer.
        package var elements: Range<Int> { offset..<offset + count }
    }

    package private(set) var entries: [Entry] = []
    /// The floats of the flat buffer, gaps included.
    package private(set) var elementCount = 0
    private var names: Set<String> = []

    package init() {}

    /// The number of weights, without gaps.
    package var parameterCount: Int { entries.reduce(0) { $0 + $1.count } }

    /// Each weight with its place in the flat buffer, including the gap after it.
    var entriesWithGaps: [(entry: Entry, elements: Range<Int>)] {
        zip(entries, entries.dropFirst().map(\.offset) + [elementCount]).map { ($0, $0.offset..<$1) }
    }

    /// The ranges of the flat buffer that are trained, with their gaps; a single range if everything is trained.
    package var trainedRanges: [Range<Int>] {
        Array(RangeSet(entriesWithGaps.filter { $0.entry.isTrained }.map { $0.elements }).ranges)
    }

    /// Adds a weight and returns its index.
    ///
    /// Traps: if the name is taken.
    package mutating func add(
        _ name: String, _ shape: [Int], _ initializer: Initializer, isTrained: Bool = true
    ) -> Int {
        precondition(names.insert(name).inserted, "ParameterLayout.add: \(name) is there already")
        entries.append(
            Entry(name: name, shape: shape, offset: elementCount, initializer: initializer, isTrained: isTrained))
        elementCount += (shape.reduce(1, *) + 15) / 16 * 16
        return entries.count - 1
    }
}
