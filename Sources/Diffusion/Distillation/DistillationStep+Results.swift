package import DMDTensors

extension DistillationStep {
    /// The measurements of a student update. Norms and means are of this microbatch.
    package struct StudentResult {
        /// The images that distribution matching has compared, each `[N, H, W, C]`.
        package struct Matching {
            /// The loss without its weight.
            package let loss: Float
            /// The denoised images of teacher and critic, and the direction g.
            package let teacherDenoised: Tensor, criticDenoised: Tensor, direction: Tensor
        }

        /// The student's images `[N, H, W, C]`, for the critic's turn.
        package let images: Tensor
        /// Nil without distribution matching.
        package let matching: Matching?
        /// mean softplus(-logit) of the student's images, without its weight; nil without the GAN term.
        package let adversarialLoss: Float?
        /// `gradientNorm` of each loss, before a share has weighed it.
        package let norms: [StudentLoss: Float]
        /// dL/dx at the images.
        package let imageGradient: Tensor
        /// Numbers that show the health of the training.
        package let observation: StudentObservation
    }

    /// The measurements of a critic update.
    package struct CriticResult {
        /// The weighted denoising loss; nil if the critic denoises nothing.
        package let denoisingLoss: Float?
        /// softplus(logit of generated) + softplus(-logit of real), means, without their weight; nil without a head.
        package let adversarialLoss: Float?
        /// The mean logits of real and of generated images; their distance says how well the head tells them apart.
        package let realLogit: Float?, generatedLogit: Float?
        /// The elements of the critic on which the logits depend, if its weights have an observer.
        package var discriminatorWeights: RangeSet<Int>?
    }
}
