import DMDDiffusion
import DMDTensors
import Testing

@Suite
struct DistillationDrawsTests {
    @Test("The draws of a batch are those of its microbatches, in order")
    func microbatches() {
        let batch = TinyNetworks.draws(samples: 16..<24)
        let parts = [TinyNetworks.draws(samples: 16..<20), TinyNetworks.draws(samples: 20..<24)]
        #expect(batch.student.noises[0].elements == parts.flatMap { $0.student.noises[0].elements })
        #expect(batch.condition.labels == parts.flatMap(\.condition.labels))
        for draw in [\DistillationDraws.matching, \.studentGAN, \.critic, \.realGAN, \.fakeGAN] {
            #expect(batch[keyPath: draw]?.indices == parts.flatMap { $0[keyPath: draw]?.indices ?? [] })
            #expect(batch[keyPath: draw]?.noise.elements == parts.flatMap { $0[keyPath: draw]?.noise.elements ?? [] })
        }
    }

    @Test("A step's kind decides what is drawn, and changes nothing that is drawn in both")
    func kinds() {
        let both = TinyNetworks.draws(samples: 0..<4)
        let criticOnly = TinyNetworks.draws(samples: 0..<4, updatesStudent: false)
        #expect(both.matching != nil && both.studentGAN != nil)
        #expect(criticOnly.matching == nil && criticOnly.studentGAN == nil)
        #expect(criticOnly.student.noises.map(\.elements) == both.student.noises.map(\.elements))
        #expect(criticOnly.critic?.indices == both.critic?.indices)
        #expect(criticOnly.fakeGAN?.noise.elements == both.fakeGAN?.noise.elements)
    }

    @Test("Every draw of a step has its own random stream")
    func independence() {
        let draws = TinyNetworks.draws(samples: 0..<4)
        let noises =
            draws.student.noises
            + [draws.critic, draws.matching, draws.studentGAN, draws.realGAN, draws.fakeGAN].compactMap { $0?.noise }
        #expect(noises.count == 6)
        #expect(Set(noises.map(\.elements)).count == noises.count)
    }

    @Test("The critic learns at all levels at which it is compared with the teacher, and at no others")
    func ranges() {
        let configuration = DistillationConfiguration()
        let levels = configuration.minIndex...configuration.maxIndex
        let draws = TinyNetworks.draws(samples: 0..<4096)
        for indices in [draws.matching?.indices ?? [], draws.critic?.indices ?? []] {
            #expect(indices.allSatisfy(levels.contains))
            // 4,096 draws miss the outer 10 of 781 levels with probability 1e-23.
            #expect(indices.contains { $0 < levels.lowerBound + 10 })
            #expect(indices.contains { $0 > levels.upperBound - 10 })
        }
    }

    @Test("A shift moves the levels as it moves those of a flow schedule, and keeps them within their bounds")
    func shift() {
        var configuration = DistillationConfiguration()
        configuration.levelShift = 3
        // 3 s / (1 + 2 s) of 0.1, 0.4 and 0.9 is 0.25, 2/3 and 0.9643.
        #expect([0.1, 0.4, 0.9].map { configuration.shiftedIndex(in: 0...999, at: $0) } == [250, 666, 964])
        #expect([0, Float(1).nextDown].map { configuration.shiftedIndex(in: 20...800, at: $0) } == [20, 800])
    }

    @Test("The student has to draw any label, but only numbers that occur in the data")
    func conditions() {
        let labelled = TinyNetworks.draws(samples: 0..<64)
        #expect(labelled.condition != labelled.realCondition)
        let measured = TinyNetworks.draws(samples: 0..<64) { [Float($0)] }
        #expect(measured.condition == measured.realCondition && measured.condition.hasDetails)
    }
}
