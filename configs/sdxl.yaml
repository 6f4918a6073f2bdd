# Distils SDXL into a student that draws in four steps. configs/stable-diffusion.yaml explains folders, data and export.
#
#     dmd2 run sdxl --set teacher.weights=stable-diffusion-xl-base-1.0 --set data.source=pictures
#     dmd2 checkpoint export runs/sdxl --role student --output my-student
#
# This file is for one machine with 24 GiB: student and critic are adapters (LoRA) on the frozen model. The comments say
# what to change for 16 and for 64 machines.

run:
  name: sdxl
  folder: runs/sdxl
  seed: 10

launch:
  ranks: 1                    # one for each machine, or for each processor socket
  threadsPerRank: 8           # the cores of a rank

data:
  source: pictures
  resolution: 128             # latents along a side: 128 for 1024 pixels, 64 for 512
  classes: 1

network:
  savesMemory: true           # false is faster, and needs about three times the memory

# On processors without AVX512-BF16, the networks compute in float32.
precision:
  teacher: bfloat16
  student: bfloat16
  critic: bfloat16

teacher:
  weights: stable-diffusion-xl-base-1.0

# The published settings, with smaller batches, fewer updates, and adapters for the critic too. The original has batches
# of 128 and 3,800 student updates. It trains all weights at a learning rate of 5e-7, or adapters of the student at
# 5e-5. Its critic does not know the student's sampling step, as with distil.recipe paper.
distil:
  loraRank: 32                # 64 and loraAlpha 8 in the paper, which need 5 GB more
  loraAlpha: 4                # loraRank 0 trains all weights; then use learning rates of 5e-7, and 45 GiB on each of 64 machines
  studentUpdates: 2000        # 16 and 64 machines: 3800
  ratio: 5
  batch: 8                    # 16 machines: 64; 64 machines: 128
  microbatches: 8             # at least one for each rank
  studentSigmas: [14.614641, 4.081729, 1.612886, 0.693205]    # timesteps 999, 749, 499 and 249
  teacherGuidance: 8
  minIndex: 20
  maxIndex: 980
  studentLearningRate: 5e-5
  criticLearningRate: 5e-5
  beta1: 0.9
  warmupUpdates: 100
  decayFraction: 0
  ganWeight: 5e-3
  criticGanWeight: 1e-2
  headGroups: 32
  emaDecay: 0.99
  checkpointEverySteps: 500

# Teacher and student draw some captions of the data side by side, in report.html. There are at most 8 pictures.
evaluate:
  images: 4
  batch: 1
  teacherHeunSteps: 10
  teacherGuidance: 5
