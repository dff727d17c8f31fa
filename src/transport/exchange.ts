// A call of PeerService from the caller's side, on a connection that has passed the lock.

import { type ClientHttp2Stream, connect, constants, type IncomingHttpHeaders } from 'node:http2'
import type { Socket } from 'node:net'
import { unescape as percentDecoded } from 'node:querystring'
import { TLSSocket } from 'node:tls'
import type { Address } from '../base/roster.ts'
import { type JoinRequest, type Opening, PeerServiceService } from '../gen/slotcast/peer/v1/peer.ts'
import { MessageReader, prefixed } from '../grpc/grpc-message.ts'
import { FRAME_BYTES_MAX, GREETING_BYTES_MAX } from './frames.ts'

export type PeerRequest =
  | { readonly method: 'receive'; readonly message: Opening }
  | { readonly method: 'join'; readonly message: JoinRequest }

export type ExchangeEvents = {
  /** An encoded response: a view of a larger buffer. Nobody writes to it again. */
  message(bytes: Buffer): void
  /** The call is over, and the connection should be closed. May run more than once. */
  end(reason: Error): void
}

export interface Exchange {
  /** Asks the peer for a sign of life, and gives it one. */
  ping(): void
  /** The peer was accepted. Until then its messages must be small. */
  accept(): void
}

/** The status with which the peer ended a call. */
export class StatusError extends Error {
  override readonly name = 'StatusError'
  readonly status: number

  constructor(status: number, details: string) {
    super(details === '' ? `the call ended with status ${status}` : details)
    this.status = status
  }
}

/** Messages are handled as they arrive, and the sender's buffer is bounded, so flow control would only add updates. */
const WINDOW_BYTES = 2 ** 30
const SESSION = {
  // The largest frame that HTTP/2 allows.
  settings: { initialWindowSize: WINDOW_BYTES, maxFrameSize: 2 ** 24 - 1, enablePush: false },
}
/** Longest text of a peer that is logged. */
const DETAILS_MAX = 200

export function callPeer(
  socket: Socket,
  { host, port }: Address,
  request: PeerRequest,
  events: ExchangeEvents,
): Exchange {
  const session = connect('http://peer', { ...SESSION, createConnection: () => socket })
  session.setLocalWindowSize(WINDOW_BYTES)
  const call = (path: string, message: Buffer): ClientHttp2Stream => {
    const stream = session.request({
      ':method': 'POST',
      ':scheme': socket instanceof TLSSocket ? 'https' : 'http',
      ':authority': host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`,
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
    })
    return stream.end(prefixed(message))
  }
  const standBy = (): void => {
    if (session.closed || session.destroyed) return
    const standby = call(PeerServiceService.standby.path, Buffer.alloc(0))
    standby.on('error', () => {}).resume()
    standby.on('close', () => standby.rstCode === constants.NGHTTP2_CANCEL && standBy())
  }
  const stream = call(PeerServiceService[request.method].path, encoded(request))
  const reader = new MessageReader(GREETING_BYTES_MAX)
  let status: Error = new Error('the connection closed')
  const fail = (error: NodeJS.ErrnoException): void =>
    events.end(error.code === 'ERR_HTTP2_ERROR' ? new Error('it does not speak gRPC') : error)
  const noteStatus = (headers: IncomingHttpHeaders): void => {
    if ('grpc-status' in headers) status = statusIn(headers)
  }
  session.on('error', fail)
  stream.on('error', fail)
  stream.on('response', noteStatus)
  stream.on('trailers', noteStatus)
  stream.on('close', () => events.end(status))
  stream.on('data', (bytes: Buffer) => {
    reader.add(bytes)
    for (let message = reader.next(); message !== null; message = reader.next())
      events.message(message)
    if (reader.refusal !== null) events.end(new Error(reader.refusal.details))
  })
  return {
    ping: () => session.destroyed || session.ping(() => {}),
    accept: () => {
      reader.trust(FRAME_BYTES_MAX)
      if (request.method === 'receive' && !request.message.bulk) standBy()
    },
  }
}

function encoded({ method, message }: PeerRequest): Buffer {
  return method === 'join'
    ? PeerServiceService.join.requestSerialize(message)
    : PeerServiceService.receive.requestSerialize(message)
}

function statusIn(headers: IncomingHttpHeaders): StatusError {
  const details = String(headers['grpc-message'] ?? '').slice(0, DETAILS_MAX)
  return new StatusError(Number(headers['grpc-status']), percentDecoded(details))
}
