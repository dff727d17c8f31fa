// The removal of jobs that run in a further group, on a leader whose followers must stay equal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../../../../src/base/level.ts'
import { Prng } from '../../../../sim/prng.ts'
import { deliveredOf } from '../../../../support/delivery/answers.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { Leader } from '../../../../support/delivery/leader.ts'

for (const [level, renewal] of [
  [SHARED_QUEUES_LEVEL, -1],
  [SHARED_QUEUES_LEVEL - 1, 1],
])
  test(`a renewal in a further group returns ${renewal} for a removed job at version ${level}`, () => {
    const q = new Leader()
    const followers = new Followers(q, new Prng('removal'), 0.3)
    q.level = level
    q.onEntry = (entry, outcomes) => followers.follow(entry, outcomes)
    q.run('XGROUP CREATE q search 0 MKSTREAM')
    q.run('XGROUP CFGSET q search LEASE 1000')
    const removed = Array.from({ length: 60 }, (_, n) => {
      q.run(`XADD q JOB 1000 * data 1 id j${n}`)
      const [{ id }] = deliveredOf(q.run('XREADGROUP GROUP search w STREAMS q >'))
      assert.equal(q.run(`XJOB REMOVE q ID j${n}`), 1)
      if (n > 0) q.run(`XNACK q search FAIL IDS 1 ${id}`)
      return id
    })
    assert.deepEqual(q.run(`XCLAIM q search w RENEW ${removed[0]} 1 ""`), [1000, [renewal]])
    assert.ok((q.machine.keyspace.peek('q').queue?.removed.size ?? 0) < 30)
    followers.compare()
  })
