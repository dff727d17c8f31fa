// A call stores what it was given at the time of the call, in the order of the calls, also if the client then closes.

import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { startCluster } from '../../src/testing/cluster.ts'
import { eventually } from '../support/until.ts'
import '../support/node-exits.ts'

const PATIENT = { deadlineMs: 60_000 }
const cluster = await startCluster({ nodes: 1 })
const client = await cluster.connect(PATIENT)
after(() => cluster.stop())

const numbers = length => Array.from({ length }, (_, n) => n)
const jobsOf = all => all.map(data => ({ data, order: 'ann' }))
const waiting = name => Array.fromAsync(client.queue(name).list('waiting'))
const stored = async name => (await waiting(name)).map(job => job.data)
/** An asynchronous schema that takes as many ms as `times` says, and rejects `bad`. */
const slow = (times = {}) => ({
  '~standard': {
    async validate(value) {
      if (value in times) await sleep(times[value])
      return value === 'bad' ? { issues: [{ message: 'no' }] } : { value }
    },
  },
})

for (const partitions of [undefined, 4]) {
  test(`an asynchronous schema keeps the order, with ${partitions ?? 'no'} partitions`, async () => {
    const name = `steps${partitions}`
    const queue = client.queue(name, {
      partitions,
      schema: slow({ create: 30, pay: 15, pack: 20 }),
    })
    const order = { order: 'ann' }
    await Promise.all([
      ...['create', 'pay'].map(step => queue.add(step, order)),
      assert.rejects(queue.add('bad', order), { code: 'USAGE' }),
      queue.addMany(jobsOf(['pack', 'label'])),
      client.queue(name).add('ship', order),
      queue.addMany(jobsOf(['bill', 'pack']).values()),
      queue.add('thank', order),
    ])
    assert.equal((await stored(name)).join(), 'create,pay,pack,label,ship,bill,pack,thank')
  })

  test(`a long addMany keeps its list and its place, with ${partitions ?? 'no'} partitions`, async () => {
    const queue = client.queue(`long${partitions}`, { partitions })
    const jobs = numbers(9_000).map(n => ({ data: { n }, order: 'ann' }))
    const calls = [queue.addMany(jobs), queue.add({ n: 9_000 }, { order: 'ann' })]
    for (const { data } of jobs.splice(0)) data.n = -1
    await Promise.all(calls)
    assert.deepEqual(
      (await stored(queue.name)).map(({ n }) => n),
      numbers(9_001),
    )
  })
}

test('an asynchronous iterable may add to its own queue', async () => {
  const queue = client.queue('own', { schema: slow() })
  async function* jobs() {
    yield { data: 1 }
    await queue.add(2)
    yield { data: 3 }
  }
  await queue.addMany(jobs())
  assert.deepEqual(await stored('own'), [1, 2, 3])
})

test('options and data may be reused at once, whatever waits', async () => {
  const seen = []
  const add = (job, next) => seen.push(`${job.options.id}${job.data.id}`) && next()
  const queue = (await cluster.connect({ middleware: [{ add }] })).queue('reused', {
    schema: slow(),
  })
  const [options, data] = [{}, {}]
  const again = call => id => {
    options.id = id
    data.id = id
    return call()
  }
  await Promise.all([
    ...['a', 'b', 'c'].map(again(() => queue.add(data, options))),
    ...['d', 'e'].map(again(() => queue.addMany([{ data, id: data.id }]))),
  ])
  const expected = ['aa', 'bb', 'cc', 'dd', 'ee']
  assert.deepEqual(
    (await waiting('reused')).map(job => job.id + job.data.id),
    expected,
  )
  assert.deepEqual(seen, expected)
})

test('buffers and lists of arguments may be reused at once', async () => {
  const subscription = client.subscribe({ channels: ['news'] })
  await subscription.ready
  const [buffer, args, calls] = [Buffer.alloc(1), ['RPUSH', 'words', ''], []]
  for (const text of ['1', '2', '3']) {
    buffer.write(text)
    args[2] = text
    calls.push(client.command('RPUSH', 'list', buffer), client.execute(args))
    calls.push(
      client.publish('news', buffer),
      client.groups.configure('s', buffer, { leaseMs: 1_000 * text }),
    )
    // Nobody answers, so it ends with the client.
    client.request('asked', { f: buffer }).catch(() => {})
  }
  buffer.write('x')
  await Promise.all(calls)
  const heard = []
  for await (const { text } of subscription) if (heard.push(text) === 3) break
  await eventually(async () => (await client.streams.length('asked')) === 3)
  const lease = async group =>
    `${(await client.groups.describe('s', group)).settings.leaseMs / 1_000}`
  const found = [
    await client.command('LRANGE', 'list', 0, -1),
    await client.command('LRANGE', 'words', 0, -1),
    heard,
    (await client.streams.range('asked')).map(entry => entry.get('f')),
    await Promise.all(['1', '2', '3'].map(lease)),
  ]
  assert.deepEqual(found, Array(5).fill(['1', '2', '3']))
})

