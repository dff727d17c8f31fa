// Gets the extents that replicas on this node lack or have damaged, a few at a time. Those that commands wait for go
// first. One that no peer has is tried again, less and less often.

import type { Timer } from '../../base/clock.ts'
import { sizeOfAll } from '../../base/extent.ts'
import type { Ms, NodeId, ShardId } from '../../base/types.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import type { ExtentTable } from '../../machine/stream/extents/extent-table.ts'
import { Download, type DownloadResult } from './download.ts'
import type { ExtentMessage } from './message.ts'
import type { ExtentPorts } from './ports.ts'

const DOWNLOADS_MAX = 2
/** A small file takes a round trip whatever its size. A peer reads so many parts at a time. */
const SMALL_DOWNLOADS_MAX = 16
const RETRY_MS: Ms = 1_000
const RETRY_MS_MAX: Ms = 60_000

/** The replica that lacks an extent. */
export interface RepairClient {
  readonly shard: ShardId
  readonly table: Pick<ExtentTable, 'cache'>
  /** The nodes to ask, in order. */
  peers(): readonly NodeId[]
  downloaded(extent: Extent, result: DownloadResult): void
}

type Wanted = { readonly client: RepairClient; failures: number; timer?: Timer }

export class ExtentRepairs {
  readonly #ports: ExtentPorts
  /** Whether the writer can take more. */
  readonly #hasRoom: (isUrgent: boolean) => boolean
  readonly #bytesMax: number
  readonly #wanted = new Map<Extent, Wanted>()
  /** Those of `#wanted` whose turn has come: for commands, and the others. */
  readonly #urgent = new Set<Extent>()
  readonly #due = new Set<Extent>()
  /** A new iterator would pass the places of all that were deleted before. It is never read at the end. */
  readonly #nextDue = this.#due.values()
  readonly #downloads = new Map<Extent, Download>()

  /** @param bytesMax of the downloads under way, from which no small one is added */
  constructor(ports: ExtentPorts, bytesMax: number, hasRoom: (isUrgent: boolean) => boolean) {
    this.#ports = ports
    this.#bytesMax = bytesMax
    this.#hasRoom = hasRoom
  }

  /** Number of extents that are not whole here. */
  get size(): number {
    return this.#wanted.size
  }

  want(client: RepairClient, extent: Extent, isUrgent: boolean): void {
    const isNew = !this.#wanted.has(extent)
    if (isNew) this.#wanted.set(extent, { client, failures: 0 })
    if (this.#downloads.has(extent) || !(isNew || this.#due.has(extent))) return
    this.#due.add(extent)
    if (isUrgent) this.#urgent.add(extent)
    this.#ports.schedule()
  }

  cancel(extent: Extent): void {
    this.#wanted.delete(extent)
    this.#urgent.delete(extent)
    this.#due.delete(extent)
    this.#downloads.get(extent)?.cancel()
    this.#downloads.delete(extent)
  }

  /** A peer has come up, which may have what the others lack. */
  retryAll(): void {
    for (const [extent, wanted] of this.#wanted) {
      wanted.failures = 0
      this.#retry(extent)
    }
  }

  receive(from: NodeId, message: ExtentMessage): void {
    for (const download of [...this.#downloads.values()])
      if (download.shard === message.shard && download.extent.name === message.name)
        download.receive(from, message)
  }

  /** Runs at the end of every turn. */
  reconcile(): void {
    // A download ends at once if no peer is up, so the number in one turn needs a bound of its own.
    for (let left = SMALL_DOWNLOADS_MAX; left > 0; left -= 1) {
      if (this.#due.size === 0 || this.#isBusy) return
      const [urgent] = this.#urgent
      if (!this.#hasRoom(urgent !== undefined)) return
      this.#begin(urgent ?? (this.#nextDue.next().value as Extent))
    }
  }

  get #isBusy(): boolean {
    const areSmall = sizeOfAll(this.#downloads.keys()) < this.#bytesMax
    return this.#downloads.size >= (areSmall ? SMALL_DOWNLOADS_MAX : DOWNLOADS_MAX)
  }

  #begin(extent: Extent): void {
    const wanted = this.#wanted.get(extent) as Wanted
    const { client } = wanted
    const { clock, schedule } = this.#ports
    const target = { shard: client.shard, extent, peers: client.peers() }
    const download = new Download(this.#ports, target, result => {
      this.#downloads.delete(extent)
      client.downloaded(extent, result)
      schedule()
      if (this.#wanted.get(extent) !== wanted) return
      wanted.timer?.cancel()
      wanted.timer = clock.after(Math.min(RETRY_MS * 2 ** wanted.failures, RETRY_MS_MAX), () =>
        this.#retry(extent),
      )
      wanted.failures += 1
    })
    this.#urgent.delete(extent)
    this.#due.delete(extent)
    this.#downloads.set(extent, download)
    download.begin(client.table.cache.copyOf(extent))
  }

  #retry(extent: Extent): void {
    if (!this.#wanted.has(extent) || this.#downloads.has(extent)) return
    this.#due.add(extent)
    this.#ports.schedule()
  }
}
