// Order per key (ORDERBY). A lane has the entries with one hash of the field (lane-hash.ts), which the group has come
// to and not settled.
//
// One entry of a lane is active: it is `ready` for its first delivery, or `taken`, which means pending. The others are
// `held`. When the active one is settled, the lowest ID of the lane becomes ready. Only FORCE, and XGROUP SETID below
// SHARED_QUEUES_LEVEL, can make two entries of a lane active.
//
// A pending entry that the group comes to again after XGROUP SETID is `repeated`. It stays active until its delivery
// ends, and is then held (seeking.ts).
//
// In a group that takes turns (tenants/turns.ts), each row also names its tenant, and a ready entry waits in that
// tenant's line. An entry without the field then has a row too, but is in no lane, and so is never held.

import type { IdSeries } from '../../../base/id-series.ts'
import { type Level, OWN_KEYS_LEVEL } from '../../../base/level.ts'
import { PENDING_OWNER, PENDING_TIME } from '../groups/pending.ts'
import { type FixedRows, ID_WORDS, Rows, rowsBytes, TIMED_WORDS } from '../rows.ts'
import { compareIds, MAX_ID, MIN_ID, type StreamId } from '../stream-id.ts'
import type { Tenant } from '../tenants/tenant.ts'
import type { Turns } from '../tenants/turns.ts'
import { hashOfKey, type Lane, type LaneSecret, NARROW } from './lane-hash.ts'
import type { EntryFields } from './notes.ts'

/** By their numbers in snapshots. */
const STATES = ['held', 'ready', 'taken', 'repeated'] as const
export type LaneState = (typeof STATES)[number]

function isPendingState(state: LaneState): boolean {
  return state === 'taken' || state === 'repeated'
}

const HASH = ID_WORDS
const STATE = ID_WORDS + 1
const REST = ID_WORDS + 2
/** The words of a row in snapshots whose lanes are all narrow. */
export const NARROW_WORDS = ID_WORDS + 2
export const LANE_WORDS = ID_WORDS + 3
/** The word of the state has a flag above these bits, and then the number of the tenant. */
const STATE_BITS = 3
const WITHOUT_LANE = 4
const TENANT_SHIFT = 3
/** A longer lane is counted by ranks, which take a pass over all chunks. */
const WALKED_MAX = 256

export class Lanes {
  /** The key of the hash, so that producers cannot choose values that share a lane. */
  readonly secret: LaneSecret
  /** Null: all ready entries are delivered in the order of their IDs. */
  turns: Turns | null = null
  /** ID, first word of the hash, state, second word of the hash. */
  #byId = new Rows(LANE_WORDS)
  /** Timed rows with the hash in place of the time. */
  #byLane = new Rows(TIMED_WORDS, true)
  #ready = new Rows(ID_WORDS)
  /** The number of pending entries. */
  #taken = 0
  /** The number of entries in lanes that are not narrow. */
  #wide = 0

  constructor(secret: LaneSecret) {
    this.secret = secret
  }

  get rowCount(): number {
    return this.#byId.size
  }

  /** Entries that were passed over and are not delivered yet: the held and the ready ones. */
  get passedCount(): number {
    return this.#byId.size - this.#taken
  }

  get hasWide(): boolean {
    return this.#wide > 0
  }

  /** The lane that `entry` belongs in. @returns null: it has no order */
  laneOf(entry: EntryFields, orderBy: string, tenant: string, level: Level): Lane | null {
    const lane = hashOfKey(this.secret, entry, orderBy, tenant)
    if (lane === null) return null
    const isLate = level >= OWN_KEYS_LEVEL
    const rows = this.#byLane
    // The lanes with one first word are all narrow or all wide, so a key never has two lanes.
    const isMixed = isLate ? rows.size > this.#wide : this.#wide > 0
    if (isMixed) rows.seekTimed(lane.hash, NARROW, MIN_ID)
    const isKnown = isMixed && rows.valid && rows.word(0) === lane.hash
    const isWide = isKnown ? rows.word(1) !== NARROW : isLate
    return isWide ? lane : { hash: lane.hash, rest: NARROW }
  }

  get readyCount(): number {
    return this.turns?.linedCount ?? this.#ready.size
  }

  /** The lowest ID in any lane, or null. */
  firstId(): StreamId | null {
    this.#byId.first()
    return this.#byId.valid ? this.#byId.id() : null
  }

