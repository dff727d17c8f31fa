// A backlog on disk goes through slot moves, `backup verify` and `slotcast recover`.

import assert from 'node:assert/strict'
import { truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { slotOfKey } from '../../src/base/slot.ts'
import { apply } from '../../src/recover/recover.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { awaitExtents } from '../chaos/long-stream.ts'
import { exchange } from '../chaos/operator.ts'
import { moveSlot } from '../support/backup/asking.ts'
import { command } from '../support/backup/command-line.ts'
import { fullTest } from '../support/full.ts'
import { extentFiles, SMALL_EXTENTS } from '../support/long-stream.ts'
import { until } from '../support/until.ts'
import { Rig } from './backup/rig.ts'
import { named } from './backup/tables.ts'
import { flood, work } from './backup/tenants.ts'

fullTest('a backlog on disk is worked off in order through slot moves and a recovery', () =>
  LocalCluster.run({ nodes: 1, settings: { storage: SMALL_EXTENTS } }, async cluster => {
    const [node, ids] = [cluster.node(1), named('big-', 20_000)]
    let rig = Rig.of(cluster)
    await flood(rig, 'q', ids)
    await until(() => extentFiles(node.dataDir).length > 10, 'there are extents', 20_000)
    await rig.backUp()
    const done: string[] = []
    for (const shard of [1, 2, 1])
      await moveSlot(cluster, { slot: slotOfKey('q'), shard, node: 1 }, async () =>
        done.push(...(await work(rig, 'q', 3_000))),
      )
    await rig.backUp()
    const { code, stderr } = await command('backup', 'verify', rig.store, '--replay')
    assert.equal(code, 0, stderr)
    await node.kill()
    const out = join(cluster.directory, 'new')
    await apply([node.dataDir], { out }, () => {})
    exchange(cluster.nodes, out)
    node.start()
    await cluster.awaitReady()
    rig = Rig.of(cluster)
    assert.deepEqual([...done, ...(await work(rig, 'q'))], ids)
  }),
)

test('a restore leaves out a queue with tenants whose live stream has a lost block', () =>
  LocalCluster.run({ nodes: 1, settings: { storage: SMALL_EXTENTS } }, async cluster => {
    const node = cluster.node(1)
    const rig = Rig.of(cluster)
    await flood(rig, 'q', named('big-', 1_100))
    await rig.backUp()
    await rig.lines('DEL q {q}:@tenant:big {q}:@jobs')
    for (const tenant of named('t', 50)) await flood(rig, 'q', named(`${tenant}-`, 1_000))
    await awaitExtents(cluster, 'q', 1)
    await rig.lines('SAVE')
    await node.kill()
    for (const file of extentFiles(node.dataDir)) truncateSync(file, 100)
    node.start()
    const again = () => Rig.of(cluster).lines('XRANGE q - + COUNT 1').then(String, String)
    await until(async () => /DATALOSS/.test(await again()), 'the loss is known', 20_000)
    const omitted = await rig.incomplete(rig, '--keys', 'q', '--merge')
    assert.match(omitted.q, /damaged on every running replica/)
    assert.equal(await Rig.of(cluster).lines('XLEN q'), 50_000)
  }))
