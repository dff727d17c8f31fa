// A consumer group of a stream: its position, its consumers, and its pending entries.
//
// A pending entry was delivered to a consumer and not acknowledged yet. The group has all of them by ID,
// with owner, time and count. An index has them by consumer and by time (pending-index.ts). It exists while
// commands use it, there are many pending entries, or the group is managed. Both change only here, together.
//
// Names are latin1 text, so that their order by code units is the order of their bytes.

import { assert } from '../../../base/assert.ts'
import { type IdSeries, idIn } from '../../../base/id-series.ts'
import { LEVELS, type Level } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import type { Cut } from '../../encoding/part.ts'
import type { RateMeter } from '../../queue-monitor/rate-meter.ts'
import type { Management } from '../delivery/management.ts'
import { ID_WORDS, Rows, rowsBytes, TIMED_WORDS } from '../rows.ts'
import type { Half, StreamId } from '../stream-id.ts'
import type { Turns } from '../tenants/turns.ts'
import type { DeliveryOrder } from './delivery-order.ts'
import { GroupCut } from './group-cut.ts'
import { decrement, increment } from './lag.ts'
import { PENDING_COUNT, PENDING_OWNER, PENDING_TIME, PENDING_WORDS, RETRY_BASE } from './pending.ts'
import { PendingIndex } from './pending-index.ts'
import type { References, Referring } from './references.ts'

/** Approximate memory of a group and of a consumer, besides rows. */
const GROUP_OVERHEAD_BYTES = 320
const CONSUMER_OVERHEAD_BYTES = 224
/** With so many pending entries a group keeps its index: to build it from fewer takes about 2 ms. */
export const INDEXED_MIN = 16_384
/** A smaller group drops its index after so many changes that no command used it for. */
const UNUSED_CHANGES_MAX = 4 * INDEXED_MIN
/** To change a row of the index takes so many times as long as to add it to a new one. */
const MUCH_FACTOR = 4
const MUCH_ROWS_MIN = 1_024
/** Only a group from a client's dump can reach this. The next place must fit a snapshot as well. */
const PLACE_MAX = Number.MAX_SAFE_INTEGER - 1

export class Consumer {
  readonly name: string
  /** Identifies the consumer in pending entries. From 1; reused after the consumer is deleted. */
  readonly number: number
  /** Time of its last command. */
  seenTime: Ms
  /** When it last began to wait here without a log entry; -1: not lately. Not part of the state. */
  askedAt: Ms = -1
  /** When it last got an entry; -1: never. */
  activeTime: Ms = -1
  /** Number of its pending entries. Only the group changes it. */
  pendingCount = 0
  /** When XCLAIM with IDLE or TIME last gave it an entry; -1: not lately. Not part of the state. */
  backdatedAt: Ms = -1
  /** When one of its entries was last acknowledged; -1: not lately. Not part of the state. */
  ackedAt: Ms = -1
  /** The longest wait for an acknowledgement between `seenTime` and `ackedAt`. Not part of the state. */
  ackPause: Ms = 0
  /** The idle time of the entry that was acknowledged last. Not part of the state. */
  ackDelay: Ms = 0

  constructor(name: string, number: number, seenTime: Ms) {
    this.name = name
    this.number = number
    this.seenTime = seenTime
  }

  /** Time of its last command as this replica knows it, which others may not. */
  get heardAt(): Ms {
    return Math.max(this.seenTime, this.askedAt)
  }

  noteAck(deliveredAt: Ms, now: Ms): void {
    const { ackedAt, seenTime } = this
    this.ackPause = ackedAt > seenTime ? Math.max(this.ackPause, now - ackedAt) : now - seenTime
    this.ackDelay = now - deliveredAt
    this.ackedAt = now
  }

  copy(): Consumer {
    const copy = new Consumer(this.name, this.number, this.seenTime)
    copy.activeTime = this.activeTime
    copy.pendingCount = this.pendingCount
    return copy
  }
}

