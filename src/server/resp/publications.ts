// Messages of channels in RESP, encoded once for all subscribers of the node.
//
// RESP2 and RESP3 differ in the first byte only (array or push), which each connection writes itself. Short messages
// are encoded in a buffer that is used again, and copied to each connection. Long ones have bytes of their own, from
// which all connections send.

import type { Publication } from '../../broker/pubsub/publication.ts'
import { digitsOf, writeDigits } from '../../machine/list/element.ts'
import { SHARED_BYTES_MIN } from './encoder.ts'

const DOLLAR = 0x24
const CR = 0x0d
const LF = 0x0a
const HEADS = {
  message: Buffer.from('*3\r\n$7\r\nmessage\r\n', 'latin1'),
  pmessage: Buffer.from('*4\r\n$8\r\npmessage\r\n', 'latin1'),
  smessage: Buffer.from('*3\r\n$8\r\nsmessage\r\n', 'latin1'),
} as const
/** The head, and three times a length and two line ends. */
const FRAME_BYTES_MAX = 96
/** Below this length a loop is faster than a call that copies. */
const COPY_LOOP_BYTES = 32

const scratch = Buffer.allocUnsafeSlow(SHARED_BYTES_MIN + FRAME_BYTES_MAX)

function copy(source: Buffer, from: number, to: number, target: Buffer, at: number): number {
  if (to - from > COPY_LOOP_BYTES) return at + source.copy(target, at, from, to)
  let position = at
  for (let i = from; i < to; i += 1) target[position++] = source[i] as number
  return position
}

function writeBulk(source: Buffer, from: number, to: number, target: Buffer, at: number): number {
  const digits = digitsOf(to - from)
  target[at] = DOLLAR
  writeDigits(target, at + 1, to - from, digits)
  let position = at + 1 + digits
  target[position++] = CR
  target[position++] = LF
  position = copy(source, from, to, target, position)
  target[position++] = CR
  target[position++] = LF
  return position
}

/** Ensures that the first `respBytes` of `publication.resp` are the message in RESP2. */
export function encodePublication(publication: Publication): void {
  if (publication.respBytes > 0) return
  const { kind, pattern, source, channelFrom, channelTo, payloadFrom, payloadTo } = publication
  const bytes = channelTo - channelFrom + payloadTo - payloadFrom + pattern.length
  const target =
    bytes < SHARED_BYTES_MIN ? scratch : Buffer.allocUnsafeSlow(bytes + FRAME_BYTES_MAX)
  const head = HEADS[kind]
  let at = copy(head, 0, head.length, target, 0)
  if (kind === 'pmessage') at = writeBulk(pattern, 0, pattern.length, target, at)
  at = writeBulk(source, channelFrom, channelTo, target, at)
  at = writeBulk(source, payloadFrom, payloadTo, target, at)
  publication.resp = target
  publication.respBytes = at
}
