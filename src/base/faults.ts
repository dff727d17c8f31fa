// The line between a bug that costs one request and a bug that ends the process.
//
// Code that works on replicated state must not continue after a half-finished step: a stopped
// replica can be repaired, but wrong state would spread. So every error thrown in Raft, storage,
// the turn, or while an entry is proposed or applied becomes a FatalError. `fatalOnError` wraps the
// callbacks of the disk, the clock and the peers, and `fatal` the errors in a proposal.
//
// All other code works for one client: it parses a command, reads, or encodes a reply. Its callers
// catch errors and pass them to `survive`: the bug is logged and counted, the client gets an error,
// and other clients are not affected. Meters, logs and traces change no state, so their errors are
// survived even in the middle of an entry.

import type { Clock } from './clock.ts'
import type { Logger } from './log.ts'
import type { Counter, Metrics } from './metrics.ts'
import type { Ms } from './types.ts'

/** Replicated state may be inconsistent. Only the process entry point catches this error; it ends the process. */
export class FatalError extends Error {
  override readonly name = 'FatalError'

  constructor(cause: unknown, what = 'a step on replicated state failed') {
    super(what, { cause })
  }
}

/** Wraps `error` so that it ends the process. `what` failed, for the last line of the log. */
export function fatal(error: unknown, what?: string): FatalError {
  return error instanceof FatalError ? error : new FatalError(error, what)
}

/** Wraps `work`, a callback that changes replicated state: its errors end the process. */
export function fatalOnError<A extends readonly unknown[]>(
  work: (...given: A) => void,
): (...given: A) => void {
  return (...given) => {
    try {
      // biome-ignore lint/plugin: as many as `work` names
      work(...given)
    } catch (error) {
      throw fatal(error)
    }
  }
}

/** A clock whose callbacks change replicated state. */
export function fatalClock(clock: Clock): Clock {
  return {
    now: () => clock.now(),
    monotonic: () => clock.monotonic(),
    after: (delay, callback) => clock.after(delay, fatalOnError(callback)),
    soon: callback => clock.soon(fatalOnError(callback)),
  }
}

/** Stacks logged per WINDOW_MS. Further ones are only counted. */
const LOGGED_MAX = 10
const WINDOW_MS: Ms = 60_000
const MESSAGE_MAX = 200
const FRAMES_MAX = 12
/** Errors whose messages name only code. Messages of other errors may quote a client's data. */
const QUOTES_NOTHING = new Set(['TypeError', 'RangeError', 'ReferenceError', 'AssertionFailure'])

/** The parts of an error that may be logged: no data of a client, and a bounded length. */
export function described(error: unknown): { readonly error: string; readonly stack: string } {
  if (!(error instanceof Error)) return { error: typeof error, stack: '' }
  const { name, message, stack = '' } = error
  const frames = stack.split('\n').filter(line => /^\s+at /.test(line))
  return {
    error: QUOTES_NOTHING.has(name) ? `${name}: ${message.slice(0, MESSAGE_MAX)}` : name,
    stack: frames.slice(0, FRAMES_MAX).join('\n'),
  }
}

export type FaultPorts = {
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: Metrics
}

export class Faults {
  readonly #ports: FaultPorts
  readonly #count: Counter
  #windowFrom: Ms = Number.NEGATIVE_INFINITY
  #logged = 0
  #unlogged = 0

  constructor(ports: FaultPorts) {
    this.#ports = ports
    this.#count = ports.metrics.counter(
      'internal_errors_total',
      'Requests that failed because of a bug in Slotcast. Please report any value above 0',
    )
  }

  /** Number of errors survived since the start. */
  get count(): number {
    return this.#count.value
  }

  /** Wraps `work`, which only measures, logs or traces: its errors are survived. */
  guarded<A extends readonly unknown[]>(
    work: (...given: A) => void,
    where: string,
  ): (...given: A) => void {
    return (...given) => {
      try {
        // biome-ignore lint/plugin: as many as `work` names
        work(...given)
      } catch (error) {
        this.survive(error, where)
      }
    }
  }

  /**
   * Logs and counts an error thrown by the work for one client. Rethrows a FatalError.
   *
   * @param where the command or the kind of work, without data of the client
   */
  survive(error: unknown, where: string): void {
    if (error instanceof FatalError) throw error
    this.#count.add()
    const now = this.#ports.clock.monotonic()
    if (now - this.#windowFrom >= WINDOW_MS) {
      this.#windowFrom = now
      this.#logged = 0
    }
    if (this.#logged >= LOGGED_MAX) {
      this.#unlogged += 1
      return
    }
    this.#logged += 1
    const fields = { where, ...described(error), unlogged: this.#unlogged }
    this.#unlogged = 0
    this.#ports.logger.error(
      fields,
      'internal error: a request failed because of a bug, please report it',
    )
  }
}
