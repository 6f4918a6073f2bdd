import DMDCommunication
import DMDConfiguration
import DMDCoordination
import DMDDiffusion
import DMDModels
import DMDTensors
import DMDTraining
import DMDTrainingTestSupport
import Testing

/// Returns the contribution of one microbatch to one update: the gradient, then the metrics.
private func contribution(
    _ stage: some TrainingStage, network: Int = 0, step: Int, _ kind: StepKind, microbatch: Int
) throws -> [Float] {
    let gradient = Tensor(repeating: 0, Shape(stage.networks[network].optimizer.weights.layout.elementCount))
    let metrics = try stage.accumulate(
        network: network, step: step, kind: kind, microbatch: microbatch, gradient: gradient)
    return gradient.elements + stage.networks[network].metricNames.map { metrics[$0] ?? .nan }
}

struct StageTests {
    @Test("The result of a teacher's microbatch depends only on step and microbatch")
    func teacher() throws { try expectPureFunction(TinyRun().teacherStage()) }

    @Test("The result of a classifier's microbatch depends only on step and microbatch")
    func classifier() throws { try expectPureFunction(TinyRun().classifierStage()) }

    @Test("A label that is left out does not reach the teacher's network, and the rest of the step stays the same")
    func labelDropout() throws {
        let stage = try moved(TinyRun { $0.teacher.labelDropout = 0.5 }.teacherStage())
        try expectPureFunction(stage)
        let plain = try moved(TinyRun().teacherStage())
        // One label in two is left out: of the eight of a step at least one.
        #expect(
            try (0..<stage.microbatches).contains {
                try contribution(stage, step: 3, .single, microbatch: $0)
                    != contribution(plain, step: 3, .single, microbatch: $0)
            })

        // With all labels but one in a million left out, the labels' layer has no gradient.
        let without = try moved(TinyRun { $0.teacher.labelDropout = 0.999_999 }.teacherStage())
        let layout = without.networks[0].optimizer.weights.layout
        let entry = try #require(layout.entries.first { $0.name == "model.map_label.weight" })
        let range = entry.offset..<entry.offset + entry.count
        #expect(try contribution(without, step: 3, .single, microbatch: 1)[range].allSatisfy { $0 == 0 })
        #expect(try contribution(plain, step: 3, .single, microbatch: 1)[range].contains { $0 != 0 })
    }

    /// The stage with weights away from zero, through which labels have an effect.
    private func moved(_ stage: TeacherStage) -> TeacherStage {
        let weights = stage.networks[0].optimizer.weights
        let stream = RandomStream(seed: 1, purpose: .evaluationNoise)
        weights.update { values in
            let noise = stream.normal(Shape(1, values.count), step: 0, firstSample: 0)
            for index in values.buffer.indices { values.buffer[index] += 0.05 * noise.buffer[index] }
        }
        return stage
    }

    private func expectPureFunction(_ stage: some TrainingStage) throws {
        let first = try contribution(stage, step: 3, .single, microbatch: 1)
        let otherMicrobatch = try contribution(stage, step: 3, .single, microbatch: 2)
        let otherStep = try contribution(stage, step: 4, .single, microbatch: 1)
        stage.endStep()
        #expect(try contribution(stage, step: 3, .single, microbatch: 1) == first)
        #expect(first != otherMicrobatch)
        #expect(first != otherStep)
        #expect(first.allSatisfy(\.isFinite) && first.contains { $0 != 0 })
    }

    @Test("The result of a distillation's microbatch depends only on step, kind and microbatch")
    func distillation() throws {
        let stage = try TinyRun().distillationStage()
        func turn(step: Int, microbatch: Int) throws -> [[Float]] {
            let kind = StepKind.criticAndStudent
            return try stage.updates(of: kind).map {
                try contribution(stage, network: $0, step: step, kind, microbatch: microbatch)
            }
        }
        func criticOnly(step: Int, microbatch: Int) throws -> [Float] {
            try contribution(stage, network: 1, step: step, .criticOnly, microbatch: microbatch)
        }

        let both = try turn(step: 2, microbatch: 1)
        _ = try turn(step: 2, microbatch: 3)
        stage.endStep()
        let alone = try criticOnly(step: 3, microbatch: 1)
        stage.endStep()
        _ = try criticOnly(step: 5, microbatch: 0)
        stage.endStep()

        #expect(try turn(step: 2, microbatch: 1) == both)
        stage.endStep()
        #expect(try criticOnly(step: 3, microbatch: 1) == alone)
        #expect(both.count == 2 && both.joined().allSatisfy(\.isFinite))
    }

    @Test("Student and critic have the same decay of the learning rate", arguments: [0.5, 0])
    func decay(fraction: Double) throws {
        let stage = try TinyRun {
            $0.distil.studentUpdates = 8
            $0.distil.decayFraction = fraction
        }.distillationStage()
        for network in stage.networks {
            let schedule = network.learningRate
            #expect(
                (schedule.rate(update: schedule.totalUpdates - 1) < schedule.peak) == (fraction > 0), "\(network.name)")
        }
    }

    @Test(
        "The mean gradient and metrics of several microbatches equal those of one large microbatch")
    func accumulation() throws {
        func stage(microbatches: Int) throws -> DistillationStage {
            try TinyRun { ($0.distil.batch, $0.distil.microbatches) = (16, microbatches) }.distillationStage()
        }
        let (whole, parts) = (try stage(microbatches: 1), try stage(microbatches: 8))
        let kind = StepKind.criticAndStudent
        for network in whole.updates(of: kind) {
            let large = try contribution(whole, network: network, step: 2, kind, microbatch: 0)
            var mean = [Double](repeating: 0, count: large.count)
            for microbatch in 0..<8 {
                for (index, value) in try contribution(parts, network: network, step: 2, kind, microbatch: microbatch)
                    .enumerated()
                {
                    mean[index] += Double(value) / 8
                }
            }
            // Sums of the same float32 terms in another order, through networks of a dozen layers.
            let largest = large.reduce(0) { max($0, abs($1)) }
            let worst = zip(large, mean).reduce(0) { max($0, abs(Double($1.0) - $1.1)) }
            #expect(worst <= 1e-5 * Double(largest), "network \(network): \(worst) of \(largest)")
        }
    }

    // The pool belongs to the whole process, so this runs in one of its own.
    @Test("After the second step no stage takes new memory")
    func steadyMemory() async {
        await #expect(processExitsWith: .success) {
            try expectSteadyPool(TinyRun().teacherStage(), [.single])
            try expectSteadyPool(TinyRun().distillationStage(), [.criticAndStudent, .criticOnly])
        }
    }
}

