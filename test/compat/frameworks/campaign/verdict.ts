// Judges the journal of one framework.
//
// Every lost job is a violation. Some repeated jobs follow from the framework's own protocol when a connection breaks,
// with any server. Such a job is no violation only if the framework has that habit, and a fault met that very job.

import type { Fault } from './faults.ts'
import type { Job, Journal, Span } from './journal.ts'

/** Every fifth job is delayed, so that the server holds jobs at all times. */
export const DELAYED_EVERY = 5
export const DELAY_MS = 3_000
/** From the start of a run, or from the note of its report, until the server has that report. */
const SLACK_MS = 250

export type Habits = {
  /**
   * A fault of at least this length makes it add or deliver a job again. It is the lease of a job, or 0 if a broken
   * connection is enough.
   */
  readonly repeatsAfterMs: number
}

/** All lists have numbers of jobs. */
export type Verdict = {
  readonly acknowledged: number
  /** Acknowledged, never run, and not stored. */
  readonly lost: readonly number[]
  /** Acknowledged and never run, but stored. */
  readonly waiting: readonly number[]
  /** Run more than once. */
  readonly repeated: readonly number[]
  /** Of the repeated: under way during a fault that makes this framework repeat. */
  readonly repeatedInDoubt: readonly number[]
  readonly holds: number
  /** How often the lock was taken while it was held. */
  readonly doubleHolds: number
  /** For each killed leader, ms until a job ran that was added afterwards, or the lock was taken. Ascending. */
  readonly pausesMs: readonly number[]
  /** The same has happened after the last fault. */
  readonly hasResumed: boolean
}

const overlap = (a: Span, b: Span): boolean => a.from <= b.to && b.from <= a.to
const numbersOf = (jobs: readonly Job[]): number[] => jobs.map(({ number }) => number)

export function judge(journal: Journal, faults: readonly Fault[], habits: Habits | null): Verdict {
  const acknowledged = journal.jobs.filter(({ addedAt }) => addedAt !== null)
  const missing = acknowledged.filter(({ runs }) => runs.length === 0)
  const lost = missing.filter(({ isStored }) => !isStored)
  const repeated = journal.jobs.filter(({ runs }) => runs.length > 1)
  const grave = faults.filter(({ from, to }) => to - from >= (habits?.repeatsAfterMs ?? 0))
  const notesReports = journal.jobs.some(({ reports }) => reports.length > 0)
  return {
    acknowledged: acknowledged.length,
    lost: numbersOf(lost),
    waiting: numbersOf(missing.filter(({ isStored }) => isStored)),
    repeated: numbersOf(repeated),
    repeatedInDoubt: numbersOf(repeated.filter(job => isInDoubt(job, grave, notesReports))),
    holds: journal.holds.length,
    doubleHolds: doubleHolds(journal.holds),
    pausesMs: faults
      .filter(({ kind }) => kind === 'kill')
      .map(({ from }) => resumption(journal, from) - from)
      .sort((a, b) => a - b),
    hasResumed: Number.isFinite(resumption(journal, faults.at(-1)?.to ?? 0)),
  }
}

/** What must not happen, as sentences. */
export function violations(verdict: Verdict): string[] {
  const { lost } = verdict
  const repeated = verdict.repeated.filter(job => !verdict.repeatedInDoubt.includes(job))
  const some = (jobs: readonly number[]) => `${jobs.length} (${jobs.slice(0, 10).join(', ')})`
  return [
    lost.length > 0 && `acknowledged jobs were lost: ${some(lost)}`,
    repeated.length > 0 && `jobs ran again: ${some(repeated)}`,
    verdict.doubleHolds > 0 && `the lock had two owners: ${verdict.doubleHolds}`,
    !verdict.hasResumed && 'no work was done after the last fault',
  ].filter(text => text !== false)
}

/** Each run but the last needs a fault between the job's beginning and the report of that run. */
function isInDoubt(job: Job, faults: readonly Fault[], notesReports: boolean): boolean {
  return job.runs.slice(1).every((next, i) => {
    const run = job.runs[i] ?? next
    const to = notesReports ? unreportedUntil(job, run, next) : run + SLACK_MS
    const span = { from: job.addAt, to }
    // One fault can break the connections of the producer and of a worker.
    return faults.filter(fault => overlap(span, fault)).length * 2 > i
  })
}

/** Until when the server may lack the report of `run`. A report that was not sent before the `next` run is too late. */
function unreportedUntil({ reports }: Job, run: number, next: number): number {
  const sent = reports.find(at => run <= at && at <= next)
  return sent === undefined ? next : sent + SLACK_MS
}

function doubleHolds(holds: readonly Span[]): number {
  let heldUntil = 0
  let count = 0
  for (const { from, to } of holds.toSorted((a, b) => a.from - b.from)) {
    if (from < heldUntil) count += 1
    heldUntil = Math.max(heldUntil, to)
  }
  return count
}

/** When a job first ran that was added after `since`, or the lock was taken. Infinite: never. */
export function resumption({ jobs, holds }: Journal, since: number): number {
  const runs = jobs.filter(({ addAt }) => addAt > since).flatMap(job => job.runs)
  const starts = holds.map(({ from }) => from).filter(from => from > since)
  return [...runs, ...starts].reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY)
}
