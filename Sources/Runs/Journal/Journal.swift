package import DMDCoordination
import DMDFiles
import Foundation

/// The history of a run: an SQLite file in the run folder. Everything that a restarted coordinator needs is on disk
/// when the call returns. Steps and metrics may lose their last second in a power cut. Threading: one thread at a time.
package final class Journal {
    let database: Database
    private var isDurable: Bool?

    private init(_ database: consuming Database) { self.database = database }

    /// Opens a run's journal for writing, creating it if it is missing. Processes on other machines may read it
    /// meanwhile.
    ///
    /// Throws: if a later version of the program wrote it. It then stays as it is.
    package static func writing(path: String) throws(JournalError) -> Journal {
        let database = try Database(writing: path)
        try checkVersion(of: database)
        // A write-ahead log would let readers and the writer work at the same time. But its index is in memory that
        // only the processes of one machine share, so it fails on network file systems (https://sqlite.org/wal.html).
        // `persist` keeps the file of the rollback journal. So a commit needs no new file, for which there may be no
        // room.
        try database.execute("pragma journal_mode = persist")
        try database.execute(Schema.statements)
        // From here on, `PatientJournal` keeps what cannot be written, and the caller has other work.
        try database.execute("pragma busy_timeout = 1000")
        return Journal(database)
    }

    /// Opens an existing journal, also that of a live run. Writes nothing, unless a transaction must be undone whose
    /// writer has died. Throws: if a later version of the program wrote it.
    package static func reading(path: String) throws(JournalError) -> Journal {
        let database = try Database(reading: path)
        try checkVersion(of: database)
        return Journal(database)
    }

    /// False if SQLite finds damage in the file.
    static func isSound(path: String) -> Bool {
        let rows = try? Database(writing: path).rows("pragma quick_check(1)")
        return rows?.first?.first?.text == "ok"
    }

    private static func checkVersion(of database: borrowing Database) throws(JournalError) {
        let version = try database.rows("pragma user_version").first?.first?.integer ?? 0
        guard version <= Schema.version else { throw .newer(path: database.path, version: version) }
    }
}

// MARK: - Writing

extension Journal {
    /// Writes an entry. The coordinator calls this. Without a coordinator, rank 0 does.
    ///
    /// A step that is done again after a restart replaces its row, and so does a metric that is measured again.
    package func record(_ entry: JournalEntry) throws(JournalError) {
        switch entry {
        case .event(let launchNumber, let event): try record(event, launchNumber: launchNumber)
        case .planGranted(let launchNumber, let window):
            let row: Row = [
                "generation": .integer(launchNumber), "stage": .text(window.stage),
                "first_step": .integer(window.firstStep), "last_step": .integer(window.endStep - 1),
                "kinds": .text(runs(of: window.kinds.map(\.rawValue))),
                "checkpoint_after": .text(window.checkpointAfter.map(String.init).joined(separator: " ")),
                "stops_at_end": .integer(window.stopsAtEnd ? 1 : 0),
                "finishes_stage": .integer(window.finishesStage ? 1 : 0),
            ]
            try insert([row], into: "plans")
        case .stepsCompleted(let launchNumber, let stage, let firstStep, let kinds):
            let rows = zip(firstStep..., kinds).map { step, kind -> Row in
                [
                    "stage": .text(stage), "step": .integer(step), "kind": .text(kind.rawValue),
                    "student_updated": .integer(kind == .criticAndStudent ? 1 : 0),
                    "generation": .integer(launchNumber),
                ]
            }
            try insert(rows, into: "steps", durably: false)
        case .metrics(let metrics):
            let rows = metrics.map { metric -> Row in
                // SQLite stores NaN as null.
                [
                    "stage": .text(metric.stage), "step": .integer(metric.step), "name": .text(metric.name),
                    "value": .real(metric.value),
                ]
            }
            try insert(rows, into: "metrics", durably: false)
        case .checkpointCommitted(let stage, let step, let path, let manifestSHA256):
            let row: Row = [
                "stage": .text(stage), "step": .integer(step), "path": .text(path),
                "manifest_sha256": .text(manifestSHA256), "time_utc": .text(timeUTC()),
            ]
            try insert([row], into: "checkpoints")
        case .ratioChanged(let stage, let segment):
            // Later changes belong to an earlier attempt at the stage, which began again with other settings.
            try write(
                "delete from ratio_segments where stage = ? and first_step > ?",
                [[.text(stage), .integer(segment.firstStep)]])
            let row: Row = [
                "stage": .text(stage), "first_step": .integer(segment.firstStep), "ratio": .integer(segment.ratio),
                "anchor_step": .integer(segment.anchorStep),
            ]
            try insert([row], into: "ratio_segments")
        }
    }

