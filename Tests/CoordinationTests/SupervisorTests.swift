import DMDCoordination
import Testing

@Suite struct SupervisorTests {
    private func running(lastLaunchNumber: Int = 0, budget: Int = 3) -> Supervisor {
        var supervisor = Supervisor(lastLaunchNumber: lastLaunchNumber, restartBudget: budget)
        _ = supervisor.handle(.started, at: 0)
        _ = supervisor.handle(.ranksComplete, at: 1)
        return supervisor
    }

    private func ended(_ launchNumber: Int, code: Int32) -> Supervisor.Event {
        .processesEnded(launchNumber: launchNumber, .exited(code: code), detail: "")
    }

    @Test("Launches continue from the last one")
    func launches() {
        var supervisor = Supervisor(lastLaunchNumber: 6, restartBudget: 3)
        #expect(supervisor.handle(.started, at: 0) == [.launch(launchNumber: 7)])
        #expect(supervisor.handle(.started, at: 0) == [])
    }

    @Test("A run whose workers finish is done")
    func finishes() {
        var supervisor = running()
        #expect(supervisor.handle(.finished, at: 5) == [])
        #expect(supervisor.handle(ended(1, code: 0), at: 6) == [.end(.done, message: "finished")])
    }

    @Test("A killed rank starts the next launch at once")
    func restart() {
        var supervisor = running()
        #expect(supervisor.handle(ended(1, code: 137), at: 5) == [.launch(launchNumber: 2)])
        #expect(supervisor.lastCause == "a rank was killed by signal 9")
        #expect(supervisor.handle(ended(1, code: 137), at: 5) == [], "an older launch's end is old news")
    }

    @Test("A launch whose keeper died is replaced, and the message names the keeper")
    func keeperLost() {
        var supervisor = running()
        let end = Supervisor.Event.processesEnded(launchNumber: 1, .unseen, detail: "")
        #expect(supervisor.handle(end, at: 5) == [.launch(launchNumber: 2)])
        #expect(supervisor.lastCause == "the launch monitor died")
    }

    @Test("Restarts without progress end the run with status 93")
    func givesUp() {
        var supervisor = running()
        var effects: [Supervisor.Effect] = []
        var now = 0.0
        var launches = 1
        while !effects.contains(where: { if case .end = $0 { true } else { false } }), launches < 10 {
            effects = supervisor.handle(ended(supervisor.launchNumber, code: 137), at: now)
            while case .backingOff = supervisor.state {
                now += 1
                effects = supervisor.handle(.tick, at: now)
            }
            if case .launch? = effects.first { launches += 1 }
        }
        #expect(launches == 4)
        guard case .ended(.gaveUp, _) = supervisor.state else {
            Issue.record("ended as \(supervisor.state)")
            return
        }
    }

    @Test("Progress restores the budget")
    func progress() {
        var supervisor = running()
        for round in 0..<20 {
            #expect(supervisor.handle(ended(supervisor.launchNumber, code: 139), at: Double(round)).count == 1)
            _ = supervisor.handle(.progressed, at: Double(round))
        }
        #expect(supervisor.launchNumber == 21)
    }

    @Test("A failure that a restart would repeat ends the run with the worker's status", arguments: [65, 66, 78, 79])
    func permanentFailure(code: Int32) {
        var supervisor = running()
        _ = supervisor.handle(.workerFailed(rank: 0, exitCode: code, reason: "bad"), at: 2)
        _ = supervisor.handle(.workerFailed(rank: 1, exitCode: 1, reason: "collateral"), at: 2)
        guard case .end(let status, "rank 0: bad")? = supervisor.handle(ended(1, code: code), at: 3).first else {
            Issue.record("ended as \(supervisor.state)")
            return
        }
        #expect(status.rawValue == code)
    }

    @Test("Workers that exit with success before the end are started again")
    func earlySuccess() {
        var supervisor = running()
        #expect(supervisor.handle(ended(1, code: 0), at: 5) == [.launch(launchNumber: 2)])
    }

