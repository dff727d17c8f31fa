// A cluster of the last release is upgraded node by node under load, with each kind of protection for its peer ports.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { test } from 'node:test'
import { Authority } from '../support/authority.ts'
import { earlierBuild, LAST_RELEASE, NO_EARLIER_BUILD } from '../support/earlier-build.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { askAt, entriesOf, fieldOf, Refused } from './connection.ts'
import { Load } from './load.ts'
import { askFor, awaitExtents, extentNames, WITHIN_MS } from './long-stream.ts'
import { slotcast } from './operator.ts'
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

test('a long stream of the last release leaves memory once the cluster version rises', {
  skip: release === null && NO_EARLIER_BUILD,
  timeout: 240_000,
}, async () => {
  await LocalCluster.run({ main: join(release ?? '', 'src/main.ts'), nodes: 1 }, async cluster => {
    const node = cluster.node(1)
    const ask = (...args: string[]) => askFor(cluster, 'long', ...args)
    const values = Array.from({ length: 200 }, (_, i) => `${i}`.padEnd(64 * 1024, 'x'))
    for (const [i, value] of values.entries()) {
      // A part comes from a snapshot, and the rest from the log.
      if (i === 150) assert.equal(await askAt(cluster.respPort(1), ['SAVE']), 'OK')
      await ask('XADD', 'long', `${i + 1}-0`, 'v', value)
    }
    await node.terminate()
    node.start()
    await cluster.awaitReady()
    const early = await ask('XINFO', 'STORAGE', 'long')
    assert.match(early instanceof Refused ? early.text : '', /not before all nodes are upgraded/)
    assert.deepEqual(extentNames(node), [])

    const raised = await slotcast('ctl', 'upgrade', '--apply', '--address', cluster.grpcAddress(1))
    assert.equal(raised.code, 0, raised.text)
    const storage = await awaitExtents(cluster, 'long', 2)
    assert.ok(Number(fieldOf(storage, 'memory-entries')) < values.length / 2)
    await until(() => extentNames(node).length === 2, 'the files are written', WITHIN_MS, 50)
    const found = entriesOf(await ask('XRANGE', 'long', '-', '+'))
    assert.ok(found.length === values.length && found.every(({ value }, i) => value === values[i]))
  })
})
