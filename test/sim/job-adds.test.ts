// JobService's adds with the table of ids, `unique` and `replace`, also while the cluster is upgraded.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TABLE_LEVEL } from '../../src/base/level.ts'
import { reasonOf } from '../../src/broker/jobs/commands.ts'
import { PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import { Site } from './job-site.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const producer = { id: 'p', epoch: 1, sequence: 1 }

function siteBeforeTheTable(name: string): Site {
  const cluster = new Cluster(new Scheduler(), new Prng(name), PLAIN_KNOBS)
  const helloOf: typeof PRESENT.helloOf = (identity, to) => ({
    ...PRESENT.helloOf(identity, to),
    levelMax: TABLE_LEVEL - 1,
  })
  for (const machine of cluster.machines) machine.installed = { ...PRESENT, helloOf }
  return new Site(name, cluster)
}

test('at version 15 an id is a string, and a request with a new option adds nothing', () => {
  const site = siteBeforeTheTable('version 15')
  for (const option of [{ unique: 'unfinished' }, { replace: true }])
    assert.equal(reasonOf(site.put([{ id: 'a', ...option }, {}], { producer })), 'NOT_UPGRADED')
  assert.equal(site.redis('DBSIZE'), 0)
  site.put([{ id: 'a' }], { useTable: true })
  assert.deepEqual(site.redis('KEYS {q}:id:*'), ['{q}:id:a'])
})
