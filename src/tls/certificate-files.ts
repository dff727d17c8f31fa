// The certificate files of a port: read at the start, and again whenever they change.
//
// The files are looked at every few seconds instead of being watched. That also finds files behind links that were
// replaced, as Kubernetes does, and files on filesystems that report no changes. While a new certificate waits for its
// key, and when new files are bad, the old certificate stays in use.

import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { isoTime } from '../base/clock.ts'
import { OperationalError } from '../base/errors.ts'
import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import { decodePem } from '../base/text-encoding.ts'
import type { Ms } from '../base/types.ts'
import {
  type Certificate,
  CertificateFault,
  type CertificatePaths,
  commonNameOf,
  type PemTexts,
  parseCertificate,
} from './certificate.ts'

export type CertificateFilesOptions = {
  readonly paths: CertificatePaths
  /** The other side of the connections, in errors, the log and metrics: `clients`, `nodes`. */
  readonly audience: string
  readonly logger: Logger
  /** Time between two looks at the files. */
  readonly pollMs?: Ms
}

const LOOK_MS = 5_000
/** Files that do not fit each other at so many looks are a fault, and not a change that goes on. */
const LOOKS_IN_VAIN_MAX = 3
const DAY_MS = 24 * 60 * 60 * 1000
/** The log and the health outputs warn this long before a certificate expires. */
const WARNING_MS = 14 * DAY_MS

export class CertificateFiles {
  readonly #options: CertificateFilesOptions
  readonly #listeners: ((certificate: Certificate) => void)[] = []
  #current: Certificate
  /** Contents of the files that are in use. */
  #texts: PemTexts
  /** Contents at the last look. */
  #seen: PemTexts
  /** Why the files as they are now are not in use, and at how many looks that was so. Null: they are in use. */
  #fault: { readonly text: string; readonly looks: number } | null = null
  #isLooking = false
  #warnedAt: Ms = 0
  #timer: NodeJS.Timeout | null = null

