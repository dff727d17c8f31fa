// Reads what a handler has thrown, which may be any value.

import { JobFailure, type JobFailureCause } from './failure.ts'
import { reasonOf } from './payload.ts'

/** These limits only bound a frame. The broker decides what it keeps. */
const CAUSES_MAX = 8
const TEXT_LENGTH_MAX = 8_000
const CUT_MARK = '\n[… cut …]\n'
const FRAME = /^[ \t]+at /m

/** Describes anything that can be thrown, and never throws. */
export function failureOf(error: unknown): JobFailure {
  const chain = [error]
  for (const each of chain)
    for (const cause of causesOf(each))
      if (chain.length <= CAUSES_MAX + 1 && !chain.includes(cause)) chain.push(cause)
  let truncated = chain.length > CAUSES_MAX + 1
  const cut = (text: string): string => {
    if (text.length <= TEXT_LENGTH_MAX) return text
    truncated = true
    const half = Math.floor((TEXT_LENGTH_MAX - CUT_MARK.length) / 2)
    return text.slice(0, half) + CUT_MARK + text.slice(-half)
  }
  const [first, ...causes] = chain.slice(0, CAUSES_MAX + 1).map(each => {
    const message = textAt(each, 'message') ?? reasonOf(each)
    const stack = framesOf(textAt(each, 'stack') ?? '', message)
    return { type: cut(typeOf(each)), message: cut(message), stack: cut(stack) }
  })
  return new JobFailure({ ...(first as JobFailureCause), causes, truncated })
}

/** `instanceof` for a thrown value, which may be a proxy that throws. */
export function isThrown<T>(error: unknown, type: new (...args: never[]) => T): error is T {
  return tried(() => error instanceof type) === true
}

/** A property of a thrown value; undefined if its getter throws. */
export function propertyOf(error: unknown, name: string): unknown {
  return tried(() => (error as Record<string, unknown> | null | undefined)?.[name])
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

function causesOf(error: unknown): unknown[] {
  const isGroup = isThrown(error, AggregateError) || textAt(error, 'name') === 'AggregateError'
  const members =
    isGroup && tried(() => [...(error as AggregateError).errors.slice(0, CAUSES_MAX + 1)])
  const all: unknown[] = [propertyOf(error, 'cause'), ...(members || [])]
  return all.filter(each => each !== undefined && each !== null)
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
