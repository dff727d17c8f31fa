// What the leader of a shard knows of the streams, lists and groups of one database (docs/internals/decisions/0021).
//
// The keyspace notes which streams with groups have changed. `settle` refreshes those, and those whose time has come.
// All keys are walked only when the node begins to lead, and when keys were replaced or slots have moved.

import { qualifiedKey } from '../../base/database.ts'
import type { Ms, ShardId } from '../../base/types.ts'
import type { KeyRecord } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { type KeyCounter, QueueChanges } from '../../machine/queue-monitor/queue-changes.ts'
import type { Shard } from '../ports.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import { Census, isQueue, queueAt } from './census.ts'
import { GROWTH_STEPS } from './group-problems.ts'
import { byActivity, CHOSEN_EACH, Notable } from './notable.ts'
import { isOfPartitioned } from './partition-keys.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { NEVER } from './survey.ts'
import { Top } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'
import { deadCountOf, type RefreshContext, TrackedStream } from './tracked-stream.ts'
import { LOOK_UNITS, UnworkedQueues } from './unworked-queues.ts'

const LOOKUP_UNITS = 3

/** Clients take a moment to find a new leader, so a shorter time would often show no traffic. */
const WATCHED_MS_MIN: Ms = 2_000

export type TrackerPorts = {
  readonly clock: { now(): Ms; monotonic(): Ms }
  readonly settings: Pick<RuntimeSettings, 'stuckAfter' | 'seriesMax'>
  readonly slicer: ReportSlicer
}

export class ShardTracker implements KeyCounter {
  readonly id: ShardId
  readonly shard: Shard
  readonly keyspace: Keyspace
  readonly changes: QueueChanges
  readonly census: Census
  readonly notable: Notable
  readonly unworked: UnworkedQueues
  /** The streams with groups, by key. */
  readonly streams = new Map<string, TrackedStream>()
  /** The streams whose groups have findings, by key. */
  readonly withProblems = new Map<string, TrackedStream>()
  /** Rises when something in `streams` changes. */
  revision = 0
  /** Whether it has watched the last step for long enough to know its rates. A new leader may not have. */
  hasStepRates = false
  readonly #ports: TrackerPorts
  /** The groups that have a `deadKey`, by the key of their stream. */
  readonly #withDead = new Map<string, readonly TrackedGroup[]>()
  /** No stream is due before. */
  #dueAt: Ms = NEVER
  #stuckAfter: Ms = 0
  #refreshedAt: Ms = 0
  /** The pass that is under way. Each report that waits for it drives it. */
  #pass: Sliced | null = null
  /** The end of the last step, monotonic, and `revision` then; -1: groups have moved in that step. */
  #stepAt: Ms
  #stepRevision = -1

  constructor(shard: Shard, keyspace: Keyspace, ports: TrackerPorts) {
    this.id = shard.replica.shard
    this.shard = shard
    this.#ports = ports
    this.#stepAt = ports.clock.monotonic()
    this.keyspace = keyspace
    this.census = new Census(this.keyspace)
    this.changes = new QueueChanges(this, Math.floor(ports.clock.now()))
    this.notable = new Notable(this.keyspace, this.changes)
    this.unworked = new UnworkedQueues(keyspace)
    this.keyspace.queues = this.changes
  }

  close(): void {
    const { keyspace, changes } = this
    keyspace.queues = null
    for (const key of changes.writesByKey.keys()) changes.unfollow(key, keyspace.inspect(key))
  }

  count(record: KeyRecord, change: 1 | -1): void {
    if (record.value.type === 'stream') this.changes.changeBacklog(record.key)
    if (change === -1 && this.streams.has(record.key)) this.#drop(record.key)
    if (!isQueue(this.keyspace, record)) return
    const { key, value } = record
    this.census.count(record, change)
    // A value may move to another key, and one with entries was renamed, copied or restored.
    value.writes = null
    if (change === 1 && value.length > 0) this.changes.follow(key)
    if (value.type !== 'stream') return
    if (change === 1) this.unworked.note(key)
    else this.unworked.forget(key)
    if (change === 1 && value.groups.size > 0) this.changes.change(key)
    else if (change === -1) this.changes.forget(key)
  }

