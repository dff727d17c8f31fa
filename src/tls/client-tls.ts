// TLS for the clients of a node: one certificate and one set of rules for all protocols.

import { constants, X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { createServer, type Server, type TLSSocket } from 'node:tls'
import { OperationalError } from '../base/errors.ts'
import type { Logger } from '../base/log.ts'
import type { Counter, Metrics } from '../base/metrics.ts'
import type { Ms } from '../base/types.ts'
import { type Certificate, reasonOf } from './certificate.ts'
import type { CertificateFiles } from './certificate-files.ts'
import { certificateUserOf } from './certificate-user.ts'
import { type ConnectionQuota, Handshakes } from './handshakes.ts'

export type ClientTlsOptions = {
  readonly files: CertificateFiles
  /** `required`: clients must show a certificate of the CA. `optional`: they may. */
  readonly clientCertificates: 'no' | 'optional' | 'required'
  /** `name`: the common name of a client's certificate logs it in as that user. */
  readonly certificateUser: 'name' | 'off'
  readonly minVersion: 'TLSv1.2' | 'TLSv1.3'
  /** In the format of OpenSSL. Empty: those of Node.js. */
  readonly ciphers: string
  /** Connections without TLS are served, too. */
  readonly acceptsPlain: boolean
  /** Room for connections. Null: there is no limit. */
  readonly room: ConnectionQuota | null
  readonly logger: Logger
  readonly metrics: Metrics
  readonly handshakeMs?: Ms
}

/** A client that does not finish its handshake in this time is disconnected. */
const HANDSHAKE_MS = 10_000
/** Failed handshakes share a line of the log for this long. */
const LOG_MS = 10_000
/** Open connections that are checked in one round of the event loop. */
const CHECKED_AT_ONCE = 16

export class ClientTls {
  readonly handshakes: Handshakes
  /** Of ports that limit their connections themselves. */
  readonly ownHandshakes = new Handshakes(null)
  readonly handshakeMs: Ms
  readonly acceptsPlain: boolean
  /** Served connections without TLS, and HTTP requests without it that are no health checks. */
  readonly plain: Counter
  readonly #options: ClientTlsOptions
  readonly #servers: Server[] = []
  /** Open connections whose client has shown a certificate of an authority. */
  readonly #certified = new Set<TLSSocket>()
  readonly #done: Counter
  readonly #failed: Counter
  #loggedAt = Number.NEGATIVE_INFINITY
  #failedUntilLogged = 0

  /** @throws OperationalError CONFIG when OpenSSL refuses the certificate or the ciphers */
  constructor(options: ClientTlsOptions) {
    this.#options = options
    const { metrics, files, handshakeMs = HANDSHAKE_MS } = options
    this.handshakes = new Handshakes(options.room)
    this.handshakeMs = handshakeMs
    this.acceptsPlain = options.acceptsPlain
    this.#done = metrics.counter('tls_handshakes_total', 'TLS handshakes of clients that succeeded')
    this.#failed = metrics.counter('tls_handshakes_failed_total', 'TLS handshakes that failed')
    this.plain = metrics.counter(
      'tls_plain_connections_total',
      'Connections without TLS, and HTTP requests without it that are not health checks',
    )
    metrics.gauge({
      name: 'tls_handshakes_unfinished',
      help: 'Connections that have not finished their TLS handshake',
      read: () => this.handshakes.size + this.ownHandshakes.size,
    })
    try {
      this.#makeServer([])
    } catch (error) {
      throw new OperationalError('CONFIG', `TLS for clients: ${reasonOf(error)}`, error)
    }
    files.onChange(certificate => this.#use(certificate))
  }

  /**
   * Makes TLS for a port. The server does not listen: sockets are passed to it as its event `connection`.
   *
   * @param protocols ALPN; empty: whatever the client offers
   * @param secured gets each connection after its handshake
   */
  serverFor(protocols: readonly string[], secured: (socket: TLSSocket) => void): Server {
    const server = this.#makeServer(protocols)
    server.on('secureConnection', (socket: TLSSocket) => {
      this.#done.add()
      if (this.#options.clientCertificates !== 'no' && socket.authorized) this.#remember(socket)
      secured(socket)
    })
    server.on('tlsClientError', (error, socket) => {
      const { authorizationError } = socket
      this.failed(socket, authorizationError ? String(authorizationError) : reasonOf(error))
      socket.destroy()
    })
    this.#servers.push(server)
    return server
  }

  /** The user that the certificate of a client logs in, or null. */
  userOf(socket: Socket): string | null {
    return this.#options.certificateUser === 'name' ? certificateUserOf(socket) : null
  }

  /** Counts a client that could not connect, and logs it unless there were others just before. */
  failed({ remoteAddress: address }: Socket, reason: string): void {
    this.#failed.add()
    this.#failedUntilLogged += 1
    const now = performance.now()
    if (now - this.#loggedAt < LOG_MS) return
    const count = this.#failedUntilLogged
    this.#options.logger.warn({ address, reason, count }, 'TLS handshakes failed')
    this.#loggedAt = now
    this.#failedUntilLogged = 0
  }

  #makeServer(protocols: readonly string[]): Server {
    const { clientCertificates, files } = this.#options
    return createServer({
      ...this.#contextOptions(files.current),
      ALPNProtocols: protocols.length === 0 ? undefined : [...protocols],
      requestCert: clientCertificates !== 'no',
      rejectUnauthorized: clientCertificates === 'required',
      handshakeTimeout: this.handshakeMs,
    })
  }

  #contextOptions({ cert, key, ca }: Certificate): object {
    const { minVersion, ciphers, clientCertificates } = this.#options
    return {
      ...{ cert, key, ca, minVersion },
      ...(ciphers === '' ? {} : { ciphers }),
      // A resumed session would not be checked for what has happened to the certificate since it began.
      ...(clientCertificates === 'no' ? {} : { secureOptions: constants.SSL_OP_NO_TICKET }),
    }
  }

  #remember(socket: TLSSocket): void {
    this.#certified.add(socket)
    socket.once('close', () => this.#certified.delete(socket))
  }

  /** Open connections stay as they are, except those of clients whose authority was removed. */
  #use(certificate: Certificate): void {
    const options = this.#contextOptions(certificate)
    for (const server of this.#servers) server.setSecureContext(options)
    const { authorities } = certificate
    const before = this.#options.files.current.authorities
    const isStill = ({ raw }: X509Certificate) => authorities.some(each => each.raw.equals(raw))
    if (before.every(isStill)) return
    // They would end under the authorities of their beginning.
    for (const handshakes of [this.handshakes, this.ownHandshakes]) handshakes.endBegun()
    void this.#endUntrusted(authorities)
  }

  /**
   * Also ends connections of clients with an authority between theirs and one of the file, since Node.js does not say
   * what their client has shown beside its own certificate. They can come back.
   */
  async #endUntrusted(authorities: readonly X509Certificate[]): Promise<void> {
    const { logger } = this.#options
    let [checked, ended] = [0, 0]
    for (const socket of [...this.#certified]) {
      if (!socket.destroyed && !isSignedBy(socket, authorities)) {
        socket.destroy()
        ended += 1
      }
      checked += 1
      // Each takes a fraction of a millisecond.
      if (checked % CHECKED_AT_ONCE === 0) await setImmediate()
    }
    if (ended > 0) logger.warn({ ended }, 'clients cut off: their CA is no longer trusted')
  }
}

function isSignedBy(socket: TLSSocket, authorities: readonly X509Certificate[]): boolean {
  const { raw } = socket.getPeerCertificate()
  if (raw === undefined) return false
  const certificate = new X509Certificate(raw)
  return authorities.some(
    each => certificate.checkIssued(each) && certificate.verify(each.publicKey),
  )
}
