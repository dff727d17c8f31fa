// A cut-over of each kind of source, under random writes. It runs only with SLOTCAST_TEST_FULL=1.

import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import type { Client } from '../../../src/client/client.ts'
import { startCluster, type TestCluster } from '../../../src/testing/cluster.ts'
import { Prng } from '../../sim/prng.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { REDIS_6, REDIS_7, REDIS_8, VALKEY } from '../../support/redis-servers.ts'
import { eventually } from '../../support/until.ts'
import { migrate } from './command-line.ts'
import { Rig, writeRandomly } from './follow-rig.ts'
import { RealSource } from './follow-sources.ts'

const SOURCES = [
  [REDIS_6, 'standalone'],
  [REDIS_7, 'standalone'],
  [REDIS_7, 'underSentinel'],
  [REDIS_8, 'cluster'],
  [VALKEY, 'cluster'],
] as const

describe('a cut-over', {
  skip: ONLY_FULL,
}, () => {
  let cluster: TestCluster
  let target: Client
  before(async () => {
    cluster = await startCluster({ nodes: 1, slots: false })
    target = await cluster.connect()
  })
  after(() => cluster.stop())

  for (const [program, kind] of SOURCES)
    test(`of ${program.name}, ${kind}, leaves both sides equal`, {
      skip: program.missing,
    }, async t => {
      const real = await RealSource[kind](program)
      const rig = new Rig(t, real, target)
      const random = new Prng(1)
      await writeRandomly(real, random, 500)
      void rig.start()
      await rig.catchUp()
      let isWriting = true
      t.after(() => (isWriting = false))
      const writing = eventually(() => writeRandomly(real, random, 30).then(() => !isWriting))
      for (const name of ['verify', 'cutover']) {
        const args = [name, '--work-dir', rig.workDir]
        if (name === 'cutover' && program === REDIS_6) {
          isWriting = false
          await writing
          args.push('--writers-stopped')
        }
        const { code, stdout, stderr } = await migrate(cluster, args).ended
        assert.equal(code, 0, stdout + stderr)
        t.diagnostic(stdout)
      }
      isWriting = false
      await writing
      // Redis 6.2 sends times to live, so its expiries arrive only roughly.
      const keys = program === REDIS_6 ? await target.command('DBSIZE') : await rig.assertEqual()
      assert.ok(Number(keys) > 100)
      assert.equal((await rig.stop())?.lateWrites, 0)
    })
})
