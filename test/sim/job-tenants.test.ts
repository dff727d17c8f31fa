// Tenants in JobService: adds, lookups, settings and workers, with and without partitions.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { crc32 } from 'node:zlib'
import { LINED_MAX } from '../../src/machine/stream/tenants/lining.ts'
import { windowLimits } from '../../src/machine/stream/tenants/window.ts'
import { done } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'
import { kill } from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'

const ODD = 'é:{a}"\n<b>@1'
const HOUR = 3_600_000
const producer = { id: 'p', epoch: 1, sequence: 1 }
const LIMITS = { ...windowLimits }
afterEach(() => Object.assign(windowLimits, LIMITS))

class Tenanted extends Site {
  constructor(name, partitions, settings = {}, window = 4) {
    Object.assign(windowLimits, { jobs: window, stalledJobs: window })
    super(name, partitions ? { shards: 3 } : {})
    this.pass(3_000)
    assert.equal(this.call('configure', { partitions, settings }), null)
    this.keys = partitions ? this.call('locate') : ['q']
  }

  onKey(key, line) {
    return new RedisClient(this, this.leader(key)).ask(line.replace('KEY', key))
  }

  limit(tenant, settings) {
    assert.equal(this.call('configureTenant', { tenant, settings }), null)
  }

  flood(tenant, count) {
    for (let left = count; left > 0; left -= 500)
      this.put(Array(Math.min(left, 500)).fill({ tenant }), { isBatch: true })
  }

  /** A worker whose jobs take `msOf(job)`. */
  timed(concurrency, msOf) {
    const worker = this.worker({ concurrency })
    worker.onJob = job =>
      this.scheduler.after(msOf(job) * 1_000, 0, 'job', () => worker.finish(job, done('7')))
    for (const job of worker.running.values()) worker.onJob(job)
    return worker
  }
}

const jobsOf = (tenant, count, more = _i => ({})) =>
  numbered(count).map((job, i) => ({ ...job, tenant, ...more(i) }))
/** A name whose jobs go to partition `index` of 4. */
const nameIn = index => [...'abcdefghijklmnop'].find(name => crc32(name) % 4 === index)

