// What tenants add to snapshots. `GOLDEN_WRITE=1` writes the file anew.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TENANTS_LEVEL } from '../../../src/base/level.ts'
import { Leader } from '../../support/delivery/leader.ts'
import { useSmallWindows } from '../../support/small-windows.ts'
import { assertFrozenSnapshot } from './frozen-snapshot.ts'

test('the turns, limits and backlogs of tenants have not changed', t => {
  t.after(useSmallWindows({ jobs: 2 }))
  const leader = new Leader()
  leader.level = TENANTS_LEVEL
  for (const line of [
    'XJOB DEFINE q {"maxRunning":9,"tenants":{"concurrency":2,"rate":[5,1000]}}',
    'XJOB TENANT q b {"weight":3,"pausedForMs":900}',
    ...[1, 2, 3, 4, 5].map(n => `XADD q JOB 60000 TENANTS * @tenant a id j${n} order k${n % 2}`),
    ...[1, 2, 3].map(n => `XADD q TENANTS * @tenant b data ${n}`),
    'XADD q TENANTS DELAY 5 * @tenant b data 4',
    'XREADGROUP GROUP workers w STREAMS q >',
  ]) {
    leader.now += 1
    assert.doesNotMatch(String(leader.run(line)), /^!/, line)
  }
  leader.passUntil(leader.now + 10)
  assertFrozenSnapshot(leader.machine, 'tenants.hex')
})
