# Pictures from text: emoji from their names, such as "red apple". The teacher learns to draw 2,219 of them, together with a
# small text encoder. The student learns to need one network call.
#
#     scripts/draw-emoji runs/emoji-data        # draws the data with a font; takes half a minute
#     dmd2 run emoji
#     dmd2 sample runs/emoji --prompt "green heart" --output heart.png
#
# The teacher takes about an hour on two cores. The programs come with a teacher that this file made. To use it:
#
#     dmd2 run emoji --set teacher.weights=emoji-teacher

run:
  name: emoji
  folder: runs/emoji
  seed: 1

launch:
  ranks: 2
  threadsPerRank: 1

# The networks do not see pixels. An autoencoder turns a picture of 64x64 pixels into 8x8 latents of 32 numbers, and back.
data:
  source: runs/emoji-data
  autoencoder: taef2          # comes with the programs
  resolution: 8               # of the latents
  imageChannels: 32
  classes: 1

# 128 channels at 8x8 and 160 at 4x4. All blocks attend to the words. There are 7.3 million weights.
network:
  type: adm
  conditional: false          # there are captions, but no labels
  textChannels: 96            # width of the text encoder
  channels: 32
  channelMultipliers: [4, 5]
  channelMultiplierEmbedding: 8
  blocks: 1
  attentionResolutions: [4]

# On processors without AVX512-BF16, the networks compute in float32.
precision:
  teacher: bfloat16
  student: bfloat16
  critic: bfloat16

# The noise is stronger than in other configurations. Up to a noise level of 5, the network still sees which emoji it
# is. Only above this does it need the caption, and learn what it means.
teacher:
  steps: 12000
  batch: 32
  microbatches: 2
  learningRate: 1e-3
  warmupSteps: 200
  decayFraction: 0.4
  logSigmaMean: 0.6
  logSigmaDeviation: 1.5
  labelDropout: 0.1           # a tenth of the captions are left out, so that guidance works
  emaHalfLifeImages: 15000
  checkpointEverySteps: 1000

# The student draws in one call, from noise alone. Each caption has a single picture, so the teacher's first guess is good
# already. The student learns to make it sharp, and this takes minutes.
distil:
  studentUpdates: 150         # the student that comes with the programs had 300 updates
  ratio: 2                    # critic updates for each student update
  batch: 32
  microbatches: 2
  studentSigmas: [80]         # the strongest noise
  teacherGuidance: 1
  minIndex: 20
  maxIndex: 980
  studentLearningRate: 1e-4
  criticLearningRate: 2e-4
  beta1: 0
  warmupUpdates: 20
  decayFraction: 0.5
  ganWeight: 0.01
  criticGanWeight: 0.01
  headGroups: 8
  emaDecay: 0.98
  checkpointEverySteps: 200

# The networks draw captions. Is the result most similar to the caption's own picture? Half of the captions are new to
# them.
evaluate:
  images: 100
  teacherGuidance: 2
