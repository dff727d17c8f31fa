// Decides which tenant of a group starts the next job (docs/internals/tenants.md).
//
// A tenant is *eligible* if it has a job that can start, and its limits allow that. The eligible one with the fewest
// running jobs for its weight goes next. The lowest *turn* breaks a tie, and then the one that has waited longer.
//
// The group and its lanes report each change of an entry, and the tenant is then *filed* anew. They do not tell the
// time, so only a read makes a tenant eligible that has waited for one. In snapshots:
//
//   head    := 0, clock, serial, next number, time of the last read, ID up to which backlogs are skipped,
//              ID before and last ID of further ones that are skipped
//   tenants := 1, list of tenants (tenant.ts)

import { assert } from '../../../base/assert.ts'
import type { Reader } from '../../../base/bytes.ts'
import { PagedMap } from '../../../base/paged-map.ts'
import type { Ms } from '../../../base/types.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import { partsOfList, readId, readList, writeId } from '../../encoding/tagged-parts.ts'
import { Heap } from '../../heap.ts'
import { afterDeliveries, NO_DEBT } from '../delivery/delivery-rate.ts'
import { DeliveryOrder } from '../groups/delivery-order.ts'
import type { IdRange } from '../lineage.ts'
import { compareIds, equalIds, type Half, laterId, MIN_ID, type StreamId } from '../stream-id.ts'
import type { TenantLimits } from './limits.ts'
import {
  NUMBER_END,
  readTenant,
  type StoredTenant,
  Tenant,
  TURN_END,
  writeTenant,
} from './tenant.ts'

/** Approximate memory of a tenant, with the first chunk of its line. */
export const TENANT_BYTES = 768
/** A job moves its tenant's turn on by this, divided by its weight. */
const STRIDE = 720_720
/** These bounds decide the state, so they change only with a level. Tests lower them for all replicas alike. */
export const turnLimits = { clockEnd: TURN_END / 2, wakesMax: 20_000 }

const NO_IDS: IdRange = { after: MIN_ID, last: MIN_ID }

/** The turn of a tenant that goes before all others, however many jobs it runs. */
const FIRST = 0
const NEVER = Number.POSITIVE_INFINITY
const [HEAD, TENANTS] = [0, 1]

function setPlace(tenant: Tenant, place: number): void {
  tenant.place = place
}

/** The numbers decide only in a forged dump, where two tenants may have become eligible at once. */
function goesFirst(a: Tenant, b: Tenant): boolean {
  if (a.rank !== b.rank) return a.rank < b.rank
  if (a.turn !== b.turn) return a.turn < b.turn
  return a.since === b.since ? a.number < b.number : a.since < b.since
}

function wakesFirst(a: Tenant, b: Tenant): boolean {
  return a.wakesAt === b.wakesAt ? a.number < b.number : a.wakesAt < b.wakesAt
}

export class Turns {
  /** The group passes over the jobs that had an ID up to this in a backlog, because it has sought beyond them. */
  skipsTo: StreamId = MIN_ID
  /** It passes over these too. It had sought beyond them before a restore brought older ones. */
  alsoSkips: IdRange = NO_IDS
  /** The entries in the lines of all tenants. */
  linedCount = 0
  /** The tenants that have lost a waiting job, so that their backlogs may be needed. Not part of the state. */
  readonly drained = new Set<string>()
  #clock = 0
  #serial = 0
  #nextNumber = 1
  /** The time of the last read. */
  #now: Ms = 0
  readonly #byName = new PagedMap<Tenant>()
  readonly #byNumber = new Map<number, Tenant>()
  readonly #eligible = new Heap<Tenant>({ isBefore: goesFirst, setPlace })
  /** The tenants that a time makes eligible. */
  readonly #sleeping = new Heap<Tenant>({ isBefore: wakesFirst, setPlace })
  /** The tenants without jobs. Each stays until its rate has forgotten it. */
  readonly #leaving = new Heap<Tenant>({ isBefore: wakesFirst, setPlace })
  /** The sum of the eligible tenants' shares. */
  #startable = 0
  /** While rows are counted anew, no tenant is filed. */
  #isCounting = false

