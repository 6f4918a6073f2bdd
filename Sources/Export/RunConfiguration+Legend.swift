import DMDArrays
import DMDConfiguration
import DMDDatasets
import DMDFiles
import DMDJobs
import DMDLibrary
import DMDModels
import DMDPictures
import DMDTransforms

extension RunConfiguration {
    /// What the numbers of samples mean. `transform` is nil for pictures.
    func legend(_ transform: ArrayTransform?) throws -> SampleLegend {
        var legend = SampleLegend()
        legend.levels = try pictureLevels.map { [$0.black, $0.white] }
        if network.isConditional { legend.classes[SampleLegend.label] = (kind as? any PictureKind)?.recordedClasses }
        let legends = (kind as? any ArrayKind)?.savedSource?.legends
        for field in transform?.fields.map({ $0.values + $0.conditions }) ?? [] {
            legend.classes[field.name] = field.words
            legend.units[field.name] = field.unitOfTimes ?? legends?[field.name]?.unit
        }
        return legend
    }
}
