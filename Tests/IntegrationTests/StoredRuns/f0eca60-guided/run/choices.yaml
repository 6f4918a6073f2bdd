# found 300 rows of 3 numbers
# chose the teacher's network of 68 weights (onnx), batches of 16 on 1 rank, and a student of 1 call
# imitate 8 steps in 0.0 s, distil 18 steps in 0.1 s, evaluate in 1.2 s

run:
  name: points  # name of the run
  folder: run  # your choice
  defaults: 6  # version of the defaults for omitted keys; a run keeps the version that it began with

launch:
  ranks: 1  # your choice

coordinator:
  windowSteps: 2  # your choice

data:
  source: points.npz  # digits, mixture2d, showers, or a path: a table (.csv, .tsv), arrays (.h5, .nc, .npy, .npz), an IDX file of images, images with captions or classes, or a text file of prompts
  conditions: [side]  # your choice
  transform: none  # how values are transformed for training: according to each column's type (auto), as the rows of a table with classes, gaps, times and relations between columns (table), standardised (linear), by their logarithm (log), or all by one scale from black to white (pixels). Showers can become energy fractions per layer (shares), the same standardised at each incident energy (sharesByEnergy), or normally distributed through the quantiles of total, layers and cells (quantiles). An ONNX teacher uses none

network:
  type: onnx  # network architecture: a U-Net (grid, adm, ddpmpp, ncsnpp) or transformer (dit) for images and arrays, an MLP for points and arrays (mlp), a convolutional network for showers in identical round layers (rings), or that of teacher.weights (onnx, stableDiffusion, unet2d, transformer2d)
  unconditional: [2]  # your choice
  sigmaData: 1.1  # the standard deviation of the data
  prediction: denoiser  # your choice
  noiseSchedule: karras  # schedule of the 1000 noise levels, optionally with parameters, as in flow shift=3. The schedules are EDM's karras (sigmaMin, sigmaMax, rho), stableDiffusion and ddpm (betaStart, betaEnd, steps), cosine (steps, offset), flow (shift, offset, deviation), and betas followed by their values. The parameter time says in which form an ONNX teacher takes the noise level

teacher:
  weights: model.onnx  # your choice
  batch: 256  # fitted to the cores, the memory and the minutes
  logSigmaMean: 0.075  # the middle of the noise levels that matter for these data
  logSigmaDeviation: 1.4  # 95% of the teacher's examples get such a noise level

imitate:
  steps: 8  # your choice
  teacherSteps: 20  # the student needs accurate samples to imitate
  reuse: 6  # accurate samples take long to draw
  distance: detail  # the student learns fine detail by imitation
  checkpointEverySteps: 19000  # fitted to the minutes, by a timing

distil:
  recipe: short  # set of defaults for the other keys: the standard ones (plain), those of the official DMD2 code (paper), or those for runs of thousands of updates (short)
  studentUpdates: 16  # your choice
  batch: 16  # your choice
  criticWarmupUpdates: 2  # your choice
  studentSigmas: [2.7]  # enough noise to hide the patterns that the student's start lacks
  teacherGuidance: 2.0  # your choice
  keepsGuidance: true  # real data are not guided
  minIndex: 183  # noise well below the standard deviation of the data
  maxIndex: 750  # noise well above their strongest pattern
  observableShare: 0.0  # summary statistics mislead beside a mask, guidance or a large teacher
  ganMaxIndex: 486  # the discriminator sees up to an eighth of the strongest noise
  keepsBest: false  # the student that is nearest to the data would be the least guided
  checkpointEverySteps: 2  # your choice

evaluate:
  images: 60  # your choice
  teacherHeunSteps: 20  # a few more for data that are not whitened
  teacherGuidance: 2.0  # the guidance that the student learns
  batch: 500  # fitted to the cores, the memory and the minutes
  student: average  # no best student is kept
  inLoopImages: 32  # your choice
