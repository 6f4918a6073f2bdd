import CDMDZeroMQ
package import DMDCoordination
import DMDFiles
import Glibc

/// The role of a key's holder. It decides what the holder may do.
package enum KeyRole: String, Sendable, CaseIterable {
    /// Proves to clients that they talk to their coordinator.
    case coordinator
    /// Lets a worker process take part in the run.
    case worker
    /// Lets a command change the run, and ask how it is.
    case control
    /// Lets a command ask how the run is.
    case status
}

/// A folder of CURVE keys: `ROLE.public` and `ROLE.secret` for every role, and `http.token`.
///
/// A client needs only `coordinator.public` and the secret of its own role. So you give somebody a role by copying
/// these files. The coordinator needs its own secret and the public halves of the others.
package struct KeyFolder: Sendable, Equatable {
    package let path: String

    /// A folder that exists or is to be created.
    package init(_ path: String) { self.path = path }

    /// Makes the folder, which must not exist, with new keys for every role: mode 0700, files 0600.
    package func create() throws {
        guard mkdir(path, S_IRWXU) == 0 else {
            throw errno == EEXIST
                ? SecretFileError.exists(path: path) : .notMade(path: path, reason: systemErrorText())
        }
        for role in KeyRole.allCases {
            let pair = try CurveKey.newPair()
            try SecretFile.create(publicPath(role), containing: pair.publicText)
            try SecretFile.create(secretPath(role), containing: pair.secretText)
        }
        var generator = SystemRandomNumberGenerator()
        let digits = (0..<4).map { _ in String(generator.next() | 1 << 63, radix: 16) }
        try SecretFile.create("\(path)/http.token", containing: digits.joined())
    }

    /// Makes new keys, unless the folder has usable ones that nobody else can read.
    package func createIfUnusable() throws {
        var isUsable: Bool {
            (try? coordinatorKeys()) != nil && KeyRole.allCases.allSatisfy { (try? clientKeys($0)) != nil }
        }
        if isUsable { return }
        try AtomicFile.remove(path)
        try create()
        guard isUsable else {
            throw CommandFailure(
                .runFolderUnusable,
                "the file system of \(path) cannot keep keys private; make some on another disk with dmd2 keys new FOLDER, "
                    + "and set coordinator.keys to that folder")
        }
    }

    /// The keys that the coordinator needs.
    package func coordinatorKeys() throws(SecretFileError) -> CoordinatorKeys {
        try SecretFile.checkFolder(path)
        var allowed: [CurveKey: KeyRole] = [:]
        for role in [KeyRole.worker, .control, .status] { allowed[try publicKey(role)] = role }
        return CoordinatorKeys(secret: try secretKey(.coordinator).key, allowed: allowed)
    }

    /// The keys of a client with this role.
    package func clientKeys(_ role: KeyRole) throws -> ClientKeys {
        try SecretFile.checkFolder(path)
        let (secret, text) = try secretKey(role)
        return ClientKeys(
            coordinator: try publicKey(.coordinator), publicHalf: try secret.publicHalf(writtenAs: text),
            secretHalf: secret)
    }

    /// True if this folder has the secret of a role, so that its reader can act in that role.
    package func holdsSecret(of role: KeyRole) -> Bool { access(secretPath(role), F_OK) == 0 }

    private func publicPath(_ role: KeyRole) -> String { "\(path)/\(role.rawValue).public" }
    private func secretPath(_ role: KeyRole) -> String { "\(path)/\(role.rawValue).secret" }

    private func publicKey(_ role: KeyRole) throws(SecretFileError) -> CurveKey {
        try key(SecretFile.readPublic(publicPath(role)), at: publicPath(role))
    }

    private func secretKey(_ role: KeyRole) throws(SecretFileError) -> (key: CurveKey, text: String) {
        let text = try SecretFile.read(secretPath(role))
        return (try key(text, at: secretPath(role)), text)
    }

    private func key(_ text: String, at path: String) throws(SecretFileError) -> CurveKey {
        guard let key = CurveKey(text) else {
            throw .noSecret(path: path, reason: "its first line is not \(CurveKey.characterCount) characters of Z85")
        }
        return key
    }
}

/// The keys with which a coordinator proves who it is and recognises the others.
package struct CoordinatorKeys: Sendable {
    let secret: CurveKey
    let allowed: [CurveKey: KeyRole]
}

/// The keys with which a client speaks to its own coordinator and to no other.
package struct ClientKeys: Sendable {
    let coordinator: CurveKey
    let publicHalf: CurveKey
    let secretHalf: CurveKey
}

/// One half of a CURVE key pair: 32 bytes, written as 40 characters of Z85 (ZeroMQ's RFC 32).
package struct CurveKey: Hashable, Sendable {
    static let byteCount = 32
    static let characterCount = 40

    /// The key as ZeroMQ's options take it.
    let bytes: [UInt8]

    init(bytes: [UInt8]) {
        precondition(bytes.count == Self.byteCount, "a key of \(bytes.count) bytes instead of \(Self.byteCount)")
        self.bytes = bytes
    }

    /// Reads 40 characters; nil if they are not a key.
    init?(_ text: String) {
        // The library's decoder relies on the right length, and uses each character as an index into a table.
        guard text.utf8.count == Self.characterCount, text.utf8.allSatisfy({ (33...125).contains($0) }) else {
            return nil
        }
        var bytes = [UInt8](repeating: 0, count: Self.byteCount)
        guard zmq_z85_decode(&bytes, text) != nil else { return nil }
        self.bytes = bytes
    }

    /// The public half that belongs to this secret one.
    func publicHalf(writtenAs text: String) throws(MessagingError) -> CurveKey {
        var characters = [CChar](repeating: 0, count: Self.characterCount + 1)
        guard zmq_curve_public(&characters, text) == 0 else { throw .lastFailure(of: "deriving a public key") }
        guard let key = CurveKey(String(field: characters)) else {
            throw .libraryFailure(operation: "deriving a public key", code: 0, text: "not a key")
        }
        return key
    }

    /// A new pair, both halves as text.
    static func newPair() throws(MessagingError) -> (publicText: String, secretText: String) {
        var publicCharacters = [CChar](repeating: 0, count: characterCount + 1)
        var secretCharacters = publicCharacters
        guard zmq_curve_keypair(&publicCharacters, &secretCharacters) == 0 else {
            throw .lastFailure(of: "making a key pair")
        }
        return (String(field: publicCharacters), String(field: secretCharacters))
    }
}

extension ClientMessage {
    /// True if the holder of a key with this role may send this message. Nil means that no keys are in use. Then
    /// everybody on this machine may send it.
    package func isAllowed(to role: KeyRole?) -> Bool {
        switch (role, self) {
        case (nil, _): true
        case (.worker, .worker): true
        case (.control, .control): true
        case (.status, .control(.status)): true
        case (.worker, .control), (.control, .worker), (.status, _), (.coordinator, _): false
        }
    }
}
