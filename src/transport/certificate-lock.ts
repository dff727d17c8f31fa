// The lock of nodes that have certificates: each end shows one of an authority that the other trusts.
//
// A certificate that names a node (`n3`) is valid for that node only. Any other must be valid for the host under which
// the peer is in the map or among the seeds. So certificates may be made for nodes or for hosts.

import { constants, type X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import {
  type ConnectionOptions,
  connect,
  createServer,
  type Server,
  type TLSSocket,
} from 'node:tls'
import type { Certificate } from '../tls/certificate.ts'
import { ALPN, ANY_NODE, type PeerAuth, type PeerName } from './lock.ts'

const NODE_NAMES = /\bn[1-9]\d{0,3}\b/g

const TLS = {
  ...ALPN,
  minVersion: 'TLSv1.3',
  // Otherwise a client could resume its session after its certificate was refused.
  secureOptions: constants.SSL_OP_NO_TICKET,
} as const

/** The certificate of this node, which may be replaced (tls/certificate-files.ts). */
export interface OwnCertificate {
  readonly current: Certificate
  onChange(listener: (certificate: Certificate) => void): void
}

/** SHA-256 fingerprints of certificates that are refused, in the form of OpenSSL. */
export interface RefusedCertificates {
  readonly current: ReadonlySet<string>
  onChange(listener: () => void): void
}

/** Reads fingerprints, one per line, as OpenSSL prints them. @throws Error when a line has none */
export function fingerprintsIn(text: string): ReadonlySet<string> {
  const lines = text.split('\n').map(line => line.replace(/#.*|^.*=/g, '').trim())
  const fingerprints = lines.filter(line => line !== '').map(line => line.toUpperCase())
  if (!fingerprints.every(line => /^[0-9A-F]{2}(:[0-9A-F]{2}){31}$/.test(line)))
    throw new Error('has a line that is not a SHA-256 fingerprint')
  return new Set(fingerprints)
}

/** What the other end of a connection has shown, and who was trusted then. Node.js tells it only once. */
type Shown = {
  readonly certificate: X509Certificate | undefined
  readonly ca: Buffer | undefined
}

export class CertificateLock implements PeerAuth {
  readonly isOptional: boolean
  readonly #own: OwnCertificate
  readonly #refused: RefusedCertificates | null
  readonly #shown = new WeakMap<TLSSocket, Shown>()

  constructor(own: OwnCertificate, refused: RefusedCertificates | null, isOptional: boolean) {
    this.#own = own
    this.#refused = refused
    this.isOptional = isOptional
  }

  connect(options: ConnectionOptions): TLSSocket {
    const socket = connect({
      ...options,
      ...contextOf(this.#own.current),
      rejectUnauthorized: true,
      // `objection` does it, at both ends in the same way.
      checkServerIdentity: () => undefined,
    })
    const { ca } = this.#own.current
    socket.once('secureConnect', () => this.#keep(socket, ca))
    return socket
  }

  serve(): Server {
    const context = contextOf(this.#own.current)
    // Others are turned away after the handshake, since Node.js would not tell from where they came.
    const server = createServer({ ...context, requestCert: true, rejectUnauthorized: false })
    let { ca } = this.#own.current
    this.#own.onChange(certificate => {
      server.setSecureContext(contextOf(certificate))
      // A handshake that ends before has begun with the authorities before. One that ends later is cut off (lock.ts).
      setImmediate(() => {
        ca = certificate.ca
      })
    })
    server.on('secureConnection', (socket: TLSSocket) => this.#keep(socket, ca))
    return server
  }

  #keep(socket: TLSSocket, ca: Buffer | undefined): void {
    this.#shown.set(socket, { certificate: socket.getPeerX509Certificate(), ca })
  }

  objection(socket: TLSSocket, peer: PeerName | undefined): string | null {
    const shown = this.#shown.get(socket)
    const certificate = shown?.certificate
    if (certificate === undefined) return 'it has no certificate'
    if (!socket.authorized) return 'its certificate is not valid'
    if (this.#refused?.current.has(certificate.fingerprint256)) return 'its certificate is refused'
    const { ca } = this.#own.current
    if (ca !== undefined && shown?.ca?.equals(ca) !== true) return 'the trusted CAs have changed'
    if (peer !== undefined && !this.#isOf(peer, certificate))
      return 'its certificate is not that of the node'
    return null
  }

  onChange(listener: () => void): void {
    this.#own.onChange(() => setImmediate(listener))
    this.#refused?.onChange(listener)
  }

  #isOf({ name, host }: PeerName, certificate: X509Certificate): boolean {
    const words = `${certificate.subject} ${certificate.subjectAltName}`.toLowerCase()
    const candidates: readonly string[] = words.match(NODE_NAMES) ?? []
    const named = candidates.filter(each => certificate.checkHost(each, { subject: 'always' }))
    if (named.length > 0) return name === ANY_NODE || named.includes(name)
    const found = isIP(host) > 0 ? certificate.checkIP(host) : certificate.checkHost(host)
    return found !== undefined
  }
}

/** For `createSecureContext`, among others. */
export function contextOf({
  cert,
  key,
  ca,
}: Certificate): typeof TLS & Pick<Certificate, 'cert' | 'key'> {
  return { ...TLS, cert, key, ...(ca === undefined ? {} : { ca }) }
}
