// The extents of a machine that a tool replays outside a node. They go to a scratch disk, and are read at once.

import type { Extent } from './extent.ts'
import { ExtentCache } from './extent-cache.ts'
import type { ExtentFiles, ExtentTable } from './extent-table.ts'

const CACHE_BYTES = 8 * 1024 * 1024
/** A sweep is due when the files have grown by a quarter, and by at least so much. */
const SWEEP_BYTES_MIN = 64 * 1024 * 1024

/** Holds files by name (system/scratch-file.ts). */
export interface Scratch {
  has(name: string): boolean
  write(name: string, bytes: Buffer): void
  read(name: string, offset: number, length: number): Buffer
  remove(name: string): void
  close(): void
}

type Replayed = {
  readonly extents: ExtentTable
  readonly keyspace: { readonly shared: { readonly savepoint: { release(): void } | null } }
  namedExtents(): readonly Extent[]
}

export class ReplayFiles implements ExtentFiles {
  readonly #machine: Replayed
  readonly #scratch: Scratch
  readonly #fileOf: ((extent: Extent) => Buffer | null) | null
  #added: Extent[] = []
  #bytesToSweep = SWEEP_BYTES_MIN
  /** Of the disk, within an entry. */
  #failure: unknown = null

  /** Gives `machine` a cache. @param fileOf finds those of its snapshot, when they are first read */
  constructor(
    machine: Replayed,
    scratch: Scratch,
    fileOf: ((extent: Extent) => Buffer | null) | null = null,
  ) {
    this.#machine = machine
    this.#scratch = scratch
    this.#fileOf = fileOf
    machine.extents.cache = new ExtentCache({ capacity: () => CACHE_BYTES })
  }

  /** Takes the checked file of an extent. */
  put({ name }: Extent, file: Buffer): void {
    if (this.#scratch.has(name)) return
    this.#scratch.write(name, file)
    this.#bytesToSweep -= file.length
  }

  /**
   * Must follow each entry, also one that has failed. Writes its images.
   *
   * @throws what the disk has thrown, which is no fault of the entry
   */
  settle(): void {
    if (this.#failure !== null) throw this.#failure
    if (this.#added.length === 0) return
    for (const extent of this.#added) {
      this.put(extent, extent.image as Buffer)
      extent.image = null
    }
    this.#added = []
  }

  /** Between two entries: removes the files that the state names no more, if many have come since the last time. */
  sweep(): void {
    if (this.#bytesToSweep > 0) return
    const { extents, keyspace } = this.#machine
    // An undo could bring a stream back.
    keyspace.shared.savepoint?.release()
    const named = new Set(this.#machine.namedExtents())
    for (const extent of extents.known.values()) {
      if (named.has(extent)) continue
      extents.forget(extent)
      this.#scratch.remove(extent.name)
    }
    this.#bytesToSweep = Math.max(SWEEP_BYTES_MIN, extents.bytes / 4)
  }

  /** The machine must not be used any more. */
  close(): void {
    this.#scratch.close()
  }

  readNow(extent: Extent, offset: number, length: number): Buffer {
    try {
      const file = this.#scratch.has(extent.name) ? null : this.#fileOf?.(extent)
      if (file) this.put(extent, file)
      return this.#scratch.read(extent.name, offset, length)
    } catch (error) {
      this.#failure = error
      throw error
    }
  }

  added(extent: Extent): void {
    this.#added.push(extent)
  }

  isBacklogged(): boolean {
    return false
  }

  // Nobody repairs, and nobody holds.
  damaged(): void {}
  failed(): void {}
  released(): void {}
}
