// How nodes recognise each other, from the options `node.peer.*`.

import { resolve } from 'node:path'
import type { Settings } from './settings.ts'

/** How peers authenticate. Without it, whoever reaches the port for peers is trusted. Paths are absolute. */
export type PeerAuthConfig = {
  /** Peers that do not authenticate are accepted, too. */
  readonly isOptional: boolean
  /** One or several secrets of the cluster. Empty: they are in `secretFile`, or certificates are used. */
  readonly secret: string
  readonly secretFile: string | null
  /** Null: no certificates are used. */
  readonly certificates: {
    readonly paths: { readonly certificate: string; readonly key: string; readonly ca: string }
    /** File with the fingerprints of certificates that are refused. */
    readonly refused: string | null
  } | null
}

export function peerAuthFrom(settings: Settings, faults: string[]): PeerAuthConfig | null {
  const secret = settings['node.peer.secret'].text
  const secretFile = settings['node.peer.secret_file']
  const certificate = settings['node.peer.tls.certificate']
  const key = settings['node.peer.tls.key']
  const ca = settings['node.peer.tls.ca']
  const refused = settings['node.peer.tls.refused']
  const isOptional = settings['node.peer.mode'] === 'optional'
  const given = [certificate, key, ca].filter(path => path !== '').length
  if (given !== 0 && given !== 3)
    faults.push('node.peer.tls.certificate, node.peer.tls.key and node.peer.tls.ca need each other')
  if (refused !== '' && given === 0)
    faults.push('node.peer.tls.refused needs node.peer.tls.certificate')
  if (secret !== '' && secretFile !== '')
    faults.push('node.peer.secret and node.peer.secret_file exclude each other')
  if (secret === '' && secretFile === '' && given === 0) {
    if (isOptional)
      faults.push('node.peer.mode optional needs node.peer.secret or node.peer.tls.certificate')
    return null
  }
  return {
    isOptional,
    secret,
    secretFile: pathOf(secretFile),
    certificates:
      given === 0
        ? null
        : {
            paths: { certificate: resolve(certificate), key: resolve(key), ca: resolve(ca) },
            refused: pathOf(refused),
          },
  }
}

function pathOf(path: string): string | null {
  return path === '' ? null : resolve(path)
}
