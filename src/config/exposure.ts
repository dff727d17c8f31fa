// Whether other machines can reach a node, and whether it may start then.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { OperationalError } from '../base/errors.ts'
import { isLoopback } from '../base/loopback.ts'
import { formatAddress, type NodeConfig } from './config.ts'
import { CLIENT_PROTOCOLS } from './listeners.ts'

/** An address for clients that other machines can reach, with the name of its option. Null: there is none. */
export function exposedAddress({ node }: NodeConfig): string | null {
  const port = CLIENT_PROTOCOLS.find(name => !isLoopback(node[name].listen.host))
  if (port !== undefined) return `node.${port}.listen ${formatAddress(node[port].listen)}`
  const named = node.listeners?.find(({ listen }) => !isLoopback(listen.host))
  if (named === undefined) return null
  return `node.${named.protocol}.listeners ${named.name}=${formatAddress(named.listen)}`
}

/** Whether other machines can reach the port for nodes, and pass for one. */
export function isOpenToNodes({ node }: NodeConfig): boolean {
  return node.peer.auth === null && !isLoopback(node.peer.listen.host)
}

/**
 * Refuses a node that others can reach although nothing keeps them out. One with data starts without a password: its
 * log may have one, and until it is known, clients on other machines are refused.
 *
 * @throws OperationalError CONFIG
 */
export function refuseExposedStart(config: NodeConfig): void {
  const { peer, security, dataDir } = config.node
  if (security.open) return
  if (isOpenToNodes(config))
    throw new OperationalError(
      'CONFIG',
      `other machines can reach node.peer.listen ${formatAddress(peer.listen)}, and nothing proves that they are nodes of this cluster: set node.peer.secret_file or node.peer.tls.certificate, or node.security.open to true if you trust everybody there (docs/security.md)`,
    )
  // A node that joins gets the users of its cluster.
  if (config.node.join !== undefined) return
  const address = exposedAddress(config)
  if (address === null || security.password !== null || existsSync(join(dataDir, 'identity')))
    return
  throw new OperationalError(
    'CONFIG',
    `other machines can reach ${address}, and no password is set: set SLOTCAST_NODE_SECURITY_PASSWORD or node.security.password_file, or node.security.open to true if you trust everybody there (docs/security.md)`,
  )
}
