// Where `slotcast dev --tls` keeps its certificates (trial-certificates.ts).

import { join } from 'node:path'

/** Paths of PEM files. */
export type TrialPaths = {
  /** The authority, which clients must trust, and its key. */
  readonly ca: string
  readonly caKey: string
  /** Of the nodes. */
  readonly certificate: string
  readonly key: string
  readonly clientCertificate: string
  readonly clientKey: string
}

export function trialPaths(directory: string): TrialPaths {
  return {
    ca: join(directory, 'ca.crt'),
    caKey: join(directory, 'ca.key'),
    certificate: join(directory, 'server.crt'),
    key: join(directory, 'server.key'),
    clientCertificate: join(directory, 'client.crt'),
    clientKey: join(directory, 'client.key'),
  }
}
