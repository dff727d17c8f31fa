// A machine whose extents are in a map that stands for the disk, behind a cache that keeps nothing but pinned spans.

import { PendingFetch } from '../../src/base/extent.ts'
import { ExtentCache } from '../../src/machine/stream/extents/extent-cache.ts'
import { withScripts } from './scripts.ts'

export class StoredMachine {
  readonly machine = withScripts()
  readonly disk = new Map<string, Buffer>()
  readonly cache: ExtentCache

  constructor(cache = new ExtentCache({ capacity: () => 0, spanBytes: 1, onWanted: () => {} })) {
    this.cache = cache
    this.machine.extents.cache = this.cache
    this.machine.extents.files = {
      readNow: (extent, offset, length) => this.#read({ extent, offset, length }),
      added: extent => {
        this.disk.set(extent.name, extent.image)
        extent.image = null
      },
      damaged: () => {},
      failed: () => {},
      released: () => {},
      isBacklogged: () => false,
    }
  }

  #read({ extent, offset, length }): Buffer {
    return Buffer.from(this.disk.get(extent.name)?.subarray(offset, offset + length) ?? [])
  }

  /** Reads what the cache asks for. */
  load(): void {
    for (let piece = this.cache.next(); piece !== null; piece = this.cache.next())
      this.cache.fill(piece, this.#read(piece))
  }

  /** Applies an entry as a replica does. */
  apply(payload: Buffer, index: number, outcomes): void {
    this.machine.begin(payload, index, outcomes)
    while (!this.machine.resume(10)) this.load()
  }

  /** Runs a read as a replica does. */
  read<T>(run: () => T): T {
    let outcome = this.machine.tryRead(run, null)
    while (outcome instanceof PendingFetch) {
      this.load()
      outcome = this.machine.tryRead(run, outcome)
    }
    return outcome
  }
}
