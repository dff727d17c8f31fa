// Jobs that reach a worker as a series behave as single ones do, whatever happens to them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done, RELEASED } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'
import { Prng } from './prng.ts'
import { RedisClient } from './redis-client.ts'

function withSeries(name: string, open = {}, jobs = numbered(20)) {
  const site = new Site(name)
  site.at = site.leader()
  site.put(jobs, { isBatch: true })
  const worker = site.worker({ concurrency: 50, takesSeries: true, ...open })
  site.nth(worker, Math.min(jobs.length, 50))
  const counts = () => {
    site.until('all are confirmed', () => worker.unconfirmed.size === 0)
    const { done, running, dead } = site.call('describe').counts
    return { done, running, dead }
  }
  return { site, worker, counts }
}

const isInSeries = job => job.pattern !== undefined

test('a series is delivered and confirmed in one piece', () => {
  const { worker, counts } = withSeries('whole')
  const confirmed = []
  worker.onFrame = frame => confirmed.push(frame.confirmedSeries.map(({ count }) => count))
  assert.deepEqual(
    worker.jobs.map(({ data }) => ({ data: `${data}` })),
    numbered(20),
  )
  worker.finishAll(worker.jobs)
  assert.deepEqual([counts(), confirmed.flat()], [{ done: 20, running: 0, dead: 0 }, [20]])
})

test('jobs with an id or a time limit come singly to a worker that has not asked for them', () => {
  for (const [open, optionsOf] of [
    [{ takesSeries: false }, () => ({})],
    [{ settings: { timeoutMs: 9_000 } }, () => ({})],
    [{}, () => ({ timeoutMs: 9_000 })],
    [{}, i => ({ id: `j${i}` })],
  ]) {
    const jobs = numbered(20).map((job, i) => ({ ...job, ...optionsOf(i) }))
    assert.equal(withSeries('single', open, jobs).worker.jobs.some(isInSeries), false)
  }
})

const FULL = { takesFullSeries: true, reportsStarts: true }
const withIds = (count, options = {}) =>
  numbered(count).map((job, i) => ({ ...job, id: `é${i}`, ...options }))

test('jobs with ids and time limits come in series, and each gets its record', () => {
  for (const [settings, options, limit] of [
    [{}, {}, 0],
    [{ timeoutMs: 9_000 }, {}, 9_000],
    [{ timeoutMs: 9_000 }, { timeoutMs: 7_000 }, 7_000],
  ]) {
    const { site, worker, counts } = withSeries('ids', { ...FULL, settings }, withIds(20, options))
    assert.deepEqual(
      worker.jobs.map(job => [isInSeries(job), job.id, job.timeoutMs]),
      withIds(20).map(({ id }) => [true, id, limit]),
    )
    worker.send({ progress: [{ token: worker.jobs[3].token, value: Buffer.from('50') }] })
    site.pass(100)
    assert.equal(`${site.on('get', 'é3').progress}`, '50')
    site.on('remove', 'é5')
    site.until('the removal is noticed', () => worker.jobs[5].cancelled === 'removed')
    worker.finishAll(worker.jobs)
    assert.deepEqual(counts(), { done: 19, running: 0, dead: 0 })
    assert.deepEqual(
      ['é0', 'é3', 'é19'].map(id => site.on('get', id).state),
      ['done', 'done', 'done'],
    )
  }
})

test('jobs come singly if one of them needs more than a series can say', () => {
  for (const [fieldsOf, inSeries] of [
    [i => `id j${i} timeout-ms 9000 traceparent t${i}`, true],
    [i => `id j${i} timeout-ms ${i === 7 ? 9001 : 9000}`, false],
    [i => `id j${i} timeout-ms ${i === 7 ? 900 : 9000}`, false],
    [i => `id j${i}${i === 7 ? '\xff' : ''}`, false],
    [i => `id j${i} id k${i}`, false],
    [i => `id j${i} keep-result 1`, false],
    [i => `id j${i} order o${i}`, false],
  ]) {
    const site = new Site('odd fields')
    site.at = site.leader()
    for (let i = 0; i < 8; i += 1) {
      const words = `XADD q 5-${i} data 1 ${fieldsOf(i)}`.split(' ')
      site.redis(words.map(word => Buffer.from(word, 'latin1')))
    }
    const worker = site.worker({ concurrency: 50, takesSeries: true, ...FULL })
    site.nth(worker, 8)
    assert.deepEqual(worker.jobs.map(isInSeries), Array(8).fill(inSeries), fieldsOf(7))
  }
})

