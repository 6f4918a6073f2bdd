# Showers from Geant4 in a calorimeter with 6,480 cells. The student simulates a shower in one call of a small convolutional
# network. These are the settings of `dmd2 run showers.h5 --minutes 10` on two cores; the step counts depend on the machine.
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
  transform: quantiles        # total, layers and cells become normally distributed, through their quantiles
  calorimeter: electrons      # 45 layers of 16 angles and 9 radii; or the path of a binning file of the CaloChallenge

network:
  type: rings
  conditional: false
  channels: 32
  channelMultipliers: [1]
  channelMultiplierEmbedding: 2
  blocks: 4
  attentionResolutions: []

teacher:
  steps: 6000
  batch: 16
  logSigmaMean: -0.6
  logSigmaDeviation: 1.0
  checkpointEverySteps: 2500

imitate:
  steps: 800

distil:
  recipe: short
  studentUpdates: 9600
  batch: 16
  studentSigmas: [2.5]        # noise level that the student starts from
  minIndex: 210               # noise levels at which teacher and critic are compared, from 0 to 999
  maxIndex: 475
  matchedFraction: 0.25       # teacher and critic denoise one shower in four
  studentLearningRate: 6e-4
  decayFraction: 0.95
  ganShare: 18                # the discriminator on each layer's observables is the strongest loss
  criticGanWeight: 1
  checkpointEverySteps: 750

evaluate:
  batch: 8
