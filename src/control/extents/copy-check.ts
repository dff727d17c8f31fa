// Finds out whether the peers have sound copies of some extents. It downloads them, and stores nothing.

import { Extent } from '../../machine/stream/extents/extent.ts'
import type { DownloadResult } from './download.ts'
import type { ExtentRepairs, RepairClient } from './extent-repairs.ts'

export class CopyCheck {
  /** Whether this replica's copies can be spared; null: not known yet. */
  result: boolean | null
  readonly #repairs: ExtentRepairs
  /** By stand-ins, which neither the cache nor a repair under way knows. */
  readonly #left: Map<Extent, Extent>

  constructor(repairs: ExtentRepairs, replica: RepairClient, extents: readonly Extent[]) {
    this.#repairs = repairs
    this.#left = new Map(extents.map(extent => [new Extent(extent.owner, extent), extent]))
    this.result = extents.length === 0 ? true : null
    const client: RepairClient = {
      shard: replica.shard,
      table: replica.table,
      peers: () => replica.peers(),
      downloaded: (standIn, result) => this.#note(standIn, result),
    }
    // Urgent, because other downloads wait for the writer, which may wait for this result.
    for (const standIn of this.#left.keys()) repairs.want(client, standIn, true)
  }

  cancel(): void {
    for (const standIn of this.#left.keys()) this.#repairs.cancel(standIn)
  }

  #note(standIn: Extent, { flaws, isFinal, droppedAt }: DownloadResult): void {
    const isLostForGood = isFinal && droppedAt === 0 && this.#left.get(standIn)?.image === null
    this.#repairs.cancel(standIn)
    this.#left.delete(standIn)
    if (flaws.length > 0 && !isLostForGood) {
      this.result = false
      this.cancel()
    } else if (this.#left.size === 0) this.result = true
  }
}
