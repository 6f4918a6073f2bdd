run:
  name: showers  # name of the run
  folder: run  # run folder; runs/NAME by default
  seed: 1  # random seed
  stopAfter: 0  # end each training stage after this many steps; 0 = train to the end
  defaults: 5  # version of the defaults for omitted keys; a run keeps the version that it began with

launch:
  ranks: 1  # number of ranks (worker processes); the maximum if hosts come and go
  minRanks: 1  # minimum number of ranks; with fewer slots, the run waits
  hostFile: ""  # host file with lines NAME slots=N, reread every second; empty = none
  discoveryScript: ""  # program that prints NAME:SLOTS for each host, run every second; empty = none
  growAfterSeconds: 60.0  # seconds that new slots must stay available before the run restarts on them
  threadsPerRank: 1  # threads per rank
  measuresKernels: false  # true = at the first start, time the methods for each 3x3 convolution, and record the fastest in kernels.json; two runs may then differ in rounding
  memoryGiB: 0.0  # memory limit for all ranks of a machine, GiB; no launch needs more; 0 = all memory
  mpirun: mpirun  # mpirun program, as a name or path
  device: cpu  # what computes the networks: cpu = our own kernels; cuda = an NVIDIA GPU for each rank of a machine; or the path of a PJRT plugin. scripts/install-device installs plugins
  deviceMemoryShare: 0.9  # share of a GPU's memory that its rank reserves; what is left is for the display and NVIDIA's libraries
  reduction: stable  # how gradients are summed: stable = bitwise identical at any number of ranks; fast = MPI's all-reduce

coordinator:
  endpoint: "tcp://127.0.0.1:*"  # address on which the coordinator listens; * = any free port; with other machines among the hosts, the default means all interfaces
  keys: ""  # folder of CURVE keys; empty = none on one machine, and the run's own on several
  address: ""  # host name or address at which workers reach the coordinator; empty = taken from the endpoint or the hosts
  httpEndpoint: ""  # address of the HTTP pages such as /metrics, for example 127.0.0.1:9464; empty = none
  httpToken: ""  # file with the bearer token for /metrics and /status; empty = none
  maxRestartsWithoutProgress: 3  # restarts without a new checkpoint before the run gives up
  setbacks: 3  # how often a stage that collapses goes back to its last sound checkpoint, with a third of its learning rates
  windowSteps: 2  # maximum number of steps granted at a time

checkpoints:
  keepLast: 3  # number of latest checkpoints to keep per stage
  keepEvery: 0  # also keep checkpoints whose step is a multiple of this; 0 = none
  maximumStallShare: 0.0  # maximum share of the time that saves may stall training; slow saves become less frequent; 0 = no limit
  nodeFolder: ""  # folder on each machine's local disk for extra checkpoints, such as /scratch/{host}; empty = none
  nodeEverySteps: 0  # steps between extra checkpoints in checkpoints.nodeFolder

data:
  source: showers.h5  # digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file of images, images with captions or classes, or a text file of prompts
  labels: ""  # path of the IDX file with the labels, if data.source is an IDX file of images
  autoencoder: ""  # autoencoder for training in latent space: taef2, a TAESD file, or a Stable Diffusion folder; empty = train on pixels
  levels: []  # black and white level of picture files, such as [0, 4095]; empty = 0 and 255 for 8 bits per sample, and the range of the data set for more
  values: showers  # the array or table with the examples, or several arrays or columns; empty = all that are not conditions
  conditions: [incident_energies]  # conditioning arrays or columns, one row per example: names in the same file, or paths of npy files
  examples: auto  # what counts the examples of arrays: their first or last dimension (first, last), or their files, one example each (files); auto = found out from the files
  transform: quantiles  # transform of the values before training: by the nature of each column (auto), standardised (linear), logarithm (log), or energy fractions per calorimeter layer (shares), also standardised as a function of the incident energy (sharesByEnergy), or the ranks of total, layers and cells as normal numbers (quantiles); an ONNX teacher has none
  whitening: 0.0  # how far the strong and the weak patterns of arrays are then brought to one size; 0 = not at all, 1 = fully
  calorimeter: calorimeter.xml  # detector geometry of the values: photons, electrons, par04, or the path of a CaloChallenge binning file; empty = none
  periodicAxis: 0  # periodic axis of the array, such as an azimuthal angle, for circular padding in a U-Net or dit; axis 0 counts the examples, so 0 = none
  resolution: 1  # height and width of an image in pixels, or of its latents
  imageChannels: 36  # image channels: 1 = greyscale, 3 = RGB; points have 2, taef2 latents 32
  classes: 1  # number of classes

