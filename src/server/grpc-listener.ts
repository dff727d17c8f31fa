// The port on which clients are served gRPC, with or without TLS.

import { createServer, type Server as NetServer, type Socket } from 'node:net'
import { Acceptor } from '../tls/acceptor.ts'
import type { ClientTls } from '../tls/client-tls.ts'
import {
  type AdmitClient,
  GrpcConnections,
  type GrpcConnectionsOptions,
} from './grpc-connections.ts'

export type GrpcPortOptions<C> = GrpcConnectionsOptions<C> & {
  readonly host: string
  /** 0: any free one. */
  readonly port: number
  /** Absent or null: connections are not encrypted. */
  readonly tls?: ClientTls | null
  readonly admit: AdmitClient<C>
  /** A connection could not be accepted, for want of open files: others may be, later. */
  failed(error: Error): void
}

/** Empty SETTINGS, and GOAWAY with the error INADEQUATE_SECURITY (RFC 9113, 6.8 and 7) and its text. */
const TLS_REQUIRED = Buffer.from(
  '\0\0\0\x04\0\0\0\0\0\0\0\x17\x07\0\0\0\0\0\0\0\0\0\0\0\0\x0cTLS is required',
  'latin1',
)

export class GrpcListener<C> {
  readonly connections: GrpcConnections<C>
  readonly #options: GrpcPortOptions<C>
  readonly #listener: NetServer
  readonly #acceptor: Acceptor | null

  constructor(options: GrpcPortOptions<C>) {
    this.#options = options
    this.connections = new GrpcConnections(options)
    const accept = (socket: Socket, plain = socket): void =>
      this.connections.add(socket, plain, options.admit)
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

  /** Takes a connection of a named listener. */
  accept(socket: Socket): void {
    this.#listener.emit('connection', socket)
  }

  /** Takes no more connections; those there are go on. */
  close(): void {
    this.#acceptor?.close()
    this.#listener.close()
  }
}
