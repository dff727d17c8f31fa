// The thin gRPC server: HTTP/2 connections, their signs of life, and the calls that they bring. The clients' port and
// the peer port both use it.
//
// The server of grpc-js has no limit on connections, cannot end one of them, and needs more CPU time.

import {
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2'
import type { Socket } from 'node:net'
import { type GrpcFailure, statusHeaders } from '../grpc/grpc-message.ts'
import { AHEAD_MAX, ClientLiveness } from './client-liveness.ts'

/** `C` is what the owner of the port knows of a client. */
export type GrpcConnectionsOptions<C> = {
  /** Calls of one connection at a time. */
  readonly streamsMax: number
  /** The connection of a client that was admitted has begun HTTP/2, and has no call yet. */
  opened?(client: C, session: ServerHttp2Session): void
  /** The connection of a client that was admitted is gone. */
  left?(client: C): void
  call(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, client: C): void
  /** A connection without a sign of life for so long is pinged; absent: none is. */
  readonly pingMs?: number
  /** A connection without a sign of life for so long is ended; Infinity, or absent: none is. */
  readonly silenceMs?: number
}

/**
 * Makes the client of a new connection. Null: there is no room for it, and it is closed.
 *
 * @param end closes it in this turn, with all of its calls and whatever waits for it
 * @param liveness paces the messages to the client. Null: the port sends no pings
 */
export type AdmitClient<C> = (
  socket: Socket,
  end: () => void,
  liveness: ClientLiveness | null,
) => C | null

/** How many times signs of life are checked between the first ping and the end of a silent connection. */
const CHECKS = 8
/** grpc-web begins alike, but its client could not read the status of a call that was executed. */
const CONTENT_TYPE = /^application\/grpc($|[+;])/
const UINT32_MAX = 2 ** 32 - 1
/** Node.js would end a connection, with all of its calls, for what is ordinary in gRPC. */
const SESSION_LIMITS = {
  // In MB. Node.js would refuse calls on a connection with 10 MB to send. The servers have limits of their own.
  maxSessionMemory: Number.MAX_SAFE_INTEGER,
  // Each cancelled or expired call is a reset, and costs no more than a call that is answered.
  streamResetBurst: UINT32_MAX,
  streamResetRate: UINT32_MAX,
  // A client may begin any number of calls before it has read the limit. Each refusal counts as one of these.
  maxSessionInvalidFrames: UINT32_MAX,
  maxSessionRejectedStreams: UINT32_MAX,
  // Further pings are left out.
  maxOutstandingPings: 2 * AHEAD_MAX,
}

type Connection<C> = {
  readonly client: C
  readonly socket: Socket
  readonly session: ServerHttp2Session
  readonly liveness: ClientLiveness
}

export class GrpcConnections<C> {
  readonly #options: GrpcConnectionsOptions<C>
  readonly #connections = new Set<Connection<C>>()
  #watch: NodeJS.Timeout | null = null
  #onEmpty: (() => void) | null = null

  constructor(options: GrpcConnectionsOptions<C>) {
    this.#options = options
  }

  get size(): number {
    return this.#connections.size
  }

  endAll(): void {
    for (const { socket } of this.#connections) socket.destroy()
  }

  /** Calls `done` once there is no connection. */
  whenEmpty(done: () => void): void {
    this.#onEmpty = done
    setImmediate(() => this.#notifyIfEmpty())
  }

  /** Takes no more calls. A connection ends with its last call. */
  goAway(): void {
    for (const { session } of this.#connections) session.close()
  }

  /** Serves `socket` until it closes. @param plain the socket under TLS, or `socket` itself */
  add(socket: Socket, plain: Socket, admit: AdmitClient<C>): void {
    const { opened, left, call, streamsMax, pingMs, silenceMs = 0 } = this.#options
    socket.on('error', () => {})
    const liveness: ClientLiveness = new ClientLiveness(
      plain,
      done => session.destroyed || session.ping(done),
      silenceMs / CHECKS,
    )
    // The bytes of this client may be read right now, and Node.js would go on to read them without a socket.
    const end = (): unknown => setImmediate(() => socket.destroy())
    const client = admit(socket, end, pingMs === undefined ? null : liveness)
    if (client === null) {
      socket.destroy()
      return
    }
    const session: ServerHttp2Session = performServerHandshake(socket, {
      settings: { maxConcurrentStreams: streamsMax },
      ...SESSION_LIMITS,
    })
    session.on('error', () => {})
    opened?.(client, session)
    session.on('stream', (stream, headers) => {
      stream.on('error', () => {})
      const { ':method': method, 'content-type': type = '' } = headers
      if (method === 'POST' && CONTENT_TYPE.test(type)) call(stream, headers, client)
      else stream.respond({ ':status': 415 }, { endStream: true })
    })
    const connection = { client, socket, session, liveness }
    this.#connections.add(connection)
    if (this.#connections.size === 1) this.#beginWatch()
    socket.once('close', () => {
      this.#connections.delete(connection)
      left?.(client)
      this.#notifyIfEmpty()
    })
  }

  /** The timer runs only while there are connections, since it wakes an idle node. */
  #beginWatch(): void {
    const { pingMs = 0, silenceMs = Number.POSITIVE_INFINITY } = this.#options
    if (silenceMs === Number.POSITIVE_INFINITY) return
    // What came while this process itself was busy is read first.
    const check = (): unknown => setImmediate(() => this.#pingOrClose(silenceMs))
    this.#watch = setInterval(check, (silenceMs - pingMs) / CHECKS).unref()
  }

  #notifyIfEmpty(): void {
    if (this.#connections.size > 0) return
    if (this.#watch !== null) clearInterval(this.#watch)
    const done = this.#onEmpty
    this.#onEmpty = null
    done?.()
  }

  #pingOrClose(silenceMs: number): void {
    const { pingMs = Number.POSITIVE_INFINITY } = this.#options
    const now = performance.now()
    for (const { socket, liveness } of this.#connections) {
      const silentMs = liveness.sampleSilence(now)
      if (silentMs > silenceMs) socket.destroy()
      else if (silentMs >= pingMs) liveness.ping()
    }
  }
}

/**
 * Answers a call that has no answer yet with a status and no message.
 *
 * @param encodings in which messages may be compressed
 */
export function refuse(
  stream: ServerHttp2Stream,
  refusal: GrpcFailure,
  encodings = 'identity',
): void {
  if (stream.closed || stream.headersSent) return
  const answer = {
    ':status': 200,
    'content-type': 'application/grpc',
    'grpc-accept-encoding': encodings,
  }
  stream.respond({ ...answer, ...statusHeaders(refusal) }, { endStream: true })
  // What the client still sends is dropped. Unread, it would keep the stream open.
  stream.resume()
  stopRequest(stream)
}

/** Follows a status. A client that has not closed its side would keep the stream open and counted. */
export function stopRequest(stream: ServerHttp2Stream): void {
  if (stream.readableEnded) return
  // Node.js hands trailers to HTTP/2 in an immediate of its own, and the reset must come after them.
  setImmediate(() => {
    if (stream.state.remoteClose === 0) stream.close()
  })
}
