// A forwarded command as bytes: `ForwardedRequest` of peer.proto.

import { Argv } from '../../base/argv.ts'
import { isDatabase } from '../../base/database.ts'
import type { ListenerName } from '../../base/listener.ts'
import { parseMultibulk } from '../../base/multibulk.ts'
import { BYTES, ProtobufError, ProtobufReader, VARINT } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { Login } from '../acl/users.ts'
import { NO_BYTES } from './batch.ts'
import type { Pipeline } from './pipeline.ts'

export type ForwardedRequest = {
  readonly login: Login
  /** The client's `host:port`. */
  readonly address: string
  readonly listener?: ListenerName
  /** Empty: the client has sent none. */
  readonly traceparent: string
  /** Empty if there is a pipeline. */
  readonly argv: Argv
  readonly pipeline?: Pipeline
}

/** More than the tags, lengths and numbers take. */
const FIELDS_BYTES = 96
const STOPS_TAG = (16 << 3) | VARINT

export function encodeRequest(request: ForwardedRequest): Buffer {
  const { login, address, traceparent, argv, pipeline, listener = '' } = request
  const texts =
    login.name.length +
    listener.length +
    (pipeline?.producer?.id.length ?? 0) * 3 +
    (pipeline?.offsets?.length ?? 0) * 2 +
    (login.proof.length + address.length + traceparent.length) * 3
  const writer = new ProtobufWriter(
    Buffer.allocUnsafeSlow(
      FIELDS_BYTES + texts + (pipeline?.commands.length ?? argv.end - argv.start),
    ),
  )
  writer.bytes(1, Buffer.from(login.name, 'latin1'))
  writer.text(2, login.proof)
  writer.uint(3, login.version)
  writer.text(4, address)
  writer.slice(5, argv.buffer, argv.start, argv.end)
  writer.text(6, traceparent)
  writer.uint(7, argv.database)
  if (pipeline !== undefined) {
    writer.bytes(8, pipeline.commands)
    writer.flag(9, pipeline.isTransaction)
    writer.flag(10, pipeline.protocol === 3)
  }
  writer.text(11, listener)
  if (pipeline?.producer !== undefined) {
    writer.text(12, pipeline.producer.id)
    writer.uint(13, pipeline.producer.epoch)
    writer.uint(14, pipeline.producer.sequence)
    const { offsets = [] } = pipeline
    const bytes = Buffer.from(offsets.flatMap(offset => [offset & 0xff, offset >>> 8]))
    if (offsets.some((offset, i) => offset !== i)) writer.bytes(15, bytes)
  }
  if (pipeline?.stopsAtRefusal === true) {
    // The writer's fields have tags of one byte.
    writer.varint(STOPS_TAG)
    writer.varint(1)
  }
  return writer.take()
}

function readProducer(
  reader: ProtobufReader,
  tag: number,
  producer: { id: string; epoch: number; sequence: number },
  pipeline: Partial<{ commands: Buffer; offsets: number[] }>,
): void {
  if (tag === ((12 << 3) | BYTES)) producer.id = reader.bytes().toString()
  else if (tag === ((13 << 3) | VARINT)) producer.epoch = reader.uint()
  else if (tag === ((14 << 3) | VARINT)) producer.sequence = reader.uint()
  else if (tag === ((15 << 3) | BYTES)) {
    const bytes = reader.bytes()
    pipeline.offsets = Array.from({ length: bytes.length >>> 1 }, (_, i) =>
      bytes.readUInt16LE(2 * i),
    )
  } else reader.skip(tag)
}

/** The command is a view of `body`. @throws ProtobufError */
export function decodeRequest(body: Buffer): ForwardedRequest {
  const reader = new ProtobufReader(body)
  const login = { name: '', proof: '', version: 0 }
  let address = ''
  let traceparent = ''
  let named: { listener?: string } = {}
  let database = 0
  let command: Buffer = NO_BYTES
  const pipeline = { commands: NO_BYTES as Buffer, isTransaction: false, protocol: 2 as 2 | 3 }
  const producer = { id: '', epoch: 0, sequence: 0 }
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ((1 << 3) | BYTES)) login.name = reader.bytes().toString('latin1')
    else if (tag === ((2 << 3) | BYTES)) login.proof = reader.bytes().toString()
    else if (tag === ((3 << 3) | VARINT)) login.version = reader.uint()
    else if (tag === ((4 << 3) | BYTES)) address = reader.bytes().toString()
    else if (tag === ((5 << 3) | BYTES)) command = reader.bytes()
    else if (tag === ((6 << 3) | BYTES)) traceparent = reader.bytes().toString()
    else if (tag === ((7 << 3) | VARINT)) database = reader.uint()
    else if (tag === ((8 << 3) | BYTES)) pipeline.commands = reader.bytes()
    else if (tag === ((9 << 3) | VARINT)) pipeline.isTransaction = reader.flag()
    else if (tag === ((10 << 3) | VARINT)) pipeline.protocol = reader.flag() ? 3 : 2
    else if (tag === ((11 << 3) | BYTES)) named = { listener: reader.bytes().toString() }
    else if (tag === STOPS_TAG) Object.assign(pipeline, { stopsAtRefusal: reader.flag() })
    else readProducer(reader, tag, producer, pipeline)
  }
  if (producer.id !== '') Object.assign(pipeline, { producer })
  const argv = new Argv()
  if (pipeline.commands.length > 0) return { ...named, login, address, traceparent, argv, pipeline }
  if (parseMultibulk(argv, command, 0, command.length) !== command.length)
    throw new ProtobufError('a forwarded request without a whole command')
  if (!isDatabase(database)) throw new ProtobufError('a forwarded request for an unknown database')
  argv.database = database
  return { ...named, login, address, traceparent, argv }
}
