// Three real processes, of which a leader is killed under load. test/chaos has longer runs and other faults.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LocalCluster } from '../chaos/cluster.ts'
import { Load } from '../chaos/load.ts'
import { until } from '../support/until.ts'

const KEY = 'orders'
/** Before the kill, and again after it. */
const WRITES = 100
const WAIT_MS_MAX = 60_000

test('no acknowledged write is lost when the leader is killed', async () => {
  await LocalCluster.run({}, async cluster => {
    const load = new Load(cluster, [KEY])
    const { acknowledged } = load.notes
    await load.start()
    await until(() => acknowledged.length >= WRITES, 'the first writes', WAIT_MS_MAX)

    const leader = cluster.node(await cluster.leaderOf(KEY))
    await leader.kill()
    const before = acknowledged.length
    await until(() => acknowledged.length >= before + WRITES, 'writes after the kill', WAIT_MS_MAX)
    assert.notEqual(acknowledged.at(-1)?.node, leader.number)

    leader.start()
    await cluster.awaitReady()
    await load.stop()
    console.log(await load.judge())
  })
})
