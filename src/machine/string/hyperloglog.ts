// A HyperLogLog, which is a string in Redis' format:
//
//   "HYLL", u8 encoding, three zeros, u64 the last count (its top bit: it is out of date), the registers
//
// The dense encoding has six bits for each register, the lowest first. sparse-registers.ts has the other one.

import { murmurHash } from './murmur-hash.ts'
import { mergeRuns, raiseInRuns, runOf, SPARSE_VALUE_MAX } from './sparse-registers.ts'

const INDEX_BITS = 14
export const REGISTERS = 1 << INDEX_BITS
/** The bits of a hash in which a register counts zeros. */
const RANK_BITS = 64 - INDEX_BITS
const SEED = 0xadc83b19 | 0
const MAGIC = 'HYLL'
const [ENCODING_AT, COUNT_AT, HEADER_BYTES] = [4, 8, 16]
const [DENSE, SPARSE] = [0, 1]
const STALE = 0x80
export const DENSE_BYTES = HEADER_BYTES + (REGISTERS * 6) / 8
/** Redis' default for `hll-sparse-max-bytes`. */
const SPARSE_BYTES_MAX = 3_000

const EMPTY = Buffer.from([
  ...Buffer.from(MAGIC),
  SPARSE,
  ...Buffer.alloc(HEADER_BYTES - ENCODING_AT - 1),
  ...runOf(0, REGISTERS),
])

export function isHyperLogLog(bytes: Buffer): boolean {
  if (bytes.length < HEADER_BYTES || bytes.latin1Slice(0, MAGIC.length) !== MAGIC) return false
  return isDense(bytes) ? bytes.length === DENSE_BYTES : bytes[ENCODING_AT] === SPARSE
}

export function isDense(bytes: Buffer): boolean {
  return bytes[ENCODING_AT] === DENSE
}

/** The count that Redis has left in the header; null: it is out of date. */
export function storedCount(bytes: Buffer): bigint | null {
  return (bytes[HEADER_BYTES - 1] as number) & STALE ? null : bytes.readBigInt64LE(COUNT_AT)
}

/** Raises `registers` to those of a HyperLogLog. @returns false: it is damaged */
export function mergeInto(registers: Uint8Array, bytes: Buffer): boolean {
  if (!isDense(bytes)) return mergeRuns(bytes.subarray(HEADER_BYTES), registers)
  for (let i = 0; i < REGISTERS; i += 1)
    registers[i] = Math.max(registers[i] as number, denseRegister(bytes, i))
  return true
}

function denseRegister(bytes: Buffer, index: number): number {
  const at = HEADER_BYTES + ((index * 6) >> 3)
  return (((bytes[at] as number) | ((bytes[at + 1] ?? 0) << 8)) >> ((index * 6) & 7)) & 63
}

function setDenseRegister(bytes: Buffer, index: number, value: number): void {
  const at = HEADER_BYTES + ((index * 6) >> 3)
  const flipped = (denseRegister(bytes, index) ^ value) << ((index * 6) & 7)
  bytes[at] = (bytes[at] as number) ^ flipped
  if (flipped > 0xff) bytes[at + 1] = (bytes[at + 1] as number) ^ (flipped >> 8)
}

/** A HyperLogLog during one command. It never changes the bytes that it was opened with. */
export class HyperLogLog {
  isChanged = false
  /** All of it if it is dense, else its header counts. */
  #bytes: Buffer
  #isOwn = false
  /** null: it is dense. The registers spare a search of the runs for an element that changes nothing. */
  #sparse: { readonly runs: number[]; readonly registers: Uint8Array } | null = null

  private constructor(bytes: Buffer) {
    this.#bytes = bytes
  }

