package import DMDDiffusion
package import DMDFiles

/// The shape of a denoiser network; teacher, critic and student of one run share it.
///
/// The names are the usual ones: a level is one resolution of the U-Net, level 0 the image itself, and each level
/// halves the resolution of the one above.
package struct NetworkConfiguration: Sendable, Equatable, Codable {
    /// The kind of network. File key: `network.type`.
    package var backbone: NetworkType

    /// Height and width of an image in pixels, or of its latents. File key: `data.resolution`.
    package var resolution: Int

    /// The width of pictures that are not square, whose height is ``resolution``; otherwise 0. File key: `data.width`.
    @LeftOutIfEmpty package var width = 0

    /// 1 for greyscale, 3 for RGB. File key: `data.imageChannels`.
    package var imageChannels: Int

    /// The sizes of an array that a U-Net or a transformer reads. Empty for pictures, and for an `mlp`. With such sizes, an
    /// image is a single pixel that holds the whole array, after any numbers that a transform adds.
    package var arraySizes: [Int] = []

    /// Those of the ``ClassEntries`` in a table's row, which is no series however long it is. Nil for other examples.
    package var classShares: [[Float]]?

    /// The periodic axis of the arrays, such as an angle; 0: none. The first axis of an example is 1. File key:
    /// `data.periodicAxis`.
    package var periodicAxis = 0

    /// The number of classes K of the data. File key: `data.classes`.
    package var classes: Int

    /// True if the network reads the label, as a one-hot vector of length K. Otherwise labels are ignored.
    package var conditional: Bool

    /// The number of ``ExampleClusters``, which the network reads as its labels; 0: none.
    @LeftOutIfEmpty package var clusters = 0

    /// The gains of ``SpectralPreconditioning``: a row for each wave along the channels, from coarse to fine; empty: all are 1.
    @LeftOutIfEmpty package var spectrum: [[Double]] = []

    /// The size of the differences between neighbours that a ``Finisher`` corrects; 0: there is none.
    @LeftOutIfEmpty package var finisherUnit = 0.0

    /// The ranges `[least, most]` of the ``Shades`` that its pictures have, from -1 to 1; empty: all.
    @LeftOutIfEmpty package var shades: [[Double]] = []

    /// Numbers that enter the network with each image, such as an energy and an angle; 0: none.
    package var numberCount: Int

    /// The arrays that these numbers are; nil if the network reads them as one vector.
    package var conditionArrays: [ConditionArray]?

    /// True if a `grid` reads conditions that have the axes of an example place by place.
    @LeftOutIfEmpty package var readsMaps = false

    /// The parameters and modules of an ONNX file that are not trained.
    @LeftOutIfEmpty package var frozen: [String] = []
    /// For each condition of an ONNX file, what stands for none: a number, `same` or `stored`.
    @LeftOutIfEmpty package var unconditional: [String] = []
    /// The first and the last time at which guidance holds; empty: all.
    @LeftOutIfEmpty package var guidedTimes: [Double] = []
    /// That of `data.mask`, in the networks' numbers.
    package var mask: EntryMask?
    /// The conditions after those of an ONNX file, which only the mask reads.
    package var maskFields: [Field]?

    /// Width of the text encoder that is trained with the network, a multiple of 32; 0: it reads no captions.
    package var textChannels: Int

    /// Maximum caption length of the text encoder, in words. Longer captions are truncated.
    package var textWords = 16

    /// Channels C of level 0 before its multiplier; a multiple of 8.
    package var channels: Int

    /// Multiplier of `channels` at each level, finest first; its count is the number of levels.
    package var channelMultipliers: [Int]

    /// Width of the noise and label embedding, in multiples of `channels`.
    package var channelMultiplierEmbedding: Int

    /// Residual blocks per level in the encoder; the decoder has one more. All blocks of a transformer.
    package var blocks: Int

    /// Resolutions whose blocks end with self-attention: 64 channels per head in ADM, one head in the others.
    package var attentionResolutions: [Int]

    /// The size of a transformer's patch along each axis: height and width of pictures, all axes of arrays. Empty: the
    /// network chooses.
    @LeftOutIfEmpty package var patch: [Int] = []

    /// True if a network of type `rings` has weights for each angle, for examples that are not the same when turned.
    @LeftOutIfEmpty package var knowsAngles = false

    /// Standard deviation of the images, in units of pixel value in -1...1 (Karras et al. 2022, table 1: 0.5).
    package var sigmaData: Double

    /// The quantity that the network predicts.
    package var prediction: Prediction

    /// True if the student returns its sample itself, whatever the teacher predicts.
    @LeftOutIfEmpty package var directStudent = false

    /// The least and the most that a call of the student returns; empty if it is not clipped.
    @LeftOutIfEmpty package var studentRange: [Double] = []

    /// Where samples start, and what a direct student adds its output to.
    @LeftOutIfEmpty package var baseline = Baseline()

    /// The patterns of the student's first input, along the axes of ``exampleShape``; empty for white noise.
    @LeftOutIfEmpty package var startWaves: [Wave] = []

    /// The noise levels it knows.
    package var noiseSchedule: NoiseSchedule

    /// Activation checkpointing: the backward pass recomputes blocks instead of storing their values. Frozen weights
    /// stay in their files. For `stableDiffusion` and `transformer2d`.
    package var savesMemory = false

    /// The shape of a network of type `unet2d`; nil for others.
    package var unet2D: UNet2DConfiguration?

    /// A configuration; the defaults are the digits'.
    package init(
        backbone: NetworkType = .adm, resolution: Int = 8, imageChannels: Int = 1, classes: Int = 10,
        conditional: Bool = true, numberCount: Int = 0, textChannels: Int = 0, channels: Int = 16,
        channelMultipliers: [Int] = [1, 4], channelMultiplierEmbedding: Int = 4, blocks: Int = 1,
        attentionResolutions: [Int] = [4], sigmaData: Double = 0.5,
        prediction: Prediction = .edm, noiseSchedule: NoiseSchedule = .karras
    ) {
        (self.backbone, self.resolution, self.imageChannels) = (backbone, resolution, imageChannels)
        (self.classes, self.conditional, self.numberCount) = (classes, conditional, numberCount)
        (self.textChannels, self.channels, self.channelMultipliers) = (textChannels, channels, channelMultipliers)
        (self.channelMultiplierEmbedding, self.blocks) = (channelMultiplierEmbedding, blocks)
        (self.attentionResolutions, self.sigmaData, self.prediction) = (attentionResolutions, sigmaData, prediction)
        self.noiseSchedule = noiseSchedule
    }

    /// The number of labels that the network distinguishes: its clusters, K, or 0 if it reads no labels.
    package var labelCount: Int { clusters > 0 ? clusters : conditional ? classes : 0 }

    /// The number of labels that examples have in training, whether the network reads them or not.
    package var trainedLabelCount: Int { clusters > 0 ? clusters : classes }

    /// True if the network is conditioned on anything but the noise level.
    package var isConditional: Bool { conditional || numberCount > 0 || textChannels > 0 }

    /// True if the network reads captions, encoded or not.
    package var readsCaptions: Bool { textChannels > 0 || backbone.family.readsEncodedTexts }

    package var isForeign: Bool { backbone.family.isForeign }

    /// True if an image's last column touches the first.
    var wrapsColumns: Bool { periodicAxis > 0 }

    /// The resolution of every level, finest first: resolution / 2^level.
    package var resolutions: [Int] { channelMultipliers.indices.map { resolution >> $0 } }

    /// The channels of every level, finest first: channels times multiplier.
    package var levelChannels: [Int] { channelMultipliers.map { channels * $0 } }

    // The coarsest level.
    package var bottleneckResolution: Int { resolutions.last ?? resolution }
    package var bottleneckChannels: Int { levelChannels.last ?? channels }
}

