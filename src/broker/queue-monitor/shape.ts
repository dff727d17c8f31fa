// The shape of a value in a reply. One declaration gives its type, and writes and reads it.

import { assert } from '../../base/assert.ts'
import { array, integer, NULL, type Reply, text } from '../../machine/replies/reply.ts'
import { nameReply } from '../../machine/stream/commands/group-lookup.ts'

export interface ReplySchema<T> {
  write(value: T): Reply
  /** Throws if the reply has another shape. */
  read(reply: Reply): T
}

export type ShapeValue<S> = S extends ReplySchema<infer T> ? T : never

const DECIMALS = 1000

/** `value` as a DECIMAL has it. */
export function rounded(value: number): number {
  return Math.round(value * DECIMALS) / DECIMALS
}

function textOf(reply: Reply, encoding: 'utf8' | 'latin1'): string {
  if (reply.kind === 'text') return reply.text
  assert(reply.kind === 'bulk', () => `expected a string in a reply, got ${reply.kind}`)
  const { buffer, byteOffset, length } = reply.bytes
  return Buffer.from(buffer, byteOffset, length).toString(encoding)
}

function itemsOf(reply: Reply): readonly Reply[] {
  assert('items' in reply, () => `expected an array in a reply, got ${reply.kind}`)
  return reply.items
}

export const WHOLE: ReplySchema<number> = {
  write: value => integer(Math.round(Math.min(value, Number.MAX_SAFE_INTEGER))),
  read(reply) {
    assert(reply.kind === 'integer', () => `expected a number in a reply, got ${reply.kind}`)
    return Number(reply.value)
  },
}

/** A string with at most three decimals, because RESP2 has no fractions. */
export const DECIMAL: ReplySchema<number> = {
  write: value => text(String(rounded(value))),
  read: reply => Number(textOf(reply, 'latin1')),
}

/** 0 or 1. */
export const FLAG: ReplySchema<boolean> = {
  write: value => integer(Number(value)),
  read: reply => WHOLE.read(reply) !== 0,
}

export const TEXT: ReplySchema<string> = { write: text, read: reply => textOf(reply, 'utf8') }

/** Any bytes, as latin1 text: a key, or the name of a group or a consumer. */
export const NAME: ReplySchema<string> = {
  write: nameReply,
  read: reply => textOf(reply, 'latin1'),
}

/** A text that is one of the words `W`. */
export function word<W extends string>(): ReplySchema<W> {
  return TEXT as ReplySchema<W>
}

export function orNull<T>(shape: ReplySchema<T>): ReplySchema<T | null> {
  return {
    write: value => (value === null ? NULL : shape.write(value)),
    read: reply => (reply.kind === 'null' ? null : shape.read(reply)),
  }
}

export function listOf<T>(shape: ReplySchema<T>): ReplySchema<readonly T[]> {
  return {
    write: values => array(values.map(value => shape.write(value))),
    read: reply => itemsOf(reply).map(item => shape.read(item)),
  }
}

/** The record `shape` with further fields, which may be absent. */
export function withOptional<T, F extends Record<string, ReplySchema<unknown>>>(
  shape: ReplySchema<T>,
  shapes: F,
): ReplySchema<T & { readonly [N in keyof F]?: ShapeValue<F[N]> }> {
  const further = recordOf(shapes)
  return {
    write: value => ({
      kind: 'map',
      items: [shape.write(value), further.write(value as ShapeValue<typeof further>)].flatMap(
        itemsOf,
      ),
    }),
    read: reply => ({ ...shape.read(reply), ...further.read(reply) }),
  }
}

function snakeCase(name: string): string {
  return name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`)
}

/** A map whose fields are in snake_case. Unknown fields are skipped, and undefined ones are left out. */
export function recordOf<F extends Record<string, ReplySchema<unknown>>>(
  shapes: F,
): ReplySchema<{ readonly [N in keyof F]: ShapeValue<F[N]> }> {
  const fields = new Map(
    Object.entries(shapes).map(([name, shape]) => [snakeCase(name), { name, shape }]),
  )
  return {
    write(value) {
      const items: Reply[] = []
      for (const [label, { name, shape }] of fields)
        if (value[name] !== undefined) items.push(text(label), shape.write(value[name]))
      return { kind: 'map', items }
    },
    read(reply) {
      const items = itemsOf(reply)
      const value: Record<string, unknown> = {}
      for (let i = 0; i + 1 < items.length; i += 2) {
        const field = fields.get(TEXT.read(items[i] as Reply))
        if (field !== undefined) value[field.name] = field.shape.read(items[i + 1] as Reply)
      }
      return value as { readonly [N in keyof F]: ShapeValue<F[N]> }
    },
  }
}
