// With `--wait` or `--timeout`, a command also waits for a cluster that is starting, and for nodes that restart.

import { OperationalError, Refused } from '../../base/errors.ts'
import { STATUS } from '../../grpc/grpc-status.ts'
import { attempts, retryClock } from '../../system/retry.ts'
import { CallError } from './connection.ts'
import { safeText } from './output/untrusted.ts'

export const POLL_MS = 250

/** Nodes answer with these while they start, stop or elect a leader. */
const PASSING: ReadonlySet<number> = new Set([
  STATUS.UNAVAILABLE,
  STATUS.DEADLINE_EXCEEDED,
  STATUS.UNKNOWN,
  STATUS.CANCELLED,
  STATUS.RESOURCE_EXHAUSTED,
])

/** When this process stops waiting. Null: its command does not wait. */
let end: number | null = null
let hasSaidWhy = false

/** Makes all calls from now on wait. */
export function startWaiting(timeoutMs: number): void {
  end = performance.now() + timeoutMs
}

export function isWaiting(): boolean {
  return end !== null
}

export function waitLeftMs(): number {
  return end === null ? 0 : Math.max(0, end - performance.now())
}

/** Only the first cause is printed, so that a long wait does not fill a log. */
export function sayWhyWaiting(cause: string): void {
  if (hasSaidWhy) return
  hasSaidWhy = true
  process.stderr.write(
    `Waiting: ${cause
      .split(/\s*\n\s*/)
      .map(safeText)
      .join(' ')}\n`,
  )
}

/** Whether the same call may succeed once the cluster has started. */
export function mayPass(error: unknown): boolean {
  if (error instanceof CallError) return !error.isLasting && PASSING.has(error.code)
  if (error instanceof AggregateError) {
    // The node that has refused a login speaks for those that are down.
    const refusesLogin = (each: unknown): boolean =>
      each instanceof CallError && each.code === STATUS.UNAUTHENTICATED
    return !error.errors.some(refusesLogin) && error.errors.some(mayPass)
  }
  return error instanceof OperationalError && error.code === 'PEER' && mayPass(error.cause)
}

/**
 * Runs `attempt`. A command that waits repeats it for as long as its error may pass.
 *
 * @throws Refused with the last cause when the time is up
 */
export async function patiently<R>(attempt: () => Promise<R>): Promise<R> {
  if (!isWaiting()) return attempt()
  let cause = ''
  for await (const _ of attempts(retryClock, { deadlineMs: waitLeftMs(), pauseMs: POLL_MS })) {
    try {
      return await attempt()
    } catch (error) {
      if (!mayPass(error)) throw error
      cause = (error as Error).message
      if (waitLeftMs() > 0) sayWhyWaiting(cause)
    }
  }
  throw new Refused(`the time is up: ${cause}`)
}
