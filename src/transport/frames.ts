// The messages of a link, and their limits.
//
// codec.ts writes and reads envelopes. The generated code does the rare frames at the start and end of a link.

import { ProtobufError } from '../base/protobuf-reader.ts'
import { Frame as FrameMessage, type Hello, type Refusal } from '../gen/slotcast/peer/v1/peer.ts'
import type { Envelope } from '../replica/ports.ts'
import { decodeEnvelopeFrame, isEnvelopeFrame } from './codec.ts'

export type PeerFrame =
  | { readonly kind: 'welcome'; readonly hello: Hello }
  | { readonly kind: 'envelope'; readonly envelope: Envelope }
  | { readonly kind: 'goodbye' }
  | ({ readonly kind: 'refusal' } & Refusal)

/** Largest frame that is received: one of many messages up to the soft limit, and one entry of any size. */
export const FRAME_BYTES_MAX = 48 * 1024 * 1024
/** A sender starts another frame beyond this. */
export const FRAME_BYTES_SOFT_MAX = 8 * 1024 * 1024

/** Largest frame of somebody who is not accepted yet, at both ends. A hello takes some hundred bytes. */
export const GREETING_BYTES_MAX = 16 * 1024

/** The stream on which a peer has asked to receive. */
export interface FrameStream {
  write(frame: FrameMessage): unknown
  /** Sends encoded frames, each with the prefix of gRPC. They must not change until `written`. */
  writePrefixed(bytes: Buffer, written: () => void): unknown
  /** Passes what was written to the kernel before the current task ends, if it can. */
  flush(): void
  /** Ends the stream after all frames. @param invalid what is wrong with the request, if anything is */
  end(invalid?: string): void
  /** Closes its connection, whatever is unsent. */
  cut(): void
  once(event: 'close', listener: () => void): unknown
}

/** @throws ProtobufError when `bytes` are no frame */
export function decodeFrame(bytes: Buffer): PeerFrame {
  if (isEnvelopeFrame(bytes)) return { kind: 'envelope', envelope: decodeEnvelopeFrame(bytes) }
  let message: FrameMessage
  try {
    message = FrameMessage.decode(bytes)
  } catch (error) {
    throw new ProtobufError((error as Error).message)
  }
  const { content } = message
  if (content?.$case === 'welcome') return { kind: 'welcome', hello: content.value }
  if (content?.$case === 'goodbye') return { kind: 'goodbye' }
  if (content?.$case === 'refusal') return { kind: 'refusal', ...content.value }
  throw new ProtobufError('a frame that this build does not know')
}
