// Messages between the floor's processes, on TCP or in one gRPC stream. Both have gRPC's prefix before each message.

import { once } from 'node:events'
import * as http2 from 'node:http2'
import * as net from 'node:net'
import type { Duplex } from 'node:stream'

export type LinkKind = 'tcp' | 'grpc'
export type Send = (message: Buffer) => void
type Receive = (message: Buffer) => void

const HOST = '127.0.0.1'
const PREFIX_BYTES = 5
/** So large that flow control never holds a message back. */
const WINDOW_BYTES = 2 ** 30
const HTTP2 = { settings: { initialWindowSize: WINDOW_BYTES, maxFrameSize: 2 ** 24 - 1 } }
const GRPC = { 'content-type': 'application/grpc' }

function linkOver(stream: Duplex, receive: Receive): Send {
  let unread: Buffer = Buffer.alloc(0)
  stream.on('data', (chunk: Buffer) => {
    const bytes = unread.length === 0 ? chunk : Buffer.concat([unread, chunk])
    let at = 0
    while (at + PREFIX_BYTES <= bytes.length) {
      const end = at + PREFIX_BYTES + bytes.readUInt32BE(at + 1)
      if (end > bytes.length) break
      receive(bytes.subarray(at + PREFIX_BYTES, end))
      at = end
    }
    unread = bytes.subarray(at)
  })
  return message => {
    const framed = Buffer.allocUnsafe(PREFIX_BYTES + message.length)
    framed.writeUIntBE(message.length, 0, PREFIX_BYTES)
    framed.set(message, PREFIX_BYTES)
    stream.write(framed)
  }
}

export function dial(kind: LinkKind, port: number, receive: Receive): Send {
  if (kind === 'tcp') return linkOver(net.connect({ host: HOST, port, noDelay: true }), receive)
  const session = http2.connect(`http://${HOST}:${port}`, HTTP2)
  const call = session.request({ ...GRPC, ':method': 'POST', ':path': '/floor.Peer/Replicate' })
  return linkOver(call, receive)
}

/** Listens for one link. @param onListening is called before it arrives */
export async function accept(
  kind: LinkKind,
  port: number,
  receive: Receive,
  onListening: () => void,
): Promise<Send> {
  if (kind === 'tcp') {
    const server = net.createServer({ noDelay: true }).listen(port, HOST, onListening)
    const [socket] = await once(server, 'connection')
    return linkOver(socket, receive)
  }
  const server = http2.createServer(HTTP2).listen(port, HOST, onListening)
  server.on('session', session => session.setLocalWindowSize(WINDOW_BYTES))
  const [call] = await once(server, 'stream')
  call.respond(GRPC)
  return linkOver(call, receive)
}
