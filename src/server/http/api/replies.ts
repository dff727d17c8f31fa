// Turns replies into the JSON of responses, and names in JSON into the words of commands.

import { isUtf8 } from 'node:buffer'
import * as z from 'zod'
import type { Bytes } from '../../../api/schemas/common.ts'
import {
  type Arg,
  bufferOf,
  fieldsOf,
  listOf,
  numberOf,
  textOf,
  type Value,
} from '../../../api/value.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import { formatId } from '../../../machine/stream/stream-id.ts'

/** JSON takes six bytes for most control characters. From this size on, a text with any is sent as base64. */
const ESCAPED_BYTES_MAX = 64 * 1024
// biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for them
const ESCAPED = /[\0-\x08\x0b\x0c\x0e-\x1f]/
/** A character of UTF-8 has at most so many bytes after its first. */
const CONTINUATION_BYTES_MAX = 3

export function plainOf(reply: Reply): Value {
  if ('items' in reply) return reply.items.map(plainOf)
  if ('text' in reply) return reply.text
  switch (reply.kind) {
    case 'integer':
    case 'boolean':
      return Number(reply.value)
    case 'bulk':
      return reply.bytes
    case 'id':
      return formatId(reply.id)
    case 'bulks':
      return Array.from({ length: reply.bounds.length / 2 }, (_, i) =>
        reply.bytes.subarray(reply.bounds[2 * i], reply.bounds[2 * i + 1]),
      )
    default:
      return null
  }
}

export function bytesOf(value: Value | undefined): Bytes {
  if (typeof value === 'string') return value
  const bytes = bufferOf(value)
  const text = isUtf8(bytes) ? bytes.toString('utf8') : null
  const isText = text !== null && (bytes.length < ESCAPED_BYTES_MAX || !ESCAPED.test(text))
  return isText ? text : { base64: bytes.toString('base64') }
}

export function bytesOrNull(value: Value | undefined): Bytes | null {
  return value === null || value === undefined ? null : bytesOf(value)
}

/** Null for -1, which commands answer for "none". */
export function numberOrNull(value: Value | undefined): number | null {
  const number = numberOf(value)
  return number < 0 ? null : number
}

/** At most `most` bytes. Text is cut between two characters. */
export function cut(bytes: Uint8Array, most: number): Uint8Array {
  if (bytes.length <= most) return bytes
  let end = most
  const least = Math.max(0, most - CONTINUATION_BYTES_MAX)
  while (end > least && ((bytes[end] as number) & 0xc0) === 0x80) end -= 1
  return bytes.subarray(0, end)
}

export function argOf(name: Bytes): Arg {
  return typeof name === 'string' ? name : Buffer.from(name.base64, 'base64')
}

/** The words of an option; none if its value is undefined. */
export function option(word: string, value: Bytes | number | undefined): Arg[] {
  if (value === undefined) return []
  return [word, typeof value === 'number' ? String(value) : argOf(value)]
}

/** Reads a reply whose maps have the fields of `schema` in snake_case, and 1 and 0 for yes and no. */
export function decode<S extends z.ZodType>(schema: S, value: Value | undefined): z.output<S> {
  return decodeAs(schema, value) as z.output<S>
}

function decodeAs(schema: unknown, value: Value | undefined): unknown {
  if (schema instanceof z.ZodNullable)
    return value === null || value === undefined ? null : decodeAs(schema.unwrap(), value)
  if (schema instanceof z.ZodOptional)
    return value === undefined ? undefined : decodeAs(schema.unwrap(), value)
  if (schema instanceof z.ZodNumber) return numberOf(value)
  if (schema instanceof z.ZodBoolean) return numberOf(value) !== 0
  if (schema instanceof z.ZodUnion) return bytesOf(value)
  if (schema instanceof z.ZodArray) return listOf(value).map(item => decodeAs(schema.element, item))
  if (schema instanceof z.ZodRecord)
    return Object.fromEntries(
      [...fieldsOf(value)].map(([name, item]) => [
        camelCase(name),
        decodeAs(schema.valueType, item),
      ]),
    )
  if (!(schema instanceof z.ZodObject)) return textOf(value)
  const fields = new Map([...fieldsOf(value)].map(([name, item]) => [camelCase(name), item]))
  return Object.fromEntries(
    Object.entries(schema.shape).map(([name, field]) => [name, decodeAs(field, fields.get(name))]),
  )
}

function camelCase(name: string): string {
  return name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())
}
