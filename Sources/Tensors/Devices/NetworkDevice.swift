package import DMDDevices
package import DMDKernels

/// A device on which networks compute and learn. It keeps their programs, their weights and the state of their optimisers.
///
/// The first call of a network traces its kernels, forwards and backwards, and compiles the program. Losses and
/// noise stay on the host.
///
/// A device that fails ends the process, because networks cannot throw. A run then goes on from its last checkpoint.
///
/// Threading: one thread.
package final class NetworkDevice {
    package typealias Value = StableHLOModule.Value

    /// The device of all weights that this process makes from now on; nil for our own kernels. A program sets it before it makes
    /// any, and before it starts threads.
    package static var ofProcess: NetworkDevice? {
        get { KernelCall.areTraced ? ofDryRun : chosen }
        set { chosen = newValue }
    }
    nonisolated(unsafe) private static var chosen: NetworkDevice?
    /// The same for weights that a dry run makes. Only its thread may use this.
    nonisolated(unsafe) package static var ofDryRun: NetworkDevice?

    /// Reports a failure and ends the process. A program may set it to tell others of the failure.
    nonisolated(unsafe) package static var endProcess: (DeviceError) -> Never = { fatalError("\($0)") }

    /// True if products of bfloat16 are fast where this process computes its networks.
    package static var hasBFloat16: Bool { ofProcess != nil || Processor.hasBFloat16 }

    /// What the plugin calls the device.
    package var name: String { device.name }

    private let device: Device
    private let compile: (_ module: String) throws(DeviceError) -> CompiledProgram
    private var networks: [Int: CompiledNetwork] = [:]
    private var programs: [String: CompiledProgram] = [:]
    /// The gradients that ``accumulate(in:_:)`` gathers: the address of their buffer, and the sum so far.
    private var gathered: (buffer: UnsafeMutablePointer<Float>, sum: DeviceArray?)?

    /// `compile` may return programs that were compiled before.
    package init(
        _ device: Device, compile: ((_ module: String) throws(DeviceError) -> CompiledProgram)? = nil
    ) {
        self.device = device
        if let compile {
            self.compile = compile
        } else {
            self.compile = { module throws(DeviceError) in try device.compile(module) }
        }
    }

    /// The networks' computations that were compiled so far.
    package var networkCount: Int { networks.count }

    static func orEndProcess<Result>(_ body: () throws(DeviceError) -> Result) -> Result {
        do throws(DeviceError) { return try body() } catch { endProcess(error) }
    }
}

// MARK: - Networks

extension BoundWeights {
    /// Computes a network on the device of the weights, or here with our own kernels.
    ///
    /// `body` must compute with kernels alone. On a device it sees only the addresses of tensors, and no numbers in them.
    /// `part` says what of the network it computes.
    ///
    /// `embed` does the beginning of `body`: all that reads numbers of the host, such as noise levels. Later calls on a device
    /// need only this. So apart from these numbers, `body` must do the same whenever `part` and the shapes are the same.
    package func compute(
        _ part: String, _ inputs: [Variable], embed: (BoundWeights) -> Void = { _ in },
        _ body: (_ inputs: [Variable], _ weights: BoundWeights) -> [Variable]
    ) -> [Variable] {
        guard let device = weights.device, KernelCall.tracedMemory == nil else { return body(inputs, self) }
        return device.compute(part, inputs, self, embed, body)
    }
}

/// The two programs of a network's computation. The first also returns what the second one reads of it.
final class CompiledNetwork {
    struct Part {
        let program: CompiledProgram
        /// What it takes after the results of the first part.
        let arguments: [(source: TracedNetwork.Source, type: ArrayType)]
    }

    /// Tells apart what is computed with one set of weights.
    struct Key: Hashable {
        let part: String
        let shapes: [Shape]
        let types: [ElementType]
        /// Which inputs have a gradient, and then whether the weights have one.
        let areTracked: [Bool]
        let embedding: Int
    }

