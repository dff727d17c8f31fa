// Producer sessions: a producer's repeated command gets its first reply and changes nothing.
//
// A producer numbers its commands. Each shard sees only some of the numbers, so gaps are normal, and
// numbers may come out of order, because a refused command is sent again after later ones. A shard
// remembers the last replies of each producer:
//
//   number is remembered          returns the first reply, applies nothing
//   number is at or below `floor` the reply was forgotten: INDOUBT
//   any other number              applies the command and remembers its reply
//   higher epoch                  the producer has restarted: its older replies are dropped
//   lower epoch                   refused: a newer process uses this producer's id
//
// A batch may name the number that it follows (XADDMANY AFTER). It is refused, and the refusal is not remembered, until
// that number is remembered or below the floor.
//
// A waiting command has no reply yet. It is applied when it runs again, even if its number is below
// the floor by then. A limited number of waiting commands is remembered per producer.
//
// The floor is the highest number whose reply was dropped. All limits are deterministic:
//
//   replies per producer, and their bytes   drops the producer's oldest replies, but always keeps the last one
//   bytes of all replies and waits          shortens first the producers above REPLY_BYTES_MAX, then those above
//                                           a fair share; each time the one silent for the longest first
//   number of producers                     retires the one silent for the longest
//   number of tombstones                    drops the oldest, unless their producers may still repeat a command: then
//                                           a new producer is refused, but not one that has a tombstone
//
// A producer is also retired when it has been silent for PRODUCER_KEPT_MS (retire-step.ts). Its session becomes a
// tombstone, whose floor is its highest number. So a late retry is in doubt, and a new number revives the session.
//
// These limits follow from the budget (budget.ts). Until the leader has set one, which it does from RECLAIM_LEVEL on,
// they are fixed, and a producer is dropped without a tombstone, only when its place is needed.
//
// One user cannot take the places of all others: it gets a new producer only while it has fewer than
// PLACES_SHARE times as many as there are places left.
//
// Entries of the first release (first-release.ts) have its limits: fewer producers, none of which is refused or has a
// time, replies that count without their overhead, and no limit on their sum.

import type { Reader, Writer } from '../../base/bytes.ts'
import { limits } from '../../base/limits.ts'
import { ownerOf, type ProducerMark } from '../../base/producer-mark.ts'
import type { Index, Ms, Slot } from '../../base/types.ts'
import { NO_SLOT } from '../keys/key-record.ts'
import { fail, type Reply } from '../replies/reply.ts'
import { readReply } from '../replies/reply-codec.ts'
import { type Bounds, boundsOf, SESSION_BYTES } from './budget.ts'
import { KeptReplies, type SlotFilter } from './kept-replies.ts'
import { TOMBSTONE_BYTES, type Tombstone, Tombstones, tombstoneKey } from './tombstones.ts'

/** Replies remembered per producer: more than it has commands in flight. */
const REPLIES_MAX = 1024
/** Encoded bytes of the replies remembered per producer. */
const REPLY_BYTES_MAX = 256 * 1024
/** Waiting commands remembered per producer. */
const WAITING_MAX = 256
/** Bytes of the replies and waits remembered of all producers, without a budget. */
export const ALL_REPLY_BYTES_MAX = 64 * 1024 * 1024
/** Share of the limit that is left after shortening, so that this work is rare. */
const RELIEVED_SHARE = 7 / 8
/** Producers remembered per shard without a budget, if they belong to one user. */
export const PRODUCERS_MAX = 65_536
const FIRST_RELEASE_PRODUCERS_MAX = 4096
const PLACES_SHARE = 8
const WITHOUT_BUDGET: Bounds = {
  replyBytes: ALL_REPLY_BYTES_MAX,
  places: PRODUCERS_MAX + PRODUCERS_MAX / PLACES_SHARE,
  tombstones: 0,
  youngTombstones: 0,
}
/** How long a producer is remembered after its last command: within this time it may repeat one. */
export const PRODUCER_KEPT_MS: Ms = 10 * 60_000
/** The leader waits so much longer, so that one log entry retires many producers. */
const RETIRE_DELAY_MS: Ms = 2_000
/**
 * A tombstone is dropped when a producer retires that wrote so much later. Time alone drops none, so they outlast an
 * outage and a jump of the clock.
 */
