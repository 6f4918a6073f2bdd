package import DMDCoordination
import DMDFiles
import Foundation
import Glibc

/// A small file whose content must stay with its owner: a key, a token. Threading: free.
package enum SecretFile {
    private static let maximumBytes = 256

    /// The first line of a file that nobody but its owner can read.
    ///
    /// The owner must be this process's user or root. Throws a `SecretFileError` otherwise, or if the file holds
    /// nothing or more than `maximumBytes`.
    package static func read(_ path: String) throws(SecretFileError) -> String {
        try read(path, forbidden: S_IRWXG | S_IRWXO)
    }

    /// The first line of a file that others may read, as a public key, but not change.
    static func readPublic(_ path: String) throws(SecretFileError) -> String {
        try read(path, forbidden: S_IWGRP | S_IWOTH)
    }

    /// Throws if others could replace files in a folder. They can if the folder belongs to another user than this
    /// process's or root. They also can if others may write there and the sticky bit does not protect the files.
    static func checkFolder(_ path: String) throws(SecretFileError) {
        var facts = stat()
        guard stat(path, &facts) == 0 else { throw .unreadable(path: path, reason: systemErrorText()) }
        try checkOwner(facts, path)
        guard facts.st_mode & (S_IWGRP | S_IWOTH) == 0 || facts.st_mode & S_ISVTX != 0 else {
            throw .exposedFolder(path: path, mode: facts.st_mode & 0o7777)
        }
    }

    /// Throws if a file or folder with these facts belongs to another user than this process's or root.
    private static func checkOwner(_ facts: stat, _ path: String) throws(SecretFileError) {
        guard facts.st_uid == geteuid() || facts.st_uid == 0 else {
            throw .otherOwner(path: path, owner: facts.st_uid, user: geteuid())
        }
    }

    private static func read(_ path: String, forbidden: mode_t) throws(SecretFileError) -> String {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
        guard descriptor >= 0 else { throw .unreadable(path: path, reason: systemErrorText()) }
        defer { close(descriptor) }
        // This checks the open file and not its name, because somebody may replace the file meanwhile.
        var facts = stat()
        guard fstat(descriptor, &facts) == 0 else { throw .unreadable(path: path, reason: systemErrorText()) }
        guard facts.st_mode & S_IFMT == S_IFREG else { throw .unreadable(path: path, reason: "not a file") }
        try checkOwner(facts, path)
        guard facts.st_mode & forbidden == 0 else { throw .exposed(path: path, mode: facts.st_mode & 0o7777) }
        var bytes = [UInt8](repeating: 0, count: maximumBytes + 1)
        let count = Glibc.read(descriptor, &bytes, bytes.count)
        guard count >= 0 else { throw .unreadable(path: path, reason: systemErrorText()) }
        guard count <= maximumBytes else { throw .noSecret(path: path, reason: "more than \(maximumBytes) bytes") }
        let line = bytes[..<count].prefix { $0 != UInt8(ascii: "\n") }
        guard !line.isEmpty else { throw .noSecret(path: path, reason: "its first line is empty") }
        return String(decoding: line, as: UTF8.self)
    }

    /// Creates a file that only its owner can read and write. Throws if there is one already.
    static func create(_ path: String, containing text: String) throws(SecretFileError) {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, S_IRUSR | S_IWUSR)
        guard descriptor >= 0 else { throw .notMade(path: path, reason: systemErrorText()) }
        defer { close(descriptor) }
        let bytes = [UInt8]("\(text)\n".utf8)
        guard write(descriptor, bytes, bytes.count) == bytes.count, fsync(descriptor) == 0 else {
            throw .notMade(path: path, reason: systemErrorText())
        }
    }
}

/// Why a secret cannot be used, or not be made.
package struct SecretFileError: ErrorWithExitStatus, Equatable {
    package let description: String
    package private(set) var exitStatus = ExitStatus.inputMissing

    package static func unreadable(path: String, reason: String) -> Self {
        Self(
            description: "cannot read \(path): \(reason); copy it from the original key folder, or make new keys with "
                + "dmd2 keys new FOLDER; to watch another user's run, get its status.secret and coordinator.public, and set DMD2_KEYS"
        )
    }

    static func notMade(path: String, reason: String) -> Self {
        Self(
            description: "cannot create \(path): \(reason); name a new folder in a place where you can write",
            exitStatus: .runFolderUnusable)
    }

    /// Somebody else owns the file, and could have chosen its content.
    static func otherOwner(path: String, owner: UInt32, user: UInt32) -> Self {
        Self(
            description:
                "\(path) belongs to user \(owner), not to you (user \(user)) or root; change that with chown, or "
                + "use your own keys")
    }

    package static func exposed(path: String, mode: UInt32) -> Self {
        Self(
            description:
                "\(path) has mode \(octal(mode)), so others can read or change it; run chmod 600, and make new "
                + "keys if the old ones may have leaked")
    }

    /// Others can replace what is in the folder.
    package static func exposedFolder(path: String, mode: UInt32) -> Self {
        Self(
            description: "\(path) has mode \(octal(mode)), so others can replace the keys in it; run chmod go-w, and "
                + "make new keys if these may have been replaced")
    }

    static func noSecret(path: String, reason: String) -> Self {
        Self(
            description: "\(path) has no valid key or token: \(reason); copy it from the original key folder, or make "
                + "new keys with dmd2 keys new FOLDER")
    }

    package static func exists(path: String) -> Self {
        Self(
            description: "\(path) exists already, and keys are never overwritten; name a new folder",
            exitStatus: .runFolderUnusable)
    }

    private static func octal(_ mode: UInt32) -> String { String(format: "%04o", mode) }
}
