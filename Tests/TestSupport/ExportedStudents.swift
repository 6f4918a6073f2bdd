import Foundation

/// A program that has ended with another code than 0.
package struct ProgramFailure: Error {
    let command: [String]
}

private func run(_ command: [String], input: Data = Data()) throws -> Data {
    let (process, name) = (Process(), FileManager.default.temporaryDirectory.path + "/exchange-\(UUID().uuidString)")
    defer { for ending in ["in", "out"] { try? FileManager.default.removeItem(atPath: name + ending) } }
    try input.write(to: URL(filePath: name + "in"))
    try Data().write(to: URL(filePath: name + "out"))
    (process.executableURL, process.arguments) = (URL(filePath: "/usr/bin/env"), command)
    process.standardInput = FileHandle(forReadingAtPath: name + "in")
    process.standardOutput = FileHandle(forWritingAtPath: name + "out")
    try process.run()
    process.waitUntilExit()
    guard process.terminationStatus == 0 else { throw ProgramFailure(command: command) }
    return try Data(contentsOf: URL(filePath: name + "out"))
}

/// A student's C file, compiled into a library. Warnings are errors.
package final class CompiledStudent {
    private let library: UnsafeMutableRawPointer
    private let prefix: String

    /// `paths` end in `NAME.c`. All go into one library, and this student is the first.
    package init(_ paths: String...) throws {
        let flags = [
            "-std=c99", "-O1", "-Wall", "-Wextra", "-pedantic", "-Werror", "-shared", "-fPIC", "-Wl,-Bsymbolic",
        ]
        _ = try run(["cc"] + flags + paths + ["-lm", "-o", paths[0] + ".so"])
        guard let library = dlopen(paths[0] + ".so", RTLD_NOW) else {
            throw ProgramFailure(command: ["dlopen"] + paths)
        }
        (self.library, prefix) = (library, URL(filePath: paths[0]).deletingPathExtension().lastPathComponent)
    }

    deinit { dlclose(library) }

    /// Calls `NAME_generate`, or `NAME_generate_double` for conditions of that type. Values that it does not write are NaN.
    package func generate<Number: BinaryFloatingPoint & BitwiseCopyable>(
        _ conditions: [Number], seed: UInt64, number: Int, count: Int
    ) -> (status: Int32, values: [Number]) {
        typealias Generator = @convention(c) (UnsafeRawPointer?, UInt64, UInt64, UnsafeMutableRawPointer?) -> Int32
        let generate = unsafeBitCast(
            dlsym(library, prefix + (Number.self == Double.self ? "_generate_double" : "_generate")), to: Generator.self
        )
        var values = [Number](repeating: .nan, count: count)
        return (values.withUnsafeMutableBytes { generate(conditions, seed, UInt64(number), $0.baseAddress) }, values)
    }
}

/// Runs ONNX models in ONNX Runtime's package for Python.
package enum ONNXRuntime {
    private static let python = ProcessInfo.processInfo.environment["DMD2_PYTHON"]
    package static var isThere: Bool { python != nil }

    private static let program = """
        import json, sys, numpy, onnxruntime
        answers = []
        for model, inputs in zip(sys.argv[1:], json.load(sys.stdin)):
            session = onnxruntime.InferenceSession(model)
            feed = {
                entry.name: numpy.array([[float(x) for x in row] for row in inputs[entry.name]], "f8" if "double" in entry.type else "f4")
                for entry in session.get_inputs()
            }
            names = [entry.name for entry in session.get_outputs()]
            answers.append({n: [[repr(float(x)) for x in row] for row in a] for n, a in zip(names, session.run(None, feed))})
        json.dump(answers, sys.stdout)
        """

    /// The outputs of each model for its inputs, by name, with a row for each example.
    package static func outputs(of models: [(path: String, inputs: [String: [[Double]]])]) throws -> [[String:
        [[Double]]]]
    {
        // As texts, numbers can be NaN.
        let inputs = models.map { $0.inputs.mapValues { $0.map { $0.map(\.description) } } }
        let answer = try run(
            [python ?? "python3", "-c", program] + models.map(\.path), input: JSONEncoder().encode(inputs))
        return try JSONDecoder().decode([[String: [[String]]]].self, from: answer).map {
            $0.mapValues { $0.map { $0.map { Double($0) ?? .nan } } }
        }
    }
}
