// How the tenants of a queue stand in one group, for XJOB TENANTS. It changes no state.
//
// The group's rows tell of the jobs that it has come to, and a backlog has its length. The entries that the group has
// not read and the dead letters are counted by tallies, of which each new TenantFigures does one step.
// Everything else is looked up for one tenant at a time, so a page costs what its tenants cost.

import { getOrMake } from '../../../base/get-or-make.ts'
import { merged } from '../../../base/paged-map.ts'
import type { Ms } from '../../../base/types.ts'
import { lagCounter, roughNextId } from '../delivery/figures.ts'
import { readNotes } from '../delivery/notes.ts'
import type { JobQueue } from '../jobs/job-queue.ts'
import { ownLengthOf } from '../jobs/own-counts.ts'
import { journalsIn, wokeAtOf } from '../journal/ages.ts'
import { clipped, isSkipped } from '../lineage.ts'
import type { Stream, StreamEntry } from '../stream.ts'
import { compareIds, earlierId, MIN_ID, type StreamId } from '../stream-id.ts'
import { backlogIn } from './backlogs.ts'
import { activeTenantsOf } from './configuring.ts'
import { NO_LIMITS, type TenantLimits } from './limits.ts'
import { isSoughtPast } from './lining.ts'
import { backlogIdOf, tenantOf } from './names.ts'
import { type Judge, type Share, Tally } from './tally.ts'

/** The rows in which the jobs that wait for their ordering key are searched, and the due retries of one tenant. */
const HELD_ROWS_MAX = 200_000
const RETRIES_MAX = 16
const NEVER = Number.POSITIVE_INFINITY
const NO_SHARE: Readonly<Share> = { count: 0, since: NEVER }

type FirstHeld = ReadonlyMap<number, StreamId>
/** `waiting` includes the jobs that wait for a retry. */
export type TenantCounts = { waiting: number; running: number; dead: number }

/** By the stream that they count, and then by the queue and group that they count it for. */
const tallies = new WeakMap<Stream, Map<string, Tally>>()
const TALLIES_MAX = 64

export class TenantFigures {
  /** False: a tally needs further steps, so counts may be wrong and tenants missing. */
  isComplete = true
  readonly #queue: JobQueue
  readonly #stream: Stream | null
  /** Null: the stream is missing, or the queue has no tenants. */
  readonly #unread: Tally | null
  readonly #dead: Tally | null

  constructor(queue: JobQueue) {
    this.#queue = queue
    this.#stream = queue.streamAt('queue')
    this.#unread = this.#isWithoutTenants ? null : this.#tallyUnread()
    this.#dead = this.#isWithoutTenants ? null : this.#tallyDead()
  }

