package import DMDDatasets
import DMDFiles
import Foundation

/// The columns of a table that name people or single things. It goes by their names, their cells, and what else they determine.
package struct Identities {
    /// What each such column holds, by its place among the values and then the conditions.
    package private(set) var found: [Int: String] = [:]

    /// The place of the column that tells the most people apart; nil if none has more than a few.
    let people: Int?

    /// More different values than these are no longer a few kinds of something.
    private static let mostKinds = 10
    /// A value that fewer people have is as good as a name.
    private static let fewestHolders = 5

    package init(_ arrays: ArrayData) throws(DatasetError) {
        let (columns, fields) = (arrays.values + arrays.conditions, arrays.valueFields + arrays.conditionFields)
        let runs = arrays.sampledRuns(mostNumbers: 1 << 19)
        var sample = columns.map { _ in [Double]() }
        for run in runs {
            for place in columns.indices where fields[place].width == 1 {
                sample[place] += try columns[place].examples(run)
            }
        }
        var people: [Int] = []
        for (place, field) in fields.enumerated() where field.width == 1 && field.time == nil {
            guard let (kind, isPersonal) = Self.kind(of: field, sample[place]) else { continue }
            found[place] = kind
            if isPersonal { people.append(place) }
        }
        // Whatever has one date of birth is a person.
        let births = fields.indices.filter { fields[$0].width == 1 && Heading(fields[$0].name).isBirthDate }
        for place in fields.indices where found[place] == nil && fields[place].width == 1 {
            guard births.contains(where: { $0 != place && Self.singlesOut(sample[$0], among: sample[place]) }) else {
                continue
            }
            found[place] = "values that each belong to one date of birth"
            people.append(place)
        }
        let counts = people.map { (place: $0, count: Set(sample[$0].filter { !$0.isNaN }).count) }
        self.people = counts.filter { $0.count > 2 * Self.mostKinds }.max { $0.count < $1.count }?.place
        for place in fields.indices where found[place] == nil && fields[place].width == 1 {
            found[place] = people.first { Self.singlesOut(sample[place], among: sample[$0]) }
                .map { "values that single out the people in `\(fields[$0].name.onOneLine)`" }
        }
    }

    private static func kind(of field: Field, _ sample: [Double]) -> (String, isPersonal: Bool)? {
        let heading = Heading(field.name)
        let cells = field.words?.filter { !$0.isEmpty }
        guard cells != nil || sample.allSatisfy({ $0.isNaN || $0 >= 0 && $0 == $0.rounded() }) else { return nil }
        let numbers = cells == nil ? Set(sample.filter { !$0.isNaN }) : []
        let count = cells?.count ?? numbers.count
        let some = cells?.spread(atMost: 200) ?? []
        func share(_ holds: (String) -> Bool) -> Double {
            Double(some.count(where: holds)) / Double(max(1, some.count))
        }
        if share(isEmailAddress) > 0.2 { return ("e-mail addresses", true) }
        if cells != nil, count > 2, heading.isName || share(hasTitle) > 0.5 { return ("names", true) }
        if heading.isPhone, count > 2, numbers.count(where: { $0 >= 1e4 }) > 2 || share(isLongCode) > 0.2 {
            return ("phone numbers", true)
        }
        guard count > mostKinds else { return nil }
        if heading.isPerson, cells != nil || heading.isNumbering || heading.isKey { return ("people", true) }
        if share({ !firstNames.isDisjoint(with: Heading($0).words.prefix(3)) }) > 0.2 { return ("names", true) }
        if heading.isPersonal, cells != nil || 2 * numbers.count(where: { $0 >= 1e4 }) > count {
            return ("addresses or personal numbers", true)
        }
        let isDate = some.first.map { cell in TimeForm.all.contains { $0.including(cell) != nil } } ?? false
        if !isDate && share(isLongCode) > 0.5 || 2 * count <= sample.count && areLongCodes(numbers, field.kind) {
            return ("long codes, such as phone numbers", true)
        }
        let isKey = heading.isKey && 20 * count > sample.count || heading.isNumbering && 2 * count > sample.count
        return isKey ? ("identifiers", false) : nil
    }

    private static func hasTitle(_ cell: String) -> Bool {
        cell.starts(with: /(Dr|Prof|Mrs?|Ms|Herr|Frau|Mme|Sra?)\.? +\p{Lu}/)
    }

    private static func isEmailAddress(_ cell: String) -> Bool {
        let parts = cell.split(separator: "@")
        return parts.count == 2 && parts[1].contains(".") && parts[1].contains(where: \.isLetter)
    }

    /// Amounts and ranges have commas, currencies or words between their digits.
    private static func isLongCode(_ cell: String) -> Bool {
        let isOneWord = cell.allSatisfy { $0.isLetter || $0.isNumber || "-_:".contains($0) }
        return cell.count(where: \.isNumber) >= 7
            && (isOneWord || cell.allSatisfy { $0.isNumber || "+-./() x".contains($0) })
    }

    /// They have one length and any last digit. So do counts of seconds since 1970, but these all begin with a 1.
    private static func areLongCodes(_ numbers: Set<Double>, _ kind: NumberKind) -> Bool {
        guard !kind.fitsFloat32, numbers.allSatisfy({ $0 >= 1e8 && $0 < 0x1p53 }) else { return false }
        let lengths = Dictionary(grouping: numbers) { Int(log10($0)) }
        let areTimes = [1e9, 1e12, 1e15].contains { unit in numbers.allSatisfy { (0.5...2.2).contains($0 / unit) } }
        return !areTimes && lengths.values.contains { 5 * $0.count > 4 * numbers.count }
            && Set(numbers.map { fmod($0, 10) }).count > 5
    }

    /// True if each of the `people` nearly always has one value, and most share theirs with few others, as with a salary.
    private static func singlesOut(_ values: [Double], among people: [Double]) -> Bool {
        var (own, repeats, changes) = ([Double: Double](), 0, 0)
        for (person, value) in zip(people, values) where !person.isNaN && !value.isNaN {
            guard let earlier = own.updateValue(value, forKey: person) else { continue }
            if earlier == value { repeats += 1 } else { changes += 1 }
            if changes > 50 + repeats { return false }
        }
        let holders = Dictionary(own.values.map { ($0, 1) }, uniquingKeysWith: +)
        return repeats >= max(10, 5 * changes)
            && 2 * holders.values.filter { $0 < fewestHolders }.reduce(0, +) > own.count
    }

    /// Common ones of many countries, and what made-up names begin with.
    private static let firstNames = Heading.people.union(
        Heading(
            """
            james john robert michael william david richard joseph thomas charles christopher daniel matthew anthony mark paul
            steven andrew joshua kevin brian george edward jason ryan jacob eric peter frank henry oliver jack noah liam ben sam
            tom alex mary patricia jennifer linda elizabeth barbara susan jessica sarah sara karen lisa nancy ashley emily
            michelle amanda melissa laura amy anna ana emma olivia sophia sofia mia alice julia hannah grace eva clara nina ada
            maria jose juan luis carlos antonio miguel carmen jean pierre marie hans klaus stefan lukas jan lars giuseppe marco
            luca ivan olga elena mohamed mohammed muhammad ahmed ali omar fatima aisha raj amit priya wei li chen yuki mr mrs
            """
        ).words)
}

