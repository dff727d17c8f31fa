// The certificates of `slotcast dev --tls`: an authority, and certificates of it for the nodes and for a client.
//
// They stay in the data directory, so that clients can go on using them after a restart. A start renews those that
// expire soon or lack a name under which the nodes are reached.

// @peculiar/x509 needs it to be there first.
import { replaceFile } from '../../system/draft-file.ts'
import 'reflect-metadata'
import {
  createPrivateKey,
  KeyObject,
  randomBytes,
  X509Certificate as StoredCertificate,
  webcrypto,
} from 'node:crypto'
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  type Extension,
  KeyUsageFlags,
  KeyUsagesExtension,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509'
import { trialPaths } from './trial-paths.ts'

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const
const DAY_MS = 24 * 60 * 60 * 1000
const AUTHORITY_DAYS = 3650
/** Some clients refuse certificates that are valid for longer than 398 days. */
const LEAF_DAYS = 365
const RENEWED_DAYS_BEFORE = 30
/** Clocks of other machines may be behind. */
const EARLIER_DAYS = 1
const SERIAL_BYTES = 16

/** A certificate with its key. */
type Issued = { readonly certificate: X509Certificate; readonly key: webcrypto.CryptoKey }

/**
 * Makes the files that are missing or of no more use.
 *
 * @param directory for the files; only its owner can read the keys
 * @param hosts names and addresses under which the nodes are reached
 * @param user common name of the client's certificate
 */
export async function makeTrialCertificates(
  directory: string,
  hosts: readonly string[],
  user: string,
): Promise<void> {
  mkdirSync(directory, { recursive: true, mode: 0o700 })
  const paths = trialPaths(directory)
  const authority = await authorityIn(paths.ca, paths.caKey)
  if (!isFit(paths.certificate, paths.key, authority, hosts)) {
    const names = new SubjectAlternativeNameExtension(hosts.map(nameOf))
    const made = await issue('slotcast', LEAF_DAYS, [names], authority)
    write(paths.certificate, paths.key, made)
  }
  if (!isFit(paths.clientCertificate, paths.clientKey, authority, []))
    write(paths.clientCertificate, paths.clientKey, await issue(user, LEAF_DAYS, [], authority))
}

async function authorityIn(path: string, keyPath: string): Promise<Issued> {
  if (!isFit(path, keyPath, null, [])) {
    const extensions = [
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
    ]
    write(path, keyPath, await issue('Slotcast trial CA', AUTHORITY_DAYS, extensions, null))
  }
  const key = createPrivateKey(readFileSync(keyPath))
  return {
    certificate: new X509Certificate(readFileSync(path, 'utf8')),
    key: key.toCryptoKey(ALGORITHM, false, ['sign']),
  }
}

/** Whether the files are there and can be used for a while. */
function isFit(
  path: string,
  keyPath: string,
  authority: Issued | null,
  names: readonly string[],
): boolean {
  if (!existsSync(path) || !existsSync(keyPath)) return false
  try {
    const found = new StoredCertificate(readFileSync(path))
    const signer =
      authority === null ? found : new StoredCertificate(authority.certificate.toString('pem'))
    const leftMs = Date.parse(found.validTo) - Date.now()
    return (
      leftMs > RENEWED_DAYS_BEFORE * DAY_MS &&
      found.checkPrivateKey(createPrivateKey(readFileSync(keyPath))) &&
      found.verify(signer.publicKey) &&
      names.every(name => (isIP(name) ? found.checkIP(name) : found.checkHost(name)) !== undefined)
    )
  } catch {
    return false
  }
}

/** @param issuer null: the certificate is signed with its own key */
async function issue(
  name: string,
  days: number,
  extensions: readonly Extension[],
  issuer: Issued | null,
): Promise<Issued> {
  const keys = await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify'])
  const subject = `CN=${name}`
  const now = Date.now()
  const signer = issuer?.certificate.publicKey ?? keys.publicKey
  const certificate = await X509CertificateGenerator.create({
    serialNumber: randomBytes(SERIAL_BYTES).toString('hex').replace(/^./, '1'),
    subject,
    issuer: issuer?.certificate.subject ?? subject,
    notBefore: new Date(now - EARLIER_DAYS * DAY_MS),
    notAfter: new Date(now + days * DAY_MS),
    publicKey: keys.publicKey,
    signingKey: issuer?.key ?? keys.privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [
      ...extensions,
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
      await AuthorityKeyIdentifierExtension.create(signer),
    ],
  })
  return { certificate, key: keys.privateKey }
}

function nameOf(value: string): { type: 'ip' | 'dns'; value: string } {
  return { type: isIP(value) ? 'ip' : 'dns', value }
}

/** Replaces both files, each in one step. */
function write(path: string, keyPath: string, { certificate, key }: Issued): void {
  const secret = KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' })
  replaceFile(keyPath, secret)
  replaceFile(path, `${certificate.toString('pem')}\n`, 0o644)
}
