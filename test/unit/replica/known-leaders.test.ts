// The leaders that a node knows: from its own replicas, and from announcements.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { KnownLeaders } from '../../../src/replica/known-leaders.ts'

function rig() {
  const changes: string[] = []
  const leaders = new KnownLeaders((shard, leader, term) =>
    changes.push(`${shard}: n${leader} in ${term}`),
  )
  return { leaders, changes }
}

test('the leader of the highest term counts, and is told once', () => {
  const { leaders, changes } = rig()
  leaders.announced(1, 2, 5)
  leaders.announced(1, 2, 5)
  leaders.announced(1, 3, 4)
  leaders.set(1, 0, 4)
  assert.equal(leaders.of(1), 2)
  leaders.announced(1, 3, 6)
  assert.deepEqual(changes, ['1: n2 in 5', '1: n3 in 6'])
  assert.equal(leaders.of(9), 0, 'unknown')
})

test('a replica on this node may forget the leader, and a dead node leads nothing', () => {
  const { leaders } = rig()
  let told = 0
  const stop = leaders.onChange(() => {
    told += 1
  })
  leaders.set(1, 2, 5)
  leaders.set(1, 0, 5)
  assert.equal(leaders.of(1), 0)
  leaders.announced(2, 3, 1)
  leaders.announced(3, 3, 1)
  leaders.forget(3)
  assert.deepEqual([leaders.of(2), leaders.of(3), told], [0, 0, 5])
  stop()
  leaders.announced(2, 3, 1)
  assert.deepEqual([leaders.of(2), told], [3, 5])
})
