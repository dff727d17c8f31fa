// Finds out whether a server refuses the client's certificate, or the lack of one. node:http2 does not tell.

import { isIP } from 'node:net'
import { type ConnectionOptions, connect } from 'node:tls'

const PROBE_MS = 3_000

/**
 * @param address host:port
 * @returns why the server has refused, or null
 */
export function certificateRefusal(
  address: string,
  options: ConnectionOptions,
  hasCertificate: boolean,
): Promise<string | null> {
  const colon = address.lastIndexOf(':')
  const host = address.slice(0, colon).replace(/^\[(.*)\]$/, '$1')
  const place = {
    host,
    port: Number(address.slice(colon + 1)),
    ...(isIP(host) === 0 && { servername: host }),
  }
  return new Promise(resolve => {
    const socket = connect({ ...options, ...place, ALPNProtocols: ['h2'] })
    const finish = (refusal: string | null): void => {
      clearTimeout(timer)
      socket.destroy()
      resolve(refusal)
    }
    // Node.js closes the connection without an alert if it does not trust a certificate.
    const closed = (): void =>
      finish(
        hasCertificate && socket.authorized
          ? 'the connection was closed after the TLS handshake'
          : null,
      )
    const timer = setTimeout(finish, PROBE_MS, null)
    socket.once('data', () => finish(null)).once('close', closed)
    socket.on('error', ({ code = '', reason }: Error & { code?: string; reason?: string }) =>
      code.includes('_ALERT_') ? finish(reason ?? code) : closed(),
    )
  })
}
