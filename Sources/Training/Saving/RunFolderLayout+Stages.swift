import DMDFiles
package import DMDRuns

extension RunFolderLayout {
    /// True if the newest checkpoint of a stage is from its end.
    package func hasCompleted(_ stage: RunStage) -> Bool {
        let newest = try? checkpoints(of: stage.rawValue).newestCommitted(below: nil, settingAside: false).found
        return newest?.isComplete == true
    }
}
