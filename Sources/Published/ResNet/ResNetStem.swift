import DMDTensors

/// The first layer of the ``ResNet18`` for pictures whose gradient is wanted, as a product of their windows with a matrix. oneDNN
/// is slow at a gradient with three channels.
///
/// It can see a picture at twice its size. Linear interpolation and then 7 x 7 pixels at a stride of 2 are together 5 x 5 pixels at
/// a stride of 1, which is half the work.
struct ResNetStem {
    private let kernel: Int, stride: Int
    /// `[64, kernel · kernel · 3]` and `[64]`.
    private let weight: Variable, bias: Variable

    /// The pixels that it reads beyond each edge of a picture.
    var margin: Int { kernel / 2 }

    init(_ network: ResNet18, enlarges: Bool) {
        let (kernel, zoom, (weights, bias)) = (enlarges ? 5 : 7, Float(enlarges ? 2 : 1), network.stemWeights)
        /// The share of a pixel of the window in each of the seven that the ResNet reads along an axis.
        let shares = (0..<kernel).map { pixel in
            (-3...3).map { max(0, 1 - abs((Float($0) + 0.5) / zoom - 0.5 - Float(pixel - kernel / 2))) }
        }
        var matrix: [Float] = []
        for output in 0..<bias.count {
            for (rows, columns) in shares.flatMap({ rows in shares.map { (rows, $0) } }) {
                for first in (0..<3).map({ 49 * (3 * output + $0) }) {
                    matrix.append((0..<49).reduce(0) { $0 + rows[$1 / 7] * columns[$1 % 7] * weights[first + $1] })
                }
            }
        }
        (self.kernel, stride, self.bias) = (kernel, enlarges ? 1 : 2, Variable(bias))
        weight = Variable(Tensor(matrix, Shape(bias.count, 3 * kernel * kernel)))
    }

    /// A side of the result, for one of a picture without its margins.
    func resultSide(_ side: Int) -> Int { (side + 2 * stride - 1) / (2 * stride) }

    /// Shapes: pictures `[N, H + 2 margin, W + 2 margin, 3]`, result `[N, resultSide(H), resultSide(W), 64]`.
    func callAsFunction(_ pictures: Variable) -> Variable {
        let (count, height, width) = (pictures.shape[0], pictures.shape[1], pictures.shape[2])
        let (rows, columns, length) = ((height - kernel) / stride + 1, (width - kernel) / stride + 1, 3 * kernel)
        /// A line is a row of a window.
        @inline(always)
        func forEachLine(_ body: (_ inPictures: Int, _ inWindows: Int) -> Void) {
            for row in 0..<count * rows {
                let top = row / rows * height + row % rows * stride
                for column in 0..<columns {
                    for line in 0..<kernel {
                        body(
                            3 * ((top + line) * width + column * stride),
                            ((row * columns + column) * kernel + line) * length)
                    }
                }
            }
        }
        let values = Tensor(uninitialized: Shape(count * rows * columns, kernel * length))
        let (source, target) = (pictures.value.pointer, values.pointer)
        forEachLine { (target + $1).update(from: source + $0, count: length) }
        let windows = result(of: [pictures], values) { gradient in
            let sums = Tensor(repeating: 0, pictures.shape)
            withExtendedLifetime(gradient) {
                let (source, target) = (gradient.pointer, sums.pointer)
                forEachLine { to, from in for place in 0..<length { target[to &+ place] += source[from &+ place] } }
            }
            pictures.slot?.add(sums)
        }
        return maxPooled(
            reshape(linear(windows, weight: weight, bias: bias), Shape(count, rows, columns, bias.shape[0])))
    }
}
