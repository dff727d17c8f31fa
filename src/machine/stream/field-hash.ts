// The idempotent ID of XADD IDMPAUTO: a hash of 16 bytes that does not depend on the order of the fields.

import type { Argv } from '../../base/argv.ts'
import { hash128, hashWords } from '../../base/hash128.ts'

const WORDS = 4

/** Sum and XOR of the pairs' hashes, and the number of pairs. */
const mixed = new Uint32Array(2 * WORDS + 1)
const mixedBytes = new Uint8Array(mixed.buffer)
const hashBytes = Buffer.from(hashWords.buffer, hashWords.byteOffset, hashWords.byteLength)

/** The hash of the pairs from word `first` on. Valid until the next call. */
export function hashFields(argv: Argv, first: number): Buffer {
  mixed.fill(0)
  for (let i = first; i + 1 < argv.count; i += 2) {
    hash128(argv.buffer, argv.from(i), argv.to(i), false)
    // The field's length is part of its hash, so moving bytes from the field to the value changes the result.
    hash128(argv.buffer, argv.from(i + 1), argv.to(i + 1), true)
    for (let k = 0; k < WORDS; k += 1) {
      const word = hashWords[k] as number
      mixed[k] = (mixed[k] as number) + word
      mixed[WORDS + k] = (mixed[WORDS + k] as number) ^ word
    }
    mixed[2 * WORDS] = (mixed[2 * WORDS] as number) + 1
  }
  hash128(mixedBytes, 0, mixedBytes.length, false)
  return hashBytes
}
