// What happens to the streams and lists of a shard, noted on its leader for broker/queue-monitor/.
// Not part of the state.
//
// Entries are counted only where their client is answered. So each counts once in the cluster, and not again when a log
// is replayed or a slot is imported.

import type { Ms } from '../../base/types.ts'
import type { KeyRecord } from '../keys/key-record.ts'
import type { AnyValue } from '../keys/value-types.ts'
import type { Group } from '../stream/groups/group.ts'
import type { Stream } from '../stream/stream.ts'
import { backlogNameOf } from '../stream/tenants/names.ts'
import { Periods, RateMeter } from './rate-meter.ts'

/** Keys with a rate of their own. Each takes about 150 bytes while it is written to. */
const METERS_MAX = 50_000

/** Is told of every key that is created or removed. */
export interface KeyCounter {
  count(record: KeyRecord, change: 1 | -1): void
  /** All keys were replaced: by FLUSHALL or by a snapshot. */
  reset(): void
}

/** The part of an `ApplyContext` that is needed here. Only the node that answers the client has counters. */
type At = { readonly counters: object | null; readonly now: Ms }

/** A value keeps its key's rate meter, so that commands need no lookup. A list does not exist while it is empty. */
type Written = { writes: RateMeter | null }

let rounds = 0

/** No stream has this mark yet, also not from an earlier leadership. */
function nextRound(): number {
  rounds += 1
  return rounds
}

export class QueueChanges {
  readonly keys: KeyCounter
  readonly writes: RateMeter
  readonly deliveries: RateMeter
  /** By key (latin1), for the keys that were written to lately. */
  readonly writesByKey = new Map<string, RateMeter>()
  readonly #periods: Periods
  #changed = new Set<string>()
  /** Streams with this mark were reached since `takeChanged`, so that commands need no lookup. */
  #round = nextRound()

  /** @param since Unix ms */
  constructor(keys: KeyCounter, since: Ms) {
    this.keys = keys
    this.#periods = new Periods(since)
    this.writes = new RateMeter(this.#periods)
    this.deliveries = new RateMeter(this.#periods)
  }

  /** `stream`, which is at `key`, may change. Its first group is reported with `change`. */
  reach(key: string, stream: Stream): void {
    if (stream.notedIn === this.#round) return
    stream.notedIn = this.#round
    if (stream.groups.size > 0) this.change(key)
    this.changeBacklog(key)
  }

  /** If `key` is that of a backlog, the groups of its queue need a look. */
  changeBacklog(key: string): void {
    const name = backlogNameOf(key)
    if (name !== null) this.change(name.queue)
  }

  /** The groups at `key` need a look. */
  change(key: string): void {
    this.#changed.add(key)
  }

  /** The keys that have changed since the last call. */
  takeChanged(): Set<string> {
    const changed = this.#changed
    this.#changed = new Set()
    this.#round = nextRound()
    return changed
  }

  /** Forgets that `key` has changed, because it was removed. */
  forget(key: string): void {
    this.#changed.delete(key)
  }

  /** `count` entries were added to `queue`, the stream or list at `key`. */
  wrote(key: string, queue: Written, count: number, { counters, now }: At): void {
    if (counters === null) return
    this.writes.add(count, now)
    queue.writes ??= this.follow(key)
    queue.writes?.add(count, now)
  }

  delivered(group: Group, count: number, { counters, now }: At): void {
    if (counters === null || count === 0) return
    this.deliveries.add(count, now)
    group.deliveries ??= new RateMeter(this.#periods)
    group.deliveries.add(count, now)
  }

  /** The rate meter of `key`, which is made if necessary. @returns null: there are too many */
  follow(key: string): RateMeter | null {
    let meter = this.writesByKey.get(key)
    if (meter !== undefined || this.writesByKey.size >= METERS_MAX) return meter ?? null
    meter = new RateMeter(this.#periods)
    this.writesByKey.set(key, meter)
    return meter
  }

  /** Drops the rate meter of `key`. @param value what is at the key */
  unfollow(key: string, value: AnyValue | null): void {
    this.writesByKey.delete(key)
    if (value?.type === 'stream' || value?.type === 'list') value.writes = null
  }

  /** Entries per second; null: the key may be one of those beyond the bound. */
  writeRate(key: string, now: Ms): number | null {
    return this.writesByKey.get(key)?.rate(now) ?? (this.writesByKey.size >= METERS_MAX ? null : 0)
  }
}
