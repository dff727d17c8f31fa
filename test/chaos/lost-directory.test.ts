// A node loses its data directory and is taken back by `slotcast ctl readmit`; then another one is killed.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { META_SHARD } from '../../src/base/types.ts'
import { ONLY_FULL } from '../support/full.ts'
import { until } from '../support/until.ts'
import { LocalCluster } from './cluster.ts'
import { Load } from './load.ts'
import { said, slotcast } from './operator.ts'

test('a node without its data directory is named, taken back, and counts again', {
  timeout: 240_000,
  skip: ONLY_FULL,
}, async () => {
  await LocalCluster.run({}, async cluster => {
    const load = new Load(cluster, await cluster.keyOfEach('orders'))
    await load.start()
    await sleep(1_000)
    const lost = cluster.node(1)
    await lost.kill()
    rmSync(lost.dataDir, { recursive: true })
    // n1 may have led the map.
    await until(() => cluster.newestLeader(META_SHARD).node !== 1, 'an election', 60_000, 50)
    await cluster.awaitReady([2, 3])
    const address = ['--address', cluster.grpcAddress(2)]
    // One of them does not lead the map, and the next in the map is down.
    for (const asked of [2, 3]) {
      const { text } = await slotcast(
        'ctl',
        'readmit',
        'n1',
        '--address',
        cluster.grpcAddress(asked),
      )
      assert.match(text, /^slotcast: .* n1 (has not asked to be readmitted|has the data directory)/)
    }
    lost.start()
    await said(() => cluster.readiness(1), /slotcast ctl readmit n1/)
    const status = await slotcast('ctl', 'status', ...address)
    assert.match(status.text, /n1.*slotcast ctl readmit n1/)
    assert.equal(status.code, 10)
    assert.match((await slotcast('ctl', 'readmit', 'n7', ...address)).text, /there is no node n7/)
    assert.match(
      (await slotcast('ctl', 'readmit', 'n3', ...address)).text,
      /n3 is up, and needs no readmission/,
    )
    assert.deepEqual(await slotcast('ctl', 'readmit', 'n1', ...address), {
      text: 'n1 is readmitted, and copies its data from the other nodes\n',
      code: 0,
    })
    await cluster.awaitReady()
    // One more fault is no outage now.
    await cluster.node(3).kill()
    await sleep(3_000)
    cluster.node(3).start()
    await cluster.awaitReady()
    await load.stop()
    console.log(`n1 lost its disk, n3 was killed: ${await load.judge()}`)
  })
})
