// Keeps a lost job out of a restore if a producer has added its id again since the restore point.
//
// Without the loss, that add would have been a duplicate or a replacement. The live table of ids tells of such adds.

import type { Database } from '../../base/database.ts'
import { TABLE_LEVEL } from '../../base/level.ts'
import { counted, spellKey } from '../../base/readable.ts'
import type { Ms } from '../../base/types.ts'
import { ReplyError } from '../../client/errors.ts'
import { ask, LoadError } from '../../load/target.ts'
import {
  type EntryFields,
  findValue,
  numberOf,
  readNotes,
} from '../../machine/stream/delivery/notes.ts'
import { TIME_MAX } from '../../machine/stream/delivery/recurrence.ts'
import { JOB_FIELDS, REMEMBER_DEFAULT_MS } from '../../machine/stream/jobs/format.ts'
import { holdsLocation } from '../../machine/stream/jobs/new-job.ts'
import { hasPassed } from '../../machine/stream/jobs/queue-keys.ts'
import { decodeRecord, idKeyOf, recordKeyOf } from '../../machine/stream/jobs/record.ts'
import { isUniqueOrReplaces } from '../../machine/stream/jobs/superseding.ts'
import { tableKeyOf } from '../../machine/stream/jobs/table/table-key.ts'
import {
  isFinished,
  recordOfEntry,
  type TableRecord,
} from '../../machine/stream/jobs/table/table-record.ts'
import { inQueue } from '../../machine/stream/journal/journals.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { MIN_ID, type StreamId } from '../../machine/stream/stream-id.ts'
import { backlogIdOf, scopedIdOf, splitId } from '../../machine/stream/tenants/names.ts'
import { inOrder } from '../store/in-order.ts'
import type { Placed, Target } from './placed.ts'
import { QUESTIONS_AT_ONCE } from './placement.ts'

const PAGE_RECORDS = 128
/** The most new ids that a restore holds in memory, for all queues together. */
const IDS_MAX = 2_000_000

/** The add that has taken an id last. */
type NewAdd = Pick<TableRecord, 'addedAt' | 'rememberMs' | 'isUnique' | 'replaces'> & {
  readonly hasEnded: boolean
}
type LostJob = { readonly entryId: StreamId; readonly id: string; readonly add: NewAdd }

const bytesOf = (text: string): Buffer => Buffer.from(text, 'latin1')

export class AddedAgain {
  readonly #target: Target
  readonly #time: Ms
  readonly #flush: () => Promise<unknown>
  /** The new adds of each queue, by its database and name. */
  readonly #adds = new Map<string, Map<string, NewAdd>>()
  /** How many jobs each queue has not got back. */
  readonly #leftOut = new Map<string, number>()
  #idsLeft = IDS_MAX
  #hasNewTables = false

  /** @param time of the restore point @param flush waits until the target has all keys that were sent */
  constructor(target: Target, time: Ms, flush: () => Promise<unknown>) {
    this.#target = target
    this.#time = time
    this.#flush = flush
  }