  /** @param bytes null: a new one. @returns null: it is damaged */
  static open(bytes: Buffer | null): HyperLogLog | null {
    const opened = new HyperLogLog(bytes ?? EMPTY)
    if (isDense(opened.#bytes)) return opened
    const registers = new Uint8Array(REGISTERS)
    if (!mergeInto(registers, opened.#bytes)) return null
    opened.#sparse = { runs: Array.from(opened.#bytes.subarray(HEADER_BYTES)), registers }
    return opened
  }

  /** Adds the element with the bytes [from, to). */
  add(source: Buffer, from: number, to: number): void {
    const { high, low } = murmurHash(source, from, to, SEED)
    const rest = low >>> INDEX_BITS
    const zeros = rest !== 0 ? trailingZeros(rest) : 32 - INDEX_BITS + trailingZeros(high)
    this.raise(low & (REGISTERS - 1), zeros + 1)
  }

  raise(index: number, value: number): void {
    const sparse = this.#sparse
    if (value <= (sparse?.registers[index] ?? denseRegister(this.#bytes, index))) return
    this.isChanged = true
    const bytesMax = SPARSE_BYTES_MAX - HEADER_BYTES
    if (sparse && value <= SPARSE_VALUE_MAX && raiseInRuns(sparse.runs, index, value, bytesMax)) {
      sparse.registers[index] = value
      return
    }
    this.makeDense()
    setDenseRegister(this.#bytes, index, value)
  }

  makeDense(): void {
    if (this.#isOwn) return
    const dense = Buffer.alloc(DENSE_BYTES)
    this.#bytes.copy(dense, 0, 0, this.#sparse === null ? DENSE_BYTES : HEADER_BYTES)
    dense[ENCODING_AT] = DENSE
    this.#sparse?.registers.forEach((value, index) => {
      if (value > 0) setDenseRegister(dense, index, value)
    })
    this.#bytes = dense
    this.#isOwn = true
    this.#sparse = null
  }

  /** Its bytes, whose count is marked as out of date. */
  finish(): Buffer {
    if (this.#sparse === null) this.makeDense()
    const runs = this.#sparse?.runs
    const header = this.#bytes.subarray(0, HEADER_BYTES)
    const bytes = runs === undefined ? this.#bytes : Buffer.concat([header, Buffer.from(runs)])
    bytes[HEADER_BYTES - 1] = (bytes[HEADER_BYTES - 1] as number) | STALE
    return bytes
  }
}

function trailingZeros(bits: number): number {
  return bits === 0 ? 32 : 31 - Math.clz32(bits & -bits)
}

/**
 * The number of distinct elements, by the estimator of Otmar Ertl, "New cardinality estimation algorithms for
 * HyperLogLog sketches". It uses only operations that IEEE 754 defines exactly, so all replicas agree.
 */
export function estimate(registers: Uint8Array): number {
  const counts = new Uint32Array(64)
  for (const value of registers) counts[value] = (counts[value] as number) + 1
  let sum = REGISTERS * tau(1 - (counts[RANK_BITS + 1] as number) / REGISTERS)
  for (let rank = RANK_BITS; rank >= 1; rank -= 1) sum = (sum + (counts[rank] as number)) / 2
  sum += REGISTERS * sigma((counts[0] as number) / REGISTERS)
  const count = Math.round(((0.5 / Math.LN2) * REGISTERS * REGISTERS) / sum)
  return Math.min(count, Number.MAX_SAFE_INTEGER)
}

/** The correction for the share of registers that are 0. */
function sigma(share: number): number {
  if (share === 1) return Infinity
  for (let [sum, power, weight] = [share, share, 1]; ; weight *= 2) {
    power *= power
    const next = sum + power * weight
    if (next === sum) return sum
    sum = next
  }
}

/** The correction for the share of registers that are below their highest value. */
function tau(share: number): number {
  if (share === 0 || share === 1) return 0
  for (let [sum, root, weight] = [1 - share, share, 0.5]; ; weight /= 2) {
    root = Math.sqrt(root)
    const next = sum - (1 - root) * (1 - root) * weight
    if (next === sum) return sum / 3
    sum = next
  }
}
