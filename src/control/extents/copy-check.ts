// Finds out whether the peers have sound copies of some extents. It downloads one at a time, and stores nothing.

import { Extent } from '../../machine/stream/extents/extent.ts'
import type { DownloadResult } from './download.ts'
import type { ExtentRepairs, RepairClient } from './extent-repairs.ts'

export class CopyCheck {
  /** Whether this replica's copies may go; null: not known yet. */
  result: boolean | null = null
  readonly #repairs: ExtentRepairs
  readonly #client: RepairClient
  /** The next one last. */
  readonly #left: Extent[]
  /** For the next one. Neither the cache nor a repair under way knows it. */
  #standIn: Extent | null = null

  /** @param first the name of the extent to begin with */
  constructor(
    repairs: ExtentRepairs,
    replica: RepairClient & { isLastWord(result: DownloadResult): boolean },
    extents: readonly Extent[],
    first: string | null,
  ) {
    this.#repairs = repairs
    this.#left = extents.toSorted((a, b) => Number(a.name === first) - Number(b.name === first))
    this.#client = {
      shard: replica.shard,
      table: replica.table,
      peers: () => replica.peers(),
      downloaded: (_standIn, result) =>
        this.#note(result.flaws.length === 0, replica.isLastWord(result)),
    }
    this.#next()
  }

  /** The name of the extent that no peer has whole. */
  get unsound(): string | null {
    return this.result === false ? (this.#standIn as Extent).name : null
  }

  cancel(): void {
    if (this.#standIn !== null) this.#repairs.cancel(this.#standIn)
  }

  #next(): void {
    const extent = this.#left.at(-1)
    if (extent === undefined) {
      this.result = true
      return
    }
    this.#standIn = new Extent(extent.owner, extent)
    // Urgent, because other downloads wait for the writer, which may wait for this result.
    this.#repairs.want(this.#client, this.#standIn, true)
  }

  #note(isSound: boolean, isLastWord: boolean): void {
    const { image } = this.#left.pop() as Extent
    this.cancel()
    if (isSound || (isLastWord && image === null)) this.#next()
    else this.result = false
  }
}
