import Foundation

/// Whether all fixtures are compared on a device too. Compiling takes up to minutes for each.
package let comparesAllFixturesOnDevice = ProcessInfo.processInfo.environment["DMD2_DEVICE_FIXTURES"] == "all"
