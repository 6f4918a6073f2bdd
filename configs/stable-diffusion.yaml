# Distils Stable Diffusion v1.5, or a model of its kind, into a student that draws in four steps. The model is a folder that
# diffusers wrote. The pictures are in a folder of your own, and nothing leaves your machines.
#
#     dmd2 run stable-diffusion --set teacher.weights=sd15 --set data.source=pictures
#     dmd2 checkpoint export runs/stable-diffusion --role student --output my-student
#
# This file is for one machine. Student and critic are small adapters (LoRA) on the frozen model, so that 24 GiB are enough.
# The comments say what to change for 16 and for 64 machines.

run:
  name: stable-diffusion
  folder: runs/stable-diffusion
  seed: 10

launch:
  ranks: 1                    # one for each machine, or for each processor socket
  threadsPerRank: 8           # the cores of a rank

# A folder of pictures with metadata.jsonl, tar files of pictures and texts, or a text file with a prompt on each line. With
# prompts alone, also set distil.ganWeight to 0.
data:
  source: pictures
  resolution: 64              # latents along a side: 64 for 512 pixels, 32 for 256
  classes: 1

network:
  savesMemory: false          # true needs much less memory, and about 1.5 times the time

# On processors without AVX512-BF16, the networks compute in float32.
precision:
  teacher: bfloat16
  student: bfloat16
  critic: bfloat16

teacher:
  weights: sd15

# The published configuration trains all weights with a learning rate of 1e-5, batches of 2048 and 10 critic updates for each
# student update. Small machines need small batches and adapters.
distil:
  loraRank: 64                # 0 = train all weights; then use learning rates of 1e-5, and ask dmd2 plan for the memory
  loraAlpha: 8
  studentUpdates: 2000        # 16 machines: 4000
  ratio: 5
  batch: 8                    # 16 machines: 64; 64 machines: 128
  microbatches: 8             # at least one for each rank
  studentSigmas: [14.614641, 4.081729, 1.612886, 0.693205]    # timesteps 999, 749, 499 and 249; for one step only the first
  teacherGuidance: 1.75
  minIndex: 20
  maxIndex: 980
  studentLearningRate: 5e-5
  criticLearningRate: 5e-5
  beta1: 0.9
  warmupUpdates: 100
  decayFraction: 0
  ganWeight: 1e-3
  criticGanWeight: 1e-2
  headGroups: 32
  emaDecay: 0.99
  checkpointEverySteps: 500

# Teacher and student draw some captions of the data side by side, in report.html. There are at most 8 pictures.
evaluate:
  images: 4
  batch: 1
  teacherHeunSteps: 10
  teacherGuidance: 7.5
