// Takes new jobs through the middleware, and sends those of a queue in the order of their calls, however long the
// middleware takes for each.

import { getOrMake } from '../../base/get-or-make.ts'
import { AbortedError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import { Fifo } from '../session/fifo.ts'
import { watchWait } from './locator.ts'
import type { Chain } from './middleware.ts'
import { type AddedJob, type OutgoingJob, type PreparedJob, withFields } from './new-job.ts'
import { reasonOf } from './payload.ts'

/** @param waitedMs how much of its deadline the job has used */
type Send = (job: PreparedJob, waitedMs: number) => Promise<AddedJob>

/** The place of a job in its line. */
type Turn = {
  /** null: its middleware has not called `next` yet. */
  send: (() => void) | null
  /** It was sent or given up. */
  isOver: boolean
}

export class AddLine {
  readonly #chain: Chain<OutgoingJob, AddedJob>
  readonly #deadlineMs: number
  /** Only queues with unsent jobs have a line. */
  readonly #lines = new Map<string, Fifo<Turn>>()

  constructor(chain: Chain<OutgoingJob, AddedJob>, deadlineMs: number) {
    this.#chain = chain
    this.#deadlineMs = deadlineMs
  }

  /** Settles when the middleware has ended, or when the deadline or the signal comes before the job is sent. */
  add(job: PreparedJob, { deadlineMs, signal }: CallOptions, send: Send): Promise<AddedJob> {
    const queue = job.to.name
    const outgoing = job.outgoing as OutgoingJob
    const since = performance.now()
    const turn: Turn = { send: null, isOver: false }
    getOrMake(this.#lines, queue, () => new Fifo<Turn>()).push(turn)
    return new Promise((resolve, reject) => {
      let sent: Promise<AddedJob> | null = null
      let unwatch = (): void => {}
      let refusal: unknown
      let refuse: ((error: unknown) => void) | null = null
      const giveUp = (error: unknown): void => {
        turn.isOver = true
        refusal = error
        unwatch()
        refuse?.(error)
        reject(error)
        this.#advance(queue)
      }
      const core = (): Promise<AddedJob> =>
        new Promise((pass, fail) => {
          if (turn.isOver) throw refusal
          const full = withFields(job, outgoing.fields)
          refuse = fail
          turn.send = () => {
            unwatch()
            sent = send(full, performance.now() - since)
            pass(sent)
          }
          this.#advance(queue)
        })
      this.#chain(outgoing, core).then(resolve, error => {
        if (sent === null) giveUp(error)
        else resolve(despite(error, sent))
      })
      if (turn.isOver) return
      if (signal?.aborted) return giveUp(new AbortedError(signal.reason))
      const why = `a middleware has not called next for this job of ${queue}, or for an earlier one`
      unwatch = watchWait(why, since + (deadlineMs ?? this.#deadlineMs), signal, giveUp)
    })
  }

  #advance(queue: string): void {
    const line = this.#lines.get(queue)
    for (let turn = line?.peek(); turn !== undefined; turn = line?.peek()) {
      if (!turn.isOver && turn.send === null) return
      line?.shift()
      if (turn.isOver) continue
      turn.isOver = true
      turn.send?.()
    }
    this.#lines.delete(queue)
  }
}

/** A caller who gets an error may add the job again. So a stored job succeeds, whatever its middleware throws. */
async function despite(error: unknown, sent: Promise<AddedJob>): Promise<AddedJob> {
  const added = await sent.catch(() => Promise.reject(error))
  const text = `job ${JSON.stringify(added.id)} was added, but a middleware has thrown: ${reasonOf(error)}`
  process.emitWarning(text, { code: 'SLOTCAST_MIDDLEWARE' })
  return added
}
