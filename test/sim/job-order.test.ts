// The order of jobs in a refused batch, in a replay, and after a removal.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Forwarder } from '../../src/broker/forwarding/forwarder.ts'
import { JobCommands } from '../../src/broker/jobs/commands.ts'
import { done, RELEASED } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'

const ordered = count => numbered(count).map(job => ({ ...job, order: 'k' }))
const storedIn = site => site.redis('XRANGE q - +').map(([, [, data]]) => Number.parseInt(data, 10))

/** In a cluster of version 14, a leader may go on after a refusal. */
function asVersion14(t) {
  t.mock.getter(JobCommands.prototype, 'sharesQueues', () => false)
  const { pipeline } = Forwarder.prototype
  t.mock.method(Forwarder.prototype, 'pipeline', function (caller, node, sent, ...rest) {
    return pipeline.call(this, caller, node, { ...sent, stopsAtRefusal: false }, ...rest)
  })
}

for (const leader of ['this node', 'another node', 'a node of version 14'])
  test(`no job is stored ahead of a refused one of its order, if the leader is ${leader}`, t => {
    const site = new Site('quota')
    if (leader === 'this node') site.at = site.leader()
    if (leader.endsWith('14')) asVersion14(t)
    // The small jobs fit into what the quota has left when it refuses a large one.
    const jobs = ordered(40).map((job, i) => ({ ...job, data: job.data.padEnd(i % 2 ? 0 : 3_000) }))
    site.redis('ACL QUOTA default bytes 20000')
    site.pass(500)
    const producer = { id: 'p', epoch: 1, sequence: 1 }
    let added = 0
    let requests = 0
    for (; added < jobs.length && requests < 40; requests += 1) {
      // The last job that was added is sent again, and gets its first reply.
      const from = Math.max(0, added - 1)
      const outcomes = site.put(jobs.slice(from), { producer: { ...producer, sequence: from + 1 } })
      const stored = outcomes.findLastIndex(({ entry }) => entry !== undefined) + 1
      assert.ok(outcomes.slice(0, stored).every(({ entry }) => entry !== undefined))
      for (const { text } of outcomes.slice(stored)) assert.match(text, /^TRYAGAIN the quota/)
      added = Math.max(added, from + stored)
      site.pass(1_000)
    }
    assert.ok(requests > 1, 'the quota has refused jobs')
    assert.deepEqual(storedIn(site), [...jobs.keys()])
  })

test('a job that can never be added holds up no other', () => {
  const site = new Site('invalid')
  const [first, bad, last] = ordered(3)
  const outcomes = site.put([first, { ...bad, every: { name: 'n', rule: 'never' } }, last])
  assert.match(outcomes[1].text, /^ERR/)
  assert.deepEqual(storedIn(site), [0, 2])
})

for (const partitions of [undefined, 4])
  for (const state of ['runs', 'waits'])
    test(`a replay keeps the order of a job that ${state}, with ${partitions ?? 'no'} partitions`, () => {
      const site = new Site('replay')
      site.call('configure', {
        partitions,
        settings: { groups: ['search'], retentionMs: 3_600_000 },
      })
      const worker = site.worker({ group: 'search', concurrency: 3 })
      site.put(ordered(5))
      for (const n of [1, 2]) worker.finish(site.nth(worker, n), done())
      const third = site.nth(worker, 3)
      if (state === 'waits') worker.finish(third, { kind: 'released', delayMs: 60_000 })
      site.pass(100)
      site.call('seek', { group: 'search', time: 0 })
      if (state === 'runs') {
        site.pass(5_000)
        assert.deepEqual([worker.jobs.length, third.cancelled], [3, undefined])
        worker.finish(third, done())
      }
      for (let n = 4; n <= 8; n += 1) {
        const job = site.nth(worker, n)
        site.pass(100)
        assert.deepEqual([Number(job.data), worker.running.size], [n - 4, 1])
        worker.finish(job, done())
      }
    })

test('a removal cancels the job in a further group, and holds up its order there', () => {
  const site = new Site('further removal')
  site.call('configure', { settings: { groups: ['search', 'audit'] } })
  site.put(['a', 'b'].map(id => ({ id, order: 'k' })))
  const [workers, search, audit] = ['', 'search', 'audit'].map(group =>
    site.worker({ group, concurrency: 2 }),
  )
  const job = site.nth(search, 1)
  audit.finish(site.nth(audit, 1), { kind: 'released', delayMs: 600_000 })
  site.pass(100)
  assert.equal(site.on('remove', 'a'), true)
  workers.finish(site.nth(workers, 1), done())
  site.pass(5_000)
  assert.deepEqual([job.cancelled, search.jobs.length, audit.jobs[1]?.id], ['removed', 1, 'b'])
  search.finish(job, RELEASED)
  const next = site.nth(search, 2)
  site.redis('XTRIM q MAXLEN 0')
  site.pass(5_000)
  assert.deepEqual([next.id, next.cancelled], ['b', undefined])
})
