# found 100 maps of 8 x 8 in 1 channel
# chose a grid network of 2,520 weights, batches of 16 on 1 rank, and a student of 2 calls
# teacher 60 steps in 0.2 s, imitate 8 steps in 0.0 s, distil 16 steps in 0.3 s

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
  whitening: 0.6  # how far the strong and the weak patterns of arrays are then brought to one size; 0 = not at all, 1 = fully

network:
  type: grid  # U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, MLP for points and arrays (mlp), convolutions for showers in equal round layers (rings), or the architecture of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  channels: 8  # base channel count, before the multiplier of a level
  channelMultipliers: [1]  # channel multiplier of each resolution level, finest first
  channelMultiplierEmbedding: 1  # width of the noise and class embedding, as a multiple of network.channels
  patch: [1, 2, 2]  # patch size of a dit or grid: height and width for images, a size for each axis of arrays; [] = at most 64 patches
  readsMaps: true  # true = a grid reads conditions with the axes of an example, such as a coarse map, place by place
  attentionResolutions: []  # resolutions with self-attention

teacher:
  steps: 60  # training steps
  batch: 16  # global batch size, in images
  logSigmaMean: -0.71  # mean of ln(sigma) of the training noise; for the karras schedule
  logSigmaDeviation: 1.4  # standard deviation of ln(sigma)
  checkpointEverySteps: 4900  # checkpoint interval, in steps

imitate:
  steps: 8  # steps of regression on samples that the teacher draws on the way, as the student's start; 0 = none
  checkpointEverySteps: 5200  # checkpoint interval, in steps

distil:
  recipe: short  # the defaults of other keys: those of this page (plain), the official program's (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # student updates
  batch: 16  # global batch size, in images
  criticWarmupUpdates: 2  # critic updates before the first student update
  studentSigmas: [2.6, 0.87]  # noise level of each sampling step of the student, descending; a single one makes a one-step student
  minIndex: 134  # lowest noise level of the distribution-matching loss, as an index of the schedule; 0 = least noise
  maxIndex: 640  # highest noise level of the distribution-matching loss, as an index of the schedule; 999 = most noise
  studentLearningRate: 0.0002  # learning rate of the student; auto = 4e-4 for one sampling step, 2e-4 for several
  ganMaxIndex: 405  # the discriminator sees noise levels below this index; 1 = clean images only
  checkpointEverySteps: 2  # checkpoint interval, in steps; a step is one critic update

evaluate:
  images: 60  # samples from teacher and student each
  batch: 500  # sampling batch size per rank, in images
  inLoopImages: 32  # samples for each evaluation during training
