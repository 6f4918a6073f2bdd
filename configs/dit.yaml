# Distils the published DiT into a student that draws in four steps. It draws classes: a caption, or a line of the text file, is
# the number or name of one (seq 0 999 > classes.txt). For a transformer of your own, see network.type instead.
#
#     dmd2 run dit --set teacher.weights=dit-xl --set data.source=classes.txt
#     dmd2 checkpoint export runs/dit --role student --output my-student
#
# This file is for one machine with 24 GiB. configs/stable-diffusion.yaml explains the keys, and what to change for more machines.
# These settings have not been tried with the published weights.

run:
  name: dit
  folder: runs/dit
  seed: 10

launch:
  ranks: 1
  threadsPerRank: 8

data:
  source: classes.txt
  resolution: 32              # that of the model: 32 for 256 pixels, 64 for 512
  classes: 1

network:
  savesMemory: false

precision:
  teacher: bfloat16
  student: bfloat16
  critic: bfloat16

teacher:
  weights: dit-xl
  sampler: ddim

distil:
  loraRank: 64
  loraAlpha: 8
  studentUpdates: 2000
  ratio: 5
  batch: 8
  microbatches: 8
  studentSigmas: [157.407, 17.247, 3.42414, 0.952936]    # timesteps 999, 749, 499 and 249; for one step [2.03085], which is 399
  teacherGuidance: 1.5
  ganWeight: 0                # with pictures of its classes 1e-3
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
  teacherGuidance: 1.5
