// The parts of a typed call's command. A mapping lists them in the order of the arguments.
//
// A message cannot tell an empty key from a forgotten one, so an empty key is refused here, though RESP allows it:
// forgetting is the likelier case.

import { limits } from '../../../base/limits.ts'
import type { Duration } from '../../../gen/google/protobuf/duration.ts'
import {
  ReferencePolicy,
  type StreamPosition,
  type TrimPolicy,
} from '../../../gen/slotcast/v1/stream.ts'
import type { ArgvBuilder } from '../argv-builder.ts'

/** What is wrong with a request, or null. */
export type Fault = string | null

/** Writes arguments from the request. */
export type ArgsWriter<Q> = (request: Q, args: ArgvBuilder) => Fault

/** A part of a command: a word, or what is written from the request. */
export type CommandPart<Q> = string | ArgsWriter<Q>

/** The value of a field. A Duration is written in milliseconds. */
type Value = Uint8Array | string | number | bigint | Duration

/** A message with a field `F` of type `V`. */
type Has<F extends string, V> = { readonly [N in F]: V }
/** A message with a field `F` that may be missing. */
type May<F extends string, V> = { readonly [N in F]?: V | undefined }

const MS_PER_SECOND = 1000n
const NANOS_PER_MS = 1_000_000

/** Writes a command. @returns the first fault of its parts */
export function writeCommand<Q>(
  parts: readonly CommandPart<Q>[],
  request: Q,
  args: ArgvBuilder,
): Fault {
  for (const part of parts) {
    if (typeof part === 'string') {
      args.text(part)
      continue
    }
    const fault = part(request, args)
    if (fault !== null) return fault
  }
  return null
}

