package import DMDCoordination
import DMDFiles
import Foundation

/// The verdicts of a run, and whether the distillation was worth it: `verdict` in `evaluation.json`.
package struct RunVerdicts: Encodable, Sendable {
    /// A way to make samples.
    package struct Generator: Encodable, Sendable {
        /// `student` or `teacher`.
        package let role: String
        package let networkCalls: Int
        package let verdict: Verdict
        /// As the student's challenger, if the examples are rows with numbers among their conditions.
        let duel: ConditionalDuel?
        /// On one rank. It stays out of `evaluation.json`, which is the same whenever a run is repeated.
        let secondsPerExample: Double

        package init(
            role: String, networkCalls: Int, verdict: Verdict, duel: ConditionalDuel? = nil, secondsPerExample: Double
        ) {
            (self.role, self.networkCalls, self.duel) = (role, networkCalls, duel)
            (self.verdict, self.secondsPerExample) = (verdict, secondsPerExample)
        }

        private enum CodingKeys: String, CodingKey { case role, verdict, networkCalls }

        /// The AUCs decide. Where they cannot, the duel does.
        fileprivate func isWorse(than student: Verdict) -> Bool {
            verdict.isWorse(than: student) || !student.isWorse(than: verdict) && duel?.challengerIsWorse == true
        }

        fileprivate func isBetter(than student: Verdict) -> Bool {
            student.isWorse(than: verdict) || !verdict.isWorse(than: student) && duel?.challengerIsBetter == true
        }
    }

    /// `otherData` is the verdict on real examples, which shows what chance alone gives.
    package var student: Verdict, teacher: Verdict, otherData: Verdict
    /// The real examples, and as many samples, from which the judges have learnt or by which they were tested.
    package let examples: Int
    /// Those of the student.
    package let copies: Copies?
    /// The student, and then the teacher with more and more calls. All are judged alike, on fewer examples.
    package let comparison: [Generator]
    /// The student's samples against those of a guided teacher, which real data cannot stand for.
    package let againstGuidedTeacher: Verdict?

    package init(
        student: Verdict, teacher: Verdict, otherData: Verdict, examples: Int, copies: Copies?,
        comparison: [Generator], againstGuidedTeacher: Verdict? = nil
    ) {
        (self.student, self.teacher, self.otherData, self.examples) = (student, teacher, otherData, examples)
        (self.copies, self.comparison, self.againstGuidedTeacher) = (copies, comparison, againstGuidedTeacher)
    }

    /// How many of the examples also serve for the `comparison`.
    package static func comparedCount(of count: Int) -> Int { min(count, max(150, count / 5)) }

    /// Adds what the tests of a kind of data have found.
    package mutating func add(differences: TeacherAndStudent<[String]>) {
        teacher = teacher.adding(differences: differences.teacher)
        student = student.adding(differences: differences.student)
    }
}

extension RunVerdicts {
    /// What the advice must know about a run.
    package struct Circumstances {
        let noun: ExampleNoun
        package var teacherIsGiven = false, hasCategories = false
        package var samplesAreGiven = false, dataAreSamples = false, isGuided = false

        package init(noun: ExampleNoun) { self.noun = noun }

        /// What a reader must know before the verdict.
        var caveats: [String] {
            [
                (
                    dataAreSamples,
                    "This run had no real data: wherever this report says data or real, it means samples of the teacher."
                ),
                (samplesAreGiven, "The verdict on the teacher is about the samples that you gave."),
                (
                    isGuided && !dataAreSamples,
                    "Guidance makes samples more typical than the data, and so less like them."
                ),
            ].filter(\.0).map(\.1)
        }
    }

    /// The student's differences from the data. Those that it may have inherited say so.
    var findings: [String] {
        student.differences.map { isInherited($0) ? $0 + "; the teacher has this fault too" : $0 }
    }

    /// True if the teacher has a finding that differs at most in its size.
    private func isInherited(_ finding: String) -> Bool {
        let size = #/ by [\d.,]+ standard deviations( of its samples)?|: its samples scatter .*|\d+% (?=too)/#
        func fault(_ text: String) -> String { text.replacing(size, with: "") }
        return teacher.differences.map(fault).contains(fault(finding))
    }

