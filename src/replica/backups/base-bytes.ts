// The bytes of a base: a snapshot, and the files of the extents that it names.
//
//   base := snapshot, (name of an extent, u32 bytes of its file, the file) x n          (little-endian)

import {
  batchesOf,
  type ExtentName,
  type FilesRead,
  type HeldExtents,
  sizeOfAll,
} from '../../base/extent.ts'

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

type Batch = { readonly extents: readonly ExtentName[]; readonly from: number; readonly to: number }

/** The part of a base after its snapshot. It has one large file or one batch of small ones in memory at a time. */
export class BaseExtents {
  readonly size: number
  readonly #held: HeldExtents | null
  readonly #read: (extents: readonly ExtentName[]) => FilesRead
  readonly #bytesMax: number
  readonly #batches: Batch[] = []
  #current: { readonly number: number; readonly read: FilesRead } | null = null

  /** @param bytesMax of the files in one answer of `poll` */
  constructor(
    held: HeldExtents | null,
    read: (extents: readonly ExtentName[]) => FilesRead,
    bytesMax: number,
  ) {
    this.#held = held
    this.#read = read
    this.#bytesMax = bytesMax
    this.size = 0
    for (const extents of batchesOf(held?.extents ?? [], bytesMax)) {
      const from = this.size
      this.size += extents.length * EXTENT_HEAD_BYTES + sizeOfAll(extents)
      this.#batches.push({ extents, from, to: this.size })
    }
  }

  /** Some checked bytes from `offset` on; a text: why they cannot be read; null: ask again soon. */
  poll(offset: number): Buffer | string | null {
    const number = this.#numberAt(offset)
    const { extents, from } = this.#batches[number] as Batch
    if (this.#current?.number !== number) {
      this.#current?.read.close()
      this.#current = { number, read: this.#read(extents) }
    }
    const files = this.#current.read.poll()
    if (files === null || typeof files === 'string') return files
    const parts: Buffer[] = []
    let skipped = offset - from
    for (const [i, extent] of extents.entries())
      for (const part of [headOf(extent), (files[i] as Buffer).subarray(0, extent.size)]) {
        parts.push(part.subarray(skipped, skipped + this.#bytesMax))
        skipped = Math.max(0, skipped - part.length)
      }
    return Buffer.concat(parts)
  }

  /** An agent reads in order, so the search begins at the current batch. */
  #numberAt(offset: number): number {
    let number = this.#current?.number ?? 0
    while (offset < (this.#batches[number] as Batch).from) number -= 1
    while (offset >= (this.#batches[number] as Batch).to) number += 1
    return number
  }

  close(): void {
    this.#current?.read.close()
    this.#held?.release()
  }
}
