// Writes frames of GroupService.Consume. Acks are written by hand, and all else by the generated code, which is slow.

import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import { ConsumeAck, ConsumeRequest } from '../../gen/slotcast/v1/consume.ts'

// Numbers of the fields of ConsumeRequest and ConsumeAck.
const REQUEST = { acks: 5 } as const
const ACK = { ids: 3 } as const

/** More than a tag and a length take. */
const TAG_BYTES = 8
const UTF8_BYTES_MAX = 3
/** About what an ID takes. */
const ID_BYTES = 18

const writer = new ProtobufWriter()

export function writeFrame(frame: ConsumeRequest): Buffer {
  append(ConsumeRequest.encode({ ...frame, acks: [] }).finish())
  for (const ack of frame.acks) {
    writer.reserve(TAG_BYTES)
    const at = writer.open(REQUEST.acks, ack.key.length + ack.ids.length * ID_BYTES)
    append(ConsumeAck.encode({ ...ack, ids: [] }).finish())
    for (const id of ack.ids) {
      writer.reserve(TAG_BYTES + UTF8_BYTES_MAX * id.length)
      writer.text(ACK.ids, id)
    }
    writer.close(at)
  }
  return writer.take()
}

function append(bytes: Uint8Array): void {
  writer.reserve(bytes.length)
  writer.raw(bytes)
}
