# A table with an event in each row. The student makes a row in one network call.
#
#     dmd2 run table --set data.source=events.csv
#     dmd2 sample runs/table --examples 10000 --output samples.csv
#
# To make the other columns for given ones, add --set 'data.conditions=[energy, particle]'.

run:
  name: table
  folder: runs/table
  seed: 1

launch:
  ranks: 2
  threadsPerRank: 1

data:
  source: events.csv          # or .tsv, .csv.gz, .npy, .npz, .h5; a * in the path stands for any characters
  values: ""                  # all columns that are no conditions; or a list, such as [px, py, pz]
  conditions: []

network:
  type: mlp
  conditional: false
  channels: 128
  channelMultipliers: [1]
  channelMultiplierEmbedding: 1
  blocks: 2
  attentionResolutions: []

teacher:
  steps: 6000
  batch: 256
  microbatches: 2
  learningRate: 3e-3
  warmupSteps: 100
  decayFraction: 0.6          # the learning rate falls to zero over the last 60%
  emaHalfLifeImages: 50000
  checkpointEverySteps: 2000

distil:
  studentUpdates: 3000
  ratio: 1                    # critic updates for each student update
  batch: 256
  microbatches: 2
  studentSigmas: [2.5]        # noise level that the student starts from
  regressionWeight: 40
  pairs: 50000
  minIndex: 150               # noise levels at which teacher and critic are compared, from 0 to 999
  maxIndex: 700
  studentLearningRate: 2e-3
  criticLearningRate: 2e-4
  beta1: 0.9
  beta2: 0.99
  warmupUpdates: 50
  decayFraction: 0.7
  ganWeight: 0
  criticGanWeight: 0
  emaDecay: 0.99
  checkpointEverySteps: 1000

evaluate:
  images: 5000
  batch: 500