    private func record(_ event: RunEvent, launchNumber: Int) throws(JournalError) {
        switch event {
        case .launchStarted(let ranks, _, _): try recordLaunchStart(launchNumber, ranks: ranks)
        case .launchEnded(let cause, _, _): try recordLaunchEnd(launchNumber, cause: cause)
        case .stageBegun(let stage, _, _, _, _, let declaration?) where declaration.batch > 0:
            let row: Row = [
                "stage": .text(stage), "batch": .integer(declaration.batch),
                "epoch_samples": .integer(declaration.epochSamples),
            ]
            try insert([row], into: "stages")
        default: break
        }
        let (kind, detail) = event.columns
        try recordEvent(launchNumber: launchNumber, kind: kind, detail: detail)
    }

    /// Something happened; `detail` becomes a JSON object.
    package func recordEvent(launchNumber: Int, kind: String, detail: [String: String]) throws(JournalError) {
        let row: Row = [
            "time_utc": .text(timeUTC()), "generation": .integer(launchNumber), "kind": .text(kind),
            "detail": .text(json(detail)),
        ]
        try insert([row], into: "events")
    }

    package func recordLaunchStart(_ launchNumber: Int, ranks: Int) throws(JournalError) {
        let row: Row = [
            "generation": .integer(launchNumber), "started_utc": .text(timeUTC()), "ranks": .integer(ranks),
        ]
        try insert([row], into: "generations")
    }

    package func recordLaunchEnd(_ launchNumber: Int, cause: String) throws(JournalError) {
        try write(
            "update generations set ended_utc = ?, cause = ? where generation = ?",
            [[.text(timeUTC()), .text(cause), .integer(launchNumber)]])
    }

    /// Forgets all that a stage has done, because it begins again. The events stay.
    func forget(stage: String) throws(JournalError) {
        for table in ["plans", "steps", "metrics", "checkpoints", "ratio_segments"] {
            try write("delete from \(table) where stage = ?", [[.text(stage)]])
        }
        try record(.rolledBack(stage: stage, toStep: 0, withdrawn: ""), launchNumber: lastLaunchNumber())
        if try history().setbacks[stage] != nil {
            try record(.ratesLowered(stage: stage, setbacks: 0), launchNumber: lastLaunchNumber())
        }
    }

    /// The value of each column.
    private typealias Row = KeyValuePairs<String, Value>

    /// Adds rows with the same columns, or replaces those with the same keys.
    private func insert(_ rows: [Row], into table: String, durably: Bool = true) throws(JournalError) {
        guard let columns = rows.first?.map(\.key) else { return }
        let places = columns.map { _ in "?" }.joined(separator: ", ")
        try write(
            "insert or replace into \(table) (\(columns.joined(separator: ", "))) values (\(places))",
            rows.map { $0.map(\.value) }, durably: durably)
    }

    /// Runs a statement for each list of values, in one transaction. `full` waits for the disk more often than `normal`.
    private func write(_ sql: String, _ rows: [[Value]], durably: Bool = true) throws(JournalError) {
        if isDurable != durably {
            try database.execute("pragma synchronous = \(durably ? "full" : "normal")")
            isDurable = durably
        }
        try database.execute("begin immediate")
        do {
            try database.execute(sql, forEach: rows)
            try database.execute("commit")
        } catch {
            // The first failure is the one to report. Rolling back fails only if SQLite has already done it.
            try? database.execute("rollback")
            throw error
        }
    }
}

/// The time now, ISO 8601 in UTC with milliseconds.
private func timeUTC() -> String { Date.now.formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true)) }

