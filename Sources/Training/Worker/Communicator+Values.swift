package import DMDCommunication
import Foundation

// Small values travel as JSON. All of these are collective.
extension Communicator {
    /// The value of rank `root`, on all ranks. What the others pass is ignored.
    package func broadcast<Value: Codable>(value: Value, from root: Int = 0) throws -> Value {
        let message = try broadcast(message: rank == root ? Array(JSONEncoder().encode(value)) : [], from: root)
        return try JSONDecoder().decode(Value.self, from: Data(message))
    }

    /// The values of all ranks in their order, on rank 0. Empty on the others.
    package func gather<Value: Codable>(value: Value) throws -> [Value] {
        try gather(Array(JSONEncoder().encode(value))).map { try JSONDecoder().decode(Value.self, from: Data($0)) }
    }

    /// The same on all ranks.
    func allGather<Value: Codable>(value: Value) throws -> [Value] { try broadcast(value: gather(value: value)) }
}
