// Builds new strings directly in the packed form of key-page.ts, for keys whose names begin alike.
//
// A key that is made in the usual way has a record, a value and two texts, which are thrown away when it is packed. For
// the keys of a batch of jobs, those objects would cost more than all other work.

import { ByteCopier } from '../../base/byte-copier.ts'
import { writeVarint } from '../../base/bytes.ts'
import type { Index, Ms, Slot } from '../../base/types.ts'

/** The length of a name takes one byte. */
const NAME_BYTES_MAX = 255
/** Room for the points for uses, the index of the last change, and a short value. */
const REST_BYTES = 128

export class PackedText {
  /** The packed key, of which `size` bytes are written. */
  readonly bytes = Buffer.allocUnsafe(1 + NAME_BYTES_MAX + REST_BYTES)
  size = 0
  /** The name is from byte 1 up to here. */
  nameEnd = 0
  readonly slot: Slot
  /** The time of its last access. */
  readonly used: Ms
  readonly #prefixEnd: number
  readonly #changed: Index
  readonly #valueHead: Buffer
  #headEnd = 0
  readonly #nameCopier = new ByteCopier()
  readonly #pageCopier = new ByteCopier()

  /**
   * @param prefix    what each name begins with, which decides their slot
   * @param valueHead what each value begins with
   */
  constructor(prefix: string, valueHead: Buffer, slot: Slot, changed: Index, used: Ms) {
    this.#valueHead = valueHead
    this.#prefixEnd = 1 + prefix.length
    if (prefix.length <= NAME_BYTES_MAX) this.bytes.write(prefix, 1, 'latin1')
    this.slot = slot
    this.#changed = changed
    this.used = used
  }

  /** Begins a key whose name ends with these bytes of `source`. @returns false: it is too long to be packed */
  begin(source: Buffer, from: number, to: number): boolean {
    const nameEnd = this.#prefixEnd + to - from
    if (nameEnd > 1 + NAME_BYTES_MAX) return false
    this.#nameCopier.copy(source, from, to, this.bytes, this.#prefixEnd)
    if (nameEnd !== this.nameEnd) this.#writeAround(nameEnd)
    this.size = this.#headEnd
    return true
  }

  /** Writes what all keys with a name of this length share. */
  #writeAround(nameEnd: number): void {
    this.nameEnd = nameEnd
    this.bytes[0] = nameEnd - 1
    this.bytes[nameEnd] = 0
    this.size = writeVarint(this.bytes, nameEnd + 1, this.#changed)
    this.write(this.#valueHead)
    this.#headEnd = this.size
  }

  /** Adds to the value, which may have 100 bytes and must not be a number. */
  write(source: Buffer): void {
    const { bytes, size } = this
    const { length } = source
    for (let i = 0; i < length; i += 1) bytes[size + i] = source[i] as number
    this.size = size + length
  }

  copyTo(page: Buffer, at: number): void {
    this.#pageCopier.copy(this.bytes, 0, this.size, page, at)
  }
}