extension NetworkConfiguration {
    package var imageWidth: Int { width > 0 ? width : resolution }

    /// The axes of the network's input. An array is a single pixel.
    package var imageShape: ExampleShape {
        ExampleShape(pictureSide: resolution, width: imageWidth, channels: imageChannels)
    }

    /// The examples as the network sees them. An `mlp` sees an array as one axis.
    package var exampleShape: ExampleShape {
        if classShares != nil { return ExampleShape(rowWidth: imageChannels) }
        if !arraySizes.isEmpty { return ExampleShape(arraySizes: arraySizes) }
        return resolution == 1 ? ExampleShape(arraySizes: [imageChannels]) : imageShape
    }

    /// Takes all that follows from a run's arrays, and that no key decides.
    package mutating func takeShapesOfData(from other: Self) {
        (resolution, imageChannels, arraySizes) = (other.resolution, other.imageChannels, other.arraySizes)
        (classes, conditional, classShares) = (other.classes, other.conditional, other.classShares)
        (numberCount, conditionArrays) = (other.numberCount, other.conditionArrays)
        (mask, maskFields) = (other.mask, other.maskFields)
    }

    /// For errors about data that have other sizes.
    package var foundSizes: String { "not \(resolution)x\(resolution), \(imageChannels), \(classes)" }

    package static let mostClusters = 64

    /// True for a `grid` of pictures or maps of which nothing else is known.
    package var canHaveClusters: Bool {
        backbone == .grid && planeSizes != nil && imageShape.count >= Self.mostClusters && classes == 1
            && numberCount == 0 && textChannels == 0
    }

    var exampleClusters: ExampleClusters? {
        guard clusters > 0 else { return nil }
        let shape = exampleShape
        return ExampleClusters(
            count: clusters, rows: shape.gridSizes[0], columns: shape.gridSizes[1], channelPlaces: shape.channelPlaces)
    }
}
