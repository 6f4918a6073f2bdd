import DMDCoordination
import DMDRuns
import Testing

@Suite struct MPIProgramTests {
    @Test(
        "An mpirun is known by its version",
        arguments: [
            ("mpirun (Open MPI) 4.1.4\n\nReport bugs to http://www.open-mpi.org/community/help/\n", nil),
            ("mpirun (Open MPI) 5.0.6\n", nil), ("mpirun (IBM Spectrum MPI) 10.4.0\n", nil),
            ("HYDRA build details:\n    Version:                                 4.0.2\n", "MPICH's"),
            ("Intel(R) MPI Library for Linux* OS, Version 2021.13 Build 20240515\n", "Intel MPI's"),
            ("mpirun: unrecognized option '--version'\n", "not Open MPI's"), ("", "not Open MPI's"),
        ])
    func makers(text: String, maker: String?) { #expect(MPIProgram.otherMaker(versionText: text) == maker) }

    @Test("An mpirun of another major version than the library is named")
    func versions() {
        let library = "Open MPI v4.1.4, package: Debian OpenMPI, ident: 4.1.4"
        #expect(MPIProgram.misfit(versionText: "mpirun (Open MPI) 4.1.7\n", library: library) == nil)
        #expect(
            MPIProgram.misfit(versionText: "mpirun (Open MPI) 5.0.7\n", library: library)
                == "that of Open MPI 5.0.7, but dmd2-worker has the library of 4.1.4")
    }

    @Test("Ranks get the variables of their libraries and of Hugging Face's cache, but no token")
    func variables() {
        let environment = [
            "HF_HOME": "${SCRATCH}/hf", "SCRATCH": "/s", "HF_TOKEN": "x", "UCX_TLS": "rc", "FILE": "", "HOME": "/h",
        ]
        #expect(MPIProgram.forwardedVariables(of: environment) == ["HF_HOME", "SCRATCH", "UCX_TLS"])
    }

    @Test("Keepalives are set under the names of PRRTE 3 and 4, and a value of the user under either")
    func keepalives() {
        func text(hasPRRTE: Bool) -> String {
            MPIProgram.keepaliveArguments(hasPRRTE: hasPRRTE, environment: ["PRTE_MCA_oob_tcp_keepalive_probes": "9"])
                .joined(separator: " ")
        }
        #expect(text(hasPRRTE: true).hasPrefix("--prtemca oob_tcp_keepalive_time 1 --prtemca prte_keepalive_time 1"))
        #expect(text(hasPRRTE: true).hasSuffix("prte_keepalive_intvl 1 --prtemca prte_keepalive_probes 9"))
        #expect(text(hasPRRTE: false).hasSuffix("oob_tcp_keepalive_intvl 1 --mca oob_tcp_keepalive_probes 3"))
    }

    @Test(
        "Fewer cores than the job has get a warning if OpenMP's binding may be the cause",
        arguments: [
            (["OMP_PLACES": "cores"], 1, true), (["OMP_PLACES": "cores"], 8, false), ([:], 1, false),
            (["OMP_PROC_BIND": "FALSE"], 1, false),
            (["OMP_PROC_BIND": "close", "SLURM_CPUS_ON_NODE": "2"], 2, false),
        ])
    func inheritedBinding(environment: [String: String], cores: Int, warns: Bool) {
        #expect((CoreBinding.warning(environment: environment, ownCores: cores, groupCores: 8) != nil) == warns)
    }

    @Test("Open MPI 5 names a killed rank in its own words")
    func killedRank() {
        var report = MPIRunReport(hosts: ["k1"])
        let rule = String(repeating: "-", count: 74)
        for line in [
            rule, "prterun noticed that process rank 3 with PID 273 on node k1 exited on", "signal 9 (Killed).", rule,
        ] {
            report.take(line)
        }
        #expect(report.culprit.rank == 3 && report.words == "on k1")
    }
}