    @Test("After the loss of a rank the launch is killed until it is gone, and the next launch begins")
    func lostRank() {
        var supervisor = running()
        #expect(supervisor.handle(.rankLost(reason: "rank 1 is silent"), at: 10) == [.kill(launchNumber: 1)])
        #expect(supervisor.handle(.rankLost(reason: "rank 0 is silent"), at: 11) == [])
        #expect(supervisor.handle(.tick, at: 10.9) == [])
        #expect(supervisor.handle(.tick, at: 11) == [.kill(launchNumber: 1)])
        #expect(supervisor.handle(.tick, at: 11.9) == [])
        #expect(supervisor.handle(.tick, at: 12) == [.kill(launchNumber: 1)])
        let end = Supervisor.Event.processesEnded(launchNumber: 1, .signalled(number: 9), detail: "")
        #expect(supervisor.handle(end, at: 17) == [.launch(launchNumber: 2)])
        #expect(supervisor.lastCause == "rank 1 is silent")
    }

    @Test(
        "After a stop, the run ends with 0 if a command asked for it, and with 75 if a signal did",
        arguments: [
            (Supervisor.StopCause.command, DMDCoordination.ExitStatus.done), (.signal, .stoppedResumable),
        ])
    func stop(cause: Supervisor.StopCause, status: DMDCoordination.ExitStatus) {
        var supervisor = running()
        #expect(supervisor.handle(.stopAsked(cause), at: 10) == [])
        #expect(
            supervisor.handle(ended(1, code: 0), at: 20) == [.end(status, message: "stopped, state is saved")])

