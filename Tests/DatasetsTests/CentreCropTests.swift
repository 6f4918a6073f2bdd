import DMDDatasets
import DMDFiles
import Testing

struct CentreCropTests {
    /// The grey levels, 0...255, of a grey picture that was scaled; checks that the three channels are equal.
    private func scaled(_ samples: [UInt8], height: Int, width: Int, side: Int) -> [Float] {
        let picture = Picture(Raster(width: width, height: height, channels: 1, samples: samples))
        let values = CentreCrop.scaled(picture, to: .init(pictureSide: side, channels: 3), levels: PictureLevels())
        #expect(values.count == side * side * 3)
        return stride(from: 0, to: values.count, by: 3).map { index in
            #expect(values[index] == values[index + 1] && values[index] == values[index + 2])
            return (values[index] + 1) * 127.5
        }
    }

    /// The results are exact but for the rounding of values near 1 to Float, which is 127.5 · 2^-24 in grey levels.
    private func isClose(_ values: [Float], _ expected: [Float]) -> Bool {
        values.count == expected.count && zip(values, expected).allSatisfy { abs($0 - $1) < 1e-4 }
    }

    @Test("A constant picture stays constant at every size", arguments: [1, 2, 5, 7, 8, 16, 33])
    func constant(side: Int) {
        let colour: [UInt8] = [0, 51, 255]
        let picture = Raster(width: 9, height: 7, channels: 3, samples: (0..<7 * 9).flatMap { _ in colour })
        let values = CentreCrop.scaled(
            Picture(picture), to: .init(pictureSide: side, channels: 3), levels: PictureLevels())
        #expect(values == (0..<side * side).flatMap { _ in [-1, -0.6, 1] as [Float] })
    }

    @Test("At its own size a picture keeps its samples, and what is beside the centred square is cut off")
    func crop() {
        // Of five columns, the second and third stay.
        let wide: [UInt8] = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
        #expect(isClose(scaled(wide, height: 2, width: 5, side: 2), [2, 3, 7, 8]))
        // Of five rows, too.
        #expect(isClose(scaled(wide, height: 5, width: 2, side: 2), [3, 4, 5, 6]))
    }

    @Test("An oblong picture keeps as much as has its proportions")
    func oblong() {
        let picture = Picture(Raster(width: 6, height: 2, channels: 1, samples: (0..<12).map { 10 * $0 }))
        func levels(height: Int, width: Int) -> [Float] {
            CentreCrop.scaled(
                picture, to: .init(pictureSide: height, width: width, channels: 1), levels: PictureLevels()
            )
            .map { ($0 + 1) * 127.5 }
        }
        #expect(isClose(levels(height: 2, width: 4), [10, 20, 30, 40, 70, 80, 90, 100]))
        #expect(isClose(levels(height: 1, width: 3), [35, 55, 75]))
        #expect(isClose(levels(height: 2, width: 1), [20, 80]))
    }

    @Test("A pixel of a smaller picture is the mean over its area, with half of a pixel at its border")
    func halfCovered() {
        // Three pixels become two, in both directions: (a + b / 2) / 1.5 and (b / 2 + c) / 1.5.
        let ramp: [UInt8] = [0, 60, 120, 0, 60, 120, 0, 60, 120]
        #expect(isClose(scaled(ramp, height: 3, width: 3, side: 2), [20, 100, 20, 100]))
        let dot: [UInt8] = [0, 0, 0, 0, 225, 0, 0, 0, 0]
        #expect(isClose(scaled(dot, height: 3, width: 3, side: 2), [25, 25, 25, 25]))
        #expect(isClose(scaled(dot, height: 3, width: 3, side: 1), [25]))
    }

    @Test("A ramp stays a ramp when it grows, and is constant beyond the outer centres")
    func growing() {
        // Centres of six new pixels lie at -1/4, 1/4, 3/4 … of the old.
        let ramp: [UInt8] = [0, 40, 80, 0, 40, 80, 0, 40, 80]
        let row: [Float] = [0, 10, 30, 50, 70, 80]
        #expect(isClose(scaled(ramp, height: 3, width: 3, side: 6), (0..<6).flatMap { _ in row }))
        let steps: [UInt8] = [0, 0, 0, 40, 40, 40, 80, 80, 80]
        #expect(isClose(scaled(steps, height: 3, width: 3, side: 6), row.flatMap { Array(repeating: $0, count: 6) }))
        // From two to three, the middle lies between the two.
        #expect(isClose(scaled([0, 90, 0, 90], height: 2, width: 2, side: 3), [0, 45, 90, 0, 45, 90, 0, 45, 90]))
    }
}
