package import DMDKernels
package import DMDTensors

/// What the training needs of a whole published model as its teacher. Text encoders and kinds of models lie above the training.
package protocol PublishedModel: Sendable {
    /// Its folder.
    var path: String { get }
    var scheduler: any Scheduler { get }
    /// The configuration that comes with the programs for its kind, if there is just one.
    var configurationName: String? { get }
    /// The files with the weights of all its networks.
    var weightPaths: [String] { get }
    /// Why it is a poor teacher: it draws in a few steps already.
    var signOfStudent: String? { get }
    /// What people should know about a folder that works, but may not be what they meant.
    var doubts: [(fact: String, advice: String)] { get }
    var doubtAboutAdapters: (fact: String, advice: String)? { get }

    func checkFiles() throws(ModelFolderError)
    func checkWeightsAreFinite() throws(ModelFolderError)
    func denoiserSHA256() throws(ModelFolderError) -> String
    func denoiserWeights(_ layout: ParameterLayout, precision: ElementType, savesMemory: Bool) throws(ModelFolderError)
        -> NetworkWeights
}
