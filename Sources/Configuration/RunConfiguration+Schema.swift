import DMDCoordination
import DMDDatasets
import DMDDiffusion
import DMDModels
import DMDPublished
package import DMDRuns
import DMDTensors

extension RunConfiguration: ConfigurationFile {
    /// The values that an error message suggests.
    package static let example = RunConfiguration(name: "digits")

    /// Every key of the file, in the order in which it is written.
    package static let schema: [ConfigurationKey<Self>] =
        [
            RunSettings.schema.map { $0.inside(\.settings) }, dataKeys, networkKeys, precisionKeys, teacherKeys,
            classifierKeys, imitateKeys, distilKeys, furtherLossKeys, laterDistilKeys, evaluateKeys,
        ].flatMap(\.self)

    private static let dataKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "data.source", \.data.source, .any,
            "digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file "
                + "of images, images with captions or classes, or a text file of prompts", files: []),
        ConfigurationKey(
            "data.labels", \.data.labels, .any,
            "path of the IDX file with the labels, if data.source is an IDX file of images", files: []),
        ConfigurationKey(
            "data.autoencoder", \.ownAutoencoder, .any,
            "autoencoder for training in latent space: taef2, a TAESD file, or a Stable Diffusion folder; empty = "
                + "train on pixels", files: ["taef2"]),
        ConfigurationKey(
            "data.levels", \.data.levels, .range,
            "pixel values of black and white in picture files, such as [0, 4095]; empty = 0 and 255 for 8-bit "
                + "files, and the range of the data set for files with more bits"),
        ConfigurationKey(
            "data.values", \.data.values, .any,
            "the array or table with the examples, or several arrays or columns; empty = all that are not conditions"),
        ConfigurationKey(
            "data.conditions", \.data.conditions, .any,
            "conditioning arrays or columns, one row per example: names in the same file, or paths of npy files",
            files: []),
        ConfigurationKey(
            "data.mask", \.data.mask, .any,
            "the condition that is 1 for the entries of an example that are generated, and 0 for padding, gaps and known entries; empty = all are generated",
            files: []),
        ConfigurationKey(
            "data.known", \.data.known, .any,
            "the condition with the values that samples have where data.mask is 0; empty = they are 0 there", files: []),
        ConfigurationKey(
            "data.fromTeacher", \.distil.examplesAreSamples, .any,
            "true = the examples are samples of the teacher, as dmd2 data draw writes them, and no real data"),
        ConfigurationKey(
            "data.separator", \.data.table.separator, .any,
            "column separator of a text table such as a CSV file; none = it has one column; auto = guessed"),
        ConfigurationKey(
            "data.header", \.data.table.header, .any,
            "the line of a text table that holds the column names; auto = guessed"),
        ConfigurationKey(
            "data.decimalMark", \.data.table.decimalMark, .any,
            "decimal mark in a text table; the other sign may separate thousands; auto = guessed"),
        ConfigurationKey(
            "data.dateOrder", \.data.table.dateOrder, .any,
            "the order of year, month and day in the dates of a text table that leave a doubt, such as 03/04/2021 or 960617"
        ),
        ConfigurationKey(
            "data.categorical", \.data.table.categorical, .any,
            "columns of a text table that hold categories, even if they look like numbers"),
        ConfigurationKey(
            "data.numeric", \.data.table.numeric, .any,
            "columns of a text table that hold numbers, even if they look like codes, such as 007"),
        ConfigurationKey(
            "data.keep", \.data.keep, .any,
            "columns that are learnt although they name people or single things; samples and exports then have their values"
        ),
        ConfigurationKey(
            "data.fewestRows", \.data.fewestRows, .within(1...1000),
            "a table's student gets no class and no value that fewer rows have; 1 = it gets all, also the extremes"),
        ConfigurationKey(
            "data.examples", \.data.examples, .any,
            "how arrays are split into examples: along their first or last axis (first, last), or one example "
                + "per file (files); auto = detected from the files"),
        ConfigurationKey(
            "data.transform", \.data.transform, .any,
            "how values are transformed for training: according to each column's type (auto), as the rows of a table with classes, "
                + "gaps, times and relations between columns (table), standardised "
                + "(linear), by their logarithm (log), or all by one scale from black to white (pixels). Showers can become energy fractions per layer (shares), the "
                + "same standardised at each incident energy (sharesByEnergy), or normally distributed through the "
                + "quantiles of total, layers and cells (quantiles). An ONNX teacher uses none"),
        ConfigurationKey(
            "data.whitening", \.data.whitening, .within(0...1),
            "strength of the whitening after data.transform, which evens out the variances of strong and weak "
                + "patterns in arrays; 0 = none, 1 = full"),
        ConfigurationKey(
            "data.calorimeter", \.data.calorimeter, .any,
            "detector geometry of the values: photons, electrons, par04, or the path of a CaloChallenge binning file; empty = "
                + "none", files: ["photons", "electrons", "par04"]),
        ConfigurationKey(
            "data.periodicAxis", \.network.periodicAxis, .atLeast(0),
            "periodic axis of the array, such as an azimuthal angle, for circular padding in a U-Net or dit; axis 0 counts "
                + "the examples, so 0 = none"),
        ConfigurationKey(
            "data.resolution", \.network.resolution, .atLeast(1),
            "height and width of an image in pixels, or of its latents", binding: .stage(.teacher)),
        ConfigurationKey(
            "data.width", \.network.width, .atLeast(0),
            "for network.type grid: width of pictures that are not square, whose height is then data.resolution; 0 = square",
            binding: .stage(.teacher)),
        ConfigurationKey(
            "data.imageChannels", \.network.imageChannels, .atLeast(1),
            "image channels: 1 = greyscale, 3 = RGB; points have 2, taef2 latents 32"),
        ConfigurationKey("data.classes", \.network.classes, .atLeast(1), "number of classes"),
    ]

    private static let networkKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "network.type", \.network.backbone, .any,
            "network architecture: a U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and "
                + "arrays, an MLP for points and arrays (mlp), a convolutional network for showers in identical round "
                + "layers (rings), or that of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)"
        ),
        ConfigurationKey(
            "network.conditional", \.network.conditional, .any,
            "true = class-conditional; false = unconditional"),
        ConfigurationKey(
            "network.textChannels", \.network.textChannels, .atLeast(0),
            "width of a text encoder that is trained with the network; 0 = none"),
        ConfigurationKey(
            "network.textWords", \.network.textWords, .atLeast(1),
            "maximum caption length of this text encoder, in words; longer captions are truncated"),
        ConfigurationKey(
            "network.channels", \.network.channels, .multiple(of: 8),
            "base channel count, before the multiplier of a level", binding: .stage(.teacher)),
        ConfigurationKey(
            "network.channelMultipliers", \.network.channelMultipliers, .notEmpty,
            "channel multiplier of each resolution level, finest first", binding: .stage(.teacher)),
        ConfigurationKey(
            "network.channelMultiplierEmbedding", \.network.channelMultiplierEmbedding, .atLeast(1),
            "width of the noise and class embedding, as a multiple of network.channels", binding: .stage(.teacher)),
        ConfigurationKey(
            "network.blocks", \.network.blocks, .atLeast(1),
            "residual blocks per resolution level; for a dit, the total number of blocks",
            binding: .stage(.teacher)),
        ConfigurationKey(
            "network.patch", \.network.patch, .positiveElements,
            "patch size of a dit or grid: height and width for images, a size for each axis of arrays; [] = at most 64 patches",
            binding: .stage(.teacher)),
        ConfigurationKey(
            "network.knowsAngles", \.network.knowsAngles, .any,
            "true = a rings network has separate weights for each angle, for showers without rotational symmetry",
            binding: .stage(.teacher)),
        ConfigurationKey(
            "network.readsMaps", \.network.readsMaps, .any,
            "true = if a condition has the same axes as an example, as a coarse map does, a grid network reads "
                + "it position by position"),
        ConfigurationKey(
            "network.clusters", \.network.clusters, .atLeast(0),
            "for a grid network without conditions: the number of clusters of similar pictures or maps, which it learns like "
                + "classes and draws at random; a power of two up to 64; 0 = none"),
        ConfigurationKey(
            "network.spectrum", \.network.spectrum, .any,
            "for a grid network on pictures or maps: the standard deviation of their cosine patterns (DCT-II), from the "
                + "coarsest to the finest, as multiples of network.sigmaData. One list is for the mean of the channels, and one "
                + "follows for each further cosine along them. Small numbers keep grain out of the samples; empty = all 1"
        ),
        ConfigurationKey(
            "network.finisherUnit", \.network.finisherUnit, .notNegative,
            "for a grid network on pictures or maps: the usual size of second differences between neighbours, in the "
                + "networks' numbers. Three last layers then correct detail of this size; 0 = no such layers"),
        ConfigurationKey(
            "network.shades", \.network.shades, .any,
            "for a grid network on picture files: the ranges of the shades that the pictures have, from -1 (black) to 1 (white), "
                + "such as [[-1, -1], [0.2, 1]] for bright pictures with a black mask. Samples have no others; empty = all"
        ),
        ConfigurationKey(
            "network.frozen", \.network.frozen, .any, "parameters or modules of an ONNX teacher that are not trained"),
        ConfigurationKey(
            "network.unconditional", \.network.unconditional, .any,
            "for the guidance of an ONNX teacher: what stands for no condition, for each of its conditions. A number fills the input, "
                + "same leaves it as it is, and stored takes the file's initializer unconditional.INPUT",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "network.guidedTimes", \.network.guidedTimes, .range,
            "the range [least, most] of the network's time input in which guidance holds; empty = at all times",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "network.attentionResolutions", \.network.attentionResolutions, .positiveElements,
            "resolutions with self-attention", binding: .stage(.teacher)),
        ConfigurationKey(
            "network.savesMemory", \.network.savesMemory, .any,
            "true = activation checkpointing for a published model: much less memory, about 50% more time",
            binding: .never),
        ConfigurationKey(
            "network.sigmaData", \.network.sigmaData, .positive,
            "standard deviation of the data, whose values lie between -1 and 1"),
        ConfigurationKey(
            "network.prediction", \.network.prediction, .any,
            "what the network predicts: the clean example (x0), the same with EDM's preconditioning (edm) or "
                + "from the unscaled noisy example and sigma (denoiser), the noise (epsilon), the target of "
                + "v-prediction (v), the score (score), or the velocity towards the noise (flow) or the data (reverseFlow)"
        ),
        ConfigurationKey(
            "network.directStudent", \.network.directStudent, .any,
            "true = the student learns to output the sample directly, even if its teacher predicts noise or a "
                + "velocity",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "network.studentRange", \.network.studentRange, .any,
            "the range [minimum, maximum] to which the student's output is clipped after each network call, also in training; "
                + "in the networks' numbers, which are -1 to 1 for pictures; empty = no clipping",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "network.startWaves", \.network.startWaves, .any,
            "for an ONNX teacher or a UNet2DModel: cosine patterns (DCT-II) of the data, which are added to the student's "
                + "starting noise so that it resembles noisy data. The axes of pictures are height, width, channels; "
                + "empty = white noise",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "network.baseline", \.network.baseline.channels, .any,
            "for an ONNX teacher: a first guess of each channel, computed as factor x map + offset from a map "
                + "among the conditions. Sampling starts from this guess, and with network.directStudent the student "
                + "learns a correction to it"),
        ConfigurationKey(
            "network.baselineDeviation", \.network.baseline.deviation, .positive,
            "standard deviation of the data about network.baseline"),
        ConfigurationKey(
            "network.noiseSchedule", \.network.noiseSchedule, .any,
            "schedule of the 1000 noise levels, optionally with parameters, as in flow shift=3. The schedules "
                + "are EDM's karras (sigmaMin, sigmaMax, rho), stableDiffusion and ddpm (betaStart, betaEnd, steps), "
                + "cosine (steps, offset), flow (shift, offset, deviation), and betas followed by their values. The "
                + "parameter time says in which form an ONNX teacher takes the noise level"
        ),
    ]

    private static let precisionKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "precision.teacher", \.precision.teacher, .any, "number format of the teacher's activations",
            binding: .stage(.teacher)),
        ConfigurationKey(
            "precision.student", \.precision.student, .any, "number format of the student's activations",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "precision.critic", \.precision.critic, .any,
            "number format of the critic's activations; its discriminator always computes in float32",
            binding: .stage(.distil)),
    ]

    private static let teacherKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "teacher.weights", \.teacher.weights, .any,
            "safetensors or ONNX file with a trained teacher, the folder of a published model or its name in Hugging Face's cache, or "
                + "emoji-teacher; empty = train one",
            mayChangeOnResume: true, files: Set(ShippedWeights.allCases.map(\.rawValue))),
        ConfigurationKey(
            "teacher.weightsSHA256", \.teacher.weightsSHA256, .hashOrEmpty,
            "SHA-256 of teacher.weights; the first start fills it in, and later starts refuse another teacher"),
        ConfigurationKey(
            "teacher.mustFitData", \.teacher.mustFitData, .any,
            "true = refuse an ONNX teacher whose stated prediction and schedule do not fit the data; false = warn",
            mayChangeOnResume: true, binding: .never),
        ConfigurationKey(
            "teacher.ignoresAdapters", \.teacher.ignoresAdapters, .any,
            "true = distil the weights under the LoRA layers that a teacher still has; false = refuse such a teacher",
            mayChangeOnResume: true, binding: .never),
        ConfigurationKey(
            "teacher.steps", \.teacher.steps, .atLeast(1), "training steps", binding: .never),
        ConfigurationKey("teacher.batch", \.teacher.batch, .atLeast(1), "examples per batch, over all ranks"),
        ConfigurationKey(
            "teacher.microbatches", \.teacher.microbatches, .atLeast(1),
            "number of parts into which a batch is split; with more ranks, it is split anew"),
        ConfigurationKey(
            "teacher.optimizer", \.teacher.optimizer, .any,
            "optimiser of the weight matrices; all other weights use AdamW"),
        ConfigurationKey("teacher.learningRate", \.teacher.learningRate, .positive, "learning rate"),
        ConfigurationKey(
            "teacher.warmupSteps", \.teacher.warmupSteps, .atLeast(0),
            "learning-rate warm-up steps"),
        ConfigurationKey(
            "teacher.decayFraction", \.teacher.decayFraction, .within(0...1),
            "final fraction of the steps over which the learning rate decays linearly to zero"),
        ConfigurationKey(
            "teacher.logSigmaMean", \.teacher.logSigmaMean, .any,
            "mean of ln(sigma), where sigma is the noise level in training; for the karras schedule"),
        ConfigurationKey(
            "teacher.logSigmaDeviation", \.teacher.logSigmaDeviation, .positive, "standard deviation of ln(sigma)"),
        ConfigurationKey(
            "teacher.labelDropout", \.teacher.labelDropout, .belowOne,
            "probability of dropping label and caption, for classifier-free guidance; 0 = never"),
        ConfigurationKey(
            "teacher.emaHalfLifeImages", \.teacher.emaHalfLifeImages, .atLeast(0),
            "half-life of the exponential moving average (EMA) of the weights, in examples; 0 = it spans the last 5% of the steps"
        ),
        ConfigurationKey(
            "teacher.sampler", \.teacher.sampler, .any,
            "how the teacher generates samples. Two samplers make two network calls per step: heun (Heun's "
                + "method, as in EDM) and trigFlow (the same in the angle atan(sigma / sigmaData), which needs fewer "
                + "steps for nearly normal data). Three make one: ddim (suits flow models), multistep "
                + "(Adams-Bashforth in that angle) and dpmSolver (DPM-Solver++). Three add noise on the way: dpmSolverSDE, ancestral (as in DDPM) "
                + "and predictorCorrector (with a Langevin step at each level, so two calls). The last five choose their noise "
                + "levels from teacher.logSigmaMean", binding: .stage(.imitate)),
        ConfigurationKey(
            "teacher.samples", \.teacher.samples, .any,
            "a file of samples that you drew with an ONNX teacher, with the arrays and some of the conditions of the data; the verdict "
                + "on the teacher is then about them", mayChangeOnResume: true, files: []),
        ConfigurationKey(
            "teacher.checkpointEverySteps", \.teacher.checkpointEverySteps, .atLeast(1),
            "checkpoint interval, in steps",
            binding: .never),
    ]

    private static let classifierKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "classifier.steps", \.classifier.steps, .atLeast(1), "training steps", binding: .never),
        ConfigurationKey("classifier.batch", \.classifier.batch, .atLeast(1), "examples per batch, over all ranks"),
        ConfigurationKey(
            "classifier.microbatches", \.classifier.microbatches, .atLeast(1),
            "number of parts into which a batch is split; with more ranks, it is split anew"),
        ConfigurationKey("classifier.learningRate", \.classifier.learningRate, .positive, "AdamW learning rate"),
    ]

    private static let imitateKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "imitate.steps", \.imitate.steps, .atLeast(0),
            "training steps in which the student learns to reproduce the teacher's samples, before the "
                + "distillation; 0 = skip this stage"),
        ConfigurationKey("imitate.learningRate", \.imitate.learningRate, .positive, "learning rate"),
        ConfigurationKey(
            "imitate.teacherSteps", \.imitate.teacherSteps, .within(2...1000),
            "sampling steps that the teacher takes for each sample"),
        ConfigurationKey(
            "imitate.reuse", \.imitate.reuse, .within(1...1000),
            "number of training steps that use each of the teacher's samples"),
        ConfigurationKey(
            "imitate.distance", \.imitate.distance, .any,
            "squares = mean squared error; detail = absolute errors of the values and of their differences between neighbours; "
                + "relative = the logarithm of each row's error"
        ),
    ]

    private static let distilKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "distil.recipe", \.distil.recipe, .any,
            "set of defaults for the other keys: the standard ones (plain), those of the official DMD2 code "
                + "(paper), or those for runs of thousands of updates (short)"),
        ConfigurationKey(
            "distil.teacher", \.distil.teacher, .any,
            "what the student learns from: the trained teacher (network), or the exact formula for the data set "
                + "mixture2d (closedForm)",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.studentUpdates", \.distil.studentUpdates, .atLeast(1),
            "length of the distillation, in updates of the student",
            binding: .never),
        ConfigurationKey(
            "distil.prompts", \.distil.prompts, .any,
            "text file of prompts to distil on, without images; empty = the captions of the data",
            binding: .stage(.imitate), files: []),
        ConfigurationKey(
            "distil.batch", \.distil.batch, .atLeast(1), "examples per batch, over all ranks", binding: .stage(.imitate)
        ),
        ConfigurationKey(
            "distil.microbatches", \.distil.microbatches, .atLeast(1),
            "number of parts into which a batch is split; with more ranks, it is split anew", binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.ratio", \.distil.ratio, .ratio, "critic updates per student update; auto = adapted during the run",
            binding: .never),
        ConfigurationKey(
            "distil.criticWarmupUpdates", \.distil.criticWarmupUpdates, .atLeast(0),
            "critic updates before the first student update"),
        ConfigurationKey(
            "distil.studentSigmas", \.distil.studentSigmas, .descending,
            "noise level of each sampling step of the student, descending; a single one makes a one-step student",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.candidates", \.distil.candidates, .within(1...64),
            "for a table: rows that the student draws for each sample, if boosted trees can tell which is most like the data",
            binding: .never),
        ConfigurationKey(
            "distil.trainedCalls", \.distil.trainedCalls, .any,
            "sampling steps whose results enter the losses: all, or only the last"),
        ConfigurationKey(
            "distil.teacherGuidance", \.distil.teacherGuidance, .notNegative,
            "classifier-free guidance scale of the teacher that the student learns from; 1 = no guidance",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.minIndex", \.distil.minIndex, .within(0...999),
            "lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise"),
        ConfigurationKey(
            "distil.maxIndex", \.distil.maxIndex, .within(0...999),
            "highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise"),
        ConfigurationKey(
            "distil.levelShift", \.distil.levelShift, .within(0.01...100),
            "timestep shift of the noise levels between minIndex and maxIndex; above 1 = more noise"),
        ConfigurationKey(
            "distil.loraRank", \.distil.loraRank, .atLeast(0),
            "LoRA rank of student and critic, as adapters on the frozen teacher; 0 = train all weights",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.loraAlpha", \.distil.loraAlpha, .positive,
            "LoRA alpha: the adapters are scaled by loraAlpha / loraRank", binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.optimizer", \.distil.optimizer, .any,
            "optimiser of the weight matrices of student and critic; all other weights use AdamW",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.studentLearningRate", \.distil.studentLearningRate, .positive,
            "learning rate of the student; auto = 4e-4 for one sampling step, 2e-4 for several",
            binding: .never, following: { $0.distil.callDependentSettings.studentLearningRate }, followsByDefault: true),
        ConfigurationKey(
            "distil.criticLearningRate", \.distil.criticLearningRate, .positive,
            "learning rate of critic and discriminator; auto = 8e-4 for one sampling step, 4e-4 for several",
            binding: .never, following: { $0.distil.callDependentSettings.criticLearningRate }, followsByDefault: true),
        ConfigurationKey("distil.beta1", \.distil.beta1, .belowOne, "AdamW beta1, and Muon's momentum"),
        ConfigurationKey("distil.beta2", \.distil.beta2, .belowOne, "AdamW beta2"),
        ConfigurationKey(
            "distil.matchingWeight", \.distil.matchingWeight, .notNegative,
            "weight of the distribution-matching loss for the student; 0 = GAN alone"),
        ConfigurationKey(
            "distil.matchedFraction", \.distil.matchedFraction, .within(0.01...1),
            "fraction of each microbatch in the distribution-matching loss and the critic's denoising loss, rounded up"),
        ConfigurationKey(
            "distil.regressionWeight", \.distil.regressionWeight, .notNegative,
            "weight of DMD's regression loss for the student; 0 = none, auto = 0.25 for one sampling step, 2 for several",
            following: { $0.distil.callDependentSettings.regressionWeight }),
        ConfigurationKey(
            "distil.pairs", \.distil.pairs, .atLeast(0),
            "pairs of noise and sample that the teacher draws for the regression loss, roughly"),
        ConfigurationKey(
            "distil.pairHeunSteps", \.distil.pairHeunSteps, .atLeast(2),
            "sampling steps that the teacher takes for each pair; n Heun steps take 2n - 1 network calls"),
        ConfigurationKey(
            "distil.ganWeight", \.distil.ganWeight, .weight,
            "weight of the GAN loss for the student; 0 = no GAN, auto = adjusted to reach distil.ganShare"),
        ConfigurationKey(
            "distil.discriminator", \.distil.discriminator, .any,
            "what the discriminator of the GAN loss reads: the critic's features, as in the paper (critic), or the examples "
                + "themselves (data)"),
        ConfigurationKey(
            "distil.ganShare", \.distil.ganShare, .positive,
            "strength of the GAN loss if distil.ganWeight is auto: the norm of its gradient at the samples, "
                + "relative to that of the distribution-matching loss"),
    ]

    private static let furtherLossKeys = FurtherLossKind.all.map {
        ConfigurationKey<Self>("distil.\($0.key)", \.distil[share: $0.name], .notNegative, $0.meaning)
    }

    private static let laterDistilKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "distil.features", \.distil.features, .any,
            "ONNX file of that frozen network, or of your own observables; empty = a ResNet-18, for pictures and maps",
            files: []),
        ConfigurationKey(
            "distil.featureDecoder", \.distil.featureDecoder, .any,
            "for latents: a TAESD file or folder that turns them into pictures for that network; empty = data.autoencoder",
            files: ["taef2"]),
        ConfigurationKey(
            "distil.featureExamples", \.distil.featureExamples, .atLeast(1),
            "real examples whose features that loss computes, once"),
        ConfigurationKey(
            "distil.criticGanWeight", \.distil.criticGanWeight, .notNegative, "weight of the GAN loss for the critic"),
        ConfigurationKey(
            "distil.ganMaxIndex", \.distil.ganMaxIndex, .within(1...1000),
            "the discriminator on the critic sees noise levels below this index; 1 = clean images only"),
        ConfigurationKey(
            "distil.headGroups", \.distil.headGroups, .atLeast(1), "group-norm groups of that discriminator"),
        ConfigurationKey(
            "distil.maxGradientNorm", \.distil.maxGradientNorm, .positive,
            "gradient-norm clipping threshold", binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.warmupUpdates", \.distil.warmupUpdates, .atLeast(0),
            "learning-rate warm-up updates, for student and critic each"),
        ConfigurationKey(
            "distil.decayFraction", \.distil.decayFraction, .within(0...1),
            "final fraction of the student updates over which both learning rates decay linearly to zero"),
        ConfigurationKey(
            "distil.emaDecay", \.distil.emaDecay, .within(0...1),
            "decay of the exponential moving average (EMA) of the student's weights, per student update; 1 = it spans the last 5% of the updates"
        ),
        ConfigurationKey(
            "distil.checkpointEverySteps", \.distil.checkpointEverySteps, .atLeast(1),
            "checkpoint interval, in steps, also of imitate; a step is one critic update", binding: .never),
    ]

    private static let evaluateKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "evaluate.images", \.evaluate.images, .atLeast(1),
            "number of samples that teacher and student each generate for the evaluation"),
        ConfigurationKey(
            "evaluate.teacherHeunSteps", \.evaluate.teacherHeunSteps, .atLeast(2),
            "sampling steps of the teacher, with any teacher.sampler; n Heun steps take 2n - 1 network calls"),
        ConfigurationKey(
            "evaluate.teacherGuidance", \.evaluate.teacherGuidance, .notNegative,
            "classifier-free guidance scale of the teacher; 1 = none, any other value doubles the network calls"),
        ConfigurationKey(
            "evaluate.batch", \.evaluate.batch, .atLeast(1),
            "samples that each rank generates at a time"),
        ConfigurationKey(
            "evaluate.student", \.evaluate.student, .any,
            "student weights to evaluate; average = the moving average, best = the latest one that is not clearly worse than "
                + "another, a decay = a second average; a distillation keeps the last two only while this names them",
            mayChangeOnResume: true),
        ConfigurationKey(
            "evaluate.everyStudentUpdates", \.evaluate.everyStudentUpdates, .atLeast(0),
            "also evaluate at the first checkpoint after this many student updates; 0 = only at the end"),
        ConfigurationKey(
            "evaluate.inLoopImages", \.evaluate.inLoopImages, .atLeast(1),
            "samples for each evaluation during training"),
        ConfigurationKey(
            "evaluate.features", \.evaluate.features, .any,
            "DINOv2 for a second Fréchet distance: a folder, or a name in Hugging Face's cache such as "
                + "facebook/dinov2-small; empty = none", files: []),
    ]
}

extension ConfigurationRule where Value == GANWeight {
    fileprivate static var weight: Self {
        Self("at least 0") { $0.number ?? 0 >= 0 ? nil : "\($0.yaml) is negative" }
    }
}

extension ConfigurationRule where Value == UpdateRatio {
    fileprivate static var ratio: Self {
        Self("1 to \(RunProgress.maximumRatio)") {
            (1...RunProgress.maximumRatio).contains($0.first)
                ? nil : "\($0.yaml) is outside 1 to \(RunProgress.maximumRatio)"
        }
    }
}
