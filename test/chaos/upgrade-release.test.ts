// A cluster of the last release is upgraded node by node under load, with each kind of protection for its peer ports.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { test } from 'node:test'
import { Authority } from '../support/authority.ts'
import { earlierBuild, LAST_RELEASE, NO_EARLIER_BUILD } from '../support/earlier-build.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { Load } from './load.ts'
import { gaps } from './verdict.ts'

const release = earlierBuild(LAST_RELEASE)
const RETRIED = new Set(['MOVED', 'CLUSTERDOWN', 'TRYAGAIN', 'LOADING', 'UNBLOCKED'])

const secret = randomBytes(32).toString('hex')
const authority = await Authority.make()
const signed = await Promise.all(['n1', 'n2', 'n3'].map(name => authority.sign(name)))

const PEERS: Record<string, (node: number) => Record<string, unknown>> = {
  'no protection': () => ({}),
  'a secret': () => ({ secret }),
  certificates: node => ({ tls: { ...signed[node - 1], ca: authority.ca } }),
}

for (const [name, peer] of Object.entries(PEERS)) {
  test(`a rolling upgrade of the last release, with ${name}`, {
    skip: release === null && NO_EARLIER_BUILD,
    timeout: 240_000,
  }, async () => {
    await LocalCluster.run({ main: join(release ?? '', 'src/main.ts'), peer }, async cluster => {
      const keys = await cluster.keyOfEach('orders')
      const load = new Load(cluster, keys)
      const awaitWrites = (): Promise<void> => {
        const now = keys.map(key => ({ key, at: performance.now(), node: 0 }))
        return until(() => gaps(load.notes, now).every(Number.isFinite), 'writes', 60_000, 50)
      }
      await load.start()
      await awaitWrites()
      for (const node of cluster.nodes) {
        assert.equal((await node.terminate()).code, 0)
        // While n2 is away, each write needs one node of each build.
        await awaitWrites()
        node.start()
        await cluster.awaitReady()
        await awaitWrites()
      }
      await load.stop()
      assert.deepEqual(
        load.seen.filter(({ word }) => !RETRIED.has(word)),
        [],
      )
      console.log(`upgraded with ${name}: ${await load.judge()}`)
    })
  })
}
