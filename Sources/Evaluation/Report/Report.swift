import DMDFiles
import Foundation

/// The page about a run: one HTML file that needs nothing else, neither network nor scripts.
package enum Report {
    /// A notebook shows the page up to here.
    private static let endOfSummary: Markup = "<!-- end of summary -->"

    package static func html(_ contents: ReportContents) -> String {
        let page: Markup = """
            <!DOCTYPE html>
            <html lang="en">
            <head>
            <meta charset="utf-8">
            <meta name="viewport" content="width=device-width, initial-scale=1">
            <title>\(contents.title) · \(contents.runName)</title>
            <style>
            \(reportStyle)
            </style>
            </head>
            <body>
            <main>
            \(header(contents))
            \(contents.result.flatMap(tiles))
            \((contents.result?.sections ?? []).map(answer))
            \(section("Samples", contents.grids, list: "grids", grid))
            \(plots("Samples", contents, .examples))
            \(plots("Real examples", contents, .realExamples))
            \(section("Pairs of columns", contents.scatters, list: "curves") { PairPlot($0).markup })
            \(plots("Calibration given the conditions", contents, .calibration))
            \(Self.endOfSummary)
            \(contents.rows.map(answer))
            \(contents.result.map(figures))
            \(section("Observables", contents.distributions, list: "curves") { DistributionPlot($0).markup })
            \(plots("Distributions", contents, .data))
            \(plots("Training", contents, .training))
            \(contents.stages.isEmpty ? nil : time(contents.stages))
            \(contents.facts.isEmpty ? nil : facts(contents.facts))
            \(contents.events.isEmpty ? nil : events(contents.events))
            \(contents.configuration.isEmpty ? nil : configuration(contents.configuration))
            </main>
            </body>
            </html>

            """
        return page.text
    }

    private static func section<Item>(
        _ title: String, _ items: [Item], list: String, _ content: (Item) -> Markup
    ) -> Markup? {
        guard !items.isEmpty else { return nil }
        return "<h2>\(title)</h2>\n<div class=\"\(list)\">\n\(items.map(content))\n</div>"
    }

    private static func plots(
        _ title: String, _ contents: ReportContents, _ subject: ReportContents.Curve.Subject
    ) -> Markup? {
        section(title, contents.curves.filter { $0.subject == subject }, list: "curves") { CurvePlot($0).markup }
    }

    private static func header(_ contents: ReportContents) -> Markup {
        let introduction = contents.result?.introduction ?? ""
        let lede: Markup? = introduction.isEmpty ? nil : "<p class=\"lede\">\(introduction)</p>"
        return """
            <header>
            <p class="eyebrow">\(contents.runName)</p>
            <h1>\(contents.title)</h1>
            \(lede)
            <p class="note">\(contents.privacyNote)</p>
            </header>
            """
    }

    private static func tiles(_ result: EvaluationResult) -> Markup? {
        let tiles: [Markup] = result.highlights.map {
            "<div class=\"tile\"><b>\($0.value)</b><span>\($0.meaning)</span></div>"
        }
        return tiles.isEmpty ? nil : "<div class=\"tiles\">\n\(tiles)\n</div>"
    }

    private static func answer(_ section: EvaluationResult.Section) -> Markup {
        let sentences: [Markup] = section.sentences.map { "<p>\($0)</p>" }
        let items: [Markup] = section.items.prefix(10).map { "<li>\($0)</li>" }
        return """
            <h2>\(section.title)</h2>
            \(sentences.first)
            \(items.isEmpty ? nil : "<ul>\(items)</ul>")
            \(Array(sentences.dropFirst()))
            \(table(section.table, notes: [section.note]))
            """
    }

    private static func figures(_ result: EvaluationResult) -> Markup {
        """
        <h2>\(result.sections.isEmpty ? "Evaluation" as String : "Further figures")</h2>
        \(table(result.table, notes: result.remarks + [result.note] + result.omissions))
        """
    }

    private static func table(_ lines: [[String]], notes: [String]) -> Markup {
        let notes: [Markup] = notes.filter { !$0.isEmpty }.map { "<p class=\"note\">\($0)</p>" }
        return """
            <div class="card"><table>
            <thead>\(row(lines[0], cell: "th"))</thead>
            <tbody>
            \(lines.dropFirst().map { row($0, cell: "td") })
            </tbody></table></div>
            \(notes)
            """
    }

    private static func row(_ cells: [String], cell: String) -> Markup {
        let others: [Markup] = cells.dropFirst().map { "<\(cell)>\($0)</\(cell)>" }
        let start: Markup = cells[0].hasPrefix(" ") ? "<tr class=\"detail\">" : "<tr>"
        return "\(start)<th>\(cells[0])</th>\(others)</tr>"
    }

    private static func grid(_ grid: ReportContents.Grid) -> Markup {
        """
        <figure class="grid"><figcaption>\(grid.caption)</figcaption>\
        <img alt="\(grid.caption)" src="data:image/png;base64,\(Data(grid.png).base64EncodedString())"></figure>
        """
    }

    private static func time(_ stages: [ReportContents.Stage]) -> Markup {
        let total = stages.reduce(0) { $0 + $1.wallSeconds }
        func percent(_ stage: ReportContents.Stage) -> String {
            String(format: "%.1f", total > 0 ? 100 * stage.wallSeconds / total : 0)
        }
        let parts: [Markup] = stages.enumerated().map { index, stage in
            "<i class=\"c\(index % 6)\" style=\"width: \(percent(stage))%\"></i>"
        }
        let rows: [Markup] = stages.enumerated().map { index, stage in
            """
            <tr><th><i class="key c\(index % 6)"></i>\(stage.name)</th>\
            <td>\(NumberText.duration(seconds: stage.wallSeconds))</td><td>\(percent(stage)) %</td></tr>
            """
        }
        return """
            <h2>Wall time</h2>
            <div class="card">
            <div class="bar">\(parts)</div>
            <table><tbody>
            \(rows)
            <tr><th>all stages</th><td>\(NumberText.duration(seconds: total))</td><td></td></tr>
            </tbody></table></div>
            """
    }

    private static func facts(_ facts: [ReportContents.Fact]) -> Markup {
        let entries: [Markup] = facts.map { "<dt>\($0.label)</dt><dd>\($0.value)</dd>" }
        return "<h2>Run</h2>\n<div class=\"card\"><dl>\n\(entries)\n</dl></div>"
    }

    private static func events(_ events: [ReportContents.Event]) -> Markup {
        let rows: [Markup] = events.map { event in
            let details: [Markup] = event.details.map { "<span><i>\($0.label)</i> \($0.value)</span>" }
            return "<tr><td>\(event.time)</td><td>\(event.name)</td><td>\(details)</td></tr>"
        }
        return """
            <h2>Events</h2>
            <div class="card events"><table>
            <thead><tr><th>time (UTC)</th><th>event</th><th>details</th></tr></thead>
            <tbody>
            \(rows)
            </tbody></table></div>
            """
    }

    private static func configuration(_ text: String) -> Markup {
        """
        <h2>Configuration</h2>
        <details><summary>The resolved configuration</summary>
        <pre>\(text)</pre></details>
        """
    }
}

