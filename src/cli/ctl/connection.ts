// A connection of `slotcast ctl` to one node: unary gRPC calls on node:http2 (docs/internals/decisions/0022).

import {
  type ClientHttp2Session,
  connect,
  constants,
  type SecureClientSessionOptions,
} from 'node:http2'
import { createSecureContext, getCACertificates } from 'node:tls'
import { DATABASE_METADATA } from '../../base/database.ts'
import { OperationalError } from '../../base/errors.ts'
import type { TlsOptions } from '../../client/tls.ts'
import { MessageReader } from '../../grpc/grpc-message.ts'
import { STATUS } from '../../grpc/grpc-status.ts'
import { type CallStatus, readResponse, startCall } from '../../grpc/outgoing-call.ts'
import { type Access, withEachReading } from '../access-flags.ts'
import { certificateRefusal } from './certificate-probe.ts'

/** Timeout for a node that accepts a connection and does not answer. */
export const PROBE_MS = 1_000
/** Replaces PROBE_MS with TLS, whose handshake takes more round trips and CPU time. */
const HANDSHAKE_MS = 3_000
const RESPONSE_BYTES_MAX = 1024 * 1024 * 1024
/** With the default of 64 KiB, a large response takes many round trips. */
const WINDOW_BYTES = 4 * 1024 * 1024
/** Nodes answer the name without a version as a `ctl` before 0.5 expects. */
const USER_AGENT = 'slotcast-ctl/2'
/** A proxy answers with these while no node is behind it. */
const GATEWAY_STATUSES: readonly number[] = [429, 502, 503, 504]

/** Why there is no connection. See `CallError.isLasting`. */
type Explanation = { readonly text: string; readonly isLasting: boolean }

/** A call has failed. If a node has refused it, the message is its error reply. */
export class CallError extends Error {
  /** One of STATUS. UNAVAILABLE also means that there was no connection. */
  readonly code: number
  /** Waiting cannot help, whatever the code says: the port has another protocol, or TLS does not match. */
  readonly isLasting: boolean

  constructor(code: number, message: string, isLasting = false) {
    super(message)
    this.code = code
    this.isLasting = isLasting
  }
}

/** No connection was made. After a redirect, `address` is not the one that was asked first. */
export class ConnectError extends CallError {
  readonly address: string

  constructor(address: string, message: string, isLasting = false) {
    super(STATUS.UNAVAILABLE, message, isLasting)
    this.address = address
  }
}

/** An HTTP/2 connection that does not keep the process alive between calls. */
export class Connection {
  readonly #address: string
  readonly #access: Access
  readonly #session: ClientHttp2Session
  /** Null once the other side has shown that it speaks HTTP/2. No password is sent before. */
  readonly #opened: Promise<Error | null>
  /** Whether the connection was made, with its TLS handshake if it has one. */
  #hasConnected = false

  /** @param address host:port. @throws OperationalError CONFIG if the files for TLS are not in PEM format */
  constructor(address: string, access: Access) {
    const { tls } = access
    this.#address = address
    this.#access = access
    const session = connect(`${tls ? 'https' : 'http'}://${address}`, {
      settings: { initialWindowSize: WINDOW_BYTES },
      ...(tls && secureOptions(tls)),
    })
    this.#session = session
    session.unref()
    session.once('connect', () => (this.#hasConnected = true))
    this.#opened = new Promise(resolve => {
      const finish = (error: Error | null): void => {
        clearTimeout(timer)
        resolve(error)
      }
      // If this process was slow, the answer may wait unread.
      const giveUp = () => setImmediate(finish, new CallError(STATUS.DEADLINE_EXCEEDED, SILENT))
      const timer = setTimeout(giveUp, tls ? HANDSHAKE_MS : PROBE_MS)
      session.once('remoteSettings', () => {
        if (!session.destroyed) session.setLocalWindowSize(WINDOW_BYTES)
        finish(null)
      })
      session.on('error', finish)
      session.once('close', () => finish(new Error(LOST)))
    })
  }

  get isClosed(): boolean {
    return this.#session.closed || this.#session.destroyed
  }

