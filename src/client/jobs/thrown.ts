// Reads what a handler has thrown, which may be any value.

import { types } from 'node:util'
import { limits } from '../../base/limits.ts'
import { VERDICT } from '../errors.ts'
import { JobFailure, type JobFailureCause } from './failure.ts'
import { QUOTES_DATA, reasonOf } from './payload.ts'

/** These limits only bound a frame. The broker decides what it keeps. */
const CAUSES_MAX = 8
const TEXT_LENGTH_MAX = 8_000
/** A getter can make causes without end. */
const VISITS_MAX = 16_384
const CUT_MARK = '\n[… cut …]\n'
/** The errors of release 0.5 and older have no mark, so their names tell what they mean. */
const UNMARKED = new Map<unknown, string>([
  ['RetryLater', 'later'],
  ['UnrecoverableError', 'unrecoverable'],
])
const FRAME = /^[ \t]+at /m

/** Describes anything that can be thrown, and never throws. */
export function failureOf(error: unknown): JobFailure {
  return describe(error, () => false)
}

/** The failure for logs and spans, which people read who may not see a job's data or an error's properties. */
export function shownFailureOf(error: unknown): JobFailure {
  return describe(error, isWithheld)
}

/** `reasonOf` for logs. */
export function shownReasonOf(error: unknown): string {
  return isWithheld(error) ? typeOf(error) : reasonOf(error)
}

/** An object without a message could be described only by its properties. */
function isWithheld(error: unknown): boolean {
  if (propertyOf(error, QUOTES_DATA) === true) return true
  return Object(error) === error && textAt(error, 'message') === undefined
}

/**
 * What a handler has asked for by its error. A group of errors asks for something only if all its members do.
 *
 * @returns a number: the delay of `RetryLater`; null: it is an ordinary failure
 */
export function verdictOf(error: unknown): number | 'unrecoverable' | null {
  const all = new Set([error])
  let delayMs: number | null = null
  let isUnrecoverable = false
  for (const each of all) {
    const verdict =
      propertyOf(each, VERDICT) ?? UNMARKED.get(types.isNativeError(each) && textAt(each, 'name'))
    const asked = verdict === 'later' ? propertyOf(each, 'delayMs') : undefined
    if (verdict === 'unrecoverable') isUnrecoverable = true
    else if (typeof asked === 'number' && asked >= 0 && asked <= limits.durationMsMax)
      delayMs = Math.max(delayMs ?? 0, asked)
    else {
      const members = membersOf(each)
      for (const member of members) all.add(member)
      if (members.length === 0 || all.size > VISITS_MAX) return null
    }
  }
  return isUnrecoverable ? 'unrecoverable' : delayMs
}

/** @param hasOnlyType whether to leave out the texts and the causes of an error */
function describe(error: unknown, hasOnlyType: (error: unknown) => boolean): JobFailure {
  const chain: unknown[] = []
  walkCauses(error, each => {
    chain.push(each)
    return !hasOnlyType(each)
  })
  // The root of a chain says most, so the middle goes.
  const excess = Math.max(0, chain.length - 1 - CAUSES_MAX)
  chain.splice(1 + CAUSES_MAX / 2, excess)
  let truncated = excess > 0
  const cut = (text: string): string => {
    if (text.length <= TEXT_LENGTH_MAX) return text
    truncated = true
    const half = Math.floor((TEXT_LENGTH_MAX - CUT_MARK.length) / 2)
    return text.slice(0, half) + CUT_MARK + text.slice(-half)
  }
  const [first, ...causes] = chain.map(each => {
    if (hasOnlyType(each)) return { type: cut(typeOf(each)), message: '', stack: '' }
    const message = textAt(each, 'message') ?? reasonOf(each)
    const stack = framesOf(textAt(each, 'stack') ?? '', message)
    return { type: cut(typeOf(each)), message: cut(message), stack: cut(stack) }
  })
  return new JobFailure({ ...(first as JobFailureCause), causes, truncated })
}

/** Goes through an error, its causes and its members. @param visit returns whether to go on below that one */
export function walkCauses(error: unknown, visit: (each: unknown) => boolean): void {
  const all = new Set([error])
  for (const each of all)
    if (visit(each) && all.size < VISITS_MAX)
      for (const cause of [propertyOf(each, 'cause'), ...membersOf(each)])
        if (cause !== undefined && cause !== null) all.add(cause)
}

/** `instanceof` for a thrown value, which may be a proxy that throws. */
export function isThrown<T>(error: unknown, type: new (...args: never[]) => T): error is T {
  return tried(() => error instanceof type) === true
}

/** A property of a thrown value; undefined if its getter throws. */
export function propertyOf(error: unknown, name: string | symbol): unknown {
  return tried(() => (error as Record<typeof name, unknown> | null | undefined)?.[name])
}

function tried<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}

function textAt(error: unknown, name: string): string | undefined {
  const value = propertyOf(error, name)
  return typeof value === 'string' ? value : undefined
}

/** The errors of `Promise.any`, or those of a block with `using` and of its disposal. */
function membersOf(error: unknown): unknown[] {
  const name = textAt(error, 'name')
  if (name === 'SuppressedError')
    return [propertyOf(error, 'suppressed'), propertyOf(error, 'error')]
  if (name !== 'AggregateError' && !isThrown(error, AggregateError)) return []
  return tried(() => [...(error as AggregateError).errors.slice(0, VISITS_MAX)]) ?? []
}

/** A subclass of Error that sets no `name` inherits `Error`, so its class says more. */
function typeOf(error: unknown): string {
  if (error === null) return 'null'
  if (typeof error !== 'object') return typeof error
  const name = textAt(error, 'name')
  if (name && name !== 'Error') return name
  return textAt(propertyOf(error, 'constructor'), 'name') || name || 'Object'
}

/** A stack begins with the message, which may itself have lines that look like frames. */
function framesOf(stack: string, message: string): string {
  const at = stack.indexOf(message)
  const isInTitle = at >= 0 && !stack.slice(0, at).includes('\n')
  const rest = isInTitle ? stack.slice(at + message.length) : stack
  const first = rest.search(FRAME)
  return first < 0 ? '' : rest.slice(first)
}
