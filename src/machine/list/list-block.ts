// A block: consecutive elements of one list in one buffer.
//
// Elements are from `start` to `end`, with room on both sides, so that both ends can grow and shrink in
// place. A cut of the list shares its blocks. After a cut, the list copies a Block before it changes it
// (`epoch`), and the bytes before it writes to them (`shared`).

import { beginOf, endOf, isElement, put } from './element.ts'

/** Size of a full block. 1,000,000 elements of 100 bytes: 98.2 MiB in 6,290 blocks; redis-server 7.0 uses 99.5 MiB. */
export const BLOCK_BYTES_MAX = 16 * 1024
export const CAPACITY_MIN = 64
/** Elements of this size are searched without their first byte. */
const SKIPPED_MIN = 3
const SKIPPED_MAX = 7
/** Most buffers of the smallest size that are kept for reuse: short queues are often created and deleted. */
const SPARES_MAX = 64

export class ListBlock {
  bytes: Buffer
  start: number
  end: number
  count: number
  /** Number of cuts of the list when it created this Block. */
  readonly epoch: number
  /** Whether a cut may read `bytes`. */
  shared: boolean

  constructor(
    bytes: Buffer,
    start: number,
    end: number,
    count: number,
    epoch: number,
    shared: boolean,
  ) {
    this.bytes = bytes
    this.start = start
    this.end = end
    this.count = count
    this.epoch = epoch
    this.shared = shared
  }

  /** Bytes of the elements. */
  get size(): number {
    return this.end - this.start
  }

  /** Moves the elements to a new buffer of `capacity` bytes, where they begin at `start`. */
  move(capacity: number, start: number): void {
    const { size } = this
    const bytes = allocate(capacity)
    this.bytes.copy(bytes, start, this.start, this.end)
    this.release()
    this.bytes = bytes
    this.start = start
    this.end = start + size
    this.shared = false
  }

  /** Moves the elements within their buffer, which must not be shared. */
  shift(start: number): void {
    const { size } = this
    this.bytes.copyWithin(start, this.start, this.end)
    this.start = start
    this.end = start + size
  }

  /** Gives up the buffer. */
  release(): void {
    if (!this.shared && this.bytes.length === CAPACITY_MIN && spares.length < SPARES_MAX)
      spares.push(this.bytes)
    this.shared = true
  }

  /**
   * Replaces the bytes from `at` to `to` by the last measured word, whose element has `size` bytes, and
   * counts it. Grows if necessary.
   */
  splice(at: number, to: number, size: number, source: Buffer, from: number, end: number): void {
    const more = size - (to - at)
    if (this.shared || this.end + more > this.bytes.length) {
      const needed = this.size + more
      const bytes = allocate(Math.max(needed, Math.min(needed + (needed >> 2), BLOCK_BYTES_MAX)))
      const offset = at - this.start
      this.bytes.copy(bytes, 0, this.start, at)
      this.bytes.copy(bytes, offset + size, to, this.end)
      put(bytes, offset, source, from, end)
      this.release()
      this.bytes = bytes
      this.start = 0
      this.end = needed
      this.shared = false
    } else {
      this.bytes.copyWithin(to + more, to, this.end)
      put(this.bytes, at, source, from, end)
      this.end += more
    }
    this.count += 1
  }

  /** Position of element `index` of the block. */
  placeOf(index: number): number {
    const { bytes } = this
    if (index < this.count / 2) {
      let at = this.start
      for (let k = 0; k < index; k += 1) at = endOf(bytes, at)
      return at
    }
    let { end } = this
    for (let k = this.count; k > index; k -= 1) end = beginOf(bytes, end)
    return end
  }

  /** Number of elements before the one at `to`. */
  countBefore(to: number): number {
    let count = 0
    for (let at = this.start; at < to; at = endOf(this.bytes, at)) count += 1
    return count
  }

  /** Whether the bytes of `element` are anywhere in the block, possibly across elements. */
  #mayHave(element: Buffer): boolean {
    // For short patterns, `indexOf` searches the first byte, which most elements have in common.
    const skipped = element.length < SKIPPED_MIN || element.length > SKIPPED_MAX ? 0 : 1
    const at = this.bytes.indexOf(element.subarray(skipped), this.start + skipped)
    return at >= 0 && at - skipped + element.length <= this.end
  }

  /**
   * Visits each `element` among the first `looked` of the block or, in reverse, the last.
   *
   * @param visit gets its position, and the number of elements visited before it; false stops
   * @returns false: `visit` stopped
   */
  eachOf(
    element: Buffer,
    looked: number,
    reverse: boolean,
    visit: (at: number, passed: number) => boolean,
  ): boolean {
    if (!this.#mayHave(element)) return true
    const { bytes } = this
    const limit = Math.min(looked, this.count)
    let at = reverse ? this.end : this.start
    for (let passed = 0; passed < limit; passed += 1) {
      if (reverse) at = beginOf(bytes, at)
      if (isElement(bytes, at, element) && !visit(at, passed)) return false
      if (!reverse) at = endOf(bytes, at)
    }
    return true
  }

  /** Positions of `element` in rising order: the first `max` or, in reverse, the last. */
  find(element: Buffer, max: number, reverse: boolean): number[] {
    const found: number[] = []
    this.eachOf(element, this.count, reverse, at => found.push(at) < max)
    return reverse ? found.reverse() : found
  }

  /**
   * Makes room for `size` more bytes at one end, by moving the elements or by growing. The amortized
   * cost per push is constant. @returns false: the block is full
   */
  makeRoom(atHead: boolean, size: number): boolean {
    const capacity = this.bytes.length
    if (!this.shared && (atHead ? this.start >= size : this.end + size <= capacity)) return true
    const needed = this.size + size
    if (needed > BLOCK_BYTES_MAX) return false
    if (this.shared || needed + (capacity >> 2) > capacity) {
      // Full, except for a little room at the other end.
      if (!this.shared && capacity >= BLOCK_BYTES_MAX) return false
      const larger = grown(needed)
      this.move(larger, atHead ? larger - this.size : 0)
    } else {
      this.shift(atHead ? capacity - this.size : 0)
    }
    return true
  }

  /** Moves the elements of `other` to the end of this block. Both Blocks must belong to the list alone. */
  absorb(other: ListBlock): void {
    const size = this.size + other.size
    if (this.shared || this.end + other.size > this.bytes.length) {
      const spare = Math.min(size >> 2, Math.max(0, BLOCK_BYTES_MAX - size))
      this.move(size + spare, 0)
    }
    other.bytes.copy(this.bytes, this.end, other.start, other.end)
    this.end += other.size
    this.count += other.count
    other.release()
    other.end = other.start
    other.count = 0
  }
}

const spares: Buffer[] = []

/** A capacity for `needed` bytes with room to grow. */
function grown(needed: number): number {
  return Math.max(needed, CAPACITY_MIN, Math.min(needed * 2, BLOCK_BYTES_MAX))
}

/** A new buffer, or a reused one of the smallest size. */
export function allocate(capacity: number): Buffer {
  if (capacity <= CAPACITY_MIN) return spares.pop() ?? Buffer.allocUnsafeSlow(CAPACITY_MIN)
  return Buffer.allocUnsafeSlow(capacity)
}
