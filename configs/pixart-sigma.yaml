# Distils PixArt-Σ into a student that draws in four steps. The model is a folder that diffusers wrote.
#
#     dmd2 run pixart-sigma --set teacher.weights=pixart --set data.source=pictures
#     dmd2 checkpoint export runs/pixart-sigma --role student --output my-student
#
# This file is for one machine with 24 GiB. configs/stable-diffusion.yaml explains the keys, and what to change for more machines.
# These settings have not been tried with the published weights.

run:
  name: pixart-sigma
  folder: runs/pixart-sigma
  seed: 10

launch:
  ranks: 1
  threadsPerRank: 8

data:
  source: pictures
  resolution: 64              # 512 pixels; 128 for 1024 takes five times as long
  classes: 1

network:
  savesMemory: false

precision:
  teacher: bfloat16
  student: bfloat16
  critic: bfloat16

teacher:
  weights: pixart
  sampler: ddim

distil:
  loraRank: 64
  loraAlpha: 8
  studentUpdates: 2000
  ratio: 5
  batch: 8
  microbatches: 8
  studentSigmas: [157.407, 17.247, 3.42414, 0.952936]    # timesteps 999, 749, 499 and 249; for one step [2.03085], which is 399
  teacherGuidance: 3
  ganWeight: 1e-3
  minIndex: 20
  maxIndex: 980
  studentLearningRate: 5e-5
  criticLearningRate: 5e-5
  beta1: 0.9
  warmupUpdates: 100
  decayFraction: 0
  headGroups: 32
  emaDecay: 0.99
  checkpointEverySteps: 500

evaluate:
  images: 4
  batch: 1
  teacherHeunSteps: 20
  teacherGuidance: 4.5
