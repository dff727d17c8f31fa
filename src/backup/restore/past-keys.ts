// Walks the keys of a replayed shard that a restore wants.

import type { Database } from '../../base/database.ts'
import {
  canHavePartitions,
  partitionOfKey,
  queueOfKey,
  settingsKeyOf,
} from '../../base/partitions.ts'
import { SLOT_COUNT } from '../../base/slot.ts'
import type { Ranges } from '../../base/slot-ownership.ts'
import type { Ms } from '../../base/types.ts'
import type { Glob } from '../../machine/glob.ts'
import { isDeadAt, type KeyRecord, NOWHERE } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { Value } from '../../machine/keys/value.ts'
import type { Machine } from '../../machine/machine.ts'
import {
  companionOf,
  deadLetterKeysOf,
  laterKeyOf,
  targetKeysOf,
} from '../../machine/stream/delivery/companions.ts'
import { StoredRun } from '../../machine/stream/extents/stored-run.ts'
import { holdsLocation } from '../../machine/stream/jobs/new-job.ts'
import { DELETING, partitionCountOf, settingsIn } from '../../machine/stream/jobs/partition-list.ts'
import { keyAt } from '../../machine/stream/jobs/queue-keys.ts'
import { decodeRecord, isUnfinishedRecord } from '../../machine/stream/jobs/record.ts'
import { JobTable } from '../../machine/stream/jobs/table/job-table.ts'
import { cellsKeyOf, queueOfTable, tableKeyOf } from '../../machine/stream/jobs/table/table-key.ts'
import type { Journals } from '../../machine/stream/journal/journals.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { noticeBacklogs } from '../../machine/stream/tenants/joining.ts'
import { type BacklogName, backlogNameOf } from '../../machine/stream/tenants/names.ts'
import { carriedBy, hasJournals } from './past-journals.ts'
import { hasEntries, isTable } from './past-tables.ts'

/** The partitioned queue to which a key belongs. */
export type PastQueue = {
  readonly name: string
  /** The queue's number of partitions. 0: the key has the settings of a queue without a list. */
  readonly count: number
  /** Whether the name is wanted, and not only some of the keys. */
  readonly isWhole: boolean
  /** Only the list and the settings tell. */
  readonly isDeleting: boolean
}

export type PastKey = {
  readonly database: Database
  readonly record: KeyRecord
  /** The stream with which it comes along, as a companion; null: none. */
  readonly parent: string | null
  readonly queue: PastQueue | null
  /** Only for a table: the streams of its queue that the backup does not have. */
  readonly absentStreams?: readonly string[]
  /** Only for the backlog of a tenant. `hasQueue`: the backup has its queue, with tenants. */
  readonly backlog?: (BacklogName & { readonly hasQueue: boolean }) | undefined
  /** Only for a stream of delayed jobs or dead letters, or a backlog: the rows of its jobs' journals. */
  readonly journals?: Journals | undefined
}

export type KeyFilter = {
  /** Keys that had expired by then are left out, except the records of unfinished jobs. */
  readonly time: Ms
  /** Null: all keys. */
  readonly patterns: readonly Glob[] | null
  /** Gets those of them that have found a key. */
  readonly matched?: Set<Glob>
  /** Only the keys of this partitioned queue. */
  readonly only?: { readonly database: Database; readonly queue: string } | undefined
}

/** The keys of a shard that are taken from one of its states (last-states.ts). */
export type Scope = {
  readonly recordsIn: (keyspace: Keyspace) => Iterable<KeyRecord>
  /** Whether one of these keys is taken from a later state. */
  readonly skips: (database: Database, key: string) => boolean
}

export function isList({ queue, record }: PastKey): boolean {
  return queue?.name === record.key
}

/** The list and the settings of a partitioned queue. */
export function isHead({ queue, record: { key } }: PastKey): boolean {
  return queue !== null && (key === queue.name || key === settingsKeyOf(queue.name))
}

/** A queue in one form. With the count 0 it is plain. */
export type QueueForm = {
  readonly database: Database
  readonly name: string
  readonly count: number
}

export function idOfForm({ database, name, count }: QueueForm): string {
  return `${database} ${count} ${name}`
}

/** The same for all keys of a partitioned queue, and empty for other keys. */
export function queueIdOf({ database, queue }: PastKey): string {
  return queue === null ? '' : idOfForm({ database, ...queue })
}