/// What the name of a column says.
private struct Heading {
    /// In lower case. `customerID` has two.
    let words: [String]
    /// Without a last word such as `number` or `id`.
    private let stem: String
    let isNumbering: Bool, isKey: Bool

    static let people = set(
        """
        person customer client patient employee user member buyer seller owner holder driver passenger student teacher doctor
        physician author guest applicant contact manager agent participant respondent donor recipient sender player
        subject attending nurse clinician assignee
        kunde kunden mitarbeiter cliente paciente
        """)
    private static let names = set(
        "name names surname forename nickname vorname nachname nom prenom prénom nombre apellido nome cognome")
    private static let partsOfNames = set("first last full given family middle maiden real legal display")
    private static let phones = set(
        "phone telephone tel mobile cellphone fax telefon telefono teléfono téléphone handy")
    private static let personal = set(
        "ssn socialsecurity iban passport account creditcard card license licence licenseplate vin ip mac address adresse street "
            + "password useragent mrn nhs")
    /// What people do to a record, as in `approved_by`.
    private static let deeds = set(
        "approved created modified updated reviewed signed entered submitted reported handled checked seen")

    private static func set(_ words: String) -> Set<String> { Set(Self(words).words) }

    init(_ name: String) {
        let spaced = zip(" " + name, name).map { ($0.isLowercase && $1.isUppercase ? " " : "") + String($1) }
        words = spaced.joined().lowercased().split { !$0.isLetter }.map(String.init)
        isKey = ["id", "uuid", "guid", "identifier", "serial"].contains(words.last)
        isNumbering = words.count > 1 && ["number", "no", "nr", "num", "code", "key"].contains(words.last)
        stem = words.dropLast(isKey || isNumbering ? 1 : 0).joined()
    }

    /// One of these `nouns`, as the last word or in a word such as `phonenumber`.
    private func ends(with nouns: Set<String>) -> Bool {
        nouns.contains(words.dropLast(isKey || isNumbering ? 1 : 0).last ?? "")
            || nouns.contains { stem == $0 || stem == $0 + "number" || stem == $0 + "id" }
    }

    /// Not `product name`.
    var isName: Bool {
        let owner = stem.hasSuffix("name") ? String(stem.dropLast(4)) : ""
        return Self.names.contains(stem) || Self.people.contains { owner.hasPrefix($0) || owner.hasSuffix($0) }
            || Self.partsOfNames.contains { owner.hasSuffix($0) } || Self.deeds.contains { stem.hasSuffix($0 + "by") }
    }
    var isBirthDate: Bool { stem.contains(/^dob$|^born$|birth(date|day)|dateofbirth|geburtsdatum/) }
    var isPerson: Bool { ends(with: Self.people) }
    var isPhone: Bool { ends(with: Self.phones) }
    var isPersonal: Bool { ends(with: Self.personal) }
}

extension ArrayData {
    /// Runs of neighbouring rows that are spread from the first to the last. They have about `mostNumbers` numbers, and at least 500 rows.
    func sampledRuns(mostNumbers: Int) -> [Range<Int>] {
        let all = (0..<count).batches(ofRowsOf: 1, numbers: 100)
        let wanted = max(5, min(1000, mostNumbers / 100 / (valueFields.width + conditionFields.width)))
        return all.count <= wanted ? all : all.dropLast().spread(count: wanted - 1) + all.suffix(1)
    }
}
