// Writes replies as slotcast.v1.Reply, straight into a frame.

import { unreachable } from '../../base/assert.ts'
import { varintBytes } from '../../base/bytes.ts'
import { clientErrorOf } from '../../base/errors.ts'
import { BYTES, VARINT } from '../../base/protobuf-reader.ts'
import type { ProtobufWriter } from '../../base/protobuf-writer.ts'
import { digitsOf, writeDigits } from '../../machine/list/element.ts'
import { type Bulks, type Reply, unpacked } from '../../machine/replies/reply.ts'
import { formatId, type StreamId } from '../../machine/stream/stream-id.ts'
import { errorWord } from './status.ts'

// Fields of slotcast.v1.Reply. Those of the messages in it are 1 and 2.
const NULL = 1
const SIMPLE = 2
const INTEGER = 3
const BULK = 4
const ARRAY = 5
const MAP = 6
const SET = 7
const VERBATIM = 8
const ERROR = 9

/** The tag of an item of an array. */
const ITEM = (1 << 3) | BYTES
const MINUS = 0x2d

/** More than tags, lengths and a number around a value take. */
const AROUND_BYTES = 24
/** More than the two tags and two lengths around a word in `bulks` take. */
const AROUND_WORD_BYTES = 12
/** The most bytes that a UTF-16 unit takes in UTF-8. */
const UTF8_BYTES_MAX = 3
/** About the size of an item, such as a stream entry. */
const ITEM_BYTES = 100
/** Room for further items that is made at once. */
const FORESEEN_BYTES_MAX = 1024 * 1024

/** About how long `reply` is as a message. A better guess saves a move of the message. */
export function lengthGuess(reply: Reply): number {
  switch (reply.kind) {
    case 'bulk':
      return reply.bytes.length + 4
    case 'bulks':
      return wordBytes(reply.bounds) + 2 * reply.bounds.length
    case 'array':
    case 'map':
    case 'pairs':
    case 'set':
      return reply.items.length * ITEM_BYTES
    case 'text':
    case 'verbatim':
      return reply.text.length + 4
    default:
      return 0
  }
}

/** Bytes of the strings in `bounds`. Their buffer may be far larger. */
export function wordBytes(bounds: ArrayLike<number>): number {
  let bytes = 0
  for (let i = 0; i < bounds.length; i += 2)
    bytes += (bounds[i + 1] as number) - (bounds[i] as number)
  return bytes
}

/** Writes a field with a reply. */
export function writeReply(frame: ProtobufWriter, field: number, reply: Reply): void {
  frame.reserve(AROUND_BYTES)
  const at = frame.open(field, lengthGuess(reply))
  writeKind(frame, reply)
  frame.close(at)
}

function writeKind(frame: ProtobufWriter, reply: Reply): void {
  switch (reply.kind) {
    // Only RESP sessions get pushes as replies.
    case 'pushes':
    case 'null':
    case 'null-array':
      frame.close(frame.open(NULL))
      break
    case 'simple':
      writeText(frame, SIMPLE, reply.text)
      break
    case 'text':
    case 'double':
    case 'big-number':
      writeText(frame, BULK, reply.text)
      break
    case 'verbatim':
      writeText(frame, VERBATIM, reply.text)
      break
    case 'integer':
    case 'boolean':
      frame.byte((INTEGER << 3) | VARINT)
      frame.int64(reply.value)
      break
    case 'bulk':
      frame.reserve(reply.bytes.length + AROUND_BYTES)
      frame.bytes(BULK, reply.bytes, true)
      break
    case 'id':
      writeId(frame, BULK, reply.id)
      break
    case 'array':
      writeItems(frame, ARRAY, reply.items)
      break
    case 'set':
      writeItems(frame, SET, reply.items)
      break
    case 'bulks':
      if (reply.shape === undefined || reply.shape === 'set') writeBulks(frame, reply)
      else writeKind(frame, unpacked(reply))
      break
    case 'map':
    case 'pairs':
      writePairs(frame, reply.items)
      break
    case 'error': {
      const at = frame.open(ERROR, reply.text.length)
      writeText(frame, 1, errorWord(reply.text))
      writeText(frame, 2, reply.text)
      writeText(frame, 4, clientErrorOf(reply.text).reason)
      frame.close(at)
      break
    }
    default:
      unreachable(reply)
  }
}

function writeText(frame: ProtobufWriter, field: number, text: string): void {
  frame.reserve(text.length * UTF8_BYTES_MAX + AROUND_BYTES)
  frame.text(field, text)
}

function writeItems(frame: ProtobufWriter, field: number, items: readonly Reply[]): void {
  const at = frame.open(field, items.length * ITEM_BYTES)
  const before = frame.length
  for (let i = 0; i < items.length; i += 1) {
    writeReply(frame, 1, items[i] as Reply)
    // Most items of an array have about the same size.
    if (i === 0) frame.reserve(Math.min((frame.length - before) * items.length, FORESEEN_BYTES_MAX))
  }
  frame.close(at)
}

function writePairs(frame: ProtobufWriter, items: readonly Reply[]): void {
  const at = frame.open(MAP, items.length * ITEM_BYTES)
  for (let i = 0; i + 1 < items.length; i += 2) {
    frame.reserve(AROUND_BYTES)
    const pair = frame.open(1)
    writeReply(frame, 1, items[i] as Reply)
    writeReply(frame, 2, items[i + 1] as Reply)
    frame.close(pair)
  }
  frame.close(at)
}

function writeBulks(frame: ProtobufWriter, { bytes, bounds, shape }: Bulks): void {
  const size = wordBytes(bounds)
  frame.reserve(size + (bounds.length / 2) * AROUND_WORD_BYTES + AROUND_BYTES)
  const at = frame.open(shape === 'set' ? SET : ARRAY, size + 2 * bounds.length)
  for (let i = 0; i + 1 < bounds.length; i += 2) {
    const from = bounds[i] as number
    const to = bounds[i + 1] as number
    frame.byte(ITEM)
    frame.varint(1 + varintBytes(to - from) + to - from)
    frame.slice(BULK, bytes, from, to)
  }
  frame.close(at)
}

/** The digits of the last ID's time. The entries of a batch share it, and large numbers divide slowly. */
const lastTime = { ms: -1, digits: 0, bytes: Buffer.alloc(16) }

export function writeId(frame: ProtobufWriter, field: number, id: StreamId): void {
  const { ms, seq } = id
  if (typeof ms !== 'number' || typeof seq !== 'number') {
    writeText(frame, field, formatId(id))
    return
  }
  if (ms !== lastTime.ms) {
    lastTime.ms = ms
    lastTime.digits = digitsOf(ms)
    writeDigits(lastTime.bytes, 0, ms, lastTime.digits)
  }
  const msDigits = lastTime.digits
  const seqDigits = digitsOf(seq)
  frame.reserve(msDigits + seqDigits + AROUND_BYTES)
  frame.byte((field << 3) | BYTES)
  frame.varint(msDigits + 1 + seqDigits)
  frame.raw(lastTime.bytes, 0, msDigits)
  frame.byte(MINUS)
  writeDecimal(frame, seq, seqDigits)
}

function writeDecimal(frame: ProtobufWriter, value: number, digits: number): void {
  writeDigits(frame.buffer, frame.position, value, digits)
  frame.position += digits
}
