package import DMDDiffusion
import DMDFiles
import Synchronization

// The list of all networks, and what needs one of them to be built.

extension NetworkConfiguration.NetworkType {
    /// The U-Net of Dhariwal and Nichol 2021 as laid out in EDM (`DhariwalUNet`).
    package static let adm = Self(family: ADMFamily())
    /// The U-Net of Song et al. 2021 (`SongUNet` in EDM) as DDPM++: positional embedding, box filter.
    package static let ddpmpp = Self(family: SongFamily(name: "ddpmpp", variant: .ddpmpp))
    /// The same as NCSN++: random Fourier features, residual encoder, [1, 3, 3, 1] filter.
    package static let ncsnpp = Self(family: SongFamily(name: "ncsnpp", variant: .ncsnpp))
    /// Residual blocks of linear layers, for points and tiny images.
    package static let mlp = Self(family: MLPFamily())
    /// The diffusion transformer of Peebles and Xie 2023, for pictures and arrays with any number of axes.
    package static let dit = Self(family: DiTFamily())
    /// A lean U-Net for pictures and arrays of any size, with any number of axes.
    package static let grid = Self(family: GridFamily())

    /// The U-Net of a Stable Diffusion folder. It can be built once the folder is read.
    package static let stableDiffusion = Self(family: PublishedFamily(name: "stableDiffusion"))

    /// diffusers' `UNet2DModel`. It can be built once its folder is read.
    package static let unet2D = Self(family: UNet2DFamily())

    /// The transformer of a published model, such as Stable Diffusion 3. It can be built once the folder is read.
    package static let transformer2D = Self(family: PublishedFamily(name: "transformer2d"))

    /// The user's own network. It can be built once its ONNX file is read.
    package static let onnx = Self(family: ONNXFamily())

    private static let registered = Mutex([
        adm, ddpmpp, ncsnpp, mlp, dit, grid, rings, stableDiffusion, unet2D, transformer2D, onnx,
    ])

    /// Makes a family known to configurations.
    ///
    /// Traps: if a family of that name exists.
    package static func register(_ family: some NetworkFamily) {
        registered.withLock { known in
            precondition(
                !known.contains { $0.family.name == family.name },
                "NetworkConfiguration.NetworkType: there is a family \(family.name) already")
            known.append(Self(family: family))
        }
    }
}

extension NetworkConfiguration.NetworkType: RawRepresentable, Equatable, CaseIterable, Codable {
    /// The registered families, in the order of their registration.
    package static var allCases: [Self] { registered.withLock { $0 } }

    package var rawValue: String { family.name }

    /// The registered family of this name.
    package init?(rawValue: String) {
        guard let found = Self.allCases.first(where: { $0.rawValue == rawValue }) else { return nil }
        self = found
    }
}

extension Denoiser {
    /// A denoiser of the configured network.
    package init(_ configuration: NetworkConfiguration) {
        self.init(
            configuration.makeBackbone(), configuration.preconditioning,
            imageShape: (configuration.resolution, configuration.imageWidth, configuration.imageChannels))
        (hasDirectStudent, baseline) = (configuration.directStudent, configuration.denoiserBaseline)
        startPatterns = configuration.startWaves.map { $0.pattern(sizes: configuration.exampleShape.sizes) }
        (clusters, mask) = (configuration.exampleClusters, configuration.mask)
        if let shares = configuration.classShares, !shares.isEmpty {
            classEntries = ClassEntries(
                shares: shares, rowWidth: configuration.imageChannels, sigmaData: Float(configuration.sigmaData))
        }
        guidance.times = configuration.guidedTimeRange
        if let replace = configuration.replacingConditions { guidance.unconditional = replace }
        if case let ends = configuration.studentRange, ends.count == 2 {
            studentRange = Float(ends[0])...Float(ends[1])
        }
    }
}

extension NetworkConfiguration {
    package var preconditioning: Preconditioning {
        Preconditioning(prediction: prediction, schedule: noiseSchedule, sigmaData: Float(sigmaData))
    }

