# found 100 maps of 8 x 8 in 1 channel
# chose the teacher's onnx network of 89 weights, batches of 16 on 1 rank, and a student of 1 call
# imitate 8 steps in 0.0 s, distil 16 steps in 0.4 s

run:
  name: maps  # name of the run
  folder: run  # run folder; runs/NAME by default
  defaults: 5  # version of the defaults for omitted keys; a run keeps the version that it began with

launch:
  ranks: 1  # number of ranks (worker processes); the maximum if hosts come and go

coordinator:
  windowSteps: 2  # maximum number of steps granted at a time

data:
  source: maps.npz  # digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file of images, images with captions or classes, or a text file of prompts
  transform: none  # transform of the values before training: by the nature of each column (auto), standardised (linear), logarithm (log), or energy fractions per calorimeter layer (shares), also standardised as a function of the incident energy (sharesByEnergy), or the ranks of total, layers and cells as normal numbers (quantiles); an ONNX teacher has none

network:
  type: onnx  # U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, MLP for points and arrays (mlp), convolutions for showers in equal round layers (rings), or the architecture of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  sigmaData: 0.48  # standard deviation of the data, whose values lie between -1 and 1
  prediction: denoiser  # prediction target: edm = the denoised image, with EDM's preconditioning; epsilon = the noise; v; flow = the velocity towards the noise, reverseFlow towards the data; x0; denoiser = x0 from x0 + sigma eps and sigma
  studentRange: [-1.0, 1.0]  # [least, most] to which each call of an ONNX teacher's student is clipped, in training too; empty = none
  startWaves: [[0, 0, 0, 0.1, 2.3], [0, 0, 1, 0.0, 1.1], [0, 1, 0, -0.05, 1.1]]  # cosine waves (DCT-II) along which the first input of an ONNX teacher's student has the statistics of noisy data; the axes of pictures are height, width, channels; empty = white noise
  noiseSchedule: karras  # schedule of the 1000 noise levels: EDM (karras), Stable Diffusion, Ho et al. 2020 (ddpm), cosine, betas and a list of them, or linear interpolation (flow). Parameters may follow, as in flow shift=3: sigmaMin, sigmaMax, rho for karras; betaStart, betaEnd, steps; steps, offset for cosine; shift, offset, deviation for flow; time for ONNX teachers

teacher:
  weights: model.onnx  # safetensors or ONNX file with a trained teacher, the folder of a published model or its name in Hugging Face's cache, or emoji-teacher; empty = train one
  mustFitData: false  # true = refuse an ONNX teacher whose stated prediction and schedule do not fit the data; false = warn
  batch: 256  # global batch size, in images
  logSigmaMean: -0.7  # mean of ln(sigma) of the training noise; for the karras schedule
  logSigmaDeviation: 1.4  # standard deviation of ln(sigma)
  sampler: dpmSolver  # sampler for pairs and evaluation: Heun's method in sigma, as in EDM (heun), or in the angle atan(sigma / sigmaData), which needs fewer steps for nearly normal data (trigFlow); with one network evaluation a step, DDIM, which suits flow models (ddim), or at the levels of teacher.logSigmaMean, Adams-Bashforth in that angle (multistep) or DPM-Solver++ (dpmSolver)

imitate:
  steps: 8  # steps of regression on samples that the teacher draws on the way, as the student's start; 0 = none
  teacherSteps: 12  # steps of teacher.sampler for each sample
  distance: detail  # squares = mean squared error; detail = absolute errors of the values and of their differences between neighbours
  checkpointEverySteps: 5100  # checkpoint interval, in steps

distil:
  recipe: short  # the defaults of other keys: those of this page (plain), the official program's (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # student updates
  batch: 16  # global batch size, in images
  criticWarmupUpdates: 2  # critic updates before the first student update
  studentSigmas: [1.1]  # noise level of each sampling step of the student, descending; a single one makes a one-step student
  minIndex: 131  # lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise
  maxIndex: 650  # highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise
  levelShift: 0.6  # timestep shift of the noise levels between minIndex and maxIndex; above 1 = more noise
  ganShare: 0.3  # with ganWeight auto: norm of the GAN's gradient at the samples, as a multiple of the matching gradient's
  observableShare: 0.0  # the same for a second discriminator, which reads statistics of the samples; 0 = none
  coverageShare: 0.0  # the same for the energy distance between these statistics and the data's, which keeps rare examples; 0 = none
  ganMaxIndex: 412  # the discriminator sees noise levels below this index; 1 = clean images only
  checkpointEverySteps: 2  # checkpoint interval, in steps; a step is one critic update

evaluate:
  images: 60  # samples from teacher and student each
  teacherHeunSteps: 20  # steps of teacher.sampler; n Heun steps take 2n - 1 network evaluations
  batch: 500  # sampling batch size per rank, in images
  inLoopImages: 32  # samples for each evaluation during training
