// Gives a machine the base of a shard (replica/backups/base-bytes.ts): its snapshot, and the files of its extents.

import { assert } from '../../base/assert.ts'
import type { ExtentName } from '../../base/extent.ts'
import type { Machine } from '../../machine/machine.ts'
import { END, type SnapshotBuilder } from '../../machine/snapshot.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import { flawsOf } from '../../machine/stream/extents/extent-file.ts'
import type { ReplayFiles } from '../../machine/stream/extents/replay-files.ts'
import { EXTENT_HEAD_BYTES, readExtentHead } from '../../replica/backups/base-bytes.ts'

/** u8 type, u32 length (machine/encoding/frames.ts). */
const FRAME_HEAD_BYTES = 5

/** Each `yield` asks for the next bytes. It gets them if they are `kept`. */
type Steps = Generator<{ readonly bytes: number; readonly kept: boolean }, never, Buffer>

export class BaseReader {
  readonly #builder: SnapshotBuilder
  readonly #files: ReplayFiles
  readonly #steps = this.#read()
  #step = this.#steps.next().value
  #pieces: Buffer[] = []
  #left = this.#step.bytes
  /** The extents whose files have not come yet; null: the snapshot has not ended. */
  #awaited: Map<string, Extent> | null = null
  #isInSnapshot = true

  constructor(machine: Machine, files: ReplayFiles) {
    this.#builder = machine.restore()
    this.#files = files
  }

  /** @param part must not change */
  write(part: Buffer): void {
    for (let at = 0; at < part.length;) {
      const end = Math.min(part.length, at + this.#left)
      if (this.#step.kept) this.#pieces.push(part.subarray(at, end))
      this.#left -= end - at
      at = end
      if (this.#left === 0) this.#nextStep()
      if (this.#awaited !== null || (this.#isInSnapshot && at < part.length)) continue
      // Frames are small, so the builder gets all of this part in one piece.
      this.#builder.write(part.subarray(0, at))
      if (!this.#isInSnapshot)
        this.#awaited = new Map(this.#builder.extents.map(extent => [extent.name, extent]))
    }
  }

  finish(): void {
    const [lacking] = this.#awaited?.keys() ?? []
    assert(lacking === undefined, `it lacks extent ${lacking}`)
    this.#builder.finish()
  }

  #nextStep(): void {
    const pieces = this.#pieces
    this.#pieces = []
    this.#step = this.#steps.next(
      pieces.length === 1 ? (pieces[0] as Buffer) : Buffer.concat(pieces),
    ).value
    this.#left = this.#step.bytes
  }

  *#read(): Steps {
    for (let type = 0; type !== END;) {
      const head = yield { bytes: FRAME_HEAD_BYTES, kept: true }
      type = head[0] as number
      yield { bytes: head.readUInt32LE(1), kept: false }
    }
    this.#isInSnapshot = false
    for (;;) {
      const head = readExtentHead(yield { bytes: EXTENT_HEAD_BYTES, kept: true })
      this.#take(head, yield { bytes: head.size, kept: true })
    }
  }

  /** A node may send more extents than the snapshot names. */
  #take({ name }: ExtentName, file: Buffer): void {
    const extent = this.#awaited?.get(name)
    if (extent === undefined) return
    assert(flawsOf(extent, file).length === 0, `extent ${name} is damaged`)
    this.#files.put(extent, file)
    this.#awaited?.delete(name)
  }
}
