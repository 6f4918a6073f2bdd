import DMDCoordination

/// Prints the result of a command at once, or ends the program with a failure if standard output cannot be written.
///
/// In every file that imports this module, it hides Swift's function of the same name, which loses text without a word.
package func print(_ items: Any..., separator: String = " ", terminator: String = "\n") {
    StandardStream.output.write(items.map { "\($0)" }.joined(separator: separator) + terminator)
    guard let failure = StandardStream.outputFailure else { return }
    StandardError.write(failure: failure)
    endProcess(ExitStatus.runFolderUnusable.rawValue)
}

/// Prints a result that is written for people. A program that asks for JSON also gets the `warnings` in it, each by itself.
package func print(result: String, warnings: [String]) {
    guard JSONMessage.isWanted else { return print(result) }
    for warning in warnings { StandardError.write(line: warning) }
    JSONMessage(.result, result).write()
}
