// An authority for tests that need certificates of any names and ages.

import 'reflect-metadata'
import { KeyObject, randomUUID, webcrypto } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after } from 'node:test'
import {
  BasicConstraintsExtension,
  type JsonGeneralName,
  SubjectAlternativeNameExtension,
  type X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const
const DAY_MS = 24 * 60 * 60 * 1000
const DAYS = 365

/** Paths of PEM files. */
export type CertificateAndKey = { readonly certificate: string; readonly key: string }

export class Authority {
  /** Certificate of the authority. */
  readonly ca: string
  readonly directory: string
  readonly #certificate: X509Certificate
  readonly #keys: webcrypto.CryptoKeyPair
  #count = 0

  private constructor(certificate: X509Certificate, keys: webcrypto.CryptoKeyPair) {
    this.#certificate = certificate
    this.#keys = keys
    this.directory = mkdtempSync(join(tmpdir(), 'slotcast-authority-'))
    after(() => rmSync(this.directory, { recursive: true, force: true }))
    this.ca = join(this.directory, 'ca.pem')
    writeFileSync(this.ca, `${certificate.toString('pem')}\n`)
  }

  /** Its files are removed after the tests of the file. */
  static async make(): Promise<Authority> {
    const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
    const certificate = await X509CertificateGenerator.createSelfSigned({
      name: `CN=Test CA ${randomUUID()}`,
      keys,
      signingAlgorithm: ALGORITHM,
      notAfter: new Date(Date.now() + DAYS * DAY_MS),
      extensions: [new BasicConstraintsExtension(true, 0, true)],
    })
    return new Authority(certificate, keys)
  }

  /**
   * Makes a certificate with its key.
   *
   * @param names subject alternative names
   * @param days it is valid for so many more; -1: until yesterday
   */
  async sign(
    commonName: string,
    names: readonly JsonGeneralName[] = [],
    days = DAYS,
  ): Promise<CertificateAndKey> {
    const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
    const certificate = await X509CertificateGenerator.create({
      subject: `CN=${commonName}`,
      issuer: this.#certificate.subject,
      notBefore: new Date(Date.now() - 2 * DAY_MS),
      notAfter: new Date(Date.now() + days * DAY_MS),
      publicKey: keys.publicKey,
      signingKey: this.#keys.privateKey,
      signingAlgorithm: ALGORITHM,
      extensions: names.length === 0 ? [] : [new SubjectAlternativeNameExtension([...names])],
    })
    this.#count += 1
    const path = join(this.directory, String(this.#count))
    const made = { certificate: `${path}.pem`, key: `${path}.key` }
    writeFileSync(made.certificate, certificate.toString('pem'))
    const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' })
    writeFileSync(made.key, key)
    return made
  }
}
