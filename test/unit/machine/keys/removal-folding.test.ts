// The history of removed keys shrinks with time, and a watch still misses no removal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RECLAIM_LEVEL } from '../../../../src/base/level.ts'
import { REMOVALS_KEPT_MS } from '../../../../src/machine/keys/removal-folding.ts'
import { GENERATION_KEYS } from '../../../../src/machine/keys/removals.ts'
import { snapshotBytes } from '../run.ts'
import { Shard, wire } from '../shard.ts'

function churn(shard: Shard, name: string, count: number): void {
  const keys = Array.from({ length: count }, (_, i) => `${name}${i}`)
  shard.apply(keys.flatMap(key => [wire(['SET', key, 1]), wire(['DEL', key])]))
}

function passHour(shard: Shard): number {
  shard.tidy()
  shard.now += REMOVALS_KEPT_MS
  return shard.tidy()
}

test('old removals are folded, and only watches from before them are aborted', () => {
  const shard = new Shard(RECLAIM_LEVEL)
  const isChanged = watch => shard.machine.isChanged([watch], shard.now)
  churn(shard, 'first', 1)
  const emptyBytes = snapshotBytes(shard.machine).length
  const early = shard.machine.watch('old7', shard.now)
  churn(shard, 'old', 3 * GENERATION_KEYS)
  const [late, other] = ['new0', 'other'].map(key => shard.machine.watch(key, shard.now))
  shard.tidy()
  churn(shard, 'new', 1)
  assert.equal(passHour(shard), 1)
  assert.ok(shard.machine.reload())
  assert.deepEqual([early, late, other].map(isChanged), [true, true, false])
  assert.deepEqual([passHour(shard), passHour(shard)], [1, 0])
  assert.ok(snapshotBytes(shard.machine).length <= emptyBytes)
  assert.deepEqual([early, late].map(isChanged), [true, true])
})

test('an older cluster folds nothing', () => {
  const shard = new Shard(RECLAIM_LEVEL - 1)
  churn(shard, 'old', 10)
  assert.deepEqual([passHour(shard), passHour(shard)], [0, 0])
})
