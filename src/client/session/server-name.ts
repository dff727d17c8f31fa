// The server name of a TLS handshake (SNI), which may be neither an IP address nor end with a dot (RFC 6066).

import { isIP } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import type { ChannelCredentials } from '@grpc/grpc-js'
import { hostOf } from '../../base/loopback.ts'

/**
 * grpc-js always sends the host as the server name, and has no option against that. So this corrects the options of
 * each connector that the credentials make for our own channel. Node.js then checks the certificate against `host`.
 */
export function withValidServerName(
  given: ChannelCredentials,
  address: string,
): ChannelCredentials {
  const own: ChannelCredentials = Object.create(given)
  const host = hostOf(address).replace(/\.$/, '')
  const isAddress = isIP(host) !== 0
  own._createSecureConnector = (target, options, callCredentials) => {
    const connector = given._createSecureConnector(target, options, callCredentials)
    const inner = connector as { connectionOptions?: ConnectionOptions }
    const tls = inner.connectionOptions
    if (tls?.servername === hostOf(address))
      inner.connectionOptions = { ...tls, host, servername: isAddress ? undefined : host }
    else if (isAddress) {
      // Other connectors, such as those of certificate providers, hide their options. With a final dot, Node.js
      // accepts the address as a name, and still looks for it among the IP addresses of the certificate.
      connector.destroy()
      const dotted = { ...options, 'grpc.ssl_target_name_override': `${host}.` }
      return given._createSecureConnector(target, dotted, callCredentials)
    }
    return connector
  }
  return own
}
