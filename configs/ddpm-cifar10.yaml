# A published teacher: google/ddpm-cifar10-32 (Ho et al. 2020) has 36 million weights, no classes and 1000 noise levels.
# The student learns to need one network call. You need CIFAR-10 as for configs/cifar10.yaml.
#
#     hf download google/ddpm-cifar10-32 --local-dir ddpm-cifar10
#     hf download facebook/dinov2-small
#     dmd2 run ddpm-cifar10 --set data.source=cifar10-32x32.zip

run:
  name: ddpm-cifar10
  folder: runs/ddpm-cifar10
  seed: 1

launch:
  ranks: 2
  threadsPerRank: 1

data:
  source: cifar10-32x32.zip
  resolution: 32
  imageChannels: 3
  classes: 10

teacher:
  weights: ddpm-cifar10
  sampler: ddim

classifier:
  steps: 300

# Small batches give many updates in the few hours of a small machine. With more machines, raise batch and updates.
distil:
  studentUpdates: 300
  ratio: 1
  batch: 16
  microbatches: 2
  studentSigmas: [5]
  minIndex: 20
  maxIndex: 700               # above, the predicted noise says little about the image
  studentLearningRate: 5e-5
  criticLearningRate: 2e-4
  warmupUpdates: 5
  decayFraction: 0.3
  ganWeight: 0.004
  ganMaxIndex: 700
  headGroups: 32
  emaDecay: 0.95
  checkpointEverySteps: 25

evaluate:
  features: facebook/dinov2-small
  images: 400                 # DINOv2's distance needs 385; more give smaller and less noisy figures
  teacherHeunSteps: 50
  batch: 20
  everyStudentUpdates: 50
  inLoopImages: 400
