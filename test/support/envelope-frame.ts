// An envelope as the bytes that a link carries.

import type { Envelope } from '../../src/replica/ports.ts'
import { envelopeBytesMax, writeEnvelopeFrame } from '../../src/transport/codec.ts'

export function encodeEnvelopeFrame(
  envelope: Envelope,
  codec = { envelopeBytesMax, writeEnvelopeFrame },
): Buffer {
  const buffer = Buffer.allocUnsafe(codec.envelopeBytesMax(envelope))
  return buffer.subarray(0, codec.writeEnvelopeFrame(envelope, buffer, 0, buffer.length))
}
