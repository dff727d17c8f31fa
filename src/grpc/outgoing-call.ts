// The caller's side of a gRPC call with one request, directly on node:http2. `slotcast ctl` and the links between
// nodes use it. It must not load grpc-js (docs/internals/decisions/0022).

import type {
  ClientHttp2Session,
  ClientHttp2Stream,
  IncomingHttpHeaders,
  OutgoingHttpHeaders,
} from 'node:http2'
import { type GrpcFailure, type MessageReader, prefixed } from './grpc-message.ts'

/** How the server ended a call. `encodedText` is percent-encoded, as it came. */
export type CallStatus = { readonly code: number; readonly encodedText: string }

export type ResponseEvents = {
  /** An encoded message: a view of a larger buffer. Nobody writes to it again. */
  message(bytes: Buffer): void
  /** A message is too large or compressed. No further one is read, and the caller has to end the call. */
  unreadable(failure: GrpcFailure): void
  /** The stream has failed. `closed` follows. */
  error(error: Error): void
  /** @param status null: the server sent none. @param httpStatus null: no answer came, or trailers followed it */
  closed(status: CallStatus | null, httpStatus: number | null): void
}

/** Sends the request of a call. @param headers `:path`, and any others besides those that all calls have */
export function startCall(
  session: ClientHttp2Session,
  headers: OutgoingHttpHeaders,
  request: Uint8Array,
): ClientHttp2Stream {
  return session
    .request({ ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers', ...headers })
    .end(prefixed(request))
}

/** Reports the messages of a call as they arrive, and then its end. */
export function readResponse(
  stream: ClientHttp2Stream,
  reader: MessageReader,
  events: ResponseEvents,
): void {
  // The status is in the trailers, or in the headers of a response that has nothing else.
  let last: IncomingHttpHeaders = {}
  stream.on('response', headers => (last = headers))
  stream.on('trailers', trailers => (last = trailers))
  stream.on('error', events.error)
  stream.on('data', (bytes: Buffer) => {
    reader.add(bytes)
    for (let message = reader.next(); message !== null; message = reader.next())
      events.message(message)
    if (reader.refusal !== null) events.unreadable(reader.refusal)
  })
  stream.on('close', () => {
    const { 'grpc-status': code, 'grpc-message': text = '', ':status': http } = last
    const status = code === undefined ? null : { code: Number(code), encodedText: String(text) }
    events.closed(status, http === undefined ? null : Number(http))
  })
}