    let forward: Part
    /// Nil if nothing has a gradient.
    let backward: Part?
    let resultTypes: [(shape: Shape, element: ElementType)]
    /// The inputs with a gradient.
    let trackedInputs: [Int]

    fileprivate init(
        _ traced: TracedNetwork, compile: (_ module: String) throws(DeviceError) -> CompiledProgram
    ) throws(DeviceError) {
        let sources = Dictionary(uniqueKeysWithValues: traced.arguments.map { ($0.value.id, $0.source) })
        func part(
            _ results: [TracedNetwork.Value], given: [TracedNetwork.Value]
        ) throws(DeviceError) -> Part {
            let arguments = traced.module.arguments(neededFor: results, given: given)
            return Part(
                program: try compile(traced.module.text(arguments: given + arguments, results: results)),
                arguments: arguments.compactMap { value in sources[value.id].map { ($0, value.type) } })
        }
        forward = try part(traced.results + traced.kept, given: [])
        backward = traced.gradients.isEmpty ? nil : try part(traced.gradients, given: traced.kept)
        resultTypes = traced.resultTypes
        trackedInputs = traced.inputGradients.indices.filter { traced.inputGradients[$0] != nil }
    }
}

extension NetworkDevice {
    fileprivate func compute(
        _ part: String, _ inputs: [Variable], _ weights: BoundWeights, _ embed: (BoundWeights) -> Void,
        _ body: ([Variable], BoundWeights) -> [Variable]
    ) -> [Variable] {
        let tape = weights.tape ?? inputs.lazy.compactMap { $0.slot?.tape }.first
        return Self.orEndProcess { () throws(DeviceError) in
            let (network, numbers) = try compiled(part, inputs, weights, isTracked: tape != nil, embed, body)
            let results = try network.forward.program(arguments(of: network.forward, inputs, weights, numbers))
            let values = try download(results.prefix(network.resultTypes.count), network.resultTypes)
            guard let tape, let backward = network.backward else { return values.map { Variable($0) } }
            let kept = Array(results.dropFirst(values.count))
            return tape.record(values) { gradients in
                Self.orEndProcess { () throws(DeviceError) in
                    let seeds = zip(gradients, network.resultTypes).map { gradient, type in
                        gradient ?? Tensor(repeating: 0, type.shape).converted(to: type.element)
                    }
                    let results = try backward.program(
                        kept + self.arguments(of: backward, inputs, weights, numbers, seeds))
                    try self.add(results, to: network.trackedInputs.map { inputs[$0] }, weights)
                }
            }
        }
    }

    /// The programs for `body`, and the numbers that they need of the host.
    private func compiled(
        _ part: String, _ inputs: [Variable], _ weights: BoundWeights, isTracked: Bool,
        _ embed: (BoundWeights) -> Void, _ body: ([Variable], BoundWeights) -> [Variable]
    ) throws(DeviceError) -> (CompiledNetwork, numbers: [[UInt8]]) {
        let embedding = TracedNetwork([], weights, isTracked: false) { _, weights in
            embed(weights)
            return []
        }
        let key = CompiledNetwork.Key(
            part: part, shapes: inputs.map(\.shape), types: inputs.map(\.value.elementType),
            areTracked: inputs.map { $0.slot != nil } + [weights.tape != nil], embedding: embedding.fingerprint)
        if let known = weights.weights.compiledNetworks[key] { return (known, embedding.numbers) }
        let traced = TracedNetwork(inputs, weights, isTracked: isTracked, body)
        let fingerprint = traced.fingerprint
        let network: CompiledNetwork
        if let known = networks[fingerprint] {
            network = known
        } else {
            network = try CompiledNetwork(traced, compile: compile)
            networks[fingerprint] = network
        }
        // If `body` reads more numbers than `embed`, each call must trace all of it.
        if traced.numbers == embedding.numbers { weights.weights.compiledNetworks[key] = network }
        return (network, traced.numbers)
    }

