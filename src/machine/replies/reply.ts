// A command's reply as a value. RESP and gRPC each encode it.

import { doubleText } from '../../base/double-text.ts'
import type { StreamId } from '../stream/stream-id.ts'

/** The node that a client should ask instead. gRPC sends it as details; in RESP it is in the text. */
export type Redirect = {
  readonly kind: 'MOVED' | 'ASK'
  readonly slot: number
  readonly epoch: number
  readonly shard: number
  /** Node number of the leader. */
  readonly leader: number
}

export type ErrorReply = {
  readonly kind: 'error'
  /** Code and text as in RESP, without the dash: `WRONGTYPE Operation against ...`. */
  readonly text: string
  readonly redirect?: Redirect
  /** What a parser says below SHARED_QUEUES_LEVEL. A script must get the same text on every replica. */
  readonly former?: ErrorReply
  /** When the same command may succeed, in ms. Absent: it depends on the code. */
  readonly retryMs?: number
  /** Whether the error names a limit that Redis does not have. A script that fails after it is undone. */
  readonly isLimit?: true
}

/**
 * What RESP3 makes of an array of bulk strings: a set, a map, an array of arrays of two, or the same with a double as
 * the second. In RESP2 it stays flat. The order never changes, because snapshots and peers use the positions.
 */
export const SHAPES = ['set', 'map', 'pairs', 'scored'] as const
export type ReplyShape = (typeof SHAPES)[number]

/** An array of bulk strings. String i is in `bytes` from bounds[2i] to bounds[2i + 1]. */
export type Bulks = {
  readonly kind: 'bulks'
  readonly bytes: Uint8Array
  readonly bounds: ArrayLike<number>
  /**
   * If set, the first `framedBytes` bytes are the same strings as RESP writes them (`$5\r\nhello\r\n`).
   * Nobody may change them any more, because large replies are sent without a copy.
   */
  readonly framedBytes?: number
  /** Absent: an array in RESP3, too. */
  readonly shape?: ReplyShape | undefined
}

export type ArraySize = { readonly count: number; readonly bytes: number }

export type Reply =
  | ErrorReply
  | { readonly kind: 'simple'; readonly text: string }
  | { readonly kind: 'integer'; readonly value: number | bigint }
  | { readonly kind: 'bulk'; readonly bytes: Uint8Array }
  /** A bulk string made from text (UTF-8). */
  | { readonly kind: 'text'; readonly text: string }
  /** A number as base/double-text.ts prints it: a bulk in RESP2, `,` in RESP3. */
  | { readonly kind: 'double'; readonly text: string }
  /** Only scripts answer with it: 0 or 1 in RESP2, `#` in RESP3. */
  | { readonly kind: 'boolean'; readonly value: number | bigint }
  /** Only scripts answer with it: a bulk in RESP2, `(` in RESP3. */
  | { readonly kind: 'big-number'; readonly text: string }
  /** A bulk string that is a stream ID; encoders write its digits directly. */
  | { readonly kind: 'id'; readonly id: StreamId }
  /** The missing bulk: `$-1`, in RESP3 `_`. */
  | { readonly kind: 'null' }
  /** The missing array: `*-1`, in RESP3 `_`. */
  | { readonly kind: 'null-array' }
  /** An array that makes its items only on demand has their number and its `replyBytes` in `size`. */
  | { readonly kind: 'array'; readonly items: readonly Reply[]; readonly size?: ArraySize }
  | Bulks
  /** Keys and values in turn; a flat array in RESP2. */
  | { readonly kind: 'map'; readonly items: readonly Reply[] }
  /** Keys and values in turn; in RESP2 an array of pairs (XREAD). One for many clients keeps its bytes in `resp`. */
  | {
      readonly kind: 'pairs'
      readonly items: readonly Reply[]
      readonly resp?: { 2?: Buffer; 3?: Buffer }
    }
  | { readonly kind: 'set'; readonly items: readonly Reply[] }
  /** Text for people: a bulk in RESP2, `=` in RESP3. */
  | { readonly kind: 'verbatim'; readonly text: string }
  /** Separate messages, one after the other; arrays in RESP2. Only for clients with subscriptions. */
  | { readonly kind: 'pushes'; readonly pushes: readonly (readonly Reply[])[] }

export const OK: Reply = { kind: 'simple', text: 'OK' }
export const QUEUED: Reply = { kind: 'simple', text: 'QUEUED' }
export const NULL: Reply = { kind: 'null' }
export const NULL_ARRAY: Reply = { kind: 'null-array' }
export const EMPTY_ARRAY: Reply = { kind: 'array', items: [] }
export const ZERO: Reply = { kind: 'integer', value: 0 }
export const ONE: Reply = { kind: 'integer', value: 1 }

export function fail(text: string): ErrorReply {
  return { kind: 'error', text }
}

export function failAtLimit(text: string): ErrorReply {
  return { kind: 'error', text, isLimit: true }
}

export function integer(value: number | bigint): Reply {
  return { kind: 'integer', value }
}

/** @param bytes nobody may change them any more, because large replies are sent without a copy */
export function bulk(bytes: Uint8Array): Reply {
  return { kind: 'bulk', bytes }
}

export function text(value: string): Reply {
  return { kind: 'text', text: value }
}

export function double(value: number): Reply {
  return { kind: 'double', text: doubleText(value) }
}

export function array(items: readonly Reply[]): Reply {
  return { kind: 'array', items }
}

/** The number of items of an array, and 0 for any other reply. */
export function lengthOf(reply: Reply): number {
  return reply.kind === 'array' ? (reply.size?.count ?? reply.items.length) : 0
}

/** A map from names and values. */
export function mapOf(fields: Readonly<Record<string, Reply>>): Reply {
  const items: Reply[] = []
  for (const [name, value] of Object.entries(fields)) items.push(text(name), value)
  return { kind: 'map', items }
}

/** The strings as single replies, in the shape that RESP3 gives them. */
export function unpacked({ bytes, bounds, shape }: Bulks): Reply {
  const whole = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  const word = (i: number): Reply => bulk(whole.subarray(bounds[i], bounds[i + 1]))
  const score = (i: number): Reply => ({
    kind: 'double',
    text: whole.toString('latin1', bounds[i], bounds[i + 1]),
  })
  const items: Reply[] = []
  if (shape === 'pairs' || shape === 'scored') {
    const second = shape === 'pairs' ? word : score
    for (let i = 0; i < bounds.length; i += 4) items.push(array([word(i), second(i + 2)]))
    return array(items)
  }
  for (let i = 0; i < bounds.length; i += 2) items.push(word(i))
  return { kind: shape ?? 'array', items }
}

// Errors that many commands share, word for word as Redis has them (semantics.md 2).
export const wrongType = fail('WRONGTYPE Operation against a key holding the wrong kind of value')
export const syntaxError = fail('ERR syntax error')
/** A bug of this program (base/faults.ts). */
export const internalError = fail('ERR internal error')
export const notInteger = fail('ERR value is not an integer or out of range')
export const noSuchKey = fail('ERR no such key')
export const invalidStreamId = fail('ERR Invalid stream ID specified as stream command argument')
