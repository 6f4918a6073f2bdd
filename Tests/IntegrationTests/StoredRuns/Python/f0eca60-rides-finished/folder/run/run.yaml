run:
  name: data  # name of the run
  folder: /tmp/stored/folder/run  # run folder; runs/NAME by default
  seed: 1  # random seed
  stopAfter: 0  # end each training stage after this many steps; 0 = train to the end
  defaults: 6  # version of the defaults for omitted keys; a run keeps the version that it began with

launch:
  ranks: 1  # number of ranks (worker processes); the maximum if hosts come and go
  minRanks: 1  # minimum number of ranks; with fewer slots, the run waits
  hostFile: ""  # host file with lines NAME slots=N, reread every second; empty = none
  discoveryScript: ""  # program that prints NAME:SLOTS for each host, run every second; empty = none
  growAfterSeconds: 60.0  # seconds that new slots must stay available before the run restarts on them
  threadsPerRank: 1  # threads per rank
  measuresKernels: false  # true = time several implementations of each 3x3 convolution at the first start, and record the fastest in kernels.json; two runs may then differ in rounding
  memoryGiB: 0.0  # memory limit for all ranks of a machine together, in GiB; 0 = all its memory
  mpirun: mpirun  # mpirun program, as a name or path
  device: cpu  # where the networks run: cpu, cuda (an NVIDIA GPU for each rank), or the path of a PJRT plugin; scripts/install-device installs plugins
  deviceMemoryShare: 0.9  # fraction of a GPU's memory that its rank reserves; the rest is left for the display and NVIDIA's libraries
  reduction: stable  # how gradients are summed: stable = bitwise identical at any number of ranks; fast = MPI's all-reduce

coordinator:
  endpoint: "tcp://127.0.0.1:*"  # address on which the coordinator listens; * = any free port; with other machines among the hosts, the default means all interfaces
  keys: ""  # folder of encryption keys (CURVE) from dmd2 keys; empty = none on one machine, while a run on several creates its own
  address: ""  # host name or address at which workers reach the coordinator; empty = taken from the endpoint or the hosts
  httpEndpoint: ""  # address of the HTTP pages such as /metrics, for example 127.0.0.1:9464; empty = none
  httpToken: ""  # file with the bearer token for /metrics and /status; empty = none
  maxRestartsWithoutProgress: 3  # restarts without a new checkpoint before the run gives up
  setbacks: 3  # how many times a stage may recover from a collapse by returning to its last healthy checkpoint with a third of its learning rates
  windowSteps: 2  # maximum number of steps that the coordinator grants the workers at a time; dmd2 set takes effect after them

checkpoints:
  keepLast: 3  # number of latest checkpoints to keep per stage
  keepEvery: 0  # also keep checkpoints whose step is a multiple of this; 0 = none
  maximumStallShare: 0.0  # maximum fraction of the time that training may wait for checkpoints; slow saves become less frequent; 0 = no limit
  nodeFolder: ""  # folder on each machine's local disk for extra checkpoints, such as /scratch/{host}; empty = none
  nodeEverySteps: 0  # steps between extra checkpoints in checkpoints.nodeFolder