  /** The tenants above `after` that have jobs or settings, by their names as latin1, in rising order. */
  *namesAfter(after: string | null): Generator<string> {
    const { state, key, group } = this.#queue
    const own = [...(this.#stream?.queue?.tenants?.own.keys() ?? []), '']
    const lists = [
      own
        .filter(name => after === null || name > after)
        .sort()
        .values(),
      state.table.backlogs.of(key).keysAfter(after),
      group?.turns?.namesAfter(after),
      this.#unread?.keysAfter(after),
      this.#dead?.keysAfter(after),
    ]
    for (const name of merged(lists.filter(list => list !== undefined))) {
      const { waiting, running, dead } = this.countsOf(name)
      if (waiting + running + dead > 0 || this.#hasSettings(name)) yield name
    }
  }

  #hasSettings(name: string): boolean {
    const tenants = this.#stream?.queue?.tenants
    const own = tenants?.own.get(name)
    if (own === undefined) return false
    const { pausedUntil = 0, ...rest } = own
    const pauseCounts = Math.max(pausedUntil, tenants?.defaults.pausedUntil ?? 0) > this.#queue.now
    return pauseCounts || Object.keys(rest).length > 0
  }

  countsOf(name: string): TenantCounts {
    const { waiting, running } = this.#rowsOf(name)
    const unread = this.#unread?.countOf(name) ?? this.#untalliedOf(name).count
    return {
      waiting:
        Math.max(0, waiting) + Math.max(0, unread) + Math.max(0, this.#backlogOf(name).count),
      running,
      dead: this.#dead?.countOf(name) ?? this.#untalliedDeadOf(name),
    }
  }

  limitsOf(name: string): TenantLimits {
    return this.#stream?.queue?.tenants?.limitsOf(name) ?? NO_LIMITS
  }

  /**
   * For each tenant, how long ago its oldest waiting job was added or became due. Null: none waits.
   * One in its backoff counts as 0, as does one that is parked or held behind a job that has parked.
   */
  oldestWaitsOf(names: readonly string[]): (Ms | null)[] {
    const held = this.#firstHeldOf(names)
    return names.map(name => this.#oldestWaitOf(name, held))
  }

  /** By the numbers of the tenants. */
  #firstHeldOf(names: readonly string[]): FirstHeld {
    const { group } = this.#queue
    const [stream, lanes] = [this.#stream, group?.management?.lanes]
    if (!stream || !group || !lanes || lanes.passedCount <= lanes.readyCount) return new Map()
    const numbers = names.flatMap(name => {
      const {
        rowCount = 0,
        line,
        running = 0,
        retryCount = 0,
        number = 0,
      } = group.turns?.named(name) ?? {}
      return name === '' || rowCount > (line?.size ?? 0) + running + retryCount ? number : []
    })
    const journals = journalsIn({ stream, group })
    const hasParked = journals ? (head: StreamId) => journals.forgivenOf(head) > 0 : undefined
    return lanes.firstHeld(new Set(numbers), HELD_ROWS_MAX, hasParked)
  }

  #oldestWaitOf(name: string, held: FirstHeld): Ms | null {
    if (this.countsOf(name).waiting === 0) return null
    const stream = this.#stream
    const { group, now } = this.#queue
    const times = this.#firstRowsOf(name, held).map(id => {
      const wokeAt = stream && group && wokeAtOf({ stream, group }, id, now)
      if (wokeAt !== null) return wokeAt
      const entry = stream?.orElse(() => stream.get(id), null)
      return entry ? this.#sinceOf(entry) : Number(id.ms)
    })
    const shares = [this.#untalliedOf(name), this.#backlogOf(name)].filter(({ count }) => count > 0)
    const tallied = Math.min(now, this.#unread?.sinceOf(name) ?? NEVER)
    const unread = shares.reduce((least, { since }) => Math.min(least, since), tallied)
    return now - times.reduce((a, b) => Math.min(a, b), unread)
  }

  /** The oldest of the tenant's entries that are in its line, due for a retry, and held. */
  #firstRowsOf(name: string, firstHeld: FirstHeld): StreamId[] {
    const { group, now } = this.#queue
    const lanes = group?.management?.lanes
    const tenant = group?.turns?.named(name)
    if (!group || (tenant === undefined && name !== '')) return []
    const due = (tenant ? tenant.retries : group.order)?.ready(now, RETRIES_MAX) ?? []
    tenant?.line.first()
    const lined = tenant ? tenant.line.valid && tenant.line.id() : lanes?.firstReady()
    const journals = this.#stream && journalsIn({ stream: this.#stream, group })
    const held = firstHeld.get(tenant?.number ?? 0)
    // The ID of a job that has woken does not tell how long it has waited.
    const retries = journals ? due : [due.length > 0 && due.reduce(earlierId)]
    return [...retries, lined, held].flatMap(id => id || [])
  }

  /** A job from a backlog has waited there too, unless it has died since. */
  #sinceOf(entry: StreamEntry): Ms {
    const from = backlogIdOf(entry)
    const isRetried = from && (this.#stream?.delivery?.redrives.groupOf(entry.id) ?? null) !== null
    return Number((from === null || isRetried ? entry.id : from).ms)
  }

  /** A queue that has had no job of a tenant needs no tally. */
  get #isWithoutTenants(): boolean {
    return this.#stream !== null && activeTenantsOf(this.#stream) === null
  }

  #untalliedOf(name: string): Share {
    const { group, groupName } = this.#queue
    const stream = this.#stream
    if (stream === null || name !== '' || !this.#isWithoutTenants) return NO_SHARE
    const count = group
      ? Number(lagCounter(stream)(groupName, group)) - group.passedCount
      : stream.length
    const next = group ? roughNextId(stream, group) : stream.firstId()
    return { count, since: Number(next?.ms ?? NEVER) }
  }

  #untalliedDeadOf(name: string): number {
    const dead = name === '' ? this.#queue.streamAt('dead') : null
    return dead === null ? 0 : ownLengthOf(this.#queue.state, this.#queue.key, dead)
  }

  #tallyUnread(): Tally | null {
    const { group, groupName } = this.#queue
    const stream = this.#stream
    if (stream === null) return null
    const skipsTo = group?.turns?.skipsTo ?? MIN_ID
    const judge: Judge = entry => {
      const isPassed =
        stream.delivery?.redrives.isForOther(entry.id, groupName) === true ||
        isSkipped(stream.lineage, groupName, entry.id) ||
        (group !== null && isSoughtPast(stream, group, entry.id, entry))
      return isPassed ? null : { tenant: tenantOf(entry), since: this.#sinceOf(entry) }
    }
    const version = [stream.lineage.skips, skipsTo.ms, skipsTo.seq]
    return this.#tally(stream, group?.lastId ?? MIN_ID, judge, version)
  }

  #tallyDead(): Tally | null {
    const { key, groupName } = this.#queue
    const dead = this.#queue.streamAt('dead')
    if (dead === null) return null
    const judge: Judge = entry => {
      const noted = readNotes(entry)
      const isOurs = noted?.notes.get('@key') === key && noted.notes.get('@group') === groupName
      return isOurs ? { tenant: tenantOf(noted.own), since: 0 } : null
    }
    return this.#tally(dead, MIN_ID, judge, [])
  }

