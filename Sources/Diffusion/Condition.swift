/// What a denoiser knows about a batch, besides the noise levels. Each list has one entry for each image.
///
/// Code that only passes a condition on does not look inside. For a new kind of knowledge, add a property here, and a
/// layer to the networks that read it.
package struct Condition: Sendable, Equatable {
    /// The class of each image, counted from 0; nil if it is not known.
    package let labels: [Int?]
    /// The numbers of each image, such as an energy, a class number, a map or tokens: flat arrays, side by side; empty if they
    /// are not known. They enter a network as they are, and its configuration has their sizes.
    package let numbers: [[Float]]
    /// The caption of each image; empty if there are no captions.
    package let captions: [String]
    /// The captions as pretrained text encoders encode them; nil if no network reads these states.
    package let texts: [EncodedText?]

    /// Numbers `[images, classes]` that enter in place of the labels' one-hot vectors. An export traces a network with them.
    package var labelVectors: [Float]?

    /// Describes images with these classes. If a list is left out, nothing of its kind is known.
    ///
    /// Traps: if the lists have different lengths.
    package init(
        labels: [Int?], numbers: [[Float]]? = nil, captions: [String]? = nil, texts: [EncodedText?]? = nil
    ) {
        let numbers = numbers ?? labels.map { _ in [] }
        let captions = captions ?? labels.map { _ in "" }
        let texts = texts ?? labels.map { _ in nil }
        precondition(
            labels.count == numbers.count && labels.count == captions.count && labels.count == texts.count,
            "Condition: \(labels.count) labels, \(numbers.count) x numbers, \(captions.count) captions, "
                + "\(texts.count) texts")
        (self.labels, self.numbers, self.captions, self.texts) = (labels, numbers, captions, texts)
    }

    /// Images of which only the captions are known.
    package init(captions: [String]) {
        self.init(labels: captions.map { _ in nil }, captions: captions)
    }

    /// Images of which only the encoded texts are known.
    package init(texts: [EncodedText]) {
        self.init(labels: texts.map { _ in nil }, texts: texts)
    }

    package var count: Int { labels.count }

    /// True if more than the class is known of any image. Then not every combination occurs in the data.
    package var hasDetails: Bool {
        numbers.contains { !$0.isEmpty } || captions.contains { !$0.isEmpty } || texts.contains { $0?.known != nil }
    }

    /// The same images with nothing known about them. Guidance compares with these.
    package var nothing: Condition { leavingOut { _ in true } }

    /// The class of each image.
    ///
    /// Traps: if one is not known.
    package var knownLabels: [Int] {
        labels.map { label in
            guard let label else { preconditionFailure("Condition: an image without a label") }
            return label
        }
    }

    /// The entries of a range of images.
    package subscript(range: Range<Int>) -> Condition {
        Condition(
            labels: Array(labels[range]), numbers: Array(numbers[range]), captions: Array(captions[range]),
            texts: Array(texts[range]))
    }

    /// Forgets all that is known about some images, chosen by their place in the batch.
    package func leavingOut(_ isLeftOut: (Int) -> Bool) -> Condition {
        let kept = labels.indices.map { !isLeftOut($0) }
        return Condition(
            labels: zip(labels, kept).map { $1 ? $0 : nil }, numbers: zip(numbers, kept).map { $1 ? $0 : [] },
            captions: zip(captions, kept).map { $1 ? $0 : "" }, texts: zip(texts, kept).map { $1 ? $0 : $0?.forgotten })
    }
}

/// A text as pretrained encoders encode it, for networks that read this form. Copies share their memory.
package struct EncodedText: Sendable, Equatable {
    /// The part of one text that a network reads.
    package struct States: Sendable, Equatable {
        /// One state for each token, `[T, K]`, token by token.
        package let tokens: [Float]
        /// What the network reads of the whole text: a pooled state, the number of tokens, or a class. It may be empty.
        package let pooled: [Float]

        package init(tokens: [Float], pooled: [Float] = []) { (self.tokens, self.pooled) = (tokens, pooled) }
    }

    /// Nil if the text is not known.
    package let known: States?
    /// The states that stand for no text: in SD v1.5 those of an empty text, in SDXL zeros.
    package let nothing: States
    /// Numbers that the network reads both with and without a text. SDXL reads six sizes in pixels: height and width of
    /// the original, top and left of the part that is shown, height and width of the result.
    package let sizes: [Float]

    package init(_ known: States?, nothing: States, sizes: [Float] = []) {
        (self.known, self.nothing, self.sizes) = (known, nothing, sizes)
    }

    /// The states that a network reads.
    package var states: States { known ?? nothing }
    /// The same with the text forgotten.
    package var forgotten: EncodedText { EncodedText(nil, nothing: nothing, sizes: sizes) }
}
