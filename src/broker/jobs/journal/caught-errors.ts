// Stores the errors that a handler has gone on past, and forgets those that have ended its attempt.
//
// Whatever the worker has sent later waits for that, so no fallback runs before the error that has led to it is safe.

import { STEP_ERRORS_LEVEL } from '../../../base/level.ts'
import { isError } from '../../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../../machine/replies/reply.ts'
import type { Order } from '../../../machine/stream/journal/cell.ts'
import { badName } from '../../../machine/stream/journal/errors.ts'
import { CELLS_MAX, type Ending } from '../../../machine/stream/journal/format.ts'
import { isTransient } from '../commands.ts'
import { NO_BYTES } from '../replies.ts'
import type { CellUses } from '../work/attempt.ts'
import { UNORDERED } from './call-order.ts'
import { FULL_RETRY_MS, type HeldJob } from './cell-call.ts'
import { type Errors, endingWord, isName } from './cell-messages.ts'

const ERROR_BYTES_MAX = 64 * 1024

const badErrors = fail(
  `ERR a message has at most ${CELLS_MAX} caught errors, of at most ${ERROR_BYTES_MAX} bytes each`,
)

export function hasErrors({ caught = [], rethrown = [], outlasted = [] }: Errors): boolean {
  return caught.length + rethrown.length + outlasted.length > 0
}

export function outlastedBy(uses: CellUses | null, { rethrown }: Errors): string[] {
  const ended = new Set(rethrown)
  return [...(uses?.errors ?? [])].flatMap(([name, isKnown]) =>
    isKnown || ended.has(name) ? [] : name,
  )
}

/**
 * Whether a run has only thrown an error for which an earlier attempt has already failed. A handler that lets ten steps
 * fail and then throws the first error would otherwise need ten attempts to retry them all.
 */
export function hasTriedNothing(uses: CellUses | null, { rethrown = [] }: Errors): boolean {
  if (uses === null || uses.hasFailedStep || rethrown.length === 0) return false
  return rethrown.every(name => uses.errors.get(name) === true)
}

export function errorsFault({ caught = [], rethrown = [] }: Errors): ErrorReply | null {
  const fits = caught.every(({ error }) => error.length <= ERROR_BYTES_MAX)
  if (!fits || caught.length + rethrown.length > CELLS_MAX) return badErrors
  const areNames = caught.every(({ name, previous }) => isName(name) && isName(previous || name))
  return areNames && rethrown.every(isName) ? null : badName
}

/** A handler that has compensated and then throws an unrelated error may expect a retry of the step, and gets none. */
export function warnOfKeptError({ attempt, stream }: HeldJob, { rethrown = [] }: Errors): void {
  const uses = attempt.cells
  const name = uses?.errors.keys().toArray().at(-1)
  if (name === undefined || uses?.hasFailedStep || rethrown.length > 0) return
  if (uses?.byName.values().some(({ isResult }) => isResult)) return
  stream.link.warn(
    `job ${attempt.entry} has run no step, and its next attempt gets the recorded error of ${JSON.stringify(name)} again. To retry that step, throw its error again, or make it the cause of yours`,
  )
}

/** @param done gets the first error with which the shard has refused one for good, if any */
export function storeErrors(
  { attempt, stream: { link, cells } }: HeldJob,
  { caught = [], rethrown = [], outlasted = [] }: Errors,
  done: (refusal: ErrorReply | null) => void,
): void {
  const { commands } = link.host
  let left = caught.length + rethrown.length + outlasted.length
  let refusal: ErrorReply | null = null
  const store = (kind: Ending, name: string, order: Order, value: Uint8Array): void => {
    const command = { attempt, name, kind, argument: endingWord(order, value), done: take }
    function take(reply: Reply): void {
      if (isError(reply) && isTransient(reply) && attempt.isLeased) {
        link.warnOf(reply)
        commands.after(FULL_RETRY_MS, () => {
          cells.add(command)
          link.host.proceed()
        })
        return
      }
      if (isError(reply) && kind === 'caught') refusal ??= reply
      left -= 1
      if (left === 0) done(refusal)
    }
    cells.add(command)
  }
  if (left === 0 || commands.ports.directory.map().level < STEP_ERRORS_LEVEL) done(null)
  else {
    const { branches, errors } = attempt.cells ?? {}
    for (const { name, error, previous } of caught) {
      if (error.length > 0 && errors && errors.size < CELLS_MAX) errors.set(name, false)
      store('caught', name, branches?.order.orderOfCaught(name, previous) ?? UNORDERED, error)
    }
    for (const name of outlasted) store('outlasted', name, UNORDERED, NO_BYTES)
    for (const name of rethrown) store('rethrown', name, UNORDERED, NO_BYTES)
  }
}
