// What envelopes carry of snapshots, as bytes: their descriptions, chunks and acknowledgements (peer.proto).

import { BYTES, FIXED32, type ProtobufReader, VARINT } from '../../base/protobuf-reader.ts'
import type { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { NodeId } from '../../base/types.ts'
import type { ConfState, SnapshotMeta } from '../../raft/message.ts'
import type { SnapshotAck, SnapshotChunk } from '../../replica/ports.ts'

const EMPTY = Buffer.alloc(0)
const NO_CONF: ConfState = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
}

export function writeSnapshotMeta(writer: ProtobufWriter, field: number, meta: SnapshotMeta): void {
  const at = writer.open(field)
  writer.uint(1, meta.index)
  writer.uint(2, meta.term)
  writeConf(writer, 3, meta.conf)
  if (meta.data !== undefined) writer.bytes(4, meta.data, true)
  writer.close(at)
}

function writeConf(writer: ProtobufWriter, field: number, conf: ConfState): void {
  const at = writer.open(field)
  writer.uints(1, conf.voters)
  writer.uints(2, conf.votersOutgoing)
  writer.uints(3, conf.learners)
  writer.uints(4, conf.learnersNext)
  writer.flag(5, conf.autoLeave)
  writer.close(at)
}

export function writeChunk(writer: ProtobufWriter, chunk: SnapshotChunk): void {
  const at = writer.open(2, chunk.bytes.length)
  writer.uint(1, chunk.shard)
  writer.uint(2, chunk.index)
  writer.uint(3, chunk.term)
  writeConf(writer, 4, chunk.conf)
  writer.uint(5, chunk.offset)
  writer.bytes(6, chunk.bytes)
  writer.fixed32(7, chunk.checksum)
  writer.flag(8, chunk.last)
  writer.close(at)
}

export function writeAck(writer: ProtobufWriter, ack: SnapshotAck): void {
  const at = writer.open(3)
  writer.uint(1, ack.shard)
  writer.uint(2, ack.index)
  writer.uint(3, ack.term)
  writer.uint(4, ack.offset)
  writer.flag(5, ack.failed)
  writer.close(at)
}

export function readSnapshotMeta(reader: ProtobufReader): SnapshotMeta {
  const outer = reader.open()
  let index = 0
  let term = 0
  let conf = NO_CONF
  let data: Uint8Array | null = null
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ((1 << 3) | VARINT)) index = reader.uint()
    else if (tag === ((2 << 3) | VARINT)) term = reader.uint()
    else if (tag === ((3 << 3) | BYTES)) conf = readConf(reader)
    else if (tag === ((4 << 3) | BYTES)) data = reader.bytes()
    else reader.skip(tag)
  }
  reader.close(outer)
  return data === null ? { index, term, conf } : { index, term, conf, data }
}

function readConf(reader: ProtobufReader): ConfState {
  const outer = reader.open()
  const voters: NodeId[] = []
  const votersOutgoing: NodeId[] = []
  const learners: NodeId[] = []
  const learnersNext: NodeId[] = []
  let autoLeave = false
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag >> 3 === 1) reader.uints(tag, voters)
    else if (tag >> 3 === 2) reader.uints(tag, votersOutgoing)
    else if (tag >> 3 === 3) reader.uints(tag, learners)
    else if (tag >> 3 === 4) reader.uints(tag, learnersNext)
    else if (tag === ((5 << 3) | VARINT)) autoLeave = reader.flag()
    else reader.skip(tag)
  }
  reader.close(outer)
  return { voters, votersOutgoing, learners, learnersNext, autoLeave }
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
    else if (tag === ((4 << 3) | BYTES)) chunk.conf = readConf(reader)
    else if (tag === ((5 << 3) | VARINT)) chunk.offset = reader.uint()
    else if (tag === ((6 << 3) | BYTES)) chunk.bytes = reader.bytes()
    else if (tag === ((7 << 3) | FIXED32)) chunk.checksum = reader.fixed32()
    else if (tag === ((8 << 3) | VARINT)) chunk.last = reader.flag()
    else reader.skip(tag)
  }
  reader.close(outer)
  return chunk
}

export function readAck(reader: ProtobufReader): SnapshotAck {
  const outer = reader.open()
  const ack = { shard: 0, index: 0, term: 0, offset: 0, failed: false }
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ((1 << 3) | VARINT)) ack.shard = reader.uint()
    else if (tag === ((2 << 3) | VARINT)) ack.index = reader.uint()
    else if (tag === ((3 << 3) | VARINT)) ack.term = reader.uint()
    else if (tag === ((4 << 3) | VARINT)) ack.offset = reader.uint()
    else if (tag === ((5 << 3) | VARINT)) ack.failed = reader.flag()
    else reader.skip(tag)
  }
  reader.close(outer)
  return ack
}
