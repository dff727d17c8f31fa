// What a handler sets or throws concerns only its job, and dead jobs are listed and retried once each.

import assert from 'node:assert/strict'
import { AsyncLocalStorage } from 'node:async_hooks'
import { after, test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { format } from 'node:util'
import { startCluster } from '../../src/testing/cluster.ts'
import { IS_FULL } from '../support/full.ts'
import { eventually, until } from '../support/until.ts'
import '../support/node-exits.ts'

const PATIENT = { deadlineMs: 60_000 }
const QUIET = { backoffMs: [1, 1], onFailure() {} }
const cluster = await startCluster({ nodes: 1 })
const client = await cluster.connect(PATIENT)
after(() => cluster.stop())

const jobsOf = length => Array.from({ length }, (_, data) => ({ data }))
const decline = () => Promise.reject(new Error('declined'))

async function kill(queue, count, options = {}) {
  await queue.addMany(jobsOf(count))
  const worker = queue.work(decline, { ...QUIET, maxDeliveries: 1, concurrency: 200, ...options })
  await until(async () => (await queue.describe()).counts.dead >= count, 'they die', 60_000, 20)
  await worker.close()
}

const ASYNC_SCHEMA = { '~standard': { validate: value => Promise.resolve({ value }) } }

for (const schema of [undefined, ASYNC_SCHEMA])
  test(`each job has a context of its own, ${schema ? 'with' : 'without'} a schema`, async () => {
    const storage = new AsyncLocalStorage()
    const queue = client.queue(`tenants${Boolean(schema)}`, { schema })
    const seen = []
    await queue.addMany(jobsOf(20))
    const handler = async ({ data }) => {
      const before = storage.getStore()
      storage.enterWith(data)
      await nextTurn()
      seen.push([before, storage.getStore() === data])
    }
    const worker = queue.work(handler, { concurrency: 10 })
    await eventually(() => seen.length === 20)
    await worker.close()
    assert.deepEqual(seen, Array(20).fill([undefined, true]))
  })

test('onFailure sees the context that middleware has set', async () => {
  const storage = new AsyncLocalStorage()
  const handle = (job, next) => storage.run(job.data, next)
  const queue = (await cluster.connect({ middleware: [{ handle }] })).queue('hooked')
  await queue.add('acme')
  const tenant = await new Promise(resolve =>
    queue.work(decline, { maxDeliveries: 1, onFailure: () => resolve(storage.getStore()) }),
  )
  assert.equal(tenant, 'acme')
})

test('the errors of a second copy of the library keep their meaning', async () => {
  const { RetryLater } = await import('../../src/client/jobs/job.ts?copy')
  const { UnrecoverableError } = await import('../../src/client/errors.ts?copy')
  const queue = client.queue('copied')
  const runs = { later: 0, fatal: 0 }
  const handler = ({ data }) => {
    runs[data] += 1
    if (data === 'fatal') throw new UnrecoverableError('no')
    if (runs.later <= 5) throw new RetryLater(10)
  }
  queue.work(handler, { ...QUIET, maxDeliveries: 3 })
  await Promise.all([queue.run('later'), assert.rejects(queue.run('fatal'), { why: 'dead' })])
  assert.deepEqual(runs, { later: 6, fatal: 1 })
})

test('the default log has the error and its causes, and none of their properties', async t => {
  const logged = t.mock.method(console, 'error', () => {})
  const config = { headers: { Authorization: 'Bearer token' } }
  const cause = Object.assign(new RangeError('status 503'), { config })
  const queue = client.queue('logged')
  queue.work(() => Promise.reject(Object.assign(new Error('no', { cause }), { config })), {
    maxDeliveries: 1,
  })
  await assert.rejects(queue.run(1), { why: 'dead' })
  const text = format(...logged.mock.calls[0].arguments)
  assert.match(text, /has failed: Error: no\n +at .*Caused by: RangeError: status 503\n +at /s)
  assert.doesNotMatch(text, /Bearer/)
})

for (const partitions of [undefined, 4])
  test(`redrive retries each job once while half die again, with ${partitions ?? 'no'} partitions`, async () => {
    const count = IS_FULL ? 6_000 : 2_400
    const queue = client.queue(`again${partitions}`, { partitions })
    await kill(queue, count)
    const runs = Array(count).fill(0)
    let total = 0
    const handler = ({ data }) => {
      runs[data] += 1
      total += 1
      return data % 8 < 4 && decline()
    }
    const worker = queue.work(handler, { ...QUIET, maxDeliveries: 1, concurrency: 200 })
    assert.equal(await queue.redrive(), count)
    await until(() => total >= count, 'all have run', 60_000)
    await worker.close()
    assert.deepEqual(new Set(runs), new Set([1]))
    assert.deepEqual(
      [await queue.redrive({ count: 0 }), await queue.redrive({ count: 1_100 })],
      [0, 1_100],
    )
  })

test('the rights to the stream commands are enough to cancel and to redrive', async () => {
  const rights = ['+cluster|shards', '+xadd', '+xdel', '+xinfo|settings', '+xgroup|redrive']
  await client.command('ACL', 'SETUSER', 'narrow', 'on', '>pw', '~*', ...rights)
  const queue = (await cluster.connect({ username: 'narrow', password: 'pw' })).queue('narrow')
  await kill(client.queue('narrow'), 3)
  const later = await queue.add(1, { delayMs: 1e6 })
  assert.deepEqual([await queue.cancel(later), await queue.redrive()], [true, 3])
})

test('deadLetters pages past the letters of another queue in a shared stream', async () => {
  const [ours, theirs] = ['{s}ours', '{s}theirs'].map(name => client.queue(name))
  for (const { name } of [ours, theirs])
    await client.groups.configure(name, 'workers', {
      leaseMs: 30_000,
      maxDeliveries: 1,
      deadLetter: '{s}dead',
    })
  await kill(theirs, 250)
  await ours.addMany(jobsOf(3))
  ours.work(decline, QUIET)
  await eventually(async () => (await client.streams.length('{s}dead')) === 253)
  const first = await ours.deadLetters({ count: 2 })
  const rest = await ours.deadLetters({ after: first[1].id })
  assert.deepEqual(
    [first, rest].map(page => page.map(each => each.data)),
    [[0, 1], [2]],
  )
  assert.equal((await theirs.deadLetters({ count: 1_000 })).length, 250)
})

test('deadLetters finds a queue with any name, in any database', async () => {
  const queue = (await cluster.connect({ ...PATIENT, database: 3 })).queue('grüße')
  await kill(queue, 2)
  assert.deepEqual([(await queue.deadLetters()).length, await queue.redrive()], [2, 2])
})

test('deadLetters pages through partitions', async () => {
  const queue = client.queue('paged', { partitions: 3 })
  await kill(queue, 30)
  const pages = [await queue.deadLetters({ count: 7 })]
  while (pages.at(-1).length > 0 && pages.length < 10)
    pages.push(await queue.deadLetters({ count: 7, after: pages.at(-1).at(-1).id }))
  assert.deepEqual(
    pages.map(page => page.length),
    [7, 7, 7, 7, 2, 0],
  )
  assert.equal(new Set(pages.flat().map(each => each.data)).size, 30)
})