/// HTML or SVG text. Text that is interpolated into a literal is escaped, unless it is markup itself. So no text from
/// outside can become a tag.
struct Markup: ExpressibleByStringInterpolation {
    private(set) var text: String

    init(stringLiteral value: String) { text = value }
    init(stringInterpolation: StringInterpolation) { text = stringInterpolation.text }

    struct StringInterpolation: StringInterpolationProtocol {
        fileprivate var text = ""

        init(literalCapacity: Int, interpolationCount: Int) { text.reserveCapacity(literalCapacity) }

        mutating func appendLiteral(_ literal: String) { text += literal }

        mutating func appendInterpolation(_ markup: Markup) { text += markup.text }

        /// Markup that may be missing.
        mutating func appendInterpolation(_ markup: Markup?) { text += markup?.text ?? "" }

        /// Several pieces, one per line.
        mutating func appendInterpolation(_ pieces: [Markup]) { text += pieces.map(\.text).joined(separator: "\n") }

        mutating func appendInterpolation(_ number: Int) { text += String(number) }

        mutating func appendInterpolation(_ string: String) {
            for character in string.unicodeScalars {
                switch character {
                case "&": text += "&amp;"
                case "<": text += "&lt;"
                case ">": text += "&gt;"
                case "\"": text += "&quot;"
                case "'": text += "&#39;"
                default: text.unicodeScalars.append(character)
                }
            }
        }
    }
}

