// JobService on three nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JobCommands } from '../../src/broker/jobs/commands.ts'
import { IS_FULL, variants } from '../support/full.ts'
import { done, RELEASED } from './job-callers.ts'
import { jobOf, numbered, Site } from './job-site.ts'
import { cut, kill, pause, replicaOn } from './pop-faults.ts'

test('a job shows its progress and running time, and a wait ends with its result', () => {
  const site = new Site('result')
  const [first, again, bad] = site.put([{ id: 'a', keepResult: true }, { id: 'a' }, { data: '' }])
  assert.deepEqual(again, { entry: first.entry, duplicate: true, replaced: false })
  assert.match(bad.text, /must be JSON/)
  assert.equal(site.call('wait', { id: 'a', timeoutMs: 50 }).state, 'waiting')
  const waited = site.begin('wait', { id: 'a' })
  const worker = site.worker({ settings: { leaseMs: 400 } })
  const job = site.nth(worker, 1)
  const { startedAt } = site.on('get', 'a')
  worker.send({ progress: [{ token: job.token, value: Buffer.from('40') }] })
  site.pass(5_000)
  const running = {
    state: 'running',
    worker: 'w1',
    deliveries: 1,
    startedAt,
    progress: Buffer.from('40'),
  }
  assert.partialDeepStrictEqual(site.on('get', 'a'), running)
  worker.finish(job, done('"ok"'))
  assert.partialDeepStrictEqual(waited(), {
    ...running,
    state: 'done',
    result: Buffer.from('"ok"'),
  })
})

test('a node that has not heard of the upgrade sends results, and only for jobs that keep one', t => {
  const site = new Site('stale level')
  site.put([{ id: 'a', keepResult: true }, { id: 'b', keepResult: true }, { id: 'c' }])
  t.mock.getter(JobCommands.prototype, 'isUpgraded', () => false)
  const run = t.mock.method(JobCommands.prototype, 'run')
  const worker = site.worker()
  const results = ['a', 'b', 'c'].map((id, i) => {
    const job = site.nth(worker, i + 1)
    if (id !== 'a') worker.reopen()
    worker.finish(job, done('7'))
    return String(site.call('wait', { id }).result)
  })
  assert.deepEqual(results, ['7', '7', ''])
  const acks = run.mock.calls.map(call => call.arguments[0]).filter(([name]) => name === 'XACK')
  assert.deepEqual(
    acks.map(words => words.includes('RESULTS')),
    [true, true, false],
  )
})

test('a batch or a result over its limit loses no job', () => {
  const site = new Site('limits')
  assert.match(site.put(numbered(513)).text, /at most 512 jobs/)
  site.put([{ id: 'a', keepResult: true }])
  const worker = site.worker()
  worker.finish(site.nth(worker, 1), done('1'.repeat(2 ** 20 + 1)))
  const { state, error } = site.call('wait', { id: 'a' })
  assert.deepEqual([state, error], ['done', 'it has 1048577 bytes, and the limit is 1048576'])
  assert.match(worker.warnings[0], /result is dropped/)
  assert.equal(worker.jobs.length, 1)
})

test('a time limit counts across calls, and a handler that ignores it keeps its place', () => {
  const site = new Site('timeout')
  site.call('configure', { settings: { timeoutMs: 3_000, maxDeliveries: 1 } })
  site.put([{ id: 'a' }, { id: 'b' }])
  const worker = site.worker()
  const job = site.nth(worker, 1)
  site.pass(1_500)
  worker.reopen()
  site.pass(1_400)
  assert.equal(job.cancelled, undefined)
  site.pass(300)
  assert.deepEqual([job.cancelled, worker.jobs.length], ['timeout', 1])
  const [overrun] = site.cluster.front(site.at).broker.jobs.overruns()
  assert.partialDeepStrictEqual(overrun, { queue: 'q', worker: 'w1', reason: 'timeout' })
  worker.finish(job, done())
  assert.equal(site.nth(worker, 2).id, 'b')
  assert.partialDeepStrictEqual(site.on('get', 'a'), { state: 'dead', error: 'timeout' })
})

