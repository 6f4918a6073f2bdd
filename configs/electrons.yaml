# Showers of electrons in a calorimeter with 6,480 cells. The student simulates a shower in one network call.
#
#     dmd2 run electrons
#     dmd2 sample runs/electrons --images 10000 --output electrons.h5
#
# The run simulates 30,000 showers by textbook formulas, in the layout of the CaloChallenge's second data set. For
# its files, or your own in this layout, the configuration geant4 makes a far better student.

run:
  name: electrons
  folder: runs/electrons
  seed: 1

launch:
  ranks: 2
  threadsPerRank: 1

data:
  source: showers             # built in; or the path of an HDF5 file; a * in its name stands for any characters
  values: showers             # the array of that file with the energies: a row for each shower, a column for each cell
  conditions: [incident_energies]   # the energy of each particle
  transform: sharesByEnergy   # the networks learn how layers and cells share the energy, normalised at each energy
  calorimeter: electrons      # 45 layers of 16 angles and 9 radii; or the path of a binning file of the CaloChallenge

# Linear layers, with 5.2 million weights. With more channels, the cells can depend on each other in more ways.
network:
  type: mlp
  conditional: false
  channels: 128
  channelMultipliers: [1]
  channelMultiplierEmbedding: 1
  blocks: 1
  attentionResolutions: []

# The teacher learns to remove noise. More steps still make it better.
teacher:
  steps: 5000
  batch: 128
  microbatches: 2
  learningRate: 1e-3
  warmupSteps: 200
  decayFraction: 0.5          # the learning rate falls to zero over the second half
  emaHalfLifeImages: 60000
  checkpointEverySteps: 1000

# The teacher makes 20,000 showers from noise. They tell the student which shower belongs to which noise. The student
# also learns to match the teacher's distribution.
distil:
  studentUpdates: 2000
  ratio: 1                    # critic updates for each student update
  batch: 128
  microbatches: 2
  studentSigmas: [2.5]        # amount of noise that the student starts from
  regressionWeight: 40        # how much those 20,000 showers count
  pairs: 20000
  minIndex: 150               # noise levels at which teacher and critic are compared, from 0 to 999
  maxIndex: 700
  studentLearningRate: 1e-3
  criticLearningRate: 2e-4
  beta1: 0.9                  # momentum; it helps because the student learns mostly from the pairs
  beta2: 0.99
  warmupUpdates: 50
  decayFraction: 0.5
  ganWeight: 0
  criticGanWeight: 0
  emaDecay: 0.99
  checkpointEverySteps: 500

# Can a classifier tell the student's showers from simulated ones?
evaluate:
  images: 5000
  batch: 500