    package func highlights(_ run: Circumstances) -> [EvaluationResult.Highlight] {
        let (own, whole) = (comparison[0], comparison[comparison.count - 1])
        let ownTeacher = "the teacher with \(counted(whole.networkCalls, "call"))"
        return [
            .init(
                NumberText.share(student.auc),
                "AUC of the strongest classifier (0.5: like the data, 1: always told apart)"),
            .init(
                NumberText.share(teacher.auc),
                "the same for " + (run.samplesAreGiven ? "your samples of the teacher" : ownTeacher)),
            .init(
                NumberText.figure(whole.secondsPerExample / own.secondsPerExample) + "×",
                "as fast as " + (run.samplesAreGiven ? ownTeacher : "that teacher")),
        ]
    }

    ///                                      student   teacher   other data
    ///     AUC of the strongest classifier    0.683     0.671        0.507
    ///       network on raw numbers           0.590     0.581        0.507
    ///       boosted trees                    0.683     0.671        0.496
    ///     distance                           0.120     0.090        0.011
    ///     coverage                           0.951     0.955        0.968
    package func verdictSection(_ run: Circumstances) -> EvaluationResult.Section {
        let verdicts = [student, teacher, otherData]
        var table = [["", "student", "teacher", "other data"]]
        table.append(["AUC of the strongest classifier"] + verdicts.map { NumberText.share($0.auc) })
        for judge in student.judges.map(\.judge) {
            let opinions = verdicts.map { $0.judges.first { $0.judge == judge } }
            table.append(["  " + judge] + opinions.map { $0.map { NumberText.share($0.auc) } ?? "–" })
        }
        table.append(["distance"] + verdicts.map { NumberText.share($0.distance) })
        table.append(["coverage"] + verdicts.map { NumberText.share($0.coverage) })
        let guidance = againstGuidedTeacher.map {
            "Between the student and its guided teacher, the strongest classifier has an AUC of \(NumberText.share($0.auc)), "
                + "where 0.5 means that it finds no difference."
        }
        return .init(
            title: "Are the samples like the data?",
            sentences: run.caveats
                + [guidance, student.text(on: run.noun.plural), copies?.finding(on: "student")].compactMap(\.self),
            items: findings, table: table,
            note:
                "The classifiers had \(NumberText.count(examples)) real \(run.noun.plural) and as many samples, and were tested on some that "
                + "they were not trained on. The column \"other data\" compares real \(run.noun.plural) with each other: no generator can do "
                + "better, except by chance. A lower AUC and distance are better, and a higher coverage.",
            warnings: copies.map { $0.areSuspected ? [$0.finding(on: "student")] : [] } ?? [])
    }

    ///               network calls   ms a sample   AUC against the student's   distance   coverage
    ///     student               1        0.0120                                  0.120      0.951
    ///     teacher               1        0.0120                      +0.389     41.300      0.002
    package func worthSection(_ run: Circumstances) -> EvaluationResult.Section {
        let rows = comparison.map {
            [
                $0.role, NumberText.count($0.networkCalls), NumberText.figure(1000 * $0.secondsPerExample),
                $0.role == "student" ? "" : String(format: "%+.3f", $0.verdict.auc - comparison[0].verdict.auc),
                NumberText.share($0.verdict.distance),
                NumberText.share($0.verdict.coverage),
            ]
        }
        let count = Self.comparedCount(of: examples)
        return .init(
            title: "Was it worth it? (on \(NumberText.count(count)) \(run.noun.plural))",
            sentences: [worth(run)] + (advice(run).map { [$0] } ?? []),
            table: [["", "network calls", "ms a sample", "AUC against the student's", "distance", "coverage"]] + rows,
            note:
                "A plus means that classifiers tell the teacher from the data more easily than the student. Times are those of one rank."
        )
    }

