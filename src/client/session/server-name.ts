// The server name of a TLS handshake (SNI), which may be neither an IP address nor end with a dot (RFC 6066).

import { isIP } from 'node:net'
import type { ConnectionOptions } from 'node:tls'
import type { ChannelCredentials } from '@grpc/grpc-js'

/**
 * grpc-js always sends the host as the server name, and has no option against that. So this corrects the options of
 * each connector that the credentials make for our own channel. Node.js then checks the certificate against `host`.
 */
export function withValidServerName(given: ChannelCredentials): ChannelCredentials {
  const own: ChannelCredentials = Object.create(given)
  own._createSecureConnector = (target, options, callCredentials) => {
    const connector = given._createSecureConnector(target, options, callCredentials)
    const { connectionOptions: tls } = connector as { connectionOptions?: ConnectionOptions }
    const name = tls?.servername?.replace(/\.$/, '')
    if (tls !== undefined && name !== undefined)
      tls.servername = isIP(name) === 0 ? name : undefined
    return connector
  }
  return own
}
