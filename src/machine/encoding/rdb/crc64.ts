// The checksum of Redis' dumps: CRC-64 with Jones' polynomial, reflected, without inversions.

const POLYNOMIAL_LOW = 0xac4b_c9b5
const POLYNOMIAL_HIGH = 0x95ac_9329

/** The remainder of each byte: its low half, then its high half. */
const TABLE = new Int32Array(512)
for (let byte = 0; byte < 256; byte += 1) {
  let low = byte
  let high = 0
  for (let bit = 0; bit < 8; bit += 1) {
    const mask = -(low & 1)
    low = ((low >>> 1) | (high << 31)) ^ (POLYNOMIAL_LOW & mask)
    high = (high >>> 1) ^ (POLYNOMIAL_HIGH & mask)
  }
  TABLE[byte * 2] = low
  TABLE[byte * 2 + 1] = high
}

/** The checksum of `bytes`: eight bytes, little-endian. @param before that of the bytes before them */
export function crc64(bytes: Uint8Array, before?: Buffer): Buffer {
  let low = before?.readInt32LE(0) ?? 0
  let high = before?.readInt32LE(4) ?? 0
  for (let i = 0; i < bytes.length; i += 1) {
    const at = ((low ^ (bytes[i] as number)) & 0xff) * 2
    low = ((low >>> 8) | (high << 24)) ^ (TABLE[at] as number)
    high = (high >>> 8) ^ (TABLE[at + 1] as number)
  }
  const sum = Buffer.allocUnsafe(8)
  sum.writeInt32LE(low, 0)
  sum.writeInt32LE(high, 4)
  return sum
}