test('time limits end in a series when they do for single jobs', () => {
  const cancellationsOf = (open, takesSeries) => {
    const settings = { timeoutMs: 300, maxDeliveries: 1 }
    const all = { ...FULL, ...open, settings, takesSeries }
    const { site, worker, counts } = withSeries('limits', all, withIds(8))
    assert.equal(worker.jobs.every(isInSeries), takesSeries)
    const { jobs } = worker
    const steps = [
      () => [0, 1, 2].map(i => worker.start(jobs[i])),
      // The later start has the earlier end, and another job has run too long by the time that it is reported.
      () => [
        worker.start(jobs[1]),
        worker.start(jobs[3], 250),
        worker.start(jobs[4], 301),
        worker.finish(jobs[4], done()),
      ],
      () => [worker.finish(jobs[0], done()), worker.start(jobs[5])],
      () => worker.finish(jobs[6], done()),
    ]
    const seen = Array.from({ length: 9 }, (_, i) => {
      steps[i]?.()
      site.pass(i === 1 ? 90 : 80)
      return jobs.map(({ cancelled }) => (cancelled === 'timeout' ? 'T' : '.')).join('')
    })
    worker.finishAll([...worker.running.values()])
    return [seen, counts()]
  }
  for (const open of [{}, { reportsStarts: false }]) {
    const single = cancellationsOf(open, false)
    assert.deepEqual(cancellationsOf(open, true), single)
    assert.deepEqual(single.at(-1), { done: 3, running: 0, dead: 5 })
  }
})

test('a job that starts and ends in time stays in its series, beside one that leaves', () => {
  const { site, worker, counts } = withSeries('stays', FULL, withIds(20, { timeoutMs: 300 }))
  const confirmed = []
  worker.onFrame = frame => confirmed.push(...frame.confirmedSeries.map(({ count }) => count))
  for (const job of worker.jobs) worker.start(job)
  worker.send({ progress: [{ token: worker.jobs[7].token, value: Buffer.from('1') }] })
  site.pass(100)
  worker.finishAll(worker.jobs)
  site.pass(500)
  assert.deepEqual([counts().done, confirmed], [20, [7, 12]])
})

test('a later call keeps the time limit of a job from a series', () => {
  for (const reportsStarts of [true, false]) {
    const jobs = withIds(8, { timeoutMs: 1_500 })
    const { site, worker } = withSeries('adopted', { ...FULL, reportsStarts }, jobs)
    worker.reopen()
    worker.start(worker.jobs[2], 100)
    site.pass(1_300)
    assert.equal(worker.jobs[2].cancelled, undefined)
    site.pass(300)
    assert.deepEqual(
      worker.jobs.slice(1, 3).map(job => [isInSeries(job), job.cancelled]),
      [
        [true, reportsStarts ? undefined : 'timeout'],
        [true, 'timeout'],
      ],
    )
  }
})

test('series come through a node that does not lead the stream, and for any mix of names', () => {
  const fieldsOf = i => (i < 6 ? `a ${i}` : i < 12 ? `b ${i}` : i < 15 ? `c ${i}` : `order ${i}`)
  const idOf = i => (i < 5 ? `5-${i}` : `6-${i}`)
  for (const nodeOf of [site => site.followers()[0], site => site.leader()]) {
    const site = new Site('resliced')
    site.at = nodeOf(site)
    for (let i = 0; i < 20; i += 1)
      site.redis(`XADD q ${idOf(i)} data ${i} id j${i} ${fieldsOf(i)}`)
    const settings = { backoffMs: [1, 1] }
    const worker = site.worker({ concurrency: 50, takesSeries: true, settings, ...FULL })
    site.nth(worker, 20)
    assert.deepEqual(
      worker.jobs.map(job => {
        const [{ name, value }] = job.fields
        return [isInSeries(job), job.entry, job.id, `${job.data}`, `${name} ${value}`]
      }),
      numbered(20).map(({ data }, i) => [i < 12 && i !== 5, idOf(i), `j${i}`, data, fieldsOf(i)]),
    )
    worker.send({ drain: true })
    worker.finishAll(worker.jobs.slice(6, 12), { kind: 'failed', reason: 'no' })
    worker.finishAll([...worker.running.values()])
    site.pass(500)
    const next = site.worker({ concurrency: 50, takesSeries: true, settings, ...FULL })
    site.nth(next, 6)
    assert.deepEqual(
      next.jobs.map(({ delivery }) => delivery),
      Array(6).fill(2),
    )
    next.finishAll(next.jobs)
    site.until('all are confirmed', () => next.unconfirmed.size === 0)
    assert.equal(site.call('describe').counts.done, 20)
  }
})

test('a job fails alone, and the others keep their leases', () => {
  const { site, worker, counts } = withSeries('mixed', { settings: { leaseMs: 400 } })
  worker.finish(worker.jobs[7], { kind: 'rejected', reason: 'no' })
  worker.finishAll(worker.jobs.slice(0, 5))
  site.pass(12_000)
  assert.deepEqual([counts(), worker.jobs.length], [{ done: 5, running: 14, dead: 1 }, 20])
  worker.finishAll([...worker.running.values()])
  assert.deepEqual(counts(), { done: 19, running: 0, dead: 1 })
})