/** The name of a field in its .proto file. */
function protoName(field: string): string {
  return field.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`)
}

/** Checks a key or name in `field`. */
export function nameFault(field: string, name: Uint8Array): Fault {
  if (name.length === 0) return `${protoName(field)} is required`
  if (name.length <= limits.keyBytesMax) return null
  return `${protoName(field)} is over ${limits.keyBytesMax} bytes`
}

export function keyFault(key: Uint8Array): Fault {
  return nameFault('key', key)
}

/** Whole milliseconds of a Duration, rounded up; null: below zero, or not a Duration. */
export function milliseconds(duration: Duration): bigint | null {
  const { seconds, nanos } = duration
  if (seconds < 0n || nanos < 0 || nanos > 999_999_999) return null
  return seconds * MS_PER_SECOND + BigInt(Math.ceil(nanos / NANOS_PER_MS))
}

/** Writes the value of `field`. */
export function write(args: ArgvBuilder, field: string, value: Value): Fault {
  if (typeof value !== 'object') {
    args.text(String(value))
  } else if (value instanceof Uint8Array) {
    args.bytes(value)
  } else {
    const ms = milliseconds(value)
    if (ms === null) return `${protoName(field)} is negative or malformed`
    args.text(String(ms))
  }
  return null
}

/** Whether a field is missing, zero or empty. */
function isUnset(value: unknown): boolean {
  return !value || (value as { length?: number }).length === 0
}

/** Writes nothing, but refuses a request without the field. */
export function required<F extends string>(field: F): ArgsWriter<Has<F, unknown>> {
  return request => (isUnset(request[field]) ? `${protoName(field)} is required` : null)
}

/** Writes nothing, but refuses a request in which the repeated field is empty. */
export function some<F extends string>(field: F): ArgsWriter<Has<F, readonly unknown[]>> {
  return request => (request[field].length === 0 ? `${field} is empty` : null)
}

/** A key or another name, which may not be empty. */
export function name<F extends string>(field: F): ArgsWriter<Has<F, Uint8Array>> {
  return (request, args) => nameFault(field, request[field]) ?? write(args, field, request[field])
}

export const key = name('key')

/** The value of a field. @param missing is written if the field is not present */
export function value<F extends string>(field: F, missing: Value = 0n): ArgsWriter<May<F, Value>> {
  return (request, args) => write(args, field, request[field] ?? missing)
}

/** The value of a field. @param instead is written if the value is zero or empty */
export function nonzero<F extends string>(field: F, instead: Value): ArgsWriter<Has<F, Value>> {
  return (request, args) => write(args, field, isUnset(request[field]) ? instead : request[field])
}

/** `word value`, unless the value is zero or empty. `''` is no word. */
export function option<F extends string>(word: string, field: F): ArgsWriter<Has<F, Value>> {
  return (request, args) => {
    if (isUnset(request[field])) return null
    if (word !== '') args.text(word)
    return write(args, field, request[field])
  }
}

/** `word value` if the field is present, also if the value is zero. */
export function present<F extends string>(word: string, field: F): ArgsWriter<May<F, Value>> {
  return (request, args) => {
    const value = request[field]
    if (value === undefined) return null
    args.text(word)
    return write(args, field, value)
  }
}

/** The parts for a message in `field`, if it is present. */
export function within<F extends string, M>(
  field: F,
  parts: readonly CommandPart<M>[],
): ArgsWriter<May<F, M>> {
  return (request, args) => {
    const message = request[field]
    return message === undefined ? null : writeCommand<M>(parts, message, args)
  }
}

/** The word for the chosen field of a oneof, and its value. Of a boolean only the word is written, if it is true. */
export function oneof<F extends string, C extends string>(
  field: F,
  words: Readonly<Record<C, string>>,
): ArgsWriter<May<F, { readonly $case: C; readonly value: Value | boolean }>> {
  return (request, args) => {
    const chosen = request[field]
    if (chosen === undefined || chosen.value === false) return null
    args.text(words[chosen.$case])
    return chosen.value === true ? null : write(args, chosen.$case, chosen.value)
  }
}

/** The word for a request; none if it is `''`. */
export function word<Q>(of: (request: Q) => string): ArgsWriter<Q> {
  return (request, args) => {
    const chosen = of(request)
    if (chosen !== '') args.text(chosen)
    return null
  }
}

/** `yes` if the field is true, else `otherwise` or nothing. */
export function flag<F extends string>(
  field: F,
  yes: string,
  otherwise = '',
): ArgsWriter<Has<F, boolean>> {
  return word(request => (request[field] ? yes : otherwise))
}

/**
 * The word for an enum's value. `''` is not written. If 0, which is unspecified, has no word, the field is required.
 */
export function choice<F extends string>(
  field: F,
  words: Readonly<Record<number, string>>,
): ArgsWriter<Has<F, number>> {
  return (request, args) => {
    const word = words[request[field]]
    if (word === undefined) return `${protoName(field)} is ${0 in words ? 'unknown' : 'required'}`
    if (word !== '') args.text(word)
    return null
  }
}

/** All values of a repeated field. */
export function each<F extends string>(field: F): ArgsWriter<Has<F, readonly Value[]>> {
  return (request, args) => {
    for (const value of request[field]) write(args, field, value)
    return null
  }
}

/** Keys, of which there is at least one. */
export function keys(request: Has<'keys', readonly Uint8Array[]>, args: ArgvBuilder): Fault {
  if (request.keys.length === 0) return 'keys is empty'
  for (const key of request.keys) {
    const fault = keyFault(key)
    if (fault !== null) return `keys: ${fault}`
    args.bytes(key)
  }
  return null
}

/** The number of keys, and the keys. */
export function countedKeys(request: Has<'keys', readonly Uint8Array[]>, args: ArgvBuilder): Fault {
  return write(args, 'keys', request.keys.length) ?? keys(request, args)
}

/** `word seconds` if the Duration is present, rounded up. */
export function seconds<F extends string>(word: string, field: F): ArgsWriter<May<F, Duration>> {
  return (request, args) => {
    const duration = request[field]
    if (duration === undefined) return null
    args.text(word)
    const ms = milliseconds(duration)
    return write(args, field, ms === null ? duration : (ms + MS_PER_SECOND - 1n) / MS_PER_SECOND)
  }
}

/** What becomes of references. The default is not written. */
export const references = choice('references', {
  [ReferencePolicy.REFERENCE_POLICY_UNSPECIFIED]: '',
  [ReferencePolicy.REFERENCE_POLICY_KEEP]: 'KEEPREF',
  [ReferencePolicy.REFERENCE_POLICY_DELETE]: 'DELREF',
  [ReferencePolicy.REFERENCE_POLICY_ACKED]: 'ACKED',
})

/** `IDS n id ...` */
export const countedIds: readonly CommandPart<Has<'ids', readonly string[]>>[] = [
  some('ids'),
  'IDS',
  ({ ids }, args) => write(args, 'ids', ids.length),
  each('ids'),
]

/** Writes nothing, but refuses an `amount` that is not finite. */
export const finiteAmount: ArgsWriter<Has<'amount', number>> = ({ amount }) =>
  Number.isFinite(amount) ? null : 'amount is not finite'

/** The count of SRANDMEMBER and its kin, which is negative if members may repeat. */
export const randomCount: ArgsWriter<Has<'count', bigint> & Has<'allowRepeats', boolean>> = (
  { count, allowRepeats },
  args,
) => {
  const wanted = count === 0n ? 1n : count
  return write(args, 'count', allowRepeats ? -wanted : wanted)
}

/** Cursor of a scan before the first page and after the last. */
export const SCAN_END = '0'
const PAGE_TOKEN = /^[1-9]\d{0,19}$/

type Page = { readonly pageToken: string; readonly pageSize: number; readonly match: Uint8Array }

/** `cursor [MATCH pattern] [COUNT n]` */
export const page: readonly CommandPart<Page>[] = [
  ({ pageToken }) =>
    pageToken === '' || PAGE_TOKEN.test(pageToken) ? null : 'page_token is not one of ours',
  nonzero('pageToken', SCAN_END),
  option('MATCH', 'match'),
  option('COUNT', 'pageSize'),
]

type Reading = {
  readonly count: bigint
  readonly maxCount: bigint
  readonly maxBytes: bigint
  readonly block: Duration | undefined
}

/** What XREAD and XREADGROUP take: limits, and how long to wait. */
export const reading: readonly CommandPart<Reading>[] = [
  option('COUNT', 'count'),
  option('MAXCOUNT', 'maxCount'),
  option('MAXSIZE', 'maxBytes'),
  present('BLOCK', 'block'),
]

/** `STREAMS key ... id ...`. An empty position is `newest`. */
export function streams(newest: '$' | '>'): ArgsWriter<Has<'streams', readonly StreamPosition[]>> {
  return (request, args) => {
    if (request.streams.length === 0) return 'streams is empty'
    args.text('STREAMS')
    for (const { key } of request.streams) {
      const fault = keyFault(key)
      if (fault !== null) return `streams: ${fault}`
      args.bytes(key)
    }
    for (const { after } of request.streams) args.text(after === '' ? newest : after)
    return null
  }
}

const TRIM: readonly CommandPart<TrimPolicy>[] = [
  ({ strategy }, args) => {
    if (strategy === undefined) return 'the trim policy has no strategy'
    args.text(strategy.$case === 'maxLength' ? 'MAXLEN' : 'MINID')
    return null
  },
  flag('approximate', '~', '='),
  ({ strategy }, args) => write(args, 'strategy', strategy?.value ?? ''),
  present('LIMIT', 'limit'),
  references,
]

/** `MAXLEN | MINID ~ | = threshold [LIMIT n] [KEEPREF | DELREF | ACKED]` */
export function trim<F extends string>(field: F): ArgsWriter<May<F, TrimPolicy>> {
  return within(field, TRIM)
}

/** Whether a call may wait. */
export function waits(request: May<'block', Duration>): boolean {
  return request.block !== undefined
}

type Waiting = { readonly block: Duration | undefined }

/** The command, or its form that waits. */
export function waiting(command: string): CommandPart<Waiting> {
  const blocking = `B${command}`
  return word(request => (waits(request) ? blocking : command))
}

/** Writes how long to wait, in seconds to the millisecond, if the call may wait. */
export function timeout({ block }: Waiting, args: ArgvBuilder): Fault {
  if (block === undefined) return null
  const ms = milliseconds(block)
  if (ms === null) return 'block is negative or malformed'
  const rest = ms % MS_PER_SECOND
  const seconds = String(ms / MS_PER_SECOND)
  args.text(rest === 0n ? seconds : `${seconds}.${String(rest).padStart(3, '0')}`)
  return null
}
