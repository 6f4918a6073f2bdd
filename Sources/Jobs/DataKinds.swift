import DMDArrays
import DMDConfiguration
import DMDPictures
import DMDRuns
import DMDShowers
import DMDTextToImage
package import DMDTraining
import Synchronization

/// The kinds that configurations can choose.
package enum DataKinds {
    /// The first kind that matches is taken. Class images match everything that no other kind does.
    private static let registered = Mutex<[any DataKind.Type]>([
        ShowerKind.self, PlainArrayKind.self, PointKind.self, PipelineKind.self, CaptionKind.self, ClassImageKind.self,
    ])

    package static var all: [any DataKind.Type] { registered.withLock { $0 } }

    /// Makes a kind known to configurations, before all others. Tests do this.
    package static func register(_ kind: any DataKind.Type) { registered.withLock { $0.insert(kind, at: 0) } }
}

extension RunConfiguration {
    /// The kind of the run's data.
    package var kind: any DataKind {
        guard let kind = DataKinds.all.first(where: { $0.matches(self) }) else {
            preconditionFailure("RunConfiguration: no kind of data matches")
        }
        return kind.init(self)
    }
}