/// The style sheet of a report, for light and dark screens, narrow and wide, and paper.
let reportStyle: Markup = """
    :root { color-scheme: light dark;
      --page: #f6f7f9; --card: #ffffff; --ink: #1b2330; --quiet: #667085; --line: #e2e6ec; --accent: #2563c9;
      --c0: #2563c9; --c1: #d9680a; --c2: #12875f; --c3: #c9304f; --c4: #7a4fd0; --c5: #5d6b80; }
    @media (prefers-color-scheme: dark) { :root {
      --page: #12161d; --card: #1a2029; --ink: #e6eaf0; --quiet: #93a0b4; --line: #2b3441; --accent: #7aaaf7;
      --c0: #7aaaf7; --c1: #f5a053; --c2: #4cc79a; --c3: #f27a90; --c4: #b296f5; --c5: #9aa8bd; } }
    * { box-sizing: border-box; }
    body { margin: 0; background: var(--page); color: var(--ink);
      font: 15px/1.55 system-ui, -apple-system, "Segoe UI", Roboto, "Noto Sans", "DejaVu Sans", sans-serif; }
    main { max-width: 1180px; margin: 0 auto; padding: 40px 24px 64px; }
    h1 { font-size: 30px; line-height: 1.2; margin: 4px 0 8px; letter-spacing: -0.01em; }
    h2 { font-size: 18px; margin: 44px 0 14px; }
    .eyebrow { margin: 0; color: var(--accent); font-weight: 600; }
    .lede { margin: 0; font-size: 17px; color: var(--quiet); }
    .quiet, .note { color: var(--quiet); font-weight: 400; }
    .note { font-size: 13px; margin: 10px 2px 0; }
    .card, .curve, .grid, .tile, details { background: var(--card); border: 1px solid var(--line);
      border-radius: 10px; }
    .tiles { display: grid; grid-template-columns: repeat(auto-fit, minmax(220px, 1fr)); gap: 16px; margin-top: 28px; }
    .tile { padding: 16px 20px; }
    .tile b { display: block; font-size: 30px; line-height: 1.25; font-weight: 650; }
    .tile span { color: var(--quiet); font-size: 13px; }
    .card { padding: 6px 20px; overflow-x: auto; }
    table { border-collapse: collapse; width: 100%; font-variant-numeric: tabular-nums; }
    th, td { text-align: right; padding: 9px 0 9px 24px; border-bottom: 1px solid var(--line); white-space: nowrap; }
    th:first-child, td:first-child { text-align: left; padding-left: 0; }
    tr:last-child td, tr:last-child th { border-bottom: 0; }
    thead th { color: var(--quiet); font-weight: 500; font-size: 13px; }
    tbody th { font-weight: 600; }
    .detail { color: var(--quiet); } .detail th { font-weight: 400; padding-left: 16px; }
    .dots { stroke: var(--series); stroke-width: 2.4; stroke-linecap: round; opacity: 0.7; }
    .grids { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(280px, 100%), 1fr)); gap: 16px; }
    .grid { margin: 0; padding: 14px; min-width: 0; }
    .grid img { display: block; width: 100%; max-height: 90vh; object-fit: contain;
      image-rendering: pixelated; border-radius: 4px; }
    figcaption { font-weight: 600; margin-bottom: 8px; }
    .curves { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(440px, 100%), 1fr)); gap: 16px; }
    .curve { margin: 0; padding: 14px 16px 10px; }
    .curve svg { display: block; width: 100%; height: auto; }
    .curve svg svg { overflow: hidden; }
    .curve text { fill: var(--quiet); font-size: 12px; font-variant-numeric: tabular-nums; }
    .rule { stroke: var(--line); } .tick { stroke: var(--quiet); }
    .curve polyline { fill: none; stroke: var(--series); stroke-width: 1.8; stroke-linejoin: round; }
    .curve polygon { fill: var(--series); opacity: 0.16; }
    .curve circle { fill: var(--series); }
    .c0 { --series: var(--c0); } .c1 { --series: var(--c1); } .c2 { --series: var(--c2); }
    .c3 { --series: var(--c3); } .c4 { --series: var(--c4); } .c5 { --series: var(--c5); }
    .legend { list-style: none; display: flex; flex-wrap: wrap; gap: 4px 18px; margin: 6px 0 0; padding: 0;
      font-size: 13px; }
    .legend i { display: inline-block; width: 14px; height: 3px; border-radius: 2px; margin: 0 7px 3px 0;
      background: var(--series); }
    .legend b { font-weight: 500; color: var(--quiet); font-variant-numeric: tabular-nums; }
    .bar { display: flex; height: 14px; gap: 2px; border-radius: 7px; overflow: hidden; margin: 14px 0 6px; }
    .bar i { background: var(--series); min-width: 2px; }
    .key { display: inline-block; width: 10px; height: 10px; border-radius: 3px; margin-right: 9px;
      background: var(--series); }
    dl { display: grid; grid-template-columns: max-content 1fr; gap: 6px 24px; margin: 10px 0; }
    dt { color: var(--quiet); } dd { margin: 0; overflow-wrap: anywhere; }
    details { padding: 0 20px; } details[open] { padding-bottom: 14px; }
    summary { cursor: pointer; padding: 11px 0; font-weight: 600; }
    pre { margin: 0; overflow-x: auto; font: 13px/1.5 ui-monospace, "SF Mono", Menlo, "DejaVu Sans Mono", monospace; }
    .events { max-height: 420px; overflow: auto; }
    .events th, .events td { text-align: left; vertical-align: top; }
    .events td:first-child { width: 1%; color: var(--quiet); } .events td:nth-child(2) { width: 1%; }
    .events td:last-child { white-space: normal; overflow-wrap: anywhere; }
    .events span { margin-right: 18px; } .events i { font-style: normal; color: var(--quiet); }
    @media print { body { background: none; } details:not([open]) { display: none; } .events { max-height: none; } }
    """
