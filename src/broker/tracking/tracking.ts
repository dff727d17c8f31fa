// Client-side caching (CLIENT TRACKING): tells clients when what they have read is no longer valid.
//
// Every replica applies every write, so a node learns of changes from the keyspace events of its own replicas, whoever
// leads and wherever the read has run. Where that may fail (shard-watch.ts), clients are told to drop everything.
// Nothing is replicated. Without a tracking client no listener and no timer exists.

import type { Timer } from '../../base/clock.ts'
import { slotOfKey } from '../../base/slot.ts'
import type { Ms } from '../../base/types.ts'
import { EVENT, type KeyListener } from '../../machine/keys/key-events.ts'
import type { BrokerPorts, ReplicaPort, Shard } from '../ports.ts'
import type { KeyspaceEvents } from '../pubsub/keyspace-events.ts'
import { Session } from '../sessions/session.ts'
import { sendInvalidations, sendRedirectBroken } from './invalidations.ts'
import { OpenRead, OpenReads } from './open-reads.ts'
import { PrefixTable } from './prefix-table.ts'
import { type Asked, cachedKeys } from './read-keys.ts'
import { type Break, ShardWatch } from './shard-watch.ts'
import { TrackedKeys } from './tracked-keys.ts'
import { Tracker, type TrackingOptions } from './tracker.ts'

const TICK_MS: Ms = 250

type TrackingPorts = Pick<BrokerPorts, 'clock' | 'options'> & {
  readonly router: { replicaOf(slot: number): Shard | undefined }
  readonly events: Pick<KeyspaceEvents, 'share'>
  readonly sessions: ReadonlyMap<number, Session>
  readonly wantFlush: () => void
}