export const TOMBSTONE_KEPT_MS: Ms = 5 * 24 * 60 * 60_000
/** Dropping tombstones takes a scan of all, so it is done for this much time at once. */
const TOMBSTONE_STEP_MS: Ms = 60 * 60_000
/**
 * A producer that returns frees its tombstone, so the one that makes room for it may exceed the limit by so many rows.
 */
const EXCHANGED_ROWS = 2 * (1 + WAITING_MAX)
/** Memory per waiting command, as measured. */
const WAIT_BYTES = 24

export const staleEpoch = fail('ERR producer epoch is older than the one this producer began')
export const forgotten = fail(
  'INDOUBT the reply to this producer sequence is no longer remembered, the command may have been applied',
)
export const outOfOrder = fail(
  'TRYAGAIN the batch that this one follows has not been applied yet, send that one first',
)
export const sequenceTooLarge = fail('ERR producer sequence is out of range')

export const tooManyProducers = fail(
  `TRYAGAIN the shard remembers too many producers of this user, all of them of the last ${PRODUCER_KEPT_MS / 60_000} minutes`,
)

export class ProducerState {
  readonly id: string
  epoch: number
  /** Highest number whose reply was dropped; -1: none was. */
  floor = -1
  /** Time of the entry with its last command; 0: unknown, as in the first release. */
  lastSeenAt: Ms = 0
  /** The last entry of the first release with a command of it. No snapshot needs it, since it ends with an entry. */
  lastSeenIn: Index = 0
  replies = new KeptReplies()
  /** Numbers and slots of commands that had to wait, in order. Some of their clients may have left. */
  readonly waiting = new Map<number, Slot>()
  bytes = 0

  constructor(id: string, epoch: number) {
    this.id = id
    this.epoch = epoch
  }

  static revived(id: string, { epoch, floor, waiting }: Tombstone): ProducerState {
    const producer = new ProducerState(id, epoch)
    producer.floor = floor
    for (const [sequence, slot] of waiting) producer.waiting.set(sequence, slot)
    producer.bytes = waiting.size * WAIT_BYTES
    return producer
  }

  get tombstone(): Tombstone {
    const { epoch, floor, replies, lastSeenAt, waiting } = this
    return { epoch, floor: Math.max(floor, replies.highest), lastSeenAt, waiting }
  }

  /** Whether the command with this number can no longer be applied: it has its reply, or is below the floor. */
  isPast(sequence: number): boolean {
    return (sequence <= this.floor && !this.waiting.has(sequence)) || this.replies.has(sequence)
  }
}

/** Must see a producer before it changes: a cut. */
export interface ProducerGuard {
  beforeProducer(producer: ProducerState): void
}

export class ProducerSessions {
  /** By id, the one silent for the longest first. */
  readonly #producers = new Map<string, ProducerState>()
  /** How many of them each user has. */
  readonly #counts = new Map<string, number>()
  /** No producer has both a session and a tombstone. */
  readonly tombstones = new Tombstones()
  readonly #guards: ProducerGuard[] = []
  #budget = 0
  #bounds = WITHOUT_BUDGET
  /** Bytes of all remembered replies and waits. */
  bytes = 0
  /** Index of the entry with the current command, if the first release's limits hold for it; otherwise 0. */
  firstReleaseEntry: Index = 0
  readonly #repliesMax: number
  readonly #bytesMax: number

  /** @param scale multiplies the limits of replies per producer */
  constructor(scale = 1) {
    this.#repliesMax = scale * REPLIES_MAX
    this.#bytesMax = scale * REPLY_BYTES_MAX
  }

  get size(): number {
    return this.#producers.size
  }

  /** Approximate memory of the sessions, their replies, and the tombstones. */
  get memoryBytes(): number {
    return this.bytes + this.size * SESSION_BYTES + this.tombstones.size * TOMBSTONE_BYTES
  }

  /** The bytes that the leader has allowed; 0: it has set no budget. */
  get budget(): number {
    return this.#budget
  }

  setBudget(bytes: number): void {
    this.#budget = bytes
    this.#bounds = boundsOf(bytes)
  }

