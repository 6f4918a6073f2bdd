# the showers are symmetric under rotation about the axis; they are mirror-symmetric
# found 200 showers in the calorimeter calorimeter.xml
# chose a rings network of 2,840 weights, batches of 16 on 1 rank, and a student of 1 call
# teacher 60 steps in 0.2 s, imitate 8 steps in 0.0 s, distil 16 steps in 0.3 s

run:
  name: showers  # name of the run
  folder: run  # run folder; runs/NAME by default
  defaults: 5  # version of the defaults for omitted keys; a run keeps the version that it began with

launch:
  ranks: 1  # number of ranks (worker processes); the maximum if hosts come and go

coordinator:
  windowSteps: 2  # maximum number of steps granted at a time

data:
  source: showers.h5  # digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file of images, images with captions or classes, or a text file of prompts
  values: showers  # the array or table with the examples, or several arrays or columns; empty = all that are not conditions
  conditions: [incident_energies]  # conditioning arrays or columns, one row per example: names in the same file, or paths of npy files
  transform: quantiles  # transform of the values before training: by the nature of each column (auto), standardised (linear), logarithm (log), or energy fractions per calorimeter layer (shares), also standardised as a function of the incident energy (sharesByEnergy), or the ranks of total, layers and cells as normal numbers (quantiles); an ONNX teacher has none
  calorimeter: calorimeter.xml  # detector geometry of the values: photons, electrons, par04, or the path of a CaloChallenge binning file; empty = none

network:
  type: rings  # U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, MLP for points and arrays (mlp), convolutions for showers in equal round layers (rings), or the architecture of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  channels: 8  # base channel count, before the multiplier of a level
  channelMultipliers: [1]  # channel multiplier of each resolution level, finest first
  channelMultiplierEmbedding: 2  # width of the noise and class embedding, as a multiple of network.channels
  attentionResolutions: []  # resolutions with self-attention

teacher:
  steps: 60  # training steps
  batch: 16  # global batch size, in images
  logSigmaMean: -0.6  # mean of ln(sigma) of the training noise; for the karras schedule
  logSigmaDeviation: 1.0  # standard deviation of ln(sigma)
  checkpointEverySteps: 5500  # checkpoint interval, in steps

imitate:
  steps: 8  # steps of regression on samples that the teacher draws on the way, as the student's start; 0 = none
  checkpointEverySteps: 5300  # checkpoint interval, in steps

distil:
  recipe: short  # the defaults of other keys: those of this page (plain), the official program's (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # student updates
  batch: 16  # global batch size, in images
  criticWarmupUpdates: 2  # critic updates before the first student update
  minIndex: 210  # lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise
  maxIndex: 475  # highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise
  studentLearningRate: 0.0006  # learning rate of the student; auto = 4e-4 for one sampling step, 2e-4 for several
  matchedFraction: 0.25  # fraction of each microbatch in the distribution-matching loss and the critic's denoising loss, rounded up
  ganWeight: 0.0  # weight of the GAN loss for the student; 0 = no GAN, auto = what gives it distil.ganShare
  observableShare: 18.0  # the same for a second discriminator, which reads statistics of the samples; 0 = none
  coverageShare: 0.0  # the same for the energy distance between these statistics and the data's, which keeps rare examples; 0 = none
  criticGanWeight: 1.0  # weight of the GAN loss for the critic
  ganMaxIndex: 405  # the discriminator sees noise levels below this index; 1 = clean images only
  decayFraction: 0.95  # final fraction of the student updates over which the learning rate decays linearly to zero
  criticDecayFraction: 0.2  # final fraction of the student updates over which the critic's learning rate decays linearly to zero
  checkpointEverySteps: 2  # checkpoint interval, in steps; a step is one critic update

evaluate:
  images: 60  # samples from teacher and student each
  batch: 500  # sampling batch size per rank, in images
  inLoopImages: 32  # samples for each evaluation during training
