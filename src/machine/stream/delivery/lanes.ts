// Order per key (ORDERBY). A lane has the entries with one hash of the field, which the group has come to and not
// settled.
//
// One entry of a lane is active: it is `ready` for its first delivery, or `taken`, which means pending. The others are
// `held`. When the active one is settled, the lowest ID of the lane becomes ready. Only FORCE, and XGROUP SETID below
// SHARED_QUEUES_LEVEL, can make two entries of a lane active.
//
// A pending entry that the group comes to again after XGROUP SETID is `repeated`. It stays active until its delivery
// ends, and is then held (seeking.ts).

import type { IdSeries } from '../../../base/id-series.ts'
import { type FixedRows, ID_WORDS, Rows, rowsBytes, TIMED_WORDS } from '../rows.ts'
import { compareIds, MIN_ID, type StreamId } from '../stream-id.ts'

/** By their numbers in snapshots. */
const STATES = ['held', 'ready', 'taken', 'repeated'] as const
export type LaneState = (typeof STATES)[number]

function isPendingState(state: LaneState): boolean {
  return state === 'taken' || state === 'repeated'
}

const HASH = ID_WORDS
const STATE = ID_WORDS + 1
export const LANE_WORDS = ID_WORDS + 2

export class Lanes {
  /** The key of the hash, so that producers cannot choose values that share a lane. */
  readonly secret: readonly [number, number]
  /** ID, hash, state. */
  #byId = new Rows(LANE_WORDS)
  /** Timed rows with the hash in place of the time. */
  #byLane = new Rows(TIMED_WORDS, true)
  #ready = new Rows(ID_WORDS)
  /** The number of pending entries. */
  #taken = 0

  constructor(secret: readonly [number, number]) {
    this.secret = secret
  }

  /** Entries that were passed over and are not delivered yet: the held and the ready ones. */
  get passedCount(): number {
    return this.#byId.size - this.#taken
  }

  get readyCount(): number {
    return this.#ready.size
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

  /** null: the entry is in no lane. */
  stateOf(id: StreamId): LaneState | null {
    return this.#byId.seek(id) ? this.#stateHere() : null
  }

  hasAnyOf(series: IdSeries): boolean {
    return this.#byId.hasAnyOf(series)
  }

  #stateHere(): LaneState {
    return STATES[this.#byId.word(STATE)] as LaneState
  }

  /** The lowest ID of a lane; null: the lane is empty. */
  headOf(hash: number): StreamId | null {
    const rows = this.#byLane
    rows.seekTimed(0, hash, MIN_ID)
    return rows.valid && rows.word(1) === hash ? rows.id() : null
  }

  /** @returns false: the entry is in a lane already, and stays as it is */
  add(id: StreamId, hash: number, state: LaneState): boolean {
    if (!this.#byId.place(id)) return false
    this.#byId.setWord(HASH, hash)
    this.#byId.setWord(STATE, STATES.indexOf(state))
    this.#byLane.placeTimed(0, hash, id)
    if (state === 'ready') this.#ready.place(id)
    if (isPendingState(state)) this.#taken += 1
    return true
  }

  /** The entry has become pending. It need not be in a lane. */
  take(id: StreamId): void {
    const state = this.stateOf(id)
    if (state === null || isPendingState(state)) return
    this.#byId.setWord(STATE, STATES.indexOf('taken'))
    this.#taken += 1
    if (this.#ready.seek(id)) this.#ready.remove()
  }

  /** The group has come to a pending entry again. */
  repeat(id: StreamId): void {
    if (this.#byId.seek(id)) this.#byId.setWord(STATE, STATES.indexOf('repeated'))
  }

  /** The delivery of the repeated entry `id` has ended. It waits for its turn, and the lowest ID becomes ready. */
  requeue(id: StreamId): void {
    this.#byId.seek(id)
    this.#byId.setWord(STATE, STATES.indexOf('held'))
    this.#taken -= 1
    this.#advance(this.#byId.word(HASH))
  }

  forgetRepeats(): void {
    const rows = this.#byId
    for (rows.first(); rows.valid; rows.next())
      if (this.#stateHere() === 'repeated') rows.setWord(STATE, STATES.indexOf('taken'))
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
    const hash = this.#byId.word(HASH)
    this.#byId.remove()
    if (this.#byLane.seekTimed(0, hash, id)) this.#byLane.remove()
    if (isPendingState(state)) this.#taken -= 1
    if (state === 'ready' && this.#ready.seek(id)) this.#ready.remove()
    if (state !== 'held') this.#advance(hash)
    return true
  }

  #advance(hash: number): void {
    const head = this.headOf(hash)
    if (head === null || this.stateOf(head) !== 'held') return
    this.#byId.setWord(STATE, STATES.indexOf('ready'))
    this.#ready.place(head)
  }

  /** New lanes with the entries up to `last` as they are, and the others only if they are pending. */
  upTo(last: StreamId | null, pending: Rows): Lanes {
    const lanes = new Lanes(this.secret)
    const rows = this.#byId
    if (last !== null)
      for (rows.first(); rows.valid && compareIds(rows.id(), last) <= 0; rows.next())
        lanes.add(rows.id(), rows.word(HASH), this.#stateHere())
    for (pending.first(); pending.valid; pending.next())
      if (rows.seek(pending.id())) lanes.add(pending.id(), rows.word(HASH), 'taken')
    return lanes
  }

  /** Visits the IDs of all lanes. `visit` must not use the lanes. */
  each(visit: (id: StreamId) => void): void {
    const rows = this.#byId
    for (rows.first(); rows.valid; rows.next()) visit(rows.id())
  }

  /** Adds a row of `cut`. @returns what is wrong with it, or null */
  adopt(
    id: StreamId,
    [hash = 0, number = 0]: readonly number[],
    isPending: boolean,
    mayRepeat: boolean,
  ): string | null {
    const state = STATES[number]
    const isKnown = state !== undefined && (mayRepeat || state !== 'repeated')
    if (!isKnown || isPendingState(state) !== isPending)
      return 'the taken entries of lanes are the pending ones'
    return this.add(id, hash, state) ? null : 'an entry is in one lane'
  }

  cut(): FixedRows {
    return this.#byId.cut()
  }

  copy(): Lanes {
    const lanes = new Lanes(this.secret)
    lanes.#byId = this.#byId.copy()
    lanes.#byLane = this.#byLane.copy()
    lanes.#ready = this.#ready.copy()
    lanes.#taken = this.#taken
    return lanes
  }

  memoryBytes(): number {
    const ready = rowsBytes(this.#ready.size, ID_WORDS)
    return rowsBytes(this.#byId.size, LANE_WORDS + TIMED_WORDS) + ready
  }
}
