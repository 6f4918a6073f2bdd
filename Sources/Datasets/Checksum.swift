import CDMDZlib

/// The four bytes of a CRC-32.
package func checksum(_ bytes: UnsafeRawBufferPointer) -> [UInt8] {
    let sum = crc32_z(0, bytes.baseAddress?.assumingMemoryBound(to: UInt8.self), bytes.count)
    return UInt32(sum).littleEndianBytes
}