    /// The arguments of a part that follow the results of the first one.
    private func arguments(
        of part: CompiledNetwork.Part, _ inputs: [Variable], _ weights: BoundWeights, _ numbers: [[UInt8]],
        _ seeds: [Tensor] = []
    ) throws(DeviceError) -> [DeviceArray] {
        func network(_ isAdapted: Bool) -> NetworkWeights {
            isAdapted ? weights.weights.adapted?.network ?? weights.weights : weights.weights
        }
        var arrays: [DeviceArray] = []
        for (source, type) in part.arguments {
            switch source {
            case .input(let index): arrays.append(try device.array(of: inputs[index].value))
            case .weights(let isAdapted): arrays.append(try network(isAdapted).parameters.onDevice(device))
            case .fileWeight(let index, let isAdapted):
                arrays.append(try fileWeight(index, of: network(isAdapted)))
            case .seed(let index): arrays.append(try device.array(of: seeds[index]))
            case .numbers(let index):
                let array = numbers[index].withUnsafeBytes { bytes in
                    Result { () throws(DeviceError) in try device.array(type, bytes) }
                }
                arrays.append(try array.get())
            }
        }
        return arrays
    }

    /// A weight that is read from its file at its first use. It stays on the device.
    private func fileWeight(_ index: Int, of network: NetworkWeights) throws(DeviceError) -> DeviceArray {
        if let array = network.fileWeightsOnDevice[index] { return array }
        let array = try device.array(of: network[index].converted(to: network.deviceType(ofFileWeight: index)))
        network.fileWeightsOnDevice[index] = array
        return array
    }

    private func download(
        _ arrays: some Collection<DeviceArray>, _ types: [(shape: Shape, element: ElementType)]
    ) throws(DeviceError) -> [Tensor] {
        let tensors = types.map { Tensor(uninitialized: $0.shape, $0.element) }
        try device.copy(
            zip(arrays, tensors).map { array, tensor in
                (array, UnsafeMutableRawBufferPointer(start: tensor.activations.address, count: array.type.byteCount))
            })
        return tensors
    }
}

// MARK: - Gradients

extension NetworkDevice {
    /// Adds the results of a backward pass to the gradients of the inputs and of the weights.
    private func add(
        _ results: [DeviceArray], to wanted: [Variable], _ weights: BoundWeights
    ) throws(DeviceError) {
        let gradients = try download(results.prefix(wanted.count), wanted.map { ($0.shape, $0.value.elementType) })
        for (input, gradient) in zip(wanted, gradients) { input.slot?.add(gradient) }
        guard let target = weights.gradient, let gradient = results.dropFirst(wanted.count).first else { return }
        if let gathered, gathered.buffer == target.pointer {
            var total = gradient
            if let sum = gathered.sum { total = try add(gradient, to: sum) }
            self.gathered?.sum = total
        } else {
            let gradient = try download([gradient], [(Shape(gradient.type.count), .float32)])[0]
            Elementwise.add(target.pointer, gradient.pointer, into: target.pointer, count: gradient.count)
        }
    }

    /// The sum of two arrays of numbers. It takes over the memory of `sum`, which is gone afterwards.
    private func add(_ other: DeviceArray, to sum: DeviceArray) throws(DeviceError) -> DeviceArray {
        try run([sum, other], reusing: 1) { [$0[0] + $0[1]] }[0]
    }
}

// MARK: - Flat vectors

/// Vectors stay on the device from their gradients to the next forward pass.
extension NetworkDevice: ParameterArithmetic {
    package func accumulate(in sum: ParameterValues, _ body: (_ gradient: Tensor) throws -> Void) rethrows {
        precondition(gathered == nil, "NetworkDevice.accumulate: a call within another")
        sum.forget()
        let shape = Shape(sum.count)
        let buffer = Tensor(Storage(addresses: shape.count), offset: 0, shape: shape)
        gathered = (buffer.pointer, nil)
        defer { gathered = nil }
        try body(buffer)
        sum.replace(
            by: gathered?.sum
                ?? Self.orEndProcess { () throws(DeviceError) in try device.array(of: Tensor(repeating: 0, shape)) })
    }

