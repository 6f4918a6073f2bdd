# The method for Stable Diffusion 3, tried on handwritten digits. A small teacher is trained by flow matching, and its student
# draws in four steps from pure noise. It learns by distribution matching alone.
#
#     dmd2 run flow

run:
  name: flow
  folder: runs/flow

launch:
  ranks: 2
  threadsPerRank: 1

network:
  prediction: flow
  noiseSchedule: flow offset=1          # the last level is pure noise

teacher:
  sampler: ddim                         # Euler's method

distil:
  studentUpdates: 300
  ratio: 1
  batch: 64
  studentSigmas: [1e9, 3, 1, 0.3333]    # t = 1, 0.75, 0.5 and 0.25
  minIndex: 20
  maxIndex: 980
  ganWeight: 0

evaluate:
  teacherHeunSteps: 28