  /** Whether the group passes over the job that has or had this ID in a backlog. */
  skips(id: StreamId): boolean {
    const { after, last } = this.alsoSkips
    return (
      compareIds(id, compareIds(id, after) > 0 ? laterId(last, this.skipsTo) : this.skipsTo) <= 0
    )
  }

  get skipsAny(): boolean {
    return !equalIds(this.skipsTo, MIN_ID) || !equalIds(this.alsoSkips.last, MIN_ID)
  }

  /** The group has been joined with an old one, which had these two IDs for its skip and its backlogs. */
  skipAlso(skipsTo: StreamId, lastBacklogId: StreamId): void {
    this.alsoSkips = { after: lastBacklogId, last: laterId(this.skipsTo, this.alsoSkips.last) }
    this.skipsTo = skipsTo
  }

  /** The group has sought. */
  skipTo(id: StreamId): void {
    this.skipsTo = id
    this.alsoSkips = NO_IDS
  }

  get size(): number {
    return this.#byName.size
  }

  /** In the order in which they have come. */
  tenants(): IterableIterator<Tenant> {
    return this.#byName.values()
  }

  namesAfter(after: string | null): Iterator<string> {
    return this.#byName.keysAfter(after)
  }

  named(name: string): Tenant | undefined {
    return this.#byName.get(name)
  }

  numbered(number: number): Tenant | undefined {
    return this.#byNumber.get(number)
  }

  /** Adds a tenant that is not here. Unless its name is empty, a row of it must follow. */
  add(name: string, limits: TenantLimits): Tenant {
    while (this.#byNumber.has(this.#nextNumber))
      this.#nextNumber = (this.#nextNumber % (NUMBER_END - 1)) + 1
    return this.#keep(new Tenant(name, name === '' ? 0 : this.#nextNumber, limits))
  }

  #keep(tenant: Tenant): Tenant {
    this.#byName.set(tenant.name, tenant)
    this.#byNumber.set(tenant.number, tenant)
    return tenant
  }

  setLimits(tenant: Tenant, limits: TenantLimits): void {
    const { rateCount, rateMs } = tenant.limits
    if (rateCount !== limits.rateCount || rateMs !== limits.rateMs) tenant.debt = NO_DEBT
    tenant.limits = limits
    this.#file(tenant)
  }

  // The group and its lanes call these. Each `change` is 1 or -1.

  countRow(tenant: Tenant, change: number): void {
    tenant.rowCount += change
    assert(tenant.rowCount >= 0, 'a job leaves only the tenant that it has come to')
    if (change > 0) return
    this.drained.add(tenant.name)
    if (tenant.isEmpty) this.#file(tenant)
  }

  countLined(tenant: Tenant, id: StreamId, change: number): void {
    if (change > 0) tenant.line.place(id)
    else if (tenant.line.seek(id)) tenant.line.remove()
    if (change < 0) this.drained.add(tenant.name)
    this.linedCount += change
    assert(this.linedCount >= tenant.line.size, 'each job in a line is counted')
    this.#file(tenant)
  }

  countRunning(tenant: Tenant, change: number): void {
    tenant.running += change
    assert(tenant.running >= 0, 'a job ends for the tenant that it has started for')
    this.#file(tenant)
  }

  /** @param time as in the entry's pending row */
  countRetry(tenant: Tenant, id: StreamId, time: Half, change: number): void {
    tenant.retries ??= new DeliveryOrder()
    if (change > 0) tenant.retries.add(id, false, time)
    else tenant.retries.remove(id, false, time)
    tenant.retryCount += change
    assert(tenant.retryCount >= 0, 'a retry belongs to the tenant whose job has failed')
    if (tenant.retryCount === 0) tenant.retries = null
    this.#file(tenant)
  }