    /// The faults that the kind of network finds. Only a configuration without faults can be built.
    package var faults: [NetworkFault] {
        if !sizeFaults.isEmpty { return sizeFaults }
        if !patch.isEmpty, !backbone.family.readsPatches {
            return [NetworkFault("network.patch", "is for network.type dit and grid; leave it out")]
        }
        if width != 0, ![.grid, .unet2D].contains(backbone) || min(resolution, width) == 1 {
            return [NetworkFault("data.width", "is for pictures of at least 2 x 2 and network.type grid; leave it out")]
        }
        if knowsAngles, backbone != .rings {
            return [NetworkFault("network.knowsAngles", "is for network.type rings; leave it out")]
        }
        if readsMaps, backbone != .grid {
            return [NetworkFault("network.readsMaps", "is for network.type grid; leave it out")]
        }
        if clusters != 0, !(2...Self.mostClusters).contains(clusters) || clusters.nonzeroBitCount > 1 {
            return [NetworkFault("network.clusters", "must be 0, 2, 4, 8, 16, 32 or 64")]
        }
        if let classShares, classShares.contains(where: \.isEmpty) || classShares.joined().count > imageChannels {
            return [NetworkFault("data.imageChannels", "is too small for the classes of the table")]
        }
        if clusters != 0, !canHaveClusters {
            let problem = "is for network.type grid, and pictures or maps without classes, captions or conditions"
            return [NetworkFault("network.clusters", "\(problem); leave it out")]
        }
        if case let ends = studentRange.map(Float.init), !ends.isEmpty,
            !(ends.count == 2 && ends[0] < ends[1] && ends.allSatisfy(\.isFinite))
        {
            return [NetworkFault("network.studentRange", "must be [least, most], between -3e38 and 3e38")]
        }
        let ownStart = [("directStudent", directStudent), ("startWaves", !startWaves.isEmpty)]
        if !isForeign, let (key, _) = ownStart.first(where: \.1) {
            return [NetworkFault("network.\(key)", "is for an ONNX file or a UNet2DModel; leave it out")]
        }
        if let fault = spectrumFault ?? finisherFault ?? shadesFault ?? baselineFault ?? guidanceFault {
            return [fault]
        }
        if backbone != .onnx {
            let problem = "is for an ONNX file in teacher.weights"
            if !frozen.isEmpty { return [NetworkFault("network.frozen", "\(problem); leave it out")] }
            if prediction == .denoiser || prediction == .score {
                return [NetworkFault("network.prediction", "\(prediction.rawValue) \(problem); use edm")]
            }
            if noiseSchedule.timeForm != .index {
                return [NetworkFault("network.noiseSchedule", "time \(problem); leave it out")]
            }
        }
        if let startWavesFault { return [startWavesFault] }
        return seesArraysAsImages ? arrayFaults : backbone.family.faults(in: self)
    }

    /// True if a U-Net reads arrays.
    package var seesArraysAsImages: Bool { !arraySizes.isEmpty && !backbone.family.readsArrays }

    /// Sizes whose products could overflow. An array is an image of one pixel, with a channel for each of its values.
    private var sizeFaults: [NetworkFault] {
        let sizes: [(key: String, values: [Int], most: Int)] = [
            ("network.textChannels", textChannels == 0 ? [] : [textChannels], 1 << 14),
            ("network.textWords", [textWords], 1 << 10),
            ("data.width", width == 0 ? [] : [width], 1 << 16),
            ("data.resolution", [resolution], 1 << 16), ("data.imageChannels", [imageChannels], 1 << 24),
            ("data.classes", [classes], 1 << 20), ("network.channels", [channels], 1 << 14),
            ("network.channelMultipliers", channelMultipliers, 1 << 10),
            ("network.channelMultiplierEmbedding", [channelMultiplierEmbedding], 1 << 10),
            ("network.blocks", [blocks], 1 << 10), ("network.attentionResolutions", attentionResolutions, 1 << 16),
            ("network.patch", patch, 1 << 24),
        ]
        return sizes.compactMap { key, values, most in
            values.first { !(1...most).contains($0) }.map { NetworkFault(key, "\($0) is outside 1 to \(most)") }
        }
    }

    /// Builds the configured network, without weights.
    package func makeBackbone() -> any Backbone {
        seesArraysAsImages ? ArrayUNet(self) : backbone.family.makeBackbone(self)
    }
}
