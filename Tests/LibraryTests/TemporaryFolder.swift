import DMDDiffusion
import DMDFiles
import DMDLibrary
import DMDModels
import DMDTensors
import DMDTransforms
import Foundation

/// Makes the library compute on one thread. Every suite that computes calls this first.
///
/// The number of threads belongs to the process, and the last bits of a training depend on it. Suites run side by side,
/// and some compare such bits.
func useOneThread() { Threads.count = 1 }

/// A folder that goes when the test ends.
final class TemporaryFolder {
    let path = NSTemporaryDirectory() + "dmd2-library-\(UUID().uuidString)"

    init() throws { try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true) }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    /// Writes weights of a network, with a description of it or without. Returns the file's path.
    ///
    /// A network that is not trained ends in layers of zeros and does not look at its input; `isTrained` fills them too.
    func write(
        _ name: String, _ network: NetworkConfiguration, _ description: NetworkDescription?, isTrained: Bool = true
    ) throws -> String {
        let path = "\(path)/\(name)"
        let weights = NetworkWeights(Denoiser(network).layout, seed: 1)
        if isTrained {
            for (index, weight) in weights.named.enumerated() {
                RandomStream(seed: 1, purpose: .initialWeights).normal(
                    into: weight.value.buffer, step: 0, sample: index)
            }
        }
        _ = try SafetensorsFile.replace(path, by: weights.named, metadata: description?.metadata ?? [:])
        return path
    }
}
