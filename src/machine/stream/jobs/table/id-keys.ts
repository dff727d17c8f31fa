// Lets the keys `{q}:id:ID` and `{q}:job:ID` answer from the table when they do not exist.
//
// Producers of release 0.3 read the first in a script, and programs may use either by its name.

import type { Argv } from '../../../../base/argv.ts'
import type { Ms } from '../../../../base/types.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { Text } from '../../../string/text.ts'
import { locationText } from '../location-text.ts'
import { encodeRecord, RENEWAL_MS_MIN } from '../record.ts'
import { isKnown, isTakenIn, wakeWaiters } from '../records.ts'
import { foreseeRecord } from './forecasts.ts'
import { JobTable } from './job-table.ts'
import { queuesWithPrefix } from './table-key.ts'
import type { TableRecord } from './table-record.ts'

/** The most positions in a key at which the name of its queue is taken to end. */
const SPLITS_MAX = 8
const SPLIT = /:(?=(id|job):.)/gs

type Named = {
  readonly table: JobTable
  readonly queue: string
  readonly id: string
  readonly isRecord: boolean
}

export function mayNameId(key: string): boolean {
  return key.includes('}') && (key.includes(':id:') || key.includes(':job:'))
}

function namedBy(state: Keyspace, key: string): Named[] {
  const all: Named[] = []
  if (!mayNameId(key)) return all
  let splits = 0
  for (const { index, 1: kind = '' } of key.matchAll(SPLIT)) {
    for (const queue of queuesWithPrefix(key.slice(0, index))) {
      const table = JobTable.of(state, queue)
      const id = key.slice(index + kind.length + 2)
      if (table !== null) all.push({ table, queue, id, isRecord: kind === 'job' })
    }
    splits += 1
    if (splits === SPLITS_MAX) break
  }
  return all
}

/** @returns null: the key would not exist if the job had strings */
function recordOf(state: Keyspace, { table, queue, id, isRecord }: Named): TableRecord | null {
  const record = table.find(id)
  return record !== null && (isRecord ? isKnown : isTakenIn)(state, queue, record) ? record : null
}

/** What a missing key would hold, and when it would expire. @returns null: no table answers for it */
export function idKeyIn(state: Keyspace, key: string): { text(): Text; expiry: Ms } | null {
  for (const named of namedBy(state, key)) {
    const record = recordOf(state, named)
    if (record === null) continue
    const { now } = state.shared
    const until = named.isRecord ? record.keptUntil : record.takenUntil
    return {
      text: () =>
        named.isRecord ? encodeRecord(named.queue, record) : new Text(locationText(record.first)),
      expiry: until > now ? until : now + RENEWAL_MS_MIN,
    }
  }
  return null
}

/** Frees the id, or forgets the record, that `key` names. @returns whether a table had it */
export function deleteIdKey(state: Keyspace, key: string): boolean {
  let isDeleted = false
  for (const named of namedBy(state, key)) {
    const record = recordOf(state, named)
    if (record === null) continue
    if (named.isRecord) Object.assign(record, { isGone: true, progress: '', result: '' })
    else Object.assign(record, { takenUntil: 0, isUnique: false })
    named.table.rewrite(record, state.shared.now)
    if (named.isRecord) wakeWaiters(state, named.queue, named.id)
    isDeleted = true
  }
  return isDeleted
}

/** Whether one of the words after the command's name may be such a key. */
export function mayNameIds(argv: Argv): boolean {
  for (let i = 1; i < argv.count; i += 1) if (mayNameId(argv.key(i))) return true
  return false
}

export function foreseeIdKeys(state: Keyspace, keys: readonly string[]): void {
  for (const key of keys) for (const { table, id } of namedBy(state, key)) foreseeRecord(table, id)
}
