// Adds a job whose id goes into the table: `XADD … JOB ms TABLE`.

import { NAMESAKES_LEVEL } from '../../../../base/level.ts'
import { type ApplyContext, type Forecasting, isError } from '../../../command.ts'
import { deleteKey } from '../../../keys/commands/deletion.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { array, fail, integer, ONE, type Reply, ZERO } from '../../../replies/reply.ts'
import { type EntryFields, findValue, wordAt } from '../../delivery/notes.ts'
import { foreseeCancel, storedAt } from '../../extents/forecasts.ts'
import { foreseeAlone } from '../../extents/removals.ts'
import { scopedIdOf } from '../../tenants/names.ts'
import { replaceEntry } from '../actions.ts'
import { follow } from '../following.ts'
import { JOB_FIELDS, WORKERS } from '../format.ts'
import { type FoundJob, JobQueue } from '../job-queue.ts'
import type { JobLocation } from '../job-record.ts'
import { locationReply } from '../location-text.ts'
import {
  firstLocationIn,
  type IdOptions,
  idOptionsOf,
  locationIn,
  type NewJob,
  periodsOf,
} from '../new-job.ts'
import { keyAt } from '../queue-keys.ts'
import { idKeyOf } from '../record.ts'
import { inspectRecord, isOfTwin, isTakenIn, readRecord, stringsOf } from '../records.ts'
import { foreseeRecord, storedTableOf } from './forecasts.ts'
import { JobTable } from './job-table.ts'
import { inheritedBy, withOtherKeys } from './namesakes.ts'
import { tableKeyOf } from './table-key.ts'
import { newTableRecord, type TableRecord } from './table-record.ts'

const REPLACED = integer(2)

const noTable = fail(
  'WRONGTYPE the key of the table of ids, which ends with :@jobs or :@jobs2, holds something else',
)

const NO_OPTIONS: IdOptions = { isUnique: false, replaces: false, request: null }

export class TableAdd {
  readonly #state: Keyspace
  readonly #job: NewJob
  readonly #options: IdOptions
  readonly #at: ApplyContext
  #table: JobTable | null

  constructor(state: Keyspace, job: NewJob, at: ApplyContext) {
    this.#state = state
    this.#job = job
    this.#options = job.options ?? NO_OPTIONS
    this.#at = at
    this.#table = JobTable.of(state, job.key)
  }

