// What a handler's steps, sleeps and waits for signals ask, and what they make of the answers.

import { checkText } from '../arguments.ts'
import { durationOf } from '../consume/duration.ts'
import { UnrecoverableError, UsageError } from '../errors.ts'
import { OptionNames } from '../option-names.ts'
import type { CellCall } from './cell-call.ts'
import type { Answer, Ask, Journal } from './journal.ts'
import { jsonBytesOf, jsonOf, reasonOf, storedValueOf } from './payload.ts'

const SIGNAL_BYTES_MAX = 1024 * 1024
const SIGNAL_NAME_BYTES_MAX = 256

/** The type that a value of the type `T` has after it was stored as JSON. A `Date`, for example, becomes a string. */
export type Stored<T> = T extends { toJSON(): infer Json }
  ? Json
  : T extends object
    ? { [Key in keyof T]: Stored<T[Key]> }
    : T

/** The options of {@link Job.waitFor}. */
export type WaitForOptions = {
  /**
   * How many milliseconds to wait for the signal, counted from the first attempt that waits. By default there is no
   * limit.
   */
  readonly timeoutMs?: number
}

/**
 * What has become of a signal. `accepted` means that the job has this value. `duplicate` means that the job keeps
 * another value, which came first. `late` means that the job's wait has timed out.
 */
export type SignalOutcome = 'accepted' | 'duplicate' | 'late'

const WAIT_NAMES = new OptionNames<WaitForOptions>('waitFor', { timeoutMs: true })

export async function runStep(
  ask: Ask,
  journal: Journal,
  call: CellCall,
  work: () => unknown,
): Promise<unknown> {
  if (typeof work !== 'function') throw new UsageError('step takes a name and a function')
  const known = await ask({ $case: 'step', value: true })
  if (known.$case !== 'empty') return valueIn(known)
  const store = (result: unknown): Promise<Answer> =>
    ask({ $case: 'result', value: resultBytesOf(call.name, result) })
  return valueIn(await journal.runStep(call, work, store))
}

export async function sleepFor(ask: Ask, ms: number): Promise<void> {
  await ask({ $case: 'sleep', value: waitOf('the time of a sleep', ms) })
}

export async function awaitSignal(ask: Ask, options: WaitForOptions): Promise<unknown> {
  WAIT_NAMES.check(options)
  const timeout = limitOf('timeoutMs', options.timeoutMs)
  const answer = await ask({ $case: 'signal', value: { timeout } })
  if (answer.$case !== 'value') return undefined
  // Stubs can send a signal without a value, which must not look like a timeout.
  return answer.value.length === 0 ? true : valueIn(answer)
}

/** Checks a signal, which the outbox's relay would reject only after the commit. @throws UsageError */
export function signalBytesOf(name: string, value: unknown): Buffer {
  checkText('the name of a signal', name ?? '')
  if (Buffer.byteLength(name) > SIGNAL_NAME_BYTES_MAX)
    throw new UsageError(`the name of a signal has at most ${SIGNAL_NAME_BYTES_MAX} bytes`)
  return jsonBytesOf('the value of a signal', value, SIGNAL_BYTES_MAX)
}

/** @returns undefined: there is no limit */
export function limitOf(what: string, ms = Infinity): ReturnType<typeof durationOf> | undefined {
  return ms === Infinity ? undefined : waitOf(what, ms)
}

/** A time such as `dueAt - Date.now()` is negative when the handler runs again, so that counts as 0. */
function waitOf(what: string, ms: number): ReturnType<typeof durationOf> {
  if (typeof ms !== 'number' || !Number.isSafeInteger(Math.ceil(ms)))
    throw new UsageError(`${what} must be a number of milliseconds, not ${String(ms)}`)
  return durationOf(Math.max(0, Math.ceil(ms)))
}

/** Another attempt would run the step again, and fail in the same way. */
function resultBytesOf(name: string, result: unknown): Buffer {
  if (result === undefined) return Buffer.alloc(0)
  try {
    return Buffer.from(jsonOf(`the result of the step ${JSON.stringify(name)}`, result))
  } catch (error) {
    throw new UnrecoverableError(reasonOf(error))
  }
}

function valueIn({ value }: Answer): unknown {
  return Buffer.isBuffer(value) ? storedValueOf(value) : undefined
}
