// A table of ids after `slotcast recover`, and between this build and release 0.5.

import assert from 'node:assert/strict'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { apply } from '../../src/recover/recover.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { exchange } from '../chaos/operator.ts'
import { jsonOf } from '../support/backup/command-line.ts'
import { earlierBuild, NO_EARLIER_BUILD, programIn, RELEASE_0_5 } from '../support/earlier-build.ts'
import { fullTest } from '../support/full.ts'
import { extentFiles, SMALL_EXTENTS } from '../support/long-stream.ts'
import { until } from '../support/until.ts'
import { Rig } from './backup/rig.ts'
import { add, expectJobs, fill, finishAll, named } from './backup/tables.ts'

fullTest('once lost records are forgotten, their ids are free and all else goes on', () =>
  LocalCluster.run({ nodes: 1, settings: { storage: SMALL_EXTENTS } }, async cluster => {
    const node = cluster.node(1)
    let rig = Rig.of(cluster)
    await fill(rig, 'q', named('j', 6_000))
    const holding = (id: string): string | undefined =>
      extentFiles(node.dataDir).find(path =>
        new RegExp(`record.*${id}\\D`, 's').test(readFileSync(path, 'latin1')),
      )
    await until(() => holding('j3500') !== undefined, 'the table has extents', 20_000)
    await rig.lines('SAVE')
    await node.kill()
    for (const path of ['j10', 'j3500'].map(holding)) rmSync(path as string)
    const out = join(cluster.directory, 'new')
    await apply([node.dataDir], { out, forgetExtent: ['all'] }, () => {})
    exchange(cluster.nodes, out)
    node.start()
    await cluster.awaitReady()
    rig = Rig.of(cluster)
    assert.deepEqual([await add(rig, 'q', 'j10'), await add(rig, 'q', 'j3500')], [0, 0])
    for (const _ of [1, 2]) await finishAll(rig, 'q')
    await expectJobs(rig, 'q', ['j10', 'j2000', 'j3500', 'j5999'], 'done')
    await rig.backUp()
    await rig.empty()
    await rig.restore()
    await expectJobs(rig, 'q', ['j10', 'j2000'], 'done')
    await rig.lines('XJOB SHORTEN q 1')
    await until(async () => (await rig.lines('EXISTS {q}:@jobs')) === 0, 'it is swept', 20_000)
  }),
)

fullTest('ids of 0.5 are restored beside a table, and 0.5 is told that it takes none', async t => {
  const source = earlierBuild(RELEASE_0_5)
  if (source === null) return t.skip(NO_EARLIER_BUILD)
  await LocalCluster.run({ nodes: 1, main: programIn(source) }, released =>
    LocalCluster.run({ nodes: 1 }, async present => {
      const [old, live] = [Rig.of(released), Rig.of(present)]
      const adding = (id: string): string => `XADD q JOB 3600000 * data 1 id ${id}`
      await old.lines('XJOB DEFINE q {}', adding('done'))
      await finishAll(old, 'q')
      await old.lines(adding('waiting'))
      await old.backUp()
      await fill(live, 'q', ['new'])
      await jsonOf('restore', old.store, ...live.address, '--keys', 'q')
      await expectJobs(live, 'q', ['waiting', 'new'], 'waiting')
      await finishAll(live, 'q')
      await expectJobs(live, 'q', ['done', 'waiting', 'new'], 'done')

      await live.backUp()
      await old.empty()
      const file = `${live.store}.rdb`
      assert.equal((await live.slotcast(['export', '--lossy', '--out', file])).code, 0)
      const { code, stdout, stderr } = await old.slotcast(['migrate', 'import', file])
      assert.notEqual(code, 0)
      assert.match(stdout + stderr, /table of job ids or steps, which needs cluster version 16/)
      const omitted = await live.incomplete(old, '--keys', 'q')
      assert.match(omitted['{q}:@jobs'] ?? '', /needs cluster version 16/)
      assert.equal(await old.ask('EXISTS', '{q}:@jobs'), 0)
    }),
  )
})
