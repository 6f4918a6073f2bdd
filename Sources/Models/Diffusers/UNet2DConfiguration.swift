/// The shape of diffusers' `UNet2DModel`, as its `config.json` has it.
package struct UNet2DConfiguration: Sendable, Equatable, Codable {
    /// Height of the pictures, and their channels.
    package let resolution: Int
    package let imageChannels: Int
    /// The channels of each level, finest first, and whether its blocks have attention. The middle always has.
    package let channels: [Int]
    package let attends: [Bool]
    /// Residual blocks of a level in the encoder; the decoder has one more.
    package let blocks: Int
    /// Channels of an attention head; nil: there is one head.
    package let headChannels: Int?
    package let normGroups: Int
    package let normEpsilon: Float
    /// True if images are padded only below and to the right before they are halved.
    package let padsOnlyEnds: Bool
    /// True if the embedding of a timestep begins with the cosines.
    package let cosinesFirst: Bool
    /// The frequencies are 10000^(-i / (C/2 - shift)).
    package let frequencyShift: Int
    /// The width of pictures that are not square.
    package var width: Int?
    /// The rows of the class embedding, if there is one.
    package var classes: Int?
    /// True if the embedding scales and shifts the blocks' norms. Nil, as in the descriptions of earlier runs, if it is added.
    package var modulates: Bool?

    package init(
        resolution: Int, imageChannels: Int, channels: [Int], attends: [Bool], blocks: Int, headChannels: Int?,
        normGroups: Int, normEpsilon: Float, padsOnlyEnds: Bool, cosinesFirst: Bool, frequencyShift: Int
    ) {
        (self.resolution, self.imageChannels, self.channels) = (resolution, imageChannels, channels)
        (self.attends, self.blocks, self.headChannels) = (attends, blocks, headChannels)
        (self.normGroups, self.normEpsilon, self.padsOnlyEnds) = (normGroups, normEpsilon, padsOnlyEnds)
        (self.cosinesFirst, self.frequencyShift) = (cosinesFirst, frequencyShift)
    }
}
