// Finds the jobs in a backlog that may overtake those in front of them, which wait for their ordering keys.
//
// Held jobs can shut a tenant's window for weeks. A job may then leave the backlog out of turn if no earlier job there
// has its key. Only the leader searches, so nothing here is part of the state. refill.ts moves what it finds.

import { getOrMake } from '../../../base/get-or-make.ts'
import { OWN_KEYS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { hashOfKey, type Lane, type LaneSecret } from '../delivery/lane-hash.ts'
import type { Lanes } from '../delivery/lanes.ts'
import type { Stream } from '../stream.ts'
import { compareIds, equalIds, MIN_ID, previousId, type StreamId } from '../stream-id.ts'
import { leadingGroupOf, type Purpose, roomBesideHeld, windowLimits } from './window.ts'

/** A backlog is searched once its front has not moved for this time. */
const STUCK_MS: Ms = 400
/** The pause between two steps of a search. It stays this short for `BUSY_MS` after a find. */
const STEP_MS: Ms = 20
const BUSY_MS: Ms = 1_000
const STEP_ENTRIES = 4_000
const STEP_BYTES = 1024 * 1024
/** A step looks whether so many of the keys that were passed have become free. */
const STEP_KEYS = 1_000
/** A search ends at so many busy keys, until some are free. */
const PASSED_MAX = 100_000
const NEVER = Number.POSITIVE_INFINITY

/** A key whose jobs stay in the backlog from the entry `first` on. */
type Passed = { readonly first: StreamId; readonly lane: Lane }
type Queue = { readonly lanes: Lanes; readonly orderBy: string; readonly tenant: string }

class Search {
  readonly #backlog: Stream
  readonly #setBacks: number
  #front: StreamId
  #movedAt: Ms
  foundAt: Ms = -NEVER
  /** The last step has come to the end of what can be searched. */
  isOver = false
  /** Each job that the backlog has up to this ID has a key in `#passed`. */
  #after: StreamId = MIN_ID
  readonly #passed = new Map<string, Passed>()
  #unchecked = this.#passed.values()

  constructor(backlog: Stream, now: Ms) {
    this.#backlog = backlog
    this.#setBacks = backlog.setBacks
    this.#front = backlog.firstId()
    this.#movedAt = now
  }

  /** False: the backlog may have got older jobs. */
  get isValid(): boolean {
    const backlog = this.#backlog
    return backlog.setBacks === this.#setBacks && compareIds(backlog.firstId(), this.#front) >= 0
  }

  isStuck(now: Ms): boolean {
    const front = this.#backlog.firstId()
    if (!equalIds(front, this.#front) && now - this.foundAt > BUSY_MS) this.#movedAt = now
    this.#front = front
    return now - this.#movedAt >= STUCK_MS
  }

  /** Goes back to the first job of the keys that have become free. */
  rewind(lanes: Lanes): void {
    const before = this.#after
    for (let left = Math.min(STEP_KEYS, this.#passed.size); left > 0; left -= 1) {
      let passed = this.#unchecked.next().value
      if (passed === undefined) {
        this.#unchecked = this.#passed.values()
        passed = this.#unchecked.next().value as Passed
      }
      if (lanes.headOf(passed.lane) !== null) continue
      if (compareIds(passed.first, this.#after) <= 0)
        this.#after = previousId(passed.first) ?? MIN_ID
    }
    if (this.#after !== before) this.#forgetAhead()
  }

  #forgetAhead(): void {
    for (const [key, { first }] of this.#passed)
      if (compareIds(first, this.#after) > 0) this.#passed.delete(key)
  }

  /** The search stays in front of the jobs that it returns, since their move may be lost. */
  step({ lanes, orderBy, tenant }: Queue, room: number): StreamId[] {
    const ids: StreamId[] = []
    // The later jobs of a key may be held in turn, so a group that holds many takes only the first.
    const takesRuns = lanes.passedCount < Math.min(windowLimits.crowd, limits.heldEntriesMax) / 2
    /** Whether the jobs of a key may go, for the keys from the first find on. */
    const ahead = new Map<string, boolean>()
    let [entries, bytes] = [0, 0]
    this.isOver = true
    this.#backlog.foresee({ from: this.#after, count: STEP_ENTRIES + 1, bytesMax: STEP_BYTES })
    this.#backlog.after(this.#after, cursor => {
      const id = { ms: cursor.ms, seq: cursor.seq }
      const entry = { bytes: cursor.bytes, bounds: cursor.bounds() }
      const hash = hashOfKey(lanes.secret, entry, orderBy, tenant)
      const key = hash === null ? '' : `${hash.hash} ${hash.rest}`
      if (hash === null) ids.push(id)
      else if (!this.#passed.has(key)) {
        const lane = lanes.laneOf(entry, orderBy, tenant, OWN_KEYS_LEVEL) as Lane
        const isFree = ahead.get(key) ?? lanes.headOf(lane) === null
        if (isFree) ids.push(id)
        if (ids.length > 0) ahead.set(key, isFree && takesRuns)
        else if (this.#passed.size < PASSED_MAX) this.#passed.set(key, { first: id, lane })
        else return false
      }
      if (ids.length === 0) this.#after = id
      entries += 1
      bytes += cursor.wordBytes
      this.isOver = ids.length < room && entries < STEP_ENTRIES && bytes < STEP_BYTES
      return this.isOver
    })
    return ids
  }
}

/** Each group has other hashes, and its search must not begin anew whenever another group is ahead for a moment. */
const searches = new WeakMap<LaneSecret, WeakMap<Stream, Search>>()

/**
 * Takes a step in the search of a backlog whose window is shut.
 *
 * @returns the jobs that may leave it, in their order, or else when to go on
 */
export function overtakersIn(
  backlog: Stream,
  stream: Stream,
  tenant: string,
  purpose: Purpose,
  now: Ms,
): StreamId[] | Ms {
  const management = leadingGroupOf(stream, tenant)?.management
  const lanes = management?.lanes
  if (!lanes) return NEVER
  const ofGroup = getOrMake(searches, lanes.secret, () => new WeakMap<Stream, Search>())
  let search = ofGroup.get(backlog)
  const room = roomBesideHeld(stream, tenant, purpose)
  // The keys of jobs that no group has come to would seem to be free.
  const mayGo = room > 0 && stream.queue?.tenants?.unread.has(tenant) !== true
  if (mayGo && !search?.isValid) {
    search = new Search(backlog, now)
    ofGroup.set(backlog, search)
  }
  if (search === undefined) return NEVER
  const idleUntil = now - search.foundAt < BUSY_MS ? now + STEP_MS : NEVER
  if (!mayGo || !search.isStuck(now)) return idleUntil
  search.rewind(lanes)
  const queue = { lanes, orderBy: management?.settings.orderBy ?? '', tenant }
  const ids = backlog.orElse(() => search.step(queue, room), null)
  if (!ids?.length) return ids !== null && search.isOver ? idleUntil : now + STEP_MS
  search.foundAt = now
  return ids
}
