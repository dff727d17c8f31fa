// A flood that waits for its ordering key in one group of several stops no other tenant.

import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { limits } from '../../../../../src/base/limits.ts'
import { Prng } from '../../../../sim/prng.ts'
import { Followers } from '../../../../support/delivery/followers.ts'
import { TenantQueue } from '../../../../support/delivery/tenant-queue.ts'
import { useSmallWindows } from '../../../../support/small-windows.ts'

const HELD_MAX = 60
const FLOOD = Array.from({ length: 3 * HELD_MAX }, (_, i) => String(i))

function queueOf(t: TestContext) {
  t.after(useSmallWindows({ jobs: 4, stalledJobs: 8, crowd: 1_000 }))
  t.mock.property(limits as { heldEntriesMax: number }, 'heldEntriesMax', HELD_MAX)
  const q = new TenantQueue()
  const followers = new Followers(q, new Prng(1), 0)
  q.onEntry = (entry, outcomes) => followers.follow(entry, outcomes)
  q.define({ groups: ['audit'] }).add('acme', 'order busy data first')
  return { q, followers }
}

/** Runs the jobs of `groups` until none has started for two seconds. @returns the data that each group has got */
function settle(q: TenantQueue, ...groups: string[]): string[][] {
  const got = groups.map((): string[] => [])
  for (let idle = 0; idle < 20; q.pass(100)) {
    idle += 1
    for (const [i, group] of groups.entries())
      for (const job of q.take(9, group)) {
        got[i].push(job.field('data'))
        q.ack([job], group)
        idle = 0
      }
  }
  return got
}

test('a flood behind a parked job does not fill `workers` while another group reads on', t => {
  const { q, followers } = queueOf(t)
  const [{ id }] = q.take()
  q.must(`XJOB OPEN q w ${id} 1 go SIGNAL ""`)
  q.must(`XJOB PARK q w ${id} 1 1 go`)
  for (const each of FLOOD) q.add('acme', `order busy data ${each}`)
  const [, early] = settle(q, 'workers', 'audit')
  assert.ok(early.length >= HELD_MAX / 2, 'the other group waits only near the limit')
  followers.restore()
  followers.takeOver()
  q.add('bolt', 'data bolt')
  q.add('acme', 'order free data free')
  const others = ['bolt', 'free']
  assert.deepEqual(settle(q, 'workers', 'audit'), [others, others])
  q.must(`XJOB SIGNAL q ENTRY ${id} go 1`)
  const [own, late] = settle(q, 'workers', 'audit')
  assert.deepEqual(own, ['first', ...FLOOD])
  assert.deepEqual([...early, ...late], own)
  followers.compare()
})

test('a flood that waits in an additional group stays in its backlog while `workers` does not read', t => {
  const { q, followers } = queueOf(t)
  const [{ id }] = q.take(1, 'audit')
  for (const each of FLOOD) q.add('acme', `order busy data ${each}`)
  assert.deepEqual(settle(q, 'audit'), [[]])
  q.add('bolt', 'data bolt')
  q.add('acme', 'order free data free')
  assert.deepEqual(settle(q, 'audit'), [['bolt', 'free']])
  q.must(`XACK q audit ${id}`)
  assert.deepEqual(settle(q, 'audit'), [FLOOD])
  followers.compare()
})
