// Idempotency keys, replays and the data of kept jobs, as a program sees them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { connect } from '../../src/client/index.ts'
import { LocalCluster } from '../chaos/cluster.ts'
import { until } from '../support/until.ts'

const DAY_MS = 86_400_000
const START = new Date(0)

const CASES = {
  async 'a replay runs the steps of five jobs again, with new keys'(queue) {
    await queue.configure({ retentionMs: DAY_MS })
    const keys = []
    queue.work(job => job.step('charge', () => keys.push(job.idempotencyKey)))
    for (let n = 0; n < 5; n += 1) await queue.run(n, { id: `j${n}` })
    for (const runs of [10, 15]) {
      await queue.seek('workers', START)
      await until(async () => (await queue.describe()).counts.done === runs, 'the replay')
    }
    assert.equal(new Set(keys).size, 15)
    assert.equal((await queue.describe()).counts.dead, 0)
  },

  async 'a replayed parent sleeps, takes a signal and adds children again'(queue, client) {
    const parts = client.queue('parts')
    for (const each of [queue, parts]) await each.configure({ retentionMs: DAY_MS })
    const [results, childKeys] = [[], []]
    parts.work(job => childKeys.push(job.idempotencyKey))
    queue.work(async job => {
      await job.sleep('rest', 10)
      const sign = await job.waitFor('go')
      results.push([sign, await job.children('parts', parts, ['a', 'b'])])
    })
    await queue.add(null, { id: 'p' })
    await queue.signal('p', 'go', 'first')
    await queue.wait('p')
    await queue.seek('workers', START)
    await queue.signal('p', 'go', 'second')
    await until(async () => (await queue.describe()).counts.done === 2, 'the replay')
    await parts.seek('workers', START)
    await until(async () => (await parts.describe()).counts.done === 8, 'the replayed children')
    assert.deepEqual(results, [
      ['first', [1, 2]],
      ['second', [3, 4]],
    ])
    assert.equal(new Set(childKeys).size, 8)
  },

  async 'the jobs of a series keep their keys when they die and are retried'(queue) {
    await queue.addMany(Array.from({ length: 100 }, (_, data) => ({ data })))
    const keys = Array.from({ length: 100 }, () => [])
    const handle = job => {
      if (keys[job.data].push(job.idempotencyKey) < 3) throw new Error('not yet')
    }
    queue.work(handle, { concurrency: 100, maxDeliveries: 2, backoffMs: [1, 1], onFailure() {} })
    await until(async () => (await queue.describe()).counts.dead === 100, 'the deaths')
    await queue.retryAll('dead', {})
    await until(async () => (await queue.describe()).counts.done === 100, 'the retries')
    for (const own of keys) assert.deepEqual(own, [own[0], own[0], own[0]])
    assert.equal(new Set(keys.flat()).size, 100)
  },

  async 'a chain loses no job of two tenants with one id, nor of a second unique run'(
    queue,
    client,
  ) {
    const next = client.queue('next')
    const got = []
    queue.work(job => next.add(job.data, { id: job.idempotencyKey, tenant: job.tenant }))
    next.work(job => void got.push(`${job.tenant} ${job.data}`))
    for (const tenant of ['acme', 'bolt'])
      for (const run of [1, 2])
        await queue.run(run, { id: 'invoice-1', tenant, unique: 'unfinished' })
    await until(() => got.length === 4, 'the next jobs')
    assert.deepEqual(got.sort(), ['acme 1', 'acme 2', 'bolt 1', 'bolt 2'])
  },

  async 'a kept job shows its data, and run refuses an id that keeps no result'(queue) {
    await queue.configure({ retentionMs: 30 * DAY_MS })
    queue.work(() => 42)
    await queue.add({ a: 1 }, { id: 'e' })
    await queue.wait('e')
    assert.deepEqual((await queue.get('e')).data, { a: 1 })
    const listed = await Array.fromAsync(queue.list('done'), job => job.data)
    assert.deepEqual(listed, [{ a: 1 }])
    await assert.rejects(queue.run({ a: 1 }, { id: 'e' }), { why: 'dropped' })
  },
}

test('keys and replays', { timeout: 120_000, concurrency: true }, t =>
  LocalCluster.run({ nodes: 1 }, async cluster => {
    const client = await connect(cluster.grpcAddress(1), { connectMs: 10_000 })
    await Promise.all(
      Object.entries(CASES).map(([title, check], n) =>
        t.test(title, () => check(client.queue(`q${n}`), client)),
      ),
    )
    await client.close()
  }),
)

test('queues with one name in two databases give different keys', { timeout: 120_000 }, () =>
  LocalCluster.run({ nodes: 1, noSlots: true }, async cluster => {
    const keys = []
    for (const database of [0, 1]) {
      const client = await connect(cluster.grpcAddress(1), { connectMs: 10_000, database })
      // Like a stream of release 0.6, one whose first entry was no job has drawn no random number.
      await client.command('XADD', 'q', '1-0', 'other', '1')
      await client.command('XDEL', 'q', '1-0')
      await client.command('XADD', 'q', '2-0', 'data', '1')
      client.queue('q').work(job => void keys.push(job.idempotencyKey))
      await until(() => keys.length > database, 'the job')
      await client.close()
    }
    assert.notEqual(keys[0], keys[1])
  }),
)