        var setBack = running()
        #expect(setBack.handle(.setback(reason: "collapsed"), at: 10) == [.kill(launchNumber: 1)])
        #expect(setBack.handle(.stopAsked(cause), at: 11) == [])
        #expect(setBack.handle(ended(1, code: 137), at: 12) == [.end(status, message: "collapsed")])
    }

    @Test("A stop says so if the newest state was not saved")
    func stopWithoutState() {
        var supervisor = running()
        _ = supervisor.handle(.stopAsked(.command), at: 10)
        supervisor.saveProblem = "distil step 13 was not saved: the student is unhealthy"
        let message = "stopped, but the last save failed: distil step 13 was not saved: the student is unhealthy"
        #expect(supervisor.handle(ended(1, code: 0), at: 20) == [.end(.done, message: message)])
    }

    @Test("Workers that report a stop have saved the state, and workers that failed meanwhile have not")
    func workersStop() {
        var orderly = running()
        _ = orderly.handle(.stopAsked(.command), at: 10)
        #expect(orderly.handle(ended(1, code: 75), at: 11) == [.end(.done, message: "stopped, state is saved")])
        var failed = running()
        _ = failed.handle(.stopAsked(.command), at: 10)
        _ = failed.handle(.workerFailed(rank: 0, exitCode: 1, reason: "disk full"), at: 11)
        _ = failed.handle(ended(1, code: 1), at: 12)
        #expect(failed.isResumable)
    }

    @Test("Signals that ask again wait for the save, and an impatient person does not")
    func impatience() {
        var supervisor = running()
        _ = supervisor.handle(.stopAsked(.signal), at: 10)
        #expect(supervisor.handle(.stopAsked(.signal), at: 11) == [])
        #expect(supervisor.handle(.killAsked, at: 11) == [.kill(launchNumber: 1)])
        _ = supervisor.handle(ended(1, code: 1), at: 12)
        #expect(supervisor.isResumable)
    }

    @Test("A signal after a command to stop waits for the save too")
    func signalAfterCommand() {
        var supervisor = running()
        _ = supervisor.handle(.stopAsked(.command), at: 10)
        #expect(supervisor.handle(.stopAsked(.command), at: 11) == [])
        #expect(supervisor.handle(.stopAsked(.signal), at: 12) == [])
        #expect(supervisor.handle(ended(1, code: 75), at: 14) == [.end(.done, message: "stopped, state is saved")])
    }

    @Test("A run that waits for hosts ends at once, however it is asked")
    func killedWhileWaiting() {
        var supervisor = Supervisor(lastLaunchNumber: 0, restartBudget: 3)
        supervisor.hostsSuffice = false
        _ = supervisor.handle(.started, at: 0)
        #expect(supervisor.handle(.killAsked, at: 1) == [.end(.stoppedResumable, message: "stopped")])
    }

    @Test("A stop waits for slow steps, but not for a rank that hangs")
    func slowStop() {
        var supervisor = running()
        _ = supervisor.handle(.stopAsked(.command), at: 10)
        #expect(supervisor.handle(.tick, at: 5000) == [])
        #expect(supervisor.handle(.rankLost(reason: "rank 0 hangs"), at: 5000) == [.kill(launchNumber: 1)])
        guard case .end(.stoppedResumable, _)? = supervisor.handle(ended(1, code: 1), at: 5001).first else {
            Issue.record("ended as \(supervisor.state)")
            return
        }
    }

    @Test("A run whose host was never reached ends after ten minutes")
    func unreachableHost() {
        var supervisor = Supervisor(lastLaunchNumber: 0, restartBudget: 3)
        _ = supervisor.handle(.started, at: 0)
        func loss(at now: Double) -> [Supervisor.Effect] {
            let end = Supervisor.Event.processesEnded(
                launchNumber: supervisor.launchNumber, .exited(code: 1), detail: "", culprit: .init(host: "nod1"))
            return supervisor.handle(end, at: now)
        }
        #expect(loss(at: 10) == [.launch(launchNumber: 2)])
        #expect(loss(at: 609) == [.launch(launchNumber: 3)])
        guard case .end(.stoppedResumable, let message)? = loss(at: 610).first else {
            Issue.record("ended as \(supervisor.state)")
            return
        }
        #expect(message.contains("cannot reach host nod1"))
    }

    @Test("After a complete launch, an impossible one is repeated for ten minutes without counting as a restart")
    func impossibleForNow() {
        var supervisor = running()
        #expect(supervisor.handle(ended(1, code: 137), at: 10) == [.launch(launchNumber: 2)])
        var now = 10.0
        var attempts = 0
        while supervisor.handle(.launchImpossible(.runFolderUnusable, reason: "disk full"), at: now).isEmpty {
            attempts += 1
            #expect(supervisor.handle(.tick, at: now + 4) == [])
            now += 5
            #expect(supervisor.handle(.tick, at: now) == [.launch(launchNumber: 2 + attempts)])
        }
        #expect(attempts == 120 && supervisor.restartsUsed == 1)
        #expect(supervisor.state == .ended(.runFolderUnusable, message: "disk full"))
    }

    @Test("A single impossible launch neither ends a run nor delays a stop")
    func impossibleOnce() {
        var supervisor = running()
        _ = supervisor.handle(ended(1, code: 137), at: 10)
        #expect(supervisor.handle(.launchImpossible(.runFolderUnusable, reason: "disk full"), at: 10) == [])
        _ = supervisor.handle(.tick, at: 15)
        _ = supervisor.handle(.ranksComplete, at: 16)
        #expect(supervisor.state == .running && supervisor.launchNumber == 3)
        _ = supervisor.handle(ended(3, code: 137), at: 1000)
        #expect(supervisor.handle(.launchImpossible(.runFolderUnusable, reason: "disk full"), at: 1000) == [])
        #expect(supervisor.handle(.stopAsked(.command), at: 1001) == [.end(.done, message: "stopped")])
    }

    @Test("Nothing is launched after the end")
    func afterTheEnd() {
        var supervisor = Supervisor(lastLaunchNumber: 0, restartBudget: 3)
        _ = supervisor.handle(.started, at: 0)
        let effects = supervisor.handle(.launchImpossible(.unavailable, reason: "no mpirun"), at: 1)
        #expect(effects == [.end(.unavailable, message: "no mpirun")])
        for event in [.started, .tick, ended(1, code: 137), .rankLost(reason: "x")] as [Supervisor.Event] {
            #expect(supervisor.handle(event, at: 100) == [])
        }
    }

    @Test("A collapse ends the launch and the run, whatever status the workers end with", arguments: [0, 1, 94, 143])
    func collapse(code: Int32) {
        var supervisor = running()
        #expect(supervisor.handle(.collapsed(reason: "gone"), at: 10) == [.kill(launchNumber: 1)])
        #expect(supervisor.handle(.collapsed(reason: "again"), at: 11) == [])
        #expect(supervisor.handle(ended(1, code: code), at: 12) == [.end(.collapsed, message: "gone")])
    }
}

extension Supervisor {
    /// True if the run has ended, and starting it again continues it.
    fileprivate var isResumable: Bool { if case .ended(.stoppedResumable, _) = state { true } else { false } }
}