for (const partitions of [undefined, 4]) {
  const form = `with ${partitions ?? 'no'} partitions`

  test(`a job in a backlog is found by its id and its tenant, ${form}`, () => {
    const site = new Tenanted('ids', partitions)
    const jobs = jobsOf(ODD, 12, i => ({ id: `j${i}`, order: `o${i}`, keepResult: true }))
    const added = site.put(jobs)
    const ending = partitions ? `@${crc32(ODD) % partitions}` : ''
    assert.ok(added.every(({ entry }) => entry.endsWith(ending)))
    assert.ok(added[9].entry.startsWith(`tenant:${ODD}:`))
    const on = (method, name, tenant = ODD) => site.call(method, { by: 'id', name, tenant })
    site.pass(5_000)
    const job = on('get', 'j9')
    assert.partialDeepStrictEqual(job, { tenant: ODD, state: 'waiting', entry: added[9].entry })
    assert.deepEqual([on('get', 'j9', ''), on('get', 'j9', 'other')], [null, null])
    const again = site.put([
      { ...jobs[9], order: 'x' },
      { ...jobs[9], tenant: 'other' },
      { id: 'j9' },
    ])
    assert.deepEqual(
      again.map(({ duplicate }) => duplicate),
      [true, false, false],
    )
    assert.deepEqual([on('remove', 'j10'), on('get', 'j10')], [true, null])
    assert.equal(site.call('describe').counts.waiting, 13)
    const waits = ['j9', added[11].entry].map(id => site.begin('wait', { id, tenant: ODD }))
    site.pass(100)
    const worker = site.timed(1, () => 1)
    const [byId, byEntry] = waits.map(end => end())
    assert.partialDeepStrictEqual(byId, { id: 'j9', tenant: ODD, addedAt: job.addedAt })
    assert.deepEqual([String(byId.result), byEntry.id, byEntry.state], ['7', 'j11', 'done'])
    const got = worker.jobs.find(({ id, tenant }) => id === 'j9' && tenant === ODD)
    assert.deepEqual(got.fields.map(Object.values).map(String), ['order,o9'])
  })

  test(`a job without an id is found by its entry, but not by another tenant, ${form}`, () => {
    const site = new Tenanted('entries', partitions)
    const every = { name: 'daily', rule: `${HOUR}` }
    const [first, ...rest] = site.put([
      ...jobsOf(ODD, 7),
      ...jobsOf(ODD, 2, i => ({ id: `d${i}`, delayMs: HOUR })),
      { tenant: ODD, every },
    ])
    const names = [
      { by: 'schedule', name: 'daily' },
      ...[first, rest[4], rest[7]].map(({ entry }) => ({ by: 'id', name: entry })),
    ]
    const outcomes = tenant => names.map(name => site.call('remove', { ...name, tenant }))
    assert.deepEqual(outcomes('other'), [false, false, false, false])
    for (const name of names) {
      assert.equal(site.call('get', { ...name, tenant: 'other' }), null)
      assert.equal(site.call('get', name).tenant, ODD)
    }
    assert.deepEqual(outcomes(ODD), [true, true, true, true])
    const cancel = tenant => site.call('cancel', { by: 'id', name: 'd0', tenant })
    assert.deepEqual([cancel(''), cancel(ODD)], [false, true])
    const worker = site.worker({ concurrency: 5 })
    site.nth(worker, 5)
    assert.partialDeepStrictEqual(site.on('get', rest[5].entry), { state: 'running', tenant: ODD })
    assert.equal(site.call('describe').counts.delayed, 0)
  })

  test(`a repeated batch of many tenants gets its first outcomes, ${form}`, () => {
    const site = new Tenanted('batch', partitions, {}, 1)
    const jobs = numbered(512).map((job, i) => ({
      ...job,
      tenant: i % 50 === 0 ? '' : `${'é'.repeat(31)}${i % 97}`,
      ...(i >= 400 && { id: job.data }),
    }))
    jobs[7].tenant = 'x'.repeat(65)
    const add = () => site.put(jobs, { producer, isBatch: true })
    const outcomes = add()
    kill(site, site.leader(site.keys[0]))
    site.at = site.cluster.nodes.find(node => site.cluster.front(node))
    assert.deepEqual(add(), outcomes)
    assert.match(outcomes[7].text, /name of a tenant .* at most 64 bytes/)
    assert.equal(site.call('describe').counts.waiting, 511)
    for (const i of [0, 1, 200, 399, 400, 511]) {
      const { data, tenant } = site.call('get', { by: 'entry', name: outcomes[i].entry })
      assert.deepEqual([String(data), tenant], [jobs[i].data, jobs[i].tenant])
    }
  })

  test(`a seek to the future skips the backlogs, and a deletion takes them, ${form}`, () => {
    const site = new Tenanted('seek', partitions)
    for (const tenant of [ODD, 'b']) site.flood(tenant, 20)
    assert.equal(site.call('seek', { group: 'workers', time: 2 ** 45 }), null)
    site.put([{ tenant: ODD, data: '"new"' }])
    const worker = site.timed(5, () => 1)
    site.pass(2_000)
    assert.deepEqual(
      worker.jobs.map(({ data }) => String(data)),
      ['"new"'],
    )
    worker.die()
    site.put(jobsOf(ODD, 20, i => ({ id: `${i}` })))
    assert.equal(site.call('delete'), true)
    assert.equal(
      site.leaders.reduce((sum, { machine }) => sum + machine.keyspace.size, 0),
      0,
    )
  })

  test(`a group that a seek to the future creates skips the backlogs, ${form}`, () => {
    const site = new Tenanted('seek of a new group', partitions)
    site.flood('a', 20)
    assert.equal(site.call('seek', { group: 'audit', time: 2 ** 45 }), null)
    site.put([{ tenant: 'a', data: '"new"' }])
    site.timed(5, () => 1)
    site.pass(2_000)
    const { jobs } = site.call('list', { listed: 'waiting', group: 'audit' })
    assert.deepEqual(
      jobs.map(({ data }) => String(data)),
      ['"new"'],
    )
  })

  test(`workers cause no log entries while their tenants are paused or out of tokens, ${form}`, () => {
    const site = new Tenanted('idle', partitions, { tenants: { rate: [1, 60_000] } })
    site.limit('paused', { paused: true })
    for (const tenant of ['paused', 'slow']) site.flood(tenant, 50)
    const workers = [site.timed(5, () => 1), site.timed(5, () => 1)]
    const tenants = () => workers.flatMap(({ jobs }) => jobs.map(({ tenant }) => tenant))
    site.pass(5_000)
    const before = site.entryCount
    site.pass(20_000)
    assert.deepEqual([site.entryCount - before, tenants()], [0, ['slow']])
    site.pass(36_000)
    assert.deepEqual(tenants(), ['slow', 'slow'])
  })
}

