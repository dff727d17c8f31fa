// Encodes entries of a stream as JSON.
//
// A field that an entry has once has its value. A field that it has several times has an array. Bytes that are not
// UTF-8 are {"base64": "..."}.

import { isUtf8 } from 'node:buffer'
import { assert } from '../../base/assert.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { formatId } from '../../machine/stream/stream-id.ts'

type JsonWord = string | { readonly base64: string }

export type JsonEntry = {
  readonly id: string
  /** Null: the entry is pending, but no longer in the stream. */
  readonly fields: Readonly<Record<string, JsonWord | readonly JsonWord[]>> | null
  /** How often it was delivered before, if the reply says so. */
  readonly deliveries?: number
}

export function itemsOf(reply: Reply | undefined): readonly Reply[] {
  if (reply === undefined || reply.kind === 'null' || reply.kind === 'null-array') return []
  assert('items' in reply, 'an array in a reply')
  return reply.items
}

export function textOf(reply: Reply | undefined): string {
  switch (reply?.kind) {
    case 'id':
      return formatId(reply.id)
    case 'bulk':
      return Buffer.from(reply.bytes).toString('utf8')
    case 'text':
    case 'simple':
      return reply.text
    default:
      return ''
  }
}

function wordsOf(reply: Reply | undefined): Buffer[] {
  if (reply?.kind !== 'bulks') {
    return itemsOf(reply).map(item =>
      item.kind === 'bulk' ? Buffer.from(item.bytes) : Buffer.from(textOf(item)),
    )
  }
  const { bytes, bounds } = reply
  const args: Buffer[] = []
  for (let i = 0; i + 1 < bounds.length; i += 2) {
    args.push(Buffer.from(bytes.subarray(bounds[i], bounds[i + 1])))
  }
  return args
}

function jsonWord(bytes: Buffer): JsonWord {
  return isUtf8(bytes) ? bytes.toString('utf8') : { base64: bytes.toString('base64') }
}

function fieldsOf(body: Reply | undefined): JsonEntry['fields'] {
  if (body === undefined || body.kind === 'null' || body.kind === 'null-array') return null
  const args = wordsOf(body)
  const found = new Map<string, JsonWord[]>()
  for (let i = 0; i + 1 < args.length; i += 2) {
    const name = jsonWord(args[i] as Buffer)
    const key = typeof name === 'string' ? name : `base64:${name.base64}`
    const values = found.get(key) ?? []
    values.push(jsonWord(args[i + 1] as Buffer))
    found.set(key, values)
  }
  const pairs = [...found].map(([name, values]) => [name, values.length === 1 ? values[0] : values])
  return Object.fromEntries(pairs) as JsonEntry['fields']
}

function rowsOf(reply: Reply): readonly Reply[] {
  const [first, second] = itemsOf(reply)
  const isFlat = reply.kind === 'pairs' || reply.kind === 'map'
  return itemsOf(isFlat ? second : itemsOf(first)[1])
}

/** The ID of the first entry of the one stream that was read; null for a null reply. */
export function firstIdOf(reply: Reply): string | null {
  const [row] = rowsOf(reply)
  return row === undefined ? null : textOf(itemsOf(row)[0])
}

/** The entries of the one stream that was read; none for a null reply. */
export function entriesOf(reply: Reply): JsonEntry[] {
  return rowsOf(reply).map(row => {
    const [id, body, idle, times] = itemsOf(row)
    const entry = { id: textOf(id), fields: fieldsOf(body) }
    if (times?.kind !== 'integer' || idle?.kind !== 'integer') return entry
    // It was given back without being counted, but it was idle.
    return { ...entry, deliveries: Number(times.value) || (idle.value > 0 ? 1 : 0) }
  })
}
