// Certificate files are checked at the start, and changed ones are used without a restart.

import assert from 'node:assert/strict'
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import type { TrialPaths } from '../../../src/cli/dev/trial-paths.ts'
import type { CertificatePaths } from '../../../src/tls/certificate.ts'
import { CertificateFiles } from '../../../src/tls/certificate-files.ts'
import { makeCertificates } from '../../support/certificates.ts'
import { ENCODINGS } from '../../support/encodings.ts'
import { LogLines } from '../../support/logger.ts'
import { until } from '../../support/until.ts'

const LOOK_MS = 5
const DAY_MS = 86_400_000

const first = await makeCertificates()
const second = await makeCertificates()
const root = mkdtempSync(join(tmpdir(), 'slotcast-files-'))
after(() => rmSync(root, { recursive: true, force: true }))

let folders = 0
/** A copy of the first certificate. */
function copy(): CertificatePaths {
  folders += 1
  const folder = join(root, String(folders))
  mkdirSync(folder)
  const paths = { certificate: join(folder, 'tls.crt'), key: join(folder, 'tls.key'), ca: null }
  copyFileSync(first.certificate, paths.certificate)
  copyFileSync(first.key, paths.key)
  return paths
}

function open(paths: CertificatePaths): { files: CertificateFiles; log: LogLines } {
  const log = new LogLines()
  const files = new CertificateFiles({ paths, audience: 'clients', logger: log, pollMs: LOOK_MS })
  files.watch()
  return { files, log }
}

test('files that cannot be used end the start with one line that names the file', () => {
  const paths = copy()
  const missing = join(root, 'missing')
  const junk = join(root, 'junk')
  writeFileSync(junk, 'junk')
  const locked = join(root, 'locked')
  writeFileSync(
    locked,
    '-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n',
  )
  const damaged = join(root, 'damaged')
  writeFileSync(damaged, '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n')
  const cases: [Partial<CertificatePaths>, string][] = [
    [{ certificate: missing }, `cannot read ${missing}: there is no such file`],
    [{ key: root }, `cannot read ${root}: it is a directory`],
    [{ certificate: junk }, `${junk} has no certificate in PEM format`],
    [{ certificate: damaged }, `${damaged} has a damaged certificate`],
    [{ key: junk }, `${junk} has no private key in PEM format`],
    [{ key: locked }, `${locked} is protected by a passphrase`],
    [{ key: second.key }, `${second.key} is not the key of ${paths.certificate}`],
    [{ ca: junk }, `${junk} has no certificate in PEM format`],
    [{ ca: first.certificate }, `${first.certificate} has no root certificate`],
  ]
  for (const [wrong, reason] of cases)
    assert.throws(() => open({ ...paths, ...wrong }), {
      name: 'OperationalError',
      message: `TLS for clients: ${reason}`,
    })
})

test('a certificate and a key that change one after the other are used once they fit', async t => {
  const paths = copy()
  const { files, log } = open(paths)
  t.after(() => files.close())
  const seen: string[] = []
  files.onChange(({ cert }) => seen.push(cert.toString()))
  copyFileSync(second.certificate, paths.certificate)
  await until(() => files.warnings.length > 0, 'the files do not fit')
  assert.match(String(files.warnings), /not in use: .*tls.key is not the key of .*tls.crt$/)
  assert.deepEqual(files.current.cert, readFileSync(first.certificate), 'the old one stays')
  copyFileSync(second.key, paths.key)
  await until(() => seen.length > 0, 'the new certificate')
  assert.deepEqual(seen, [readFileSync(second.certificate, 'utf8')])
  assert.deepEqual(files.warnings, [])
  assert.equal(log.lines.filter(line => /is not in use/.test(line)).length, 1)
})

test('files behind a link that is replaced are found, as Kubernetes mounts secrets', async t => {
  const folder = join(root, 'secret')
  const version = (name: string, { certificate, key }: TrialPaths): void => {
    mkdirSync(join(folder, name), { recursive: true })
    copyFileSync(certificate, join(folder, name, 'tls.crt'))
    copyFileSync(key, join(folder, name, 'tls.key'))
    symlinkSync(name, join(folder, 'data-new'))
    renameSync(join(folder, 'data-new'), join(folder, 'data'))
  }
  version('v1', first)
  for (const name of ['tls.crt', 'tls.key']) symlinkSync(join('data', name), join(folder, name))
  const paths = { certificate: join(folder, 'tls.crt'), key: join(folder, 'tls.key'), ca: null }
  const { files } = open(paths)
  t.after(() => files.close())
  version('v2', second)
  rmSync(join(folder, 'v1'), { recursive: true })
  await until(() => files.current.cert.equals(readFileSync(second.certificate)), 'the new one')
})

