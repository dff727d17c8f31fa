// Filters, the list of tenants, and retrying and removing by a filter, through JobService.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { TENANTS_LEVEL } from '../../src/base/level.ts'
import { reasonOf } from '../../src/broker/jobs/commands.ts'
import { windowLimits } from '../../src/machine/stream/tenants/window.ts'
import { PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import { ExtentScenario, STREAM } from './extent-scenario.ts'
import { callJobs, done } from './job-callers.ts'
import { Site } from './job-site.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const ODD = 'é:{a}"\n<b>@1'
const LIMITS = { ...windowLimits }
afterEach(() => Object.assign(windowLimits, LIMITS))

const jobsOf = (tenant, count, more = {}) =>
  Array.from({ length: count }, (_, n) => ({ tenant, id: `j${n}`, ...more }))

class Finding extends Site {
  constructor(name, partitions, settings = {}) {
    Object.assign(windowLimits, { jobs: 4, stalledJobs: 4 })
    super(name, partitions ? { shards: 3 } : {})
    this.pass(3_000)
    assert.equal(this.call('configure', { partitions, settings }), null)
  }

  pages(method, request) {
    const pages = []
    for (let pageToken = ''; pages.length === 0 || pageToken !== '';) {
      const page = this.call(method, { ...request, pageToken })
      assert.ok(pages.push(page) < 100 && page.kind !== 'error', page.text)
      pageToken = page.nextPageToken
    }
    return pages
  }

  all(action, state, filter, group) {
    const pages = this.pages('changeMatching', { action, state, filter, group })
    return pages.reduce((sum, { count }) => sum + count, 0)
  }

  counts(group) {
    const tenants = this.pages('listTenants', { pageSize: 2, group }).flatMap(page => page.tenants)
    return tenants.map(({ name, waiting, running, dead }) => [name, waiting, running, dead])
  }

  /** A worker that ends each job at once. */
  ending(outcomeOf, open = {}) {
    const worker = this.worker({ concurrency: 10, ...open })
    worker.onJob = job => worker.finish(job, outcomeOf(job))
    for (const job of [...worker.running.values()]) worker.onJob(job)
    return worker
  }
}

for (const partitions of [undefined, 4]) {
  const form = `with ${partitions ?? 'no'} partitions`

  test(`a tenant's waiting jobs are listed, counted and removed, also in its backlog, ${form}`, () => {
    const site = new Finding('waiting', partitions)
    site.put([...jobsOf(ODD, 30), ...jobsOf('b', 7, { id: undefined }), ...jobsOf('', 9)])
    site.put(jobsOf('0', 2, { delayMs: 60_000 }))
    site.call('configureTenant', { tenant: 'quiet', settings: { weight: 2 } })
    const ids = filter =>
      site
        .pages('list', { listed: 'waiting', pageSize: 7, filter })
        .flatMap(page => page.jobs.map(({ id }) => id))
    assert.deepEqual(
      ids({ tenant: ODD }),
      jobsOf(ODD, 30).map(({ id }) => id),
    )
    assert.deepEqual([ids().length, ids({ tenant: '' }).length], [46, 9])
    assert.deepEqual(site.counts(), [
      ['', 9, 0, 0],
      ['b', 7, 0, 0],
      ['quiet', 0, 0, 0],
      [ODD, 30, 0, 0],
    ])
    assert.equal(site.all('REMOVE', 'waiting', { tenant: ODD, idPrefix: 'j1' }), 11)
    assert.equal(site.all('REMOVE', 'waiting', { tenant: 'b' }), 7)
    assert.equal(site.all('REMOVE', 'waiting', { tenant: 'b' }), 0)
    assert.equal(site.all('RETRY', 'delayed', { idPrefix: 'j1' }), 1)
    assert.deepEqual(site.counts(), [
      ['', 9, 0, 0],
      ['0', 1, 0, 0],
      ['quiet', 0, 0, 0],
      [ODD, 19, 0, 0],
    ])
    site.nth(
      site.ending(() => done()),
      29,
    )
    site.pass(500)
    assert.equal(site.all('REMOVE', 'done', { tenant: ODD }), 19)
    assert.deepEqual([site.all('REMOVE', 'done', {}), site.all('REMOVE', 'delayed', {})], [10, 1])
  })

  test(`retrying by a filter ends although the jobs die again, in each group, ${form}`, () => {
    const site = new Finding('dead', partitions, { groups: ['audit'] })
    site.put([...jobsOf('a', 270), ...jobsOf('b', 5)])
    const fail = ({ id }) => ({ kind: 'rejected', reason: id === 'j3' ? 'other' : 'no route' })
    for (const group of ['workers', 'audit']) {
      const worker = site.ending(fail, { group, concurrency: 50 })
      site.nth(worker, 275)
      site.pass(500)
      assert.equal(site.all('RETRY', 'dead', { tenant: 'a', errorContains: 'route' }, group), 269)
      site.pass(2_000)
      assert.equal(worker.jobs.length, 275 + 269)
      const newest = { listed: 'dead', newestFirst: true, filter: { tenant: 'b' }, group }
      assert.equal(site.pages('list', newest).flatMap(page => page.jobs).length, 5)
      assert.equal(site.all('REMOVE', 'dead', { errorContains: 'other' }, group), 2)
      assert.deepEqual(site.counts(group), [
        ['a', 0, 0, 269],
        ['b', 0, 0, 4],
      ])
    }
  })
}

test('while a worker takes jobs, a removal deletes each that still waits, and none that has begun', () => {
  for (const id of [true, false]) {
    const [site, tenant] = [new Finding('race'), 'a']
    site.put(jobsOf(tenant, 400, id ? {} : { id: undefined }))
    const worker = site.worker({ concurrency: 400 })
    site.nth(worker, 20)
    const removed = site.all('REMOVE', 'waiting', { tenant })
    site.pass(30_000)
    const begun = worker.jobs.length
    assert.ok(removed > 0 && begun > 20, `${removed} removed, ${begun} begun`)
    assert.deepEqual([removed + begun, worker.jobs.some(job => job.cancelled)], [400, false])
    assert.partialDeepStrictEqual(site.call('describe').counts, { waiting: 0, running: begun })
    assert.equal(site.all('REMOVE', 'running', { tenant }), begun)
  }
})

test('bad requests and missing rights are refused with their cause', () => {
  const site = new Finding('refusals', undefined, { groups: ['audit'] })
  const removal = { action: 'REMOVE', state: 'dead', filter: {} }
  for (const [method, request, why] of [
    ['changeMatching', { ...removal, action: 'RETRY', state: 'done' }, /only dead and delayed/],
    ['changeMatching', { ...removal, state: 'waiting', group: 'audit' }, /only dead jobs/],
    ['changeMatching', { ...removal, group: 'none' }, /^NOGROUP/],
    ['changeMatching', { ...removal, pageToken: 'x' }, /cursor/],
    ['changeMatching', { ...removal, filter: { tenant: '\ud800' } }, /UTF-8/],
    ['list', { listed: 'dead', filter: { idPrefix: 'é'.repeat(513) } }, /1024 bytes/],
    ['listTenants', { pageSize: 1_001 }, /size of a page/],
    ['listTenants', { pageToken: 'x' }, /cursor/],
  ])
    assert.match(site.call(method, request).text, why)
  site.put(jobsOf('a', 9))
  const allow = rules => {
    site.redis(`ACL SETUSER default resetkeys ${rules}`)
    site.pass(500)
  }
  allow('%R~q')
  assert.deepEqual(site.counts(), [['a', 9, 0, 0]])
  assert.match(site.call('changeMatching', removal).text, /^NOPERM/)
  allow('~q')
  assert.equal(site.all('REMOVE', 'waiting', { tenant: 'a' }), 9)
})

test("the rights to a queue's partitions are enough to change the dead jobs of a further group", () => {
  const site = new Finding('group rights', 4, { groups: ['audit'] })
  site.put(jobsOf('a', 3))
  site.nth(
    site.ending(() => ({ kind: 'rejected', reason: 'no' }), { group: 'audit' }),
    3,
  )
  site.redis('ACL SETUSER default resetkeys ~q ~q:*')
  site.pass(500)
  assert.equal(site.call('remove', { by: 'id', name: 'j0', tenant: 'a', group: 'audit' }), true)
  assert.equal(site.all('REMOVE', 'dead', { tenant: 'a' }, 'audit'), 2)
})

test('below version 16 filters and the calls for them are refused', () => {
  const cluster = new Cluster(new Scheduler(), new Prng('15'), PLAIN_KNOBS)
  const helloOf = (identity, to) => ({
    ...PRESENT.helloOf(identity, to),
    levelMax: TENANTS_LEVEL - 1,
  })
  for (const machine of cluster.machines) machine.installed = { ...PRESENT, helloOf }
  const site = new Site('version 15', cluster)
  site.put([{}])
  for (const [method, request] of [
    ['list', { listed: 'dead', filter: { tenant: '' } }],
    ['list', { listed: 'dead', filter: { errorContains: 'x' } }],
    ['listTenants', {}],
    ['changeMatching', { action: 'REMOVE', state: 'waiting', filter: {} }],
  ])
    assert.equal(reasonOf(site.call(method, request)), 'NOT_UPGRADED', method)
  for (const line of [
    'LIST q dead 0 1 PREFIX a',
    'LIST q dead 0 1 SOFAR',
    'TENANTS q 0 1',
    'REMOVE q ID a IF dead',
  ])
    assert.match(String(site.redis(`XJOB ${line}`)), /before all nodes are upgraded/, line)
  assert.equal(site.call('list', { listed: 'waiting', filter: {} }).jobs.length, 1)
  // Programs copy the settings of one queue to another.
  site.call('configure', { settings: { leaseMs: 5_000 } })
  assert.equal(site.call('configure', { settings: site.call('describe').settings }), null)
})

test('a backlog on disk is removed from its front, and every read is foreseen', () => {
  Object.assign(windowLimits, { jobs: 4, stalledJobs: 4 })
  const story = new ExtentScenario('backlog on disk')
  const call = (method, request) => {
    const outcomes = []
    const node = story.leaderOf(story.shard)
    callJobs(story.cluster, node, method, { queue: STREAM, ...request }, each =>
      outcomes.push(each),
    )
    story.until(method, () => outcomes.length > 0, 60_000)
    return outcomes[0]
  }
  const data = Buffer.from('1'.repeat(99))
  call('add', { jobs: jobsOf('a', 300, { data }), useTable: true })
  story.pass(20_000)
  const backlog = () => story.machineAt(2).keyspace.inspect(`${STREAM}:@tenant:a`)
  assert.ok(backlog().storedBytes > 20_000)
  assert.partialDeepStrictEqual(call('listTenants', {}).tenants, [{ name: 'a', waiting: 300 }])
  const removal = { action: 'REMOVE', state: 'waiting' }
  assert.equal(call('changeMatching', { ...removal, filter: { idPrefix: 'j2' } }).count, 111)
  assert.equal(call('changeMatching', { ...removal, filter: { tenant: 'a' } }).count, 189)
  story.pass(1_000)
  story.settle()
  assert.equal(backlog(), null)
  for (const node of story.running)
    assert.equal(story.node(node).extents.cache.counts.unforeseen, 0)
})
