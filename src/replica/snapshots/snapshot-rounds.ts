// Snapshots on request (BGSAVE, SAVE): one of each shard on this node that has changed.
//
// A round asks the taker for all of them and ends when snapshots on disk cover all that was applied at its start. It
// fails with the first one that could not be written; the taker goes on trying.

import type { Clock } from '../../base/clock.ts'
import type { Index, Ms, ShardId } from '../../base/types.ts'
import type { Replica } from '../replica.ts'
import type { SnapshotTaker } from './snapshot-taker.ts'

type Held = Pick<Replica<unknown>, 'shard' | 'applied' | 'isDamaged' | 'bytesSinceSnapshot'>
type Done = (ok: boolean) => void

export class SnapshotRounds {
  readonly #clock: Clock
  readonly #taker: SnapshotTaker
  readonly #replicas: ReadonlyMap<ShardId, Held>
  /** Shards of this round whose snapshots are not on disk yet, with the entries that those must cover. */
  readonly #missing = new Map<ShardId, Index>()
  /** Ends the round; null: none is under way. */
  #done: Done | null = null
  /** When a round last succeeded, or the start of the process. Unix ms. */
  lastAt: Ms
  /** Whether the last round succeeded. */
  lastOk = true
  /** Snapshots written since the start, for whatever reason. */
  taken = 0

  constructor(clock: Clock, taker: SnapshotTaker, replicas: ReadonlyMap<ShardId, Held>) {
    this.#clock = clock
    this.#taker = taker
    this.#replicas = replicas
    this.lastAt = clock.now()
    taker.onEnd((shard, index) => this.#ended(shard, index))
  }

  get running(): boolean {
    return this.#done !== null
  }

  /** Bytes of log that a restart would have to apply. */
  get bytesSince(): number {
    let bytes = 0
    for (const { bytesSinceSnapshot } of this.#replicas.values()) bytes += bytesSinceSnapshot
    return bytes
  }

  /** @returns false: a round is under way, and `done` is not called */
  take(done: Done): boolean {
    if (this.#done !== null) return false
    this.#done = done
    for (const { shard, applied, isDamaged, bytesSinceSnapshot } of this.#replicas.values()) {
      if (isDamaged) continue
      if (bytesSinceSnapshot > 0) this.#taker.want(shard)
      // The count of bytes starts anew when a snapshot begins, so 0 does not say that the snapshot is on disk.
      if (bytesSinceSnapshot > 0 || this.#taker.isPending(shard)) this.#missing.set(shard, applied)
    }
    if (this.#missing.size === 0) this.#end(true)
    return true
  }

  #ended(shard: ShardId, index: Index | null): void {
    const [ok, needed] = [index !== null, this.#missing.get(shard)]
    if (ok) this.taken += 1
    if (needed === undefined) return
    // A snapshot that began before the round may lack acknowledged writes.
    if (index !== null && index < needed && this.#replicas.has(shard)) {
      this.#taker.want(shard)
      return
    }
    this.#missing.delete(shard)
    if (!ok || this.#missing.size === 0) this.#end(ok)
  }

  #end(ok: boolean): void {
    const done = this.#done
    this.#done = null
    this.#missing.clear()
    this.lastOk = ok
    if (ok) this.lastAt = this.#clock.now()
    done?.(ok)
  }
}