test('a removed job is cancelled and keeps its order until its handler ends, but a trimmed one runs on', () => {
  const site = new Site('remove')
  site.put([
    { id: 'a', order: 'k' },
    { id: 'b', order: 'k' },
  ])
  const worker = site.worker({ concurrency: 2 })
  const job = site.nth(worker, 1)
  const waits = ['a', 'b'].map(id => site.begin('wait', { id }))
  assert.deepEqual([site.on('remove', 'a'), waits[0]()], [true, null])
  site.pass(5_000)
  assert.deepEqual([job.cancelled, worker.jobs.length], ['removed', 1])
  worker.finish(job, RELEASED)
  const next = site.nth(worker, 2)
  site.redis('XTRIM q MAXLEN 0')
  site.pass(5_000)
  assert.deepEqual([waits[1](), next.cancelled], [null, undefined])
})

test('only heartbeats renew a lease, and a late failure does not end the next attempt', () => {
  const site = new Site('heartbeats')
  const open = { settings: { leaseMs: 400, backoffMs: [0, 0] }, concurrency: 2 }
  const worker = site.worker(open)
  worker.answersPings = false
  site.put([{ id: 'a' }])
  assert.deepEqual([site.nth(worker, 2).delivery, worker.jobs[0].cancelled], [2, 'lost'])
  worker.answersPings = true
  worker.die()
  worker.finish(worker.jobs[0], { kind: 'rejected', reason: 'late' })
  worker.reopen()
  site.pass(2_000)
  assert.partialDeepStrictEqual(site.on('get', 'a'), { state: 'running', deliveries: 2 })
})

test('earlier queues come first, and idle workers write nothing', () => {
  const site = new Site('priorities')
  site.put(numbered(3))
  site.put(numbered(2), { queue: 'urgent' })
  const worker = site.worker({ queues: ['urgent', 'q'] })
  for (let i = 1; i <= 6; i += 1) {
    const job = site.nth(worker, i)
    if (i === 3) site.put([{}], { queue: 'urgent' })
    site.pass(50)
    worker.finish(job, done())
  }
  assert.equal(worker.jobs.map(({ queue }) => queue[0]).join(''), 'uuquqq')
  site.pass(2_000)
  const { applied } = replicaOn(site, site.at)
  site.pass(10_000)
  assert.equal(replicaOn(site, site.at).applied, applied)
})

test('stored settings outlast the defaults of a worker, and deleting kept jobs is told', () => {
  const site = new Site('settings')
  site.put(numbered(1))
  const first = site.worker({ settings: { keepFinished: -1, leaseMs: 500 } })
  first.finish(site.nth(first, 1), done())
  site.call('configure', { settings: { maxDeliveries: 20 } })
  assert.partialDeepStrictEqual(site.call('describe').settings, { leaseMs: 500, keepFinished: -1 })
  first.send({ drain: true })
  site.until('it has ended', () => first.endings.length > 0)
  const { warnings } = site.worker({ settings: { keepFinished: 0 } })
  assert.match(warnings[0], /finished jobs are being deleted/)
  site.call('configure', { settings: { keepFinished: 7 } })
  assert.match(
    site.call('configure', { settings: { maxDeliveries: 1, keepFinished: -2 } }).text,
    /kept jobs/,
  )
  site.worker()
  assert.partialDeepStrictEqual(site.call('describe').settings, {
    leaseMs: 30_000,
    maxDeliveries: 20,
    keepFinished: 7,
  })
  site.worker({ settings: { maxDeliveries: 2 } })
  assert.equal(site.call('describe').settings.maxDeliveries, 2)
})

