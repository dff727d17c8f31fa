// The life of a job. Whatever moves or ends a job tells `moveJob`, which updates the job's record and journal, the
// queue's trail and its counts in the same log entry, and writes to its parent. A record changes only if it names the
// very entry, since a later job may have its `id`.
//
//   From      Event               To                   New entry
//   nothing   add                 waiting or delayed   in the queue, in a backlog, or in `{q}:later`
//   delayed   arrival             waiting              in the queue
//   delayed   backlog             waiting              in its tenant's backlog
//   waiting   refill              waiting              in the queue
//   waiting   return              waiting              in its tenant's backlog, behind the jobs of a restore
//   waiting   (delivery)          running
//   running   progress, renewal   running
//   pending   pause               waiting or delayed
//   pending   ack, acks           done
//   pending   death               dead                 in the group's dead letters
//   dead      retry               waiting              in the queue
//   delayed   replacement         nothing              that of the new job, which takes over its signals
//   any       deletion, removal   nothing
//
// A pending job is running, or waits for its next attempt. A pause follows a failure, a release, or a retry that ends a
// backoff, and it parks a job. A delivery changes only the pending row, so it needs no event. The deletion of a job's
// entry comes before the removal of its `id`.
//
// Nothing here asserts the state before an event, because XCLAIM and XGROUP SETID let clients produce any sequence.
// Trims, XDEL and DEL are no events: the job is then unknown, and its `id` stays taken.
// An add that uses the table writes its record itself (table/adding.ts).

