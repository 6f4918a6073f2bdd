# found 48 pictures of 16 x 16 in 1 channel
# chose a network of 3,572 weights (grid), batches of 16 on 1 rank, and a student of 1 call
# teacher 60 steps in 0.1 s, classifier 1 step in 0.0 s, imitate 8 steps in 0.0 s, distil 18 steps in 0.2 s, evaluate in 2.0 s

run:
  name: shapes  # name of the run
  folder: run  # your choice
  defaults: 6  # version of the defaults for omitted keys; a run keeps the version that it began with

launch:
  ranks: 1  # your choice

coordinator:
  windowSteps: 2  # your choice

data:
  source: shapes.zip  # digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file of images, images with captions or classes, or a text file of prompts
  resolution: 16  # as the pictures are, at a size that the time allows
  classes: 1  # as the pictures are

network:
  type: grid  # the largest network for this time and so many examples
  conditional: false  # as the pictures are
  channels: 8  # your choice
  channelMultipliers: [1]  # your choice
  channelMultiplierEmbedding: 1  # your choice
  patch: [4, 4]  # your choice
  clusters: 4  # your choice
  attentionResolutions: []  # the largest network for this time and so many examples
  sigmaData: 0.39  # the standard deviation of the data

teacher:
  steps: 60  # your choice
  batch: 16  # your choice
  logSigmaMean: -0.84  # the middle of the noise levels that matter for these data
  logSigmaDeviation: 1.5  # 95% of the teacher's examples get such a noise level
  checkpointEverySteps: 8900  # fitted to the minutes, by a timing

classifier:
  steps: 1  # fitted to the minutes, by a timing

imitate:
  steps: 8  # your choice
  checkpointEverySteps: 11000  # fitted to the minutes, by a timing

distil:
  recipe: short  # set of defaults for the other keys: the standard ones (plain), those of the official DMD2 code (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # your choice
  batch: 16  # your choice
  criticWarmupUpdates: 2  # your choice
  studentSigmas: [5.3]  # enough noise to hide the strongest pattern of the data
  minIndex: 119  # noise well below the standard deviation of the data
  maxIndex: 641  # noise well above their strongest pattern
  observableShare: 0.0  # your choice
  featureShare: 30.0  # your choice
  features: features.onnx  # your choice
  featureExamples: 32  # your choice
  ganMaxIndex: 405  # the discriminator sees up to an eighth of the strongest noise
  checkpointEverySteps: 2  # your choice

evaluate:
  images: 60  # your choice
  batch: 128  # fitted to the cores, the memory and the minutes
  inLoopImages: 32  # your choice