  /** Calls `count`, which reports all rows to a copy or to what was just read. Each tenant keeps its turn. */
  countAll(count: () => void): void {
    this.#isCounting = true
    count()
    this.#isCounting = false
    for (const tenant of this.#byName.values()) this.#place(tenant, tenant.opensAt)
  }

  /** To be called after `countAll`, if the rows are not those that the tenants had. */
  fileAll(): void {
    for (const tenant of this.#byName.values()) {
      this.drained.add(tenant.name)
      this.#file(tenant)
    }
  }

  #file(tenant: Tenant): void {
    if (this.#isCounting) return
    const { opensAt } = tenant
    if (opensAt > this.#now) tenant.since = 0
    else if (tenant.since === 0) this.#giveTurn(tenant)
    this.#place(tenant, opensAt)
    if (tenant.heap !== this.#leaving || tenant.wakesAt > this.#now) return
    this.#move(tenant, null)
    this.#byName.delete(tenant.name)
    this.#byNumber.delete(tenant.number)
  }

  #giveTurn(tenant: Tenant): void {
    this.#serial += 1
    tenant.since = this.#serial
    tenant.turn = this.#clock + Math.floor(STRIDE / tenant.limits.weight)
  }

  #place(tenant: Tenant, opensAt: Ms): void {
    const isEligible = tenant.since > 0
    const share = isEligible ? tenant.startable : 0
    this.#startable += share - tenant.share
    tenant.share = share
    tenant.rank = tenant.turn === FIRST ? -1 : Math.floor(tenant.running / tenant.limits.weight)
    const leaves = tenant.isEmpty && tenant.number !== 0
    tenant.wakesAt = leaves ? tenant.paidAt : opensAt
    if (isEligible) this.#move(tenant, this.#eligible)
    else this.#move(tenant, leaves ? this.#leaving : opensAt < NEVER ? this.#sleeping : null)
  }

  #move(tenant: Tenant, heap: Heap<Tenant> | null): void {
    if (tenant.heap === heap) {
      heap?.put(tenant.place, tenant)
      return
    }
    tenant.heap?.remove(tenant.place)
    heap?.add(tenant)
    tenant.heap = heap
  }