    /// Names the fewest calls with which the teacher is as good as the student.
    func worth(_ run: Circumstances) -> String {
        let (own, teachers) = (comparison[0], comparison.dropFirst())
        let equal = teachers.first { !$0.isWorse(than: own.verdict) }
        let rival = equal ?? comparison[comparison.count - 1]
        let calls = counted(rival.networkCalls, "call")
        let ratio = NumberText.figure(rival.secondsPerExample / own.secondsPerExample)
        // Some classifiers need more examples than the comparison has.
        if rival.networkCalls == teachers.last?.networkCalls, !rival.isBetter(than: own.verdict),
            student.isWorse(than: teacher), !run.samplesAreGiven
        {
            return
                "With \(calls), the teacher takes \(ratio) times as long. By the larger test above, it is better than the student."
        }
        var measure = ""
        if own.verdict.isSaturated && rival.verdict.isSaturated {
            measure = " This goes by the distance, since classifiers tell both from the data nearly always."
        }
        if let duel = rival.duel, duel.challengerIsWorse || duel.challengerIsBetter {
            measure += String(
                format:
                    " Given the conditions, the teacher's samples are %.0f%% %@ the real values than the student's.",
                100 * abs(duel.excess),
                duel.excess > 0 ? "further from" : "nearer to")
        }
        guard equal != nil else {
            return "The student is nearer to the data than its teacher with \(calls), and \(ratio) times as fast."
                + measure
        }
        let isBetter = rival.isBetter(than: own.verdict)
        if !isBetter, let blindSpot = own.verdict.blindSpot(beside: rival.verdict) {
            let doubt =
                rival.networkCalls <= own.networkCalls ? " Then the distillation would have gained nothing." : ""
            return
                "With \(calls), the teacher takes \(ratio) times as long. It may be as good as the student: \(blindSpot).\(doubt)"
        }
        let fact =
            "With \(calls), the teacher is "
            + (isBetter ? "better than the student" : "as good as the student, as far as this test can tell")
        let cost =
            rival.networkCalls <= own.networkCalls
            ? "so the distillation has gained nothing" : "and takes \(ratio) times as long"
        return "\(fact), \(cost).\(measure)"
    }

    /// What would bring the student nearer to the data; nil if it is near.
    func advice(_ run: Circumstances) -> String? {
        if copies?.areFound == true {
            return "Against copies, give it more \(run.noun.plural), or train for a shorter time."
        }
        let losesDuel =
            !run.samplesAreGiven && !teacher.isWorse(than: student) && comparison.last?.duel?.challengerIsBetter == true
        let inherits = !student.differences.isEmpty && student.differences.allSatisfy(isInherited)
        guard losesDuel || inherits || !student.passes && student.auc > 0.55 else { return nil }
        if losesDuel || student.isWorse(than: teacher) {
            return
                "The student is behind its teacher: distil for longer (more --minutes, or distil.studentUpdates), or give it more network calls."
        }
        if !inherits, student.auc > teacher.auc, let blindSpot = student.blindSpot(beside: teacher) {
            return
                "The student may be behind its teacher: \(blindSpot). More \(run.noun.plural) in evaluate.images would tell."
        }
        if run.dataAreSamples || run.isGuided { return nil }
        if run.samplesAreGiven {
            return
                "Your samples of the teacher are not measurably nearer to the data, so a better teacher would help most."
        }
        if run.teacherIsGiven,
            let better = comparison.first(where: { comparison[0].verdict.isWorse(than: $0.verdict) }),
            comparison.last?.verdict.isWorse(than: better.verdict) == true
        {
            return
                "The teacher does better with \(counted(better.networkCalls, "call")) than with all, so its errors add up. Train it longer, "
                + "or begin again (--fresh) with fewer imitate.teacherSteps and evaluate.teacherHeunSteps."
        }
        if run.teacherIsGiven {
            return
                "The teacher is not measurably nearer to the data, so a better teacher would help most. If it does better in your own code, begin "
                + "again (--fresh) with a teacher.sampler (ancestral is DDPM's) and evaluate.teacherHeunSteps that match it, and check "
                + "that it was trained on these data."
        }
        // A finding names a class as `kind = muon`.
        if run.hasCategories, teacher.differences.contains(where: { $0.contains(" = ") }) {
            return
                "The teacher is not measurably nearer to the data, and has faults in the categories. Leave out columns that follow from "
                + "others, and name the categories that must be right in data.conditions."
        }
        return
            "The teacher is not measurably nearer to the data, so both need a larger network or more training: begin again (--fresh) with more "
            + "--minutes or cores."
    }
}
