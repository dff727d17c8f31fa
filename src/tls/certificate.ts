// A certificate with its key and the authorities that it trusts, read from PEM texts and checked.

import { createPrivateKey, X509Certificate } from 'node:crypto'
import type { Ms } from '../base/types.ts'

/** Paths of PEM files. */
export type CertificatePaths = {
  /** The certificate, followed by those between it and the root, if there are any. */
  readonly certificate: string
  /** The certificate's private key, without a passphrase. */
  readonly key: string
  /** Certificates of the authorities that sign the other side's certificates. Null: the other side needs none. */
  readonly ca: string | null
}

/** Contents of the files of `CertificatePaths`. */
export type PemTexts = {
  readonly certificate: Buffer
  readonly key: Buffer
  readonly ca: Buffer | null
}

/** The first three fields have the names of the options of `tls.createSecureContext`. */
export type Certificate = {
  readonly cert: Buffer
  readonly key: Buffer
  readonly ca?: Buffer
  /** Common name of the subject. Empty: it has none. */
  readonly name: string
  /** Unix time at which the certificate, or the first of those that came with it, expires. */
  readonly expiresAt: Ms
  /** The certificates in `ca`. */
  readonly authorities: readonly X509Certificate[]
}

const BLOCK = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/** A fault of the files. The message names the file and says what is wrong with it. */
export class CertificateFault extends Error {
  override readonly name = 'CertificateFault'
}

/** @throws CertificateFault when a file is no PEM file of its kind, or when the key is that of another certificate */
export function parseCertificate(paths: CertificatePaths, texts: PemTexts): Certificate {
  const chain = certificatesIn(paths.certificate, texts.certificate)
  const [own] = chain as [X509Certificate]
  if (!own.checkPrivateKey(keyIn(paths.key, texts.key)))
    throw new CertificateFault(`${paths.key} is not the key of ${paths.certificate}`)
  const isAsking = paths.ca !== null && texts.ca !== null
  const authorities = isAsking ? certificatesIn(paths.ca, texts.ca) : []
  // OpenSSL would refuse everybody.
  if (isAsking && !authorities.some(each => each.checkIssued(each)))
    throw new CertificateFault(`${paths.ca} has no root certificate`)
  return {
    cert: texts.certificate,
    key: texts.key,
    ...(texts.ca === null ? {} : { ca: texts.ca }),
    name: commonNameOf(own) ?? '',
    expiresAt: chain.reduce((first, { validTo }) => Math.min(first, Date.parse(validTo)), Infinity),
    authorities,
  }
}

/** The common name of a certificate's subject. Null: it has none, or several. */
export function commonNameOf({ subject }: Pick<X509Certificate, 'subject'>): string | null {
  const names = [...(subject ?? '').matchAll(/^CN=(.*)$/gm)]
  return names.length === 1 ? (names[0]?.[1] ?? null) : null
}

/** Why a connection failed: OpenSSL's reason, without its own file names and line numbers. */
export function reasonOf(error: unknown): string {
  const { reason, code, message } = error as NodeJS.ErrnoException & { readonly reason?: string }
  return reason ?? code ?? message
}

function certificatesIn(path: string, text: Buffer): readonly X509Certificate[] {
  const blocks = text.toString('latin1').match(BLOCK) ?? []
  if (blocks.length === 0) throw new CertificateFault(`${path} has no certificate in PEM format`)
  try {
    return blocks.map(block => new X509Certificate(block))
  } catch {
    throw new CertificateFault(`${path} has a damaged certificate`)
  }
}

function keyIn(path: string, text: Buffer): ReturnType<typeof createPrivateKey> {
  try {
    return createPrivateKey(text)
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    const isLocked = code === 'ERR_MISSING_PASSPHRASE' || /ENCRYPTED/.test(text.toString('latin1'))
    const what = isLocked ? 'is protected by a passphrase' : 'has no private key in PEM format'
    throw new CertificateFault(`${path} ${what}`)
  }
}