data:
  source: /tmp/stored/folder/data-22ddbd64c2a914e7/data.npz  # digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file of images, images with captions or classes, or a text file of prompts
  labels: ""  # path of the IDX file with the labels, if data.source is an IDX file of images
  autoencoder: ""  # autoencoder for training in latent space: taef2, a TAESD file, or a Stable Diffusion folder; empty = train on pixels
  levels: []  # pixel values of black and white in picture files, such as [0, 4095]; empty = 0 and 255 for 8-bit files, and the range of the data set for files with more bits
  values: ""  # the array or table with the examples, or several arrays or columns; empty = all that are not conditions
  conditions: [size]  # conditioning arrays or columns, one row per example: names in the same file, or paths of npy files
  mask: ""  # the condition that is 1 for the entries of an example that are generated, and 0 for padding, gaps and known entries; empty = all are generated
  known: ""  # the condition with the values that samples have where data.mask is 0; empty = they are 0 there
  fromTeacher: false  # true = the examples are samples of the teacher, as dmd2 data draw writes them, and no real data
  separator: auto  # column separator of a text table such as a CSV file; none = it has one column; auto = guessed
  header: auto  # the line of a text table that holds the column names; auto = guessed
  decimalMark: auto  # decimal mark in a text table; the other sign may separate thousands; auto = guessed
  categorical: []  # columns of a text table that hold categories, even if they look like numbers
  numeric: []  # columns of a text table that hold numbers, even if they look like codes, such as 007
  examples: auto  # how arrays are split into examples: along their first or last axis (first, last), or one example per file (files); auto = detected from the files
  transform: table  # how values are transformed for training: according to each column's type (auto), as the rows of a table with classes, gaps, times and relations between columns (table), standardised (linear), by their logarithm (log), or all by one scale from black to white (pixels). Showers can become energy fractions per layer (shares), the same standardised at each incident energy (sharesByEnergy), or normally distributed through the quantiles of total, layers and cells (quantiles). An ONNX teacher uses none
  whitening: 1.0  # strength of the whitening after data.transform, which evens out the variances of strong and weak patterns in arrays; 0 = none, 1 = full
  calorimeter: ""  # detector geometry of the values: photons, electrons, par04, or the path of a CaloChallenge binning file; empty = none
  periodicAxis: 0  # periodic axis of the array, such as an azimuthal angle, for circular padding in a U-Net or dit; axis 0 counts the examples, so 0 = none
  resolution: 1  # height and width of an image in pixels, or of its latents
  width: 0  # for network.type grid: width of pictures that are not square, whose height is then data.resolution; 0 = square
  imageChannels: 25  # image channels: 1 = greyscale, 3 = RGB; points have 2, taef2 latents 32
  classes: 1  # number of classes

network:
  type: mlp  # network architecture: a U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, an MLP for points and arrays (mlp), a convolutional network for showers in identical round layers (rings), or that of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  conditional: false  # true = class-conditional; false = unconditional
  textChannels: 0  # width of a text encoder that is trained with the network; 0 = none
  textWords: 16  # maximum caption length of this text encoder, in words; longer captions are truncated
  channels: 8  # base channel count, before the multiplier of a level
  channelMultipliers: [1]  # channel multiplier of each resolution level, finest first
  channelMultiplierEmbedding: 1  # width of the noise and class embedding, as a multiple of network.channels
  blocks: 1  # residual blocks per resolution level; for a dit, the total number of blocks
  patch: []  # patch size of a dit or grid: height and width for images, a size for each axis of arrays; [] = at most 64 patches
  knowsAngles: false  # true = a rings network has separate weights for each angle, for showers without rotational symmetry
  readsMaps: false  # true = if a condition has the same axes as an example, as a coarse map does, a grid network reads it position by position
  clusters: 0  # for a grid network without conditions: the number of clusters of similar pictures or maps, which it learns like classes and draws at random; a power of two up to 64; 0 = none
  spectrum: []  # for a grid network on pictures or maps: the standard deviation of their cosine patterns (DCT-II), from the coarsest to the finest, as multiples of network.sigmaData. One list is for the mean of the channels, and one follows for each further cosine along them. Small numbers keep grain out of the samples; empty = all 1
  shades: []  # for a grid network on picture files: the ranges of the shades that the pictures have, from -1 (black) to 1 (white), such as [[-1, -1], [0.2, 1]] for bright pictures with a black mask. Samples have no others; empty = all
  frozen: []  # parameters or modules of an ONNX teacher that are not trained
  unconditional: []  # for the guidance of an ONNX teacher: what stands for no condition, for each of its conditions. A number fills the input, same leaves it as it is, and stored takes the file's initializer unconditional.INPUT
  guidedTimes: []  # the range [least, most] of the network's time input in which guidance holds; empty = at all times
  attentionResolutions: []  # resolutions with self-attention
  savesMemory: false  # true = activation checkpointing for a published model: much less memory, about 50% more time
  sigmaData: 0.5  # standard deviation of the data, whose values lie between -1 and 1
  prediction: edm  # what the network predicts: the clean example (x0), the same with EDM's preconditioning (edm) or from the unscaled noisy example and sigma (denoiser), the noise (epsilon), the target of v-prediction (v), the score (score), or the velocity towards the noise (flow) or the data (reverseFlow)
  directStudent: false  # true = the student learns to output the sample directly, even if its teacher predicts noise or a velocity
  studentRange: []  # the range [minimum, maximum] to which the student's output is clipped after each network call, also in training; in the networks' numbers, which are -1 to 1 for pictures; empty = no clipping
  startWaves: []  # for an ONNX teacher or a UNet2DModel: cosine patterns (DCT-II) of the data, which are added to the student's starting noise so that it resembles noisy data. The axes of pictures are height, width, channels; empty = white noise
  baseline: []  # for an ONNX teacher: a first guess of each channel, computed as factor x map + offset from a map among the conditions. Sampling starts from this guess, and with network.directStudent the student learns a correction to it
  baselineDeviation: 1.0  # standard deviation of the data about network.baseline
  noiseSchedule: karras  # schedule of the 1000 noise levels, optionally with parameters, as in flow shift=3. The schedules are EDM's karras (sigmaMin, sigmaMax, rho), stableDiffusion and ddpm (betaStart, betaEnd, steps), cosine (steps, offset), flow (shift, offset, deviation), and betas followed by their values. The parameter time says in which form an ONNX teacher takes the noise level

