// Replies as bytes. The first reply to a producer's command is kept for retries, also in snapshots.
//
//   u8 kind, then what the kind needs; text and bytes have their length before them

import { assert } from '../../base/assert.ts'
import type { Reader, Writer } from '../../base/bytes.ts'
import { type Bulks, type Reply, SHAPES } from './reply.ts'

/** Kinds by their numbers in snapshots, which never change. */
const KINDS = [
  ...(['error', 'simple', 'integer', 'bulk', 'text', 'id', 'null', 'null-array'] as const),
  ...(['array', 'map', 'pairs', 'set', 'verbatim', 'bulks', 'double', 'shaped'] as const),
  ...(['boolean', 'big-number'] as const),
] as const
const BULK = KINDS.indexOf('bulk')
const SET = KINDS.indexOf('set')

/** A set of bulks is written as a set of single ones. */
function writeBulks(writer: Writer, { bytes, bounds, shape }: Bulks): void {
  if (shape === undefined) writer.u8(KINDS.indexOf('bulks'))
  else if (shape === 'set') writer.u8(SET)
  else {
    writer.u8(KINDS.indexOf('shaped'))
    writer.u8(SHAPES.indexOf(shape))
  }
  writer.varint(bounds.length / 2)
  for (let i = 0; i < bounds.length; i += 2) {
    if (shape === 'set') writer.u8(BULK)
    writer.bytes(bytes.subarray(bounds[i] as number, bounds[i + 1] as number))
  }
}

export function writeReply(writer: Writer, reply: Reply): void {
  assert(reply.kind !== 'pushes', 'the state machine never answers with pushes')
  if (reply.kind === 'bulks') {
    writeBulks(writer, reply)
    return
  }
  writer.u8(KINDS.indexOf(reply.kind))
  switch (reply.kind) {
    case 'error':
    case 'simple':
    case 'text':
    case 'double':
    case 'big-number':
    case 'verbatim':
      writer.bytes(Buffer.from(reply.text, 'utf8'))
      return
    case 'integer':
    case 'boolean':
      writer.signed(reply.value)
      return
    case 'bulk':
      writer.bytes(reply.bytes)
      return
    case 'id':
      writer.varint(reply.id.ms)
      writer.varint(reply.id.seq)
      return
    case 'array':
    case 'map':
    case 'pairs':
    case 'set':
      writer.varint(reply.items.length)
      for (const item of reply.items) writeReply(writer, item)
  }
}

function readItems(reader: Reader): Reply[] {
  const items: Reply[] = []
  for (let left = reader.count(); left > 0; left -= 1) items.push(readReply(reader))
  return items
}

function readBulks(reader: Reader): Bulks {
  const parts: Buffer[] = []
  const bounds: number[] = []
  let at = 0
  for (let left = reader.count(); left > 0; left -= 1) {
    const part = reader.bytes()
    parts.push(part)
    bounds.push(at, at + part.length)
    at += part.length
  }
  return { kind: 'bulks', bytes: Buffer.concat(parts), bounds }
}

export function readReply(reader: Reader): Reply {
  const number = reader.u8()
  const kind = KINDS[number]
  switch (kind) {
    case 'error':
    case 'simple':
    case 'text':
    case 'double':
    case 'big-number':
    case 'verbatim':
      return { kind, text: reader.bytes().toString('utf8') }
    case 'integer':
    case 'boolean':
      return { kind, value: reader.signed() }
    case 'bulk':
      return { kind, bytes: reader.bytes() }
    case 'id': {
      const ms = reader.varint()
      return { kind, id: { ms, seq: reader.varint() } }
    }
    case 'null':
    case 'null-array':
      return { kind }
    case 'array':
    case 'map':
    case 'pairs':
    case 'set':
      return { kind, items: readItems(reader) }
    case 'bulks':
      return readBulks(reader)
    case 'shaped': {
      const shape = SHAPES[reader.u8()]
      return { ...readBulks(reader), shape }
    }
  }
  assert(false, `reply kind ${number} is unknown`)
}
