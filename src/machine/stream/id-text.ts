// Stream IDs as clients write them.
//
// If strict parsing fails, Redis parses each half with strtoull. So leading blanks, zeros and a `+` are
// allowed, and `01-02` is `1-2` (semantics.md 7.1). Plain digits, the usual case, take the fast path.

import type { Argv } from '../../base/argv.ts'
import { type ErrorReply, fail, invalidStreamId } from '../replies/reply.ts'
import { type Half, half, MAX_ID, MIN_ID, nextId, previousId, type StreamId } from './stream-id.ts'

const ZERO = 0x30
const NINE = 0x39
const DASH = 0x2d
const PLUS = 0x2b
const OPEN = 0x28
const STAR = 0x2a
/** Numbers with this many digits are below 2^53. */
const SAFE_DIGITS = 15
const ID_BYTES_MAX = 127
const HALF_LIMIT = 1n << 64n
/** strtoull: blanks (isspace), a sign, digits. */
const LENIENT = /^[ \t\n\v\f\r]*([+-]?)([0-9]+)$/

/** Parses one half. @returns null: it is malformed */
function readHalf(bytes: Buffer, from: number, to: number): Half | null {
  const count = to - from
  if (count === 0) return null
  if (count <= SAFE_DIGITS) {
    let value = 0
    let i = from
    for (; i < to; i += 1) {
      const byte = bytes[i] as number
      if (byte < ZERO || byte > NINE) break
      value = value * 10 + (byte - ZERO)
    }
    if (i === to) return value
  }
  return readLenient(bytes.latin1Slice(from, to))
}

function readLenient(text: string): Half | null {
  const match = LENIENT.exec(text)
  if (match === null) return null
  const value = BigInt(match[2] as string)
  if (value >= HALF_LIMIT) return null
  if (match[1] !== '-') return half(value)
  // Strict parsing accepts `-5` as a negative number, an error. With blanks or zeros, strtoull wraps it around.
  if (/^-[1-9]/.test(text) && value <= 1n << 63n) return null
  return value === 0n ? 0 : half(HALF_LIMIT - value)
}

function readId(bytes: Buffer, from: number, to: number, missing: Half): StreamId | null {
  if (to - from > ID_BYTES_MAX) return null
  // The time is read while the dash is sought, since an XACK has thousands of IDs.
  let dash = from
  let value = 0
  for (; dash < to; dash += 1) {
    const byte = bytes[dash] as number
    if (byte < ZERO || byte > NINE) break
    value = value * 10 + (byte - ZERO)
  }
  const isPlain = dash > from && dash - from <= SAFE_DIGITS && (dash === to || bytes[dash] === DASH)
  while (dash < to && bytes[dash] !== DASH) dash += 1
  const ms = isPlain ? value : readHalf(bytes, from, dash)
  if (ms === null) return null
  if (dash === to) return { ms, seq: missing }
  const seq = readHalf(bytes, dash + 1, to)
  return seq === null ? null : { ms, seq }
}

/**
 * Word i as an ID. `-` and `+` are not allowed.
 *
 * @param missing the sequence if the ID has only a time
 * @returns null: malformed; the error is `invalidStreamId`
 */
export function parseId(argv: Argv, i: number, missing: Half = 0): StreamId | null {
  return readId(argv.buffer, argv.from(i), argv.to(i), missing)
}

/** Words `from` to `to`, `to` excluded, as full IDs. Null: one is malformed. */
export function parseIds(argv: Argv, from: number, to: number = argv.count): StreamId[] | null {
  const ids: StreamId[] = []
  for (let i = from; i < to; i += 1) {
    const id = parseId(argv, i)
    if (id === null) return null
    ids.push(id)
  }
  return ids
}

/** Word i as an ID, or `-` for the lowest and `+` for the highest. */
export function parseOpenId(argv: Argv, i: number, missing: Half = 0): StreamId | null {
  if (argv.length(i) === 1) {
    const byte = argv.buffer[argv.from(i)]
    if (byte === DASH) return MIN_ID
    if (byte === PLUS) return MAX_ID
  }
  return parseId(argv, i, missing)
}

const invalidStart = fail('ERR invalid start ID for the interval')
const invalidEnd = fail('ERR invalid end ID for the interval')

/** Word i as the start of a range. `(` excludes the ID itself. An error if no ID can follow it. */
export function parseRangeStart(argv: Argv, i: number): StreamId | ErrorReply {
  if (argv.buffer[argv.from(i)] !== OPEN || argv.length(i) < 2)
    return parseOpenId(argv, i) ?? invalidStreamId
  const id = readId(argv.buffer, argv.from(i) + 1, argv.to(i), 0)
  return id === null ? invalidStreamId : (nextId(id) ?? invalidStart)
}

/** Word i as the end of a range. An error if no ID can precede it. */
export function parseRangeEnd(argv: Argv, i: number): StreamId | ErrorReply {
  if (argv.buffer[argv.from(i)] !== OPEN || argv.length(i) < 2)
    return parseOpenId(argv, i, MAX_ID.seq) ?? invalidStreamId
  const id = readId(argv.buffer, argv.from(i) + 1, argv.to(i), MAX_ID.seq)
  return id === null ? invalidStreamId : (previousId(id) ?? invalidEnd)
}

/** Whether word i is `*`. */
export function isStar(argv: Argv, i: number): boolean {
  return argv.length(i) === 1 && argv.buffer[argv.from(i)] === STAR
}

/** The time of `ms-*`, or null if word i has another form. */
export function parseTimeWithStar(argv: Argv, i: number): Half | null {
  const from = argv.from(i)
  const to = argv.to(i)
  if (to - from < 3 || to - from > ID_BYTES_MAX) return null
  if (argv.buffer[to - 1] !== STAR || argv.buffer[to - 2] !== DASH) return null
  return readHalf(argv.buffer, from, to - 2)
}
