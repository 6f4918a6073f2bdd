# A table with an event in each row. The student makes a row in one network call.
#
#     dmd2 run table --set data.source=events.csv
#     dmd2 sample runs/table --examples 10000 --output samples.csv
#
# This takes about a minute on two cores. dmd2 run events.csv --minutes 10 fits the sizes to your data and your time.

run:
  name: table

data:
  source: events.csv          # or .tsv, .csv.gz, .npy, .npz, .h5; a * in the path stands for any characters
  conditions: []              # the columns that are given, such as [energy, particle]
  transform: table            # keeps gaps, classes and what always holds between columns, and hides single rows
  whitening: 1

network:
  type: mlp
  channels: 48
  channelMultipliers: [1]
  channelMultiplierEmbedding: 1
  blocks: 2
  attentionResolutions: []

teacher:
  steps: 4000
  batch: 512
  logSigmaMean: -0.71
  logSigmaDeviation: 1.4
  checkpointEverySteps: 2000

imitate:
  steps: 2000

distil:
  recipe: short
  studentUpdates: 1500
  batch: 512
  studentSigmas: [1]
  minIndex: 135
  maxIndex: 645
  checkpointEverySteps: 1000

evaluate:
  batch: 500
