# Showers from Geant4 in a calorimeter with 6,480 cells. The student simulates a shower in one call of a small transformer.
#
#     dmd2 run geant4 --set data.source=showers.h5
#     dmd2 sample runs/geant4 --images 10000 --output student.h5
#     dmd2 checkpoint export runs/geant4 --role student --output electrons.c
#
# The file has the layout of the CaloChallenge's second data set, in MeV. 10,000 showers are enough.

run:
  name: geant4
  folder: runs/geant4
  seed: 1

launch:
  ranks: 2
  threadsPerRank: 1

data:
  source: showers.h5          # a * in the name stands for any characters
  values: showers             # a row for each shower, a column for each cell
  conditions: [incident_energies]
  transform: quantiles        # total, layers and cells become normal numbers, by their ranks
  calorimeter: electrons      # 45 layers of 16 angles and 9 radii; or the path of a binning file of the CaloChallenge
  periodicAxis: 2             # the angle

network:
  type: dit
  conditional: false
  patch: [1, 16, 9]           # layers, angles, radii: a token for each layer
  channels: 64
  channelMultipliers: [1]
  channelMultiplierEmbedding: 1
  blocks: 3
  attentionResolutions: []

teacher:
  steps: 4000
  batch: 64
  microbatches: 2
  learningRate: 2e-3
  warmupSteps: 100
  decayFraction: 0.6          # the learning rate falls to zero over the last 60%
  logSigmaMean: -0.2
  logSigmaDeviation: 1.3
  emaHalfLifeImages: 10000
  sampler: trigFlow
  checkpointEverySteps: 1000

distil:
  studentUpdates: 750
  ratio: 1                    # critic updates for each student update
  batch: 64
  microbatches: 2
  studentSigmas: [2.5]        # noise level that the student starts from
  regressionWeight: 40
  pairs: 6000
  pairHeunSteps: 4
  minIndex: 200               # noise levels at which teacher and critic are compared, from 0 to 999
  maxIndex: 500
  studentLearningRate: 2e-3
  criticLearningRate: 2e-4
  beta1: 0.9
  beta2: 0.99
  warmupUpdates: 50
  decayFraction: 0.7
  ganWeight: 0
  criticGanWeight: 0
  emaDecay: 0.98
  checkpointEverySteps: 250

evaluate:
  images: 5000
  teacherHeunSteps: 4
  batch: 100
