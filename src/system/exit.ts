// Ends the process after an error, with an exit code and a last message.

import { AssertionFailure } from '../base/assert.ts'
import { OperationalError } from '../base/errors.ts'
import { described, FatalError, type Faults } from '../base/faults.ts'
import type { SystemLog } from './log.ts'

/** Exit codes: 1 for an operational error, 70 for a bug (EX_SOFTWARE of sysexits.h). */
export const EXIT_OPERATIONAL = 1
export const EXIT_ASSERTION = 70

/** Writes `reason` to the log and to standard error, then exits. */
export function exitWith(log: SystemLog, code: number, reason: string): never {
  process.stderr.write(`slotcast: ${reason}\n`)
  log.logger.error({ code }, reason)
  log.flush()
  process.exit(code)
}

/**
 * Handles uncaught errors: a bug ends the process with code 70, an operational error with 1. Once `faults`
 * returns a value, the node survives bugs that did not affect replicated state (base/faults.ts).
 */
export function handleUncaught(log: SystemLog, faults: () => Faults | null): void {
  const end = (thrown: unknown): void => {
    const isVital = thrown instanceof FatalError
    const survivor = isVital ? null : faults()
    if (survivor !== null) {
      survivor.survive(thrown, 'a callback of a server')
      return
    }
    const error = isVital ? thrown.cause : thrown
    if (error instanceof OperationalError) exitWith(log, EXIT_OPERATIONAL, error.message)
    const kind = error instanceof AssertionFailure ? 'assertion failed' : 'unexpected error'
    const stack = error instanceof Error ? error.stack : String(error)
    log.logger.error({ stack }, kind)
    const what = isVital ? `${thrown.message}: ` : ''
    exitWith(log, EXIT_ASSERTION, `${what}${kind}: ${described(error).error}`)
  }
  process.on('uncaughtException', end)
  process.on('unhandledRejection', end)
}