test('a worker needs only the released rights, and nobody reaches another queue', () => {
  const site = new Site('rights')
  site.put([{ id: 'a', keepResult: true }])
  site.redis(
    'ACL SETUSER default resetkeys ~q ~r -@all +acl +xgroup|create +xgroup|cfgset +xcfgset +xreadgroup +xack +xnack +xclaim',
  )
  site.pass(500)
  const worker = site.worker({ queues: ['r', 'q'], settings: { leaseMs: 200 } })
  worker.finish(site.nth(worker, 1), RELEASED)
  site.pass(1_000)
  worker.finish(site.nth(worker, 2), done('7'))
  site.pass(100)
  site.redis('ACL SETUSER default +xjob +xadd')
  site.pass(500)
  assert.partialDeepStrictEqual(site.on('get', 'a'), { result: Buffer.from('7'), deliveries: 1 })
  const request = { queue: 'other', by: 'id', name: 'a', id: 'a', listed: 'dead', settings: {} }
  for (const method of ['get', 'wait', 'list', 'retry', 'remove', 'configure', 'describe'])
    assert.match(site.call(method, request).text, /^NOPERM/, method)
  assert.match(site.put([{}], request)[0].text, /^NOPERM/)
  assert.match(site.worker({ queues: ['other'] }).endings[0], /^NOPERM/)
})

test('a worker outlives its queue, and a drain leaves no job leased at whichever moment it comes', () => {
  const site = new Site('drain')
  for (let events = 0; events < 120; events += 6) {
    const worker = site.worker()
    site.redis('DEL q')
    site.pass(500)
    worker.onJob = job => worker.finish(job, RELEASED)
    const added = site.begin('add', { jobs: [jobOf({})] })
    for (let i = 0; i < events; i += 1) site.scheduler.step()
    worker.send({ drain: true })
    site.until('it has ended', () => worker.endings.length > 0)
    const job = site.call('get', { by: 'entry', name: added()[0].entry })
    assert.deepEqual([worker.endings, job.state, job.deliveries], [['OK'], 'waiting', 0])
    assert.equal(site.redis('XTRIM q MAXLEN 0 DELREF'), 1)
  }
})

for (const [name, fault] of variants(Object.entries({ kill, pause, cut })))
  test(`a batch is added once and in order, and each job runs once, when the leader fails: ${name}`, () => {
    const site = new Site(name, { noSlots: name === 'kill' ? 'refuse' : undefined })
    const database = name === 'kill' ? 3 : 0
    for (let events = 1; events < 130; events += IS_FULL ? 4 : 32) {
      // Or the callers' node could become the leader that fails.
      if (name !== 'kill') site.until('the leader is home', () => replicaOn(site, 1).isLeader)
      site.at = site.followers()[0]
      const worker = site.worker({ concurrency: 2, database })
      worker.onJob = job => worker.finish(job, done())
      const producer = { id: 'p', epoch: 1, sequence: events * 10 }
      const added = site.begin('add', { jobs: numbered(5).map(jobOf), producer, database })
      for (let i = 0; i < events; i += 1) site.scheduler.step()
      const end = fault(site, site.leader())
      const entries = added().map(({ entry, text }) => entry ?? text)
      assert.doesNotMatch(entries.join(), /[A-Z]/)
      site.nth(worker, 5)
      end()
      site.pass(4_000)
      const runs = worker.jobs.map(({ entry, data, delivery }) => [entry, Number(data), delivery])
      assert.deepEqual(
        runs,
        entries.map((entry, i) => [entry, i, 1]),
      )
      assert.equal(worker.unconfirmed.size, 0)
      worker.die()
    }
  })

test('a node that is cut off sends its worker away before the lease ends', () => {
  const site = new Site('cut off')
  site.put([{ id: 'a' }])
  const worker = site.worker()
  const job = site.nth(worker, 1)
  cut(site, site.at)
  site.at = site.leader()
  site.pass(40_000)
  assert.match(worker.endings[0], /Try another node/)
  assert.deepEqual([job.cancelled, site.on('get', 'a').deliveries], [undefined, 1])
})

test('a node that is cut off soon lets its callers go to another', () => {
  for (const node of [1, 2, 3]) {
    const site = new Site('cut off')
    site.put([{ id: 'a' }])
    site.at = node
    cut(site, node)
    const since = site.scheduler.now
    const calls = [
      site.begin('locate', { queue: 'new', partitions: 4 }),
      site.begin('add', { jobs: [jobOf({ id: 'b' })] }),
    ]
    for (const outcome of calls) assert.match(JSON.stringify(outcome()), /CLUSTERDOWN|INDOUBT/)
    const ms = (site.scheduler.now - since) / 1_000
    assert.ok(ms < 6_500, `${ms} ms at n${node}`)
  }
})
