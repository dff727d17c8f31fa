// The jobs of some rows on their way to one stream: which are stored, which never can be, and why the others wait.
//
// The client keeps jobs in order for as long as it gives none of them up. If one job failed or reached its deadline, a
// later one could be stored without it. So the jobs have no deadline that matters, and are given up together.

import { partitionKeysOf } from '../base/partitions.ts'
import type { AddingParts } from '../client/client.ts'
import { AbortedError, SlotcastError } from '../client/errors.ts'
import type { AddedJob } from '../client/jobs/new-job.ts'
import type { Add, JobCaller } from '../client/jobs/partitioner.ts'
import { isRejection } from './refusals.ts'
import type { RowJob } from './row-job.ts'
import type { Row, Verdict } from './table.ts'

const REASON_LENGTH_MAX = 1_000
const FAR = { deadlineMs: 24 * 60 * 60_000 } as const

export type Sent = {
  readonly verdicts: readonly Verdict[]
  /** The first job that has to be sent again, and why. Null: there is none. */
  readonly stop: { readonly job: RowJob; readonly cause: Error } | null
}

/** Null: the job is stored. */
export type Outcome = Error | null

/** Returns a function that adds the job by another way, if it must not travel with others. */
export type Isolation = (job: RowJob) => ((signal: AbortSignal) => Promise<Outcome>) | null

export class Shipment implements JobCaller {
  readonly jobs: readonly RowJob[]
  readonly sent: Promise<Sent>
  /** How many of its jobs have an outcome. */
  answers = 0
  readonly #parts: AddingParts
  readonly #adds: Add[] = []
  readonly #outcomes: (Outcome | undefined)[] = []
  readonly #abort = new AbortController()
  #open = 0
  #failure: Error | null = null
  #end: () => void = () => {}

  constructor(parts: AddingParts, jobs: readonly RowJob[], isolation: Isolation) {
    this.#parts = parts
    this.jobs = jobs
    this.sent = this.#run(isolation)
  }

  /** The rows that have no outcome yet have to be sent again. */
  giveUp(): void {
    this.#abort.abort()
    for (const add of this.#adds.splice(0).reverse()) this.#parts.partitioner.expire(add)
  }

  settle(outcome: AddedJob | Error, { position }: Add): void {
    this.#record(position, 'entryId' in outcome ? null : outcome)
    this.#open -= 1
    if (this.#open === 0) this.#end()
  }

  #record(position: number, outcome: Outcome): void {
    this.#outcomes[position] = outcome
    this.answers += 1
    if (outcome === null || isRejection(outcome) || this.#isStopped) return
    this.#failure = outcome
    // The other jobs of a reply get their outcomes first.
    queueMicrotask(() => this.giveUp())
  }

  get #isStopped(): boolean {
    return this.#failure !== null || this.#abort.signal.aborted
  }

  async #run(isolation: Isolation): Promise<Sent> {
    const { partitioner, version } = this.#parts
    let position = 0
    let followsSchedule = false
    try {
      const stating = this.jobs.find(job => (job.hadPartitions ?? job.partitions) !== undefined)
      if (stating !== undefined) await this.#locate(stating)
      for (; position < this.jobs.length; position += 1) {
        const rowJob = this.jobs[position] as RowJob
        const { job } = rowJob
        // An older cluster would ignore the option.
        if (job.newest !== null && !version.isKnown(job.newest.since))
          await version.require(job.newest.key, { signal: this.#abort.signal }, job.newest.since)
        const addAlone = isolation(rowJob)
        // A schedule may take another way than the jobs around it, and only a signal ends that way.
        const isSchedule = job.schedule !== null
        if (addAlone !== null || isSchedule || followsSchedule) await this.#answered()
        followsSchedule = isSchedule
        if (this.#isStopped) break
        if (addAlone !== null) this.#record(position, await addAlone(this.#abort.signal))
        else {
          this.#open += 1
          const limits = isSchedule ? { signal: this.#abort.signal } : FAR
          this.#adds.push(partitioner.add(job, limits, this, position))
        }
      }
    } catch (error) {
      if (!(error instanceof SlotcastError)) throw error
      this.#failure ??= error
    }
    await this.#answered()
    return this.#summary()
  }

  /**
   * Creates a queue that is missing, or fails if it was lost. A queue of another form takes the jobs, since their
   * transactions have committed.
   */
  async #locate({ job, partitions }: RowJob): Promise<void> {
    const { locator } = this.#parts
    const { name } = job.to
    if (locator.keysOf(name).length > 0) return
    const had = this.jobs.find(it => it.hadPartitions !== undefined)?.hadPartitions
    const call = { signal: this.#abort.signal }
    try {
      if (had === undefined) await locator.locate(name, { partitions }, call)
      else await locateFormer(locator, name, had, call)
    } catch (error) {
      if (!isRejection(error)) throw error
    }
  }

  #answered(): Promise<void> {
    return new Promise(resolve => {
      this.#end = resolve
      if (this.#open === 0) resolve()
    })
  }

  #summary(): Sent {
    const verdicts: Verdict[] = []
    let stop: Sent['stop'] = null
    for (const [i, job] of this.jobs.entries()) {
      const { row } = job
      const outcome = this.#outcomes[i]
      if (outcome === null) verdicts.push(verdictOf(row, null))
      else if (outcome !== undefined && isRejection(outcome))
        verdicts.push(verdictOf(row, outcome.message))
      else if (stop === null) {
        const cause = this.#failure ?? outcome
        const isKnown = cause !== undefined && !(cause instanceof AbortedError)
        stop = { job, cause: isKnown ? cause : new Error('no node has answered') }
      }
    }
    return { verdicts, stop }
  }
}

/** Looks up a queue that has had so many partitions. @throws ReplyError if it was lost */
export async function locateFormer(
  locator: AddingParts['locator'],
  queue: string,
  had: number,
  call: { readonly signal: AbortSignal },
): Promise<void> {
  if ((await locator.locate(queue, {}, call)).length === 0)
    await locator.locate(queue, { missing: partitionKeysOf(queue, had)[0] }, call)
}

export function verdictOf({ position, insertedAt }: Row, why: string | null): Verdict {
  // A reason may quote megabytes of its row, which a mere slice would keep in memory.
  const reason = why && Buffer.from(why.slice(0, REASON_LENGTH_MAX)).toString()
  return { position, insertedAt, reason }
}