  /** Producers, the one silent for the longest first. */
  producers(): ProducerState[] {
    return [...this.#producers.values()]
  }

  /** Whether a command with this mark would only get its first reply, or `forgotten`. */
  isRepeat({ id, epoch, sequence }: ProducerMark): boolean {
    const producer = this.#producers.get(id)
    return producer?.epoch === epoch && producer.isPast(sequence)
  }

  /**
   * Looks up a command before it is applied.
   *
   * @returns a reply: return it and do not apply the command; or the producer, for `remember`
   */
  begin(id: string, epoch: number, sequence: number, now: Ms): Reply | ProducerState {
    let producer = this.#producers.get(id)
    const known = producer ?? this.#tombstoneOf(id)
    if (epoch < (known?.epoch ?? 0)) return staleEpoch
    if (this.firstReleaseEntry > 0) producer = this.#enterAsFirstRelease(id, epoch)
    else if (
      producer === undefined &&
      !this.#hasRoom(ownerOf(id), now, known === null ? 0 : EXCHANGED_ROWS)
    )
      return tooManyProducers
    else if (producer?.epoch !== epoch || producer.lastSeenAt !== now)
      producer = this.enter(id, epoch, now)
    const kept = producer.replies.get(sequence)
    if (kept !== null) return kept
    const isForgotten = sequence <= producer.floor && !producer.waiting.has(sequence)
    return isForgotten ? forgotten : producer
  }

  #tombstoneOf(id: string): Tombstone | null {
    return this.tombstones.size === 0 ? null : this.tombstones.get(tombstoneKey(id))
  }

  /** The session for a command that was accepted, here or by the source of a move. */
  enter(id: string, epoch: number, now: Ms): ProducerState {
    let producer = this.#producers.get(id)
    if (producer?.epoch !== epoch) {
      if (producer !== undefined) this.#forget(producer)
      const retired = this.tombstones.size === 0 ? null : this.tombstones.take(tombstoneKey(id))
      producer =
        retired?.epoch === epoch ? ProducerState.revived(id, retired) : new ProducerState(id, epoch)
      producer.lastSeenAt = now
      this.adopt(producer)
    } else if (producer.lastSeenAt !== now) {
      this.#beforeChange(producer)
      producer.lastSeenAt = now
      this.#producers.delete(id)
      this.#producers.set(id, producer)
    }
    return producer
  }

  #enterAsFirstRelease(id: string, epoch: number): ProducerState {
    const producer = this.enter(id, epoch, 0)
    if (producer.lastSeenIn === this.firstReleaseEntry) return producer
    producer.lastSeenIn = this.firstReleaseEntry
    this.#producers.delete(id)
    this.#producers.set(id, producer)
    for (const oldest of this.#producers.values()) {
      if (this.#producers.size <= FIRST_RELEASE_PRODUCERS_MAX) break
      this.#forget(oldest)
    }
    return producer
  }

