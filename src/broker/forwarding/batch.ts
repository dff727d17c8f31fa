// What one envelope carries of forwarding, as bytes: `Forwarding` of peer.proto.

import { BYTES, ProtobufReader, VARINT } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'

/** By number in peer.proto, from 1 on. Only `request` and `reply` have a body. */
const KINDS = ['request', 'reply', 'cancel', 'probe', 'open', 'unknown', 'busy'] as const
export type PartKind = (typeof KINDS)[number]

/** A message about one command, or a part of its body. */
export type ForwardPart = {
  readonly kind: PartKind
  /** The asking node's number for the command. */
  readonly id: number
  /** Bytes of the whole body. */
  readonly size: number
  /** Where `bytes` begin in the body. */
  readonly offset: number
  readonly bytes: Buffer
}

export type ForwardBatch = {
  /** A random number of the sender's process. */
  readonly run: number
  /** The sender's position after this batch (flow.ts). */
  readonly sent: number
  /** The last `sent` that the sender has got from the receiver. */
  readonly received: number
  readonly parts: readonly ForwardPart[]
}

/** More than a part takes without its bytes, and more than a batch takes without its parts. */
export const PART_BYTES = 40
export const NO_BYTES = Buffer.alloc(0)

export function encodeBatch({ run, sent, received, parts }: ForwardBatch): Buffer {
  const size = parts.reduce((sum, { bytes }) => sum + PART_BYTES + bytes.length, PART_BYTES)
  const writer = new ProtobufWriter(Buffer.allocUnsafeSlow(size))
  writer.uint(1, run)
  writer.uint(2, sent)
  writer.uint(3, received)
  for (const part of parts) {
    const at = writer.open(4, part.bytes.length)
    writer.uint(1, KINDS.indexOf(part.kind) + 1)
    writer.uint(2, part.id)
    writer.uint(3, part.size)
    writer.uint(4, part.offset)
    writer.bytes(5, part.bytes)
    writer.close(at)
  }
  return writer.take()
}

/** The parts are views of `bytes`. Those of unknown kinds are left out. @throws ProtobufError */
export function decodeBatch(bytes: Buffer): ForwardBatch {
  const reader = new ProtobufReader(bytes)
  const batch = { run: 0, sent: 0, received: 0, parts: [] as ForwardPart[] }
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ((1 << 3) | VARINT)) batch.run = reader.uint()
    else if (tag === ((2 << 3) | VARINT)) batch.sent = reader.uint()
    else if (tag === ((3 << 3) | VARINT)) batch.received = reader.uint()
    else if (tag === ((4 << 3) | BYTES)) readPart(reader, batch.parts)
    else reader.skip(tag)
  }
  return batch
}

function readPart(reader: ProtobufReader, parts: ForwardPart[]): void {
  const outer = reader.open()
  let kind: PartKind | undefined
  const rest = { id: 0, size: 0, offset: 0, bytes: NO_BYTES as Buffer }
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === ((1 << 3) | VARINT)) kind = KINDS[reader.uint() - 1]
    else if (tag === ((2 << 3) | VARINT)) rest.id = reader.uint()
    else if (tag === ((3 << 3) | VARINT)) rest.size = reader.uint()
    else if (tag === ((4 << 3) | VARINT)) rest.offset = reader.uint()
    else if (tag === ((5 << 3) | BYTES)) rest.bytes = reader.bytes()
    else reader.skip(tag)
  }
  reader.close(outer)
  if (kind !== undefined) parts.push({ kind, ...rest })
}
