// Jobs and their queues in the output of `slotcast ctl`. The facts are what `--json` prints, as in the JSON API.

import { runningMsOf } from '../../../api/display.ts'
import { type Job, jobStateToJSON } from '../../../gen/slotcast/v1/job.ts'
import type { JobServiceDescribeResponse } from '../../../gen/slotcast/v1/job_service.ts'
import { isoTime } from '../dead-letter.ts'
import { shownName } from '../shell-words.ts'
import { msOf } from '../values.ts'
import { columns } from './columns.ts'
import { bytesJson } from './output.ts'
import { line, msText, type Row } from './print-delivery.ts'
import { safeText } from './untrusted.ts'

/** Longer values are cut. `--json` has them whole. */
const VALUE_BYTES_MAX = 2048
const CELL_BYTES_MAX = 80

export function jobFacts(job: Job) {
  const [data, progress, result] = [job.data, job.progress, job.result].map(value =>
    value?.length ? bytesJson(value) : null,
  )
  return {
    id: job.id || null,
    entry: job.entry,
    state: jobStateToJSON(job.state).replace('JOB_STATE_', '').toLowerCase(),
    ...{ data, progress, result },
    error: job.error || null,
    order: job.order || null,
    deliveries: job.deliveries,
    worker: job.worker || null,
    addedAt: msOf(job.addTime),
    dueAt: msOf(job.dueTime),
    startedAt: msOf(job.startTime),
    endedAt: msOf(job.endTime),
    runningMs: runningMsOf(msOf(job.startTime), msOf(job.endTime)),
    schedule: job.schedule || null,
    rule: job.rule || null,
  }
}

/** By label. What the job lacks is empty. */
function textsOf(job: Job, bytesMax: number): Record<string, string> {
  const { state, addedAt, dueAt, endedAt, runningMs } = jobFacts(job)
  const name = (text: string): string => text && shownName(text)
  const value = (bytes: Buffer = Buffer.alloc(0)): string =>
    safeText(bytes.toString('utf8', 0, bytesMax)) +
    (bytes.length > bytesMax ? `... (${bytes.length} bytes)` : '')
  return {
    entry: job.entry,
    id: name(job.id),
    schedule: name(job.schedule),
    rule: name(job.rule),
    state,
    order: name(job.order),
    deliveries: `${job.deliveries || ''}`,
    worker: name(job.worker),
    added: isoTime(addedAt) ?? '',
    due: isoTime(dueAt) ?? '',
    ended: isoTime(endedAt) ?? '',
    [state === 'running' ? 'running' : 'ran']: runningMs === null ? '' : msText(runningMs),
    progress: value(job.progress),
    error: value(Buffer.from(job.error)),
    result: value(job.result),
    data: value(job.data),
  }
}

export function printJob(job: Job): string {
  const rows = Object.entries(textsOf(job, VALUE_BYTES_MAX)).filter(([, text]) => text !== '')
  return rows.map(row => line(row).trimStart()).join('\n')
}

/** Jobs of one state. Columns that none of them fills are left out. */
export function printJobs(jobs: readonly Job[]): string {
  const rows = jobs.map(job => textsOf(job, CELL_BYTES_MAX))
  const labels = Object.keys(rows[0] ?? {}).filter(
    label => label !== 'state' && label !== 'added' && rows.some(row => row[label]),
  )
  return columns(
    labels.map(label => label.toUpperCase()),
    rows.map(row => labels.map(label => row[label] || '-')),
  )
}

export function jobQueueFacts({ counts, settings }: JobServiceDescribeResponse) {
  if (settings === undefined) return { counts, settings: null }
  const { lease, backoff, rate, timeout, ...same } = settings
  return {
    counts,
    settings: {
      ...same,
      leaseMs: msOf(lease) ?? 0,
      backoff: { minMs: msOf(backoff?.min) ?? 0, maxMs: msOf(backoff?.max) ?? 0 },
      rate: rate?.count ? { count: rate.count, perMs: msOf(rate.period) } : null,
      timeoutMs: msOf(timeout) ?? 0,
    },
  }
}

export function printJobQueue({ counts, settings }: ReturnType<typeof jobQueueFacts>): string {
  const head = ['Jobs', ...Object.entries<bigint>({ ...counts }).map(line)]
  if (settings === null) return [...head, 'No worker has set this queue up.'].join('\n')
  const { leaseMs, maxDeliveries, backoff, rate, keepFinished, timeoutMs, paused } = settings
  const rows: Row[] = [
    ['lease', leaseMs ? msText(leaseMs) : 'no limit'],
    ['max deliveries', maxDeliveries || 'no limit'],
    ['backoff', `${msText(backoff.minMs)} to ${msText(backoff.maxMs)}`],
    ['rate', rate ? `${rate.count} per ${msText(rate.perMs)}` : 'no limit'],
    ['keep finished', keepFinished === -1n ? 'all' : keepFinished],
    ['time limit', timeoutMs ? msText(timeoutMs) : 'none'],
    ['paused', paused ? 'yes' : 'no'],
  ]
  return [...head, 'Settings', ...rows.map(line)].join('\n')
}
