// The number of streams and lists of a shard. One walk counts them, and then the count follows every change.

import { getOrMake } from '../../base/get-or-make.ts'
import { type KeyRecord, NOWHERE } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { ValueByType } from '../../machine/keys/value-types.ts'
import { queueOfTable } from '../../machine/stream/jobs/table/table-key.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { backlogNameOf } from '../../machine/stream/tenants/names.ts'
import { ALL_KEYS } from './key-visibility.ts'
import { isCounted, listedCount, type Member, memberOf } from './partition-keys.ts'
import type { ReportSlicer, Sliced } from './slices.ts'

export type Counts = { streams: number; lists: number }

export type QueueValue = ValueByType['stream' | 'list']
export type QueueRecord = KeyRecord & { readonly value: QueueValue }

/** An imported table gets its index only later, and a key must count the same when it comes and when it goes. */
function isTable({ key, value }: KeyRecord): boolean {
  return value instanceof Stream && (value.jobIndex !== null || queueOfTable(key) !== null)
}

/** Whether it is a stream or a list that no move hides, and neither a table of ids nor a tenant's backlog. */
export function isQueue(keyspace: Keyspace, record: KeyRecord): record is QueueRecord {
  const { type } = record.value
  return (
    (type === 'stream' || type === 'list') &&
    !keyspace.states.hides(record.slot) &&
    !isTable(record) &&
    (type === 'list' || backlogNameOf(record.key) === null)
  )
}

export function queueAt(keyspace: Keyspace, key: string): QueueValue | null {
  const record = keyspace.recordOf(key)
  return record !== null && isQueue(keyspace, record) ? record.value : null
}

/**
 * Visits the streams and lists that exist now, are still there at their turn, and are not hidden by a move.
 *
 * @param visit  returns its work, in the units of slices.ts
 * @param passed gets the number of each key that the walk comes to
 */
export function* eachQueue(
  keyspace: Keyspace,
  slicer: ReportSlicer,
  visit: (record: QueueRecord) => number,
  passed: (number: number) => void = () => {},
): Sliced {
  const { store, nextNumber } = keyspace
  for (let location = store.order.from(0); location !== NOWHERE;) {
    const number = store.numberOf(location)
    if (number >= nextNumber) return
    passed(number)
    const record = store.openAt(location)
    const isSeen = record !== null && isQueue(keyspace, record)
    if (slicer.spend(isSeen ? 1 + visit(record) : 1)) yield
    location = store.order.from(number + 1)
  }
}

export class Census implements Counts {
  streams = 0
  lists = 0
  /** Rises when a stream or list is created or removed. */
  revision = 0
  /** The streams of partitioned queues, by the queue's name and their key. */
  readonly members = new Map<string, Map<string, Member>>()
  /** The lists of partitions, which are not among `lists`. */
  readonly names = new Set<string>()
  readonly #keyspace: Keyspace
  /** The slots that were visible at the walk; null: there must be another one. */
  #slots: unknown = null
  /** The walk has yet to come to the keys with the numbers between these two. */
  #passed = 0
  #end = 0

  constructor(keyspace: Keyspace) {
    this.#keyspace = keyspace
  }

  /** False: the keys were replaced, or slots have moved. */
  get isValid(): boolean {
    return this.#slots === this.#keyspace.states.visible
  }

  /** Whether the numbers are those of all keys. */
  get isWhole(): boolean {
    return this.isValid && this.#end === 0
  }

  reset(): void {
    this.#slots = null
  }

  /** A stream or list was created or removed. */
  count(record: QueueRecord, change: 1 | -1): void {
    if (record.number > this.#passed && record.number < this.#end) return
    this.revision += 1
    if (record.value.type === 'stream') this.#countStream(record, change)
    else if (change === 1 && listedCount(record) > 0) this.names.add(record.key)
    else if (change === 1 || !this.names.delete(record.key)) this.lists += change
  }

  #countStream(record: QueueRecord, change: 1 | -1): void {
    const member = memberOf(record)
    if (isCounted(member, ALL_KEYS)) this.streams += change
    if (member === null) return
    const members = getOrMake(this.members, member.queue, () => new Map<string, Member>())
    if (change === 1) members.set(record.key, member)
    else members.delete(record.key)
    if (members.size === 0) this.members.delete(member.queue)
  }

  /** Counts anew. @param visit as for `eachQueue` */
  *walk(slicer: ReportSlicer, visit: (record: QueueRecord) => number): Sliced {
    const keyspace = this.#keyspace
    this.#slots = keyspace.states.visible
    this.#passed = 0
    this.#end = keyspace.nextNumber
    this.streams = 0
    this.lists = 0
    this.members.clear()
    this.names.clear()
    this.revision += 1
    const count = (record: QueueRecord): number => {
      this.count(record, 1)
      return visit(record)
    }
    yield* eachQueue(keyspace, slicer, count, number => {
      this.#passed = number
    })
    this.#end = 0
  }
}
