import DMDConfiguration
package import DMDCoordination
package import DMDDatasets
import DMDDiffusion
package import DMDFiles
import DMDModels
package import DMDPublished
import DMDTensors

/// The conversion of a run's data before it trains: pictures become small squares or latents, arrays are transformed,
/// texts are encoded. So training never waits for a picture, and needs neither autoencoder nor text encoders in memory.
package struct Preparation {
    /// Files to make, and the content of one of them. Broken pictures are described to `warn` and left out.
    package struct Part {
        package let files: BatchFiles
        package let make: (_ range: Range<Int>, _ warn: (String) -> Void) throws -> BatchFiles.Batch

        package init(files: BatchFiles, make: @escaping (Range<Int>, (String) -> Void) throws -> BatchFiles.Batch) {
            (self.files, self.make) = (files, make)
        }
    }

    package let parts: [Part]
    /// What people should know about the conversion: a line for each thing.
    package let notes: [Note]
    /// Writes what the run needs beside the files. One rank calls it first.
    let begin: () throws -> Void
    /// Returns what the networks learn, once all files are complete.
    let examples: () throws -> any ExampleSource

    package init(
        _ parts: [Part] = [], notes: [Note] = [], begin: @escaping () throws -> Void = {},
        examples: @escaping () throws -> any ExampleSource
    ) {
        (self.parts, self.notes, self.begin, self.examples) = (parts, notes, begin, examples)
    }
}

extension DataKind {
    /// Opens what the networks learn, for tools that are not part of the run.
    ///
    /// Throws: `UnpreparedData` if the run has not prepared its data yet, and the errors of ``DataKind/open()``.
    package func openPreparedData() throws -> any ExampleSource {
        let preparation = try preparation(of: open())
        for part in preparation.parts {
            guard try part.files.missing(damaged: { _ in }).isEmpty else { throw UnpreparedData() }
        }
        return try preparation.examples()
    }
}

/// A run that has not prepared its data yet.
package struct UnpreparedData: ErrorWithExitStatus {
    package var exitStatus: ExitStatus { .inputMissing }

    package var description: String {
        "the run has not prepared the data yet: dmd2 run CONFIG --until prepare does it"
    }
}

extension RunConfiguration {
    /// What turns latents into pictures for `distil.features`. Nil without latents, or if their autoencoder is a large one.
    package func loadFeatureDecoder() throws -> TinyAutoencoder? {
        data.autoencoder.isEmpty
            ? nil : try openTinyAutoencoder(distil.featureDecoder.isEmpty ? data.autoencoder : distil.featureDecoder)
    }

    /// The examples as `distil.features` gets them.
    package var shapeForFeatures: ExampleShape {
        guard !data.autoencoder.isEmpty else { return network.exampleShape }
        let scale = TinyAutoencoder.scale
        return ExampleShape(pictureSide: scale * network.resolution, width: scale * network.imageWidth, channels: 3)
    }

    /// Opens the captions that the student learns. Returns nil if they are those of the data.
    package func openPrompts() throws(DatasetError) -> PromptList? {
        distil.prompts.isEmpty
            ? nil : try PromptList(path: distil.prompts, shape: network.imageShape)
    }
}

extension DatasetError {
    package static let notOpen = readFailed(path: "data.source", reason: "a restart does not open it")
}
