// Certificates for tests, each folder with an authority of its own.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after } from 'node:test'
import { Metrics } from '../../src/base/metrics.ts'
import { makeTrialCertificates } from '../../src/cli/dev/trial-certificates.ts'
import { type TrialPaths, trialPaths } from '../../src/cli/dev/trial-paths.ts'
import { CertificateFiles } from '../../src/tls/certificate-files.ts'
import { ClientTls, type ClientTlsOptions } from '../../src/tls/client-tls.ts'
import { quiet } from './logger.ts'

/** TLS for clients by `paths`, with the defaults of a node. Its files are looked at often. */
export function openTls(
  { certificate, key, ca }: TrialPaths,
  options: Partial<ClientTlsOptions> = {},
): { readonly tls: ClientTls; readonly files: CertificateFiles } {
  const { logger = quiet, metrics = new Metrics() } = options
  const paths = { certificate, key, ca }
  const files = new CertificateFiles({ paths, audience: 'clients', logger, pollMs: 5 })
  files.watch()
  const tls = new ClientTls({
    ...{ files, logger, metrics },
    ...{ clientCertificates: 'no', certificateUser: 'off', minVersion: 'TLSv1.2', ciphers: '' },
    ...{ acceptsPlain: false, room: null },
    ...options,
  })
  return { tls, files }
}

/** Makes an authority with certificates for 127.0.0.1 and for a client. They are removed after the tests of the file. */
export async function makeCertificates(user = 'alice'): Promise<TrialPaths> {
  const directory = mkdtempSync(join(tmpdir(), 'slotcast-tls-'))
  after(() => rmSync(directory, { recursive: true, force: true }))
  await makeTrialCertificates(directory, ['localhost', '127.0.0.1'], user)
  return trialPaths(directory)
}
