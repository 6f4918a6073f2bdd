// swift-tools-version: 6.2
import PackageDescription

// The instruction set to build for: DMD2_MARCH=x86-64-v3 swift build … . The programs compare it with the
// machine's processor when they start.
let march = Context.environment["DMD2_MARCH"] ?? "native"

let plainSettings: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),  // a dynamic dispatch is visible where it happens
    .enableUpcomingFeature("MemberImportVisibility"),  // a file names every module it uses
    .enableUpcomingFeature("InternalImportsByDefault"),  // C types cannot leak through a signature
]
// One flag for all modules that compute: the importer caches C modules per flag set, and inlined SIMD code needs it.
// The others run on any processor.
let settings = plainSettings + [.unsafeFlags(["-Xcc", "-march=\(march)"])]
// The scheduling machines touch no pointer at all, and the compiler proves it.
let safeSettings = plainSettings + [.strictMemorySafety()]
// Loops over pixels are 10 to 300 times slower at -Onone, which would make debug tests useless. A debug build compiles them
// as a release build does. So the tests notice code on which the optimiser fails.
let optimisedInDebug = SwiftSetting.unsafeFlags(
    ["-O", "-whole-module-optimization", "-num-threads", "2"], .when(configuration: .debug))
let hotSettings = settings + [optimisedInDebug]
// For modules without such loops, this compiles faster than -O.
let optimisedForSize = SwiftSetting.unsafeFlags(["-Osize"], .when(configuration: .release))

/// A module of this project. SwiftPM wants names that no other package in a build has, so each begins with DMD; the folder
/// does without.
func module(
    _ name: String, _ dependencies: [Target.Dependency] = [], _ swiftSettings: [SwiftSetting] = settings,
    resources: [Resource]? = nil
) -> Target {
    .target(
        name: "DMD" + name, dependencies: dependencies, path: "Sources/" + name, resources: resources,
        swiftSettings: swiftSettings)
}

/// A C library: a module map, and inline functions for what Swift cannot see. Each has exactly one Swift importer.
func cLibrary(_ name: String, pkgConfig: String? = nil) -> Target {
    .systemLibrary(name: "CDMD" + name, path: "Sources/CLibraries/" + name, pkgConfig: pkgConfig)
}

func program(
    _ name: String, _ dependencies: [Target.Dependency], _ swiftSettings: [SwiftSetting] = plainSettings
) -> Target {
    .executableTarget(name: name, dependencies: dependencies, swiftSettings: swiftSettings + [optimisedForSize])
}

func tests(_ name: String, _ dependencies: [Target.Dependency], resources: [Resource]? = nil) -> Target {
    .testTarget(
        name: name + "Tests", dependencies: dependencies, resources: resources, swiftSettings: settings)
}

let nio = ["NIOCore", "NIOHTTP1", "NIOPosix"].map { Target.Dependency.product(name: $0, package: "swift-nio") }
let argumentParser = Target.Dependency.product(name: "ArgumentParser", package: "swift-argument-parser")
let logging = Target.Dependency.product(name: "Logging", package: "swift-log")
let subprocess = Target.Dependency.product(name: "Subprocess", package: "swift-subprocess")
let systemPackage = Target.Dependency.product(name: "SystemPackage", package: "swift-system")  // Subprocess's FilePath
let yams = Target.Dependency.product(name: "Yams", package: "Yams")

