# found 300 rows of 7 columns
# chose a network of 1,262 weights (mlp), batches of 16 on 1 rank, and a student of 1 call
# teacher 60 steps in 0.1 s, imitate 8 steps in 0.0 s, distil 18 steps in 0.1 s, evaluate in 1.2 s

run:
  name: rides  # name of the run
  folder: run  # your choice
  defaults: 6  # version of the defaults for omitted keys; a run keeps the version that it began with

launch:
  ranks: 1  # your choice

coordinator:
  windowSteps: 2  # your choice

data:
  source: rides.csv  # digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file of images, images with captions or classes, or a text file of prompts
  conditions: [kind]  # your choice
  transform: table  # the numbers of an example are different quantities
  whitening: 1.0  # full for tables

network:
  type: mlp  # network architecture: a U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, an MLP for points and arrays (mlp), a convolutional network for showers in identical round layers (rings), or that of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  channels: 8  # your choice
  channelMultipliers: [1]  # the largest network for this time and so many examples
  channelMultiplierEmbedding: 1  # the largest network for this time and so many examples
  attentionResolutions: []  # the largest network for this time and so many examples

teacher:
  steps: 60  # your choice
  batch: 16  # your choice
  logSigmaMean: -0.71  # the middle of the noise levels that matter for these data
  logSigmaDeviation: 1.4  # 95% of the teacher's examples get such a noise level
  checkpointEverySteps: 11000  # fitted to the minutes, by a timing

imitate:
  steps: 8  # your choice
  teacherSteps: 12  # the student needs accurate samples to imitate
  checkpointEverySteps: 16000  # fitted to the minutes, by a timing

distil:
  recipe: short  # set of defaults for the other keys: the standard ones (plain), those of the official DMD2 code (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # your choice
  batch: 16  # your choice
  criticWarmupUpdates: 2  # your choice
  studentSigmas: [0.7]  # little more noise than a row's numbers vary by
  minIndex: 308  # if a row is mostly classes, enough noise to put them in doubt
  maxIndex: 640  # noise well above their strongest pattern
  ganMaxIndex: 405  # the discriminator sees up to an eighth of the strongest noise
  headGroups: 1  # your choice
  checkpointEverySteps: 2  # your choice

evaluate:
  images: 60  # your choice
  batch: 500  # fitted to the cores, the memory and the minutes
  inLoopImages: 32  # your choice
