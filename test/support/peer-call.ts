// The first bytes of a call of PeerService.Receive, for tests that work on sockets.

import { type Hello, Opening, PeerServiceService } from '../../src/gen/slotcast/peer/v1/peer.ts'
import { PREFIX_BYTES, prefixed } from '../../src/grpc/grpc-message.ts'

export const HTTP2_PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
const HEAD_BYTES = 9
const [DATA, HEADERS, SETTINGS] = [0, 1, 4]
const [END_STREAM, END_HEADERS] = [1, 4]

function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.from([0, 0, 0, type, flags, 0, 0, 0, stream])
  head.writeUIntBE(payload.length, 0, 3)
  return Buffer.concat([head, payload])
}

/** All that a client sends for the call, with `message` as its request. */
export function callBytes(message: Uint8Array): Buffer {
  const headers = Object.entries({
    ':method': 'POST',
    ':scheme': 'http',
    ':authority': 'peer',
    ':path': PeerServiceService.receive.path,
    'content-type': 'application/grpc',
  }).map(pair => `\0${pair.map(text => String.fromCharCode(text.length) + text).join('')}`)
  return Buffer.concat([
    HTTP2_PREFACE,
    frame(SETTINGS, 0, 0, Buffer.alloc(0)),
    frame(HEADERS, END_HEADERS, 1, Buffer.from(headers.join(''))),
    frame(DATA, END_STREAM, 1, prefixed(message)),
  ])
}

export function openingBytes(hello: Hello, to: number, bulk = false): Buffer {
  return callBytes(Opening.encode({ hello, bulk, to }).finish())
}

/** The same from a build without PeerService. */
export function legacyOpeningBytes(hello: Hello, to: number): Buffer {
  const opening = Opening.encode({ hello, bulk: false, to }).finish()
  const length = Buffer.alloc(4)
  length.writeUInt32LE(opening.length)
  return Buffer.concat([Buffer.from('slotcast peer\n'), length, opening])
}

/** @returns the node whose connection begins with `bytes`; 0: it is none; null: more bytes are needed */
export function callerIn(bytes: Buffer): number | null {
  for (let at = HTTP2_PREFACE.length; at + HEAD_BYTES <= bytes.length;) {
    const end = at + HEAD_BYTES + bytes.readUIntBE(at, 3)
    if (end > bytes.length) break
    if (bytes[at + 3] === DATA) {
      try {
        return Opening.decode(bytes.subarray(at + HEAD_BYTES + PREFIX_BYTES, end)).hello?.node ?? 0
      } catch {
        return 0
      }
    }
    at = end
  }
  return null
}
