# the student starts from a map among the conditions, which leaves 12.1% of the deviation
# found 100 maps of 8 x 8 in 1 channel
# chose the teacher's onnx network of 89 weights, batches of 16 on 1 rank, and a student of 1 call
# imitate 8 steps in 0.1 s, distil 16 steps in 0.6 s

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
  conditions: [coarse]  # conditioning arrays or columns, one row per example: names in the same file, or paths of npy files
  transform: none  # transform of the values before training: by the nature of each column (auto), standardised (linear), logarithm (log), or energy fractions per calorimeter layer (shares), also standardised as a function of the incident energy (sharesByEnergy), or the ranks of total, layers and cells as normal numbers (quantiles); an ONNX teacher has none

network:
  type: onnx  # U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, MLP for points and arrays (mlp), convolutions for showers in equal round layers (rings), or the architecture of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  sigmaData: 0.82  # standard deviation of the data, whose values lie between -1 and 1
  prediction: denoiser  # prediction target: edm = the denoised image, with EDM's preconditioning; epsilon = the noise; v; flow = the velocity towards the noise, reverseFlow towards the data; x0; denoiser = x0 from x0 + sigma eps and sigma
  directStudent: true  # true = the student of a given network learns to return its sample itself, not noise or a velocity
  baseline: [[0, 0.99847, -0.00122952]]  # for each channel, a first guess from a map among an ONNX teacher's conditions; samples start there, and a direct student adds to it
  baselineDeviation: 0.1  # standard deviation of the data about network.baseline
  noiseSchedule: karras  # schedule of the 1000 noise levels: EDM (karras), Stable Diffusion, Ho et al. 2020 (ddpm), cosine, betas and a list of them, or linear interpolation (flow). Parameters may follow, as in flow shift=3: sigmaMin, sigmaMax, rho for karras; betaStart, betaEnd, steps; steps, offset for cosine; shift, offset, deviation for flow; time for ONNX teachers

teacher:
  weights: model.onnx  # safetensors or ONNX file with a trained teacher, the folder of a published model or its name in Hugging Face's cache, or emoji-teacher; empty = train one
  batch: 256  # global batch size, in images
  logSigmaMean: -2.3  # mean of ln(sigma) of the training noise; for the karras schedule
  logSigmaDeviation: 1.4  # standard deviation of ln(sigma)
  sampler: dpmSolver  # sampler for pairs and evaluation: Heun's method in sigma, as in EDM (heun), or in the angle atan(sigma / sigmaData), which needs fewer steps for nearly normal data (trigFlow); with one network evaluation a step, DDIM, which suits flow models (ddim), or at the levels of teacher.logSigmaMean, Adams-Bashforth in that angle (multistep) or DPM-Solver++ (dpmSolver)

imitate:
  steps: 8  # steps of regression on samples that the teacher draws on the way, as the student's start; 0 = none
  teacherSteps: 20  # steps of teacher.sampler for each sample
  reuse: 6  # steps that each sample serves
  distance: detail  # squares = mean squared error; detail = absolute errors of the values and of their differences between neighbours
  checkpointEverySteps: 3200  # checkpoint interval, in steps

distil:
  recipe: short  # the defaults of other keys: those of this page (plain), the official program's (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # student updates
  batch: 16  # global batch size, in images
  criticWarmupUpdates: 2  # critic updates before the first student update
  studentSigmas: [0.35]  # noise level of each sampling step of the student, descending; a single one makes a one-step student
  minIndex: 48  # lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise
  maxIndex: 451  # highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise
  ganMaxIndex: 264  # the discriminator sees noise levels below this index; 1 = clean images only
  checkpointEverySteps: 2  # checkpoint interval, in steps; a step is one critic update

evaluate:
  images: 60  # samples from teacher and student each
  teacherHeunSteps: 20  # steps of teacher.sampler; n Heun steps take 2n - 1 network evaluations
  batch: 500  # sampling batch size per rank, in images
  inLoopImages: 32  # samples for each evaluation during training