network:
  type: rings  # U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, MLP for points and arrays (mlp), convolutions for showers in equal round layers (rings), or the architecture of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  conditional: false  # true = class-conditional; false = unconditional
  textChannels: 0  # width of a text encoder that is trained with the network; 0 = none
  textWords: 16  # maximum caption length of this text encoder, in words; longer captions are truncated
  channels: 8  # base channel count, before the multiplier of a level
  channelMultipliers: [1]  # channel multiplier of each resolution level, finest first
  channelMultiplierEmbedding: 2  # width of the noise and class embedding, as a multiple of network.channels
  blocks: 1  # residual blocks per resolution level; all blocks of a dit
  patch: []  # patch size of a dit or grid: height and width for images, a size for each axis of arrays; [] = at most 64 patches
  knowsAngles: false  # true = rings has weights for each angle, for showers without rotational symmetry
  readsMaps: false  # true = a grid reads conditions with the axes of an example, such as a coarse map, place by place
  frozen: []  # parameters or modules of an ONNX teacher that are not trained
  attentionResolutions: []  # resolutions with self-attention
  savesMemory: false  # true = activation checkpointing for a published model: much less memory, about 50% more time
  sigmaData: 0.5  # standard deviation of the data, whose values lie between -1 and 1
  prediction: edm  # prediction target: edm = the denoised image, with EDM's preconditioning; epsilon = the noise; v; flow = the velocity towards the noise, reverseFlow towards the data; x0; denoiser = x0 from x0 + sigma eps and sigma
  directStudent: false  # true = the student of a given network learns to return its sample itself, not noise or a velocity
  studentRange: []  # [least, most] to which each call of an ONNX teacher's student is clipped, in training too; empty = none
  startWaves: []  # cosine waves (DCT-II) along which the first input of an ONNX teacher's student has the statistics of noisy data; the axes of pictures are height, width, channels; empty = white noise
  baseline: []  # for each channel, a first guess from a map among an ONNX teacher's conditions; samples start there, and a direct student adds to it
  baselineDeviation: 1.0  # standard deviation of the data about network.baseline
  noiseSchedule: karras  # schedule of the 1000 noise levels: EDM (karras), Stable Diffusion, Ho et al. 2020 (ddpm), cosine, betas and a list of them, or linear interpolation (flow). Parameters may follow, as in flow shift=3: sigmaMin, sigmaMax, rho for karras; betaStart, betaEnd, steps; steps, offset for cosine; shift, offset, deviation for flow; time for ONNX teachers

precision:
  teacher: float32  # number format of the teacher's activations
  student: float32  # number format of the student's activations
  critic: float32  # number format of the critic's activations; its discriminator always computes in float32
  flushesSubnormals: true  # true = subnormal results of a training step are 0; Intel's processors are slow with them

teacher:
  weights: ""  # safetensors or ONNX file with a trained teacher, the folder of a published model or its name in Hugging Face's cache, or emoji-teacher; empty = train one
  weightsSHA256: ""  # SHA-256 of teacher.weights; the first start fills it in, and later starts refuse another teacher
  mustFitData: true  # true = refuse an ONNX teacher whose stated prediction and schedule do not fit the data; false = warn
  steps: 60  # training steps
  batch: 16  # global batch size, in images
  microbatches: 4  # microbatches per batch, shared among the ranks
  optimizer: muon  # optimiser of the weight matrices; all other weights have AdamW
  learningRate: 0.006  # learning rate
  weightDecay: 0.01  # AdamW weight decay
  warmupSteps: 50  # learning-rate warm-up steps
  decayFraction: 0.7  # final fraction of the steps over which the learning rate decays linearly to zero
  maxGradientNorm: 1.0  # gradient-norm clipping threshold
  logSigmaMean: -0.6  # mean of ln(sigma) of the training noise; for the karras schedule
  logSigmaDeviation: 1.0  # standard deviation of ln(sigma)
  labelDropout: 0.0  # probability of dropping label and caption, for classifier-free guidance; 0 = never
  emaHalfLifeImages: 50000000  # EMA half-life, in images
  emaRamp: true  # true = the EMA spans at most about the last twentieth of the steps so far
  sampler: multistep  # sampler for pairs and evaluation: Heun's method in sigma, as in EDM (heun), or in the angle atan(sigma / sigmaData), which needs fewer steps for nearly normal data (trigFlow); with one network evaluation a step, DDIM, which suits flow models (ddim), or at the levels of teacher.logSigmaMean, Adams-Bashforth in that angle (multistep) or DPM-Solver++ (dpmSolver)
  checkpointEverySteps: 5500  # checkpoint interval, in steps

classifier:
  steps: 600  # training steps
  batch: 64  # global batch size, in images
  microbatches: 4  # microbatches per batch, shared among the ranks
  learningRate: 0.002  # AdamW learning rate

imitate:
  steps: 8  # steps of regression on samples that the teacher draws on the way, as the student's start; 0 = none
  learningRate: 0.004  # learning rate
  teacherSteps: 8  # steps of teacher.sampler for each sample
  reuse: 4  # steps that each sample serves
  distance: squares  # squares = mean squared error; detail = absolute errors of the values and of their differences between neighbours
  checkpointEverySteps: 5300  # checkpoint interval, in steps