test('a certificate that a listener refuses is not used', async t => {
  const paths = copy()
  const { files, log } = open(paths)
  t.after(() => files.close())
  files.onChange(() => {
    throw new Error('ee key too small')
  })
  copyFileSync(second.key, paths.key)
  copyFileSync(second.certificate, paths.certificate)
  await until(() => log.lines.some(line => /ee key too small/.test(line)), 'the warning')
  assert.deepEqual(files.current.cert, readFileSync(first.certificate))
})

test('a file that is written in two steps is used when it is complete', async t => {
  t.mock.timers.enable({ apis: ['setInterval'] })
  const paths = copy()
  const { files } = open(paths)
  t.after(() => files.close())
  const seen: string[] = []
  files.onChange(({ cert }) => seen.push(cert.toString()))
  const [leaf, chain] = [first, second].map(of => readFileSync(of.certificate, 'utf8'))
  writeFileSync(paths.certificate, `${leaf}\n`)
  await files.poll()
  writeFileSync(paths.certificate, `${leaf}\n${chain}`)
  await until(() => {
    t.mock.timers.tick(LOOK_MS)
    return seen.length > 0
  }, 'the new certificate')
  assert.deepEqual(seen, [`${leaf}\n${chain}`])
})

test('with an expired certificate, other authorities are used, and another expired one is not', async t => {
  const ca = join(root, 'authorities')
  copyFileSync(first.ca, ca)
  const paths = { ...copy(), ca }
  const now = open(paths).files.current.expiresAt + DAY_MS
  t.mock.timers.enable({ apis: ['Date'], now })
  const { files } = open(paths)
  t.after(() => files.close())
  copyFileSync(second.ca, ca)
  await until(() => files.current.ca?.equals(readFileSync(second.ca)) === true, 'the authority')
  copyFileSync(second.certificate, paths.certificate)
  copyFileSync(second.key, paths.key)
  await until(() => files.warnings.length > 1, 'the fault')
  assert.match(String(files.warnings[1]), /not in use: .*tls.crt expired at/)
})

test('the log and the health outputs warn of a certificate that expires within 14 days', t => {
  const { expiresAt } = open(copy()).files.current
  t.mock.timers.enable({ apis: ['Date'], now: expiresAt - 15 * DAY_MS })
  const { files, log } = open(copy())
  t.after(() => files.close())
  assert.deepEqual([files.warnings, log.lines], [[], []])
  t.mock.timers.setTime(expiresAt - 13 * DAY_MS)
  const time = new Date(expiresAt).toISOString()
  assert.deepEqual(files.warnings, [`the certificate for clients expires at ${time}`])
  t.mock.timers.setTime(expiresAt + 1)
  assert.deepEqual(files.warnings, [`the certificate for clients expired at ${time}`])
  const late = open({ certificate: first.certificate, key: first.key, ca: null })
  t.after(() => late.files.close())
  assert.match(String(late.log.lines), /expired at/)
  const asking = open({ ...copy(), ca: first.ca }).files
  t.after(() => asking.close())
  const end = Date.parse(asking.current.authorities[0]?.validTo ?? '')
  t.mock.timers.setTime(end - DAY_MS)
  assert.equal(
    asking.warnings[1],
    `the CA Slotcast trial CA of clients expires at ${new Date(end).toISOString()}`,
  )
})

test('PEM files are read in each encoding, and with blanks around their lines', () => {
  const paths = copy()
  for (const [name, encode] of Object.entries(ENCODINGS)) {
    for (const field of ['certificate', 'key'] as const)
      writeFileSync(
        paths[field],
        encode(readFileSync(first[field], 'utf8').replace(/^.+$/gm, '  $& ')),
      )
    const { current } = new CertificateFiles({ paths, audience: 'clients', logger: new LogLines() })
    assert.deepEqual(
      [current.cert, current.key],
      [readFileSync(first.certificate), readFileSync(first.key)],
      name,
    )
  }
})
