# CIFAR-10 (Krizhevsky 2009): small colour pictures of ten kinds of things. The teacher needs 35 network calls to draw
# one, and the student learns to need one. You need CIFAR-10 as a zip file from EDM's dataset_tool.py, or as a folder
# for each class.
#
#     dmd2 run cifar10 --set data.source=cifar10-32x32.zip

run:
  name: cifar10
  folder: runs/cifar10
  seed: 1

launch:
  ranks: 2
  threadsPerRank: 1

data:
  source: cifar10-32x32.zip
  resolution: 32
  imageChannels: 3
  classes: 10

# The U-Net: 16 channels at 32x32, 32 at 16x16, 64 at 8x8 and 128 at 4x4. Twice as many channels take five times as
# long.
network:
  type: adm
  channels: 16
  channelMultipliers: [1, 2, 4, 8]
  blocks: 1
  attentionResolutions: [8]

teacher:
  steps: 7000
  batch: 64
  microbatches: 4
  learningRate: 1e-3
  warmupSteps: 200
  decayFraction: 0.4
  emaHalfLifeImages: 20000
  checkpointEverySteps: 500

classifier:
  steps: 2000
  batch: 64
  microbatches: 4
  learningRate: 2e-3

distil:
  studentUpdates: 800
  ratio: 1
  batch: 128
  microbatches: 4
  studentSigmas: [40]         # the noise must hide even the mean colour of a picture
  regressionWeight: auto
  pairHeunSteps: 10
  minIndex: 150
  maxIndex: 850
  studentLearningRate: 2e-4
  criticLearningRate: 4e-4
  beta1: 0
  warmupUpdates: 20
  decayFraction: 0.5
  ganWeight: 0.04             # the discriminator makes the pictures sharper
  maxGradientNorm: 10
  emaDecay: 0.98
  checkpointEverySteps: 100

evaluate:
  images: 2000
  teacherHeunSteps: 18
  batch: 125