precision:
  teacher: float32  # number format of the teacher's activations
  student: float32  # number format of the student's activations
  critic: float32  # number format of the critic's activations; its discriminator always computes in float32
  flushesSubnormals: true  # true = round tiny (subnormal) floating-point results to 0 in training, because they slow down Intel's processors

teacher:
  weights: ""  # safetensors or ONNX file with a trained teacher, the folder of a published model or its name in Hugging Face's cache, or emoji-teacher; empty = train one
  weightsSHA256: ""  # SHA-256 of teacher.weights; the first start fills it in, and later starts refuse another teacher
  mustFitData: true  # true = refuse an ONNX teacher whose stated prediction and schedule do not fit the data; false = warn
  steps: 60  # training steps
  batch: 32  # examples per batch, over all ranks
  microbatches: 4  # number of parts into which a batch is split; each rank needs at least one
  optimizer: muon  # optimiser of the weight matrices; all other weights use AdamW
  learningRate: 0.006  # learning rate
  weightDecay: 0.01  # AdamW weight decay
  warmupSteps: 50  # learning-rate warm-up steps
  decayFraction: 0.7  # final fraction of the steps over which the learning rate decays linearly to zero
  maxGradientNorm: 1.0  # gradient-norm clipping threshold
  logSigmaMean: -0.71  # mean of ln(sigma), where sigma is the noise level in training; for the karras schedule
  logSigmaDeviation: 1.4  # standard deviation of ln(sigma)
  labelDropout: 0.0  # probability of dropping label and caption, for classifier-free guidance; 0 = never
  emaHalfLifeImages: 50000000  # half-life of the exponential moving average (EMA) of the weights, in examples
  emaRamp: true  # true = limit the moving average to roughly the last 5% of the steps so far
  sampler: multistep  # how the teacher generates samples. Two samplers make two network calls per step: heun (Heun's method, as in EDM) and trigFlow (the same in the angle atan(sigma / sigmaData), which needs fewer steps for nearly normal data). Three make one: ddim (suits flow models), multistep (Adams-Bashforth in that angle) and dpmSolver (DPM-Solver++). Two add noise on the way: ancestral (as in DDPM) and predictorCorrector (with a Langevin step at each level, so two calls). The last four choose their noise levels from teacher.logSigmaMean
  correctorNoise: 1.0  # factor of the noise that the corrector of predictorCorrector adds; below 1, samples are cleaner and less varied
  samples: ""  # a file of samples that you drew with an ONNX teacher, with the arrays and some of the conditions of the data; the verdict on the teacher is then about them
  checkpointEverySteps: 15000  # checkpoint interval, in steps

