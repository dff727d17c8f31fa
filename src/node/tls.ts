// The certificates and secrets of a node: what it shows to its clients, and what it proves to other nodes.

import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import type { NodeConfig } from '../config/config.ts'
import type { Descriptors } from '../server/descriptors.ts'
import type { CertificatePaths } from '../tls/certificate.ts'
import { CertificateFiles, measureExpiry } from '../tls/certificate-files.ts'
import { ClientTls } from '../tls/client-tls.ts'
import type { PeerAuth } from '../transport/lock.ts'
import { type OpenedLock, openLock } from '../transport/open-lock.ts'

export type NodeTls = {
  /** Null: clients connect without TLS. */
  readonly clients: ClientTls | null
  /** Null: other nodes need not prove anything. */
  readonly peers: PeerAuth | null
  /** What operators should know, one sentence each. */
  warnings(): readonly string[]
}

/** @throws OperationalError CONFIG when a secret or a file cannot be used */
export function openTls(
  { node }: NodeConfig,
  logger: Logger,
  metrics: Metrics,
  room: Descriptors,
): NodeTls {
  const opened: CertificateFiles[] = []
  const open = (paths: CertificatePaths, audience: string): CertificateFiles => {
    const files = new CertificateFiles({ paths, audience, logger })
    files.watch()
    opened.push(files)
    return files
  }
  let clients: ClientTls | null = null
  if (node.tls !== null) {
    const { paths, mode, ...rules } = node.tls
    const files = open(paths, 'clients')
    const acceptsPlain = mode === 'optional'
    clients = new ClientTls({ ...rules, files, acceptsPlain, room, logger, metrics })
  }
  let peers: OpenedLock | null = null
  if (node.peer.lock !== null) {
    const { certificates: given, ...rules } = node.peer.lock
    const certificates = given === null ? null : open(given.paths, 'nodes')
    peers = openLock({ ...rules, certificates, refused: given?.refused ?? null, logger })
  }
  if (opened.length > 0) measureExpiry(metrics, opened)
  return {
    clients,
    peers: peers?.lock ?? null,
    warnings: () => [...opened.flatMap(files => files.warnings), ...(peers?.warnings() ?? [])],
  }
}
