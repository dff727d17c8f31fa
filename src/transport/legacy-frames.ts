// The link to a build without PeerService, so that a cluster can be upgraded node by node. Two builds that have the
// service never use it.
//
// Such a build sends the same messages directly on TCP or TLS, each after its length in four bytes, low byte first. An
// empty one is a ping or its answer. The caller begins with PREFACE and an `Opening`, which also stands for `Join`.

import type { Socket } from 'node:net'
import { status } from '@grpc/grpc-js'
import { Frame, JoinResponse, Opening } from '../gen/slotcast/peer/v1/peer.ts'
import { MessageReader } from '../grpc/grpc-message.ts'
import type { PeerCaller } from './caller.ts'
import { type Exchange, type ExchangeEvents, type PeerRequest, StatusError } from './exchange.ts'
import { FRAME_BYTES_MAX, type FrameStream, GREETING_BYTES_MAX } from './frames.ts'
import type { PeerHandlers } from './service.ts'

const PREFACE = Buffer.from('slotcast peer\n', 'latin1')
/** HTTP/2 begins with `P`. */
export const LEGACY_FIRST_BYTE = PREFACE[0]
const LENGTH_BYTES = 4
const PING = Buffer.alloc(LENGTH_BYTES)
/** The caller pings every three seconds at least. */
const SILENCE_MS = 10_000

/** Whether a call ended as it does at the peer port of such a build, which takes gRPC for a client's mistake. */
export function isLegacyRefusal(reason: Error): boolean {
  const isUnknown = reason instanceof StatusError && reason.status === status.UNIMPLEMENTED
  return isUnknown && reason.message.startsWith('this port is for other nodes')
}

/** As `callPeer`. */
export function callLegacy(socket: Socket, request: PeerRequest, events: ExchangeEvents): Exchange {
  const isJoin = request.method === 'join'
  const opening = isJoin ? Opening.create({ join: request.message }) : request.message
  let bytesMax = GREETING_BYTES_MAX
  socket.write(Buffer.concat([PREFACE, ...framed(Opening.encode(opening).finish())]))
  socket.on('end', () => events.end(new Error('the connection closed')))
  readFrames(
    socket,
    0,
    () => bytesMax,
    events.end,
    frame => {
      if (frame.length > 0) events.message(isJoin ? joinResponseOf(frame) : frame)
    },
  )
  return {
    ping: () => socket.write(PING),
    accept: () => {
      bytesMax = FRAME_BYTES_MAX
    },
  }
}

function joinResponseOf(frame: Buffer): Buffer {
  const content = decoded(Frame, frame)?.content
  const answer = content?.$case === 'joinAnswer' ? content.value : ''
  return Buffer.from(JoinResponse.encode({ answer }).finish())
}

/** Answers a connection that began with LEGACY_FIRST_BYTE. */
export function serveLegacy(socket: Socket, caller: PeerCaller, handlers: PeerHandlers): void {
  const stream = streamOn(socket)
  const reject = (): void => caller.reject('it begins with no hello')
  const silence = setTimeout(() => socket.destroy(), SILENCE_MS).unref()
  socket.once('close', () => clearTimeout(silence))
  let isOpened = false
  readFrames(
    socket,
    PREFACE.length,
    () => GREETING_BYTES_MAX,
    reject,
    frame => {
      silence.refresh()
      if (isOpened) {
        // What is being written is a sign of life too.
        if (socket.writable && socket.writableLength === 0) socket.write(PING)
        return
      }
      isOpened = true
      const opening = decoded(Opening, frame)
      const respond = (response: JoinResponse | string): void => {
        if (typeof response !== 'string')
          stream.write({ content: { $case: 'joinAnswer', value: response.answer } })
        stream.end()
      }
      if (opening === null) reject()
      else if (opening.join === undefined) handlers.receive(opening, stream, socket, caller)
      else handlers.join(opening.join, respond, socket, caller)
    },
  )
}

function streamOn(socket: Socket): FrameStream {
  const reader = new MessageReader(Number.POSITIVE_INFINITY)
  return {
    write: frame => socket.write(Buffer.concat(framed(Frame.encode(frame).finish()))),
    writePrefixed: (bytes, written) => {
      const parts: Uint8Array[] = []
      reader.add(bytes)
      for (let frame = reader.next(); frame !== null; frame = reader.next())
        for (const part of framed(frame)) parts.push(part)
      socket.write(Buffer.concat(parts), written)
    },
    flush: () => {},
    end: () => socket.end(),
    cut: () => socket.destroy(),
    once: (event, listener) => socket.once(event, listener),
  }
}

function framed(message: Uint8Array): readonly Uint8Array[] {
  const length = Buffer.allocUnsafe(LENGTH_BYTES)
  length.writeUInt32LE(message.length)
  return [length, message]
}

function decoded<T>(type: { decode(bytes: Buffer): T }, bytes: Buffer): T | null {
  try {
    return type.decode(bytes)
  } catch {
    return null
  }
}

/** Cuts what `socket` reads into frames. @param prefaceBytes of PREFACE that come first */
function readFrames(
  socket: Socket,
  prefaceBytes: number,
  bytesMax: () => number,
  fail: (reason: Error) => void,
  handle: (frame: Buffer) => void,
): void {
  let preface = PREFACE.subarray(0, prefaceBytes)
  let parts: Buffer[] = []
  let missing = 0
  const read = (more: Buffer): void => {
    parts.push(more)
    missing -= more.length
    if (missing > 0) return
    let bytes = Buffer.concat(parts)
    for (let from = preface.length + LENGTH_BYTES; bytes.length >= from; from = LENGTH_BYTES) {
      const length = bytes.readUInt32LE(preface.length)
      if (length > bytesMax() || !preface.equals(bytes.subarray(0, preface.length))) {
        socket.off('data', read)
        fail(new Error('a frame is too large or malformed'))
        return
      }
      missing = from + length - bytes.length
      if (missing > 0) break
      handle(bytes.subarray(from, from + length))
      bytes = bytes.subarray(from + length)
      preface = PREFACE.subarray(0, 0)
    }
    parts = [bytes]
  }
  socket.on('data', read).resume()
}
