// A cluster of 0.2, whose nodes speak the older protocol, is upgraded node by node under load.
//
// SLOTCAST_TEST_FULL=1 adds the other kinds of protection, whose links unit/transport/legacy-frames.test.ts tests.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Authority } from '../support/authority.ts'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_2 } from '../support/earlier-build.ts'
import { fullTest } from '../support/full.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { Load } from './load.ts'
import { gaps } from './verdict.ts'

const release = earlierBuild(RELEASE_0_2)
const RETRIED = new Set(['MOVED', 'CLUSTERDOWN', 'TRYAGAIN', 'LOADING', 'UNBLOCKED'])

const secret = randomBytes(32).toString('hex')
const authority = await Authority.make()
const signed = await Promise.all(['n1', 'n2', 'n3'].map(name => authority.sign(name)))

const PEERS: Record<string, (node: number, directory: string) => Record<string, unknown>> = {
  'no protection': () => ({}),
  'a secret': (_, directory) => {
    // Both builds must agree on it, although 0.2 does not decode the file.
    const path = join(directory, 'secret')
    writeFileSync(path, `\ufeff${secret}`, 'utf16le')
    return { secret_file: path }
  },
  certificates: node => ({ tls: { ...signed[node - 1], ca: authority.ca } }),
}

for (const [name, peer] of Object.entries(PEERS)) {
  fullTest(
    `a rolling upgrade of release 0.2, with ${name}`,
    {
      skip: release === null && NO_EARLIER_BUILD,
      timeout: 240_000,
    },
    async () => {
      await LocalCluster.run({ main: programIn(release ?? ''), peer }, async cluster => {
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
    },
  )
}