  reset(): void {
    this.census.reset()
    this.revision += 1
    for (const byKey of [this.streams, this.withProblems, this.#withDead]) byKey.clear()
  }

  /** A deleted stream must go before the next pass, since a full node needs its memory at once. */
  #drop(key: string): void {
    this.revision += 1
    for (const byKey of [this.streams, this.withProblems, this.#withDead]) byKey.delete(key)
  }

  /** Brings all up to date with the changes before this call. */
  *settle(): Sliced {
    // A pass that began earlier may have missed some.
    if (this.#pass !== null) yield* this.#drive(this.#pass)
    this.#pass ??= this.#makePass()
    yield* this.#drive(this.#pass)
  }

  *#drive(pass: Sliced): Sliced {
    // A generator that has thrown is done at its next call.
    while (pass.next().done !== true) yield
    if (this.#pass === pass) this.#pass = null
  }

  *#makePass(): Sliced {
    const { clock, settings, slicer } = this.#ports
    const { stuckAfter } = settings
    // The getter finishes an entry that is half applied.
    const keyspace = this.shard.machine.keyspace.database(this.keyspace.number)
    while (!this.census.isValid) yield* this.#walk()
    const now = Math.floor(clock.now())
    const keys = this.changes.takeChanged()
    yield* this.#addDue(
      keys,
      stuckAfter !== this.#stuckAfter || now < this.#refreshedAt ? NEVER : now,
    )
    this.#stuckAfter = stuckAfter
    this.#refreshedAt = now
    const { requests } = this.shard.replica
    const blockedOn: RefreshContext['blockedOn'] = key =>
      requests.blockedOn?.(qualifiedKey(keyspace.number, key)) ?? []
    const context = { keyspace, slicer, now, stuckAfter, blockedOn }
    for (const key of keys) {
      yield* this.#refreshStream(key, context)
      if (slicer.spend(LOOKUP_UNITS)) yield
    }
    yield* this.unworked.settle(slicer)
  }

  *#walk(): Sliced {
    const { slicer, settings } = this.#ports
    for (const key of this.streams.keys()) {
      this.changes.change(key)
      if (slicer.spend(LOOKUP_UNITS)) yield
    }
    this.unworked.clear()
    const longest = new Top(Math.max(settings.seriesMax, CHOSEN_EACH), byActivity)
    yield* this.census.walk(slicer, ({ key, value }) => {
      // After SWAPDB it still has the flow of its key in the other database.
      value.writes = null
      if (value.type === 'stream' && value.groups.size > 0) this.changes.change(key)
      if (!isOfPartitioned({ key, value }))
        longest.offer({ database: this.keyspace.number, key, rate: 0, length: value.length })
      if (value.type !== 'stream') return LOOKUP_UNITS
      this.unworked.look(key)
      return LOOK_UNITS
    })
    this.notable.chosen = longest.first()
  }

  /** Adds the streams that are due at `until`, and those whose dead letters have changed. */
  *#addDue(keys: Set<string>, until: Ms): Sliced {
    const { slicer } = this.#ports
    for (const [key, rows] of this.#withDead) {
      if (rows.some(row => deadCountOf(this.keyspace, key, row.deadKey) !== row.dead)) keys.add(key)
      if (slicer.spend(rows.length * LOOKUP_UNITS)) yield
    }
    if (this.#dueAt > until) return
    this.#dueAt = NEVER
    for (const { key, dueAt } of this.streams.values()) {
      if (dueAt <= until) keys.add(key)
      else this.#dueAt = Math.min(this.#dueAt, dueAt)
      if (slicer.spend(1)) yield
    }
  }

  *#refreshStream(key: string, context: RefreshContext): Sliced {
    const stream = queueAt(this.keyspace, key)
    if (stream?.type !== 'stream' || stream.groups.size === 0) {
      this.unworked.note(key)
      this.#drop(key)
      return
    }
    this.revision += 1
    let tracked = this.streams.get(key)
    if (tracked?.stream !== stream) {
      tracked = new TrackedStream(key, stream)
      this.streams.set(key, tracked)
      this.unworked.forget(key)
    }
    yield* tracked.refresh(context)
    if (this.streams.get(key) !== tracked) return
    // Sums that were made meanwhile are outdated too.
    this.revision += 1
    this.#dueAt = Math.min(this.#dueAt, tracked.dueAt)
    if (tracked.withProblems.length > 0) this.withProblems.set(key, tracked)
    else this.withProblems.delete(key)
    const withDead = tracked.groups.filter(({ deadKey }) => deadKey !== null)
    if (withDead.length > 0) this.#withDead.set(key, withDead)
    else this.#withDead.delete(key)
  }

  /** Ends a step of the history. @returns false: nothing has happened in it, nor in the one before */
  *endStep(): Sliced<boolean> {
    const { clock, slicer, settings } = this.#ports
    const { changes } = this
    yield* this.settle()
    const elapsed = clock.monotonic() - this.#stepAt
    this.#stepAt += elapsed
    this.hasStepRates = elapsed >= WATCHED_MS_MIN
    changes.writes.endStep(elapsed)
    changes.deliveries.endStep(elapsed)
    const wasWritten = changes.writesByKey.size > 0
    if (wasWritten) yield* this.notable.choose(settings.seriesMax, clock.now(), slicer)
    for (const [key, flow] of changes.writesByKey) {
      flow.endStep(elapsed)
      if (flow.stepRate === 0) changes.unfollow(key, this.keyspace.inspect(key))
      if (slicer.spend(LOOKUP_UNITS)) yield
    }
    if (this.#stepRevision === this.revision) return wasWritten
    this.#stepRevision = this.revision
    for (const { key, groups } of this.streams.values()) {
      for (const row of groups) {
        const wasGrowing = row.rises >= GROWTH_STEPS
        row.endStep(elapsed)
        if (wasGrowing !== row.rises >= GROWTH_STEPS) changes.change(key)
        if (row.isMoving) this.#stepRevision = -1
      }
      if (slicer.spend(groups.length)) yield
    }
    return true
  }
}