  /** @throws OperationalError CONFIG when the files cannot be used */
  constructor(options: CertificateFilesOptions) {
    this.#options = options
    const { paths, audience } = options
    try {
      this.#texts = {
        certificate: readNow(paths.certificate),
        key: readNow(paths.key),
        ca: paths.ca === null ? null : readNow(paths.ca),
      }
      this.#seen = this.#texts
      this.#current = parseCertificate(paths, this.#texts)
    } catch (error) {
      throw new OperationalError(
        'CONFIG',
        `TLS for ${audience}: ${(error as Error).message}`,
        error,
      )
    }
  }

  get audience(): string {
    return this.#options.audience
  }

  get current(): Certificate {
    return this.#current
  }

  /**
   * Calls `listener` with each later certificate, while `current` is still the one before. If it throws, that one stays
   * in use, and the log has the reason.
   */
  onChange(listener: (certificate: Certificate) => void): void {
    this.#listeners.push(listener)
  }

  /** Looks at the files from now on. Does not keep the process alive. */
  watch(): void {
    this.#warnOfExpiry()
    const { pollMs: lookMs = LOOK_MS } = this.#options
    this.#timer = setInterval(() => void this.poll(), lookMs).unref()
  }

  close(): void {
    if (this.#timer !== null) clearInterval(this.#timer)
  }

  /** What operators should know, one sentence each: the certificate expires soon, or its files cannot be used. */
  get warnings(): readonly string[] {
    const { audience } = this.#options
    const fault = this.#fault
    const isFault = fault !== null && fault.looks >= LOOKS_IN_VAIN_MAX
    return [
      ...this.#expiries,
      ...(isFault ? [`the new certificate for ${audience} is not in use: ${fault.text}`] : []),
    ]
  }

  /** What expires soon, or has expired. */
  get #expiries(): readonly string[] {
    const { audience } = this.#options
    const { expiresAt, authorities } = this.#current
    const dates: [string, Ms][] = [[`the certificate for ${audience}`, expiresAt]]
    for (const authority of authorities) {
      const name = commonNameOf(authority) ?? authority.serialNumber
      dates.push([`the CA ${name} of ${audience}`, Date.parse(authority.validTo)])
    }
    const now = Date.now()
    return dates
      .filter(([, at]) => at - now <= WARNING_MS)
      .map(([what, at]) => `${what} ${at > now ? 'expires' : 'expired'} at ${isoTime(at)}`)
  }

  /** Looks once whether the files have changed. */
  async poll(): Promise<void> {
    // A file system that hangs must not collect reads.
    if (this.#isLooking) return
    this.#isLooking = true
    const fault = await this.#reload()
    this.#isLooking = false
    this.#fault = fault === null ? null : { text: fault, looks: (this.#fault?.looks ?? 0) + 1 }
    const { logger, audience } = this.#options
    if (this.#fault?.looks === LOOKS_IN_VAIN_MAX)
      logger.warn({ reason: fault }, `the new certificate for ${audience} is not in use`)
    this.#warnOfExpiry()
  }

  /** Uses the files if they have changed. @returns why they cannot be used, or null */
  async #reload(): Promise<string | null> {
    const { paths, logger, audience } = this.#options
    try {
      const [certificate, key, ca] = await Promise.all([
        read(paths.certificate),
        read(paths.key),
        paths.ca === null ? null : read(paths.ca),
      ])
      const texts = { certificate, key, ca }
      // A file that has changed since the last look may be written by half.
      const isSettled = isSame(texts, this.#seen)
      this.#seen = texts
      if (!isSettled || isSame(texts, this.#texts)) return null
      const found = parseCertificate(paths, texts)
      const own = new X509Certificate(certificate)
      const isOther = !certificate.equals(this.#texts.certificate)
      if (isOther && Date.parse(own.validTo) <= Date.now())
        return `${paths.certificate} expired at ${isoTime(Date.parse(own.validTo))}`
      const expires = isoTime(found.expiresAt)
      for (const listener of this.#listeners) listener(found)
      this.#texts = texts
      this.#current = found
      this.#warnedAt = 0
      logger.info({ expires }, `a new certificate for ${audience} is in use`)
      return null
    } catch (error) {
      return (error as Error).message
    }
  }

  /** Once a day. */
  #warnOfExpiry(): void {
    const expiries = this.#expiries
    if (expiries.length === 0 || Date.now() - this.#warnedAt < DAY_MS) return
    this.#warnedAt = Date.now()
    for (const expiry of expiries) this.#options.logger.warn({}, expiry)
  }
}

/** Registers when certificates expire. */
export function measureExpiry(metrics: Metrics, files: readonly CertificateFiles[]): void {
  metrics.gauge({
    name: 'tls_certificate_expiry_time_seconds',
    help: 'When the first of the certificates in use expires, CAs included, as Unix time.',
    label: 'audience',
    read: () => new Map(files.map(({ audience, current }) => [audience, firstEnd(current) / 1000])),
  })
}

function firstEnd({ expiresAt, authorities }: Certificate): Ms {
  return authorities.reduce((first, { validTo }) => Math.min(first, Date.parse(validTo)), expiresAt)
}

function isSame(a: PemTexts, b: PemTexts): boolean {
  const isSameCa = a.ca === b.ca || (a.ca !== null && b.ca !== null && a.ca.equals(b.ca))
  return a.certificate.equals(b.certificate) && a.key.equals(b.key) && isSameCa
}

function readNow(path: string): Buffer {
  try {
    return decodePem(readFileSync(path))
  } catch (error) {
    throw unreadable(path, error as NodeJS.ErrnoException)
  }
}

async function read(path: string): Promise<Buffer> {
  try {
    return decodePem(await readFile(path))
  } catch (error) {
    throw unreadable(path, error as NodeJS.ErrnoException)
  }
}

const READ_FAULTS: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EACCES: 'the node may not read it',
  EISDIR: 'it is a directory',
}

function unreadable(path: string, { code = '', message }: NodeJS.ErrnoException): CertificateFault {
  return new CertificateFault(`cannot read ${path}: ${READ_FAULTS[code] ?? message}`)
}
