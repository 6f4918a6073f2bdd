/// The cut through the state of a network that gives each rank a file of a checkpoint.
extension ParameterLayout {
    /// What one rank saves: consecutive whole tensors.
    package struct Shard: Sendable, Equatable {
        /// The tensors, by their indices in the layout.
        package let tensors: Range<Int>
        /// Their place in a flat buffer, with the gaps. The shards follow each other without a gap.
        package let elements: Range<Int>
    }

    /// A shard for each rank. Each ends with the tensor whose end is nearest to that of an equal shard.
    ///
    /// A tensor may be larger than an equal shard, and its rank then writes more than the others. In Stable Diffusion v1.5 the
    /// largest tensor is a thirtieth of the network.
    package func shards(rankCount: Int) -> [Shard] {
        precondition(rankCount > 0, "ParameterLayout.shards: \(rankCount) ranks")
        func start(_ tensor: Int) -> Int { tensor < entries.count ? entries[tensor].offset : elementCount }
        var tensor = 0
        return (1...rankCount).map { rank in
            let (first, end) = (tensor, elementCount * rank / rankCount)
            while tensor < entries.count, start(tensor + 1) - end <= end - start(tensor) { tensor += 1 }
            return Shard(tensors: first..<tensor, elements: start(first)..<start(tensor))
        }
    }
}
