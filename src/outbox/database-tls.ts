// TLS to PostgreSQL, as the parameters that begin with `ssl` ask for it.

import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { isIP, type Socket } from 'node:net'
import { join } from 'node:path'
import * as tls from 'node:tls'
import type { Settings } from './database-url.ts'
import { refuse } from './url-parameters.ts'

/** This message has the length 8 and the code 1234.5679. */
const SSL_REQUEST = Buffer.from('0000000804d2162f', 'hex')
const PROTOCOL = 'postgresql'
const VERSIONS = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'] as const
const PEM_CRL = /-----BEGIN X509 CRL-----[^-]*-----END X509 CRL-----/g
/** `openssl rehash` gives lists of revoked certificates such names. */
const HASHED_CRL = /^[\da-f]{8}\.r\d+$/

type Files = {
  /** Undefined: the server is not verified. */
  readonly root: string | undefined
  readonly crl: readonly string[]
  readonly cert: string | undefined
  readonly key: string | undefined
}

/** TLS with this server is impossible, or the server is not the right one. */
export class TlsFailure extends Error {}

export class DatabaseTls {
  readonly #settings: Settings
  /** A context with the system's authorities takes long to make, so it is kept until a file changes. */
  #kept: { readonly files: string; readonly context: tls.SecureContext } | null = null

  /** @throws OperationalError CONFIG */
  constructor(settings: Settings) {
    this.#settings = settings
    this.#contextOf(filesOf(settings))
  }

  /** @returns `socket` itself if the server has no TLS and the mode allows that */
  async secure(socket: Socket, host: string, signal: AbortSignal): Promise<Socket> {
    const { sslmode, sslnegotiation, sslsni } = this.#settings
    if (sslnegotiation !== 'direct' && !(await offersTls(socket))) {
      if (sslmode === 'prefer' || sslmode === 'allow') return socket
      throw new TlsFailure(`the server does not support TLS, which sslmode=${sslmode} demands`)
    }
    const files = filesOf(this.#settings)
    const secured = tls.connect({
      socket,
      secureContext: this.#contextOf(files),
      rejectUnauthorized: files.root !== undefined,
      checkServerIdentity: (_, peer) =>
        sslmode === 'verify-full' ? faultOf(host, peer) : undefined,
      ALPNProtocols: [PROTOCOL],
      ...(sslsni !== '0' && isIP(host) === 0 && { servername: host.replace(/\.$/, '') }),
    })
    secured.on('error', () => {})
    await once(secured, 'secureConnect', { signal }).catch((error: NodeJS.ErrnoException) => {
      if (signal.aborted || error.code === 'ECONNRESET') throw error
      // Node.js appends advice about its own flags, which would not help here.
      const [why] = error.message.trim().split(';')
      throw new TlsFailure(`TLS with sslmode=${sslmode} failed: ${why}`)
    })
    if (sslnegotiation === 'direct' && secured.alpnProtocol !== PROTOCOL)
      throw new TlsFailure('the server does not support sslnegotiation=direct')
    return secured
  }

  #contextOf(files: Files): tls.SecureContext {
    const text = JSON.stringify(files)
    if (this.#kept?.files !== text)
      this.#kept = { files: text, context: contextOf(files, this.#settings) }
    return this.#kept.context
  }
}

async function offersTls(socket: Socket): Promise<boolean> {
  socket.write(SSL_REQUEST)
  const [answer] = await Promise.race([once(socket, 'data'), once(socket, 'close')])
  if (!Buffer.isBuffer(answer)) throw new Error('the server closed the connection')
  // Further bytes would be taken for encrypted ones, and an error's text could come from anybody.
  if (!/^[SN]$/.test(answer.toString()))
    throw new Error('the answer to the request for TLS is invalid')
  return answer.toString() === 'S'
}

/** Unlike Node.js, libpq also finds an IP address among the names of a certificate that lists no addresses. */
function faultOf(host: string, peer: tls.PeerCertificate): Error | undefined {
  const names = peer.subjectaltname?.split(', ') ?? []
  const isCommonName = peer.subject?.CN === host && !names.some(it => it.startsWith('IP Address:'))
  if (isIP(host) !== 0 && (isCommonName || names.includes(`DNS:${host}`))) return undefined
  return tls.checkServerIdentity(host, peer)
}

function contextOf({ root, crl, cert, key }: Files, settings: Settings): tls.SecureContext {
  const versionOf = (name: `ssl_${'min' | 'max'}_protocol_version`, usual: string) =>
    VERSIONS.find(each => each.toLowerCase() === (settings[name] || usual).toLowerCase()) ??
    refuse(`${name} must be one of ${VERSIONS.join(', ')}`)
  const minVersion = versionOf('ssl_min_protocol_version', 'TLSv1.2')
  const maxVersion = versionOf('ssl_max_protocol_version', 'TLSv1.3')
  if (minVersion > maxVersion) refuse('ssl_min_protocol_version is above ssl_max_protocol_version')
  const ca =
    root === 'system'
      ? (['bundled', 'system', 'extra'] as const).flatMap(tls.getCACertificates)
      : root
  const own = { cert, key, passphrase: settings.sslpassword }
  try {
    return tls.createSecureContext({ ...own, ca: ca ?? [], crl: [...crl], minVersion, maxVersion })
  } catch (error) {
    return refuse(`sslcert, sslkey, sslpassword or sslcrl is wrong: ${(error as Error).message}`)
  }
}

function filesOf(settings: Settings): Files {
  const { sslmode, sslrootcert, sslcrl, sslcrldir, sslcertmode } = settings
  const textOf = (name: 'sslrootcert' | 'sslcert' | 'sslkey' | 'sslcrl', usual: string) => {
    const path = settings[name] || join(settings.home, '.postgresql', usual)
    if (settings[name] === '' && !existsSync(path)) return undefined
    return reading(name, () => readFileSync(path, 'utf8')) || refuse(`${name}: ${path} is empty`)
  }
  const own = sslrootcert === 'system' ? undefined : textOf('sslrootcert', 'root.crt')
  const root = own ?? (sslmode === 'verify-full' ? 'system' : undefined)
  const namesCrl = sslcrl + sslcrldir !== ''
  if (root === undefined && sslmode === 'verify-ca') refuse('sslmode=verify-ca needs sslrootcert')
  if (root === undefined && namesCrl) refuse('sslcrl and sslcrldir need sslrootcert')
  const lists = [
    sslcrl !== '' || (own !== undefined && !namesCrl) ? textOf('sslcrl', 'root.crl') : undefined,
    sslcrldir === '' ? undefined : reading('sslcrldir', () => listsIn(sslcrldir)),
  ].filter(text => text !== undefined)
  // Node.js reads only the first list of a text.
  const crl = lists.flatMap(
    text =>
      text.match(PEM_CRL) ?? refuse('sslcrl, sslcrldir or root.crl has no list in PEM format'),
  )
  const cert = sslcertmode === 'disable' ? undefined : textOf('sslcert', 'postgresql.crt')
  const key = cert && (textOf('sslkey', 'postgresql.key') ?? refuse('sslcert needs sslkey'))
  return { root, crl, cert, key }
}

function listsIn(folder: string): string {
  const names = readdirSync(folder).filter(name => HASHED_CRL.test(name))
  return names.map(name => readFileSync(join(folder, name), 'utf8')).join('\n')
}

function reading(name: string, read: () => string): string {
  try {
    return read()
  } catch (error) {
    return refuse(`${name}: ${(error as Error).message}`)
  }
}
