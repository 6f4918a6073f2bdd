import DMDDevices

/// ReLU, and the maximum of 3 x 3 pixels around every second one, as at the start of a ResNet.
package struct MaxPooling: Sendable {
    private let samples: Int, height: Int, width: Int, channels: Int

    package init(samples: Int, height: Int, width: Int, channels: Int) {
        (self.samples, self.height, self.width, self.channels) = (samples, height, width, channels)
    }

    private var rows: Int { (height + 1) / 2 }
    private var columns: Int { (width + 1) / 2 }
    private var sizes: [Int] { [samples, height, width, channels] }
    package var resultSizes: [Int] { [samples, rows, columns, channels] }
    private var byteCount: Int { 4 * samples * (height * width + rows * columns) * channels }

    package func forward(_ x: UnsafePointer<Float>, into result: UnsafeMutablePointer<Float>) {
        kernel(.maxPooling, byteCount: byteCount) { memory in
            let taps = taps(of: memory.read(x, sizes))
            memory.write(taps.reduce(taps[0].constant(0)) { $0.maximum($1) }, to: result)
        } computed: {
            forEachWindow { place, taps, lanes in
                var largest = Lanes.zero
                for tap in taps.indices {
                    let value = Chunk.load(x + taps[tap], lanes)
                    largest = value.ifBelow(largest, largest, otherwise: value)
                }
                Chunk.store(largest, result + place, lanes)
            }
        }
    }

    /// Adds the gradient of each maximum `y` to that of the first pixel which reaches it.
    package func backward(
        _ x: UnsafePointer<Float>, _ y: UnsafePointer<Float>, gradient: UnsafePointer<Float>,
        addingTo result: UnsafeMutablePointer<Float>
    ) {
        kernel(.maxPoolingBackward, byteCount: 3 * byteCount) { memory in
            let largest = memory.read(y, resultSizes)
            var (sum, rest) = (memory.read(result, sizes), memory.read(gradient, resultSizes))
            for (tap, value) in taps(of: memory.read(x, sizes)).enumerated() {
                let own = value.ifBelow(largest.maximum(.leastNormalMagnitude), rest.constant(0), otherwise: rest)
                let spread = own.pad(
                    low: [0, tap / 3, tap % 3, 0], high: [0, 2 - tap / 3, 2 - tap % 3, 0], interior: [0, 1, 1, 0])
                (sum, rest) = (sum + spread.slice(1..<1 + height, axis: 1).slice(1..<1 + width, axis: 2), rest - own)
            }
            memory.write(sum, to: result)
        } computed: {
            forEachWindow { place, taps, lanes in
                let largest = Chunk.load(y + place, lanes).limited(to: Float.leastNormalMagnitude...Float.infinity)
                var rest = Chunk.load(gradient + place, lanes)
                for tap in taps.indices {
                    let own = Chunk.load(x + taps[tap], lanes).ifBelow(largest, .zero, otherwise: rest)
                    Chunk.store(Chunk.load(UnsafePointer(result + taps[tap]), lanes) + own, result + taps[tap], lanes)
                    rest = rest - own
                }
            }
        }
    }

    /// Calls `body` for each vector of the result, with the places that it reads. At an edge, some come twice.
    @inline(always)
    private func forEachWindow(_ body: (_ place: Int, _ taps: InlineArray<9, Int>, _ lanes: Int) -> Void) {
        ThreadPool.forEach(samples) { sample in
            for pixel in 0..<rows * columns {
                let (top, left) = (pixel / columns * 2 - 1, pixel % columns * 2 - 1)
                let taps = InlineArray<9, Int> { tap in
                    let row: Int = min(height - 1, max(0, top + tap / 3))
                    let column: Int = min(width - 1, max(0, left + tap % 3))
                    return ((sample * height + row) * width + column) * channels
                }
                let first = (sample * rows * columns + pixel) * channels
                Chunk.forEach(channels) { offset, lanes in
                    body(first + offset, InlineArray { taps[$0] &+ offset }, lanes)
                }
            }
        }
    }

    private func taps(of x: TracedMemory.Value) -> [TracedMemory.Value] {
        let padded = x.pad(low: [0, 1, 1, 0], high: [0, 1, 1, 0], interior: [0, 0, 0, 0])
        return (0..<9).map { tap in
            let (top, left) = tap.quotientAndRemainder(dividingBy: 3)
            return padded.slice(top..<top + height, axis: 1, stride: 2).slice(left..<left + width, axis: 2, stride: 2)
        }
    }
}
