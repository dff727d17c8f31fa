// Gives a last attempt its turn alone in a worker with several streams (machine/stream/delivery/last-attempt.ts).
//
// A worker that has other jobs gives the attempt back, and reads no other job of that stream. Then it alternates:
//
//   open     It reads its other streams until the jobs that it held at the beginning have ended. The attempt could
//            not start before that anyway.
//   closed   It reads nothing, so that the newer jobs end too. If they outlast the period, it opens again.
//
// Each closed period is twice as long as the one before, so one of them is longer than the jobs, and the attempt runs.

import type { Ms } from '../../../base/types.ts'
import type { Cancel } from '../../forwarding/port.ts'
import type { JobCommands } from '../commands.ts'
import type { HeldJobs } from './held-jobs.ts'
import type { WorkedStream } from './worked-queue.ts'

/** How often the worker looks whether another has taken the attempt. */
const RECHECK_MS: Ms = 1_000
const FIRST_CLOSED_MS: Ms = 1_000

export type AwaitedAttempt = {
  readonly stream: WorkedStream
  readonly entry: string
  /** When the worker first gave it back, in monotonic time. */
  readonly since: Ms
  /** It is time to read the stream again. */
  isDue: boolean
}

type Period =
  | { readonly kind: 'open'; readonly tokens: string[]; readonly nextMs: Ms }
  | { readonly kind: 'closed'; readonly cancel: Cancel }

export class LastAttempts {
  readonly awaited = new Map<WorkedStream, AwaitedAttempt>()
  readonly #commands: JobCommands
  readonly #held: HeldJobs
  readonly #proceed: () => void
  #period: Period = { kind: 'open', tokens: [], nextMs: FIRST_CLOSED_MS }
  /** The attempt that was noted last. A read misses it while another worker gives it back, so the wait goes on. */
  #latest: AwaitedAttempt | null = null

  /** @param proceed is called when a time has come */
  constructor(commands: JobCommands, held: HeldJobs, proceed: () => void) {
    this.#commands = commands
    this.#held = held
    this.#proceed = proceed
  }

  get #now(): Ms {
    return this.#commands.ports.clock.monotonic()
  }

  /** @param entry the last attempt that a read of `stream` has brought and that goes back; null: it has brought none */
  noteRead(stream: WorkedStream, entry: string | null): void {
    if (entry === null) {
      this.awaited.delete(stream)
      return
    }
    const before = this.awaited.get(stream) ?? this.#latest
    const isKnown = before?.stream === stream && before.entry === entry
    if (!isKnown && this.awaited.size === 0) this.#open(FIRST_CLOSED_MS)
    const attempt = { stream, entry, since: isKnown ? before.since : this.#now, isDue: false }
    this.#latest = attempt
    this.awaited.set(stream, attempt)
    this.#commands.after(RECHECK_MS, () => {
      attempt.isDue = true
      this.#proceed()
    })
  }

  /** Moves on to the next period if this one is over. @returns whether the worker reads no other stream now */
  advance(): boolean {
    const period = this.#period
    if (period.kind === 'closed') return true
    const { tokens, nextMs } = period
    while (tokens.length > 0 && !this.#held.byToken.has(tokens.at(-1) as string)) tokens.pop()
    if (tokens.length > 0) return false
    const cancel = this.#commands.after(nextMs, () => {
      this.#open(2 * nextMs)
      this.#proceed()
    })
    this.#period = { kind: 'closed', cancel }
    return true
  }

  #open(nextMs: Ms): void {
    if (this.#period.kind === 'closed') this.#period.cancel()
    this.#held.dissolveSeries()
    this.#period = { kind: 'open', tokens: [...this.#held.byToken.keys()], nextMs }
  }
}
