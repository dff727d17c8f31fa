// The bytes of a base: a snapshot, and the files of the extents that it names.
//
//   base := snapshot, (name of an extent, u32 bytes of its file, the file) x n          (little-endian)

import type { ExtentName, FileRead, HeldExtents } from '../../base/extent.ts'

/** A name has a fixed length (base/extent.ts). */
const NAME_BYTES = 25
export const EXTENT_HEAD_BYTES = NAME_BYTES + 4

export function readExtentHead(head: Buffer): ExtentName {
  return { name: head.latin1Slice(0, NAME_BYTES), size: head.readUInt32LE(NAME_BYTES) }
}

function headOf({ name, size }: ExtentName): Buffer {
  const head = Buffer.alloc(EXTENT_HEAD_BYTES, name, 'latin1')
  head.writeUInt32LE(size, NAME_BYTES)
  return head
}

/** The part of a base after its snapshot. It has one file in memory at a time. */
export class BaseExtents {
  readonly size: number
  readonly #held: HeldExtents | null
  readonly #read: (extent: ExtentName) => FileRead
  /** Where each extent ends. */
  readonly #ends: number[] = []
  #current: { readonly extent: ExtentName; readonly read: FileRead } | null = null

  constructor(held: HeldExtents | null, read: (extent: ExtentName) => FileRead) {
    this.#held = held
    this.#read = read
    let end = 0
    for (const { size } of held?.extents ?? []) {
      end += EXTENT_HEAD_BYTES + size
      this.#ends.push(end)
    }
    this.size = end
  }

  /** Some checked bytes from `offset` on; a text: why they cannot be read; null: ask again soon. */
  poll(offset: number, bytesMax: number): Buffer | string | null {
    const i = this.#ends.findIndex(end => end > offset)
    const extent = this.#held?.extents[i] as ExtentName
    if (this.#current?.extent !== extent) {
      this.#current?.read.close()
      this.#current = { extent, read: this.#read(extent) }
    }
    const file = this.#current.read.poll()
    if (file === null || typeof file === 'string') return file
    const at = offset - (this.#ends[i - 1] ?? 0)
    const head = headOf(extent).subarray(at)
    const from = Math.max(0, at - EXTENT_HEAD_BYTES)
    return Buffer.concat([head, file.subarray(from, Math.min(extent.size, from + bytesMax))])
  }

  close(): void {
    this.#current?.read.close()
    this.#held?.release()
  }
}