test('the jobs of one order run once and in order, although their leader dies among the batches', () => {
  const site = new Tenanted('order', undefined, {}, 20)
  const jobs = jobsOf('a', 300, () => ({ order: 'k' })).map(job => ({
    ...job,
    data: Buffer.from(job.data),
  }))
  site.at = site.followers('q')[0]
  const worker = site.timed(8, () => 1)
  for (let from = 0; from < jobs.length; from += 30) {
    const batch = {
      jobs: jobs.slice(from, from + 30),
      producer: { ...producer, sequence: from + 1 },
    }
    const end = site.begin('add', { ...batch, isBatch: true })
    site.pass(1)
    if (from === 150) kill(site, site.leader('q'))
    assert.ok(end().every(({ entry }) => entry !== undefined))
  }
  site.until('all jobs', () => site.call('describe').counts.done === 300)
  assert.deepEqual(
    worker.jobs.map(({ data }) => Number(data)),
    [...jobs.keys()],
  )
})

test('settings reach their partitions, also one that is made again', () => {
  const site = new Tenanted('settings', 4, { tenants: { concurrency: 3, weight: 2 } })
  assert.equal(site.call('configure', { settings: { tenants: { concurrency: 2 } } }), null)
  const [a, b, c] = [1, 2, 3].map(nameIn)
  for (const key of site.keys.slice(1, 3)) site.onKey(key, 'DEL KEY')
  site.limit(b, { concurrency: 1 })
  for (const tenant of [a, b, c]) site.flood(tenant, 9)
  site.limit('', { paused: true })
  site.put(numbered(8))
  const worker = site.worker({ concurrency: 50 })
  site.pass(1_000)
  assert.deepEqual(worker.jobs.map(({ tenant }) => tenant).sort(), [a, a, b, c, c].sort())
  const defaults = { concurrency: 2, rate: [0, 0], weight: 2, paused: false }
  assert.deepEqual(site.call('describe').settings.tenants, defaults)
  site.limit('', { reset: true, concurrency: 0 })
  site.nth(worker, 13)
})

test('a bad setting changes nothing, and a good one creates its queue', () => {
  const site = new Site('refusals')
  for (const [method, request, why] of [
    ['configureTenant', { tenant: 'a', settings: { weight: 1_001 } }, /weight/],
    ['configureTenant', { tenant: 'é'.repeat(33), settings: {} }, /64 bytes/],
    ['configureTenant', { tenant: 'a', settings: { rate: [1, 0] }, partitions: 2 }, /rate/],
    ['configure', { settings: { tenants: { pausedForMs: 5 } } }, /single tenant/],
    ['configure', { settings: { maxRunning: 1 }, partitions: 2 }, /cannot have maxRunning/],
  ])
    assert.match(site.call(method, request).text, why)
  assert.match(site.worker({ settings: { maxRunning: 1 } }).endings[0], /worker cannot set/)
  assert.equal(site.redis('DBSIZE'), 0)
  for (const partitions of [undefined, 2]) {
    const queue = `of ${partitions}`
    const request = { queue, tenant: 'a', settings: { weight: 2 }, partitions }
    assert.equal(site.call('configureTenant', request), null)
    assert.equal(site.call('describe', { queue }).partitions.length, partitions ?? 0)
  }
})