distil:
  recipe: short  # the defaults of other keys: those of this page (plain), the official program's (paper), or those for runs of thousands of updates (short)
  teacher: network  # score that the student matches: of the teacher network, or the exact one of mixture2d (closedForm)
  studentUpdates: 16  # student updates
  seed: 0  # seed of the distillation; 0 = run.seed
  prompts: ""  # text file of prompts to distil on, without images; empty = the captions of the data
  batch: 16  # global batch size, in images
  microbatches: 4  # microbatches per batch, shared among the ranks
  ratio: 1  # critic updates per student update; auto = adapted during the run
  criticWarmupUpdates: 2  # critic updates before the first student update
  studentSigmas: [2.5]  # noise level of each sampling step of the student, descending; a single one makes a one-step student
  studentInput: backwardSimulation  # training input of sampling steps after the first: the student's own samples (backwardSimulation), or noised real images (noisedData)
  criticKnowsCall: true  # true = condition the critic on the sampling step that made the image; for multi-step students
  earlierCallLevels: fromNextCall  # noise levels of the distribution-matching loss for sampling steps before the last: from the next step's level up (fromNextCall), or all
  criticLevels: matched  # noise levels at which the critic learns to denoise: those of the distribution-matching loss (matched), or all
  teacherGuidance: 1.0  # classifier-free guidance scale of the teacher in the distribution-matching loss; 1 = no guidance
  minIndex: 210  # lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise
  maxIndex: 475  # highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise
  levelShift: 1.0  # timestep shift of the noise levels between minIndex and maxIndex; above 1 = more noise
  criticPull: 0.0  # share of the way to the student's weights that the critic's move after each student update; 0 = none
  loraRank: 0  # LoRA rank of student and critic, as adapters on the frozen teacher; 0 = train all weights
  loraAlpha: 8.0  # LoRA alpha: the adapters are scaled by loraAlpha / loraRank
  optimizer: muon  # optimiser of the weight matrices of student and critic; all other weights have AdamW
  studentLearningRate: 0.0006  # learning rate of the student; auto = 4e-4 for one sampling step, 2e-4 for several
  criticLearningRate: 0.002  # learning rate of critic and discriminator; auto = 8e-4 for one sampling step, 4e-4 for several
  beta1: 0.5  # AdamW beta1, and Muon's momentum
  beta2: 0.99  # AdamW beta2
  weightDecay: 0.01  # AdamW weight decay
  matchingWeight: 1.0  # weight of the distribution-matching loss for the student; 0 = GAN alone
  matchedFraction: 0.25  # fraction of each microbatch in the distribution-matching loss and the critic's denoising loss, rounded up
  regressionWeight: 0.0  # weight of DMD's regression loss for the student; 0 = none, auto = 0.25 for one sampling step, 2 for several
  regressionDistance: mse  # distance of the regression loss: between pixels (mse), or between classifier features (features)
  pairs: 2000  # noise-image pairs from the teacher, for the regression loss
  pairHeunSteps: 18  # steps of teacher.sampler for each pair; n Heun steps take 2n - 1 network evaluations
  ganWeight: 0.0  # weight of the GAN loss for the student; 0 = no GAN, auto = what gives it distil.ganShare
  ganShare: 1.0  # with ganWeight auto: norm of the GAN's gradient at the samples, as a multiple of the matching gradient's
  observableShare: 18.0  # the same for a second discriminator, which reads statistics of the samples; 0 = none
  coverageShare: 0.0  # the same for the energy distance between these statistics and the data's, which keeps rare examples; 0 = none
  criticGanWeight: 1.0  # weight of the GAN loss for the critic
  ganMaxIndex: 405  # the discriminator sees noise levels below this index; 1 = clean images only
  headResolutions: []  # encoder resolutions of the critic with a discriminator head each; [] = only the bottleneck
  headGroups: 8  # group-norm groups of the discriminator heads
  maxGradientNorm: 1.0  # gradient-norm clipping threshold
  warmupUpdates: 20  # learning-rate warm-up updates, for student and critic each
  decayFraction: 0.95  # final fraction of the student updates over which the learning rate decays linearly to zero
  criticDecayFraction: 0.2  # final fraction of the student updates over which the critic's learning rate decays linearly to zero
  emaDecay: 0.9999  # EMA decay of the student's weights, per student update
  emaRamp: true  # true = the EMA spans at most about the last twentieth of the updates so far
  keepsBest: true  # true = compare the EMA with held-out data ten times, and also keep the last one that is not clearly worse than the best
  emaFurtherDecays: []  # decays of further EMAs to keep
  checkpointEverySteps: 2  # checkpoint interval, in steps; a step is one critic update

evaluate:
  images: 60  # samples from teacher and student each
  teacherHeunSteps: 16  # steps of teacher.sampler; n Heun steps take 2n - 1 network evaluations
  teacherGuidance: 1.0  # classifier-free guidance scale of the teacher; 1 = none, others double the network evaluations
  batch: 500  # sampling batch size per rank, in images
  student: best  # student weights to evaluate: average (the EMA), best (of distil.keepsBest), raw, or one of distil.emaFurtherDecays
  everyStudentUpdates: 0  # also evaluate at the first checkpoint after this many student updates; 0 = only at the end
  inLoopImages: 32  # samples for each evaluation during training
  features: ""  # DINOv2 for a second Fréchet distance: a folder, or a name in Hugging Face's cache such as facebook/dinov2-small; empty = none