    package func add(_ other: ParameterValues, to sum: ParameterValues) {
        Self.orEndProcess { () throws(DeviceError) in
            sum.replace(by: try add(other.onDevice(device), to: sum.onDevice(device)))
        }
        other.forget()
    }

    package func sumsOfSquares(of vector: ParameterValues, in ranges: [Range<Int>]) -> [Double] {
        Self.orEndProcess { () throws(DeviceError) in
            // The gaps between the tensors are zero.
            let sum = try run([vector.onDevice(device)]) { [($0[0] * $0[0]).reduce(.add, over: [0])] }[0]
            return try sum.floats().map(Double.init) + ranges.dropFirst().map { _ in 0 }
        }
    }

    package func adamW(
        _ weights: ParameterValues, gradient: ParameterValues, firstMoment: ParameterValues,
        secondMoment: ParameterValues, average: ParameterValues?, averageKeep: Float, in ranges: [Range<Int>],
        _ step: OptimizerStep.AdamW
    ) {
        change(
            [weights, firstMoment, secondMoment] + (average.map { [$0] } ?? []), reading: gradient,
            numbers: OptimizerStep.numbers(step, averageKeep: averageKeep)
        ) { old, gradient, numbers in
            let new = OptimizerStep.adamW(
                old[0], gradient: gradient, firstMoment: old[1], secondMoment: old[2],
                average: old.count > 3 ? old[3] : nil, numbers: numbers)
            return zip(old, new).map { $0.replacing(ranges, by: $1) }
        }
    }

    package func move(_ average: ParameterValues, towards weights: ParameterValues, keep: Float) {
        change([average], reading: weights, numbers: [keep]) {
            [OptimizerStep.average($0[0], towards: $1, keep: $2)]
        }
    }

    /// Replaces vectors by what `write` computes from them, from another vector and from some numbers.
    private func change(
        _ vectors: [ParameterValues], reading other: ParameterValues, numbers: [Float],
        _ write: (_ vectors: [Value], _ other: Value, _ numbers: Value) -> [Value]
    ) {
        let count = vectors.count
        Self.orEndProcess { () throws(DeviceError) in
            var arguments: [DeviceArray] = []
            for vector in vectors + [other] { arguments.append(try vector.onDevice(device)) }
            arguments.append(try device.array([numbers.count], numbers))
            let results = try run(arguments, reusing: count) { values in
                write(Array(values[..<count]), values[count], values[count + 1])
            }
            for (vector, result) in zip(vectors, results) { vector.replace(by: result) }
        }
    }

    /// Runs a small program that `write` puts together. The first results take over the memory of the first `reusing`
    /// arguments.
    private func run(
        _ arguments: [DeviceArray], reusing reusedCount: Int = 0, _ write: ([Value]) -> [Value]
    ) throws(DeviceError) -> [DeviceArray] {
        let module = StableHLOModule()
        let values = arguments.map { module.argument($0.type) }
        let text = module.text(
            arguments: values, results: write(values), reusing: (0..<reusedCount).map { ($0, $0) })
        if let program = programs[text] { return try program(arguments) }
        let program = try compile(text)
        programs[text] = program
        return try program(arguments)
    }
}

extension StableHLOModule.Value {
    /// A flat array in which some ranges come from another one.
    fileprivate func replacing(_ ranges: [Range<Int>], by other: Self) -> Self {
        if ranges == [0..<type.count] { return other }
        var (parts, end) = ([Self](), 0)
        for range in ranges {
            if end < range.lowerBound { parts.append(slice(end..<range.lowerBound, axis: 0)) }
            parts.append(other.slice(range, axis: 0))
            end = range.upperBound
        }
        if end < type.count { parts.append(slice(end..<type.count, axis: 0)) }
        return module.concatenate(parts, axis: 0)
    }
}
