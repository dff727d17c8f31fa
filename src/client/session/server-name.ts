// The server name of a TLS handshake (SNI).

import { isIP } from 'node:net'
import type { ChannelOptions } from '@grpc/grpc-js'
import { hostOf } from '../../base/loopback.ts'

/** From this version on, Node.js refuses an IP address as the server name. */
const STRICT_NODE = 25

/**
 * grpc-js always sends a server name, even if the host is an IP address. With a final dot, Node.js accepts the address
 * as a name, and still looks for it among the IP addresses of the certificate.
 */
export function serverNameOptions(address: string): ChannelOptions {
  const host = hostOf(address)
  if (isIP(host) === 0 || Number.parseInt(process.versions.node, 10) < STRICT_NODE) return {}
  return { 'grpc.ssl_target_name_override': `${host}.` }
}