export class Tracking {
  readonly keys = new TrackedKeys((tracker, key) => this.#invalidate(tracker, key, null))
  readonly prefixes = new PrefixTable()
  readonly #ports: TrackingPorts
  readonly #trackers = new Set<Tracker>()
  readonly #broadcasts = new Set<Tracker>()
  readonly #reads = new OpenReads()
  /** One for each replica, while a client tracks. */
  readonly #watches = new Map<ReplicaPort, ShardWatch>()
  /** The clients for which invalidations wait. */
  readonly #due = new Set<Tracker>()
  #timer: Timer | null = null

  constructor(ports: TrackingPorts) {
    this.#ports = ports
  }

  get clients(): number {
    return this.#trackers.size
  }

  /** Turns tracking on, or changes its options and adds prefixes. */
  start(session: Session, options: TrackingOptions, prefixes: readonly string[]): Tracker {
    const tracker = session.tracker ?? new Tracker(session, options)
    session.tracker = tracker
    tracker.options = options
    tracker.isRedirectBroken = false
    for (const prefix of prefixes) this.prefixes.add(prefix, tracker)
    if (tracker.isBroadcast && !this.#broadcasts.has(tracker)) {
      tracker.reviewRights()
      this.#broadcasts.add(tracker)
    }
    this.#trackers.add(tracker)
    if (this.#timer !== null) return tracker
    this.#ports.events.share(shard => this.#watch(shard))
    this.#tickLater()
    return tracker
  }

  stop(session: Session): void {
    const { tracker } = session
    if (tracker === null) return
    session.tracker = null
    for (const position of tracker.reads.keys()) this.#reads.remove(tracker, position)
    this.#forget(tracker)
    this.prefixes.forget(tracker)
    for (const trackers of [this.#trackers, this.#broadcasts, this.#due]) trackers.delete(tracker)
    if (this.#trackers.size > 0) return
    this.#ports.events.share(null)
    this.#watches.clear()
    this.#timer?.cancel()
    this.#timer = null
  }

  /** This node has no replica of `shard` any more. */
  dropped({ replica }: Shard): void {
    this.#watches.get(replica)?.drop()
    this.#watches.delete(replica)
  }

  /** A command is about to run or to be forwarded. If it is held instead, it comes here again. */
  expect(request: Asked, tracker: Tracker): void {
    const { position } = request
    this.#reads.remove(tracker, position)
    const keys = cachedKeys(request, tracker)
    if (keys.size === 0) return
    // With slots, a command whose keys have several is refused.
    const [first = ''] = keys
    const slot = slotOfKey(first)
    const shard = this.#ports.router.replicaOf(slot)
    const watch = (shard && this.#watches.get(shard.replica)) ?? null
    const read = new OpenRead({ tracker, keys, slot, watch }, () => this.#sent(position, read))
    this.#reads.add(position, read)
  }

  #sent(position: number, read: OpenRead): void {
    const { tracker, keys, watch, changed } = read
    this.#reads.remove(tracker, position)
    if (read.isRefused) return
    const { isCovered } = read
    if (isCovered) watch?.addReader(tracker)
    for (const key of keys) {
      if (!isCovered || changed?.has(key)) this.#invalidate(tracker, key, null)
      else if (!tracker.isBroadcast) this.keys.add(key, tracker)
    }
  }

  /** Begins to watch a shard, unless that is done already. @returns the listener for its events */
  #watch(shard: Shard): KeyListener {
    const { replica } = shard
    if (!this.#watches.has(replica))
      this.#watches.set(replica, new ShardWatch(shard, this.#ports.clock, this.#broke))
    return {
      classes: ~EVENT.MISS,
      // A key expires by itself, whichever command finds that out.
      onEvent: (event, key) => this.#change(key, event.endsWith('expired') ? null : replica.author),
      isWanted: (_event, key) =>
        this.#broadcasts.size > 0 || this.keys.has(key) || this.#reads.has(key),
      missed: (_event, key) => this.#change(key, null),
    }
  }

  #change(key: string, author: unknown): void {
    const own = author instanceof Session ? author.tracker : null
    const spared = own?.options.skipsOwn === true ? own : null
    this.#reads.change(key, spared)
    const readers = this.keys.take(key)
    if (readers !== undefined)
      for (const tracker of readers) if (tracker !== spared) this.#invalidate(tracker, key, null)
    if (this.#broadcasts.size === 0) return
    this.prefixes.match(key, (tracker, prefix) => {
      if (tracker !== spared) this.#invalidate(tracker, key, prefix)
    })
  }

  readonly #broke = ({ replica, readers }: ShardWatch, why: Break): void => {
    // Redis tells all its tracking clients of a flush. With slots, only the leader stands for that Redis.
    const isForAll = why === 'replaced' && (replica.isLeader || !this.#hasSlots)
    const told = isForAll ? this.#trackers : [...readers, ...this.#broadcasts]
    for (const tracker of told) this.invalidateAll(tracker)
  }

  get #hasSlots(): boolean {
    return this.#ports.options.mode === 'cluster'
  }

  #invalidate(tracker: Tracker, key: string, prefix: string | null): void {
    tracker.unsent.add(key, prefix)
    this.#sendSoon(tracker)
  }

  invalidateAll(tracker: Tracker): void {
    this.#forget(tracker)
    tracker.unsent.addAll()
    this.#sendSoon(tracker)
  }

  #forget(tracker: Tracker): void {
    this.keys.forget(tracker)
    for (const { readers } of this.#watches.values()) readers.delete(tracker)
  }

  #sendSoon(tracker: Tracker): void {
    this.#due.add(tracker)
    this.#ports.wantFlush()
  }

  #tickLater(): void {
    this.#timer = this.#ports.clock.after(TICK_MS, () => {
      this.#tickLater()
      for (const watch of this.#watches.values()) watch.tick(this.#broadcasts.size > 0)
      // Without slots a node that has no replica still forwards reads.
      if (this.#watches.size === 0 && !this.#hasSlots)
        for (const tracker of this.#broadcasts) this.invalidateAll(tracker)
    })
  }

  /** The end of a turn: sends the invalidations. They follow the replies of the turn. */
  flush(): void {
    if (this.#trackers.size === 0) return
    for (const watch of this.#watches.values()) watch.inspect()
    // A client may hold keys whose changes it must not learn any more.
    for (const tracker of this.#broadcasts) if (tracker.reviewRights()) this.invalidateAll(tracker)
    for (const tracker of this.#due) {
      this.#due.delete(tracker)
      this.#send(tracker)
    }
  }

  #send(tracker: Tracker): void {
    const { session, options, visibility } = tracker
    const { redirect } = options
    const lists = tracker.unsent.take(key => visibility.sees(key))
    if (lists.length === 0) return
    const to = redirect === 0 ? session : this.#ports.sessions.get(redirect)
    if (to !== undefined) {
      sendInvalidations(to, lists, redirect !== 0)
      return
    }
    tracker.isRedirectBroken = true
    sendRedirectBroken(session, redirect)
  }
}