export class Group implements Referring {
  /** The last ID delivered. To set it back, use `Groups.place`. */
  lastId: StreamId
  /** How many entries of the stream's history were delivered; null: unknown (see lag.ts). */
  entriesRead: Half | null
  /** The pending entries. Others may read the rows, but only this class changes them. */
  readonly pending: Rows
  /**
   * A reader waits to claim entries, and none is pending: the next delivery must touch the key. Only
   * the leader has such readers, so this is not part of the state.
   */
  isAwaited = false
  /** The entries that it has delivered while this node led; null: none. Not part of the state. */
  deliveries: RateMeter | null = null
  /** How long the slower of its recent jobs took; -1: unknown. Not part of the state. */
  slowJobMs: Ms = -1
  /** The group's number in the stream's references (references.ts); 0: the stream keeps none. */
  number = 0
  references: References | null = null
  /** null: the group is plain, and behaves as in Redis. To set it, use `Groups.manage`. */
  management: Management | null = null
  /** null: it is built when a command needs it. Invariant: there is one from INDEXED_MIN pending entries on. */
  #index: PendingIndex | null = null
  /** Changes of the index since a command used it. */
  #unusedChanges = 0
  /** Number of released entries: pending, without an owner. */
  #released = 0
  /** Place of the next released entry in the order of release. Never goes back. */
  #nextRelease: number
  readonly #consumers = new Map<string, Consumer>()
  /** Consumers by number. Number 0 means no owner. */
  #numbered: (Consumer | null)[] = [null]
  #freeNumbers: number[] = []

  constructor(
    lastId: StreamId,
    entriesRead: Half | null,
    nextRelease = 1,
    pending = new Rows(PENDING_WORDS),
  ) {
    this.lastId = lastId
    this.entriesRead = entriesRead
    this.#nextRelease = nextRelease
    this.pending = pending
  }

