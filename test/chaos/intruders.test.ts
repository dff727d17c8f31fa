// Programs without the secret, or with a certificate that does not count, at the ports for peers of a cluster in use.

import assert from 'node:assert/strict'
import { randomBytes, X509Certificate } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseCertificate } from '../../src/tls/certificate.ts'
import type { PeerAuth } from '../../src/transport/auth.ts'
import { CertificateAuth } from '../../src/transport/certificate-auth.ts'
import { keysIn, SecretAuth } from '../../src/transport/secret-auth.ts'
import { Authority, type CertificateAndKey } from '../support/authority.ts'
import { ONLY_FULL } from '../support/full.ts'
import { eventually } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { intrude } from './intruder.ts'
import { Load } from './load.ts'
import { said } from './operator.ts'

const INTRUSION_MS = 4_000
const secret = (): string => randomBytes(32).toString('hex')
const [SECRET, NEXT, OTHER] = [secret(), secret(), secret()]

/** Runs intruders beside the usual load. No client and no link may notice them. */
async function resist(cluster: LocalCluster, auths: readonly (PeerAuth | null)[]): Promise<void> {
  const load = new Load(cluster, await cluster.keyOfEach('orders'))
  await load.start()
  for (const auth of auths) {
    const told = await intrude(cluster, 3, auth, INTRUSION_MS)
    assert.deepEqual(
      told.filter(text => /^up |n\d|chaos/.test(text)),
      [],
    )
  }
  await load.stop()
  // Clients find the leaders by redirects.
  assert.deepEqual(
    load.seen.filter(({ word }) => word !== 'MOVED'),
    [],
  )
  for (const { number, log } of cluster.nodes) {
    assert.doesNotMatch(log, /peer link broke|peer is gone/)
    const metrics = await cluster.metrics(number)
    assert.equal(metrics.match(/^slotcast_peer_up\{.*\} 1$/gm)?.length, 2)
    assert.match(metrics, /^slotcast_peer_rejected_total [1-9]/m)
    assert.ok(!log.includes(SECRET))
  }
  console.log(`with intruders: ${await load.judge()}`)
}

test('without the secret one reads nothing and costs nobody a write; a stolen node is shut out', {
  skip: ONLY_FULL,
  timeout: 240_000,
}, async () => {
  const fileOf = (directory: string, node: number): string => join(directory, `secret-${node}`)
  const peer = (node: number, directory: string): Record<string, unknown> => {
    writeFileSync(fileOf(directory, node), SECRET)
    return { secret_file: fileOf(directory, node) }
  }
  await LocalCluster.run({ peer }, async cluster => {
    const other = { current: keysIn(OTHER), onChange: () => {} }
    await resist(cluster, [null, new SecretAuth(other, false)])
    const { directory } = cluster
    const reads = (node: number): number =>
      cluster.node(node).log.split('a changed file is in use').length
    for (const [i, secrets] of [`${SECRET}\n${NEXT}`, `${NEXT}\n${SECRET}`, NEXT].entries()) {
      for (const node of [1, 2]) writeFileSync(fileOf(directory, node), secrets)
      await eventually(() => reads(1) > i + 1 && reads(2) > i + 1)
    }
    await said(() => cluster.readiness(3), /./)
    const load = new Load(cluster, await cluster.keyOfEachShard('after'))
    await load.start()
    await load.stop()
    assert.equal(await cluster.readiness(1), null)
    writeFileSync(fileOf(directory, 3), NEXT)
    await cluster.awaitReady()
  })
})

test('an expired, a foreign, and a removed certificate open nothing', {
  skip: ONLY_FULL,
  timeout: 240_000,
}, async () => {
  const authority = await Authority.make()
  const foreign = await Authority.make()
  const removed = await authority.sign('n3')
  const refused = join(authority.directory, 'refused')
  writeFileSync(refused, new X509Certificate(readFileSync(removed.certificate)).fingerprint256)
  const own = await Promise.all(['n1', 'n2', 'n3'].map(name => authority.sign(name)))
  const peer = (node: number): Record<string, unknown> => ({
    tls: { ...own[node - 1], ca: authority.ca, refused },
  })
  const authOf = (made: CertificateAndKey): PeerAuth => {
    const texts = {
      certificate: readFileSync(made.certificate),
      key: readFileSync(made.key),
      ca: readFileSync(authority.ca),
    }
    const current = parseCertificate({ ...made, ca: authority.ca }, texts)
    return new CertificateAuth({ current, onChange: () => {} }, null, false)
  }
  await LocalCluster.run({ peer }, async cluster => {
    await resist(cluster, [
      authOf(await authority.sign('n3', [], -1)),
      authOf(await foreign.sign('n3')),
      authOf(removed),
    ])
  })
})
