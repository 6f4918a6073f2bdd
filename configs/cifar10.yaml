# CIFAR-10 (Krizhevsky 2009): small colour pictures of ten kinds of things. The teacher needs 16 network calls to draw
# one, and the student learns to need one. You need CIFAR-10 as a zip file from EDM's dataset_tool.py, or as a folder
# for each class.
#
#     dmd2 run cifar10 --set data.source=cifar10-32x32.zip

run:
  name: cifar10

data:
  source: cifar10-32x32.zip
  resolution: 32
  imageChannels: 3

# The U-Net: 16 channels at 32x32, 32 at 16x16, 64 at 8x8 and 128 at 4x4. Twice as many channels take five times as
# long.
network:
  channels: 16
  channelMultipliers: [1, 2, 4, 8]
  attentionResolutions: [8]

teacher:
  steps: 3000
  batch: 64
  learningRate: 2.7e-3
  logSigmaMean: 0.12
  logSigmaDeviation: 1.8
  checkpointEverySteps: 500

classifier:
  steps: 2000
  batch: 64
  learningRate: 2e-3

imitate:
  steps: 768
  learningRate: 1.8e-3

distil:
  recipe: short
  studentUpdates: 1400
  batch: 32
  studentSigmas: [29]         # the noise must hide even the mean colour of a picture
  minIndex: 130
  maxIndex: 890               # sigma 43
  studentLearningRate: 1.8e-4
  criticLearningRate: 9e-4

evaluate:
  images: 2000
  batch: 125
