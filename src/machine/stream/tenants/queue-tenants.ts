// What a queue knows of its tenants, beside the turns of each group (turns.ts). In snapshots:
//
//   head   := 0, u8 is on, u8 has moved ids, defaults, ID of the frontier, last ID of the backlogs, load
//   own    := 1, list of: name, limits
//   unread := 2, list of: name, count
//   ledger := 3, list of accounts (backlog-ledger.ts)
//   pause  := 4                                   (from level 17 on, if `pausesAll`)

import type { Reader } from '../../../base/bytes.ts'
import type { Ms } from '../../../base/types.ts'
import { type Cut, cutOf, type SnapshotParts } from '../../encoding/part.ts'
import { partsOfList, readId, readList, writeId } from '../../encoding/tagged-parts.ts'
import { compareIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { BacklogLedger } from './backlog-ledger.ts'
import { NO_LIMITS, type OwnLimits, readLimits, type TenantLimits, writeLimits } from './limits.ts'
import { tenantFault } from './tenant-name.ts'

/** So many tenants may have limits of their own. */
export const CONFIGURED_MAX = 10_000
/** Approximate memory of a tenant in one of the maps. */
export const NAMED_BYTES = 192

const [HEAD, OWN, UNREAD, LEDGER, PAUSE] = [0, 1, 2, 3, 4]

export class QueueTenants {
  /** A job has had a tenant, so the groups take turns. */
  isOn = false
  /** A job with an `id` has entered or left a backlog. Its earlier entry does not lead to it any more. */
  hasMovedIds = false
  defaults: OwnLimits = {}
  own = new Map<string, OwnLimits>()
  /** The pause in `defaults` also holds for tenants with a timed pause. Below OWN_KEYS_LEVEL it never does. */
  pausesAll = false
  /** The furthest that any group has read. */
  frontier: StreamId = MIN_ID
  /** No backlog has had a higher ID. So an entry names one job, although empty backlogs are deleted. */
  lastBacklogId: StreamId = MIN_ID
  ledger = new BacklogLedger()
  /** The entries of each tenant behind the frontier. Removals leave them too high, until a group reaches the end. */
  #unread = new Map<string, number>()
  #unreadCount = 0

  limitsOf(tenant: string): TenantLimits {
    const limits = { ...NO_LIMITS, ...this.defaults, ...this.own.get(tenant) }
    // Only a tenant that was resumed by name is exempt.
    if (this.pausesAll && limits.pausedUntil > 0)
      limits.pausedUntil = Math.max(limits.pausedUntil, this.defaults.pausedUntil ?? 0)
    return limits
  }

  /** Drops what says no more than the defaults, because it is a pause that is over. */
  setOwn(tenant: string, own: OwnLimits, now: Ms): void {
    const { pausedUntil, ...rest } = own
    const isOver = Math.max(pausedUntil ?? 0, this.defaults.pausedUntil ?? 0) <= now
    const kept = isOver ? rest : own
    if (Object.keys(kept).length === 0) this.own.delete(tenant)
    else this.own.set(tenant, kept)
  }

  get unreadCount(): number {
    return this.#unreadCount
  }

  get unread(): ReadonlyMap<string, number> {
    return this.#unread
  }

  /** The queue's stream has got `count` entries of `tenant`. */
  noteAdded(tenant: string, count: number): void {
    this.#unread.set(tenant, (this.#unread.get(tenant) ?? 0) + count)
    this.#unreadCount += count
  }

  /** A group has come to the entry `id`. */
  noteRead(id: StreamId, tenant: string): void {
    if (compareIds(id, this.frontier) <= 0) return
    this.frontier = id
    const count = this.#unread.get(tenant)
    if (count === undefined) return
    this.#unreadCount -= 1
    if (count === 1) this.#unread.delete(tenant)
    else this.#unread.set(tenant, count - 1)
  }

  /** A group has read all entries, up to `id`. */
  noteEnd(id: StreamId): void {
    this.frontier = id
    if (this.#unreadCount > 0) this.#unread = new Map()
    this.#unreadCount = 0
  }

  memoryBytes(): number {
    return (2 + this.own.size + this.#unread.size + 2 * this.ledger.accounts.size) * NAMED_BYTES
  }

  /** The part that DUMP writes. */
  definition(): QueueTenants {
    const { isOn, hasMovedIds, defaults, pausesAll, lastBacklogId } = this
    return Object.assign(new QueueTenants(), {
      isOn,
      hasMovedIds,
      defaults,
      pausesAll,
      lastBacklogId,
      own: new Map(this.own),
    })
  }

  copy(): QueueTenants {
    const copy = this.definition()
    copy.frontier = this.frontier
    copy.ledger = this.ledger.copy()
    copy.#unread = new Map(this.#unread)
    copy.#unreadCount = this.#unreadCount
    return copy
  }

  cut(): Cut {
    return cutOf(this.#parts())
  }

  *#parts(): SnapshotParts {
    const { isOn, hasMovedIds, defaults, pausesAll, frontier, lastBacklogId } = this
    const [own, unread] = [[...this.own], [...this.#unread]]
    const [load, accounts] = [this.ledger.load, [...this.ledger.accounts]]
    const { writer } = yield
    writer.u8(HEAD)
    writer.u8(Number(isOn))
    writer.u8(Number(hasMovedIds))
    writeLimits(writer, defaults)
    writeId(writer, frontier)
    writeId(writer, lastBacklogId)
    writer.varint(load)
    yield* partsOfList(OWN, own, (out, [name, limits]) => {
      out.latin1(name)
      writeLimits(out, limits)
    })
    yield* partsOfList(UNREAD, unread, (out, [name, count]) => {
      out.latin1(name)
      out.varint(count)
    })
    yield* partsOfList(LEDGER, accounts, BacklogLedger.write)
    if (pausesAll) (yield).writer.u8(PAUSE)
  }

  /** Reads one part. @param before the result for the part before @returns what was read so far, or what is wrong */
  static read(reader: Reader, before: QueueTenants | null): QueueTenants | string {
    const tag = reader.u8()
    if (before === null) return tag === HEAD ? readHead(reader) : 'tenants begin with their head'
    if (tag === OWN) return readList(reader, () => before.#readOwn(reader)) ?? before
    if (tag === UNREAD) return readList(reader, () => before.#readUnread(reader)) ?? before
    if (tag === LEDGER) return readList(reader, () => before.ledger.read(reader)) ?? before
    if (tag === PAUSE) return Object.assign(before, { pausesAll: true })
    return `part ${tag} of a queue's tenants is unknown here`
  }

  #readOwn(reader: Reader): string | null {
    const [name, limits] = [reader.latin1(), readLimits(reader)]
    if (limits === null || tenantFault(name) !== null || this.own.size >= CONFIGURED_MAX)
      return 'the limits of tenants are within their bounds'
    this.own.set(name, limits)
    return null
  }

  #readUnread(reader: Reader): string | null {
    const [name, count] = [reader.latin1(), reader.count()]
    this.noteAdded(name, count)
    const fits = count > 0 && this.#unreadCount < 2 ** 48 && tenantFault(name) === null
    return fits ? null : 'a tenant has a name and a count of entries'
  }
}

function readHead(reader: Reader): QueueTenants | string {
  const tenants = new QueueTenants()
  tenants.isOn = reader.u8() === 1
  tenants.hasMovedIds = reader.u8() === 1
  const defaults = readLimits(reader)
  tenants.frontier = readId(reader)
  tenants.lastBacklogId = readId(reader)
  tenants.ledger.load = reader.count()
  if (defaults === null) return 'the limits of tenants are within their bounds'
  tenants.defaults = defaults
  return tenants
}
