run: {name: sd3-adapters, folder: run}
launch: {ranks: 1, threadsPerRank: 1}
coordinator: {windowSteps: 2}
data: {source: prompts.txt, resolution: 8, classes: 1}
teacher: {weights: tiny-sd3, sampler: ddim}
distil:
  loraRank: 2
  studentUpdates: 12
  ratio: 1
  batch: 2
  microbatches: 2
  studentSigmas: [1e9, 9, 3, 1]
  teacherGuidance: 4
  criticPull: 0.02
  ganWeight: 0
  criticGanWeight: 0
  studentLearningRate: 1e-4
  criticLearningRate: 1e-4
  beta1: 0.9
  warmupUpdates: 2
  emaDecay: 0.5
  checkpointEverySteps: 2
evaluate: {images: 1, batch: 1, teacherHeunSteps: 2}
