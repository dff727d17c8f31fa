// The fields of an entry as operators give them: words, JSON, and lines. The readers throw OperationalError CONFIG.

import { isUtf8 } from 'node:buffer'
import {
  decode,
  type Encoding,
  encodingOf,
  markedEncodingOf,
  unitBytesOf,
} from '../../base/text-encoding.ts'
import type { Field } from '../../gen/slotcast/v1/stream.ts'
import { jsonAdvice } from './contexts.ts'
import { refuse } from './output/output.ts'
import { shown } from './output/untrusted.ts'

const LINE_BYTES_MAX = 16 * 1024 * 1024
const MARK_BYTES_MAX = 4
const NEWLINE = 0x0a
const RETURN = 0x0d

/** Node.js has both since version 21, TypeScript's library has not. */
const EXACT_JSON = JSON as unknown as {
  parse(
    text: string,
    reviver: (name: string, value: unknown, context: { source: string }) => unknown,
  ): unknown
  rawJSON(text: string): unknown
  isRawJSON(value: unknown): boolean
}

/** Reads `name=value` words, or one JSON object. */
export function fieldsOfWords(args: readonly string[]): Field[] {
  const [first = ''] = args
  if (args.length === 1 && /^\s*\{(?:\s*["}]|[^=]*$)/.test(first))
    return fieldsOfJson(Buffer.from(first))
  return args.map(word => {
    const at = word.indexOf('=')
    if (at < 1) refuse(`${shown(word)} is not field=value`)
    return { name: Buffer.from(word.slice(0, at)), value: Buffer.from(word.slice(at + 1)) }
  })
}

/** Each member of the object is a field. A string is its value as it is, anything else as JSON. */
export function fieldsOfJson(json: Buffer): Field[] {
  const object = isUtf8(json) ? parseExactly(json.toString()) : null
  if (
    typeof object !== 'object' ||
    object === null ||
    Array.isArray(object) ||
    EXACT_JSON.isRawJSON(object)
  )
    refuse(
      `${shown(json)} is not a JSON object${jsonAdvice(`${json}`)}. Give one object per line, or use --field NAME to take each line as a value`,
    )
  const fields = Object.entries(object).map(([name, value]) => ({
    name: Buffer.from(name),
    value: Buffer.from(typeof value === 'string' ? value : JSON.stringify(value)),
  }))
  return fields.length > 0 ? fields : refuse('an entry needs at least one field')
}

/** Numbers keep their digits, also beyond 2^53. @returns null: it is not JSON */
function parseExactly(text: string): unknown {
  try {
    return EXACT_JSON.parse(text, (_, value, { source }) =>
      typeof value === 'number' ? EXACT_JSON.rawJSON(source) : value,
    )
  } catch {
    return null
  }
}

/**
 * The JSON texts in one line: none if it is blank, and several if a lone CR ends them. A byte order mark may begin any
 * line of files that were concatenated.
 */
export function jsonTextsOf(line: Buffer): readonly Buffer[] {
  if (!isUtf8(line)) return [line]
  const texts = line.toString().split(/(?<=\})\s*\r\s*(?=\{)/)
  return texts.flatMap(text => (text.trim() === '' ? [] : Buffer.from(text.trim())))
}

/**
 * `input` as UTF-8, without a byte order mark.
 *
 * @param isText it cannot be binary data, so UTF-16 is also recognised without a mark
 */
export async function* decodedInput(
  input: AsyncIterable<Buffer>,
  isText: boolean,
): AsyncIterable<Buffer> {
  let encoding: Encoding | null = null
  let kept: Buffer = Buffer.alloc(0)
  let isFirst = true
  const take = (isLast: boolean): Buffer => {
    encoding ??= isText ? encodingOf(kept) : encodingOfLines(kept)
    const end = isLast ? kept.length : wholeCharactersIn(kept, encoding)
    const piece = encoding === 'UTF-8' ? kept : Buffer.from(decode(kept.subarray(0, end), encoding))
    const isMarked = isFirst && markedEncodingOf(piece) === 'UTF-8'
    kept = kept.subarray(end)
    isFirst &&= piece.length === 0
    return isMarked ? piece.subarray(3) : piece
  }
  for await (const chunk of input) {
    kept = kept.length === 0 ? chunk : Buffer.concat([kept, chunk])
    // A mark may come in pieces. A short line must not wait for more.
    if (encoding !== null || kept.length >= MARK_BYTES_MAX || kept.includes(NEWLINE))
      yield take(false)
  }
  if (kept.length > 0) yield take(true)
}

/** Lines may be binary data, so only a mark changes them. */
function encodingOfLines(bytes: Buffer): Encoding {
  const [marked, guessed] = [markedEncodingOf(bytes), encodingOf(bytes)]
  if (marked === null && guessed !== 'UTF-8')
    process.stderr.write(
      `slotcast: the input looks like ${guessed}, but has no byte order mark, so its bytes are stored as they are. Convert text with: iconv -f ${guessed} -t UTF-8\n`,
    )
  return marked ?? 'UTF-8'
}

/** How many of `bytes` can be decoded before more arrive. */
function wholeCharactersIn(bytes: Buffer, encoding: Encoding): number {
  const size = unitBytesOf(encoding)
  const end = bytes.length - (bytes.length % size)
  const isHalf =
    size === 2 &&
    /[\ud800-\udbff]/.test(decode(bytes.subarray(Math.max(end - 2, 0), end), encoding))
  return isHalf ? end - 2 : end
}

/** Passes `input` on, and warns once of a CR that no LF follows. It may be data, so it ends no line. */
export async function* warningOfReturns(input: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  let hasWarned = false
  let last = ''
  const check = (more: string): void => {
    const text = last + more
    last = text.slice(-1)
    if (!/\r[^\n]/.test(text)) return
    hasWarned = true
    process.stderr.write(
      "slotcast: warning: the input has a carriage return (CR) without a line feed, which stays in the value and begins no new entry. Convert CR line ends with: tr '\\r' '\\n'\n",
    )
  }
  for await (const chunk of input) {
    if (!hasWarned) check(chunk.toString('latin1'))
    yield chunk
  }
  // A CR at the very end has no LF either.
  if (!hasWarned) check(' ')
}

/** The lines of `input` as bytes, without their ends. It reads on only when the next line is asked for. */
export async function* linesOf(input: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  let pieces: Buffer[] = []
  let bytes = 0
  const keep = (piece: Buffer): void => {
    bytes += piece.length
    if (bytes > LINE_BYTES_MAX) refuse('it is longer than 16 MiB')
    pieces.push(piece)
  }
  for await (const chunk of input) {
    let from = 0
    for (let end = chunk.indexOf(NEWLINE); end >= 0; end = chunk.indexOf(NEWLINE, from)) {
      keep(chunk.subarray(from, end))
      const line = Buffer.concat(pieces)
      yield line.at(-1) === RETURN ? line.subarray(0, -1) : line
      pieces = []
      bytes = 0
      from = end + 1
    }
    keep(chunk.subarray(from))
  }
  if (bytes > 0) yield Buffer.concat(pieces)
}
