package import DMDCoordination
import DMDFiles

/// Checks whether a teacher can learn from a data set.
package enum DataCheck {
    /// A class with less than this part of an equal share causes a warning.
    static let rareShare = 0.1

    /// Checks that all labels are classes, and that every class has images. The student has to draw each class equally
    /// often.
    ///
    /// If the network does not read the labels, only the classifier of the evaluation needs them.
    package static func labels(_ labels: [Int], classes: Int, isConditional: Bool) -> Finding {
        let name = "labels"
        let bounds = "0 to \(classes - 1)"
        if let index = labels.firstIndex(where: { !(0..<classes).contains($0) }) {
            return Finding(
                .failed, name, "image \(index + 1) has label \(labels[index]), not one of \(bounds)",
                advice: "raise data.classes, or correct the labels")
        }
        var counts = [Int](repeating: 0, count: classes)
        for label in labels { counts[label] += 1 }
        let (least, most) = (counts.min() ?? 0, counts.max() ?? 0)
        let measured = "\(NumberText.count(labels.count)) images, labels \(bounds), \(least) to \(most) images each"
        let empty = counts.indices.filter { counts[$0] == 0 }
        if let first = empty.first {
            let others = empty.count > 1 ? " and \(empty.count - 1) more" : ""
            return Finding(
                isConditional ? .failed : .warning, name, "\(measured); labels without images: \(first)\(others)",
                advice: "lower data.classes, or add images")
        }
        if Double(least * classes) < rareShare * Double(labels.count) {
            return Finding(
                .warning, name, measured,
                advice: "add images of the rarest class; the student must draw all classes equally often")
        }
        return Finding(.ok, name, measured)
    }

    /// How far the standard deviation may be from `network.sigmaData`, as a factor, before the network's input and output
    /// are no longer near unit variance.
    static let deviationFactor = 2.0

    /// Checks that the pixels lie in -1...1, are not all the same, and have about the standard deviation that the
    /// network expects. Points and latents may have any values.
    package static func pixels(_ pixels: [Float], isBounded: Bool, sigmaData: Double) -> Finding {
        let name = "pixels"
        if let index = pixels.firstIndex(where: { !$0.isFinite }) {
            return Finding(
                .failed, name, "value \(index + 1) of \(pixels.count) is \(pixels[index])", advice: "correct the data")
        }
        let spread = PixelSpread(pixels)
        let (low, high) = (Double(pixels.min() ?? 0), Double(pixels.max() ?? 0))
        let figures = [low, high, spread.mean, spread.variance.squareRoot()].map(NumberText.figure)
        let measured =
            "\(figures[0]) to \(figures[1]), mean \(figures[2]), standard deviation \(figures[3]), network.sigmaData "
            + NumberText.figure(sigmaData)
        if isBounded && (low < -1 || high > 1) {
            return Finding(.failed, name, measured, advice: "scale the values to -1 to 1")
        }
        guard spread.variance > 0 else {
            return Finding(.failed, name, measured, advice: "all values are the same: correct data.source")
        }
        let factor = spread.variance.squareRoot() / sigmaData
        if max(factor, 1 / factor) > deviationFactor {
            return Finding(
                .warning, name, measured,
                advice: (isBounded && factor < 1 ? "raise the contrast, for picture files with data.levels, or " : "")
                    + "set network.sigmaData near the standard deviation; now they differ by more than a factor of 2")
        }
        return Finding(.ok, name, measured)
    }
}

/// The result of a check of `dmd2 doctor`. The names are those of the JSON.
package struct Finding: Encodable, Sendable, Equatable {
    /// The outcome of a check.
    package enum Outcome: String, Encodable, Sendable {
        case ok
        /// A run may succeed all the same.
        case warning
        /// A run would not begin, or its result would be useless.
        case failed
        /// There is nothing to check yet.
        case skipped
    }

    package let outcome: Outcome
    package let name: String
    /// The measured value, and its bound.
    package let measured: String
    /// The advice; nil if nothing needs to be done, or if the measured value is an error that already says it.
    @OrNull package var advice: String?

    package init(_ outcome: Outcome, _ name: String, _ measured: String, advice: String? = nil) {
        (self.outcome, self.name, self.measured) = (outcome, name, measured)
        self.advice = advice
    }
}
