// MurmurHash64A, by which Redis assigns the elements of a HyperLogLog to registers. It works on 32-bit halves, since
// bigints are many times slower.

const M_HIGH = 0xc6a4a793 | 0
const M_LOW = 0x5bd1e995
/** The shift by 47 bits, as one of the high half into the low one. */
const SHIFT = 15

/** A 64-bit number that is changed in place. */
export class Hash64 {
  high = 0
  low = 0

  set(high: number, low: number): this {
    this.high = high
    this.low = low
    return this
  }

  xor(high: number, low: number): this {
    return this.set(this.high ^ high, this.low ^ low)
  }

  shiftIn(): this {
    return this.xor(0, this.high >>> SHIFT)
  }

  multiply(): this {
    const { high, low } = this
    const carry = highOfProduct(low, M_LOW)
    return this.set(
      (Math.imul(high, M_LOW) + Math.imul(low, M_HIGH) + carry) | 0,
      Math.imul(low, M_LOW),
    )
  }
}

/** The upper 32 bits of the product of two unsigned numbers. Each partial product fits a double. */
function highOfProduct(a: number, b: number): number {
  const lower = Math.floor(((a & 0xffff) * b) / 0x1_0000)
  return Math.floor(((a >>> 16) * b + lower) / 0x1_0000)
}

const block = new Hash64()
const hash = new Hash64()

/** @returns the hash of the bytes [from, to), valid until the next call */
export function murmurHash(bytes: Buffer, from: number, to: number, seed: number): Hash64 {
  hash
    .set(0, to - from)
    .multiply()
    .xor(0, seed)
  let at = from
  for (; at + 8 <= to; at += 8) {
    block.set(bytes.readInt32LE(at + 4), bytes.readInt32LE(at))
    block.multiply().shiftIn().multiply()
    hash.xor(block.high, block.low).multiply()
  }
  for (let i = 0; at + i < to; i += 1) {
    const bits = (bytes[at + i] as number) << (8 * (i & 3))
    hash.xor(i < 4 ? 0 : bits, i < 4 ? bits : 0)
  }
  if (at < to) hash.multiply()
  return hash.shiftIn().multiply().shiftIn()
}