classifier:
  steps: 600  # training steps
  batch: 64  # examples per batch, over all ranks
  microbatches: 4  # number of parts into which a batch is split; each rank needs at least one
  learningRate: 0.002  # AdamW learning rate

imitate:
  steps: 8  # training steps in which the student learns to reproduce the teacher's samples, before the distillation; 0 = skip this stage
  learningRate: 0.004  # learning rate
  teacherSteps: 12  # sampling steps that the teacher takes for each sample
  reuse: 4  # number of training steps that use each of the teacher's samples
  distance: squares  # squares = mean squared error; detail = absolute errors of the values and of their differences between neighbours
  clipsSamples: true  # clip the teacher's samples and pairs to network.studentRange, so that the student can reach them
  checkpointEverySteps: 18000  # checkpoint interval, in steps

distil:
  recipe: short  # set of defaults for the other keys: the standard ones (plain), those of the official DMD2 code (paper), or those for runs of thousands of updates (short)
  teacher: network  # what the student learns from: the trained teacher (network), or the exact formula for the data set mixture2d (closedForm)
  studentUpdates: 16  # length of the distillation, in updates of the student
  seed: 0  # seed of the distillation; 0 = run.seed
  prompts: ""  # text file of prompts to distil on, without images; empty = the captions of the data
  batch: 32  # examples per batch, over all ranks
  microbatches: 4  # number of parts into which a batch is split; each rank needs at least one
  ratio: 1  # critic updates per student update; auto = adapted during the run
  criticWarmupUpdates: 2  # critic updates before the first student update
  studentSigmas: [0.7]  # noise level of each sampling step of the student, descending; a single one makes a one-step student
  studentInput: backwardSimulation  # training input of sampling steps after the first: the student's own samples (backwardSimulation), or noised real images (noisedData)
  trainedCalls: all  # sampling steps whose results enter the losses: all, or only the last
  criticKnowsCall: true  # true = condition the critic on the sampling step that made the image; for multi-step students
  earlierCallLevels: fromNextCall  # noise levels of the distribution-matching loss for sampling steps before the last: from the next step's level up (fromNextCall), or all
  criticLevels: matched  # noise levels at which the critic learns to denoise: those of the distribution-matching loss (matched), or all
  teacherGuidance: 1.0  # classifier-free guidance scale of the teacher that the student learns from; 1 = no guidance
  matchedGuidanceFraction: 1.0  # fraction of that guidance in the distribution-matching loss; the samples that the student imitates have all of it
  keepsGuidance: false  # true = the losses on real data cannot move a sample along the direction of the teacher's guidance
  minIndex: 308  # lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise
  maxIndex: 640  # highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise
  levelShift: 1.0  # timestep shift of the noise levels between minIndex and maxIndex; above 1 = more noise
  criticPull: 0.0  # after each student update, move the critic's weights this fraction of the way towards the student's; 0 = not at all
  loraRank: 0  # LoRA rank of student and critic, as adapters on the frozen teacher; 0 = train all weights
  loraAlpha: 8.0  # LoRA alpha: the adapters are scaled by loraAlpha / loraRank
  optimizer: muon  # optimiser of the weight matrices of student and critic; all other weights use AdamW
  studentLearningRate: 0.0004  # learning rate of the student; auto = 4e-4 for one sampling step, 2e-4 for several
  criticLearningRate: 0.002  # learning rate of critic and discriminator; auto = 8e-4 for one sampling step, 4e-4 for several
  learningRateFactor: 1.0  # multiplies the learning rates of student and critic, and may change when a run continues
  beta1: 0.5  # AdamW beta1, and Muon's momentum
  beta2: 0.99  # AdamW beta2
  weightDecay: 0.01  # AdamW weight decay
  matchingWeight: 1.0  # weight of the distribution-matching loss for the student; 0 = GAN alone
  matchedFraction: 1.0  # fraction of each microbatch in the distribution-matching loss and the critic's denoising loss, rounded up
  regressionWeight: 0.0  # weight of DMD's regression loss for the student; 0 = none, auto = 0.25 for one sampling step, 2 for several
  regressionDistance: mse  # distance of the regression loss: between pixels (mse), or between classifier features (features)
  pairs: 2000  # noise-image pairs from the teacher, for the regression loss
  pairHeunSteps: 18  # sampling steps that the teacher takes for each pair; n Heun steps take 2n - 1 network calls
  ganWeight: auto  # weight of the GAN loss for the student; 0 = no GAN, auto = adjusted to reach distil.ganShare
  ganShare: 1.0  # strength of the GAN loss if distil.ganWeight is auto: the norm of its gradient at the samples, relative to that of the distribution-matching loss
  observableShare: 3.0  # strength of a second discriminator, which reads summary statistics (observables) of the samples; measured like distil.ganShare; 0 = none
  coverageShare: 1.0  # strength of a loss that preserves rare kinds of examples, the energy distance between the observables of samples and data; measured like distil.ganShare; 0 = none
  featureShare: 0.0  # strength of a loss that compares samples and data in the features of a frozen network; measured like distil.ganShare; 0 = none; 3 by default if distil.features is set
  features: ""  # ONNX file of that frozen network, or of your own observables; empty = a ResNet-18, for pictures and maps
  featureDecoder: ""  # for latents: a TAESD file or folder that turns them into pictures for that network; empty = data.autoencoder
  featureExamples: 4000  # real examples whose features that loss computes, once
  criticGanWeight: 0.1  # weight of the GAN loss for the critic
  ganMaxIndex: 405  # the discriminator sees noise levels below this index; 1 = clean images only
  headResolutions: []  # encoder resolutions of the critic with a discriminator head each; [] = only the bottleneck
  headGroups: 1  # group-norm groups of the discriminator heads
  maxGradientNorm: 1.0  # gradient-norm clipping threshold
  warmupUpdates: 20  # learning-rate warm-up updates, for student and critic each
  decayFraction: 0.6  # final fraction of the student updates over which the learning rate decays linearly to zero
  criticDecayFraction: 0.6  # final fraction of the student updates over which the critic's learning rate decays linearly to zero
  emaDecay: 0.9999  # decay of the exponential moving average (EMA) of the student's weights, per student update
  emaRamp: true  # true = limit the moving average to roughly the last 5% of the updates so far
  keepsBest: true  # true = compare the student's moving average with the data ten times during training, and also keep the latest version that is not clearly worse than the best
  emaFurtherDecays: []  # decays of additional moving averages to keep
  checkpointEverySteps: 2  # checkpoint interval, in steps; a step is one critic update

evaluate:
  images: 60  # number of samples that teacher and student each generate for the evaluation
  teacherHeunSteps: 16  # sampling steps of the teacher, with any teacher.sampler; n Heun steps take 2n - 1 network calls
  teacherGuidance: 1.0  # classifier-free guidance scale of the teacher; 1 = none, any other value doubles the network calls
  batch: 500  # samples that each rank generates at a time
  student: best  # student weights to evaluate: average (the moving average), best (see distil.keepsBest), raw (not averaged), or one of distil.emaFurtherDecays
  everyStudentUpdates: 0  # also evaluate at the first checkpoint after this many student updates; 0 = only at the end
  inLoopImages: 32  # samples for each evaluation during training
  features: ""  # DINOv2 for a second Fréchet distance: a folder, or a name in Hugging Face's cache such as facebook/dinov2-small; empty = none
