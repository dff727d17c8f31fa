// The wire format of a command: a RESP array of bulk strings, parsed without copying.
//
//   *<count>\r\n ( $<length>\r\n <bytes> \r\n ) x count
//
// The state machine parses log entries with it, because a payload holds commands in the bytes in which they arrived
// (docs/internals/formats.md). Everything that the RESP server's decoder accepts must be accepted here as well.

import type { Argv } from './argv.ts'
import { limits } from './limits.ts'

const CR = 0x0d
const LF = 0x0a
const STAR = 0x2a
const DOLLAR = 0x24
const ZERO = 0x30
const NINE = 0x39
const MINUS = 0x2d

/** The command is not complete yet. */
export const INCOMPLETE = 0
/** Errors are negative, so that one number is either the end of the command or an error. */
export const FAULT_COUNT = -1
export const FAULT_COUNT_LINE = -2
export const FAULT_NO_DOLLAR = -3
export const FAULT_LENGTH = -4
export const FAULT_LENGTH_LINE = -5
export const FAULT_TOO_LARGE = -6

/**
 * Whether replicas can read `argv` from an entry of the log. They all end with an entry that they cannot read, so this
 * is asked of every command before it is proposed.
 */
export function fitsEntry(argv: Argv): boolean {
  const bytes = argv.end - argv.start
  if (argv.count > limits.argsMax || bytes > limits.commandBytesMax) return false
  if (bytes <= limits.valueBytesMax) return true
  for (let i = 0; i < argv.count; i += 1) if (argv.length(i) > limits.valueBytesMax) return false
  return true
}

/** Results of `readLine`: the number, and the position after its line. */
let lineValue = 0
let lineEnd = 0

/**
 * Reads a decimal number and its CRLF. Sets `lineValue` and `lineEnd`.
 *
 * @returns 1 read, 0 the line is incomplete, -1 not a number, -2 the line is too long
 */
function readLine(buffer: Uint8Array, from: number, to: number): number {
  let i = from
  let negative = false
  if (i < to && buffer[i] === MINUS) {
    negative = true
    i += 1
  }
  let value = 0
  let digits = 0
  while (i < to) {
    const byte = buffer[i] as number
    if (byte === CR) break
    if (byte < ZERO || byte > NINE || digits > 15) {
      // An incomplete line is checked for its length only, a complete one for its content.
      for (let k = i; k < to && k - from <= limits.inlineBytesMax; k += 1)
        if (buffer[k] === CR) return -1
      return to - from > limits.inlineBytesMax ? -2 : 0
    }
    value = value * 10 + (byte - ZERO)
    digits += 1
    i += 1
  }
  if (i + 1 >= to) return 0
  if (digits === 0 || buffer[i + 1] !== LF) return -1
  lineValue = negative ? -value : value
  lineEnd = i + 2
  return 1
}

/** Numbers with more digits are left to `parseMultibulk`. */
const DIGITS_SHORT = 4
/** `$0`, and twice CRLF. */
const EMPTY_WORD_BYTES = 6

/**
 * Parses a whole command with short counts and lengths, which nearly all are, in one loop.
 *
 * @returns the position after the command; 0: it is longer, incomplete or malformed, and `argv` is not valid
 */
export function parseWhole(argv: Argv, buffer: Buffer, from: number, to: number): number {
  if (to - from < 4 + EMPTY_WORD_BYTES || buffer[from] !== STAR) return 0
  let at = from + 1
  let count = 0
  let byte = buffer[at] as number
  for (let left = DIGITS_SHORT; left > 0 && byte >= ZERO && byte <= NINE; left -= 1) {
    count = count * 10 + byte - ZERO
    at += 1
    byte = buffer[at] as number
  }
  if (byte !== CR || buffer[at + 1] !== LF) return 0
  at += 2
  if (count === 0 || count * EMPTY_WORD_BYTES > to - at) return 0
  argv.reset(count)
  argv.count = count
  if (argv.buffer !== buffer) argv.buffer = buffer
  argv.start = from
  return parseWords(argv, 0, at, to)
}

