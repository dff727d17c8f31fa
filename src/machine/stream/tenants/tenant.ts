// One tenant in one group: its jobs that wait for their turn, and whether it may start one. In snapshots:
//
//   tenant := name, number, limits, debt (amount, time), turn, since

import type { Reader, Writer } from '../../../base/bytes.ts'
import type { Ms } from '../../../base/types.ts'
import { type Heap, NO_PLACE } from '../../heap.ts'
import { NO_DEBT, nextTokenAt, type TokenDebt } from '../delivery/delivery-rate.ts'
import type { DeliveryOrder } from '../groups/delivery-order.ts'
import { ID_WORDS, Rows } from '../rows.ts'
import type { StreamId } from '../stream-id.ts'
import { NO_LIMITS, readLimits, type TenantLimits, writeLimits } from './limits.ts'
import { tenantFault } from './tenant-name.ts'

/** A row of the lanes has room for no higher number. */
export const NUMBER_END = 2 ** 28
/** Turns stay below this, so that all sums with them are exact. */
export const TURN_END = 2 ** 52

const NEVER = Number.POSITIVE_INFINITY

export class Tenant {
  readonly name: string
  /** Names it in the rows of the lanes. The tenant without a name has 0. */
  readonly number: number
  limits: TenantLimits
  debt: TokenDebt = NO_DEBT
  turn = 0
  /** Rises with each tenant that becomes eligible or is served; 0: it is not eligible. */
  since = 0

  // All that follows is derived from the group's rows.
  /** The entries that wait for their first delivery, and for no ordering key. */
  line = new Rows(ID_WORDS)
  /** The pending entries without an owner; null: there has been none. */
  retries: DeliveryOrder | null = null
  retryCount = 0
  running = 0
  /** Its entries in the lanes, in whichever state. */
  rowCount = 0
  /** What `Turns` has noted when it last filed the tenant. */
  heap: Heap<Tenant> | null = null
  place = NO_PLACE
  rank = 0
  wakesAt: Ms = 0
  share = 0

  constructor(name: string, number: number, limits: TenantLimits) {
    this.name = name
    this.number = number
    this.limits = limits
  }

  get isEmpty(): boolean {
    return this.rowCount + this.running + this.retryCount === 0
  }

  /** At most so many of its jobs can start at once. It does not depend on the time, so all replicas agree on it. */
  get startable(): number {
    const { concurrency, rateCount } = this.limits
    const room = concurrency === 0 ? NEVER : concurrency - this.running
    return Math.max(0, Math.min(this.line.size + this.retryCount, room, rateCount || NEVER))
  }

  /** From when on it can start a job; Infinity: time alone does not let it. */
  get opensAt(): Ms {
    if (this.startable === 0) return NEVER
    const { retries, limits, debt } = this
    const isReady = this.line.size > 0 || retries?.firstReady(0) !== null
    const jobAt = isReady ? 0 : (retries as DeliveryOrder).nextRetry(0)
    return Math.max(jobAt, limits.pausedUntil, nextTokenAt(debt, limits))
  }

  /** When its rate has forgotten all its deliveries. */
  get paidAt(): Ms {
    const { amount, at } = this.debt
    return amount === 0 ? 0 : at + Math.ceil(amount / this.limits.rateCount)
  }

  /** Up to `count` jobs that it would start at `now`, in that order. Due retries come first. */
  nextJobs(now: Ms, count: number): StreamId[] {
    const ids = this.retries?.ready(now, count) ?? []
    const { line } = this
    for (line.first(); line.valid && ids.length < count; line.next()) ids.push(line.id())
    return ids
  }

  /** A copy without what is derived. */
  copy(): Tenant {
    const { name, number, limits, debt, turn, since } = this
    return Object.assign(new Tenant(name, number, limits), { debt, turn, since })
  }
}

/** What a snapshot has of a tenant. */
export type StoredTenant = Pick<Tenant, 'name' | 'number' | 'limits' | 'debt' | 'turn' | 'since'>

export function writeTenant(writer: Writer, tenant: StoredTenant): void {
  const { name, number, limits, debt, turn, since } = tenant
  writer.latin1(name)
  writer.varint(number)
  writeLimits(writer, limits)
  for (const value of [debt.amount, debt.at, turn, since]) writer.varint(value)
}

/** @returns null: it is not within its bounds */
export function readTenant(reader: Reader): Tenant | null {
  const [name, number, own] = [reader.latin1(), reader.count(), readLimits(reader)]
  const tenant = new Tenant(name, number, { ...NO_LIMITS, ...own })
  tenant.debt = { amount: reader.count(), at: reader.count() }
  tenant.turn = reader.count()
  tenant.since = reader.count()
  const { debt, limits, turn, since } = tenant
  const isNamed =
    tenantFault(name) === null && (name === '') === (number === 0) && number < NUMBER_END
  const fits =
    debt.amount <= limits.rateCount * limits.rateMs && Math.max(turn, since, debt.at) < TURN_END
  return own !== null && isNamed && fits ? tenant : null
}