test('a call that copies its arguments refuses an array of wider numbers', async () => {
  const wide = new Uint16Array([1_000])
  await assert.rejects(client.request('wide', { wide }, { timeoutMs: 5_000 }), { code: 'USAGE' })
  await assert.rejects(client.groups.redrive(wide, 'g'), { code: 'USAGE' })
})

for (const [name, bad] of Object.entries({ schema: { data: 'bad' }, option: { data: 1, id: '' } }))
  test(`addMany stores all jobs before one with an invalid ${name}, and none after it`, async () => {
    const jobs = numbers(1_000).map(data => (data === 700 ? bad : { data }))
    const error = await client
      .queue(name, { schema: slow() })
      .addMany(jobs)
      .catch(each => each)
    assert.deepEqual([error.position, error.outcomes.length, error.cause.code], [700, 700, 'USAGE'])
    assert.deepEqual(await stored(name), numbers(700))
  })

test('a schema that never answers holds up later jobs only until its deadline', async () => {
  const validate = value => (value === 1 ? new Promise(() => {}) : { value })
  const queue = client.queue('hung', { schema: { '~standard': { validate } } })
  await Promise.all([
    assert.rejects(queue.add(1, { deadlineMs: 20 }), { code: 'DEADLINE' }),
    queue.add(2),
  ])
  assert.deepEqual(await stored('hung'), [2])
})

test('close stores what has begun, even before the client has connected', async t => {
  const warned = t.mock.method(process, 'emitWarning', () => {})
  await client.queue('c-parted', { partitions: 2 }).configure({})
  const closing = await cluster.connect({ ...PATIENT, lazy: true })
  const ended = [closing.queue('c').wait('x'), closing.lists.waitPop('none', 60_000)].map(each =>
    assert.rejects(each, error => ['CLOSED', 'INDOUBT'].includes(error.code)),
  )
  for (const n of numbers(1_000)) {
    void closing.queue('c').add(n)
    void closing.streams.append('c-stream', { n })
  }
  void closing.streams.append('c-stream', { n: 0 }, { marked: false })
  void closing.queue('c-slow', { schema: slow({ 0: 50 }) }).add(0)
  void closing.queue('c-parted').addMany(jobsOf(numbers(5_000)))
  await closing.close({ flushMs: 60_000 })
  await Promise.all(ended)
  const count = async name => (await client.queue(name).describe()).counts.waiting
  assert.deepEqual(await Promise.all(['c', 'c-slow', 'c-parted'].map(count)), [1_000, 1, 5_000])
  assert.deepEqual([await client.streams.length('c-stream'), warned.mock.callCount()], [1_001, 0])
})

test('a handler can add jobs while close waits for it', async () => {
  const closing = await cluster.connect(PATIENT)
  await client.queue('first').add(1)
  await new Promise(resolve =>
    closing.queue('first').work(async () => {
      resolve(closing.close())
      await closing.queue('second').add(1)
      void closing.queue('second').add(2)
    }),
  )
  assert.deepEqual(await stored('second'), [1, 2])
})

test('a schedule of a partitioned queue replaces its namesake, and the later call wins', async () => {
  await client.queue('nights', { partitions: 8 }).configure({})
  const queue = (await cluster.connect(PATIENT)).queue('nights')
  const every = { name: 'nightly', rule: 3_600_000 }
  const ids = await Promise.all([
    queue.add('first', { every }),
    queue.addMany(['a', 'b', 'c'].map(order => ({ data: order, order, every }))),
    queue.add('last', { every, order: 'd', timeoutMs: 5, skipIfWaiting: true }),
  ])
  assert.deepEqual(
    (await queue.schedules()).map(each => each.data),
    ['last'],
  )
  await assert.rejects(queue.add(1, { every: { name: 'n', rule: 'never' } }), { code: 'ERR' })
  assert.deepEqual([await queue.cancel(ids[2]), await queue.schedules()], [true, []])
})

test('close warns of an option that it does not know', async () => {
  const warnings = []
  const note = ({ code, message }) => code === 'SLOTCAST_UNKNOWN_OPTION' && warnings.push(message)
  process.on('warning', note)
  await (await cluster.connect()).close({ timeoutMs: 1 })
  await new Promise(resolve => setImmediate(resolve))
  process.off('warning', note)
  assert.deepEqual(warnings, ['close has no option timeoutMs. It has flushMs'])
})
