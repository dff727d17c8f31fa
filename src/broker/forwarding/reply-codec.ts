// The reply to a forwarded command as bytes: `ForwardedReply` of peer.proto. Every reply keeps its kind, because the
// doors encode kinds differently.

import { assert } from '../../base/assert.ts'
import { BYTES, ProtobufError, ProtobufReader, VARINT } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import { REPLY_DEPTH_MAX } from '../../machine/lua/limits.ts'
import {
  type Bulks,
  type ErrorReply,
  type Reply,
  type ReplyShape,
  SHAPES,
} from '../../machine/replies/reply.ts'
import { formatId, half } from '../../machine/stream/stream-id.ts'
import { NO_BYTES } from './batch.ts'

/** By number in peer.proto, from 1 on. */
const KINDS = [
  ...['error', 'simple', 'integer', 'bulk', 'text', 'id', 'null', 'null-array'],
  ...['array', 'bulks', 'map', 'pairs', 'set', 'verbatim', 'double', 'boolean', 'big-number'],
] as const satisfies readonly Reply['kind'][]

/** More than the tags, lengths and numbers of one reply take. */
const FIELDS_BYTES = 96
const LENGTH_BYTES = 5
/** Scripts nest deepest. A transaction and a pipeline add a few levels. */
const DEPTH_MAX = REPLY_DEPTH_MAX + 8

export function encodeReply(reply: Reply): Buffer {
  const writer = new ProtobufWriter()
  write(writer, reply)
  return writer.take()
}

function write(writer: ProtobufWriter, reply: Reply): void {
  assert(reply.kind !== 'pushes', 'a forwarded command has subscribed')
  const bytes = reply.kind === 'bulk' ? reply.bytes.length : 0
  writer.reserve(FIELDS_BYTES + ('text' in reply ? Buffer.byteLength(reply.text) : bytes))
  writer.uint(1, KINDS.indexOf(reply.kind) + 1)
  if ('text' in reply) writer.text(2, reply.text)
  if (reply.kind === 'error') writeAdvice(writer, reply)
  else if (reply.kind === 'id') writer.text(2, formatId(reply.id))
  else if (reply.kind === 'bulk') writer.bytes(3, reply.bytes)
  else if (reply.kind === 'bulks') writeBulks(writer, reply)
  else if (reply.kind === 'integer' || reply.kind === 'boolean') {
    writer.byte((4 << 3) | VARINT)
    writer.int64(reply.value)
  } else if ('items' in reply) {
    for (const item of reply.items) {
      writer.reserve(FIELDS_BYTES)
      const at = writer.open(5)
      write(writer, item)
      writer.close(at)
    }
  }
}

function writeAdvice(writer: ProtobufWriter, { redirect, retryMs }: ErrorReply): void {
  if (redirect !== undefined)
    writer.uints(8, [redirect.slot, redirect.epoch, redirect.shard, redirect.leader])
  writer.uint(9, Math.ceil(retryMs ?? 0))
}

function writeBulks(writer: ProtobufWriter, { bytes, bounds, shape }: Bulks): void {
  const lengths: number[] = []
  for (let i = 0; i < bounds.length; i += 2)
    lengths.push((bounds[i + 1] as number) - (bounds[i] as number))
  const total = lengths.reduce((sum, length) => sum + length, 0)
  writer.reserve(FIELDS_BYTES + total + lengths.length * LENGTH_BYTES)
  writer.byte((3 << 3) | BYTES)
  writer.varint(total)
  for (let i = 0; i < bounds.length; i += 2) writer.raw(bytes, bounds[i], bounds[i + 1])
  writer.uints(6, lengths)
  if (shape === 'set') writer.flag(7, true)
  else if (shape !== undefined) writer.uint(10, SHAPES.indexOf(shape))
}

/** The fields of one reply. */
class Fields {
  kind: (typeof KINDS)[number] | undefined
  text = ''
  bytes: Buffer = NO_BYTES
  value: number | bigint = 0
  readonly items: Reply[] = []
  readonly lengths: number[] = []
  shape: ReplyShape | undefined
  readonly redirect: number[] = []
  retryMs = 0
}

/** Its bytes are views of `body`. @throws ProtobufError */
export function decodeReply(body: Buffer): Reply {
  return read(new ProtobufReader(body), 0)
}

function read(reader: ProtobufReader, depth: number): Reply {
  if (depth > DEPTH_MAX) throw new ProtobufError('a forwarded reply is nested too deeply')
  const fields = new Fields()
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ((5 << 3) | BYTES)) {
      const outer = reader.open()
      fields.items.push(read(reader, depth + 1))
      reader.close(outer)
    } else readField(reader, tag, fields)
  }
  return replyOf(fields)
}

function readField(reader: ProtobufReader, tag: number, fields: Fields): void {
  if (tag === ((1 << 3) | VARINT)) fields.kind = KINDS[reader.uint() - 1]
  else if (tag === ((2 << 3) | BYTES)) fields.text = reader.bytes().toString()
  else if (tag === ((3 << 3) | BYTES)) fields.bytes = reader.bytes()
  else if (tag === ((4 << 3) | VARINT)) fields.value = reader.int64()
  else if (tag >> 3 === 6) reader.uints(tag, fields.lengths)
  else if (tag === ((7 << 3) | VARINT)) fields.shape = reader.flag() ? 'set' : fields.shape
  else if (tag === ((10 << 3) | VARINT)) fields.shape = SHAPES[reader.uint()]
  else if (tag >> 3 === 8) reader.uints(tag, fields.redirect)
  else if (tag === ((9 << 3) | VARINT)) fields.retryMs = reader.uint()
  else reader.skip(tag)
}

function replyOf(fields: Fields): Reply {
  const { kind, text, bytes, value, items } = fields
  switch (kind) {
    case undefined:
      throw new ProtobufError('a forwarded reply without a kind that this build knows')
    case 'error':
      return errorOf(fields)
    case 'simple':
    case 'text':
    case 'double':
    case 'big-number':
    case 'verbatim':
      return { kind, text }
    case 'integer':
    case 'boolean':
      return { kind, value }
    case 'bulk':
      return { kind, bytes }
    case 'bulks':
      return bulksOf(fields)
    case 'id': {
      const [, ms, seq] = /^(\d{1,20})-(\d{1,20})$/.exec(text) ?? []
      if (ms === undefined || seq === undefined) throw new ProtobufError('a malformed stream ID')
      return { kind, id: { ms: half(BigInt(ms)), seq: half(BigInt(seq)) } }
    }
    case 'null':
    case 'null-array':
      return { kind }
    default:
      return { kind, items }
  }
}

function errorOf({ text, redirect, retryMs }: Fields): ErrorReply {
  const [slot = 0, epoch = 0, shard = 0, leader] = redirect
  return {
    kind: 'error',
    text,
    ...(leader !== undefined && { redirect: { kind: 'MOVED', slot, epoch, shard, leader } }),
    ...(retryMs > 0 && { retryMs }),
  }
}

function bulksOf({ bytes, lengths, shape }: Fields): Bulks {
  const bounds: number[] = []
  let end = 0
  for (const length of lengths) {
    bounds.push(end, end + length)
    end += length
  }
  if (end !== bytes.length) throw new ProtobufError('the lengths of strings do not add up')
  if (shape !== undefined && shape !== 'set' && lengths.length % 2 !== 0)
    throw new ProtobufError('a pair of strings is incomplete')
  return { kind: 'bulks', bytes, bounds, ...(shape && { shape }) }
}