/** A key within its queue. `suffix` is empty for the stream itself, and null for a head. */
export type QueuePart = {
  readonly form: QueueForm
  /** The plain queue or the partition. */
  readonly stream: string
  readonly suffix: string | null
}

/** @returns null: the key belongs to no queue that is wanted whole, and whose name allows partitions */
export function queuePartOf(key: PastKey): QueuePart | null {
  const { database, record, parent, queue } = key
  if (queue?.isWhole === false) return null
  const name = queue?.name ?? parent ?? record.key
  if (queue === null && !(parent !== null || record.value instanceof Stream)) return null
  if (!canHavePartitions(name)) return null
  const form = { database, name, count: queue?.count ?? 0 }
  if (isHead(key)) return { form, stream: name, suffix: null }
  const rest = queue === null ? '' : partitionOfKey(record.key)?.rest
  if (rest === undefined) return null
  const stream = queue === null ? name : record.key.slice(0, record.key.length - rest.length)
  const prefix = companionOf(stream, '') as string
  if (record.key !== stream && !record.key.startsWith(prefix)) return null
  const suffix = record.key === stream ? '' : record.key.slice(prefix.length)
  return isOfQueue(stream, suffix, record.value) ? { form, stream, suffix } : null
}

/** Programs are free to use names that look like those of a queue's companions. */
function isOfQueue(stream: string, suffix: string, value: Value): boolean {
  if (suffix.startsWith('id:')) return holdsLocation(value)
  if (suffix.startsWith('job:')) return decodeRecord(stream, value) !== null
  if (isTable(value))
    return [tableKeyOf(stream), cellsKeyOf(stream)].includes(companionOf(stream, suffix))
  if (backlogNameOf(companionOf(stream, suffix) ?? '')?.queue === stream)
    return value instanceof Stream
  return value instanceof Stream && /^(?:$|later$|dead$|dead:)/.test(suffix)
}

/** A copy in memory, which outlasts the replay of its shard. */
export function detached<T extends PastKey>(key: T): T {
  const value = key.record.value.copy()
  if (value instanceof Stream)
    for (let r = value.runs.size - 2; r >= 0; r -= 1)
      if (value.runs.at(r) instanceof StoredRun) value.runs.thaw(r)
  return { ...key, record: { ...key.record, value } }
}

/**
 * In the order in which the keys were made, which is the same in each replay. The streams of partitions, and of queues
 * with a table, come last, since clients use one as soon as it exists, and need its ids and records then.
 * A queue with journals follows its delayed jobs and dead letters, whose journals then have their places.
 * Backlogs follow them, since only their queues can tell which of their jobs are lost.
 */
export function* pastKeys(
  machine: Machine,
  ranges: Ranges,
  { time, patterns, matched, only }: KeyFilter,
  scope: Scope = { recordsIn, skips: () => false },
): Generator<PastKey> {
  const slots = new Uint8Array(SLOT_COUNT)
  for (const { first, last } of ranges) slots.fill(1, first, last + 1)
  const matches = (key: string): boolean => {
    const globs = patterns?.filter(glob => glob.matches(key))
    for (const glob of globs ?? []) matched?.add(glob)
    return globs?.length !== 0
  }
  for (const keyspace of machine.keyspace.databases) {
    const parents = patterns === null ? null : parentsIn(keyspace, scope, matches)
    const database = keyspace.number
    const streams: PastKey[] = []
    const queues: PastKey[] = []
    const backlogs: PastKey[] = []
    for (const record of scope.recordsIn(keyspace)) {
      if (slots[record.slot] !== 1 || scope.skips(database, record.key)) continue
      if (isDeadAt(record, time) && !isUnfinishedRecord(record)) continue
      const parent = parents && (parents.get(record.key) ?? queueOf(keyspace, record.key, matches))
      const queue =
        partitionedOf(keyspace, record.key, record.value, matches) ??
        (parent === null ? null : partitionedOf(keyspace, parent, null, matches))
      if (only !== undefined && (only.database !== database || only.queue !== queue?.name)) continue
      if (!(matches(record.key) || parent || queue?.isWhole)) continue
      const journals = carriedBy(keyspace, record)
      const key = { database, record, parent, queue, ...(journals && { journals }) }
      const backlog = backlogOf(keyspace, record)
      if (record.value instanceof Stream && record.value.queue?.tenants)
        noticeBacklogs({ state: keyspace, key: record.key, stream: record.value })
      if (backlog !== undefined) backlogs.push({ ...key, backlog })
      else if (hasJournals(record.value)) queues.push(key)
      else if (journals !== undefined || comesLast(keyspace, key)) streams.push(key)
      else if (!isTable(record.value)) yield key
      else yield { ...key, absentStreams: absentStreamsOf(keyspace, record.key) }
    }
    yield* streams
    yield* queues
    yield* backlogs
  }
}

