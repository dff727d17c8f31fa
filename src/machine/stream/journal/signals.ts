// Gives a job a signal. The job may be anywhere: the cell stays until its handler asks for it.

import { JOB_KEYS_LEVEL, NAMESAKES_LEVEL } from '../../../base/level.ts'
import { type ApplyContext, isError } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { TaskBudget } from '../delivery/step.ts'
import { targetOf } from '../delivery/target.ts'
import { isReplayed } from '../jobs/actions.ts'
import { searchEarlier } from '../jobs/earlier-jobs.ts'
import { WORKERS } from '../jobs/format.ts'
import type { FoundJob, JobQueue, JobSelector } from '../jobs/job-queue.ts'
import type { JobLocation } from '../jobs/job-record.ts'
import { inspectStreamAt } from '../jobs/queue-keys.ts'
import { JobTable } from '../jobs/table/job-table.ts'
import { isFinished } from '../jobs/table/table-record.ts'
import { laneOf } from '../tenants/lining.ts'
import { scopedIdOf, tenantOf } from '../tenants/names.ts'
import { cellTableOf, RECORD_BYTES, takesRoom } from './cell-table.ts'
import { otherKind } from './errors.ts'
import { Journal, journalsOf } from './journal.ts'
import { inQueue, JOURNAL_BYTES, placeOf } from './journals.ts'
import { wake } from './parking.ts'

/** See `JobServiceSignalResponse` in job_service.proto. */
export type SignalOutcome = 'accepted' | 'duplicate' | 'late'

export const noSuchJob = fail('ERR no such job: the queue does not know it, or it is done')
const isSchedule = fail('ERR no such job: a schedule takes no signal, only the jobs that it adds')

/** The name and the value are latin1 text. */
type Signal = { readonly name: string; readonly value: string }

/**
 * A signal by id also goes to the earlier jobs that `replace` has lined up before the named one. Otherwise they would
 * wait for it for ever, and the named one behind them.
 */
export function signalJobs(
  queue: JobQueue,
  selector: JobSelector,
  signal: Signal,
  at: ApplyContext,
): SignalOutcome | ErrorReply {
  let outcome = signalJob(queue, queue.find(selector), signal, at)
  if (typeof selector !== 'string' || at.level < NAMESAKES_LEVEL) return outcome
  if (outcome !== 'accepted' && outcome !== noSuchJob) return outcome
  for (const location of linedUpBefore(queue.state, queue.key, selector)) {
    const own = signalJob(queue, queue.find(location), signal, at)
    if (outcome === noSuchJob || (isError(own) && own !== noSuchJob)) outcome = own
  }
  return outcome
}

function linedUpBefore(state: Keyspace, queue: string, id: string): readonly JobLocation[] {
  return searchEarlier(state, queue, id, ({ isOrdered }) => isOrdered)?.jobs ?? []
}

/** Asks for what `signalJobs` reads of the earlier jobs with `id`. */
export function foreseeEarlierSignals(
  state: Keyspace,
  queue: string,
  id: string,
  name: string,
): void {
  if (state.shared.level < NAMESAKES_LEVEL || state.table.longStreams.stored.size === 0) return
  for (const job of linedUpBefore(state, queue, id))
    Journal.at(state, queue, placeOf(job))?.foresee(name)
}

function signalJob(
  queue: JobQueue,
  job: FoundJob | null,
  { name, value }: Signal,
  at: ApplyContext,
): SignalOutcome | ErrorReply {
  const { state, key } = queue
  if (!job?.fields || job.state === 'done') return noSuchJob
  if (at.level < JOB_KEYS_LEVEL && isReplayed(queue, job, at)) return noSuchJob
  if (job.notes?.has('@rule')) return isSchedule
  const known = Journal.at(state, key, placeOf(job))
  const found = known?.find(name) ?? null
  if (found !== null && found.kind !== 'signal') return otherKind(found.kind, 'signal')
  if (found?.isTimedOut) return 'late'
  if (found?.endedAt) return found.record.result === value ? 'accepted' : 'duplicate'
  const refusal = found === null ? Journal.refusalOf(state, key, known) : null
  if (refusal !== null) return refusal
  if (!takesRoom(state, cellTableOf(state, key), JOURNAL_BYTES + RECORD_BYTES + value.length))
    return state.shared.growth.refuse()
  // The queue's own stream has the row, and a delayed job may be older than that stream.
  const step = targetOf({ state, at, budget: new TaskBudget() }, key)
  if (isError(step)) return step
  const journal = known ?? Journal.begin(step, placeOf(job))
  const cell = found ?? journal.add(name, 'signal', at.now)
  cell.isTimedOut = cell.dueAt > 0 && cell.dueAt <= at.now
  cell.endedAt = at.now
  cell.record.result = cell.isTimedOut ? '' : value
  journal.put(cell, at)
  wake(step, journal, cell)
  return cell.isTimedOut ? 'late' : 'accepted'
}

/**
 * A job that `replace` has added takes the `id` of one that has begun, and waits behind it. A signal by that `id` goes
 * to the earlier job, or both would wait for ever. This changes nothing, so forecasts use it.
 *
 * @param replayed the entry of the job that `id` names, if that has ended and is being replayed
 * @returns the earlier job; null: there is none
 */
export function begunNamesakeOf(
  state: Keyspace,
  queue: string,
  id: string,
  replayed: JobLocation | null,
): JobLocation | null {
  const record = journalsOf(state, queue)?.size ? JobTable.of(state, queue)?.find(id) : null
  if (!record?.replaces || (replayed === null && isFinished(record))) return null
  const newest = replayed ?? record
  const stream = inspectStreamAt(state, queue, 'queue')
  const management = stream?.groups.get(WORKERS)?.management
  const stored = inspectStreamAt(state, queue, newest.location)?.get(newest.entryId)
  if (!stream || !management?.lanes || !stored) return null
  const { lanes, settings } = management
  const lane = laneOf(lanes, stored, settings.orderBy, tenantOf(stored))
  const entryId = lane === null ? null : lanes.headOf(lane)
  if (entryId === null || journalsOf(state, queue)?.has(inQueue(entryId)) !== true) return null
  const first = stream.get(entryId)
  return first !== null && scopedIdOf(first) === id ? { location: 'queue', entryId } : null
}
