// What backup agents have told this node: which log they have yet to store, and how new their backup is.
//
// A pin lives in memory. It never stops a write: pins that take too much of the disk are dropped.

import type { Clock } from '../../base/clock.ts'
import type { Logger } from '../../base/log.ts'
import type { Metrics } from '../../base/metrics.ts'
import type { Index, Ms, ShardId } from '../../base/types.ts'
import type { Storage } from '../../storage/storage.ts'

export type BackupOptions = {
  readonly pinBytes: number
  /** 0: no backup is expected. */
  readonly ageMsMax: Ms
}

type PinPorts = {
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: Metrics
  readonly storage: Storage
}

/** The last stored entry of each shard. Shards above `newest` were made since, and none of their log is stored. */
type Pin = { readonly stored: ReadonlyMap<ShardId, Index>; readonly newest: ShardId }

const STORES_MAX = 8
const NOT_NEEDED = Number.MAX_SAFE_INTEGER

export class Pins {
  readonly #options: BackupOptions
  readonly #ports: PinPorts
  /** By the name of the store, the longest silent first. */
  readonly #pins = new Map<string, Pin>()
  readonly #startedAt: Ms
  /** The time up to which a store has all writes; 0: no agent has called since the start. */
  #storedAt: Ms = 0
  /** The segment of the log in which the limit was checked last. */
  #segment = 0

  constructor(ports: PinPorts, options: BackupOptions) {
    this.#ports = ports
    this.#options = options
    this.#startedAt = ports.clock.monotonic()
    ports.metrics.series({
      name: 'backup_age_seconds',
      help: 'Age of the newest backup. Absent if none is expected and no agent has called.',
      read: () => (this.ageMs === null ? [] : [[{}, this.ageMs / 1000]]),
    })
    ports.metrics.gauge({
      name: 'backup_age_limit_seconds',
      help: 'The setting cluster.backup.age_ms_max.',
      read: () => options.ageMsMax / 1000,
    })
    ports.metrics.gauge({
      name: 'backup_pinned_bytes',
      help: 'Bytes of log that stay only because a backup lacks them.',
      read: () => this.bytes,
    })
    ports.metrics.gauge({
      name: 'backup_pin_limit_bytes',
      help: 'The setting cluster.backup.pin_bytes.',
      read: () => options.pinBytes,
    })
  }

  get hasHeard(): boolean {
    return this.#storedAt > 0
  }

  /** Until an agent calls, the time since the start. Null: no backup is known or expected. */
  get ageMs(): Ms | null {
    const { clock } = this.#ports
    if (this.hasHeard) return Math.max(0, clock.now() - this.#storedAt)
    return this.#options.ageMsMax === 0 ? null : clock.monotonic() - this.#startedAt
  }

  get isOverdue(): boolean {
    const { ageMsMax } = this.#options
    return ageMsMax > 0 && (this.ageMs ?? 0) > ageMsMax
  }

  /** All shards share the segments, so the oldest pinned entry counts. */
  get bytes(): number {
    const { storage } = this.#ports
    let bytes = 0
    for (const shard of this.#pins.size === 0 ? [] : storage.shards()) {
      const stored = this.neededFrom(shard)
      const snapshot = storage.shard(shard).snapshot()
      if (typeof snapshot !== 'string' && stored < snapshot.index)
        bytes = Math.max(bytes, storage.bytesFrom(shard, stored + 1))
    }
    return bytes
  }

  /** Replaces the pins of `store`. @param storedAt 0: it has no complete point yet */
  set(store: string, storedAt: Ms, stored: ReadonlyMap<ShardId, Index>): void {
    this.#storedAt = Math.max(this.#storedAt, Math.min(storedAt, this.#ports.clock.now()))
    this.#pins.delete(store)
    const newest = [...stored.keys()].reduce((a, b) => Math.max(a, b), 0)
    if (stored.size > 0) this.#pins.set(store, { stored, newest })
    if (this.#pins.size > STORES_MAX) this.#dropOldest()
    this.keepLimit()
  }

  /** The entries of `shard` after this index must stay. A pin whose next entry is gone already keeps nothing. */
  neededFrom(shard: ShardId): Index {
    const first = this.#ports.storage.find(shard)?.firstIndex() ?? 0
    let needed = NOT_NEEDED
    for (const { stored, newest } of this.#pins.values()) {
      const last = stored.get(shard) ?? (shard > newest ? 0 : NOT_NEEDED)
      if (last + 1 >= first) needed = Math.min(needed, last)
    }
    return needed
  }

  /** Runs in every turn. */
  slice(): void {
    if (this.#pins.size > 0 && this.#segment !== this.#ports.storage.currentSegment)
      this.keepLimit()
  }

  /** Drops the pins that keep more than the limit, or than the disk has room for. */
  keepLimit(): void {
    const { storage, logger } = this.#ports
    this.#segment = storage.currentSegment
    const limit = Math.min(this.#options.pinBytes, storage.freeBytes)
    for (let { bytes } = this; bytes > limit; { bytes } = this) {
      logger.warn({ bytes, limit }, 'the log is no longer kept for a backup, which may get a gap')
      this.#dropOldest()
    }
  }

  #dropOldest(): void {
    const [oldest = ''] = this.#pins.keys()
    this.#pins.delete(oldest)
  }
}