function backlogOf(keyspace: Keyspace, { key, value }: KeyRecord): PastKey['backlog'] {
  const name = value instanceof Stream ? backlogNameOf(key) : null
  if (name === null) return undefined
  const queue = keyspace.inspect(name.queue)
  return { ...name, hasQueue: queue instanceof Stream && Boolean(queue.queue?.tenants) }
}

function absentStreamsOf(keyspace: Keyspace, table: string): string[] {
  const queue = queueOfTable(table)
  if (queue === null) return []
  return (['queue', 'later', 'dead'] as const)
    .flatMap(location => keyAt(queue, null, location) ?? [])
    .filter(name => !(keyspace.inspect(name) instanceof Stream))
}

function comesLast(keyspace: Keyspace, { queue, record: { key, value } }: PastKey): boolean {
  if (!hasEntries(value)) return false
  return queue !== null || [key, ...targetKeysOf(key)].some(name => JobTable.of(keyspace, name))
}

function partitionedOf(
  keyspace: Keyspace,
  key: string,
  value: Value | null,
  matches: (key: string) => boolean,
): PastQueue | null {
  const partition = partitionOfKey(key)
  const name = partition?.queue ?? (partitionCountOf(key, value) > 0 ? key : queueOfKey(key))
  if (name === null) return null
  return {
    name,
    count: partition?.count ?? partitionCountOf(name, keyspace.inspect(name)),
    isWhole: matches(name),
    isDeleting:
      partition === null && settingsIn(keyspace.inspect(settingsKeyOf(name))) === DELETING,
  }
}

/** @param from the number of the first key */
export function* recordsIn({ store }: Keyspace, from = 0): Generator<KeyRecord> {
  for (let at = store.order.from(from); at !== NOWHERE;) {
    const record = store.read(at)
    yield record
    at = store.order.from(record.number + 1)
  }
}

function isWanted(stream: string, matches: (key: string) => boolean): boolean {
  const queue = queueOfKey(stream)
  return matches(stream) || (queue !== null && matches(queue))
}

/** The streams that are wanted, by the names of their companions. */
function parentsIn(
  keyspace: Keyspace,
  scope: Scope,
  matches: (key: string) => boolean,
): Map<string, string> {
  const parents = new Map<string, string>()
  for (const { key, value } of scope.recordsIn(keyspace)) {
    if (!(value instanceof Stream) || !isWanted(key, matches)) continue
    // The backlog of the tenant `a:later` is no companion of that of `a`.
    if (backlogNameOf(key) !== null) continue
    for (const companion of [laterKeyOf(key), ...deadLetterKeysOf(key, value)])
      if (companion !== null && keyspace.recordOf(companion) !== null) parents.set(companion, key)
  }
  return parents
}

/** The matching queue of which `key` has ids, records, a backlog or the delayed jobs. Those may be all it has. */
function queueOf(
  keyspace: Keyspace,
  key: string,
  matches: (key: string) => boolean,
): string | null {
  const rest = partitionOfKey(key)?.rest
  if (rest !== undefined) {
    const stream = key.slice(0, key.length - rest.length)
    return rest !== '' && isWanted(stream, matches) ? stream : null
  }
  const fed = backlogNameOf(key)?.queue
  if (fed !== undefined) return matches(fed) ? fed : null
  const isStream = (name: string | null): boolean =>
    name !== null && keyspace.inspect(name) instanceof Stream
  const isFound = (name: string): boolean =>
    (isStream(name) || isStream(laterKeyOf(name))) && matches(name)
  const owner = queueOfTable(key)
  if (owner !== null && isFound(owner)) return owner
  for (const { index } of key.matchAll(/:(?=id:|job:|later$)/g))
    for (const name of [key.slice(1, index - 1), key.slice(0, index)]) {
      const isOwn = companionOf(name, key.slice(index + 1)) === key
      if (isOwn && isFound(name)) return name
    }
  return null
}
