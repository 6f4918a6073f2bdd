# Distils Stable Diffusion 3 or 3.5 medium into a student that draws in four steps. The model is a folder that diffusers wrote.
#
#     dmd2 run sd3 --set teacher.weights=sd35 --set data.source=pictures
#     dmd2 checkpoint export runs/sd3 --role student --output my-student
#
# This file is for one machine with 24 GiB. configs/stable-diffusion.yaml explains the keys, and what to change for more machines.
# These settings have not been tried with the published weights.

run:
  name: sd3
  folder: runs/sd3
  seed: 10

launch:
  ranks: 1
  threadsPerRank: 8

data:
  source: pictures
  resolution: 64              # 512 pixels; 128 for 1024 takes five times as long
  classes: 1

network:
  savesMemory: true           # without it, the frozen weights take 18 GB in float32

precision:
  teacher: bfloat16
  student: bfloat16
  critic: bfloat16

teacher:
  weights: sd35
  sampler: ddim

distil:
  loraRank: 64
  loraAlpha: 8
  studentUpdates: 2000
  ratio: 5
  batch: 8
  microbatches: 8
  studentSigmas: [1e9, 9, 3, 1]    # t / (1 - t) of t = 1, 0.9, 0.75 and 0.5; for one step only the first
  teacherGuidance: 4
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
