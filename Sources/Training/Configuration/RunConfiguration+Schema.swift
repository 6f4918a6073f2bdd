import DMDDatasets
import DMDDiffusion
import DMDEvaluation
import DMDModels
package import DMDRuns
import DMDTensors

extension RunConfiguration {
    /// The values that an error message suggests.
    package static let example = RunConfiguration(name: "digits")

    /// Every key of the file, in the order in which it is written.
    package static let schema: [ConfigurationKey<Self>] =
        RunSettings.schema.map { $0.inside(\.settings) } + dataKeys + networkKeys + precisionKeys + teacherKeys
        + classifierKeys + imitateKeys + distilKeys + evaluateKeys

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
            "black and white level of picture files, such as [0, 4095]; empty = 0 and 255 for 8 bits per sample, and the "
                + "range of the data set for more", before: []),
        ConfigurationKey(
            "data.values", \.data.values, .any,
            "the array or table with the examples, or several arrays or columns; empty = all that are not conditions"),
        ConfigurationKey(
            "data.conditions", \.data.conditions, .any,
            "conditioning arrays or columns, one row per example: names in the same file, or paths of npy files",
            files: []),
        ConfigurationKey(
            "data.separator", \.data.table.separator, .any,
            "what separates the cells in a table of text; none = it has one column; auto = guessed", before: .auto),
        ConfigurationKey(
            "data.header", \.data.table.header, .any,
            "the line of a table of text that names its columns; auto = guessed", before: .auto),
        ConfigurationKey(
            "data.decimalMark", \.data.table.decimalMark, .any,
            "decimal mark in a table of text; the other sign may separate thousands; auto = guessed", before: .auto),
        ConfigurationKey(
            "data.categorical", \.data.table.categorical, .any,
            "columns in a table of text that hold classes, even if they look like numbers", before: []),
        ConfigurationKey(
            "data.numeric", \.data.table.numeric, .any,
            "columns in a table of text that hold numbers, even if they look like codes, such as 007", before: []),
        ConfigurationKey(
            "data.examples", \.data.examples, .any,
            "what counts the examples of arrays: their first or last dimension (first, last), or their files, one example "
                + "each (files); auto = found out from the files", before: .first),
        ConfigurationKey(
            "data.transform", \.data.transform, .any,
            "transform of the values before training: by the nature of each column (auto), standardised (linear), logarithm (log), or energy fractions per "
                + "calorimeter layer (shares), also standardised as a function of the incident energy (sharesByEnergy), "
                + "or the ranks of total, layers and cells as normal numbers (quantiles); an ONNX teacher has none"),
        ConfigurationKey(
            "data.whitening", \.data.whitening, .within(0...1),
            "how far the strong and the weak patterns of arrays are then brought to one size; 0 = not at all, 1 = fully",
            before: 0),
        ConfigurationKey(
            "data.calorimeter", \.data.calorimeter, .any,
            "detector geometry of the values: photons, electrons, par04, or the path of a CaloChallenge binning file; empty = "
                + "none", files: Set(Calorimeter.builtIn.keys)),
        ConfigurationKey(
            "data.periodicAxis", \.network.periodicAxis, .atLeast(0),
            "periodic axis of the array, such as an azimuthal angle, for circular padding in a U-Net or dit; axis 0 counts "
                + "the examples, so 0 = none"),
        ConfigurationKey(
            "data.resolution", \.network.resolution, .atLeast(1),
            "height and width of an image in pixels, or of its latents", binding: .stage(.teacher)),
        ConfigurationKey(
            "data.imageChannels", \.network.imageChannels, .atLeast(1),
            "image channels: 1 = greyscale, 3 = RGB; points have 2, taef2 latents 32"),
        ConfigurationKey("data.classes", \.network.classes, .atLeast(1), "number of classes"),
    ]

    private static let networkKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "network.type", \.network.backbone, .any,
            "U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, MLP for points and arrays (mlp), "
                + "convolutions for showers in equal round layers (rings), or the architecture of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)"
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
            "residual blocks per resolution level; all blocks of a dit",
            binding: .stage(.teacher)),
        ConfigurationKey(
            "network.patch", \.network.patch, .positiveElements,
            "patch size of a dit or grid: height and width for images, a size for each axis of arrays; [] = at most 64 patches",
            binding: .stage(.teacher), before: []),
        ConfigurationKey(
            "network.knowsAngles", \.network.knowsAngles, .any,
            "true = rings has weights for each angle, for showers without rotational symmetry",
            binding: .stage(.teacher), before: false),
        ConfigurationKey(
            "network.readsMaps", \.network.readsMaps, .any,
            "true = a grid reads conditions with the axes of an example, such as a coarse map, place by place",
            before: false),
        ConfigurationKey(
            "network.frozen", \.network.frozen, .any, "parameters or modules of an ONNX teacher that are not trained",
            before: []),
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
            "prediction target: edm = the denoised image, with EDM's preconditioning; epsilon = the noise; v; flow = "
                + "the velocity towards the noise, reverseFlow towards the data; x0; denoiser = x0 from x0 + sigma eps and sigma"
        ),
        ConfigurationKey(
            "network.directStudent", \.network.directStudent, .any,
            "true = the student of a given network learns to return its sample itself, not noise or a velocity",
            binding: .stage(.imitate), before: false),
        ConfigurationKey(
            "network.studentRange", \.network.studentRange, .any,
            "[least, most] to which each call of an ONNX teacher's student is clipped, in training too; empty = none",
            binding: .stage(.imitate), before: []),
        ConfigurationKey(
            "network.startWaves", \.network.startWaves, .any,
            "cosine waves (DCT-II) along which the first input of an ONNX teacher's student has the statistics of noisy data; "
                + "the axes of pictures are height, width, channels; empty = white noise",
            binding: .stage(.imitate), before: []),
        ConfigurationKey(
            "network.baseline", \.network.baseline.channels, .any,
            "for each channel, a first guess from a map among an ONNX teacher's conditions; samples start there, and a "
                + "direct student adds to it", before: []),
        ConfigurationKey(
            "network.baselineDeviation", \.network.baseline.deviation, .positive,
            "standard deviation of the data about network.baseline", before: 1),
        ConfigurationKey(
            "network.noiseSchedule", \.network.noiseSchedule, .any,
            "schedule of the 1000 noise levels: EDM (karras), Stable Diffusion, Ho et al. 2020 (ddpm), cosine, betas and a list of them, or linear "
                + "interpolation (flow). Parameters may follow, as in flow shift=3: sigmaMin, sigmaMax, rho for karras; "
                + "betaStart, betaEnd, steps; steps, offset for cosine; shift, offset, deviation for flow; time for ONNX teachers"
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
        ConfigurationKey(
            "precision.flushesSubnormals", \.flushesSubnormals, .any,
            "true = subnormal results of a training step are 0; Intel's processors are slow with them",
            binding: .stage(.teacher), before: false),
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
            mayChangeOnResume: true, binding: .never, before: true),
        ConfigurationKey(
            "teacher.steps", \.teacher.steps, .atLeast(1), "training steps", binding: .never),
        ConfigurationKey("teacher.batch", \.teacher.batch, .atLeast(1), "global batch size, in images"),
        ConfigurationKey(
            "teacher.microbatches", \.teacher.microbatches, .atLeast(1),
            "microbatches per batch, shared among the ranks",
            formerly: "teacher.shards"),
        ConfigurationKey(
            "teacher.optimizer", \.teacher.optimizer, .any,
            "optimiser of the weight matrices; all other weights have AdamW",
            before: .adamW),
        ConfigurationKey("teacher.learningRate", \.teacher.learningRate, .positive, "learning rate"),
        ConfigurationKey("teacher.weightDecay", \.teacher.weightDecay, .notNegative, "AdamW weight decay"),
        ConfigurationKey(
            "teacher.warmupSteps", \.teacher.warmupSteps, .atLeast(0),
            "learning-rate warm-up steps"),
        ConfigurationKey(
            "teacher.decayFraction", \.teacher.decayFraction, .within(0...1),
            "final fraction of the steps over which the learning rate decays linearly to zero"),
        ConfigurationKey(
            "teacher.maxGradientNorm", \.teacher.maxGradientNorm, .positive,
            "gradient-norm clipping threshold"),
        ConfigurationKey(
            "teacher.logSigmaMean", \.teacher.logSigmaMean, .any,
            "mean of ln(sigma) of the training noise; for the karras schedule"),
        ConfigurationKey(
            "teacher.logSigmaDeviation", \.teacher.logSigmaDeviation, .positive, "standard deviation of ln(sigma)"),
        ConfigurationKey(
            "teacher.labelDropout", \.teacher.labelDropout, .belowOne,
            "probability of dropping label and caption, for classifier-free guidance; 0 = never"),
        ConfigurationKey(
            "teacher.emaHalfLifeImages", \.teacher.emaHalfLifeImages, .atLeast(1),
            "EMA half-life, in images"),
        ConfigurationKey(
            "teacher.emaRamp", \.teacher.emaRamp, .any,
            "true = the EMA spans at most about the last twentieth of the steps so far",
            before: false),
        ConfigurationKey(
            "teacher.sampler", \.teacher.sampler, .any,
            "sampler for pairs and evaluation: Heun's method in sigma, as in EDM (heun), or in the angle atan(sigma / "
                + "sigmaData), which needs fewer steps for nearly normal data (trigFlow); with one network evaluation "
                + "a step, DDIM, which suits flow models (ddim), or at the levels of teacher.logSigmaMean, Adams-Bashforth in "
                + "that angle (multistep) or DPM-Solver++ (dpmSolver)", binding: .stage(.imitate),
            before: .heun),
        ConfigurationKey(
            "teacher.checkpointEverySteps", \.teacher.checkpointEverySteps, .atLeast(1),
            "checkpoint interval, in steps",
            binding: .never),
    ]

    private static let classifierKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "classifier.steps", \.classifier.steps, .atLeast(1), "training steps", binding: .never),
        ConfigurationKey("classifier.batch", \.classifier.batch, .atLeast(1), "global batch size, in images"),
        ConfigurationKey(
            "classifier.microbatches", \.classifier.microbatches, .atLeast(1),
            "microbatches per batch, shared among the ranks",
            formerly: "classifier.shards"),
        ConfigurationKey("classifier.learningRate", \.classifier.learningRate, .positive, "AdamW learning rate"),
    ]

    private static let imitateKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "imitate.steps", \.imitate.steps, .atLeast(0),
            "steps of regression on samples that the teacher draws on the way, as the student's start; 0 = none",
            before: 0),
        ConfigurationKey("imitate.learningRate", \.imitate.learningRate, .positive, "learning rate", before: 0.001),
        ConfigurationKey(
            "imitate.teacherSteps", \.imitate.teacherSteps, .within(2...1000),
            "steps of teacher.sampler for each sample",
            before: 8),
        ConfigurationKey(
            "imitate.reuse", \.imitate.reuse, .within(1...1000), "steps that each sample serves", before: 4),
        ConfigurationKey(
            "imitate.distance", \.imitate.distance, .any,
            "squares = mean squared error; detail = absolute errors of the values and of their differences between neighbours",
            before: .squares),
        ConfigurationKey(
            "imitate.checkpointEverySteps", \.imitate.checkpointEverySteps, .atLeast(1),
            "checkpoint interval, in steps",
            binding: .never, before: 500),
    ]

    private static let distilKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "distil.recipe", \.distil.recipe, .any,
            "the defaults of other keys: those of this page (plain), the official program's (paper), or those for runs of "
                + "thousands of updates (short)", before: .plain),
        ConfigurationKey(
            "distil.teacher", \.distil.teacher, .any,
            "score that the student matches: of the teacher network, or the exact one of mixture2d (closedForm)",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.studentUpdates", \.distil.studentUpdates, .atLeast(1), "student updates",
            binding: .never),
        ConfigurationKey(
            "distil.seed", \.distil.seed, .any, "seed of the distillation; 0 = run.seed", binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.prompts", \.distil.prompts, .any,
            "text file of prompts to distil on, without images; empty = the captions of the data",
            binding: .stage(.imitate), files: []),
        ConfigurationKey(
            "distil.batch", \.distil.batch, .atLeast(1), "global batch size, in images", binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.microbatches", \.distil.microbatches, .atLeast(1),
            "microbatches per batch, shared among the ranks", binding: .stage(.imitate),
            formerly: "distil.shards"),
        ConfigurationKey(
            "distil.ratio", \.distil.ratio, .ratio, "critic updates per student update; auto = adapted during the run"),
        ConfigurationKey(
            "distil.criticWarmupUpdates", \.distil.criticWarmupUpdates, .atLeast(0),
            "critic updates before the first student update"),
        ConfigurationKey(
            "distil.studentSigmas", \.distil.studentSigmas, .descending,
            "noise level of each sampling step of the student, descending; a single one makes a one-step student",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.studentInput", \.distil.studentInput, .any,
            "training input of sampling steps after the first: the student's own samples (backwardSimulation), or "
                + "noised real images (noisedData)"),
        ConfigurationKey(
            "distil.criticKnowsCall", \.distil.criticKnowsCall, .any,
            "true = condition the critic on the sampling step that made the image; for multi-step students"),
        ConfigurationKey(
            "distil.earlierCallLevels", \.distil.earlierCallLevels, .any,
            "noise levels of the distribution-matching loss for sampling steps before the last: from the next step's "
                + "level up (fromNextCall), or all"),
        ConfigurationKey(
            "distil.criticLevels", \.distil.criticLevels, .any,
            "noise levels at which the critic learns to denoise: those of the distribution-matching loss (matched), or all",
            before: .matched),
        ConfigurationKey(
            "distil.teacherGuidance", \.distil.teacherGuidance, .notNegative,
            "classifier-free guidance scale of the teacher in the distribution-matching loss; 1 = no guidance",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.minIndex", \.distil.minIndex, .within(0...999),
            "lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise"),
        ConfigurationKey(
            "distil.maxIndex", \.distil.maxIndex, .within(0...999),
            "highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise"),
        ConfigurationKey(
            "distil.levelShift", \.distil.levelShift, .within(0.01...100),
            "timestep shift of the noise levels between minIndex and maxIndex; above 1 = more noise", before: 1),
        ConfigurationKey(
            "distil.criticPull", \.distil.criticPull, .belowOne,
            "share of the way to the student's weights that the critic's move after each student update; 0 = none",
            before: 0),
        ConfigurationKey(
            "distil.loraRank", \.distil.loraRank, .atLeast(0),
            "LoRA rank of student and critic, as adapters on the frozen teacher; 0 = train all weights",
            binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.loraAlpha", \.distil.loraAlpha, .positive,
            "LoRA alpha: the adapters are scaled by loraAlpha / loraRank", binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.optimizer", \.distil.optimizer, .any,
            "optimiser of the weight matrices of student and critic; all other weights have AdamW",
            binding: .stage(.imitate), before: .adamW),
        ConfigurationKey(
            "distil.studentLearningRate", \.distil.studentLearningRate, .positive,
            "learning rate of the student; auto = 4e-4 for one sampling step, 2e-4 for several",
            following: { $0.distil.callDependentSettings.studentLearningRate }, followsByDefault: true),
        ConfigurationKey(
            "distil.criticLearningRate", \.distil.criticLearningRate, .positive,
            "learning rate of critic and discriminator; auto = 8e-4 for one sampling step, 4e-4 for several",
            following: { $0.distil.callDependentSettings.criticLearningRate }, followsByDefault: true),
        ConfigurationKey(
            "distil.learningRateFactor", \.distil.learningRateFactor, .positive,
            "factor for both learning rates that may change when a run continues; minutes added to a run of showers lower it",
            binding: .never, before: 1),
        ConfigurationKey("distil.beta1", \.distil.beta1, .belowOne, "AdamW beta1, and Muon's momentum"),
        ConfigurationKey("distil.beta2", \.distil.beta2, .belowOne, "AdamW beta2"),
        ConfigurationKey("distil.weightDecay", \.distil.weightDecay, .notNegative, "AdamW weight decay"),
        ConfigurationKey(
            "distil.matchingWeight", \.distil.matchingWeight, .notNegative,
            "weight of the distribution-matching loss for the student; 0 = GAN alone"),
        ConfigurationKey(
            "distil.matchedFraction", \.distil.matchedFraction, .within(0.01...1),
            "fraction of each microbatch in the distribution-matching loss and the critic's denoising loss, rounded up",
            before: 1),
        ConfigurationKey(
            "distil.regressionWeight", \.distil.regressionWeight, .notNegative,
            "weight of DMD's regression loss for the student; 0 = none, auto = 0.25 for one sampling step, 2 for several",
            following: { $0.distil.callDependentSettings.regressionWeight }),
        ConfigurationKey(
            "distil.regressionDistance", \.distil.regressionDistance, .any,
            "distance of the regression loss: between pixels (mse), or between classifier features (features)"),
        ConfigurationKey(
            "distil.pairs", \.distil.pairs, .atLeast(0), "noise-image pairs from the teacher, for the regression loss"),
        ConfigurationKey(
            "distil.pairHeunSteps", \.distil.pairHeunSteps, .atLeast(2),
            "steps of teacher.sampler for each pair; n Heun steps take 2n - 1 network evaluations"),
        ConfigurationKey(
            "distil.ganWeight", \.distil.ganWeight, .weight,
            "weight of the GAN loss for the student; 0 = no GAN, auto = what gives it distil.ganShare"),
        ConfigurationKey(
            "distil.ganShare", \.distil.ganShare, .positive,
            "with ganWeight auto: norm of the GAN's gradient at the samples, as a multiple of the matching gradient's",
            before: 1),
        ConfigurationKey(
            "distil.observableShare", \.distil.observableShare, .notNegative,
            "the same for a second discriminator, which reads statistics of the samples; 0 = none", before: 0),
        ConfigurationKey(
            "distil.coverageShare", \.distil.coverageShare, .notNegative,
            "the same for the energy distance between these statistics and the data's, which keeps rare examples; 0 = none",
            before: 0),
        ConfigurationKey(
            "distil.criticGanWeight", \.distil.criticGanWeight, .notNegative, "weight of the GAN loss for the critic"),
        ConfigurationKey(
            "distil.ganMaxIndex", \.distil.ganMaxIndex, .within(1...1000),
            "the discriminator sees noise levels below this index; 1 = clean images only"),
        ConfigurationKey(
            "distil.headResolutions", \.distil.headResolutions, .positiveElements,
            "encoder resolutions of the critic with a discriminator head each; [] = only the bottleneck"),
        ConfigurationKey(
            "distil.headGroups", \.distil.headGroups, .atLeast(1), "group-norm groups of the discriminator heads"),
        ConfigurationKey(
            "distil.maxGradientNorm", \.distil.maxGradientNorm, .positive,
            "gradient-norm clipping threshold", binding: .stage(.imitate)),
        ConfigurationKey(
            "distil.warmupUpdates", \.distil.warmupUpdates, .atLeast(0),
            "learning-rate warm-up updates, for student and critic each"),
        ConfigurationKey(
            "distil.decayFraction", \.distil.decayFraction, .within(0...1),
            "final fraction of the student updates over which the learning rate decays linearly to zero"),
        ConfigurationKey(
            "distil.criticDecayFraction", \.distil.criticDecayFraction, .within(0...1),
            "final fraction of the student updates over which the critic's learning rate decays linearly to zero"),
        ConfigurationKey(
            "distil.emaDecay", \.distil.emaDecay, .belowOne,
            "EMA decay of the student's weights, per student update"),
        ConfigurationKey(
            "distil.emaRamp", \.distil.emaRamp, .any,
            "true = the EMA spans at most about the last twentieth of the updates so far",
            before: false),
        ConfigurationKey(
            "distil.keepsBest", \.distil.keepsBest, .any,
            "true = compare the EMA with held-out data ten times, and also keep the last one that is not clearly worse than the best",
            before: false),
        ConfigurationKey(
            "distil.emaFurtherDecays", \.distil.emaFurtherDecays, .decays, "decays of further EMAs to keep"),
        ConfigurationKey(
            "distil.checkpointEverySteps", \.distil.checkpointEverySteps, .atLeast(1),
            "checkpoint interval, in steps; a step is one critic update", binding: .never),
    ]

    private static let evaluateKeys: [ConfigurationKey<Self>] = [
        ConfigurationKey(
            "evaluate.images", \.evaluate.images, .atLeast(1), "samples from teacher and student each"),
        ConfigurationKey(
            "evaluate.teacherHeunSteps", \.evaluate.teacherHeunSteps, .atLeast(2),
            "steps of teacher.sampler; n Heun steps take 2n - 1 network evaluations"),
        ConfigurationKey(
            "evaluate.teacherGuidance", \.evaluate.teacherGuidance, .notNegative,
            "classifier-free guidance scale of the teacher; 1 = none, others double the network evaluations"),
        ConfigurationKey("evaluate.batch", \.evaluate.batch, .atLeast(1), "sampling batch size per rank, in images"),
        ConfigurationKey(
            "evaluate.student", \.evaluate.student, .any,
            "student weights to evaluate: average (the EMA), best (of distil.keepsBest), raw, or one of distil.emaFurtherDecays",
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
                + "facebook/dinov2-small; empty = none", files: [], before: ""),
    ]
}
