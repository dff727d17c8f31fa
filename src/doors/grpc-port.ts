// A port on which gRPC is served: its HTTP/2 connections, and the calls that they bring.
//
// The server of grpc-js has no limit on connections, cannot end one of them, and takes a third more CPU.

import {
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from 'node:http2'
import { createServer, type Server as NetServer, type Socket } from 'node:net'
import { type Refusal, statusHeaders } from '../net/grpc-message.ts'
import { Acceptor } from '../tls/acceptor.ts'
import type { ClientTls } from '../tls/client-tls.ts'
import { AHEAD_MAX, Pulse } from './pulse.ts'

/** `C` is what the owner of the port knows of a client. */
export type GrpcPortOptions<C> = {
  readonly host: string
  /** 0: any free one. */
  readonly port: number
  /** Calls of one connection at a time. */
  readonly streamsMax: number
  /** Absent or null: connections are not encrypted. */
  readonly tls?: ClientTls | null
  /**
   * A connection comes. Null: there is no room for it, and it is closed.
   *
   * @param end closes it in this turn, with all of its calls and whatever waits for it
   * @param pulse paces the messages to the client. Null: the port sends no pings
   */
  admit(socket: Socket, end: () => void, pulse: Pulse | null): C | null
  /** The connection of a client that was admitted is gone. */
  left(client: C): void
  call(stream: ServerHttp2Stream, headers: IncomingHttpHeaders, client: C): void
  /** A connection without a sign of life for so long is pinged; absent: none is. */
  readonly pingMs?: number
  /** A connection without a sign of life for so long is ended; Infinity, or absent: none is. */
  readonly silenceMs?: number
  /** A connection could not be accepted, for want of open files: others may be, later. */
  failed(error: Error): void
}

/** How often one looks for signs of life between the first ping and the end of a silent connection. */
const LOOKS = 8
const UINT32_MAX = 2 ** 32 - 1
/** Node.js would end a connection, with all of its calls, for what is ordinary in gRPC. */
const SESSION_LIMITS = {
  // In MB. Node.js would refuse calls on a connection with 10 MB to send. The doors have limits of their own.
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
/** Empty SETTINGS, and GOAWAY with the error INADEQUATE_SECURITY (RFC 9113, 6.8 and 7) and its text. */
const TLS_REQUIRED = Buffer.from(
  '\0\0\0\x04\0\0\0\0\0\0\0\x17\x07\0\0\0\0\0\0\0\0\0\0\0\0\x0cTLS is required',
  'latin1',
)

type Connection<C> = {
  readonly client: C
  readonly socket: Socket
  readonly session: ServerHttp2Session
  readonly pulse: Pulse
}

export class GrpcPort<C> {
  readonly #options: GrpcPortOptions<C>
  readonly #listener: NetServer
  readonly #acceptor: Acceptor | null
  readonly #connections = new Set<Connection<C>>()
  #watch: NodeJS.Timeout | null = null
  #onEmpty: (() => void) | null = null

  constructor(options: GrpcPortOptions<C>) {
    this.#options = options
    const accept = (socket: Socket, plain = socket): void => this.#accept(socket, plain)
    this.#acceptor = options.tls
      ? new Acceptor(options.tls, {
          protocols: ['h2'],
          secured: accept,
          plain: accept,
          refusal: TLS_REQUIRED,
        })
      : null
    this.#listener = createServer({ noDelay: true }, socket =>
      this.#acceptor === null ? accept(socket) : this.#acceptor.accept(socket),
    )
  }

  get connections(): number {
    return this.#connections.size
  }

  /** Begins to listen. `done` gets null and the bound port, or why there is none. */
  listen(done: (error: Error | null, port: number) => void): void {
    const { host, port, failed } = this.#options
    const refused = (error: Error): void => done(error, 0)
    this.#listener.once('error', refused)
    this.#listener.listen({ host, port }, () => {
      this.#listener.off('error', refused)
      this.#listener.on('error', failed)
      const address = this.#listener.address()
      done(null, typeof address === 'object' && address !== null ? address.port : port)
    })
  }

  endAll(): void {
    for (const { socket } of this.#connections) socket.destroy()
  }

  /** Calls `done` once there is no connection. */
  whenEmpty(done: () => void): void {
    this.#onEmpty = done
    setImmediate(() => this.#lookIfEmpty())
  }

  /** Takes no more connections; those there are go on. */
  close(): void {
    if (this.#watch !== null) clearInterval(this.#watch)
    this.#acceptor?.close()
    this.#listener.close()
  }

  /** Takes no more calls. A connection ends with its last call. */
  goAway(): void {
    for (const { session } of this.#connections) session.close()
  }

  /** @param plain the socket under TLS, or `socket` itself */
  #accept(socket: Socket, plain: Socket): void {
    const { admit, left, call, streamsMax, pingMs, silenceMs = 0 } = this.#options
    socket.on('error', () => {})
    const pulse: Pulse = new Pulse(
      plain,
      done => session.destroyed || session.ping(done),
      silenceMs / LOOKS,
    )
    // The bytes of this client may be read right now, and Node.js would go on to read them without a socket.
    const end = (): unknown => setImmediate(() => socket.destroy())
    const client = admit(socket, end, pingMs === undefined ? null : pulse)
    if (client === null) {
      socket.destroy()
      return
    }
    const session: ServerHttp2Session = performServerHandshake(socket, {
      settings: { maxConcurrentStreams: streamsMax },
      ...SESSION_LIMITS,
    })
    session.on('error', () => {})
    session.on('stream', (stream, headers) => {
      stream.on('error', () => {})
      const { ':method': method, 'content-type': type = '' } = headers
      if (method === 'POST' && type.startsWith('application/grpc')) call(stream, headers, client)
      else stream.respond({ ':status': 415 }, { endStream: true })
    })
    const connection = { client, socket, session, pulse }
    this.#connections.add(connection)
    if (this.#connections.size === 1) this.#beginWatch()
    socket.once('close', () => {
      this.#connections.delete(connection)
      left(client)
      this.#lookIfEmpty()
    })
  }

  /** The timer runs only while there are connections, since it wakes an idle node. */
  #beginWatch(): void {
    const { pingMs = 0, silenceMs = Number.POSITIVE_INFINITY } = this.#options
    if (silenceMs === Number.POSITIVE_INFINITY) return
    // What came while this process itself was busy is read first.
    const look = (): unknown => setImmediate(() => this.#lookForLife(silenceMs))
    this.#watch = setInterval(look, (silenceMs - pingMs) / LOOKS).unref()
  }

  #lookIfEmpty(): void {
    if (this.#connections.size > 0) return
    if (this.#watch !== null) clearInterval(this.#watch)
    const done = this.#onEmpty
    this.#onEmpty = null
    done?.()
  }

  #lookForLife(silenceMs: number): void {
    const { pingMs = Number.POSITIVE_INFINITY } = this.#options
    const now = performance.now()
    for (const { socket, pulse } of this.#connections) {
      const silentMs = pulse.look(now)
      if (silentMs > silenceMs) socket.destroy()
      else if (silentMs >= pingMs) pulse.ping()
    }
  }
}

/**
 * Answers a call that has no answer yet with a status and no message.
 *
 * @param encodings in which messages may be compressed
 */
export function refuse(stream: ServerHttp2Stream, refusal: Refusal, encodings = 'identity'): void {
  if (stream.closed || stream.headersSent) return
  const answer = {
    ':status': 200,
    'content-type': 'application/grpc',
    'grpc-accept-encoding': encodings,
  }
  stream.respond({ ...answer, ...statusHeaders(refusal) }, { endStream: true })
  // What the client still sends is dropped. Unread, it would keep the stream open.
  stream.resume()
}
