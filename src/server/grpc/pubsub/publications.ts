// Messages of channels as Subscribe's frames have them, made once for all subscribers of the node.
//
// The bytes are those of a SubscribeResponse with one event. A frame of several messages is made by concatenating
// them, as Protocol Buffers allow. They are not written to again, so all streams send and queue the same ones.

import { ProtobufWriter } from '../../../base/protobuf-writer.ts'
import type { Publication } from '../../../broker/pubsub/publication.ts'

/** More than tags, lengths, the flag and the sequence take. */
const OVERHEAD_BYTES = 64
const UTF8_BYTES_MAX = 3

const writer = new ProtobufWriter()

/** The message as it is sent. `origin` is the name of the node that it was published on. */
export function encodePublication(publication: Publication, origin: string): Buffer {
  const { kind, pattern, source, channelFrom, channelTo, payloadFrom, payloadTo } = publication
  const bytes = channelTo - channelFrom + payloadTo - payloadFrom + pattern.length
  writer.begin(Buffer.allocUnsafe(bytes + origin.length * UTF8_BYTES_MAX + OVERHEAD_BYTES))
  const event = writer.open(1, bytes + origin.length)
  const message = writer.open(1, bytes + origin.length)
  writer.slice(1, source, channelFrom, channelTo)
  writer.slice(2, source, payloadFrom, payloadTo)
  if (kind === 'pmessage') writer.bytes(3, pattern, true)
  writer.flag(4, kind === 'smessage')
  writer.text(5, origin)
  writer.uint(6, publication.sequence)
  writer.close(message)
  writer.close(event)
  return writer.take()
}
