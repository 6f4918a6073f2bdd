run: {name: showers, folder: run}
launch: {ranks: 2, threadsPerRank: 1}
coordinator: {windowSteps: 2}
data: {source: showers.h5, values: showers, conditions: [incident_energies], transform: quantiles, calorimeter: calorimeter.xml}
network: {type: mlp, conditional: false, channels: 8, channelMultipliers: [1], channelMultiplierEmbedding: 1, blocks: 1, attentionResolutions: []}
teacher: {steps: 200, batch: 32, microbatches: 2, learningRate: 1e-2, warmupSteps: 10, emaHalfLifeImages: 200}
distil:
  studentUpdates: 24
  ratio: 1
  batch: 32
  microbatches: 2
  studentSigmas: [2.5]
  studentLearningRate: 4e-4
  criticLearningRate: 4e-4
  warmupUpdates: 2
  regressionWeight: 1
  pairs: 64
  pairHeunSteps: 4
  ganWeight: 0
  criticGanWeight: 0
  emaDecay: 0.5
  checkpointEverySteps: 2
evaluate: {images: 60, teacherHeunSteps: 4, batch: 30}