test('full nodes let a worker finish a backlog in series', () => {
  const { site, worker, counts } = withSeries('full', {}, numbered(200))
  for (const node of site.cluster.nodes) new RedisClient(site, node).ask('CONFIG SET maxmemory 1')
  site.pass(500)
  assert.match(JSON.stringify(site.put(numbered(1))), /OOM/)
  while (counts().done < 200) {
    site.until('a job runs', () => worker.running.size > 0)
    worker.finishAll([...worker.running.values()])
  }
  assert.deepEqual(
    worker.jobs.map(({ data }) => ({ data: `${data}` })),
    numbered(200),
  )
  assert.ok(worker.jobs.slice(50).some(isInSeries))
  assert.deepEqual(counts(), { done: 200, running: 0, dead: 0 })
})

test('a series shares its XACK with a job that has a result', () => {
  const jobs = [...numbered(20), { id: 'r', keepResult: true }]
  const { site, worker, counts } = withSeries('results', {}, jobs)
  worker.finishAll(worker.jobs, done('7'))
  assert.deepEqual([counts().done, `${site.on('get', 'r').result}`], [21, '7'])
})

test('a job that comes again cancels its attempt in a series', () => {
  const { site, worker } = withSeries('again')
  worker.answersPings = false
  site.redis('XGROUP SETID q workers 0')
  site.nth(worker, 40)
  assert.deepEqual(
    worker.jobs.map(({ cancelled }) => cancelled),
    [...Array(20).fill('lost'), ...Array(20).fill(undefined)],
  )
})

test('IDs at the limits of a series are delivered, cancelled and acknowledged', () => {
  for (const [ms, seq] of [
    [2n ** 53n - 1n, 0],
    [2n ** 53n, 0],
    [5, 2 ** 30 - 5],
  ]) {
    const site = new Site('large IDs')
    site.at = site.leader()
    for (let i = 0; i < 8; i += 1) site.redis(`XADD q ${ms}-${seq + i} data 1`)
    const worker = site.worker({ concurrency: 50, takesSeries: true })
    worker.answersPings = false
    site.nth(worker, 8)
    worker.finishAll(worker.jobs.slice(0, 2))
    site.until('both are confirmed', () => worker.unconfirmed.size === 0)
    site.redis('XGROUP SETID q workers 0')
    site.nth(worker, 14)
    assert.equal(worker.jobs.filter(job => job.cancelled).length, 6)
    worker.finishAll(worker.jobs.slice(8))
    site.until('all are confirmed', () => worker.unconfirmed.size === 0)
    assert.equal(site.call('describe').counts.done, 8)
  }
})

test('a worker that drains does not get the jobs of its series again', () => {
  const { site, worker, counts } = withSeries('drain')
  worker.answersPings = false
  worker.send({ drain: true })
  site.pass(300)
  assert.deepEqual([worker.endings, counts().running], [[], 20])
  assert.equal(
    worker.jobs.some(job => job.cancelled),
    false,
  )
  worker.finishAll(worker.jobs)
  site.until('the call ends', () => worker.endings.length > 0)
  assert.deepEqual([worker.endings, counts().done], [['OK'], 20])
})

test('tokens that the worker does not hold end its call, and finish no other job', () => {
  for (const wrong of [
    { count: 0 },
    { first: 2 ** 32 - 1, count: 2 ** 32 - 1 },
    { pattern: '*' },
  ]) {
    const { site, worker, counts } = withSeries('wrong')
    const [{ pattern, number: first }] = worker.jobs
    worker.send({ done: [{ pattern, first, count: 20, ...wrong }] })
    site.until('the call ends', () => worker.endings.length > 0)
    assert.match(worker.endings[0], /^ERR an outcome needs the token/)
    assert.equal(counts().done, 0)
  }
})

test('each job is done once through releases, broken calls and a failover', () => {
  const JOBS = 500
  for (const seed of [1, 2, 3, 4]) {
    const prng = new Prng(`series ${seed}`)
    const jobs = seed % 2 === 0 ? withIds(JOBS, { timeoutMs: 60_000 }) : numbered(JOBS)
    const { site, worker, counts } = withSeries(`faults ${seed}`, FULL, jobs)
    const finished = []
    for (let step = 0; finished.length < JOBS; step += 1) {
      site.until('a job runs', () => worker.running.size > 0)
      const some = [...worker.running.values()].filter(() => prng.chance(0.9))
      if (some.length > 0 && prng.chance(0.3)) worker.finish(some.pop(), RELEASED)
      worker.finishAll(some)
      for (const { data } of some) finished.push(Number(data))
      site.pass(prng.below(4))
      if (step === 2 + seed) {
        const former = site.at
        site.at = site.followers()[0]
        site.cluster.crash(former, 'power')
      } else if (prng.chance(0.2)) worker.reopen()
    }
    assert.ok(worker.jobs.filter(isInSeries).length >= 50)
    assert.deepEqual(
      finished.sort((a, b) => a - b),
      [...Array(JOBS).keys()],
    )
    assert.deepEqual(counts(), { done: JOBS, running: 0, dead: 0 })
  }
})
