@testable import DMDModels
@testable import DMDPipelines
@testable import DMDPublished

extension UNetConfiguration {
    /// SD v1.5.
    static let version1 = published(
        [(320, true, 8, 1), (640, true, 8, 1), (1280, true, 8, 1), (1280, false, 8, 1)], resolution: 64, textWidth: 768,
        hasLinearProjections: false, nil)
    /// SDXL.
    static let versionXL = published(
        [(320, false, 5, 1), (640, true, 10, 2), (1280, true, 20, 10)], resolution: 128, textWidth: 2048,
        hasLinearProjections: true, .init(pooledTextWidth: 1280, sizeWaves: 256))

    private static func published(
        _ levels: [(channels: Int, hasAttention: Bool, heads: Int, transformerBlocks: Int)], resolution: Int,
        textWidth: Int, hasLinearProjections: Bool, _ added: AddedCondition?
    ) -> UNetConfiguration {
        UNetConfiguration(
            resolution: resolution, latentChannels: 4,
            levels: levels.map {
                Level(
                    channels: $0.channels, hasAttention: $0.hasAttention, heads: $0.heads,
                    transformerBlocks: $0.transformerBlocks)
            }, blocks: 2, normGroups: 32, textWidth: textWidth, hasLinearProjections: hasLinearProjections,
            addedCondition: added)
    }
}
