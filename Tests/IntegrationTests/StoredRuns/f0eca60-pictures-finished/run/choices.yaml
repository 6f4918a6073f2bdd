# found 48 pictures of 16 x 16 in 1 channel
# chose a network of 3,572 weights (grid), batches of 16 on 1 rank, and a student of 1 call
# teacher 60 steps in 0.1 s, classifier 1 step in 0.0 s, imitate 8 steps in 0.0 s, distil 18 steps in 0.8 s, evaluate in 2.0 s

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
  spectrum: [[1.0, 1.0, 1.0, 1.0, 0.84, 0.58, 0.55, 0.71, 0.36, 0.3, 0.36, 0.36]]  # patterns that are weak in the data are weak in the network's errors too
  shades: [[-1.0, -1.0], [-0.215686, 1.0]]  # the pictures have a mask, and lack the shades next to it
  attentionResolutions: []  # the largest network for this time and so many examples
  sigmaData: 0.34  # the standard deviation of the data
  studentRange: [-1.0, 1.0]  # from black to white

teacher:
  steps: 60  # your choice
  batch: 16  # your choice
  logSigmaMean: -0.94  # the middle of the noise levels that matter for these data
  logSigmaDeviation: 1.5  # 95% of the teacher's examples get such a noise level
  checkpointEverySteps: 9100  # fitted to the minutes, by a timing

classifier:
  steps: 1  # fitted to the minutes, by a timing

imitate:
  steps: 8  # your choice
  checkpointEverySteps: 9300  # fitted to the minutes, by a timing

distil:
  recipe: short  # set of defaults for the other keys: the standard ones (plain), those of the official DMD2 code (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # your choice
  batch: 16  # your choice
  criticWarmupUpdates: 2  # your choice
  studentSigmas: [5.0]  # enough noise to hide the strongest pattern of the data
  minIndex: 111  # noise well below the standard deviation of the data
  maxIndex: 631  # noise well above their strongest pattern
  studentLearningRate: 0.0016  # lower for a large network and for several calls, higher where features lead
  beta1: 0.0  # with a momentum, the student's brightness would swing
  matchedFraction: 0.25  # the features of the ResNet lead
  ganWeight: 0.0  # the ResNet takes the discriminator's place
  observableShare: 0.0  # your choice
  coverageShare: 0.0  # a third of the observables' strength
  featureShare: 30.0  # your choice
  featureExamples: 32  # your choice
  ganMaxIndex: 398  # the discriminator sees up to an eighth of the strongest noise
  checkpointEverySteps: 2  # your choice

evaluate:
  images: 60  # your choice
  batch: 128  # fitted to the cores, the memory and the minutes
  inLoopImages: 32  # your choice
