# found 300 rows of 3 numbers
# chose the teacher's onnx network of 121 weights, batches of 32 on 1 rank, and a student of 1 call
# imitate 8 steps in 0.0 s, distil 16 steps in 0.5 s

run:
  name: data  # name of the run
  folder: /tmp/stored/folder/run  # run folder; runs/NAME by default
  defaults: 5  # version of the defaults for omitted keys; a run keeps the version that it began with

launch:
  ranks: 1  # number of ranks (worker processes); the maximum if hosts come and go

coordinator:
  windowSteps: 2  # maximum number of steps granted at a time

data:
  source: /tmp/stored/folder/data.npz  # digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file of images, images with captions or classes, or a text file of prompts
  conditions: [side]  # conditioning arrays or columns, one row per example: names in the same file, or paths of npy files
  transform: none  # transform of the values before training: by the nature of each column (auto), standardised (linear), logarithm (log), or energy fractions per calorimeter layer (shares), also standardised as a function of the incident energy (sharesByEnergy), or the ranks of total, layers and cells as normal numbers (quantiles); an ONNX teacher has none

network:
  type: onnx  # U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, MLP for points and arrays (mlp), convolutions for showers in equal round layers (rings), or the architecture of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  sigmaData: 1.1  # standard deviation of the data, whose values lie between -1 and 1
  prediction: denoiser  # prediction target: edm = the denoised image, with EDM's preconditioning; epsilon = the noise; v; flow = the velocity towards the noise, reverseFlow towards the data; x0; denoiser = x0 from x0 + sigma eps and sigma
  noiseSchedule: karras  # schedule of the 1000 noise levels: EDM (karras), Stable Diffusion, Ho et al. 2020 (ddpm), cosine, betas and a list of them, or linear interpolation (flow). Parameters may follow, as in flow shift=3: sigmaMin, sigmaMax, rho for karras; betaStart, betaEnd, steps; steps, offset for cosine; shift, offset, deviation for flow; time for ONNX teachers

teacher:
  weights: /tmp/stored/folder/model.onnx  # safetensors or ONNX file with a trained teacher, the folder of a published model or its name in Hugging Face's cache, or emoji-teacher; empty = train one
  batch: 256  # global batch size, in images
  logSigmaMean: 0.075  # mean of ln(sigma) of the training noise; for the karras schedule
  logSigmaDeviation: 1.4  # standard deviation of ln(sigma)
  sampler: dpmSolver  # sampler for pairs and evaluation: Heun's method in sigma, as in EDM (heun), or in the angle atan(sigma / sigmaData), which needs fewer steps for nearly normal data (trigFlow); with one network evaluation a step, DDIM, which suits flow models (ddim), or at the levels of teacher.logSigmaMean, Adams-Bashforth in that angle (multistep) or DPM-Solver++ (dpmSolver)

imitate:
  steps: 8  # steps of regression on samples that the teacher draws on the way, as the student's start; 0 = none
  teacherSteps: 20  # steps of teacher.sampler for each sample
  reuse: 6  # steps that each sample serves
  distance: detail  # squares = mean squared error; detail = absolute errors of the values and of their differences between neighbours
  checkpointEverySteps: 6100  # checkpoint interval, in steps

distil:
  recipe: short  # the defaults of other keys: those of this page (plain), the official program's (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # student updates
  batch: 32  # global batch size, in images
  criticWarmupUpdates: 2  # critic updates before the first student update
  minIndex: 183  # lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise
  maxIndex: 750  # highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise
  ganMaxIndex: 486  # the discriminator sees noise levels below this index; 1 = clean images only
  checkpointEverySteps: 2  # checkpoint interval, in steps; a step is one critic update

evaluate:
  images: 60  # samples from teacher and student each
  teacherHeunSteps: 20  # steps of teacher.sampler; n Heun steps take 2n - 1 network evaluations
  batch: 500  # sampling batch size per rank, in images
  inLoopImages: 32  # samples for each evaluation during training