  /** Records that a command waits and will run again. */
  noteWait(producer: ProducerState, sequence: number, slot: Slot = NO_SLOT): void {
    const { waiting } = producer
    if (waiting.has(sequence)) return
    this.#beforeChange(producer)
    waiting.set(sequence, slot)
    this.#count(producer, WAIT_BYTES)
    if (waiting.size > WAITING_MAX) this.#dropWait(producer)
    if (this.bytes > this.#bounds.replyBytes) this.#relieve()
  }

  /** Keeps the first reply to a command. */
  remember(producer: ProducerState, sequence: number, reply: Reply, slot: Slot = NO_SLOT): void {
    if (this.#guards.length > 0) this.#beforeChange(producer)
    if (producer.waiting.size > 0 && producer.waiting.delete(sequence))
      this.#count(producer, -WAIT_BYTES)
    this.#count(producer, producer.replies.add(sequence, reply, slot))
    this.#shorten(producer)
  }

  #shorten(producer: ProducerState): void {
    while (producer.replies.size > 1) {
      if (producer.replies.size <= this.#repliesMax && this.#fits(producer)) break
      this.#dropReply(producer)
    }
    if (this.bytes > this.#bounds.replyBytes) this.#relieve()
  }

  #fits({ bytes, replies }: ProducerState): boolean {
    if (bytes <= this.#bytesMax) return true
    return this.firstReleaseEntry > 0 && replies.firstReleaseBytes() <= this.#bytesMax
  }

  /** Adds the sessions of a ledger, which had all commands for `slots`. The higher epoch and the higher floor hold. */
  merge(ledger: ProducerSessions, slots: SlotFilter, now: Ms): void {
    this.firstReleaseEntry = 0
    if (this.#budget === 0 && ledger.#budget > 0) this.setBudget(ledger.#budget)
    this.#mergeTombstones(ledger.tombstones, slots)
    for (const theirs of ledger.#producers.values()) {
      const ours = this.#producers.get(theirs.id)
      if (((ours ?? this.#tombstoneOf(theirs.id))?.epoch ?? 0) > theirs.epoch) continue
      // A producer that may repeat a command is kept even if there is no room. `retire` makes room later.
      if (ours === undefined && this.#budget === 0)
        if (!this.#hasRoom(ownerOf(theirs.id), now) && now - theirs.lastSeenAt >= PRODUCER_KEPT_MS)
          continue
      const both = this.enter(
        theirs.id,
        theirs.epoch,
        Math.max(theirs.lastSeenAt, ours?.lastSeenAt ?? 0),
      )
      this.#mergeInto(both, theirs, slots)
    }
  }

  #mergeTombstones(tombstones: Tombstones, slots: SlotFilter): void {
    if (tombstones.size === 0) return
    const living = new Tombstones()
    for (const ours of this.producers()) {
      const key = tombstoneKey(ours.id)
      const theirs = tombstones.get(key)
      if (theirs === null) continue
      living.add(key, theirs)
      if (ours.epoch > theirs.epoch) continue
      const both = this.enter(ours.id, theirs.epoch, ours.lastSeenAt)
      this.#mergeInto(both, ProducerState.revived(ours.id, theirs), slots)
    }
    for (const [key, theirs] of tombstones.all())
      if (living.get(key) === null)
        this.tombstones.add(key, mergedTombstone(this.tombstones.take(key), theirs, slots))
  }

  #mergeInto(ours: ProducerState, theirs: ProducerState, slots: SlotFilter): void {
    this.#beforeChange(ours)
    const { waiting } = ours
    let replyBytes = ours.bytes - waiting.size * WAIT_BYTES
    // Most ledgers have only replies that the shard would have forgotten by now.
    if (theirs.replies.hasAbove(ours.floor)) {
      const { replies } = ours
      ours.replies = new KeptReplies()
      replyBytes = ours.replies.addBoth(theirs.replies, replies)
    }
    ours.floor = Math.max(ours.floor, theirs.floor)
    mergeWaits(waiting, theirs.waiting, slots)
    this.#count(ours, replyBytes + waiting.size * WAIT_BYTES - ours.bytes)
    while (waiting.size > WAITING_MAX) this.#dropWait(ours)
    this.#shorten(ours)
  }

  /** Drops replies and waits until the total is back at RELIEVED_SHARE of its limit. */
  #relieve(): void {
    if (this.firstReleaseEntry > 0) return
    const relieved = this.#bounds.replyBytes * RELIEVED_SHARE
    // With a budget, fair shares fill only half, so the producers that are active keep all their replies.
    const half = relieved / 2
    const shares =
      this.#budget === 0 ? [REPLY_BYTES_MAX, relieved / this.size] : [half, this.#fairShare(half)]
    for (const most of shares)
      for (const producer of this.#producers.values()) {
        if (this.bytes <= relieved) return
        if (producer.bytes <= most) continue
        this.#beforeChange(producer)
        while (producer.bytes > most)
          if (producer.replies.size > 0) this.#dropReply(producer)
          else this.#dropWait(producer)
      }
  }

  /** The most that each producer may keep so that all fit `bytes`. What the small ones leave is for the others. */
  #fairShare(bytes: number): number {
    const sizes = Float64Array.from(this.#producers.values(), producer => producer.bytes).sort()
    let left = bytes
    for (const [i, size] of sizes.entries()) {
      if (size * (sizes.length - i) > left) return left / (sizes.length - i)
      left -= size
    }
    return bytes
  }

  /** Drops the oldest reply. */
  #dropReply(producer: ProducerState): void {
    producer.floor = Math.max(producer.floor, producer.replies.oldest)
    this.#count(producer, -producer.replies.shift())
  }

  /** Drops the oldest wait. */
  #dropWait(producer: ProducerState): void {
    for (const sequence of producer.waiting.keys()) {
      producer.waiting.delete(sequence)
      this.#count(producer, -WAIT_BYTES)
      return
    }
  }

  #count(producer: ProducerState, bytes: number): void {
    producer.bytes += bytes
    this.bytes += bytes
  }

  /** Whether `retire` has something to do that is worth a log entry. */
  hasToRetire(now: Ms): boolean {
    const [oldest] = this.#producers.values()
    if (oldest !== undefined && oldest.lastSeenAt > now + limits.futureMsMax) return true
    const isDue = oldest !== undefined && this.#mustRetire(oldest, now - RETIRE_DELAY_MS)
    const { size } = this.tombstones
    if (isDue && size < this.#bounds.youngTombstones) return true
    if (!isDue && size <= this.#bounds.tombstones) return false
    // Without room, a step helps only if it may drop a tombstone.
    return this.tombstones.hasUntil(now - PRODUCER_KEPT_MS - RETIRE_DELAY_MS)
  }

  /**
   * Retires the producers that have been silent for too long, and brings all else within the budget.
   *
   * @param most about how many tombstone rows it may make
   * @returns how many it has made
   */
  retire(now: Ms, most: number): number {
    this.firstReleaseEntry = 0
    this.tombstones.restamp(now)
    if (this.tombstones.size > this.#bounds.tombstones) this.#hasTombstoneRoom(now)
    let made = 0
    for (const producer of this.#producers.values()) {
      const { id, epoch, lastSeenAt, waiting } = producer
      if (made >= most) break
      made += 1 + waiting.size
      // A producer that a wrong clock has stamped would keep all later ones from being retired.
      if (lastSeenAt > now + limits.futureMsMax) this.enter(id, epoch, now)
      else if (!this.#mustRetire(producer, now) || !this.#retire(producer, now)) break
    }
    if (this.bytes > this.#bounds.replyBytes) this.#relieve()
    return made
  }

  #mustRetire({ lastSeenAt }: ProducerState, now: Ms): boolean {
    return now - lastSeenAt >= PRODUCER_KEPT_MS || this.size > this.#bounds.places
  }

  /** Turns a session into a tombstone. @returns false: there is no room for one */
  #retire(producer: ProducerState, now: Ms, spareRows = 0): boolean {
    const { id, lastSeenAt } = producer
    if (now - lastSeenAt >= PRODUCER_KEPT_MS)
      this.tombstones.dropUntil(lastSeenAt - (lastSeenAt % TOMBSTONE_STEP_MS) - TOMBSTONE_KEPT_MS)
    if (!this.#hasTombstoneRoom(now, spareRows)) return false
    this.#forget(producer)
    this.tombstones.add(tombstoneKey(id), producer.tombstone)
    return true
  }

  /** Makes room for a tombstone, if necessary by dropping those whose producers can no longer repeat a command. */
  #hasTombstoneRoom(now: Ms, spareRows = 0): boolean {
    const { tombstones } = this
    const most = this.#bounds.tombstones
    if (tombstones.size < most) return true
    tombstones.restamp(now)
    tombstones.shrink(Math.floor(most * RELIEVED_SHARE), now - PRODUCER_KEPT_MS)
    return tombstones.size < this.#bounds.youngTombstones + spareRows
  }

  /** Makes room for one more producer of a user, at the cost of those that have been silent for the longest. */
  #hasRoom(owner: string, now: Ms, spareRows = 0): boolean {
    while (this.#isFullFor(owner)) {
      const [oldest] = this.#producers.values()
      if (oldest === undefined) return false
      if (this.#budget > 0) {
        if (!this.#retire(oldest, now, spareRows)) return false
        // After the budget has shrunk, the rest is left to `retire`, which bounds its work.
        if (this.size >= this.#bounds.places) return true
      } else if (now - oldest.lastSeenAt >= PRODUCER_KEPT_MS) this.#forget(oldest)
      else return false
    }
    return true
  }

  #isFullFor(owner: string): boolean {
    return (this.#counts.get(owner) ?? 0) >= PLACES_SHARE * (this.#bounds.places - this.size)
  }

  #forget(producer: ProducerState): void {
    this.#producers.delete(producer.id)
    this.#countFor(producer, -1)
    this.bytes -= producer.bytes
  }

  #countFor({ id }: ProducerState, more: 1 | -1): void {
    const owner = ownerOf(id)
    const count = (this.#counts.get(owner) ?? 0) + more
    if (count === 0) this.#counts.delete(owner)
    else this.#counts.set(owner, count)
  }

  #beforeChange(producer: ProducerState): void {
    for (const guard of this.#guards) guard.beforeProducer(producer)
  }

  /** Adds a producer as the one that was seen last. */
  adopt(producer: ProducerState): void {
    this.#producers.set(producer.id, producer)
    this.#countFor(producer, 1)
    this.bytes += producer.bytes
  }

  guard(guard: ProducerGuard): void {
    this.#guards.push(guard)
  }

  unguard(guard: ProducerGuard): void {
    const i = this.#guards.indexOf(guard)
    if (i >= 0) this.#guards.splice(i, 1)
  }
}

/** Replaces our waits for `slots` with theirs. */
function mergeWaits(
  ours: Map<number, Slot>,
  theirs: Tombstone['waiting'],
  slots: SlotFilter,
): void {
  // A wait from before its slot left may have been served elsewhere, and must not pass the floor again.
  for (const [sequence, slot] of ours)
    if (slot === NO_SLOT || slots.has(slot)) ours.delete(sequence)
  for (const [sequence, slot] of theirs) if (slots.has(slot)) ours.set(sequence, slot)
}

/** The rules of `merge`, for a producer that both sides have retired. */
function mergedTombstone(ours: Tombstone | null, theirs: Tombstone, slots: SlotFilter): Tombstone {
  if (ours !== null && ours.epoch > theirs.epoch) return ours
  const same = ours?.epoch === theirs.epoch ? ours : null
  const waiting = new Map(same?.waiting)
  mergeWaits(waiting, theirs.waiting, slots)
  return {
    epoch: theirs.epoch,
    floor: Math.max(same?.floor ?? -1, theirs.floor),
    lastSeenAt: Math.max(same?.lastSeenAt ?? 0, theirs.lastSeenAt),
    waiting: new Map([...waiting].slice(-WAITING_MAX)),
  }
}

/** @param slots writes the replies and waits for these, each with its slot; null: all, without slots */
export function writeProducer(
  writer: Writer,
  producer: ProducerState,
  slots: SlotFilter | null = null,
): void {
  writer.latin1(producer.id)
  writer.varint(producer.epoch)
  writer.varint(producer.lastSeenAt)
  writer.signed(producer.floor)
  producer.replies.write(writer, slots)
  const waiting = [...producer.waiting].filter(([, slot]) => slots?.has(slot) ?? true)
  writer.varint(waiting.length)
  for (const [sequence, slot] of waiting) {
    writer.varint(sequence)
    if (slots !== null) writer.signed(slot)
  }
}

/**
 * @param hasWaiting whether the snapshot has waiting commands: old ones do not
 * @param hasTime    whether it has the time of the last command: old ones have an entry's index instead
 * @param hasSlots   whether replies and waits have their slots
 */
export function readProducer(
  reader: Reader,
  hasWaiting: boolean,
  hasTime: boolean,
  hasSlots = false,
): ProducerState {
  const readSlot = () => (hasSlots ? Number(reader.signed()) : NO_SLOT)
  const id = reader.latin1()
  const producer = new ProducerState(id, reader.count())
  const lastSeenAt = reader.count()
  if (hasTime) producer.lastSeenAt = lastSeenAt
  producer.floor = Number(reader.signed())
  for (let left = reader.count(); left > 0; left -= 1) {
    const sequence = reader.count()
    const slot = readSlot()
    producer.bytes += producer.replies.add(sequence, readReply(reader), slot)
  }
  if (!hasWaiting) return producer
  for (let left = reader.count(); left > 0; left -= 1)
    producer.waiting.set(reader.count(), readSlot())
  producer.bytes += producer.waiting.size * WAIT_BYTES
  return producer
}

/** Whether `begin` returned a reply. */
export function isKnown(value: Reply | ProducerState): value is Reply {
  return !(value instanceof ProducerState)
}
