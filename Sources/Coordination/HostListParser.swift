/// Parses the host lists of Open MPI, Horovod and Slurm.
package enum HostListParser {
    /// The most slots that a line may give a host.
    package static let mostSlots = 1_000_000

    /// Reads the host files of Open MPI 4.1 (`NAME slots=N`, with its other words and comments), lines `NAME:N` of
    /// Horovod's discovery scripts, and `NAME N`. A host without a number has one slot.
    ///
    /// Lines may end as on any system. Words that the launch could not obey, such as another user, are refused.
    package static func hosts(_ text: String) throws(HostListError) -> [HostSlots] {
        // Word processors and web pages leave invisible characters behind, such as byte-order marks.
        let visible = String(
            String.UnicodeScalarView(text.unicodeScalars.filter { $0.properties.generalCategory != .format }))
        func lines(_ text: String) -> [Substring] {
            text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        }
        var hosts: [HostSlots] = []
        for (index, line) in lines(withoutComments(visible)).enumerated() {
            do {
                var line = HostLineParser(line)
                if let host = try line.host() { hosts.append(host) }
            } catch {
                throw HostListError(line: index + 1, text: String(lines(visible)[index]), advice: error.advice)
            }
        }
        return hosts
    }

    /// Leaves out comments, but not the ends of their lines: from `#` or `//` to the end of the line, and from `/*` to
    /// `*/`.
    private static func withoutComments(_ text: String) -> String {
        enum Comment { case line, block }
        var result = ""
        var comment: Comment?
        var rest = Substring(text)
        // A comment that never ends would hide machines.
        func isComment() -> Bool { rest.hasPrefix("/*") && rest.dropFirst(2).contains("*/") }
        while let character = rest.first {
            var length = 1
            switch comment {
            case nil where character == "#" || rest.hasPrefix("//"): comment = .line
            case nil where isComment(): (comment, length) = (.block, 2)
            case .line where character.isNewline: comment = nil
            case .block where rest.hasPrefix("*/"): (comment, length) = (nil, 2)
            default: break
            }
            if character.isNewline || (comment == nil && length == 1) { result.append(character) }
            rest = rest.dropFirst(length)
        }
        return result
    }

    /// The hosts of a Slurm job. `nodeList` is written as in SLURM_JOB_NODELIST (`n[01-03,7],gpu5`), and `tasksPerNode`
    /// as in SLURM_TASKS_PER_NODE (`2(x3),1`). A node without a number in `tasksPerNode` has one slot.
    package static func slurmHosts(nodeList: String, tasksPerNode: String) throws(HostListError) -> [HostSlots] {
        let names = try expanded(nodeList)
        var counts: [Int] = []
        for part in tasksPerNode.split(separator: ",") {
            let pieces = part.split { "(x)".contains($0) }
            guard let count = pieces.first.flatMap({ Int($0) }), pieces.count <= 2,
                let times = pieces.count == 2 ? Int(pieces[1]) : 1, times >= 1, times <= 100_000
            else { throw HostListError(line: 1, text: tasksPerNode) }
            counts += Array(repeating: count, count: times)
        }
        return names.enumerated().map { HostSlots(name: $1, slots: $0 < counts.count ? counts[$0] : 1) }
    }

    /// Returns every name in a list such as `n[01-03,7],gpu5`.
    private static func expanded(_ list: String) throws(HostListError) -> [String] {
        var names: [String] = []
        for item in topLevelItems(list) {
            guard let open = item.firstIndex(of: "[") else {
                guard (try? HostLineParser.checked(name: item)) != nil else { throw HostListError(line: 1, text: list) }
                names.append(item)
                continue
            }
            guard item.last == "]", !item[item.index(after: open)...].dropLast().contains("[") else {
                throw HostListError(line: 1, text: list)
            }
            for range in item[item.index(after: open)...].dropLast().split(separator: ",") {
                let ends = range.split(separator: "-", omittingEmptySubsequences: false)
                guard ends.count <= 2, let first = ends.first, let last = ends.last, let from = Int(first),
                    let to = Int(last), from <= to, to - from < 100_000
                else { throw HostListError(line: 1, text: list) }
                for number in from...to {
                    let digits = String(number)
                    let zeros = String(repeating: "0", count: max(0, first.count - digits.count))
                    names.append(item[..<open] + zeros + digits)
                }
            }
        }
        return names
    }

    /// Parts between the commas that are not in brackets.
    private static func topLevelItems(_ list: String) -> [String] {
        var items = [""]
        var depth = 0
        for character in list {
            if character == "[" { depth += 1 }
            if character == "]" { depth -= 1 }
            if character == ",", depth == 0 { items.append("") } else { items[items.count - 1].append(character) }
        }
        return items.filter { !$0.isEmpty }
    }
}