let package = Package(
    name: "swift-dmd2",
    products: [
        .library(name: "dmd2student", type: .dynamic, targets: ["DMDCInterface"])
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", exact: "1.8.2"),
        .package(url: "https://github.com/apple/swift-log", exact: "1.16.2"),
        .package(url: "https://github.com/apple/swift-nio", exact: "2.101.2"),
        .package(url: "https://github.com/jpsim/Yams", exact: "6.2.2"),
        .package(url: "https://github.com/swiftlang/swift-subprocess", exact: "1.0.2"),
        .package(url: "https://github.com/apple/swift-system", exact: "1.8.1"),
    ],
    targets: [
        // C libraries
        cLibrary("OpenMPI", pkgConfig: "ompi-c"),
        cLibrary("ZeroMQ"),
        cLibrary("OpenBLAS"),
        cLibrary("OneDNN"),
        cLibrary("OpenMP"),
        cLibrary("Vector"),
        cLibrary("PNG"),
        cLibrary("JPEG"),
        cLibrary("WebP"),
        cLibrary("HEIF"),
        cLibrary("TIFF"),
        cLibrary("Zlib"),
        cLibrary("Zip"),
        cLibrary("Digits"),
        cLibrary("HDF5", pkgConfig: "hdf5"),
        cLibrary("LMDB"),
        cLibrary("OpenSSL"),
        cLibrary("SQLite"),
        cLibrary("Linux"),
        cLibrary("Malloc"),
        cLibrary("Time"),
        cLibrary("PJRT"),
        cLibrary("XGBoost"),
        // Foundations. A module imports only those before it.
        module("Devices", ["CDMDPJRT"], plainSettings),
        module("Kernels", ["DMDDevices", "CDMDOpenBLAS", "CDMDOneDNN", "CDMDOpenMP", "CDMDVector"], hotSettings),
        module("Coordination", [], safeSettings + [optimisedForSize]),
        module(
            "Files", ["CDMDOpenSSL", "CDMDPNG", "CDMDJPEG", "CDMDWebP", "CDMDHEIF", "CDMDTIFF", "CDMDTime"],
            plainSettings + [optimisedInDebug]),
        module("Migrations", ["DMDFiles"], plainSettings + [optimisedForSize]),
        module("Tensors", ["DMDKernels", "DMDDevices", "CDMDMalloc"], hotSettings),
        module("Datasets", ["DMDFiles", "CDMDDigits", "CDMDZlib", "CDMDZip", "CDMDHDF5", "CDMDLMDB"], hotSettings),
        module(
            "Runs",
            [
                "DMDMigrations", "DMDCoordination", "DMDFiles", "CDMDLinux", "CDMDSQLite", "CDMDZeroMQ", argumentParser,
                yams,
            ],
            plainSettings + [optimisedForSize]),
        module("Pages", ["DMDRuns", "DMDCoordination"] + nio, plainSettings + [optimisedForSize]),
        // The method and the networks
        module("Communication", ["DMDTensors", "DMDKernels", "DMDCoordination", "CDMDOpenMPI"], hotSettings),
        module("Diffusion", ["DMDTensors", "DMDKernels", "DMDFiles"], hotSettings),
        module("Evaluation", ["DMDTensors", "DMDKernels", "DMDFiles", "DMDCoordination", "CDMDXGBoost"], hotSettings),
        module("ONNX", ["DMDDiffusion", "DMDTensors", "DMDKernels", "DMDFiles"], hotSettings),
        module(
            "Models", ["DMDMigrations", "DMDDiffusion", "DMDONNX", "DMDTensors", "DMDKernels", "DMDFiles"], hotSettings,
            resources: [.copy("Weights")]),
        module("Published", ["DMDTensors", "DMDModels", "DMDKernels", "DMDFiles", "DMDDiffusion"], hotSettings),
        module(
            "Pipelines", ["DMDDiffusion", "DMDFiles", "DMDKernels", "DMDModels", "DMDPublished", "DMDTensors"],
            hotSettings),
        module(
            "Transforms",
            [
                "DMDMigrations", "DMDONNX", "DMDTensors", "DMDModels", "DMDKernels", "DMDFiles", "DMDDiffusion",
                "DMDDevices",
            ], hotSettings),
        // What other packages use, and the run
        module(
            "Library",
            [
                "DMDPipelines", "DMDPublished", "DMDTransforms", "DMDModels", "DMDDiffusion", "DMDTensors",
                "DMDKernels", "DMDFiles",
            ]),
        .target(
            name: "DMDCInterface", dependencies: ["DMDLibrary", "DMDTransforms"],
            path: "Sources/CInterface",
            exclude: ["include"],
            swiftSettings: settings),
        module(
            "Configuration",
            [
                "DMDCoordination", "DMDDatasets", "DMDDiffusion", "DMDKernels", "DMDModels", "DMDPublished", "DMDRuns",
                "DMDTensors", "DMDTransforms", yams,
            ], settings + [optimisedForSize]),
        module(
            "Training",
            [
                "DMDConfiguration", "DMDPublished", "DMDTransforms", "DMDModels", "DMDDiffusion", "DMDEvaluation",
                "DMDTensors", "DMDKernels", "DMDDevices", "DMDDatasets", "DMDONNX", "DMDRuns", "DMDFiles",
                "DMDCommunication", "DMDCoordination", logging,
            ]),
        // The applications
        module(
            "Rules",
            [
                "DMDConfiguration", "DMDFiles", "DMDCoordination", "DMDDatasets", "DMDDiffusion", "DMDKernels",
                "DMDRuns", "DMDTensors", "DMDTraining", "DMDTransforms", "DMDModels",
            ], settings + [optimisedForSize]),
        module(
            "Arrays",
            [
                "DMDConfiguration", "DMDMigrations", "DMDCoordination", "DMDDatasets", "DMDDiffusion", "DMDEvaluation",
                "DMDFiles", "DMDLibrary", "DMDONNX", "DMDRules", "DMDRuns", "DMDTensors", "DMDTraining",
                "DMDTransforms", "DMDModels",
            ]),
        module(
            "Showers",
            [
                "DMDConfiguration", "DMDArrays", "DMDCoordination", "DMDDatasets", "DMDDiffusion", "DMDEvaluation",
                "DMDFiles", "DMDKernels", "DMDRules", "DMDRuns", "DMDTensors", "DMDTraining", "DMDTransforms",
                "DMDModels",
            ], hotSettings),
        module(
            "Pictures",
            [
                "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDiffusion", "DMDEvaluation", "DMDFiles",
                "DMDMigrations", "DMDModels", "DMDPipelines", "DMDPublished", "DMDRules", "DMDRuns", "DMDTensors",
                "DMDTraining",
            ]),
        module(
            "TextToImage",
            [
                "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDiffusion", "DMDEvaluation", "DMDFiles",
                "DMDKernels", "DMDModels", "DMDPictures", "DMDPipelines", "DMDPublished", "DMDRules", "DMDRuns",
                "DMDTensors", "DMDTraining",
            ]),
        module(
            "Jobs",
            [
                "DMDArrays", "DMDCommunication", "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDiffusion",
                "DMDFiles", "DMDKernels", "DMDMigrations", "DMDModels", "DMDONNX", "DMDPictures", "DMDPipelines",
                "DMDPublished", "DMDRuns", "DMDShowers", "DMDTensors", "DMDTextToImage", "DMDTraining", "DMDTransforms",
            ], settings + [optimisedForSize]),
        module(
            "Export",
            [
                "DMDArrays", "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDiffusion", "DMDFiles",
                "DMDJobs", "DMDLibrary", "DMDModels", "DMDONNX", "DMDPictures", "DMDPipelines", "DMDPublished",
                "DMDRuns", "DMDTensors", "DMDTextToImage", "DMDTraining", "DMDTransforms",
            ]),
        module(
            "Forecasts",
            [
                "DMDCommunication", "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDevices", "DMDDiffusion",
                "DMDEvaluation", "DMDFiles", "DMDJobs", "DMDKernels", "DMDModels", "DMDRuns", "DMDTensors",
                "DMDTraining",
            ], settings + [optimisedForSize]),
        module(
            "Tuning",
            [
                "DMDArrays", "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDiffusion", "DMDFiles",
                "DMDForecasts", "DMDJobs", "DMDKernels", "DMDModels", "DMDPictures", "DMDPipelines", "DMDPublished",
                "DMDRules", "DMDRuns", "DMDTensors", "DMDTraining", "DMDTransforms",
            ], settings + [optimisedForSize]),
        // The programs
        program("dmd2", ["DMDRuns", "DMDFiles", "DMDCoordination", argumentParser, subprocess, systemPackage]),
        program(
            "dmd2-coordinator",
            ["DMDPages", "DMDRuns", "DMDFiles", "DMDCoordination", argumentParser, logging, subprocess, systemPackage]),
        program(
            "dmd2-worker",
            [
                "DMDArrays", "DMDCommunication", "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDevices",
                "DMDDiffusion", "DMDExport", "DMDFiles", "DMDForecasts", "DMDJobs", "DMDKernels", "DMDLibrary",
                "DMDMigrations", "DMDModels", "DMDPages", "DMDPictures", "DMDPipelines", "DMDPublished", "DMDTuning",
                "DMDRules", "DMDRuns", "DMDShowers", "DMDTensors", "DMDTraining", "DMDTransforms", argumentParser,
                logging, subprocess, systemPackage,
            ], settings),
        // Tests, in the order of the modules, and what several of them need
        .target(
            name: "DMDTestSupport", dependencies: ["DMDTransforms", "DMDModels", "DMDDatasets", "DMDFiles"],
            path: "Tests/TestSupport",
            swiftSettings: settings),
        .target(
            name: "DMDTrainingTestSupport",
            dependencies: [
                "DMDCommunication", "DMDConfiguration", "DMDCoordination", "DMDDiffusion", "DMDEvaluation", "DMDFiles",
                "DMDJobs", "DMDKernels", "DMDLibrary", "DMDModels", "DMDRuns", "DMDTensors", "DMDTraining", logging,
            ], path: "Tests/TrainingTestSupport", swiftSettings: settings),
        tests("Kernels", ["DMDKernels", "DMDDevices"]),
        tests("Devices", ["DMDDevices", "DMDTestSupport"]),
        tests("Coordination", ["DMDCoordination", "DMDTestSupport"]),
        tests("Files", ["DMDFiles"], resources: [.copy("Fixtures")]),
        tests("Tensors", ["DMDTensors", "DMDKernels"]),
        tests("Communication", ["DMDCommunication", "DMDCoordination", "DMDTensors", "DMDKernels"]),
        tests("Datasets", ["DMDDatasets", "DMDFiles", "DMDTestSupport"], resources: [.copy("Fixtures")]),
        tests("Pages", ["DMDCoordination", "DMDRuns", "DMDTestSupport", "DMDPages"]),
        tests("Runs", ["DMDRuns", "DMDCoordination", "DMDTestSupport"]),
        tests(
            "Diffusion",
            ["DMDModels", "DMDDiffusion", "DMDTensors", "DMDDevices", "DMDKernels", "DMDFiles", "DMDTestSupport"],
            resources: [.copy("Fixtures")]),
        tests(
            "ONNX", ["DMDONNX", "DMDTensors", "DMDKernels", "DMDDevices", "DMDFiles", "DMDTestSupport"],
            resources: [.copy("Fixtures")]),
        tests("Evaluation", ["DMDEvaluation", "DMDTensors", "DMDFiles"]),
        tests(
            "Models",
            [
                "DMDPipelines", "DMDPublished", "DMDTransforms", "DMDModels", "DMDDiffusion", "DMDTensors",
                "DMDKernels", "DMDDevices", "DMDDatasets", "DMDFiles", "DMDEvaluation", "DMDONNX", "DMDTestSupport",
            ],
            resources: [.copy("Fixtures")]),
        tests(
            "Library",
            [
                "DMDShowers", "DMDLibrary", "DMDTransforms", "DMDModels", "DMDDiffusion", "DMDTensors", "DMDFiles",
                "DMDTestSupport",
            ]),
        tests(
            "Training",
            [
                "DMDArrays", "DMDCommunication", "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDiffusion",
                "DMDEvaluation", "DMDExport", "DMDFiles", "DMDJobs", "DMDKernels", "DMDLibrary", "DMDMigrations",
                "DMDModels", "DMDONNX", "DMDPictures", "DMDPipelines", "DMDPublished", "DMDRuns", "DMDShowers",
                "DMDTensors", "DMDTestSupport", "DMDTextToImage", "DMDTraining", "DMDTrainingTestSupport",
                "DMDTransforms", logging,
            ]),
        tests("Showers", ["DMDEvaluation", "DMDTensors", "DMDShowers", "DMDDatasets"]),
        tests(
            "Tuning",
            [
                "DMDArrays", "DMDCommunication", "DMDConfiguration", "DMDCoordination", "DMDDevices", "DMDDiffusion",
                "DMDFiles", "DMDForecasts", "DMDJobs", "DMDKernels", "DMDModels", "DMDTuning", "DMDRules", "DMDRuns",
                "DMDShowers", "DMDTensors", "DMDTestSupport", "DMDTraining", "DMDTrainingTestSupport", "DMDTransforms",
            ]),
        tests("dmd2", ["dmd2", "DMDRuns", "DMDFiles", "DMDCoordination"]),
        tests(
            "dmd2-worker",
            [
                "DMDArrays", "DMDCommunication", "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDiffusion",
                "DMDFiles", "DMDForecasts", "DMDJobs", "DMDKernels", "DMDModels", "DMDPages", "DMDRuns", "DMDTensors",
                "DMDTraining", "DMDTrainingTestSupport", "dmd2-worker", logging,
            ]),
        tests(
            "Extension",
            [
                "DMDCommunication", "DMDConfiguration", "DMDCoordination", "DMDDatasets", "DMDDiffusion",
                "DMDEvaluation", "DMDExport", "DMDFiles", "DMDForecasts", "DMDJobs", "DMDKernels", "DMDLibrary",
                "DMDModels", "DMDPipelines", "DMDPublished", "DMDTuning", "DMDRules", "DMDRuns", "DMDTensors",
                "DMDTraining", "DMDTrainingTestSupport", "dmd2-worker", logging,
            ]),
        tests(
            "Integration",
            ["DMDModels", "DMDTransforms", "DMDCoordination", "DMDRuns", "DMDFiles", "DMDDevices", "DMDTestSupport"],
            resources: [.copy("StoredRuns")]),
    ]
)

// If a type grows, the module that uses it is compiled again, but its .swiftmodule may keep its bytes. SwiftPM then leaves the
// modules above as they are, and they read the type in its old size. So every module, and the library for other packages, also
// depends on the modules further down. `.target` tells these from those that it imports.
for target in package.targets {
    var names = Set(target.dependencies.compactMap(\.moduleName))
    for module in package.targets.reversed() where names.contains(module.name) {
        for case let name? in module.dependencies.map(\.moduleName) where names.insert(name).inserted {
            target.dependencies.append(.target(name: name))
        }
    }
    if target.name == "DMDLibrary" {
        package.products.append(.library(name: target.name, targets: [target.name] + names.sorted()))
    }
}

extension Target.Dependency {
    /// The name of a module of this package; nil for C libraries and other packages.
    fileprivate var moduleName: String? {
        switch self {
        case .byNameItem(let name, _), .targetItem(let name, _): name.hasPrefix("CDMD") ? nil : name
        default: nil
        }
    }
}
