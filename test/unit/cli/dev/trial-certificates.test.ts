// The certificates of `slotcast dev --tls` are used again while they fit, and renewed when they do not.

import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { test } from 'node:test'
import { makeTrialCertificates } from '../../../../src/cli/dev/trial-certificates.ts'
import type { TrialPaths } from '../../../../src/cli/dev/trial-paths.ts'
import { makeCertificates } from '../../../support/certificates.ts'

const DAY_MS = 86_400_000
const HOSTS = ['localhost', '127.0.0.1']

const read = (path: string): X509Certificate => new X509Certificate(readFileSync(path))
const serials = ({ ca, certificate, clientCertificate }: TrialPaths): string[] =>
  [ca, certificate, clientCertificate].map(path => read(path).serialNumber)

test('they are signed by the authority, for the hosts and the user', async () => {
  const paths = await makeCertificates('alice')
  const [ca, server, client] = [
    read(paths.ca),
    read(paths.certificate),
    read(paths.clientCertificate),
  ]
  assert.ok(ca.ca && server.checkIssued(ca) && client.checkIssued(ca))
  assert.ok(server.verify(ca.publicKey) && client.verify(ca.publicKey))
  assert.equal(server.subjectAltName, 'DNS:localhost, IP Address:127.0.0.1')
  assert.equal(client.subject, 'CN=alice')
})

test('only what is of no more use is made again', async t => {
  const paths = await makeCertificates()
  const again = async (hosts = HOSTS): Promise<boolean[]> => {
    const before = serials(paths)
    await makeTrialCertificates(dirname(paths.ca), hosts, 'alice')
    return serials(paths).map((serial, i) => serial === before[i])
  }
  assert.deepEqual(await again(), [true, true, true])
  assert.deepEqual(await again([...HOSTS, 'other.example']), [true, false, true], 'another host')
  rmSync(paths.clientKey)
  assert.deepEqual(await again(), [true, true, false], 'a missing key')
  writeFileSync(paths.certificate, 'junk')
  await makeTrialCertificates(dirname(paths.ca), HOSTS, 'alice')
  assert.ok(read(paths.certificate).verify(read(paths.ca).publicKey))
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() + 340 * DAY_MS })
  assert.deepEqual(await again(), [true, false, false], 'they expire soon')
  rmSync(paths.ca)
  await makeTrialCertificates(dirname(paths.ca), HOSTS, 'alice')
  assert.ok(read(paths.certificate).verify(read(paths.ca).publicKey), 'a new authority')
})
