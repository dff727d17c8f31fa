// A worker's error reaches those who ask for its job, and gives way wherever it could hold up the failure.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { encodeFailure } from '../../src/machine/stream/delivery/failure.ts'
import { Site } from './job-site.ts'
import { RedisClient } from './redis-client.ts'

const FAILURE = {
  type: 'IllegalStateException',
  message: 'cannot charge',
  stack: '\tat Billing.charge(Billing.java:7)\n'.repeat(100),
  causes: [{ type: 'IOException', message: 'connection reset', stack: '' }],
  truncated: false,
}
const failed = { kind: 'failed', reason: 'cannot charge', failure: encodeFailure(FAILURE) }

for (const partitions of [0, 4])
  test(`get, list and wait show the story of a job, with ${partitions} partitions`, () => {
    const site = new Site(`story ${partitions}`)
    const settings = { maxDeliveries: 2, backoffMs: [5_000, 5_000] }
    site.call('configure', { settings, partitions: partitions || undefined })
    site.put([{ id: 'a' }, {}])
    const worker = site.worker({ concurrency: 2 })
    const woken = site.begin('wait', { id: 'a' })
    for (const [count, listed] of [
      [1, 'delayed'],
      [2, 'dead'],
    ]) {
      site.nth(worker, 2 * count)
      site.pass(3_000)
      for (const job of worker.jobs.slice(-2)) worker.finish(job, failed)
      site.until('the failures are stored', () => worker.unconfirmed.size === 0)
      const { jobs } = site.call('list', { listed })
      const waits = listed === 'dead' ? [woken(), site.call('wait', { id: 'a' })] : []
      assert.equal(jobs.length, 2)
      for (const { failure, attempts, error, group } of [...jobs, site.on('get', 'a'), ...waits]) {
        assert.deepEqual([failure, error, group], [FAILURE, 'cannot charge', 'workers'])
        assert.equal(attempts.length, count)
        for (const { worker, startedAt, endedAt, reason } of attempts) {
          assert.deepEqual([worker, reason], ['w1', 'cannot charge'])
          assert.equal(
            Math.round((endedAt - startedAt) / 1000),
            3,
            'renewals leave the start alone',
          )
        }
      }
    }
  })

test('a full node drops the stack and stores the failure, whoever sends it', () => {
  const site = new Site('full')
  site.call('configure', { settings: { maxDeliveries: 1 } })
  const ids = ['worker', 'transaction', 'script']
  site.put(ids.map(id => ({ id })))
  const worker = site.worker({ concurrency: 3 })
  site.nth(worker, 3)
  for (const node of site.cluster.nodes) new RedisClient(site, node).ask('CONFIG SET maxmemory 1')
  site.pass(500)
  const nackOf = (i: number) => `XNACK q workers FAIL IDS 1 ${worker.jobs[i].entry} FAILURE stack`
  worker.finish(worker.jobs[0], failed)
  const client = new RedisClient(site, site.leader())
  for (const line of ['MULTI', nackOf(1), 'EXEC']) client.ask(line)
  client.ask(`EVAL return(redis.call('${nackOf(2).replaceAll(' ', "','")}')) 1 q`)
  site.until('the failure is stored', () => worker.unconfirmed.size === 0)
  for (const id of ids)
    assert.partialDeepStrictEqual(site.on('get', id), { id, state: 'dead', failure: null })
})

test('a failure that a quota has refused is repeated without its stack', () => {
  const site = new Site('quota')
  site.call('configure', { settings: { maxDeliveries: 1 } })
  site.put(Array.from({ length: 30 }, () => ({})))
  const worker = site.worker({ concurrency: 30 })
  site.nth(worker, 30)
  site.redis('ACL QUOTA default bytes 10000')
  for (const job of worker.jobs) worker.finish(job, failed)
  site.pass(3_000)
  assert.equal(worker.unconfirmed.size, 0, 'with their stacks they would take ten seconds')
})
