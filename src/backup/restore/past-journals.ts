// Finds the journals that travel with a queue's delayed jobs, dead letters and backlogs
// (machine/load/carried-journals.ts).

import type { KeyRecord } from '../../machine/keys/key-record.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { Value } from '../../machine/keys/value.ts'
import { targetKeysOf } from '../../machine/stream/delivery/companions.ts'
import { readNotes } from '../../machine/stream/delivery/notes.ts'
import { inspectStreamAt } from '../../machine/stream/jobs/queue-keys.ts'
import { queueStateOf } from '../../machine/stream/jobs/queue-state.ts'
import { cellsKeyOf, queueOfTable } from '../../machine/stream/jobs/table/table-key.ts'
import { journalsOf } from '../../machine/stream/journal/journal.ts'
import { backlogPlaceOf, Journals, type Place } from '../../machine/stream/journal/journals.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { MIN_ID } from '../../machine/stream/stream-id.ts'
import { backlogNameOf } from '../../machine/stream/tenants/names.ts'
import { isTable } from './past-tables.ts'

/** Whether it is a queue with journals or unsent letters. */
export function hasJournals(value: Value): boolean {
  return (
    value instanceof Stream && Boolean(value.queue?.journals?.size || value.queue?.letters?.size)
  )
}

export function isCellTable({ key, value }: KeyRecord): boolean {
  const queue = isTable(value) ? queueOfTable(key) : null
  return queue !== null && cellsKeyOf(queue) === key
}

/** The rows of `all` whose jobs are in `stream`, which is that of `place`; undefined: there are none. */
export function rowsIn(all: Journals, place: Place, stream: Stream): Journals | undefined {
  const own = new Journals()
  for (const row of all.movedTo(place)) {
    const at = all.whereIs(row)
    if (stream.has(at.entryId)) own.add(row, at)
  }
  return own.size > 0 ? own : undefined
}

/** The rows of the journals whose jobs are in this key; undefined: there are none. */
export function carriedBy(keyspace: Keyspace, { key, value }: KeyRecord): Journals | undefined {
  if (!(value instanceof Stream) || value.length === 0 || isTable(value) || hasJournals(value))
    return undefined
  const backlog = backlogNameOf(key)
  // A group may send its dead letters to any key, so only they tell their queue.
  const last = value.get(value.topId())
  const named = (last && readNotes(last)?.notes.get('@key')) ?? []
  const queues = backlog ? [backlog.queue] : targetKeysOf(key).concat(named)
  for (const queue of queues) {
    const all = journalsOf(keyspace, queue)
    if (all === null) continue
    const stream = (['later', 'dead'] as const).find(
      location => inspectStreamAt(keyspace, queue, location) === value,
    )
    const place = backlog ? backlogPlaceOf(backlog.tenant) : stream && { stream, entryId: MIN_ID }
    const rows = place && rowsIn(all, place, value)
    if (rows !== undefined) return rows
  }
  return undefined
}

/** The value as it is sent. The replay may go on, so its own stream must not change. */
export function withJournals(value: Value, journals: Journals | undefined): Value {
  if (journals === undefined) return value
  const copy = (value as Stream).copy()
  queueStateOf(copy).journals = journals
  return copy
}