private func json(_ detail: [String: String]) -> String { JSONEncoder.sorted(.withoutEscapingSlashes).text(of: detail) }

/// Counts equal neighbours: `criticAndStudent 1, criticOnly 4`.
private func runs(of kinds: [String]) -> String {
    var runs: [(kind: String, count: Int)] = []
    for kind in kinds {
        if let last = runs.last, last.kind == kind {
            runs[runs.count - 1].count += 1
        } else {
            runs.append((kind, 1))
        }
    }
    return runs.map { "\($0.kind) \($0.count)" }.joined(separator: ", ")
}

/// A journal that cannot be read or written.
package struct JournalError: ErrorWithExitStatus, Equatable {
    package var path: String
    /// What was being done.
    package var operation: String
    /// SQLite's extended result code; 0 if SQLite found nothing wrong.
    package var code: Int32
    /// SQLite's words for it, or the whole reason.
    package var text: String

    package var exitStatus: ExitStatus { .runFolderUnusable }

    /// A journal that this program does not know how to use.
    static func newer(path: String, version: Int) -> JournalError {
        JournalError(
            path: path, operation: "opening", code: 0,
            text:
                "a later version of dmd2 wrote it (format \(version); this program knows \(Schema.version)): use that "
                + "version, or begin again with --fresh")
    }

    /// SQLite's code if a transaction must be undone whose writer has died, and this connection may not write.
    static let unfinishedTransaction: Int32 = 776

    /// True if the failure may go away: the disk is full (SQLite's code 13), or the quota of files (14). Or the system
    /// refused the operation (10), or somebody reads the file for long (5).
    package var mayGoAway: Bool { [5, 10, 13, 14].contains(code & 0xFF) }

    package var description: String {
        switch code {
        case 0: "journal \(path): \(text)"
        case Self.unfinishedTransaction:
            "journal \(path): its writer died in the middle of a transaction, which must be rolled back: run dmd2 status as a "
                + "user who can write there"
        default:
            "journal \(path): \(operation) failed (\(text), SQLite code \(code)): check that the folder is writable and "
                + "the disk is not full; if the journal is damaged, move it away, because the checkpoints do not need it"
        }
    }
}

/// The journal's tables. Users query them with `sqlite3`, so names do not change.
enum Schema {
    /// Raise this if earlier versions of the program must not write to the journal any more. They then refuse it.
    static let version = 1

    static let statements = """
        create table if not exists events (
            id integer primary key, time_utc text not null, generation integer not null, kind text not null,
            detail text not null);
        create table if not exists generations (
            generation integer primary key, started_utc text not null, ended_utc text, ranks integer not null,
            cause text);
        create table if not exists plans (
            id integer primary key, generation integer not null, stage text not null, first_step integer not null,
            last_step integer not null, kinds text not null, checkpoint_after text not null,
            stops_at_end integer not null, finishes_stage integer not null);
        create table if not exists steps (
            stage text not null, step integer not null, kind text not null, student_updated integer not null,
            generation integer not null, primary key (stage, step)) without rowid;
        create table if not exists metrics (
            stage text not null, step integer not null, name text not null, value real,
            primary key (stage, name, step)) without rowid;
        create table if not exists checkpoints (
            stage text not null, step integer not null, path text not null, manifest_sha256 text not null,
            time_utc text not null, primary key (stage, step)) without rowid;
        create table if not exists ratio_segments (
            stage text not null, first_step integer not null, ratio integer not null, anchor_step integer not null,
            primary key (stage, first_step)) without rowid;
        create table if not exists stages (
            stage text primary key, batch integer not null, epoch_samples integer not null) without rowid;
        create view if not exists sample_ledger as
            select stage, step, generation, step * batch as first_sample, (step + 1) * batch - 1 as last_sample,
                step * batch / epoch_samples as first_epoch,
                ((step + 1) * batch - 1) / epoch_samples as last_epoch,
                coalesce(lag((step + 1) * batch) over (partition by stage order by step), 0) as expected_first_sample
            from steps join stages using (stage);
        pragma user_version = \(version);
        """
}