  /**
   * @param append adds the entry
   * @returns the job's location, and 0 if it was added, 1 if it was found, or 2 if it has replaced another
   */
  run(append: () => Reply): Reply {
    const { key, id, location } = this.#job
    const { request, replaces, isUnique } = this.#options
    if (this.#table === null && this.#state.has(tableKeyOf(key) as string)) return noTable
    const answered = request === null ? null : (this.#table?.find(request, true) ?? null)
    if (answered !== null && answered.takenUntil > this.#at.now) return found(answered.first)
    const former = this.#table?.find(id) ?? null
    const queue = replaces || isUnique ? JobQueue.open(this.#state, key, this.#at.now) : null
    if (isError(queue)) return queue
    const job = queue === null ? null : jobOf(queue, id)
    if (queue === null) {
      const duplicate = this.#duplicateOf(former, answered)
      if (duplicate !== null) return duplicate
    } else if (!replaces && job !== null && job.state !== 'done' && job.state !== 'dead') {
      const isInTable = former !== null && stringsOf(this.#state, key, id).recordKey === null
      const first = isInTable ? former.first : job
      this.#noteRequest(first, answered)
      return found(first)
    }
    const added = append()
    if (added.kind !== 'id') return added
    const first: JobLocation = { location, entryId: added.id }
    const isInLine =
      !replaces || this.#at.level < NAMESAKES_LEVEL || hasKeyOf(queue as JobQueue, first, job)
    const isReplaced = replaces && job?.location === 'later'
    if (isReplaced) replaceEntry(queue as JobQueue, job, first, this.#at)
    this.#write(first, former, isReplaced, isInLine)
    this.#noteRequest(first, answered)
    return array([locationReply(first), isReplaced ? REPLACED : ZERO])
  }

  /** The reply if the id is taken, or null. */
  #duplicateOf(former: TableRecord | null, answered: TableRecord | null): Reply | null {
    const [state, { key, id }, { now }] = [this.#state, this.#job, this.#at]
    const first = state.text(idKeyOf(key, id) as string)
    if (isError(first)) return first
    if (first !== null && !isOfTwin(state, key, id)) return array([locationIn(first), ONE])
    if (former === null || !isTakenIn(state, key, former)) return null
    // The caller relies on a period, so its repetition must add nothing after the job has ended.
    if (former.takenUntil <= now) {
      former.takenUntil = periodsOf(this.#job, this.#at).takenUntil
      this.#table?.rewrite(former, now)
    }
    this.#noteRequest(former.first, answered)
    return found(former.first)
  }

  #write(
    first: JobLocation,
    former: TableRecord | null,
    isReplaced: boolean,
    isInLine: boolean,
  ): void {
    const [state, { key, id }, { now }] = [this.#state, this.#job, this.#at]
    const { isUnique, replaces } = this.#options
    const { rememberMs, readyAt, takenUntil } = periodsOf(this.#job, this.#at)
    const record = newTableRecord(id, first, rememberMs, now)
    const { idKey, recordKey } = stringsOf(state, key, id)
    // An earlier add without the option keeps its period, for the same reason as in `#duplicateOf`.
    let earlier = Math.max(former?.takenUntil ?? 0, idKey === null ? 0 : state.expiry(idKey))
    // The default period counts from the due time, which a replaced job no longer has.
    if (isReplaced) earlier = Math.min(earlier, now + (readRecord(state, key, id)?.rememberMs ?? 0))
    // A plain add must not take the id of a delayed job, which a later `replace` would then miss.
    record.isUnique = isUnique || replaces
    record.replaces = replaces
    record.takenUntil = Math.max(isUnique ? 0 : takenUntil, earlier > now ? earlier : 0)
    record.keptUntil = readyAt + rememberMs
    if (this.#at.level >= NAMESAKES_LEVEL) {
      const named = recordKey !== null ? readRecord(state, key, id) : former?.isGone ? null : former
      record.namesakes = inheritedBy(state, key, record, former, isReplaced ? null : named)
      if (!isInLine) record.namesakes = withOtherKeys(record.namesakes)
    }
    for (const own of [idKey, recordKey]) if (own !== null) deleteKey(state, own)
    this.#append(record, former)
  }

  #noteRequest(first: JobLocation, former: TableRecord | null): void {
    const { request } = this.#options
    if (request === null) return
    const { rememberMs } = periodsOf(this.#job, this.#at)
    const { location, entryId } = first
    this.#append(
      newTableRecord(request, { location, entryId }, rememberMs, this.#at.now, true),
      former,
    )
  }

  #append(record: TableRecord, former: TableRecord | null): void {
    const at = this.#at
    const key = tableKeyOf(this.#job.key) as string
    this.#table ??= JobTable.create(this.#state, key, at, at.now + record.rememberMs)
    this.#table.append(record, former, at.now)
  }
}

function jobOf(queue: JobQueue, id: string): FoundJob | null {
  const job = queue.find(id)
  const location = job === null ? locateByIdKey(queue.state, queue.key, id) : null
  const named = location === null ? null : queue.find(location)
  return named?.id === id ? named : job
}

/** Whether the job that was just `added` has the ordering key of `job`. */
function hasKeyOf(queue: JobQueue, added: JobLocation, job: FoundJob | null): boolean {
  const entry = job?.fields && queue.streamAt(added.location)?.get(added.entryId)
  return !!job?.fields && !!entry && orderOf(entry) === orderOf(job.fields)
}

function orderOf(entry: EntryFields): string | null {
  const at = findValue(entry, JOB_FIELDS.order)
  return at < 0 ? null : wordAt(entry, at)
}

/** A producer of 0.3 writes no record, so only its id key leads to the job. */
function locateByIdKey(state: Keyspace, queue: string, id: string): JobLocation | null {
  const first = firstLocationIn(state.inspect(idKeyOf(queue, id) ?? ''))
  const current = first === null ? null : follow(state, queue, first)
  return isError(current) ? null : current
}

function found(first: JobLocation): Reply {
  return array([locationReply(first), ONE])
}

/** Asks for what the adds of these entries will read: records, and with options the entries that those name. */
export function foreseeAdds(
  state: Keyspace,
  queue: string,
  entries: Iterable<EntryFields>,
  at: Forecasting,
): void {
  const table = storedTableOf(state, queue)
  const decided: [string, IdOptions][] = []
  for (const fields of entries) {
    const id = scopedIdOf(fields)
    const options = idOptionsOf(fields)
    if (isError(options)) continue
    if (table !== null) foreseeRecord(table, id)
    if (table !== null && options?.request) foreseeRecord(table, options.request)
    if (options?.isUnique || options?.replaces) decided.push([id, options])
  }
  for (const [id, { replaces }] of decided) {
    const record = inspectRecord(state, queue, id) ?? locateByIdKey(state, queue, id)
    if (record === null || record.location === 'done') continue
    const value = state.inspect(queue)
    const group = value?.type === 'stream' ? value.groups.get(WORKERS) : undefined
    const key = keyAt(queue, group ?? null, record.location) ?? ''
    const stream = storedAt(state, key)
    if (replaces && record.location === 'later') foreseeCancel(state, key, record.entryId, at)
    else if (stream !== null) foreseeAlone(stream.runs, record.entryId)
  }
}