test("a tenant needs only the queue's rights", () => {
  const site = new Tenanted('rights')
  const rights = 'resetkeys ~q -@all +xadd +xjob|get +xjob|remove +xgroup|cfgset'
  assert.equal(site.redis(`ACL SETUSER default ${rights}`), 'OK')
  site.pass(500)
  site.limit(ODD, { weight: 2 })
  assert.match(site.put(jobsOf(ODD, 6, i => ({ id: `${i}` })))[5].entry, /^tenant:/)
  const job = { by: 'id', name: '5', tenant: ODD }
  assert.deepEqual([site.call('get', job).state, site.call('remove', job)], ['waiting', true])
})

/** The average number of running jobs of `slow`, which take 2 s, and of `fast`, which take 50 ms. */
function placesOf(site, slow, fast) {
  for (const [tenant, count] of [
    [slow, 200],
    [fast, 3_000],
  ])
    site.flood(tenant, count)
  const worker = site.timed(20, ({ tenant }) => (tenant === slow ? 2_000 : 50))
  site.pass(3_000)
  const sums = [0, 0]
  for (let i = 0; i < 100; i += 1) {
    site.pass(37)
    for (const { tenant } of worker.running.values()) sums[Number(tenant === fast)] += 0.01
  }
  return sums
}

test('slow jobs of one partition do not take the places of another', () => {
  const [slow, fast] = placesOf(new Tenanted('shares', 4, {}, 100), nameIn(0), nameIn(2))
  assert.ok(slow > 9 && fast > 8, `${slow} and ${fast} places`)
})

test('a tenant at its concurrency keeps its places beside the slow jobs of another partition', () => {
  const site = new Tenanted('limited shares', 4, {}, 100)
  site.limit(nameIn(2), { concurrency: 5 })
  const [slow, fast] = placesOf(site, nameIn(0), nameIn(2))
  assert.ok(slow > 14 && fast > 4, `${slow} and ${fast} places`)
})

test('a new worker keeps places for the partitions that it is still setting up', () => {
  const site = new Tenanted('new worker', 16, {}, 100)
  const names = numbered(16).map((_, index) =>
    Array.from({ length: 99 }, (_, n) => `t${n}`).find(name => crc32(name) % 16 === index),
  )
  for (const tenant of names) site.flood(tenant, 40)
  const worker = site.worker({ concurrency: 32 })
  site.nth(worker, 32)
  assert.equal(new Set(worker.jobs.map(({ tenant }) => tenant)).size, 16)
})

test('jobs of equal length do not free all places of a worker at once', () => {
  const site = new Tenanted('waves', undefined, {}, 100)
  site.flood('a', 500)
  const worker = site.worker({ concurrency: 20 })
  site.nth(worker, 20)
  site.pass(200)
  worker.finishAll(worker.jobs)
  site.pass(30)
  assert.equal(worker.running.size, 10)
  site.pass(40)
  assert.equal(worker.running.size, 20)
})

test('reads that only line jobs up follow each other at once', () => {
  const site = new Tenanted('lining', 1, { tenants: { paused: true } }, 100_000)
  site.limit('quiet', { paused: false })
  const worker = site.worker()
  site.call('configure', { settings: { paused: true } })
  site.flood('paused', 14 * LINED_MAX)
  site.put([{ tenant: 'quiet' }])
  site.call('configure', { settings: { paused: false } })
  site.until('the quiet job', () => worker.jobs.length > 0, 300)
})
