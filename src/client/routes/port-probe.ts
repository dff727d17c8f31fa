// Finds out what listens at an address where gRPC is expected. It sends the start of an HTTP/2 connection and looks at
// the answer.
//
// gRPC itself only reports that there was no connection. The other ports of a node recognize these bytes and name the
// gRPC port.

import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'

/** @see RFC 9113, 3.4: the preface of a client, and an empty SETTINGS frame */
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0', 'latin1')
const SETTINGS = 4
const FRAME_HEAD_BYTES = 9
const HTTP = 'HTTP/'
/** First byte of a TLS alert. */
const ALERT = 0x15
/** Most bytes that are read from a server that is not gRPC. */
const ANSWER_BYTES_MAX = 4_096
/** How long to wait for the rest of an HTTP answer. Nodes name the gRPC port in its body. */
const BODY_MS = 100
const SHOWN_MAX = 40

/** The protocol whose port the error message suggests. */
type Wanted = 'gRPC' | 'RESP'

export type ProbeResult = {
  readonly speaks: 'grpc' | 'resp' | 'tls' | 'other' | 'nothing'
  /** Describes what was found, for an error message. */
  readonly text: string
}

const TLS: ProbeResult = { speaks: 'tls', text: 'this port speaks TLS' }
/** Ports of nodes say this to clients without TLS. */
const TLS_REQUIRED = 'TLS is required'

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  ECONNRESET: 'the connection was reset',
  EHOSTUNREACH: 'the host cannot be reached',
  ENETUNREACH: 'the network cannot be reached',
  ETIMEDOUT: 'the host does not answer',
  ENOTFOUND: 'the name does not resolve',
  EAI_AGAIN: 'the name does not resolve',
}

/**
 * Finds out which protocol `address` has. Never fails.
 *
 * @param address host:port, an IPv6 host in brackets
 * @param limitMs how long to wait for an answer
 */
export async function probePort(
  address: string,
  limitMs: number,
  wanted: Wanted = 'gRPC',
): Promise<ProbeResult> {
  const end = performance.now() + limitMs
  const found = await exchange(address, limitMs, wanted)
  if (found !== null) return found
  // The server closed the connection without an answer, or with a TLS alert.
  const isTls = await speaksTls(address, end - performance.now())
  if (isTls) return TLS
  return { speaks: 'nothing', text: 'the connection was closed at once' }
}

/** @returns null: the server closed the connection, and may expect TLS */
function exchange(address: string, limitMs: number, wanted: Wanted): Promise<ProbeResult | null> {
  return new Promise(resolve => {
    const socket = connect(placeOf(address))
    let answer = Buffer.alloc(0)
    let isConnected = false
    const finish = (found: ProbeResult | null): void => {
      clearTimeout(timer)
      socket.destroy()
      resolve(found)
    }
    const timeOut = (): void => {
      if (answer.length > 0) finish(judge(answer, wanted))
      else finish(nothing(isConnected ? 'accepts connections but does not respond' : 'ETIMEDOUT'))
    }
    let timer = setTimeout(timeOut, limitMs)
    socket.on('connect', () => {
      isConnected = true
      socket.write(PREFACE)
    })
    socket.on('data', (bytes: Buffer) => {
      answer = Buffer.concat([answer, bytes])
      if (answer.length > ANSWER_BYTES_MAX || isSettings(answer)) finish(judge(answer, wanted))
      else if (answer.toString('latin1', 0, HTTP.length) === HTTP) {
        clearTimeout(timer)
        timer = setTimeout(timeOut, BODY_MS)
      } else if (answer.includes('\n') || answer[0] === ALERT) finish(judge(answer, wanted))
    })
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (answer.length > 0) finish(judge(answer, wanted))
      else if (isConnected) finish(null)
      else finish(nothing(error.code ?? error.message))
    })
    socket.on('close', () => finish(answer.length === 0 ? null : judge(answer, wanted)))
  })
}

/** @returns null: a TLS alert */
function judge(answer: Buffer, wanted: Wanted): ProbeResult | null {
  const isWanted = isSettings(answer) === (wanted === 'gRPC')
  if (isWanted && answer.includes(TLS_REQUIRED)) return TLS
  if (isSettings(answer)) return { speaks: 'grpc', text: 'this port speaks gRPC' }
  if (answer[0] === ALERT) return null
  const text = answer.toString('latin1')
  const hint = new RegExp(`; (?:.*, )?(${wanted} is \\d{1,5})\\b`).exec(text)?.[1]
  const more = hint === undefined ? '' : `; ${hint}`
  if (text.startsWith(HTTP)) return { speaks: 'other', text: `this port speaks HTTP${more}` }
  if (/^-[A-Z]{2,} /.test(text)) return { speaks: 'resp', text: `this port speaks RESP${more}` }
  const shown = text.split(/[\r\n]/, 1)[0]?.replaceAll(/[^\x20-\x7e]/g, '?') ?? ''
  return { speaks: 'other', text: `this port does not speak gRPC: "${shown.slice(0, SHOWN_MAX)}"` }
}

function isSettings(answer: Buffer): boolean {
  return answer.length >= FRAME_HEAD_BYTES && answer[0] === 0 && answer[3] === SETTINGS
}

function nothing(reason: string): ProbeResult {
  return { speaks: 'nothing', text: REASONS[reason] ?? reason }
}

/** Whether a TLS handshake works. The certificate is not checked, since nothing is sent. */
function speaksTls(address: string, limitMs: number): Promise<boolean> {
  return new Promise(resolve => {
    const finish = (isTls: boolean): void => {
      clearTimeout(timer)
      socket.destroy()
      resolve(isTls)
    }
    const timer = setTimeout(() => finish(false), Math.max(0, limitMs))
    const options = { ...placeOf(address), rejectUnauthorized: false, ALPNProtocols: ['h2'] }
    const socket: Socket = connectTls(options, () => finish(true))
    // A server that wants a client certificate or another protocol sends an alert.
    socket.on('error', (error: NodeJS.ErrnoException) =>
      finish(/ALERT/i.test(`${error.code} ${error.message}`)),
    )
    socket.on('close', () => finish(false))
  })
}

function placeOf(address: string): { readonly host: string; readonly port: number } {
  const colon = address.lastIndexOf(':')
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1')
  return { host, port: Number(address.slice(colon + 1)) }
}
