// What envelopes carry of snapshots, as bytes: their descriptions, chunks and acknowledgements (peer.proto).
//
// Chunks do without the generated code, which would copy their bytes several times.

import { BYTES, FIXED32, type ProtobufReader, VARINT } from '../base/protobuf-reader.ts'
import type { ProtobufWriter } from '../base/protobuf-writer.ts'
import * as wire from '../gen/slotcast/peer/v1/peer.ts'
import type { ConfState, SnapshotMeta } from '../raft/message.ts'
import type { SnapshotAck, SnapshotChunk } from '../replica/ports.ts'
import { exact, readPart, writePart } from './generated-parts.ts'

const EMPTY = Buffer.alloc(0)
const NO_CONF: ConfState = wire.ConfState.create()

function confToWire(conf: ConfState): wire.ConfState {
  return wire.ConfState.fromPartial(conf as wire.ConfState)
}

export function writeSnapshotMeta(writer: ProtobufWriter, field: number, meta: SnapshotMeta): void {
  writePart(writer, field, wire.SnapshotMeta, {
    index: BigInt(meta.index),
    term: BigInt(meta.term),
    conf: confToWire(meta.conf),
    data: meta.data && Buffer.from(meta.data),
  })
}

export function readSnapshotMeta(reader: ProtobufReader): SnapshotMeta {
  const { index, term, conf = NO_CONF, data } = readPart(reader, wire.SnapshotMeta)
  return { index: exact(index), term: exact(term), conf, ...(data && { data }) }
}

export function writeChunk(writer: ProtobufWriter, chunk: SnapshotChunk): void {
  const at = writer.open(2, chunk.bytes.length)
  writer.uint(1, chunk.shard)
  writer.uint(2, chunk.index)
  writer.uint(3, chunk.term)
  writePart(writer, 4, wire.ConfState, confToWire(chunk.conf))
  writer.uint(5, chunk.offset)
  writer.bytes(6, chunk.bytes)
  writer.fixed32(7, chunk.checksum)
  writer.flag(8, chunk.last)
  writer.close(at)
}

export function readChunk(reader: ProtobufReader): SnapshotChunk {
  const outer = reader.open()
  const chunk = {
    shard: 0,
    index: 0,
    term: 0,
    conf: NO_CONF,
    offset: 0,
    bytes: EMPTY as Uint8Array,
    checksum: 0,
    last: false,
  }
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ((1 << 3) | VARINT)) chunk.shard = reader.uint()
    else if (tag === ((2 << 3) | VARINT)) chunk.index = reader.uint()
    else if (tag === ((3 << 3) | VARINT)) chunk.term = reader.uint()
    else if (tag === ((4 << 3) | BYTES)) chunk.conf = readPart(reader, wire.ConfState)
    else if (tag === ((5 << 3) | VARINT)) chunk.offset = reader.uint()
    else if (tag === ((6 << 3) | BYTES)) chunk.bytes = reader.bytes()
    else if (tag === ((7 << 3) | FIXED32)) chunk.checksum = reader.fixed32()
    else if (tag === ((8 << 3) | VARINT)) chunk.last = reader.flag()
    else reader.skip(tag)
  }
  reader.close(outer)
  return chunk
}

export function writeAck(writer: ProtobufWriter, ack: SnapshotAck): void {
  const numbers = { index: BigInt(ack.index), term: BigInt(ack.term), offset: BigInt(ack.offset) }
  writePart(writer, 3, wire.SnapshotAck, { ...ack, ...numbers })
}

export function readAck(reader: ProtobufReader): SnapshotAck {
  const ack = readPart(reader, wire.SnapshotAck)
  return { ...ack, index: exact(ack.index), term: exact(ack.term), offset: exact(ack.offset) }
}
