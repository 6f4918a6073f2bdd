import ArgumentParser
import DMDCoordination
import DMDLibrary
import DMDPages
import DMDRuns
import Glibc

/// A web page that draws what people type. Only this machine can open it.
struct ServeCommand: ParsableCommand {
    static let configuration = ToolDescription.serve.configuration(
        discussion: """
            Open the printed address in a browser. Unless you name a run or a file, it uses the bundled student.
            """)

    @Argument(help: "A run folder, a configuration file, or a file of weights.")
    var network: String?

    @Flag(help: "Sample from the teacher, which needs many network calls per picture.")
    var teacher = false

    @Option(help: "The port of the page.")
    var port: UInt16 = 8080

    func run() throws {
        let network = try PromptedNetwork(network, isTeacher: teacher, step: nil, values: nil)
        let server: HTTPServer
        let desk = PictureDesk { order, isWanted in
            try network.picture(of: order.prompt, seed: order.seed, while: isWanted).png()
        }
        let pages = PromptPages(notice: { network.notice(about: [$0]) }, order: desk.order)
        do {
            server = try HTTPServer(host: "127.0.0.1", port: port, pages.serve)
        } catch {
            throw CommandFailure(
                .unavailable, "port \(port) cannot be used (\(error)); choose another with --port")
        }
        // The first process of a container ignores signals that it has not asked for.
        if getpid() == 1 { for number in [SIGINT, SIGTERM] { signal(number) { _exit(128 + $0) } } }
        print("http://127.0.0.1:\(server.port) draws with \(network.name). Ctrl-C ends it.")
        try server.wait()
    }
}