import { idIn } from '../../../base/id-series.ts'
import {
  FAILURES_LEVEL,
  FENCE_LEVEL,
  JOB_KEYS_LEVEL,
  JOBS_LEVEL,
  KEPT_RESULTS_LEVEL,
  SHARED_QUEUES_LEVEL,
} from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type BlockSlice, boundsIn } from '../block.ts'
import { attemptOf, type DeliveryAttempt } from '../delivery/attempts.ts'
import { type EntryFields, findValue } from '../delivery/notes.ts'
import { Renewals } from '../delivery/renewals.ts'
import type { DeliveryStep } from '../delivery/step.ts'
import type { Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { isBehind } from '../journal/cell-table.ts'
import type { ChildOutcome } from '../journal/format.ts'
import { endJournal, moveJournal, tellParent, unpark } from '../journal/job-events.ts'
import { withoutResult } from '../journal/letters.ts'
import { addSkips } from '../lineage.ts'
import { compareIds, equalIds, MIN_ID, type StreamId } from '../stream-id.ts'
import { tenantsOf } from '../tenants/configuring.ts'
import { anonymousId, isAnonymous, scopedIdOf } from '../tenants/names.ts'
import { backlogLocationOf } from '../tenants/tenant-name.ts'
import { JOB_FIELDS, jobIdOf, WORKERS } from './format.ts'
import type { JobLocation, JobRecord } from './job-record.ts'
import { doneJobBytes } from './latest-done.ts'
import { locationText } from './location-text.ts'
import { noteDeathInGroup, noteUnnamedEnd, noteUnnamedMove } from './namesake-events.ts'
import { writeRecord } from './queue-keys.ts'
import { queueStateOf } from './queue-state.ts'
import { decodeRecord, newRecord, recordKeyOf } from './record.ts'
import {
  forgetInTable,
  hasEntry,
  mayHaveStrings,
  recordIdOf,
  stringsOf,
  wakeWaiters,
} from './records.ts'
import { skipsOfRetries } from './replay.ts'
import { AlikeRecords } from './table/alike-records.ts'
import { JobTable, LOOK_MS } from './table/job-table.ts'
import { newTableRecord, type TableRecord } from './table/table-record.ts'
import { Trail } from './trail.ts'

/** Latin1 text. `error` says why there is no result. */
export type JobResult = Pick<JobRecord, 'result' | 'error'>

/** The entry `entryId` of the queue, which is pending in `group`. */
type Pending = { readonly group: Group; readonly entryId: StreamId }
/** `entry` has left a companion stream, where its ID was `from`, and is now the entry `entryId` of the queue. */
type Moved = { readonly entry: EntryFields; readonly from: StreamId; readonly entryId: StreamId }

/** The entry is under the cursor of the group, and is settled next. */
type Ack = Pending & {
  readonly kind: 'ack'
  /** Null: it was deleted. */
  readonly entry: EntryFields | null
  readonly worker: string
  /** Null: the ack has no result. */
  readonly sent: JobResult | null
}
/** The acks of `count` jobs that were delivered together, from the one under the cursor on. None has a result. */
type Acks = Pending & {
  readonly kind: 'acks'
  readonly count: number
  /** The acknowledged entries that have the field `id`. */
  readonly withIds: readonly BlockSlice[]
  readonly worker: string
}
/** The entry is under the cursor of the group, and its lease is about to begin again at `time`. */
type Renewal = Pending & { readonly kind: 'renewal'; readonly time: Ms }
type Death = Pending & {
  readonly kind: 'death'
  readonly entry: EntryFields
  readonly letterId: StreamId
  readonly attempt: DeliveryAttempt
}
type Retry = Moved & {
  readonly kind: 'retry'
  readonly groupName: string
  /** The entry that the dead letter names as its origin, if any. */
  readonly diedAs: StreamId | null
}
type Add = {
  readonly kind: 'add'
  readonly id: string
  readonly to: JobLocation
  readonly rememberMs: Ms
  readonly readyAt: Ms
}

/** What happens to an entry of a stream. It is all that `delivery/` tells of jobs. */
type EntryEvent =
  | (Moved & { readonly kind: 'arrival'; readonly recurs: boolean })
  /** For `backlog` and `return`, `entryId` is in the backlog. For `refill`, `from` is. */
  | (Moved & { readonly kind: 'backlog' | 'refill' | 'return'; readonly tenant: string })
  | (Pending & { readonly kind: 'progress'; readonly progress: string })
  | Renewal
  | (Pending & { readonly kind: 'pause'; readonly until: Ms })
  | Ack
  | Acks
  | Death
  | Retry
  | { readonly kind: 'deletion'; readonly job: JobLocation; readonly entry: EntryFields }
  /** Comes before the deletion of `job`. */
  | { readonly kind: 'replacement'; readonly job: JobLocation; readonly by: JobLocation }
  /** Follows the retries of one command, if the group's replay has yet to reach an entry that died. */
  | { readonly kind: 'retries-in-replay'; readonly groupName: string; readonly group: Group }

/** What happens to an `id`. The stream of its queue may not exist. */
type IdEvent = Add | { readonly kind: 'removal'; readonly id: string }

type OnQueue = Pick<DeliveryStep, 'state' | 'key' | 'at'>
type OnStream = Pick<DeliveryStep, 'stream' | 'at'>

const NO_RESULT: JobResult = { result: '', error: '' }
const NOT_SENT: JobResult = { result: '', error: 'its worker has sent none' }
const NO_MEMORY: JobResult = { result: '', error: 'memory was full' }
const REMOVED: ChildOutcome = { state: 'removed', text: 'it was removed' }

const ANONYMOUS_MS: Ms = 1

/** A slow job counts half after some 700 faster ones. */
const SLOW_JOB_DECAY = 0.999

/** Whether the entries of `group` are jobs. Only such a group has acks to tell. */
export function hasJobs({ stream, at }: OnStream, group: Group): boolean {
  return at.level >= JOBS_LEVEL && group.management !== null && stream.groups.is(WORKERS, group)
}

export function moveJob(step: DeliveryStep, event: EntryEvent): void
export function moveJob(queue: OnQueue, event: IdEvent): void
export function moveJob(stream: OnStream, event: Renewal): void
export function moveJob(scope: OnQueue | OnStream, event: EntryEvent | IdEvent): void {
  const step = scope as DeliveryStep
  switch (event.kind) {
    case 'add':
      add(step, event)
      break
    case 'arrival':
      enterQueue(step, 'later', event, event.recurs)
      break
    case 'backlog':
      passBacklog(step, event, 'later', backlogLocationOf(event.tenant))
      break
    case 'refill':
      passBacklog(step, event, backlogLocationOf(event.tenant), 'queue')
      break
    case 'return':
      passBacklog(step, event, 'queue', backlogLocationOf(event.tenant))
      break
    case 'progress':
      storeProgress(step, event, event.progress, step.at.now)
      break
    case 'renewal':
      renew(step, event)
      break
    case 'pause':
      storeProgress(step, event, '', event.until)
      if (step.stream.queue?.journals && hasJobs(step, event.group)) unpark(step, event.entryId)
      break
    case 'ack':
      finish(step, event)
      break
    case 'acks':
      finishAll(step, event)
      break
    case 'death':
      die(step, event)
      break
    case 'retry':
      retry(step, event)
      break
    case 'replacement':
      moveJournal(step, event.job, event.by)
      break
    case 'deletion':
      endJournal(step, event.job, true)
      tellParent(step, event.entry, () => REMOVED)
      break
    case 'retries-in-replay': {
      const { groupName, group } = event
      addSkips(step.stream, groupName, group.lastId, skipsOfRetries(step, groupName, group))
      break
    }
    case 'removal':
      forget(step, event.id)
  }
}

/** What a child that is done tells its parent. A plain XACK sends no result, and then none is missing. */
export function outcomeOfDone({ result, error }: JobResult): ChildOutcome {
  return error === '' || error === NOT_SENT.error
    ? { state: 'done', text: result }
    : withoutResult(error)
}

/** Whether a later `replace` has missed the delayed job `entry`, because a restore had yet to bring it back. */
export function isReplaced(
  state: Keyspace,
  queue: string,
  entry: EntryFields,
  entryId: StreamId,
): boolean {
  if (findValue(entry, JOB_FIELDS.replace) < 0) return false
  const record = JobTable.of(state, queue)?.find(scopedIdOf(entry), false, true)
  if (record?.replaces !== true || record.addedAt <= entryId.ms) return false
  // A restore may have given the job itself another entry than its record names.
  if (record.location !== 'later') return true
  return !equalIds(record.entryId, entryId) && hasEntry(state, queue, record)
}

function add({ state, key, at }: OnQueue, { id, to, rememberMs, readyAt }: Add): void {
  const recordKey = recordKeyOf(key, id) as string
  // Programs were free to use this name before there were records. Their key stays, and the job gets none.
  const before = state.peek(recordKey)
  if (before === null || decodeRecord(key, before) !== null)
    writeRecord(state, key, recordKey, newRecord(to, rememberMs, at.now), readyAt)
}

function enterQueue(
  step: DeliveryStep,
  location: 'later' | 'dead',
  moved: Moved,
  recurs = false,
): void {
  const { entry, from, entryId } = moved
  // A schedule keeps its entry, and what arrives is a copy.
  if (!recurs) trailFor(step, entry)?.noteArrival(location, from, entryId, step.stream.firstId())
  if (!recurs) moveJournal(step, { location, entryId: from }, { location: 'queue', entryId })
  if (step.at.level < JOBS_LEVEL) return
  const to = { location: 'queue', entryId } as const
  const record = update(step, entry, { location, entryId: from }, record =>
    Object.assign(record, newRecord(to, record.rememberMs, record.addedAt)),
  )
  if (record === null) noteUnnamedMove(step, entry, to)
}

/** No trail covers backlogs, so a job without an `id` gets a record, which lasts as long as the job. */
function passBacklog(
  step: DeliveryStep,
  { entry, from, entryId }: Moved,
  source: JobLocation['location'],
  location: JobLocation['location'],
): void {
  const { state, key, stream, at } = step
  const [id, first] = [scopedIdOf(entry), { location: source, entryId: from }]
  moveJournal(step, first, { location, entryId })
  if (id === anonymousId(locationText(first))) {
    const record = newTableRecord(id, { location, entryId }, ANONYMOUS_MS, at.now)
    Object.assign(record, { takenUntil: 0, addedAt: Math.min(Number(from.ms), at.now) })
    JobTable.open(state, key, at, at.now + LOOK_MS)?.appendNew(record, at.now)
    return
  }
  if (id !== '' && !isAnonymous(id)) tenantsOf(stream).hasMovedIds = true
  const to = { location, entryId }
  if (update(step, entry, first, record => Object.assign(record, to)) === null)
    noteUnnamedMove(step, entry, to)
}

/** @param from when the record's time to live begins */
function storeProgress(step: DeliveryStep, job: Pending, progress: string, from: Ms): void {
  const { group, entryId } = job
  const entry = hasJobs(step, group) ? step.stream.get(entryId) : null
  const change = (record: JobRecord): void => {
    if (spares(step, progress.length - record.progress.length)) record.progress = progress
  }
  if (entry === null) return
  const named = { location: 'queue', entryId } as const
  // A string needs its new expiry in any case, but a record in the table lasts as long as its job.
  // There any progress takes new memory, however short it is.
  const fits = progress === '' || step.state.shared.growth.spares(progress.length)
  const isNews = (record: JobRecord): boolean => fits && record.progress !== progress
  update(step, entry, named, change, { ...recordsOf(step), from, isNews })
}

function renew(step: OnStream, { group, entryId, time }: Renewal): void {
  const { management } = group
  if (hasJobs(step, group)) queueStateOf(step.stream).renewals.note(group, entryId, time)
  else if (management !== null && step.at.level >= FAILURES_LEVEL) {
    management.renewals ??= new Renewals()
    management.renewals.note(group, entryId, time)
  }
}

function finish(step: DeliveryStep, ack: Ack): void {
  noteDuration(step, ack, 1)
  // The record of a job without an `id` has no outcome to tell, and the sweep finds that its job is gone.
  if (ack.entry !== null && jobIdOf(ack.entry) !== '') {
    const isReplay = wasDone(step, ack.entry, ack.entryId)
    noteDone(step, ack, ack.entry, recordsOf(step))
    if (!isReplay) tellParent(step, ack.entry, () => outcomeOfDone(ack.sent ?? NOT_SENT))
  }
  endJournal(step, { location: 'queue', entryId: ack.entryId }, false)
  queueStateOf(step.stream).noteDone(ack.entryId)
}

function finishAll(step: DeliveryStep, acks: Acks): void {
  const { group, count, withIds, worker } = acks
  noteDuration(step, acks, count)
  queueStateOf(step.stream).countDone(count)
  if (withIds.length === 0) return
  const { table } = recordsOf(step)
  const records = { table, hasStrings: !table || mayHaveStrings(step.state, table, step.key) }
  const startedAt = queueStateOf(step.stream).renewals.startedAt(group, acks.entryId)
  for (const slice of withIds) {
    const { bytes } = slice
    const entries = boundsIn(slice)
    const alike = table && alikeIn(table, slice, entries)
    const hasRoom = step.state.shared.growth.spares(bytesToFinish(slice, worker))
    for (let i = 0; i < entries.length; i += 1) {
      const ack = { group, entryId: idIn(slice, i), worker, sent: null }
      const done = noteDone(
        step,
        ack,
        { bytes, bounds: entries[i] as number[] },
        records,
        startedAt,
      )
      if (alike && done && hasRoom) i += finishAlike(step, alike, done, i, records.hasStrings)
    }
  }
}

function alikeIn(table: JobTable, { bytes }: BlockSlice, entries: number[][]): AlikeRecords {
  const alike = new AlikeRecords(table, bytes)
  const at = findValue({ bytes, bounds: entries[0] as number[] }, JOB_FIELDS.id)
  for (const bounds of entries) alike.noteId(bounds[at] as number, bounds[at + 1] as number)
  return alike
}

/** More than `noteDone` reserves for all jobs of `slice`. */
function bytesToFinish({ count, from, to }: BlockSlice, worker: string): number {
  return to - from + count * doneJobBytes(worker + NOT_SENT.error)
}

/** Does for the jobs after number `i` what `noteDone` has done for that one. @returns for how many */
function finishAlike(
  step: DeliveryStep,
  alike: AlikeRecords,
  done: TableRecord,
  i: number,
  hasStrings: boolean,
): number {
  const { state, key } = step
  const { endedAt, entryId, worker, error } = done
  const inTable = (id: string): boolean => state.recordOf(recordKeyOf(key, id) ?? '') === null
  const count = alike.replaceAfter(done, i, hasStrings ? inTable : null)
  spares(step, count * (worker.length + error.length))
  for (let k = 1; k <= count; k += 1) {
    const id = alike.idAt(i + k)
    noteLatest(step, id, endedAt, { ms: entryId.ms, seq: (entryId.seq as number) + k })
    wakeWaiters(state, key, id)
  }
  return count
}

/** @param startedAt absent: the job is under the cursor of its group */
function noteDone(
  step: DeliveryStep,
  { group, entryId, worker, sent }: Pick<Ack, 'group' | 'entryId' | 'worker' | 'sent'>,
  entry: EntryFields,
  records: Records,
  startedAt?: Ms,
): TableRecord | null {
  // XACK has checked that its results have room (result-room.ts).
  const hasRoom = sent !== null && step.at.level >= KEPT_RESULTS_LEVEL
  const change = (record: JobRecord, id: string): void => {
    const discards = findValue(entry, JOB_FIELDS.keepResult) < 0
    const wanted = discards ? NO_RESULT : (sent ?? NOT_SENT)
    record.discardsResult = discards && step.at.level >= JOB_KEYS_LEVEL
    if (hasRoom) step.state.shared.growth.take(wanted.result.length)
    const { result, error } = hasRoom || spares(step, wanted.result.length) ? wanted : NO_MEMORY
    noteEnd(step, group, record, attemptOf(worker, step.at.now, error), startedAt)
    record.location = 'done'
    record.result = result
    if (step.at.level >= SHARED_QUEUES_LEVEL) noteLatest(step, id, record.endedAt, entryId)
  }
  const reached =
    !hasRoom && isBehind(step.state, records.table) ? { ...records, table: null } : records
  const named = update(step, entry, { location: 'queue', entryId }, change, reached)
  if (named === null && reached.table !== null && step.stream.trail?.replays.groups.has(WORKERS))
    noteUnnamedEnd(step, entry, entryId, null)
  return named
}

function noteLatest(step: DeliveryStep, id: string, endedAt: Ms, entryId: StreamId): void {
  const { latestDone } = queueStateOf(step.stream)
  const mayGrow = !latestDone.isFull && spares(step, doneJobBytes(id))
  latestDone.add(id, endedAt, entryId, mayGrow)
}

/** Whether this run is the replay of a job whose record says that it is done. Only JOB_KEYS_LEVEL notes replays. */
function wasDone(
  { state, key, stream }: DeliveryStep,
  entry: EntryFields,
  entryId: StreamId,
): boolean {
  if (stream.trail?.replays.groups.has(WORKERS) !== true) return false
  const id = recordIdOf(state, key, entry)
  const string = id === '' ? null : decodeRecord(key, state.peek(recordKeyOf(key, id) ?? ''))
  const record = id === '' ? null : (string ?? JobTable.of(state, key)?.find(id, false, true))
  return names(record ?? null, { location: 'done', entryId })
}

function die(step: DeliveryStep, { group, entryId, entry, letterId, attempt }: Death): void {
  if (!hasJobs(step, group)) noteDeathInGroup(step, entry, entryId, letterId)
  if (!hasJobs(step, group) || !group.pending.seek(entryId)) return
  trailFor(step, entry)?.noteDeath(entryId, letterId)
  const isReplay = wasDone(step, entry, entryId)
  const named = update(step, entry, { location: isReplay ? 'done' : 'queue', entryId }, record => {
    noteEnd(step, group, record, attempt)
    record.discardsResult = false
    record.location = 'dead'
    record.entryId = letterId
  })
  if (named === null) noteUnnamedEnd(step, entry, entryId, letterId)
  moveJournal(step, { location: 'queue', entryId }, { location: 'dead', entryId: letterId })
  if (!isReplay) tellParent(step, entry, () => ({ state: 'dead', text: attempt.reason }))
}

function retry(step: DeliveryStep, event: Retry): void {
  const { stream } = step
  const { groupName, entry, entryId, diedAs } = event
  if (groupName === WORKERS) enterQueue(step, 'dead', event)
  stream.trail?.dropRetriesBefore(stream.firstId())
  if (diedAs !== null && mayKeep(step, diedAs, entryId))
    trailFor(step, entry)?.retries.add({ entryId, earlier: diedAs })
}

/** Whether the queue may still have the entry `diedAs`, whose retry is `entryId`, or another retry of it. */
function mayKeep({ stream, at }: OnStream, diedAs: StreamId, entryId: StreamId): boolean {
  const { lineage, delivery, groups } = stream
  // If the stream was made anew with IDs of a client's choice, another job may have the ID in an old letter.
  const hasUniqueIds = lineage.isTimed || equalIds(lineage.origin, MIN_ID)
  const keepsNone = delivery?.retention.maxLength === 0 && groups.size === 1
  if (at.level < FENCE_LEVEL || !hasUniqueIds || keepsNone) return false
  if (compareIds(diedAs, stream.trail?.reusedUpTo ?? MIN_ID) <= 0) return false
  const mayHaveAny = stream.trail?.mayHaveTwins || compareIds(stream.firstId(), diedAs) <= 0
  return mayHaveAny && compareIds(diedAs, entryId) < 0
}

function forget({ state, key, at }: OnQueue, id: string): void {
  const { idKey, recordKey } = stringsOf(state, key, id)
  for (const own of [idKey, recordKey])
    if (own !== null && state.delete(own)) state.notify(EVENT.GENERIC, 'del', own)
  const table = JobTable.of(state, key)
  if (table === null) return
  forgetInTable(table, table.find(id), at.now)
  wakeWaiters(state, key, id)
}

/** Where the records of a queue are. */
type Records = {
  readonly table: JobTable | null
  readonly hasStrings: boolean
  /** When the record's time begins, if that is later than now. */
  readonly from?: Ms
  /** False: the change would leave this record of the table as it is. */
  readonly isNews?: (record: JobRecord) => boolean
}

function recordsOf({ state, key }: OnQueue): Records {
  return { table: JobTable.of(state, key), hasStrings: true }
}

function names(record: JobRecord | null, { location, entryId }: JobLocation): record is JobRecord {
  return record?.location === location && equalIds(record.entryId, entryId)
}

/** Changes the record of the job `entry`, if it has one that names this location. @returns it, if it is in the table */
function update(
  queue: OnQueue,
  entry: EntryFields,
  named: JobLocation,
  change: (record: JobRecord, id: string) => void,
  records: Records | null = null,
): TableRecord | null {
  const { state, key, at } = queue
  const id = recordIdOf(state, key, entry)
  if (id === '') return null
  const { table, hasStrings, from = 0, isNews } = records ?? recordsOf(queue)
  const recordKey = hasStrings ? recordKeyOf(key, id) : null
  const string = recordKey === null ? null : decodeRecord(key, state.peek(recordKey))
  if (names(string, named)) {
    change(string, id)
    writeRecord(state, key, recordKey as string, string, Math.max(from, at.now))
    return null
  }
  const record = table?.find(id, false, true) ?? null
  if (record === null || record.isGone || !names(record, named) || isNews?.(record) === false)
    return null
  change(record, id)
  record.keptUntil = Math.max(from, at.now) + record.rememberMs
  record.isCopy = false
  table?.append(record, record, at.now)
  if (record.location === 'done' || record.location === 'dead') wakeWaiters(state, key, id)
  return record
}

/** @returns null: the queue keeps no step of this entry, which is no job */
function trailFor({ stream, at }: DeliveryStep, entry: EntryFields): Trail | null {
  if (at.level < SHARED_QUEUES_LEVEL || findValue(entry, JOB_FIELDS.data) < 0) return null
  stream.trail ??= new Trail()
  return stream.trail
}

function noteEnd(
  step: DeliveryStep,
  group: Group,
  record: JobRecord,
  { consumer, reason }: DeliveryAttempt,
  startedAt: Ms = queueStateOf(step.stream).renewals.startedAt(group, record.entryId),
): void {
  const hasRoom = spares(step, consumer.length + reason.length)
  record.startedAt = startedAt
  record.endedAt = step.at.now
  record.deliveries = Math.min(Number(group.pending.wide(PENDING_COUNT)), Number.MAX_SAFE_INTEGER)
  record.worker = hasRoom ? consumer : ''
  record.error = hasRoom || reason === '' ? reason : NO_MEMORY.error
}

/** Tells the queue monitor how long `count` jobs have taken. */
function noteDuration(
  { stream, at }: DeliveryStep,
  { group, entryId }: Pending,
  count: number,
): void {
  if (group.ownerHere() === null) return
  const took = at.now - (stream.queue?.renewals.startedAt(group, entryId) ?? group.timeHere())
  const decay = count === 1 ? SLOW_JOB_DECAY : SLOW_JOB_DECAY ** count
  group.slowJobMs = Math.max(0, took, Math.floor(group.slowJobMs * decay))
}

/** Reserves memory for optional data, such as a result. Returns false if there is none. */
function spares({ state }: OnQueue, bytes: number): boolean {
  const { growth } = state.shared
  if (bytes > 0 && !growth.spares(bytes)) return false
  growth.take(bytes)
  return true
}
