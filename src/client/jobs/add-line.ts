// Sends the jobs of a queue in the order of their calls, however long the schema and the middleware take for each.

import { AsyncResource } from 'node:async_hooks'
import { getOrMake } from '../../base/get-or-make.ts'
import { AbortedError, ClosedError, DeadlineError } from '../errors.ts'
import { Fifo } from '../session/fifo.ts'
import { watchWait } from './locator.ts'
import type { Chain } from './middleware.ts'
import { type AddedJob, type OutgoingJob, type PreparedJob, withFields } from './new-job.ts'
import { shownReasonOf } from './thrown.ts'

/** @param waitedMs how much of its deadline the job has used */
export type Send = (job: PreparedJob, waitedMs: number) => Promise<AddedJob>

export type Patience = {
  readonly deadlineMs: number
  /** The deadline starts again whenever an earlier `addMany` gets on. */
  readonly restarts: boolean
  readonly signal: AbortSignal | undefined
}

type Line = {
  readonly queue: string
  readonly turns: Fifo<Turn>
  /** When an `addMany` at its head last got on, by `performance.now()`. */
  movedAt: number
  isAdvancing: boolean
}

/** The place of an `add`, or of a whole `addMany`, in the line of its queue. */
export type Turn = {
  readonly line: Line
  /** Sends the job that is ready, and waits only for earlier turns. */
  send: (() => void) | null
  /** Fails the job that has not been sent. */
  giveUp: ((error: unknown) => void) | null
  isOver: boolean
}

export class AddLine {
  /** How many turns are not over. */
  length = 0
  readonly #chain: Chain<OutgoingJob, AddedJob> | null
  /** Only queues with unsent jobs have a line. */
  readonly #lines = new Map<string, Line>()

  constructor(chain: Chain<OutgoingJob, AddedJob> | null) {
    this.#chain = chain
  }

  /** Whether a valid job can be sent at once, in its turn or without one. */
  isClear(queue: string, turn: Turn | null): boolean {
    if (this.#chain !== null) return false
    return this.length === 0 || this.#lines.get(queue)?.turns.peek() === (turn ?? undefined)
  }

  /** Later jobs of the queue wait until the caller leaves. */
  enter(queue: string): Turn {
    const begin = (): Line => ({ queue, turns: new Fifo(), movedAt: 0, isAdvancing: false })
    const line = getOrMake(this.#lines, queue, begin)
    const turn = { line, send: null, giveUp: null, isOver: false }
    line.turns.push(turn)
    this.length += 1
    return turn
  }

  leave(turn: Turn): void {
    if (turn.isOver) return
    turn.isOver = true
    this.length -= 1
    this.#advance(turn.line)
  }

  /**
   * Takes a job through its middleware once it is `checked`, and sends it in its turn. Settles when the middleware has
   * ended, or when the deadline or the signal comes before the job is sent.
   */
  add(
    job: PreparedJob,
    checked: Promise<unknown> | null,
    turn: Turn,
    { deadlineMs, restarts, signal }: Patience,
    send: Send,
  ): Promise<AddedJob> {
    const calledAt = performance.now()
    const since = (): number => (restarts ? Math.max(calledAt, turn.line.movedAt) : calledAt)
    return new Promise((resolve, reject) => {
      let sent: Promise<AddedJob> | null = null
      let refusal: { readonly error: unknown } | null = null
      let refuse: ((error: unknown) => void) | null = null
      let unwatch = (): void => {}
      const stopWaiting = (): void => {
        turn.send = null
        turn.giveUp = null
        unwatch()
      }
      const giveUp = (error: unknown): void => {
        if (refusal !== null) return
        refusal = { error }
        stopWaiting()
        refuse?.(error)
        reject(error)
      }
      const core = (full: PreparedJob): Promise<AddedJob> =>
        new Promise((pass, fail) => {
          if (refusal !== null) throw refusal.error
          refuse = fail
          turn.send = () => {
            stopWaiting()
            sent = send(full, performance.now() - since())
            pass(sent)
          }
          this.#advance(turn.line)
          // An earlier job will send this one, but a driver may find its transaction in the asynchronous context.
          turn.send &&= AsyncResource.bind(turn.send)
        })
      const begin = (): Promise<AddedJob> => {
        const { outgoing } = job
        if (outgoing === null || this.#chain === null || refusal !== null) return core(job)
        return this.#chain(outgoing, () => core(withFields(job, outgoing.fields)))
      }
      const watch = (from: number): void => {
        const why = `a schema has not answered or a middleware has not called next, for this job of ${job.to.name} or an earlier one, or an earlier addMany is still under way`
        unwatch = watchWait(why, from + deadlineMs, signal, error => {
          if (!(error instanceof DeadlineError && since() > from)) return giveUp(error)
          unwatch()
          watch(since())
        })
      }
      turn.giveUp = giveUp
      if (signal?.aborted) giveUp(new AbortedError(signal.reason))
      void (checked === null ? begin() : checked.then(begin)).then(resolve, error => {
        if (sent === null) giveUp(error)
        else resolve(despite(error, sent))
      })
      if (sent === null && refusal === null) watch(calledAt)
    })
  }

  /** Fails the jobs that have not been sent. */
  close(): void {
    for (const { turns } of this.#lines.values())
      for (const turn of turns.toArray()) turn.giveUp?.(new ClosedError())
  }

  #advance(line: Line): void {
    // A turn leaves while it sends, and a recursion would be as deep as the line is long.
    if (line.isAdvancing) return
    line.isAdvancing = true
    const { turns } = line
    for (let turn = turns.peek(); turn?.isOver || turn?.send; turn = turns.peek()) {
      if (turn.isOver) turns.shift()
      else turn.send?.()
    }
    line.isAdvancing = false
    if (turns.length === 0) this.#lines.delete(line.queue)
  }
}

/** A caller who gets an error may add the job again. So a stored job succeeds, whatever its middleware throws. */
async function despite(error: unknown, sent: Promise<AddedJob>): Promise<AddedJob> {
  const added = await sent.catch(() => Promise.reject(error))
  const text = `job ${JSON.stringify(added.id)} was added, but a middleware has thrown: ${shownReasonOf(error)}`
  process.emitWarning(text, { code: 'SLOTCAST_MIDDLEWARE' })
  return added
}