  /** To be called for each key that is sent. @returns `key`, or a copy of it without the jobs that were added again */
  async without(key: Placed): Promise<Placed> {
    const { database, record } = key
    const stream = record.value
    if (!(stream instanceof Stream) || this.#target.level < TABLE_LEVEL) return key
    this.#hasNewTables ||= stream.jobIndex !== null
    const queue = queueOfJobsIn(key, stream)
    const adds = queue === null ? null : await this.#addsTo(database, queue)
    if (queue === null || !adds?.size) return key
    const copy = stream.copy()
    const confirm = async ({ entryId, id, add }: LostJob): Promise<void> => {
      // The newer job may have been lost too, if its table has outlasted the queue's stream.
      if (!add.hasEnded && !(await this.#exists(database, queue, id))) return
      drop(copy, entryId)
      this.#leftOut.set(queue, (this.#leftOut.get(queue) ?? 0) + 1)
    }
    const lost = namesakesIn(stream, queue === key.name, adds)
    for await (const _ of inOrder(lost, QUESTIONS_AT_ONCE, confirm));
    return { ...key, record: { ...record, value: copy } }
  }

  /** Whether `key` is a string of a lost job's id, which would hide the record of a new job in the table. */
  async hidesNewJob({ database, name, parent, record }: Placed): Promise<boolean> {
    if (parent === null || record.value.type !== 'string' || this.#target.level < TABLE_LEVEL)
      return false
    const isId = holdsLocation(record.value)
    const prefix = isId ? idKeyOf(parent, '') : recordKeyOf(parent, '')
    if (prefix === null || !name.startsWith(prefix) || tableKeyOf(parent) === null) return false
    if (!isId && decodeRecord(parent, record.value) === null) return false
    return (await this.#addsTo(database, parent)).has(name.slice(prefix.length))
  }

  warnings(): string[] {
    const all = Array.from(
      this.#leftOut,
      ([queue, count]) =>
        `${spellKey(bytesOf(queue))}: left out ${counted(count, 'lost job')} whose id was added again after the restore point`,
    )
    if (this.#idsLeft <= 0)
      all.push(
        `over ${IDS_MAX} ids were added after the restore point, so a lost job with one of them may run twice`,
      )
    return all
  }

  async #addsTo(database: Database, queue: string): Promise<Map<string, NewAdd>> {
    const known = this.#adds.get(`${database} ${queue}`)
    if (known !== undefined) return known
    // Once the old ids have arrived, further adds are duplicates.
    if (this.#hasNewTables) await this.#flush()
    this.#hasNewTables = false
    const adds = new Map<string, NewAdd>()
    for await (const record of this.#newRecords(database, queue)) {
      const { id, addedAt, rememberMs, isUnique, replaces } = record
      if (record.isRequest || addedAt < this.#time || adds.has(id)) continue
      adds.set(id, { addedAt, rememberMs, isUnique, replaces, hasEnded: isFinished(record) })
      this.#idsLeft -= 1
    }
    this.#adds.set(`${database} ${queue}`, adds)
    return adds
  }

  /** The records that the live table has got since the restore point, newest first. */
  async *#newRecords(database: Database, queue: string): AsyncGenerator<TableRecord> {
    const executor = await this.#target.database(database)
    const key = bytesOf(tableKeyOf(queue) as string)
    for (let end = '+'; this.#idsLeft > 0;) {
      const words = ['XREVRANGE', key, end, '-', 'COUNT', PAGE_RECORDS]
      const page = (await ask(executor, words, key, 'bytes').catch(orNothing)) as
        | [Buffer, Buffer[]][]
        | null
      for (const [id, fields] of page ?? []) {
        const record = recordIn(fields)
        if (record === null || record.writtenAt < this.#time) return
        yield record
        end = `(${id}`
      }
      if (page?.length !== PAGE_RECORDS) return
    }
  }

  async #exists(database: Database, queue: string, scoped: string): Promise<boolean> {
    const { tenant, id } = splitId(scoped)
    const key = bytesOf(queue)
    const words = ['XJOB', 'GET', key, 'ID', bytesOf(id)]
    if (tenant !== '') words.push('TENANT', bytesOf(tenant))
    return (await ask(await this.#target.database(database), words, key).catch(orNothing)) !== null
  }
}

/** What the target refuses to tell keeps no job out. */
function orNothing(error: unknown): null {
  if (error instanceof LoadError && error.cause instanceof ReplyError) return null
  throw error
}

/** @returns null: they are not the fields of a record */
function recordIn(fields: readonly Buffer[]): TableRecord | null {
  if (fields.length !== 4 || String(fields[2]) !== 'record') return null
  let end = 0
  const bounds = fields.flatMap(({ length }) => {
    end += length
    return [end - length, end]
  })
  return recordOfEntry(MIN_ID, { bytes: Buffer.concat(fields), bounds })
}

/** The queue whose waiting or delayed jobs are in `stream`; null: it has none, or only dead ones. */
function queueOfJobsIn({ name, backlog }: Placed, stream: Stream): string | null {
  const last = stream.length === 0 || stream.jobIndex !== null ? null : stream.get(stream.topId())
  if (last === null || findValue(last, JOB_FIELDS.data) < 0) return null
  const notes = readNotes(last)?.notes
  if (notes?.has('@group')) return null
  const queue = backlog?.queue ?? notes?.get('@key') ?? name
  return tableKeyOf(queue) === null ? null : queue
}

/** The unfinished jobs of `stream` that still had their ids at the time of a new add. */
function namesakesIn(
  stream: Stream,
  isQueue: boolean,
  adds: ReadonlyMap<string, NewAdd>,
): LostJob[] {
  const lost: LostJob[] = []
  const groups = Array.from(stream.groups, ([name]) => name)
  stream.after(MIN_ID, cursor => {
    const entryId = { ms: cursor.ms, seq: cursor.seq }
    const entry: EntryFields = { bytes: cursor.bytes, bounds: cursor.bounds() }
    const id = scopedIdOf(entry)
    const add = adds.get(id)
    const enteredAt = Number((backlogIdOf(entry) ?? entryId).ms)
    if (add === undefined || add.addedAt <= enteredAt) return true
    if (groups.length > 0 && groups.every(name => hasPassed(stream, entryId, name))) return true
    // `unique` would have added the new job all the same, and the additional groups must get both.
    const isUnique = add.isUnique || isUniqueOrReplaces(entry)
    const replaces = add.replaces || findValue(entry, JOB_FIELDS.replace) >= 0
    if (isUnique && !replaces && hasPassed(stream, entryId)) return true
    // The default period counts from the due time. That of the lost job is taken to be as long as the new one.
    const notes = isQueue || add.rememberMs !== REMEMBER_DEFAULT_MS ? null : readNotes(entry)?.notes
    const from = (notes && numberOf(notes, '@at', TIME_MAX)) ?? enteredAt
    const hasBegun = isQueue && stream.queue?.journals?.has(inQueue(entryId)) === true
    if (isUnique || hasBegun || add.addedAt < from + add.rememberMs) lost.push({ entryId, id, add })
    return true
  })
  return lost
}

function drop(stream: Stream, entryId: StreamId): void {
  for (const [name] of stream.groups) stream.groups.get(name)?.settle(entryId)
  stream.delivery?.ends.remove(entryId)
  const row = stream.queue?.journals?.at(inQueue(entryId))
  if (row) stream.queue?.journals?.end(row)
  stream.delete(entryId)
}