  /** A copy for another stream. */
  copy(): Group {
    const copy = new Group(this.lastId, this.entriesRead, this.#nextRelease, this.pending.copy())
    copy.#index = this.#index?.copy() ?? null
    copy.#released = this.#released
    copy.management = this.management?.copy(copy.pending) ?? null
    copy.#numbered = this.#numbered.map(consumer => consumer?.copy() ?? null)
    copy.#freeNumbers = this.#freeNumbers.slice()
    for (const consumer of copy.#numbered)
      if (consumer !== null) copy.#consumers.set(consumer.name, consumer)
    return copy
  }

  get consumerCount(): number {
    return this.#consumers.size
  }

  consumer(name: string): Consumer | null {
    return this.#consumers.get(name) ?? null
  }

  /** Null: the group does not tell tenants apart. */
  get turns(): Turns | null {
    return this.management?.lanes?.turns ?? null
  }

  get releasedCount(): number {
    return this.#released
  }

  /** Pending entries that have an owner. */
  get leasedCount(): number {
    return this.pending.size - this.#released
  }

  /** Entries that ORDERBY has passed over. They are neither new nor pending. */
  get passedCount(): number {
    return this.management?.lanes?.passedCount ?? 0
  }

  get referenceCount(): number {
    return this.pending.size + this.passedCount
  }

  eachReference(visit: (id: StreamId) => void): void {
    const { pending } = this
    for (pending.first(); pending.valid; pending.next()) visit(pending.id())
    this.management?.lanes?.each(visit)
  }

  refersTo(id: StreamId): boolean {
    return this.pending.seek(id) || (this.management?.lanes?.stateOf(id) ?? null) !== null
  }

  refersToAnyOf(series: IdSeries): boolean {
    return this.pending.hasAnyOf(series) || this.management?.lanes?.hasAnyOf(series) === true
  }

  /** The pending entries by time. For managed groups, which always have the index. */
  get order(): DeliveryOrder {
    return this.#indexed().order
  }

  /** Makes the group managed, or with null plain. Then entries that waited for their retry are released at once. */
  manage(management: Management | null): void {
    const { order } = this
    order.recall()
    this.management = management
    if (management !== null) return
    const { pending } = this
    const ids = order.retries()
    if (this.#isMuch(ids.length)) this.#index = null
    for (const id of ids) {
      pending.seek(id)
      this.#leaveHere(id)
      this.#setReleased(id, pending.wide(PENDING_COUNT), 0)
      this.#index?.add(id, 0, pending.wide(PENDING_TIME))
    }
    if (pending.size >= INDEXED_MIN) this.#indexed()
  }

  /** In any order. */
  consumers(): IterableIterator<Consumer> {
    return this.#consumers.values()
  }

  consumersByName(): Consumer[] {
    return [...this.#consumers.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  /** Approximate memory, with consumers and pending entries. */
  memoryBytes(): number {
    // As if there were an index, because not all replicas have it.
    let bytes = GROUP_OVERHEAD_BYTES + rowsBytes(this.pending.size, PENDING_WORDS + TIMED_WORDS)
    for (const { name, pendingCount } of this.#consumers.values())
      bytes += CONSUMER_OVERHEAD_BYTES + name.length + rowsBytes(pendingCount, ID_WORDS)
    return bytes + (this.management?.memoryBytes() ?? 0)
  }

  /** The index, for a command that needs it. */
  #indexed(): PendingIndex {
    this.#index ??= this.#newIndex()
    this.#unusedChanges = 0
    return this.#index
  }

  /** Leaves the cursor of `pending` where it is. */
  #newIndex(): PendingIndex {
    const { pending } = this
    this.#unusedChanges = 0
    const index = new PendingIndex()
    const here = pending.valid ? pending.id() : null
    for (pending.first(); pending.valid; pending.next())
      index.add(pending.id(), pending.word(PENDING_OWNER), pending.wide(PENDING_TIME))
    if (here !== null) pending.seek(here)
    return index
  }

  /** Frees the index if the group can do without. */
  dropIndex(): void {
    if (this.management === null && this.pending.size < INDEXED_MIN) this.#index = null
  }

  /** Whether it takes longer to change `count` rows of the index than to build it anew. */
  #isMuch(count: number): boolean {
    return count > MUCH_ROWS_MIN && count * MUCH_FACTOR > this.pending.size
  }

  /** Calls `change` with the cursor on each entry of `consumer`, in the order of IDs. It must move the cursor on. */
  #changeAllOf(consumer: Consumer, change: (id: StreamId) => void): void {
    const { pending } = this
    if (!this.#isMuch(consumer.pendingCount)) {
      const ids = this.idsOf(consumer).copy()
      for (ids.first(); ids.valid; ids.next()) {
        const found = pending.seek(ids.id())
        assert(found, 'what is pending for a consumer is pending in its group')
        change(ids.id())
      }
      return
    }
    this.#index = null
    for (pending.first(); pending.valid;)
      if (pending.word(PENDING_OWNER) === consumer.number) change(pending.id())
      else pending.next()
    if (pending.size >= INDEXED_MIN) this.#index = this.#newIndex()
  }

  /** IDs of the pending entries of `consumer`. */
  idsOf(consumer: Consumer): Rows {
    return this.#indexed().idsOf(consumer.number)
  }

  /** The entry `id`, which is under the cursor, has an owner and a time: it joins the index. */
  #joinIndexHere(id: StreamId): void {
    const { pending } = this
    if (this.#index !== null)
      this.#index.add(id, pending.word(PENDING_OWNER), pending.wide(PENDING_TIME))
    else if (pending.size >= INDEXED_MIN) this.#index = this.#newIndex()
  }

  /** The entry `id`, which is under the cursor, changes its owner or time, or is removed. */
  #leaveIndexHere(id: StreamId): void {
    const { pending } = this
    this.#indexToChange(1)?.remove(id, pending.word(PENDING_OWNER), pending.wide(PENDING_TIME))
  }

  /** The index, unless `count` more changes are too many for one that no command uses. */
  #indexToChange(count: number): PendingIndex | null {
    if (this.#index === null) return null
    this.#unusedChanges += count
    const isUnused = this.#unusedChanges > UNUSED_CHANGES_MAX && this.pending.size < INDEXED_MIN
    if (isUnused && this.management === null) this.#index = null
    return this.#index
  }

  /** The consumer `name`, which sent a command now. Creates it if necessary. */
  seen(name: string, now: Ms): Consumer {
    const consumer = this.#consumers.get(name)
    if (consumer === undefined) return this.createConsumer(name, now)
    consumer.seenTime = now
    consumer.askedAt = -1
    return consumer
  }

  /** Creates a consumer, which must not exist. */
  createConsumer(name: string, now: Ms): Consumer {
    const number = this.#freeNumbers.pop() ?? this.#numbered.length
    const consumer = new Consumer(name, number, now)
    this.#numbered[number] = consumer
    this.#consumers.set(name, consumer)
    return consumer
  }

  /** Removes a consumer and its pending entries; in a managed group it has none. @returns their number */
  deleteConsumer(name: string): number {
    const consumer = this.#consumers.get(name)
    if (consumer === undefined) return 0
    const { number, pendingCount } = consumer
    if (pendingCount > 0)
      this.#changeAllOf(consumer, id => {
        this.#leaveHere(id)
        this.pending.remove()
        this.references?.forget(id, this.number)
      })
    this.#index?.drop(number)
    this.#consumers.delete(name)
    this.#numbered[number] = null
    this.#freeNumbers.push(number)
    return pendingCount
  }

  /** Releases all entries of `consumer`, in the order of their IDs. Their last deliveries do not count. */
  releaseAllOf(consumer: Consumer): void {
    const { pending } = this
    this.#changeAllOf(consumer, id => {
      this.#leaveHere(id)
      this.#setReleased(id, decrement(pending.wide(PENDING_COUNT)), 0)
      this.#index?.add(id, 0, pending.wide(PENDING_TIME))
      pending.next()
    })
  }

  /** Owner of the pending entry under the cursor; null: it was released. */
  ownerHere(): Consumer | null {
    const owner = this.#numbered[this.pending.word(PENDING_OWNER)]
    assert(owner !== undefined, 'an owner has a number')
    return owner
  }

  /** Last delivery of the pending entry under the cursor; 0: it was released. */
  timeHere(): Ms {
    if (this.pending.word(PENDING_OWNER) === 0) return 0
    return Number(this.pending.wide(PENDING_TIME))
  }

  /** When the pending entry under the cursor may be delivered again, Unix ms; 0: it does not wait for a retry. */
  retryAtHere(): Ms {
    if (this.management === null || this.pending.word(PENDING_OWNER) !== 0) return 0
    return Math.max(0, Number(this.pending.wide(PENDING_TIME)) - RETRY_BASE)
  }

  /** Records a delivery of the entry `id` to `consumer` as its first one. */
  deliver(id: StreamId, consumer: Consumer, now: Ms): void {
    if (this.pending.place(id)) {
      this.#becamePending(id)
      this.#giveHere(id, consumer, now, 1)
    } else {
      this.claim(id, consumer, now, 1)
    }
  }

  /** Like `deliver` for each entry of `series`, which has at least two. */
  deliverSeries(series: IdSeries, consumer: Consumer, now: Ms): void {
    const { pending } = this
    const rest = { ms: series.ms, seq: series.seq + 1, count: series.count - 1 }
    this.deliver(idIn(series, 0), consumer, now)
    if (!pending.isOnLast || this.management?.lanes?.hasAnyOf(rest) === true) {
      for (let i = 0; i < rest.count; i += 1) this.deliver(idIn(rest, i), consumer, now)
      return
    }
    pending.extend(rest.count)
    consumer.pendingCount += rest.count
    this.references?.noteSeries(rest, this.number)
    if (this.#index !== null) this.#index.addSeries(rest, consumer.number, now)
    else if (pending.size >= INDEXED_MIN) this.#index = this.#newIndex()
  }

  #becamePending(id: StreamId): void {
    this.references?.note(id, this.number)
    this.management?.lanes?.take(id)
  }

  /** Gives the entry `id`, which is under the cursor and has no owner, to `consumer`. */
  #giveHere(id: StreamId, consumer: Consumer, time: Ms, count: Half): void {
    const { pending } = this
    consumer.pendingCount += 1
    pending.setWord(PENDING_OWNER, consumer.number)
    pending.setWide(PENDING_TIME, time)
    pending.setWide(PENDING_COUNT, count)
    this.#joinIndexHere(id)
    this.management?.lanes?.countPendingHere(pending, id, 1)
  }

  /** Takes the entry `id`, which is under the cursor, from its owner or from the released ones. */
  #leaveHere(id: StreamId): void {
    this.#leaveIndexHere(id)
    this.management?.lanes?.countPendingHere(this.pending, id, -1)
    const owner = this.ownerHere()
    if (owner === null) this.#released -= 1
    else owner.pendingCount -= 1
  }

  /**
   * Gives the entry under the cursor to `consumer`.
   *
   * @param count the new delivery count; null: unchanged
   */
  claim(id: StreamId, consumer: Consumer, time: Ms, count: Half | null): void {
    const { pending } = this
    const newCount = count ?? pending.wide(PENDING_COUNT)
    if (this.ownerHere() !== consumer) {
      this.#leaveHere(id)
      this.#giveHere(id, consumer, time, newCount)
      return
    }
    this.#index?.retime(id, pending.wide(PENDING_TIME), time)
    pending.setWide(PENDING_TIME, time)
    pending.setWide(PENDING_COUNT, newCount)
  }

  /**
   * Releases the entry under the cursor.
   *
   * @param retryAt Unix ms until which it waits, in a managed group; 0: it becomes the last in the order of release
   */
  releaseHere(id: StreamId, count: Half, retryAt: Ms = 0): void {
    this.#leaveHere(id)
    this.#setReleased(id, count, retryAt)
    this.#joinIndexHere(id)
  }

  /** Adds an entry that was not pending as a released one (XNACK FORCE). */
  releaseNew(id: StreamId, count: Half): void {
    const isNew = this.pending.place(id)
    assert(isNew, 'the entry was not pending')
    this.#becamePending(id)
    this.#setReleased(id, count, 0)
    this.#joinIndexHere(id)
  }

  #setReleased(id: StreamId, count: Half, retryAt: Ms): void {
    const place = Math.min(this.#nextRelease, PLACE_MAX)
    this.#released += 1
    this.pending.setWord(PENDING_OWNER, 0)
    this.pending.setWide(PENDING_TIME, retryAt === 0 ? place : RETRY_BASE + retryAt)
    this.pending.setWide(PENDING_COUNT, count)
    if (retryAt === 0) this.#nextRelease = place + 1
    this.management?.lanes?.countPendingHere(this.pending, id, 1)
  }

  /** The delivery count of the entry under the cursor plus one, up to its maximum. */
  countHere(): Half {
    return increment(this.pending.wide(PENDING_COUNT))
  }

  /**
   * The group is done with the entry `id`: it leaves the pending entries and its lane. The cursor moves to the next
   * pending entry. Commands call delivery/settle.ts, unless the group and its stream are plain or the entry is gone.
   *
   * @param ackedAt when a client has acknowledged it; null: it ends otherwise
   * @returns whether it was pending
   */
  settle(id: StreamId, ackedAt: Ms | null = null): boolean {
    const isPending = this.pending.seek(id)
    if (isPending) {
      if (ackedAt !== null) this.ownerHere()?.noteAck(this.timeHere(), ackedAt)
      this.#leaveHere(id)
      this.pending.remove()
    }
    this.references?.forget(id, this.number)
    if (this.management !== null) {
      this.management.lanes?.remove(id)
      this.management.attempts.failing.delete(id)
      this.management.renewals?.forget(id)
    }
    return isPending
  }

  /**
   * Like `settle` for each entry of `series`, which begins under the cursor. All must have the same owner and time, and
   * `management` must keep nothing on them.
   */
  settleSeries(series: IdSeries, ackedAt: Ms): void {
    const { pending } = this
    const owner = this.ownerHere() as Consumer
    owner.noteAck(this.timeHere(), ackedAt)
    owner.pendingCount -= series.count
    this.#indexToChange(series.count)?.removeSeries(
      series,
      owner.number,
      pending.wide(PENDING_TIME),
    )
    pending.removeMany(series.count)
    this.references?.forgetSeries(series, this.number)
  }

  /** Like `settle` for an entry that its lane calls repeated. It stays in the lane, and waits for its turn. */
  requeue(id: StreamId): void {
    const { management } = this
    assert(management?.lanes != null && this.pending.seek(id), 'a repeated entry is pending')
    this.#leaveHere(id)
    this.pending.remove()
    management.lanes.requeue(id)
    management.attempts.failing.delete(id)
  }

  /** See `DeliveryOrder.due`. */
  due(until: Ms, setBacks: number | null, visit: (id: StreamId) => boolean | null): void {
    this.#indexed().order.due(until, setBacks, visit)
  }

  /** See `DeliveryOrder.oldest`. null also if there is no index: then there are few pending entries. */
  oldestDelivery(): Ms | null {
    return this.#index?.order.oldest() ?? null
  }

  /** Adds a pending entry from a snapshot. @param owner null: released, and `time` is its place */
  adopt(id: StreamId, owner: Consumer | null, time: Half, count: Half): void {
    const isNew = this.pending.place(id)
    assert(isNew, 'an entry is pending once')
    this.pending.setWide(PENDING_TIME, time)
    this.pending.setWide(PENDING_COUNT, count)
    this.pending.setWord(PENDING_OWNER, owner?.number ?? 0)
    if (owner === null) this.#released += 1
    else owner.pendingCount += 1
    this.#joinIndexHere(id)
  }

  /** The group as of now, to be written while it changes. */
  cut(level: Level = LEVELS.max): Cut {
    const { lastId, entriesRead } = this
    const facts = { lastId, entriesRead, nextRelease: this.#nextRelease }
    return new GroupCut(
      facts,
      this.#consumers.values(),
      this.pending.cut(),
      this.management?.cut(level) ?? null,
    )
  }
}