/// A list of hosts that cannot be read.
package struct HostListError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The line, from 1.
    package var line: Int
    package var text: String
    /// What to write instead, and why.
    package var advice = HostListError.forms

    /// The lines that are always understood.
    package static let forms = "write NAME, NAME slots=N or NAME:N"

    package var description: String { "line \(line), '\(text.count > 80 ? text.prefix(80) + "…" : text)': \(advice)" }
}

/// Parses a line of a host list without its comment. The rules are those of Open MPI 4.1's host files
/// (`orte/util/hostfile`), except that `NAME N` gives N slots; Open MPI ignores the N.
///
/// Words that the launch could not obey are refused.
struct HostLineParser {
    /// What to write instead, and why.
    struct Fault: Error {
        let advice: String

        init(_ advice: String) { self.advice = advice }
    }

    /// An equals sign is a word of its own.
    private var words: ArraySlice<String>

    init(_ line: Substring) {
        words = line.replacing("=", with: " = ").split(whereSeparator: \.isWhitespace).map(String.init)[...]
    }

    /// The host of the line; nil if the line is empty.
    mutating func host() throws(Fault) -> HostSlots? {
        guard let first = words.popFirst() else { return nil }
        if first == "rank", words.count >= 3, words.dropFirst().first == "=" {
            // A line of a rank file gives its host one more slot, whatever cores it names.
            return HostSlots(name: try Self.checked(name: words[words.startIndex + 2]), slots: 1)
        }
        let parts = first.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard parts.count <= 2 else { throw Fault("write a name or an IPv4 address instead of the IPv6 address") }
        let name = try Self.checked(name: parts[0])
        var slots = parts.count == 2 ? try Self.number(parts[1], after: "\(name):") : nil
        var limit: Int?
        while let word = words.popFirst() {
            guard words.first == "=" else {
                guard slots == nil, word.allSatisfy(\.isNumber) else { throw Self.unknown(word) }
                slots = try Self.number(word, after: name)
                continue
            }
            let value = words.dropFirst().first ?? ""
            words = words.dropFirst(2)
            switch word.lowercased().replacing("-", with: "_") {
            case "slots", "cpu", "count":
                guard slots == nil else { throw Fault("the number of slots is given twice; keep one") }
                slots = try Self.number(value, after: "\(word)=")
            case "max_slots", "slots_max", "max_cpu", "cpu_max", "max_count", "count_max":
                let number = try Self.number(value, after: "\(word)=")
                guard number >= slots ?? 1 else { throw Fault("\(word) is smaller than the number of slots") }
                limit = number
            case "username", "user_name", "port":
                throw Fault("\(word) belongs in ~/.ssh/config, below a line 'Host \(name)'")
            default:
                throw Self.unknown(word)
            }
        }
        return HostSlots(name: name, slots: slots ?? limit ?? 1)
    }

    private static func unknown(_ word: String) -> Fault {
        Fault("'\(word)' is not understood; \(HostListError.forms)")
    }

    private static func number(_ text: String, after word: String) throws(Fault) -> Int {
        guard !text.isEmpty, text.utf8.allSatisfy({ (0x30...0x39).contains($0) }), let number = Int(text),
            number <= HostListParser.mostSlots
        else { throw Fault("'\(word)' needs a number from 0 to \(HostListParser.mostSlots)") }
        return number
    }

    /// Returns the name if it is one. This is strict, because the names go onto mpirun's command line.
    static func checked(name: String) throws(Fault) -> String {
        let strange = name.first { !String($0).isPlainWord() }
        switch strange {
        case "@":
            throw Fault(
                "the user name belongs in ~/.ssh/config, below a line 'Host \(name.drop { $0 != "@" }.dropFirst())'")
        case "+", "^": throw Fault("write the name of each machine that the run may use")
        case ",", ";": throw Fault("give each machine a line of its own, as NAME slots=N")
        case let strange?: throw Fault("a host name cannot have '\(strange)'; \(HostListError.forms)")
        case nil: break
        }
        guard let first = name.first, first != "-" else { throw Fault(HostListError.forms) }
        return name
    }
}