/// Computes every microbatch of some steps, with updates of the weights, and looks at the pool.
private func expectSteadyPool(_ stage: some TrainingStage, _ kinds: [StepKind]) throws {
    let gradients = stage.networks.map {
        Tensor(repeating: 0, Shape($0.optimizer.weights.layout.elementCount))
    }
    func run(_ step: Int, _ kind: StepKind) throws {
        for network in stage.updates(of: kind) {
            let gradient = gradients[network]
            for microbatch in 0..<stage.microbatches {
                gradient.buffer.update(repeating: 0)
                _ = try stage.accumulate(
                    network: network, step: step, kind: kind, microbatch: microbatch, gradient: gradient)
            }
            _ = stage.networks[network].optimizer.update(
                gradient: gradient.pointer, scale: 1, learningRate: 1e-4, averageKeep: 0.9)
        }
        stage.endStep()
    }
    for step in 0..<2 { for kind in kinds { try run(step, kind) } }
    let settled = StoragePool.allocatedByteCount
    for step in 2..<6 { for kind in kinds { try run(step, kind) } }
    #expect(StoragePool.allocatedByteCount == settled)
}

@Test("The critic moves its share of the way to the student after each update of a flow's several calls")
private func criticPull() throws {
    func weights(_ recipe: DistillationConfiguration.Recipe) throws -> (student: [Float], critic: [Float]) {
        let stage = try TinyRun {
            ($0.network.prediction, $0.network.noiseSchedule) = (.flow, Prediction.flow.usualSchedule)
            ($0.distil.recipe, $0.distil.studentSigmas) = (recipe, [3, 1])
            ($0.distil.studentLearningRate, $0.distil.criticLearningRate) = (0.1, 0)
        }.distillationStage()
        _ = try StageSteps(stage, RunConfiguration(name: "test"), SelfCommunicator()).take(0, .criticAndStudent)
        return (
            stage.networks[0].optimizer.weights.values.elements, stage.networks[1].optimizer.weights.values.elements
        )
    }
    let (still, pulled) = (try weights(.short), try weights(.plain))
    let count = still.student.count
    // Rounding of weights of up to 4.
    #expect(
        (0..<count).allSatisfy {
            abs(pulled.critic[$0] - (0.98 * still.critic[$0] + 0.02 * still.student[$0])) < 1e-6
        })
    #expect(pulled.critic[count...] == still.critic[count...], "the head stays")
}