  /** Begins a read. @returns whether the time has made a tenant eligible */
  advance(now: Ms): boolean {
    const before = this.#eligible.size
    this.#now = now
    for (const heap of [this.#sleeping, this.#leaving])
      for (
        let left = turnLimits.wakesMax;
        left > 0 && (heap.at(0)?.wakesAt ?? NEVER) <= now;
        left -= 1
      )
        this.#file(heap.at(0) as Tenant)
    if (this.#clock >= turnLimits.clockEnd) this.#setClockBack()
    return this.#eligible.size > before
  }

  /** No turn is ahead of the clock by more than a stride. Those far behind it stay in front of all others. */
  #setClockBack(): void {
    const by = this.#clock - Math.floor(turnLimits.clockEnd / 2)
    const tenants = [...this.#byName.values()].filter(({ since }) => since > 0)
    for (const tenant of tenants) this.#move(tenant, null)
    for (const tenant of this.#byName.values())
      if (tenant.turn !== FIRST) tenant.turn = Math.max(FIRST + 1, tenant.turn - by)
    for (const tenant of tenants) this.#move(tenant, this.#eligible)
    this.#clock -= by
  }

  /** The job that the read starts next; null: none may start. */
  next(): StreamId | null {
    for (let tenant = this.#eligible.at(0); tenant !== undefined; tenant = this.#eligible.at(0)) {
      if (tenant.opensAt <= this.#now) return this.peek()
      // The leader's clock has gone back.
      this.#file(tenant)
    }
    return null
  }

  /** Like `next`, but it changes nothing. */
  peek(): StreamId | null {
    const tenant = this.#eligible.at(0)
    const retry = tenant?.retries?.firstReady(this.#now) ?? null
    if (tenant === undefined || retry !== null) return retry
    tenant.line.first()
    return tenant.line.valid ? tenant.line.id() : null
  }

  /** Notes that the job of `next` starts. Its delivery must follow, and files its tenant. */
  charge(): void {
    const tenant = this.#eligible.at(0) as Tenant
    const { pausedUntil, concurrency } = tenant.limits
    assert(pausedUntil <= this.#now, 'a paused tenant starts no job')
    assert(concurrency === 0 || tenant.running < concurrency, 'a tenant stays within its limit')
    this.#clock = Math.max(this.#clock, tenant.turn)
    this.#giveTurn(tenant)
    tenant.debt = afterDeliveries(tenant.debt, tenant.limits, this.#now, 1)
  }

  /**
   * Gives back the turn and the token of a last attempt that was released. Its worker has made room for it, and would
   * otherwise get the jobs of other tenants each time (broker/jobs/work/last-attempts.ts).
   */
  refund(tenant: Tenant): void {
    const { debt, limits } = tenant
    tenant.debt = { ...debt, amount: Math.max(0, debt.amount - limits.rateMs) }
    this.#file(tenant)
    if (tenant.since > 0) tenant.turn = FIRST
    this.#file(tenant)
  }

  /** About how many jobs a read at `now` can start. It is 0 only if there is none. */
  readyCount(now: Ms): number {
    const woken = this.#sleeping.at(0)
    return this.#startable + (woken !== undefined && woken.wakesAt <= now ? woken.startable : 0)
  }

  /** When the next tenant becomes eligible, unless one is due at `now` already. */
  opensAfter(now: Ms): Ms {
    const wakesAt = this.#sleeping.at(0)?.wakesAt ?? NEVER
    return wakesAt > now ? wakesAt : NEVER
  }

  /** The jobs that a read of `count` at `now` probably starts, and some more. */
  upcoming(now: Ms, count: number): StreamId[] {
    const tenants: Tenant[] = []
    const candidates = new Heap<Tenant>({ isBefore: goesFirst, setPlace() {} })
    const consider = (place: number): void => {
      const tenant = this.#eligible.at(place)
      if (tenant !== undefined) candidates.add(tenant)
    }
    for (consider(0); candidates.size > 0 && tenants.length < count;) {
      const tenant = candidates.at(0) as Tenant
      candidates.remove(0)
      tenants.push(tenant)
      consider(2 * tenant.place + 1)
      consider(2 * tenant.place + 2)
    }
    const woken = this.#sleeping.at(0)
    if (woken !== undefined && woken.wakesAt <= now) tenants.push(woken)
    const weights = tenants.reduce((sum, { limits }) => sum + limits.weight, 0)
    return tenants.flatMap(tenant =>
      tenant.nextJobs(now, Math.ceil((count * tenant.limits.weight) / weights)),
    )
  }

  memoryBytes(): number {
    return this.size * TENANT_BYTES
  }

  /** A copy that `countAll` must complete. */
  copy(): Turns {
    const copy = new Turns()
    copy.skipsTo = this.skipsTo
    copy.alsoSkips = this.alsoSkips
    copy.#clock = this.#clock
    copy.#serial = this.#serial
    copy.#nextNumber = this.#nextNumber
    copy.#now = this.#now
    for (const tenant of this.#byName.values()) copy.#keep(tenant.copy())
    return copy
  }

  cut(): Cut {
    return cutOf(this.#parts())
  }

  *#parts(): SnapshotParts {
    const { skipsTo, alsoSkips } = this
    const head = [this.#clock, this.#serial, this.#nextNumber, this.#now]
    const tenants: StoredTenant[] = []
    for (const { name, number, limits, debt, turn, since } of this.#byName.values())
      tenants.push({ name, number, limits, debt, turn, since })
    const { writer } = yield
    writer.u8(HEAD)
    for (const value of head) writer.varint(value)
    for (const id of [skipsTo, alsoSkips.after, alsoSkips.last]) writeId(writer, id)
    yield* partsOfList(TENANTS, tenants, writeTenant)
  }

  /** Reads one part. `countAll` must follow the last. @returns what was read so far, or what is wrong */
  static read(reader: Reader, before: Turns | null): Turns | string {
    const tag = reader.u8()
    if (tag !== (before === null ? HEAD : TENANTS)) return 'turns begin with their head'
    if (before !== null) return readList(reader, () => before.#readTenant(reader)) ?? before
    const turns = new Turns()
    turns.#clock = reader.count()
    turns.#serial = reader.count()
    turns.#nextNumber = reader.count()
    turns.#now = reader.count()
    turns.skipsTo = readId(reader)
    turns.alsoSkips = { after: readId(reader), last: readId(reader) }
    const isNumber = turns.#nextNumber > 0 && turns.#nextNumber < NUMBER_END
    const fits = Math.max(turns.#clock, turns.#serial) < TURN_END * 0.75
    return isNumber && fits ? turns : 'turns are within their bounds'
  }

  #readTenant(reader: Reader): string | null {
    const tenant = readTenant(reader)
    if (tenant === null || this.#byName.has(tenant.name) || this.#byNumber.has(tenant.number))
      return 'each tenant of a group has its own name and number, and limits within their bounds'
    this.#keep(tenant)
    return null
  }
}
