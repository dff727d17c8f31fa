// Writes the images of extents to their files, a large one or a batch of small ones at a time.
//
// A failed write is not fatal, unlike one of the log. The image stays in memory and is written again, and until then
// its entries are in the log or in the last snapshot.

import type { Histogram } from '../../base/metrics.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import type { DiskError } from '../../storage/disk.ts'
import { WRITE_BYTES } from '../../storage/extent-store.ts'
import type { ExtentPorts } from './ports.ts'

const RETRY_MS: Ms = 1_000
const BATCH_FILES_MAX = 32
/** While writes fail, downloads of so many full extents may wait in memory, and at least these bytes. */
const EVICTABLE_EXTENTS = 16
const EVICTABLE_BYTES_MIN = 8 * 1024 * 1024

export type Write = {
  readonly shard: ShardId
  readonly extent: Extent
  /** For an image that peers can send again: lets go of it. */
  readonly evict: (() => void) | null
  readonly bytes: Buffer
  readonly done: () => void
}

export class ExtentWriter {
  /** Of the files that wait. */
  bytes = 0
  /** Of all that were written. */
  writtenBytes = 0
  /** Of the last write; null: it has succeeded. */
  failure: DiskError | null = null
  readonly #ports: ExtentPorts
  readonly #seconds: Histogram
  /** In order. Those that are being written are among them. */
  readonly #waiting = new Map<Extent, Write>()
  readonly #evictableBytesMax: number
  #evictableBytes = 0
  #isBusy = false

  constructor(ports: ExtentPorts, fullBytes: number) {
    this.#evictableBytesMax = Math.max(EVICTABLE_BYTES_MIN, EVICTABLE_EXTENTS * fullBytes)
    this.#ports = ports
    this.#seconds = ports.metrics.histogram(
      'extent_write_seconds',
      'Time to write an extent, or a batch of small ones.',
    )
  }

  get count(): number {
    return this.#waiting.size
  }

  /** Whether so many downloads wait that the next failed write evicts some. */
  get mustEvict(): boolean {
    return this.#evictableBytes >= this.#evictableBytesMax
  }

  has(extent: Extent): boolean {
    return this.#waiting.has(extent)
  }

  hasAnyOf(shard: ShardId): boolean {
    return [...this.#waiting.values()].some(write => write.shard === shard)
  }

  add(write: Write): void {
    this.cancel(write.extent)
    this.#waiting.set(write.extent, write)
    this.bytes += write.extent.size
    if (write.evict) this.#evictableBytes += write.extent.size
    this.#next()
  }

  cancel(extent: Extent): void {
    if (this.#waiting.get(extent)?.evict) this.#evictableBytes -= extent.size
    if (this.#waiting.delete(extent)) this.bytes -= extent.size
  }

  /** Gives up the older half of the downloads. Once for each retry, so a command that needs them all cannot spin. */
  #evict(): void {
    for (const write of this.#waiting.values()) {
      if (this.#evictableBytes <= this.#evictableBytesMax / 2) return
      if (write.evict === null) continue
      this.cancel(write.extent)
      write.evict()
    }
  }

  #next(): void {
    if (this.#isBusy || this.#waiting.size === 0) return
    const batch = this.#nextBatch()
    const files = batch.map(({ shard, extent, bytes }) => ({ shard, name: extent.name, bytes }))
    const { clock, storage } = this.#ports
    const since = clock.monotonic()
    this.#isBusy = true
    storage.extents.writeAll(files, error => {
      if (storage.isClosed) return
      if (error === null) this.#seconds.observe((clock.monotonic() - since) / 1000)
      this.#end(batch, error)
    })
  }

  #nextBatch(): Write[] {
    const batch: Write[] = []
    let bytes = 0
    for (const write of this.#waiting.values()) {
      bytes += write.bytes.length
      if (batch.length === BATCH_FILES_MAX || (batch.length > 0 && bytes > WRITE_BYTES)) break
      // A broken machine and its successor may write the same file. After a failure, one may still fit.
      if (batch.some(({ extent }) => this.failure !== null || extent.name === write.extent.name))
        break
      batch.push(write)
    }
    return batch
  }

  #end(batch: readonly Write[], error: DiskError | null): void {
    const { clock, logger, storage, schedule } = this.#ports
    const { shard } = batch[0] as Write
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
      if (this.mustEvict) this.#evict()
      clock.after(RETRY_MS, goOn)
      return
    }
    for (const write of batch) this.#settle(write)
    goOn()
  }

  #settle(write: Write): void {
    const { extents } = this.#ports.storage
    const { shard, extent } = write
    const waiting = this.#waiting.get(extent)
    if (waiting === undefined) extents.remove(shard, extent.name)
    // A file that was removed meanwhile is written again.
    else if (waiting === write && extents.filesOf(shard).has(extent.name)) {
      this.cancel(extent)
      this.writtenBytes += extent.size
      write.done()
    }
  }
}
