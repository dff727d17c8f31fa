// What a cut keeps of the keys that change before they are written (keys-cut.ts, moves/slot-cut.ts).
//
// A small key is kept as its finished frames, outside the heap. Its objects would take several times the memory that it
// has in its page, so a removal of many keys during a snapshot could fill the heap.

import { Writer } from '../../base/bytes.ts'
import { cutOf, type KeyCut, type KeyRecord } from './key-record.ts'
import { packer } from './packed-value.ts'

/** Where the frames of a small key are: its slab times SLAB_BYTES, plus its offset. */
export type FramesAt = number
type WriteAll = (writer: Writer, record: KeyRecord, key: KeyCut) => void

const SLAB_BYTES = 64 * 1024
/** The frames of a longer key may not fit a slab. Such a key is never packed. */
const KEY_BYTES_MAX = 1024
const LENGTH_BYTES = 2

const scratch = new Writer()

export class EarlyKeys {
  readonly #writeAll: WriteAll
  /** By the numbers of the keys. */
  readonly #kept = new Map<number, KeyCut | FramesAt>()
  #slabs: Buffer[] = []
  /** Bytes that are taken in the last slab. */
  #used = SLAB_BYTES

  /** @param writeAll writes all frames of a key */
  constructor(writeAll: WriteAll) {
    this.#writeAll = writeAll
  }

  /** Keeps the key as it is now, unless it is kept already. */
  keep(record: KeyRecord): void {
    if (this.#kept.has(record.number)) return
    const isSmall = record.key.length <= KEY_BYTES_MAX && packer.take(record.value)
    this.#kept.set(record.number, isSmall ? this.#store(record) : cutOf(record))
  }

  /** The same for a key that is removed. @returns all that is needed to write it, for the caller to hold */
  keepRemoved(record: KeyRecord): KeyRecord | FramesAt {
    this.keep(record)
    const kept = this.#kept.get(record.number)
    if (typeof kept !== 'number') return record
    this.#kept.delete(record.number)
    return kept
  }

  /** The key as of the cut, which is kept no longer. */
  take(record: KeyRecord): KeyCut | FramesAt {
    const kept = this.#kept.get(record.number)
    if (kept === undefined) return cutOf(record)
    this.#kept.delete(record.number)
    return kept
  }

  write(writer: Writer, at: FramesAt): void {
    const slab = this.#slabs[Math.floor(at / SLAB_BYTES)] as Buffer
    const from = (at % SLAB_BYTES) + LENGTH_BYTES
    writer.raw(slab, from, from + slab.readUInt16LE(from - LENGTH_BYTES))
  }

  close(): void {
    for (const kept of this.#kept.values()) if (typeof kept !== 'number') kept.cut.close?.()
    this.#kept.clear()
    this.#slabs = []
  }

  #store(record: KeyRecord): FramesAt {
    scratch.clear()
    this.#writeAll(scratch, record, cutOf(record))
    const { length } = scratch
    if (this.#used + LENGTH_BYTES + length > SLAB_BYTES) {
      this.#slabs.push(Buffer.allocUnsafeSlow(SLAB_BYTES))
      this.#used = 0
    }
    const offset = this.#used
    const slab = this.#slabs.at(-1) as Buffer
    slab.set(scratch.view(0, length), slab.writeUInt16LE(length, offset))
    this.#used += LENGTH_BYTES + length
    return (this.#slabs.length - 1) * SLAB_BYTES + offset
  }
}
