// Gets the extents that replicas on this node lack or have damaged, a few at a time. Those that commands wait for go
// first. One that no peer has is tried again, less and less often.

import type { Timer } from '../../base/clock.ts'
import type { Ms, NodeId, ShardId } from '../../base/types.ts'
import type { Extent } from '../../machine/stream/extents/extent.ts'
import { Download, type DownloadResult } from './download.ts'
import type { ExtentMessage } from './message.ts'
import type { ExtentPorts } from './ports.ts'

const DOWNLOADS_MAX = 2
const RETRY_MS: Ms = 1_000
const RETRY_MS_MAX: Ms = 60_000

/** The replica that lacks an extent. */
export interface RepairClient {
  readonly shard: ShardId
  /** The nodes to ask, in order. */
  peers(): readonly NodeId[]
  downloaded(extent: Extent, result: DownloadResult): void
}

type Wanted = { readonly client: RepairClient; failures: number; timer?: Timer }

export class ExtentRepairs {
  readonly #ports: ExtentPorts
  /** Whether the writer can take more. */
  readonly #hasRoom: () => boolean
  readonly #wanted = new Map<Extent, Wanted>()
  /** Those of `#wanted` whose turn has come: for commands, and the others. */
  readonly #urgent = new Set<Extent>()
  readonly #due = new Set<Extent>()
  readonly #downloads = new Map<Extent, Download>()

  constructor(ports: ExtentPorts, hasRoom: () => boolean) {
    this.#ports = ports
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
    while (this.#due.size > 0 && this.#downloads.size < DOWNLOADS_MAX) {
      const [urgent] = this.#urgent
      if (urgent === undefined && !this.#hasRoom()) return
      this.#begin(urgent ?? (this.#due.values().next().value as Extent))
    }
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
    download.begin()
  }

  #retry(extent: Extent): void {
    if (!this.#wanted.has(extent) || this.#downloads.has(extent)) return
    this.#due.add(extent)
    this.#ports.schedule()
  }
}