  /** The lowest ready ID, or null. */
  firstReady(): StreamId | null {
    this.#ready.first()
    return this.#ready.valid ? this.#ready.id() : null
  }

  /** The lowest ready IDs. */
  ready(count: number): StreamId[] {
    const rows = this.#ready
    const ids: StreamId[] = []
    for (rows.first(); rows.valid && ids.length < count; rows.next()) ids.push(rows.id())
    return ids
  }

  /** The lowest IDs of the lanes that have a ready entry, among the next `scanMax` of all lanes. */
  unblocked(count: number, scanMax: number): StreamId[] {
    const rows = this.#byId
    const hashes = new Set<number>()
    const ids: StreamId[] = []
    const first = this.firstReady()
    if (first === null) return ids
    rows.seek(first)
    for (let left = scanMax; left > 0 && rows.valid && ids.length < count; left -= 1, rows.next()) {
      if (this.#stateHere() === 'ready') hashes.add(rows.word(HASH))
      if (hashes.has(rows.word(HASH))) ids.push(rows.id())
    }
    return ids
  }

  /** The lowest ready ID among the first `scanMax` rows, or null. */
  readyAmong(scanMax: number): StreamId | null {
    const rows = this.#byId
    rows.first()
    for (let left = scanMax; left > 0 && rows.valid; left -= 1, rows.next())
      if (this.#stateHere() === 'ready') return rows.id()
    return null
  }

  /** How many entries follow `id` in its lane. */
  countBehind(id: StreamId): number {
    const lane = this.#byId.seek(id) ? this.#laneHere() : null
    const rows = this.#byLane
    if (lane === null || !rows.seekTimed(lane.hash, lane.rest, id)) return 0
    for (let count = 0; count < WALKED_MAX; count += 1) {
      rows.next()
      if (!this.#isIn(lane)) return count
    }
    const { rank } = rows
    const hasLast = rows.seekTimed(lane.hash, lane.rest, MAX_ID)
    return WALKED_MAX + rows.rank - rank - Number(!hasLast)
  }

  /** The next `count` entries after `after` in the lane of the entry `id`. */
  idsBehind(id: StreamId, after: StreamId, count: number): StreamId[] {
    const lane = this.#byId.seek(id) ? this.#laneHere() : null
    const rows = this.#byLane
    const ids: StreamId[] = []
    if (lane === null) return ids
    if (rows.seekTimed(lane.hash, lane.rest, after)) rows.next()
    for (; ids.length < count && this.#isIn(lane); rows.next()) ids.push(rows.id())
    return ids
  }

  /**
   * The first held entry of each of `tenants`, by its number, among the first `scanMax` rows.
   *
   * @param skips tells by the first entry of a lane whether that lane is left out. It must not use the lanes
   */
  firstHeld(
    tenants: ReadonlySet<number>,
    scanMax: number,
    skips?: (head: StreamId) => boolean,
  ): Map<number, StreamId> {
    const rows = this.#byId
    const found = new Map<number, StreamId>()
    rows.first()
    for (
      let left = scanMax;
      left > 0 && rows.valid && found.size < tenants.size;
      left -= 1, rows.next()
    ) {
      const tenant = this.#numberHere()
      if (this.#stateHere() !== 'held' || !tenants.has(tenant) || found.has(tenant)) continue
      if (!skips?.(this.headOf(this.#laneHere() as Lane) as StreamId)) found.set(tenant, rows.id())
    }
    return found
  }

  /** null: the entry is in no lane. */
  stateOf(id: StreamId): LaneState | null {
    return this.#byId.seek(id) ? this.#stateHere() : null
  }

  hasAnyOf(series: IdSeries): boolean {
    return this.#byId.hasAnyOf(series)
  }

  #stateHere(): LaneState {
    return STATES[this.#byId.word(STATE) & STATE_BITS] as LaneState
  }

  #setStateHere(state: LaneState): void {
    this.#byId.setWord(STATE, (this.#byId.word(STATE) & ~STATE_BITS) | STATES.indexOf(state))
  }

  #laneHere(): Lane | null {
    const rows = this.#byId
    if ((rows.word(STATE) & WITHOUT_LANE) !== 0) return null
    return { hash: rows.word(HASH), rest: rows.word(REST) }
  }

  /** Whether the cursor of `#byLane` is on an entry of this lane. */
  #isIn({ hash, rest }: Lane): boolean {
    const rows = this.#byLane
    return rows.valid && rows.word(0) === hash && rows.word(1) === rest
  }

  #numberHere(): number {
    return this.#byId.word(STATE) >>> TENANT_SHIFT
  }

  #tenantHere(): Tenant {
    return this.turns?.numbered(this.#numberHere()) as Tenant
  }

  /** The group must take turns. A pending entry without a row belongs to the tenant without a name. */
  tenantOf(id: StreamId): Tenant {
    return this.turns?.numbered(this.#byId.seek(id) ? this.#numberHere() : 0) as Tenant
  }

  /** The entry `id`, which is under the cursor, becomes ready, or with -1 is so no longer. */
  #countReadyHere(id: StreamId, change: number): void {
    if (this.turns !== null) this.turns.countLined(this.#tenantHere(), id, change)
    else if (change > 0) this.#ready.place(id)
    else if (this.#ready.seek(id)) this.#ready.remove()
  }

  /** The lowest ID of a lane; null: the lane is empty. */
  headOf(lane: Lane): StreamId | null {
    this.#byLane.seekTimed(lane.hash, lane.rest, MIN_ID)
    return this.#isIn(lane) ? this.#byLane.id() : null
  }

  /** Whether the entry `id` can be the active one of its lane. A later one that has not started is held for it. */
  makesWayFor(id: StreamId, lane: Lane): boolean {
    const head = this.headOf(lane)
    if (head === null) return true
    if (compareIds(head, id) <= 0 || this.stateOf(head) !== 'ready') return false
    this.#setStateHere('held')
    this.#countReadyHere(head, -1)
    return true
  }

  /** @param lane null: the entry has no order @returns false: the entry is in a lane already, and stays as it is */
  add(id: StreamId, lane: Lane | null, state: LaneState, tenantNumber = 0): boolean {
    if (!this.#byId.place(id)) return false
    const marks = (tenantNumber << TENANT_SHIFT) | (lane === null ? WITHOUT_LANE : 0)
    this.#byId.setWord(HASH, lane?.hash ?? 0)
    this.#byId.setWord(REST, lane?.rest ?? NARROW)
    this.#byId.setWord(STATE, marks | STATES.indexOf(state))
    if (lane !== null) this.#byLane.placeTimed(lane.hash, lane.rest, id)
    if (lane !== null && lane.rest !== NARROW) this.#wide += 1
    this.turns?.countRow(this.#tenantHere(), 1)
    if (state === 'ready') this.#countReadyHere(id, 1)
    if (isPendingState(state)) this.#taken += 1
    return true
  }

  /** The entry has become pending. It need not be in a lane. */
  take(id: StreamId): void {
    const state = this.stateOf(id)
    if (state === null || isPendingState(state)) return
    this.#setStateHere('taken')
    this.#taken += 1
    if (state === 'ready') this.#countReadyHere(id, -1)
  }

  /** The group has come to a pending entry again. */
  repeat(id: StreamId): void {
    if (this.#byId.seek(id)) this.#setStateHere('repeated')
  }

  /** The delivery of the repeated entry `id` has ended. It waits for its turn, and the lowest ID becomes ready. */
  requeue(id: StreamId): void {
    this.#byId.seek(id)
    this.#setStateHere('held')
    this.#taken -= 1
    const lane = this.#laneHere()
    this.#release(lane === null ? id : this.headOf(lane))
  }

  forgetRepeats(): void {
    const rows = this.#byId
    for (rows.first(); rows.valid; rows.next())
      if (this.#stateHere() === 'repeated') this.#setStateHere('taken')
  }

  get hasRepeated(): boolean {
    const rows = this.#byId
    for (rows.first(); rows.valid; rows.next()) if (this.#stateHere() === 'repeated') return true
    return false
  }

  /** Removes a settled entry, and makes the next one of its lane ready. @returns whether it was in a lane */
  remove(id: StreamId): boolean {
    const state = this.stateOf(id)
    if (state === null) return false
    const [lane, tenant] = [this.#laneHere(), this.#tenantHere()]
    if (state === 'ready') this.#countReadyHere(id, -1)
    this.#byId.remove()
    if (lane !== null && this.#byLane.seekTimed(lane.hash, lane.rest, id)) this.#byLane.remove()
    if (lane !== null && lane.rest !== NARROW) this.#wide -= 1
    if (isPendingState(state)) this.#taken -= 1
    if (lane !== null && state !== 'held') this.#release(this.headOf(lane))
    this.turns?.countRow(tenant, -1)
    return true
  }

  /** Makes the first entry of a lane ready if it is held. */
  #release(head: StreamId | null): void {
    if (head === null || this.stateOf(head) !== 'held') return
    this.#setStateHere('ready')
    this.#countReadyHere(head, 1)
  }

  /** New lanes with the entries up to `last` as they are, and the others only if they are pending. */
  upTo(last: StreamId | null, pending: Rows): Lanes {
    const lanes = new Lanes(this.secret)
    const rows = this.#byId
    if (last !== null)
      for (rows.first(); rows.valid && compareIds(rows.id(), last) <= 0; rows.next())
        lanes.add(rows.id(), this.#laneHere(), this.#stateHere(), this.#numberHere())
    for (pending.first(); pending.valid; pending.next())
      if (rows.seek(pending.id()))
        lanes.add(pending.id(), this.#laneHere(), 'taken', this.#numberHere())
    if (this.turns !== null) lanes.takeTurns(this.turns.copy(), pending)
    lanes.turns?.fileAll()
    return lanes
  }

  /** Whether `turns` has the tenant of each row. Without turns, no row may have one. */
  fits(turns: Turns | null): boolean {
    const rows = this.#byId
    for (rows.first(); rows.valid; rows.next()) {
      const isKnown =
        turns === null
          ? rows.word(STATE) <= STATE_BITS
          : turns.numbered(this.#numberHere()) !== undefined
      if (!isKnown) return false
    }
    return turns === null || turns.numbered(0) !== undefined
  }

  /** Hands the ready entries to `turns`, which must fit and have counted no row yet. */
  takeTurns(turns: Turns, pending: Rows): void {
    const rows = this.#byId
    this.turns = turns
    this.#ready = new Rows(ID_WORDS)
    turns.countAll(() => {
      for (rows.first(); rows.valid; rows.next()) {
        turns.countRow(this.#tenantHere(), 1)
        if (this.#stateHere() === 'ready') this.#countReadyHere(rows.id(), 1)
      }
      for (pending.first(); pending.valid; pending.next())
        this.countPendingHere(pending, pending.id(), 1)
    })
  }

  /** Tells the turns: the entry `id` under the cursor of `pending` has an owner and a time, or with -1 loses them. */
  countPendingHere(pending: Rows, id: StreamId, change: number): void {
    const { turns } = this
    if (turns === null) return
    if (pending.word(PENDING_OWNER) !== 0) turns.countRunning(this.tenantOf(id), change)
    else turns.countRetry(this.tenantOf(id), id, pending.wide(PENDING_TIME), change)
  }

  /** Visits the IDs of all lanes. `visit` must not use the lanes. */
  each(visit: (id: StreamId) => void): void {
    const rows = this.#byId
    for (rows.first(); rows.valid; rows.next()) visit(rows.id())
  }

  /** Adds a row of `cut`. @returns what is wrong with it, or null */
  adopt(
    id: StreamId,
    [hash = 0, number = 0, rest = NARROW]: readonly number[],
    isPending: boolean,
    mayRepeat: boolean,
  ): string | null {
    const state = STATES[number & STATE_BITS] as LaneState
    const isKnown = number < 2 ** 31 && (mayRepeat || state !== 'repeated')
    if (!isKnown || isPendingState(state) !== isPending)
      return 'the taken entries of lanes are the pending ones'
    const lane = (number & WITHOUT_LANE) === 0 ? { hash, rest } : null
    if (lane === null && state === 'held') return 'an entry is held by its lane'
    return this.add(id, lane, state, number >>> TENANT_SHIFT) ? null : 'an entry is in one lane'
  }

  cut(): FixedRows {
    return this.#byId.cut()
  }

  /** @param pending of the copy's group */
  copy(pending: Rows): Lanes {
    const lanes = new Lanes(this.secret)
    lanes.#byId = this.#byId.copy()
    lanes.#byLane = this.#byLane.copy()
    lanes.#ready = this.#ready.copy()
    lanes.#taken = this.#taken
    lanes.#wide = this.#wide
    if (this.turns !== null) lanes.takeTurns(this.turns.copy(), pending)
    return lanes
  }

  memoryBytes(): number {
    const ready = rowsBytes(this.readyCount, ID_WORDS) + (this.turns?.memoryBytes() ?? 0)
    // Narrow rows count as they do in builds that have no others.
    const rests = this.#wide * Uint32Array.BYTES_PER_ELEMENT
    return rowsBytes(this.#byId.size, NARROW_WORDS + TIMED_WORDS) + rests + ready
  }
}
