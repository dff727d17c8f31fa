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

test('jobs with an id or a time limit come singly, as do those of a worker that has not asked', () => {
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
    const { site, worker, counts } = withSeries(`faults ${seed}`, {}, numbered(JOBS))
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
