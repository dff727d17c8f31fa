// A migration is refused beforehand if its data cannot fit the target, and only then.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { inspectTarget } from '../../../src/load/target.ts'
import { Needs } from '../../../src/migrate/needs.ts'
import { startCluster } from '../../../src/testing/cluster.ts'
import { ONLY_FULL } from '../../support/full.ts'
import { REDIS_7 } from '../../support/redis-servers.ts'
import { migrate } from './command-line.ts'
import { RealSource } from './follow-sources.ts'

const skip = REDIS_7.missing

async function sidesOf(t, env) {
  const cluster = await startCluster({ nodes: 1, env })
  t.after(() => cluster.stop())
  const real = await RealSource.standalone(REDIS_7, '')
  t.after(() => real.stop())
  const setting = async name => `${(await real.call('CONFIG', 'GET', name))[1]}`
  const file = join(await setting('dir'), await setting('dbfilename'))
  return {
    file,
    from: ['--from', real.url],
    target: await cluster.connect(),
    /** `v` has 100,000 bytes. */
    async fill(count, words) {
      const script = `local v = string.rep('x', 1e5) for i = 1, ${count} do redis.call(${words}) end`
      await real.call('FLUSHALL')
      await real.call('EVAL', script, 0)
      await real.call('SAVE')
    },
    async run(...args) {
      const { code, stdout, stderr } = await migrate(cluster, args).ended
      return `${code} ${stdout}${stderr}`
    },
  }
}

test('too little memory is a refusal if it is certain, and else a warning', {
  skip: ONLY_FULL || skip,
}, async t => {
  const env = { SLOTCAST_CLUSTER_LIMITS_MEMORY_BYTES_MAX: '80mb' }
  const { file, from, target, fill, run } = await sidesOf(t, env)
  const refusal = /^10 .*cannot fit.*n1 needs 95.4 MiB of memory/s
  await fill(1000, "'RPUSH', 'jobs', v")
  assert.match(await run('check', ...from), refusal)
  assert.match(await run('follow', ...from, '--work-dir', `${file}.move`), refusal)
  assert.match(await run('import', file), refusal)
  assert.equal((await inspectTarget(target)).load, null)
  await fill(700, "'HSET', i, 'f', v")
  assert.match(await run('check', ...from), /^0 .*warning: the data may not fit/s)
  await fill(1000, "'XADD', i % 10, '*', 'f', v")
  assert.match(await run('check', file), /^0 (?!.*warning)/s)
  await target.command('ACL', 'SETUSER', 'default', '-slotcast|backup')
  assert.match(await run('check', file), /^0 .*memory and disk were not checked.*backup/s)
})

test('a stream needs disk space on the nodes of its shard, and memory without extents', async () => {
  const ranges = [{ first: 0, last: 16_383 }]
  const target = { hasSlots: true, shards: [{ id: 1, ranges }] }
  const shards = [{ id: 1, voters: [2] }]
  const room = { memoryBytes: 50 << 20, diskBytes: 90 << 20 }
  const nodes = [1, 2].map(self => ({ self, freeBytes: 50 << 20, room, shards }))
  const shortages = async hasExtents => {
    const needs = new Needs(hasExtents)
    needs.add(Buffer.from('s'), true, 120 << 20, 100 << 20)
    return (await needs.fit(target, async () => nodes)).shortages.join()
  }
  assert.match(await shortages(true), /^n2 needs 100 MiB of disk space/)
  assert.match(await shortages(false), /^n2 needs 100 MiB of memory/)
})
