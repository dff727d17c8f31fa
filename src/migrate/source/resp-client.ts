// A connection to one Redis server. Commands are pipelined, and those of one turn of the event loop leave together.

import { connect, isIP, type Socket } from 'node:net'
import {
  checkServerIdentity,
  connect as connectTls,
  getCACertificates,
  type PeerCertificate,
} from 'node:tls'
import { OperationalError } from '../../base/errors.ts'
import { escapeHidden } from '../../base/readable.ts'
import type { TlsOptions } from '../../client/tls.ts'
import { parseAddress } from '../../config/values.ts'
import { ReplyError, ReplyParser, type RespValue } from './reply-parser.ts'

export type Word = string | number | Uint8Array

export type SourceTls = TlsOptions & {
  /** A certificate may have one of these in place of the host that is dialled: Redis announces IP addresses. */
  readonly names?: readonly string[]
}

const CONNECT_MS = 5_000
/** How long a server that owes a reply may be silent. */
const SILENCE_MS = 30_000

type Pending = { resolve(reply: RespValue): void; reject(error: Error): void }

export class RespClient {
  readonly address: string
  readonly #socket: Socket
  readonly #parser = new ReplyParser(reply => this.#settle(reply))
  #pending: Pending[] = []
  #answered = 0
  /** The commands of this turn, one character for each byte. */
  #output = ''
  #failure: OperationalError | null = null

  private constructor(address: string, socket: Socket) {
    this.address = address
    this.#socket = socket
    socket.setTimeout(SILENCE_MS)
    socket.on('data', (bytes: Buffer) => {
      try {
        this.#parser.push(bytes)
      } catch (error) {
        this.#fail((error as Error).message)
      }
    })
    socket.on('timeout', () => {
      if (this.#answered < this.#pending.length) this.#fail('the server does not answer')
    })
    socket.on('error', error => this.#fail(reasonOf(error)))
    socket.on('close', () => this.#fail('the connection was closed'))
  }

  /** @param address host:port. @throws OperationalError PEER */
  static open(address: string, tls?: SourceTls): Promise<RespClient> {
    return new Promise((resolve, reject) => {
      const fail = (reason: string): void =>
        reject(new OperationalError('PEER', `${address}: ${reason}`))
      const parsed = parseAddress(address)
      if (parsed instanceof Error) return fail(`the address ${parsed.message}`)
      const socket = tls === undefined ? connect(parsed) : connectSecurely(parsed, tls)
      socket.setNoDelay(true).setKeepAlive(true, SILENCE_MS)
      const silent = (): Error =>
        new Error(socket.connecting ? 'no answer' : 'no TLS handshake; without TLS, use redis://')
      const timer = setTimeout(() => socket.destroy(silent()), CONNECT_MS)
      socket.once('close', () => clearTimeout(timer))
      socket.once('error', error => fail(reasonOf(error)))
      socket.once(tls === undefined ? 'connect' : 'secureConnect', () => {
        clearTimeout(timer)
        resolve(new RespClient(address, socket))
      })
    })
  }

  get isClosed(): boolean {
    return this.#failure !== null
  }

  /** @throws ReplyError, or OperationalError PEER if the connection fails */
  call(...args: readonly Word[]): Promise<RespValue> {
    return this.send(args)
  }

  /** As `call`. */
  send(args: readonly Word[]): Promise<RespValue> {
    if (this.#failure !== null) return Promise.reject(this.#failure)
    if (this.#output === '') process.nextTick(() => this.#flush())
    this.#output += `*${args.length}\r\n`
    for (const word of args) {
      const text = textOf(word)
      this.#output += `$${text.length}\r\n${text}\r\n`
    }
    return new Promise((resolve, reject) => this.#pending.push({ resolve, reject }))
  }

  /** The fields of INFO. */
  async info(section: string): Promise<Map<string, string>> {
    const lines = `${await this.call('INFO', section)}`.matchAll(/^([^#:\r\n]+):(.*)$/gm)
    return new Map([...lines].map(([, name = '', value = '']) => [name, value]))
  }

  /** Hands the socket over, paused, for PSYNC. No reply may be outstanding. */
  detach(): Socket {
    this.#failure = new OperationalError('PEER', `${this.address}: the connection was handed over`)
    return this.#socket.removeAllListeners('data').setTimeout(0).pause()
  }

  close(): void {
    this.#fail('the connection was closed')
  }

  #flush(): void {
    if (this.#failure === null) this.#socket.write(this.#output, 'latin1')
    this.#output = ''
  }

  #settle(reply: RespValue): void {
    const pending = this.#pending[this.#answered]
    // A server that refuses a connection says why before it is asked.
    if (pending === undefined) throw reply instanceof Error ? reply : new Error('unexpected reply')
    this.#answered += 1
    if (this.#answered * 2 >= this.#pending.length) {
      this.#pending = this.#pending.slice(this.#answered)
      this.#answered = 0
    }
    if (reply instanceof ReplyError) pending.reject(reply)
    else pending.resolve(reply)
  }

  #fail(reason: string): void {
    if (this.#failure !== null) return
    this.#failure = new OperationalError('PEER', `${this.address}: ${escapeHidden(reason)}`)
    this.#socket.destroy()
    for (const pending of this.#pending.splice(this.#answered)) pending.reject(this.#failure)
  }
}

function textOf(word: Word): string {
  if (typeof word === 'number') return `${word}`
  return (Buffer.isBuffer(word) ? word : Buffer.from(word)).latin1Slice()
}

function connectSecurely(
  address: { host: string; port: number },
  { names = [], ...tls }: SourceTls,
): Socket {
  // bin/slotcast keeps Node.js from loading its usual CAs at each start.
  const ca = tls.ca ?? [...getCACertificates('bundled'), ...getCACertificates('extra')]
  const name = isIP(address.host) === 0 && { servername: address.host }
  const check = (host: string, certificate: PeerCertificate): Error | undefined =>
    names.some(each => checkServerIdentity(each, certificate) === undefined)
      ? undefined
      : checkServerIdentity(host, certificate)
  try {
    return connectTls({ ...address, ...name, ...tls, ca, checkServerIdentity: check })
  } catch (error) {
    throw new OperationalError('CONFIG', `certificate or key: ${(error as Error).message}`, error)
  }
}

function reasonOf(error: Error & { code?: unknown; reason?: string }): string {
  if (error.code === 'ECONNREFUSED') return 'connection refused'
  if (error.code === 'ENOTFOUND') return 'the host name is unknown'
  if (error.code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return `its certificate is for another name (${error.reason?.trim()}); give that with --from-server-name`
  // Node.js adds advice on its own flags.
  return error.reason ?? (error.message.replace(/; if the root CA.*/, '') || `${error.code}`)
}