/** Parses the words from word `first` on, which begins at `position`. @returns as `parseWhole` does */
function parseWords(argv: Argv, first: number, position: number, to: number): number {
  const { bounds, buffer, count } = argv
  let at = position
  for (let i = first * 2; i < count * 2; i += 2) {
    if (to - at < EMPTY_WORD_BYTES || buffer[at] !== DOLLAR) return 0
    let length = (buffer[at + 1] as number) - ZERO
    if (length < 0 || length > 9) return 0
    at += 2
    let byte = buffer[at] as number
    for (let left = DIGITS_SHORT - 1; left > 0 && byte >= ZERO && byte <= NINE; left -= 1) {
      length = length * 10 + byte - ZERO
      at += 1
      byte = buffer[at] as number
    }
    if (byte !== CR || buffer[at + 1] !== LF) return 0
    at += 2
    bounds[i] = at
    at += length
    bounds[i + 1] = at
    at += 2
    if (at > to) return 0
  }
  if (at - argv.start > limits.commandBytesMax) return 0
  argv.end = at
  return at
}

/**
 * Parses the command at `from`, which often begins with the same words as the one in `argv`. These are compared, and
 * only the others are parsed.
 *
 * @param argv holds a command of the same buffer. It is not valid if the result is 0
 * @param view of the buffer, to compare four bytes at once
 * @returns how many of the first words are the same; the last one never counts. 0: use `parseMultibulk`
 */
export function parseNext(argv: Argv, view: DataView, from: number): number {
  const { bounds, count, start, buffer } = argv
  if (count < 2) return 0
  const most = Math.min((bounds[count * 2 - 3] as number) + 2 - start, buffer.length - from)
  let equal = 0
  while (equal <= most - 4 && view.getInt32(start + equal) === view.getInt32(from + equal))
    equal += 4
  while (equal < most && buffer[start + equal] === buffer[from + equal]) equal += 1
  const limit = start + equal - 2
  const shift = from - start
  let same = 0
  while (same < count - 1 && (bounds[same * 2 + 1] as number) <= limit) {
    bounds[same * 2] = (bounds[same * 2] as number) + shift
    bounds[same * 2 + 1] = (bounds[same * 2 + 1] as number) + shift
    same += 1
  }
  if (same === 0) return 0
  if (same === 1) argv.reset(count)
  const at = (bounds[same * 2 - 1] as number) + 2
  argv.count = count
  argv.start = from
  return parseWords(argv, same, at, buffer.length) > 0 ? same : 0
}

/**
 * Parses one command that begins at `from` with `*`.
 *
 * A count of 0 or -1 is a command without arguments, which callers skip.
 *
 * @param argv receives the arguments. Valid only if the result is positive
 * @returns the position after the command, INCOMPLETE, or a FAULT
 */
export function parseMultibulk(argv: Argv, buffer: Buffer, from: number, to: number): number {
  const whole = parseWhole(argv, buffer, from, to)
  if (whole > 0) return whole
  if (buffer[from] !== STAR) return FAULT_COUNT
  const head = readLine(buffer, from + 1, to)
  if (head <= 0) return head === 0 ? INCOMPLETE : head === -1 ? FAULT_COUNT : FAULT_COUNT_LINE
  const count = lineValue
  if (count > limits.argsMax) return FAULT_COUNT
  let position = lineEnd
  argv.reset(count > 0 ? Math.min(count, to - position) : 0)
  for (let i = 0; i < count; i += 1) {
    if (position >= to) return INCOMPLETE
    if (buffer[position] !== DOLLAR) return FAULT_NO_DOLLAR
    const line = readLine(buffer, position + 1, to)
    if (line <= 0) return line === 0 ? INCOMPLETE : line === -1 ? FAULT_LENGTH : FAULT_LENGTH_LINE
    if (lineValue < 0 || lineValue > limits.valueBytesMax) return FAULT_LENGTH
    const start = lineEnd
    const end = start + lineValue
    if (end - from > limits.commandBytesMax) return FAULT_TOO_LARGE
    if (end + 2 > to) return INCOMPLETE
    argv.push(start, end)
    position = end + 2
  }
  argv.buffer = buffer
  argv.start = from
  argv.end = position
  return position
}
