import DMDCommunication
import DMDCoordination
import DMDTensors
import Foundation
import Testing

/// The same laws over real MPI: this test bundle is started again under `mpirun`, where only `MPIRankTests` runs.
@Suite(.serialized)
struct MPITests {
    /// Starts a program with a library between it and MPI, which aborts if a second thread calls any function.
    private static let watch = #"""
        library=$(mktemp)
        {
            echo 'long pthread_self(void), first; void abort(void); int puts(const char *);'
            echo 'static void check(void) { if (!first) first = pthread_self(), puts("[watched]"); if (first != pthread_self()) abort(); }'
            nm -Du "$0" | grep -o 'MPI_.*' | sed 's/.*/int P&();\
                int &(long a, long b, long c, long d, long e, long f, long g) { check(); return P&(a, b, c, d, e, f, g); }/'
        } | clang -w -shared -fPIC -x c -o "$library" - && LD_PRELOAD=$library "$0" "$@"
        code=$?
        rm "$library"
        exit $code
        """#

    @Test(
        "Under mpirun every operation works, one thread makes all calls, and the stable sum has the naive tree's bits",
        arguments: 1...4)
    func ranks(rankCount: Int) throws {
        let job = Process()
        job.executableURL = URL(filePath: "/usr/bin/env")
        // Reading another process's memory is forbidden in some containers; MPI then copies through shared memory.
        let settings = ["--mca", "btl_vader_single_copy_mechanism", "none", "--bind-to", "none"]
        let bundle = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        job.arguments =
            ["mpirun", "--oversubscribe", "-n", "\(rankCount)"] + settings
            + [
                "sh", "-c", Self.watch, bundle, "--testing-library", "swift-testing", "--filter",
                "CommunicationTests.MPIRankTests",
            ]
        job.environment = ProcessInfo.processInfo.environment.merging([
            "OMPI_ALLOW_RUN_AS_ROOT": "1", "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM": "1",
            MPIRankTests.rankCountVariable: "\(rankCount)",
        ]) { $1 }
        let output = Pipe()
        job.standardOutput = output
        job.standardError = output
        try job.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        job.waitUntilExit()
        #expect(job.terminationStatus == 0, "\(text)")
        for sign in ["[watched]", "[rank passed]"] { #expect(text.ranges(of: sign).count == rankCount, "\(text)") }
    }
}

/// What one rank does. It is one test because MPI starts once in a process.
struct MPIRankTests {
    static let rankCountVariable = "DMD2_TEST_MPI_RANKS"
    static let expectedRankCount = ProcessInfo.processInfo.environment[rankCountVariable].flatMap(Int.init)

    @Test(
        "An MPI rank works", .enabled(if: expectedRankCount != nil, "the test of MPI jobs starts it under mpirun"))
    func rank() throws {
        // Five elements or bytes a message: every larger buffer travels in several pieces. Three ranks call MPI themselves.
        let communicator = try MPICommunicator(messageLength: 5, overlaps: Self.expectedRankCount != 3)
        #expect(MPICommunicator.isLaunched)
        #expect(communicator.size == Self.expectedRankCount)
        #expect(try collectiveFaults(communicator) == [])
        for layout in [[3], [200, 5, 100, 28]].map(MicrobatchGradients.layout) {
            let expected = MicrobatchGradients.naiveSum(
                step: 0, microbatches: 0..<8, elementCount: layout.elementCount + 1)
            // On machines of two ranks, operations also go on in the background.
            let link = CommunicatorLink(communicator, Machines(rankCount: communicator.size, ranksPerMachine: 2))
            let stable = MicrobatchGradients.reduction(.stable, of: layout, microbatchCount: 8, link)
            #expect(try MicrobatchGradients.reduce(step: 0, with: stable, isEarly: true) == expected)
        }
        try communicator.finish()
        print("[rank passed]")
    }
}
