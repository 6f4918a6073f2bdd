import DMDDiffusion

/// The U-Net of Dhariwal and Nichol 2021.
struct ADMFamily: NetworkFamily {
    let name = "adm"

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        let faults = configuration.levelFaults
        if !faults.isEmpty { return faults }
        return configuration.textWidthFaults.isEmpty ? configuration.headWidthFaults : configuration.textWidthFaults
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone { ADMUNet(configuration) }
}

/// A published variant of the U-Net of Song et al. 2021.
struct SongFamily: NetworkFamily {
    let name: String
    let variant: SongUNet.Variant

    func faults(in configuration: NetworkConfiguration) -> [NetworkFault] {
        (variant.embedding == .fourier ? configuration.timeFaults : []) + configuration.levelFaults
            + configuration.captionFaults
    }

    func makeBackbone(_ configuration: NetworkConfiguration) -> any Backbone {
        SongUNet(configuration, variant)
    }
}

extension NetworkConfiguration {
    /// Faults of a network that cannot read captions.
    package var captionFaults: [NetworkFault] {
        textChannels == 0
            ? []
            : [
                NetworkFault(
                    "network.textChannels", "\(backbone.rawValue) cannot read captions; use 0, or network.type adm")
            ]
    }

    /// Faults of the text encoder of a network that reads captions.
    var textWidthFaults: [NetworkFault] {
        let width = CaptionEncoder.channelsPerHead
        return textChannels.isMultiple(of: width)
            ? [] : [NetworkFault("network.textChannels", "\(textChannels) is not 0 or a multiple of \(width)")]
    }

    /// Faults of a network in which no level can be chosen for attention, for this reason.
    func attentionFaults(because reason: String) -> [NetworkFault] {
        attentionResolutions.isEmpty ? [] : [NetworkFault("network.attentionResolutions", "\(reason); write []")]
    }

    /// Faults of a network with a single level.
    func multiplierFaults(_ problem: String) -> [NetworkFault] {
        channelMultipliers == [1] ? [] : [NetworkFault("network.channelMultipliers", problem)]
    }

    /// Faults of a network whose embedding expects c_noise of a few units, but would get times up to 1000.
    package var timeFaults: [NetworkFault] {
        guard prediction != .edm else { return [] }
        return [
            NetworkFault(
                "network.prediction",
                "\(prediction.rawValue) does not work with \(backbone.rawValue), whose embedding turns times up to 1000 into "
                    + "noise; use edm, or network.type ddpmpp or adm")
        ]
    }

    /// Faults in the levels of a U-Net: each halves the resolution, attention needs a level that exists, and group norm
    /// splits every layer evenly.
    fileprivate var levelFaults: [NetworkFault] {
        let levels = channelMultipliers.count
        guard levels <= 16, resolution.isMultiple(of: 1 << (levels - 1)) else {
            // The nearest resolutions that have so many levels.
            let unit = 1 << (min(levels, 17) - 1)
            let below = resolution / unit * unit
            let sizes = (below > 0 ? "\(below) or " : "") + String(below + unit)
            let most = resolution.trailingZeroBitCount + 1
            return [
                NetworkFault(
                    "data.resolution",
                    "\(resolution) cannot be halved \(levels - 1) times for \(levels) network.channelMultipliers; "
                        + "use \(sizes), or \(most == 1 ? "a single multiplier" : "at most \(most) multipliers")")
            ]
        }
        var faults: [NetworkFault] = []
        if let absent = attentionResolutions.first(where: { !resolutions.contains($0) }) {
            faults.append(
                NetworkFault(
                    "network.attentionResolutions", "no level has resolution \(absent); the network has \(resolutions)")
            )
        }
        // Group norm has groups of 4 channels up to 128 channels, beyond that 32 groups. The decoder joins its stream
        // with a skip of the same level or of the one above.
        let widths = [channels] + levelChannels
        let joined = widths.map { 2 * $0 } + zip(widths, widths.dropFirst()).map { $0 + $1 }
        if let uneven = (widths + joined).first(where: { $0 > 128 && !$0.isMultiple(of: 32) }) {
            faults.append(
                NetworkFault(
                    "network.channels",
                    "makes a layer of \(uneven) channels, which group norm cannot split into 32 groups; "
                        + "use a multiple of 32, or fewer channels"))
        }
        return faults
    }

    /// ADM's attention has heads of 64 channels or slightly more. The coarsest level always has attention. With
    /// captions, every level attends to the words, and narrow ones have a single head.
    fileprivate var headWidthFaults: [NetworkFault] {
        for (resolution, channels) in zip(resolutions, levelChannels) {
            let attends = attentionResolutions.contains(resolution) || resolution == bottleneckResolution
            guard attends || textChannels > 0 else { continue }
            let heads = attends ? channels / 64 : max(1, channels / 64)
            if heads == 0 || !channels.isMultiple(of: heads) {
                return [
                    NetworkFault(
                        "network.attentionResolutions",
                        "\(channels) channels at resolution \(resolution) are not whole attention heads; "
                            + "make network.channels times its multiplier a multiple of 64")
                ]
            }
        }
        return []
    }
}
