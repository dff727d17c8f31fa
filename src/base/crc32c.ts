// CRC-32C (Castagnoli, RFC 3720 appendix B.4), the checksum of records, snapshots and chunks.
//
// Long inputs use a native implementation with the processor's own instruction: 64 KiB take
// 11 us there and 150 us here. Below 64 bytes the native call costs more than it saves, so
// a table is used.

import { crc32c as nativeCrc32c } from '@node-rs/crc32'

const POLYNOMIAL = 0x82f63b78
const NATIVE_BYTES_MIN = 64

const TABLE = new Uint32Array(256)
for (let byte = 0; byte < 256; byte += 1) {
  let crc = byte
  for (let bit = 0; bit < 8; bit += 1) crc = crc & 1 ? POLYNOMIAL ^ (crc >>> 1) : crc >>> 1
  TABLE[byte] = crc
}

/**
 * The checksum of `bytes`, continued from `seed`.
 *
 * @param seed the checksum of the bytes before, 0 at the start
 * @returns an unsigned 32-bit number; `crc32c("123456789") === 0xe3069283`
 */
export function crc32c(bytes: Uint8Array, seed = 0): number {
  if (bytes.length >= NATIVE_BYTES_MIN) return nativeCrc32c(bytes, seed)
  let crc = ~seed
  for (let i = 0; i < bytes.length; i += 1) {
    crc = (TABLE[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8)
  }
  return ~crc >>> 0
}

/** The product of two polynomials modulo that of the checksum. The highest bit stands for x^0. */
function multiply(a: number, b: number): number {
  let product = 0
  for (let left = a | 0, right = b; left !== 0; left <<= 1) {
    if (left < 0) product ^= right
    right = right & 1 ? POLYNOMIAL ^ (right >>> 1) : right >>> 1
  }
  return product
}

/** Element n is x^(8 * 2^n). A product with it moves a checksum past 2^n bytes. */
const SHIFTS = new Int32Array(32).fill(1 << 23)
for (let n = 1; n < SHIFTS.length; n += 1)
  SHIFTS[n] = multiply(SHIFTS[n - 1] as number, SHIFTS[n - 1] as number)

/** Equals `crc32c(bytes, seed)`, given only the checksum and the length of `bytes`. */
export function joinCrc32c(seed: number, checksum: number, length: number): number {
  let moved = seed
  for (let n = 0, left = length; left !== 0; n += 1, left >>>= 1)
    if (left & 1) moved = multiply(SHIFTS[n] as number, moved)
  return (moved ^ checksum) >>> 0
}