  /** @returns the response's message. @throws CallError */
  async call(path: string, request: Uint8Array, timeoutMs: number): Promise<Buffer> {
    const refusal = await this.#opened
    try {
      if (refusal !== null) throw refusal
      return await withEachReading(this.#access, access =>
        this.#exchange(access, path, request, timeoutMs),
      )
    } catch (error) {
      if (refusal === null && error instanceof CallError) throw error
      this.#session.destroy()
      const { text, isLasting } = await this.#explain(error as Error, refusal === null)
      throw refusal === null
        ? new CallError(STATUS.UNAVAILABLE, text)
        : new ConnectError(this.#address, text, isLasting)
    }
  }

  #exchange(access: Access, path: string, request: Uint8Array, timeoutMs: number): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const { username, password, database } = access
      const headers = {
        ':path': path,
        'user-agent': USER_AGENT,
        'grpc-timeout': `${Math.ceil(timeoutMs)}m`,
        ...(database !== undefined && { [DATABASE_METADATA]: String(database) }),
        ...(password !== undefined && {
          authorization: `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`,
        }),
      }
      const stream = startCall(this.#session, headers, request)
      const timer = setTimeout(() => {
        reject(new CallError(STATUS.DEADLINE_EXCEEDED, SILENT))
        stream.close(constants.NGHTTP2_CANCEL)
        // The other end may be gone for good, so the next call connects anew.
        this.#session.close()
      }, timeoutMs)
      let message: Buffer | null = null
      let failure = new Error(LOST)
      readResponse(stream, new MessageReader(RESPONSE_BYTES_MAX), {
        message: bytes => (message = bytes),
        error: error => (failure = error),
        unreadable: ({ code, details }) => {
          reject(new CallError(code, details))
          stream.close(constants.NGHTTP2_CANCEL)
        },
        closed: (status, httpStatus) => {
          clearTimeout(timer)
          if (status?.code === STATUS.OK && message !== null) resolve(message)
          else if (status !== null) reject(errorOf(status))
          else if (httpStatus === null || httpStatus === 200) reject(failure)
          else {
            const text = `the answer is HTTP ${httpStatus}, not gRPC`
            reject(new CallError(STATUS.UNAVAILABLE, text, !GATEWAY_STATUSES.includes(httpStatus)))
          }
        },
      })
    })
  }

  /** Says why there is no connection, and what else listens at the address. */
  async #explain(
    error: Error & { code?: unknown; reason?: string },
    wasOpen: boolean,
  ): Promise<Explanation> {
    const passing = (text: string): Explanation => ({ text, isLasting: false })
    const lasting = (text: string): Explanation => ({ text, isLasting: true })
    if (error.code === 'ECONNREFUSED') return passing('connection refused')
    const code = `${error.code}`
    if (UNKNOWN_AUTHORITY.test(code)) return lasting(`${error.message}; name its CA with --cacert`)
    const { tls } = this.#access
    const hasTls = tls !== undefined
    const isNoGrpc = /HTTP2_ERROR|NO_APPLICATION_PROTOCOL/.test(code)
    // With TLS 1.3, a server judges the client's certificate after the client has finished its handshake.
    if (tls !== undefined && !isNoGrpc && !wasOpen && this.#hasConnected) {
      const refusal = await certificateRefusal(
        this.#address,
        secureOptions(tls),
        tls.cert !== undefined,
      )
      return refusal === null ? passing(error.message) : lasting(`${refusal}; see --cert and --key`)
    }
    // Nodes with TLS count a probe as a failed handshake.
    if (hasTls && !isNoGrpc && !/WRONG_VERSION|PACKET_LENGTH|ECONNRESET/.test(code))
      return { text: error.reason ?? error.message, isLasting: TLS_MISMATCH.test(code) }
    const { probePort } = await import('../../client/routes/port-probe.ts')
    const { speaks, text } = await probePort(this.#address, PROBE_MS)
    if (speaks === 'nothing') return passing(text)
    if (speaks === 'grpc') return hasTls ? lasting(`${text} without TLS`) : passing(LOST)
    if (speaks !== 'tls') return lasting(text)
    if (!hasTls) return lasting(`${text}; add --tls`)
    if (isNoGrpc) return lasting(`${text}, but not gRPC`)
    return passing(error.message)
  }
}

/** The codes of OpenSSL and of Node.js for a handshake or a certificate that is refused. */
const TLS_MISMATCH =
  /^ERR_(?:SSL|TLS)_(?!.*EOF)|CERT|CRL|_CA$|PURPOSE|UNABLE_TO_|HOSTNAME|PATH_LENGTH/
const UNKNOWN_AUTHORITY = /SELF_SIGNED|UNABLE_TO_(?:GET_ISSUER|VERIFY_LEAF)/
const SILENT = 'the node does not answer'
const LOST = 'the connection was lost'

/** The error for a call that has ended with a status, but without a result. */
function errorOf({ code, encodedText }: CallStatus): CallError {
  if (code === STATUS.OK) return new CallError(STATUS.INTERNAL, 'the answer is empty')
  try {
    return new CallError(code, decodeURIComponent(encodedText))
  } catch {
    return new CallError(code, encodedText)
  }
}

function secureOptions({ ca, cert, key }: TlsOptions): SecureClientSessionOptions {
  if ((cert === undefined) !== (key === undefined))
    throw new OperationalError('CONFIG', '--cert and --key need each other')
  try {
    // bin/slotcast keeps Node.js from loading its usual CAs at each start.
    const trusted = ca ?? [...getCACertificates('bundled'), ...getCACertificates('extra')]
    return { secureContext: createSecureContext({ ca: trusted, cert, key }) }
  } catch (error) {
    throw new OperationalError('CONFIG', `--cert, --key: ${(error as Error).message}`, error)
  }
}
