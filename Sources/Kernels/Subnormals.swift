import Glibc

/// Intel's processors take about a hundred times as long for a result below 1e-38. The gradients and moments of silent units get
/// there, and a training then runs at a quarter of its speed.
package enum Subnormals {
    /// The bit of MXCSR that makes such results 0.
    private static let flushToZero: UInt32 = 1 << 15

    /// Runs `body`. Subnormal results are 0 meanwhile, on this thread and those of the ``ThreadPool``.
    package static func flushed<Result>(_ body: () throws -> Result) rethrows -> Result {
        setFlushing(true)
        defer { setFlushing(false) }
        return try body()
    }

    private static func setFlushing(_ flushes: Bool) {
        ThreadPool.forEach(ThreadPool.threadCount) { _ in
            var environment = fenv_t()
            fegetenv(&environment)
            environment.__mxcsr = environment.__mxcsr & ~flushToZero | (flushes ? flushToZero : 0)
            fesetenv(&environment)
        }
    }
}
