// A port of a named listener. It hands its connections to the protocol's one server, so limits, TLS and logins are the
// same for all listeners.

import { createServer, type Server, type Socket } from 'node:net'
import { OperationalError } from '../base/errors.ts'
import type { ListenerName, NamedAddress } from '../base/listener.ts'
import type { Logger } from '../base/log.ts'
import type { ClientPort } from '../broker/sessions/session-options.ts'

const BACKLOG = 1024

/** The listener that `socket` came through. @param offset from a listener's port to the one in question */
export function listenerOf(
  socket: Socket,
  listeners: readonly NamedAddress[] = [],
  offset = 0,
): ListenerName {
  return listeners.find(({ port }) => port + offset === socket.localPort)?.name
}

export class ListenerPort {
  readonly listen: NamedAddress
  /** The HTTP server closes before those of RESP and gRPC, and its ports with it. */
  readonly isForClients: boolean
  readonly #protocol: ClientPort['server']
  readonly #logger: Logger
  readonly #server: Server

  constructor(
    protocol: ClientPort['server'],
    listen: NamedAddress,
    server: { accept(socket: Socket): void },
    logger: Logger,
  ) {
    this.listen = listen
    this.isForClients = protocol !== 'admin'
    this.#protocol = protocol
    this.#logger = logger
    // Clients of RESP and HTTP/1 may close their side, and still read the replies.
    const options = { allowHalfOpen: protocol !== 'grpc', noDelay: true }
    this.#server = createServer(options, socket => server.accept(socket))
  }

  /** @param done gets null, or why the node cannot listen */
  open(done: (error: OperationalError | null) => void): void {
    const { name, host, port } = this.listen
    const failed = (error: NodeJS.ErrnoException): void => {
      const reason = error.code === 'EADDRINUSE' ? 'the port is in use' : error.message
      const what = `${host}:${port}, for ${name} in node.${this.#protocol}.listeners`
      done(new OperationalError('PORT', `cannot listen on ${what}: ${reason}`, error))
    }
    this.#server.once('error', failed)
    this.#server.listen({ host, port, backlog: BACKLOG }, () => {
      this.#server.off('error', failed)
      this.#server.on('error', error =>
        this.#logger.error({ listener: name, error: error.message }, 'listener error'),
      )
      done(null)
    })
  }

  /** @param done runs when the protocol's server has closed the connections */
  close(done: () => void): void {
    this.#server.close(() => done())
  }
}
