// Reads each extent of a node now and then, so that damage is repaired while other replicas still have a sound copy.

import type { Counter } from '../../base/metrics.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import { flawsOf } from '../../machine/stream/extents/extent-file.ts'
import type { ExtentTable } from '../../machine/stream/extents/extent-table.ts'
import type { ExtentPorts } from './ports.ts'

export type Listed = {
  readonly shard: ShardId
  readonly table: ExtentTable
  readonly extent: Extent
}

export class Scrubber {
  readonly #ports: ExtentPorts
  readonly #periodMs: Ms
  readonly #list: () => Listed[]
  readonly #bytes: Counter
  /** The rest of this pass, and the number of all its files. */
  #left: Listed[] = []
  #count = 0
  /** When the last file was read, or the node began. Monotonic. */
  #readAt: Ms
  #isReading = false

  constructor(ports: ExtentPorts, periodMs: Ms, list: () => Listed[]) {
    this.#ports = ports
    this.#periodMs = periodMs
    this.#list = list
    this.#readAt = ports.clock.monotonic()
    const help = 'Bytes of extents that were read only to check them.'
    this.#bytes = ports.metrics.counter('extent_scrubbed_bytes_total', help)
  }

  /** @param count of the extents that the node has now */
  reconcile(now: Ms, count: number): void {
    // The list would keep the extents of drained streams in memory for days.
    if (count < this.#left.length / 2) this.#left = []
    if (this.#periodMs === 0 || this.#isReading || count === 0) return
    if (now - this.#readAt < this.#periodMs / Math.max(count, this.#count)) return
    if (this.#left.length === 0) this.#beginPass()
    const next = this.#left.pop()
    if (next === undefined) this.#readAt = now
    if (next === undefined || !isOnDisk(next)) return
    const { shard, table, extent } = next
    this.#readAt = now
    this.#isReading = true
    this.#ports.storage.extents.read(shard, extent.name, 0, extent.size, bytes => {
      this.#isReading = false
      this.#bytes.add(bytes.length)
      const flaws = isOnDisk(next) ? flawsOf(extent, bytes) : []
      if (flaws.length > 0) table.noteFlaws(extent, flaws)
    })
  }

  /** It begins anywhere, so that a node which is often restarted comes to all files too. */
  #beginPass(): void {
    const all = this.#list()
    const first = this.#ports.random.below(Math.max(1, all.length))
    this.#left = [...all.slice(first), ...all.slice(0, first)]
    this.#count = all.length
  }
}

function isOnDisk({ table, extent }: Listed): boolean {
  const { image, flaws, name } = extent
  return image === null && flaws === null && table.known.get(name) === extent
}
