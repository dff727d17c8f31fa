// Makes the lock that the configuration asks for.

import { createSecureContext } from 'node:tls'
import { OperationalError } from '../base/errors.ts'
import type { Logger } from '../base/log.ts'
import { type Certificate, reasonOf } from '../tls/certificate.ts'
import type { CertificateFiles } from '../tls/certificate-files.ts'
import { WatchedFile } from '../tls/watched-file.ts'
import { CertificateLock, contextOf, fingerprintsIn } from './certificate-lock.ts'
import type { PeerAuth } from './lock.ts'
import { keysIn, keysInFile, type PeerKeys, SecretLock } from './secret-lock.ts'

export type LockOptions = {
  readonly isOptional: boolean
  /** One or several secrets. Empty: see `secretFile`. */
  readonly secret: string
  readonly secretFile: string | null
  /** Null: nodes have no certificates, and prove that they know a secret. */
  readonly certificates: CertificateFiles | null
  /** File with fingerprints of certificates that are refused. */
  readonly refused: string | null
  readonly logger: Logger
}

export type OpenedLock = {
  readonly lock: PeerAuth
  /** What operators should know, one sentence each. */
  warnings(): readonly string[]
}

const OPTIONAL = 'node.peer.mode is optional: whoever reaches the port for peers is trusted'

/** @throws OperationalError CONFIG when a secret or a file cannot be used */
export function openLock(options: LockOptions): OpenedLock {
  const { certificates, refused, secretFile, isOptional, logger } = options
  const watched: WatchedFile<unknown>[] = []
  const watch = <T>(path: string, parse: (text: string, bytes: Buffer) => T): WatchedFile<T> => {
    const file = new WatchedFile({ path, parse, logger })
    watched.push(file)
    return file
  }
  const warnings = (): readonly string[] => [
    ...(isOptional ? [OPTIONAL] : []),
    ...watched.flatMap(({ warning }) => warning ?? []),
  ]
  if (certificates === null) {
    const keys = secretFile === null ? fixedKeys(options.secret) : watch(secretFile, keysInFile)
    return { lock: new SecretLock(keys, isOptional), warnings }
  }
  examine(certificates.current)
  const list = refused === null ? null : watch(refused, fingerprintsIn)
  return { lock: new CertificateLock(certificates, list, isOptional), warnings }
}

function examine(certificate: Certificate): void {
  try {
    createSecureContext(contextOf(certificate))
  } catch (error) {
    const text = `node.peer.tls.certificate: ${reasonOf(error)}`
    throw new OperationalError('CONFIG', text, error)
  }
}

function fixedKeys(secret: string): PeerKeys {
  try {
    return { current: keysIn(secret), onChange: () => {} }
  } catch (error) {
    throw new OperationalError('CONFIG', `node.peer.secret ${(error as Error).message}`, error)
  }
}
