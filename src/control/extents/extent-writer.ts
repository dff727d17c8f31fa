// Writes the images of extents to their files, one at a time.
//
// A failed write is not fatal, unlike one of the log. The image stays in memory and is written again, and until then
// its entries are in the log or in the last snapshot.

import type { Histogram } from '../../base/metrics.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import type { DiskError } from '../../storage/disk.ts'
import type { ExtentPorts } from './ports.ts'

const RETRY_MS: Ms = 1_000

export type Write = {
  readonly shard: ShardId
  readonly extent: Extent
  readonly bytes: Buffer
  readonly done: () => void
}

export class ExtentWriter {
  /** Of the files that wait. */
  bytes = 0
  /** Of the last write; null: it has succeeded. */
  failure: DiskError | null = null
  readonly #ports: ExtentPorts
  readonly #seconds: Histogram
  /** In order. The one that is being written is among them. */
  readonly #waiting = new Map<Extent, Write>()
  #isBusy = false

  constructor(ports: ExtentPorts) {
    this.#ports = ports
    this.#seconds = ports.metrics.histogram('extent_write_seconds', 'Time to write one extent.')
  }

  get count(): number {
    return this.#waiting.size
  }

  has(extent: Extent): boolean {
    return this.#waiting.has(extent)
  }

  add(write: Write): void {
    this.cancel(write.extent)
    this.#waiting.set(write.extent, write)
    this.bytes += write.extent.size
    this.#next()
  }

  cancel(extent: Extent): void {
    if (this.#waiting.delete(extent)) this.bytes -= extent.size
  }

  #next(): void {
    const write = this.#isBusy ? undefined : this.#waiting.values().next().value
    if (write === undefined) return
    const { clock, storage } = this.#ports
    const since = clock.monotonic()
    this.#isBusy = true
    storage.extents.write(write.shard, write.extent.name, write.bytes, error => {
      if (storage.isClosed) return
      if (error === null) this.#seconds.observe((clock.monotonic() - since) / 1000)
      this.#end(write, error)
    })
  }

  #end(write: Write, error: DiskError | null): void {
    const { clock, logger, storage, schedule } = this.#ports
    const { shard, extent } = write
    if (error !== null && this.failure === null)
      logger.warn({ shard, error: error.message }, 'an extent could not be written')
    this.failure = error
    // Streams can fill a disk much faster than the regular check notices.
    storage.checkSpace()
    schedule()
    const goOn = (): void => {
      this.#isBusy = false
      if (this.#waiting.size === 0) this.failure = null
      this.#next()
    }
    if (error !== null) {
      clock.after(RETRY_MS, goOn)
      return
    }
    const waiting = this.#waiting.get(extent)
    if (waiting === write) {
      this.cancel(extent)
      write.done()
    } else if (waiting === undefined) storage.extents.remove(shard, extent.name)
    goOn()
  }
}
