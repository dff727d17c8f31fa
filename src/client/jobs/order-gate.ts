// Keeps at most one job of each `order` on its way to a queue.
//
// A node may refuse one job, as at a quota or with full memory, and accept the next. The refused job is sent again, and
// would then be stored after the later one. Jobs of other orders, and jobs without one, pass a job that waits here.

import { AbortedError, DeadlineError, QueueFullError } from '../errors.ts'
import type { CallOptions } from '../executor.ts'
import type { ClientSettings } from '../options.ts'
import { watchCall } from './locator.ts'
import type { AddedJob, PreparedJob } from './new-job.ts'

const BEHIND = 'an earlier job of the same order was still on its way'

type Limits = Pick<ClientSettings, 'deadlineMs' | 'maxQueued'>
type Send = (call: CallOptions) => Promise<AddedJob>

/** The jobs of one `order` behind the one that is on its way. */
type Line = {
  readonly name: string
  /** Each function gives a job its turn, and returns false if the job is too late for it. */
  waiting: Set<() => boolean> | null
  /** When a job of this line was last stored, by `performance.now()`. */
  storedAt: number
}

export class OrderGate {
  readonly #limits: Limits
  readonly #lines = new Map<string, Line>()
  #held = 0

  constructor(limits: Limits) {
    this.#limits = limits
  }

  /** How many jobs wait here. */
  get held(): number {
    return this.#held
  }

  /**
   * Calls `send` once the earlier jobs of the same `order` have their outcomes.
   *
   * The client's default deadline starts again whenever an earlier job is stored, so a long line fails only if it
   * stands still. A deadline in `call` includes the wait.
   *
   * @param call null: the wait has no limit of its own
   */
  pass({ to, order }: PreparedJob, call: CallOptions | null, send: Send): Promise<AddedJob> {
    if (order === undefined) return send(call ?? {})
    const name = `${to.name}\n${order}`
    const known = this.#lines.get(name)
    if (known !== undefined) return this.#wait(known, call, send)
    const line = { name, waiting: null, storedAt: 0 }
    this.#lines.set(name, line)
    return this.#follow(line, send(call ?? {}))
  }

  #wait(line: Line, call: CallOptions | null, send: Send): Promise<AddedJob> {
    const { deadlineMs, maxQueued } = this.#limits
    return new Promise((resolve, reject) => {
      if (this.#held >= maxQueued) throw new QueueFullError(maxQueued)
      if (call?.signal?.aborted) throw new AbortedError(call.signal.reason)
      const calledAt = performance.now()
      const ownEnd = calledAt + (call?.deadlineMs ?? Infinity)
      const leave = (): void => {
        unwatch?.()
        line.waiting?.delete(takeTurn)
        this.#held -= 1
      }
      const takeTurn = (): boolean => {
        leave()
        const renewed = Math.max(calledAt, line.storedAt) + deadlineMs
        const leftMs = (call?.deadlineMs === undefined ? renewed : ownEnd) - performance.now()
        if (call !== null && leftMs <= 0) {
          reject(new DeadlineError(`the deadline passed: ${BEHIND}`))
          return false
        }
        resolve(this.#follow(line, send(call ? { ...call, deadlineMs: Math.ceil(leftMs) } : {})))
        return true
      }
      const isWatched = call?.signal !== undefined || ownEnd < Infinity
      const unwatch = isWatched
        ? watchCall(BEHIND, ownEnd, call?.signal, error => {
            leave()
            reject(error)
          })
        : null
      line.waiting ??= new Set()
      line.waiting.add(takeTurn)
      this.#held += 1
    })
  }

  #follow(line: Line, sent: Promise<AddedJob>): Promise<AddedJob> {
    sent.then(
      () => this.#advance(line, true),
      () => this.#advance(line, false),
    )
    return sent
  }

  #advance(line: Line, isStored: boolean): void {
    if (line.waiting !== null) {
      if (isStored) line.storedAt = performance.now()
      for (const takeTurn of line.waiting) if (takeTurn()) return
    }
    this.#lines.delete(line.name)
  }
}