  #tally(stream: Stream, after: StreamId, judge: Judge, version: readonly unknown[]): Tally {
    const { key, groupName } = this.#queue
    const all = tallies.get(stream) ?? new Map<string, Tally>()
    tallies.set(stream, all)
    const tally = getOrMake(all, `${key.length} ${key}${groupName}`, () => {
      if (all.size >= TALLIES_MAX) all.delete(all.keys().next().value as string)
      return new Tally()
    })
    tally.step(stream, after, judge, version)
    this.isComplete &&= tally.isComplete
    return tally
  }

  /** What the group has of no named tenant belongs to the one without a name, some of whose jobs have no row. */
  #rowsOf(name: string): Omit<TenantCounts, 'dead'> {
    const { group } = this.#queue
    const { rowCount = 0, running = 0 } = group?.turns?.named(name) ?? {}
    if (name !== '' || group === null) return { waiting: rowCount - running, running }
    const waiting = group.passedCount + group.releasedCount
    if (group.turns === null) return { waiting, running: group.leasedCount }
    const namedRows = (group.management?.lanes?.rowCount ?? 0) - rowCount
    return { waiting: waiting - (namedRows - (group.leasedCount - running)), running }
  }

  #backlogOf(name: string): Share {
    const { state, key, group } = this.#queue
    const backlog = backlogIn(state, key, name)
    if (backlog === null) return NO_SHARE
    const skipsTo = group?.turns?.skipsTo ?? MIN_ID
    const also = group?.turns ? [group.turns.alsoSkips] : []
    const isWhole = compareIds(skipsTo, backlog.firstId()) < 0
    let count = isWhole ? backlog.length : backlog.countAfter(skipsTo)
    let first = backlog.idAfter(skipsTo)
    for (const { after, last } of clipped(also, { after: skipsTo, last: backlog.lastId })) {
      count -= backlog.countAfter(after) - backlog.countAfter(last)
      if (first !== null && group?.turns?.skips(first)) first = backlog.idAfter(last)
    }
    return { count, since: Number(first?.ms ?? NEVER) }
  }
}
