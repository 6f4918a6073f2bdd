extension String {
    /// This text as one word of a shell, for commands that people paste.
    package var forShell: String {
        let isPlain = allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-+=:,@%".contains($0)) }
        return isPlain && !isEmpty ? self : "'" + replacing("'", with: "'\\''") + "'"
    }

    /// The same for a path, which no program must take for an option.
    package var pathForShell: String { (hasPrefix("-") ? "./" + self : self).forShell }
}
