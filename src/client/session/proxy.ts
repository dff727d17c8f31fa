// When gRPC may send a connection through the HTTP proxy that the environment names.

import { isLocalClient } from '../../base/loopback.ts'
import type { Credentials } from '../credentials.ts'

/** In the order in which grpc-js reads them. */
const VARIABLES = ['grpc_proxy', 'https_proxy', 'http_proxy']

/** A proxy would take a loopback address for its own, so only one that is set for gRPC gets those. */
export function mayUseProxy(address: string, { isDirect }: Credentials): boolean {
  const { grpc_proxy: explicit } = process.env
  return isDirect !== true && (Boolean(explicit) || !isLocalClient(address))
}

/** The end of an error about `address`, or ''. The variable's value may have a password, so it is not shown. */
export function proxyNote(address: string, credentials: Credentials): string {
  const variable = VARIABLES.find(name => process.env[name])
  if (variable === undefined || !mayUseProxy(address, credentials)) return ''
  return ` (${variable} is set: to connect directly, list the nodes in no_proxy or pass proxy: false)`
}
