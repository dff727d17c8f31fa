// Dead and done jobs newest first, the jobs of further groups, and a retry of all dead jobs, through JobService.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../src/base/level.ts'
import { reasonOf } from '../../src/broker/jobs/commands.ts'
import { PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import { ExtentScenario, STREAM } from './extent-scenario.ts'
import { done } from './job-callers.ts'
import { Site } from './job-site.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const FATAL = { kind: 'rejected', reason: 'no' }
const named = count => Array.from({ length: count }, (_, n) => ({ id: `j${n}` }))

function pagesOf(site, method, request, between = () => {}) {
  const pages = []
  for (let pageToken = ''; pages.length === 0 || pageToken !== ''; between()) {
    const page = site.call(method, { ...request, pageToken })
    assert.ok(pages.push(page) < 100 && page.kind !== 'error', page.text)
    pageToken = page.nextPageToken
  }
  return pages
}

for (const partitions of [undefined, 5]) {
  const kind = partitions ? 'a partitioned queue' : 'a plain queue'
  const siteWith = name => {
    const site = new Site(name)
    site.call('configure', { partitions, settings: { groups: ['search', 'audit'] } })
    site.at = site.followers().find(node => node !== site.at)
    return site
  }

  test(`${kind} lists the jobs that ended last first, and its pages neither skip nor repeat`, () => {
    const site = siteWith('newest')
    site.put(named(60))
    const worker = site.worker({ concurrency: 60 })
    site.nth(worker, 60)
    const jobs = worker.jobs.map((_, n) => worker.jobs[(n * 7) % 60])
    const ended = { dead: [], done: [] }
    const end = state => {
      const job = jobs.pop()
      if (job === undefined) return
      worker.finish(job, state === 'dead' ? FATAL : done())
      site.until('it has ended', () => worker.unconfirmed.size === 0)
      site.pass(5)
      ended[state].unshift(job.id)
    }
    for (let n = 0; n < 40; n += 1) end(n % 2 ? 'dead' : 'done')
    for (const listed of ['dead', 'done'])
      for (const pageSize of [3, 100]) {
        const expected = [...ended[listed]]
        const request = { listed, pageSize, newestFirst: true }
        const pages = pagesOf(site, 'list', request, () => end(listed))
        assert.deepEqual(
          pages.flatMap(page => page.jobs.map(({ id }) => id)),
          expected,
        )
        assert.equal(pages[0].jobs.length, Math.min(pageSize, expected.length))
      }
    for (const pageToken of ['x', '_', '0_0'])
      assert.match(
        site.call('list', { listed: 'dead', newestFirst: true, pageToken }).text,
        /token|cursor/,
      )
  })

  test(`in ${kind}, a further group's dead job is found, retried and removed for that group alone`, () => {
    const site = siteWith('groups')
    const [{ entry }] = site.put(named(3))
    const [search, audit] = ['search', 'audit'].map(group => site.worker({ group, concurrency: 3 }))
    for (const worker of [search, audit])
      for (const n of [1, 2, 3]) worker.finish(site.nth(worker, n), FATAL)
    site.pass(200)
    const on = (method, name, group = 'search') => site.call(method, { by: 'id', name, group })
    const dead = () => Object.fromEntries(site.call('describe').deadOfGroups)
    const { jobs } = site.call('list', { listed: 'dead', group: 'search' })
    assert.deepEqual(
      jobs.map(({ group }) => group),
      ['search', 'search', 'search'],
    )
    assert.deepEqual(dead(), { audit: 3, search: 3 })
    for (const name of ['j0', entry, jobs.find(({ id }) => id === 'j0').entry])
      assert.partialDeepStrictEqual(on('get', name), { id: 'j0', state: 'dead', error: 'no' })
    assert.partialDeepStrictEqual(on('get', 'j0', ''), { state: 'waiting', group: 'workers' })
    assert.deepEqual([on('retry', 'j0'), site.nth(search, 4).id], [true, 'j0'])
    assert.deepEqual([on('get', 'j0').state, on('remove', 'j0')], ['running', false])
    for (const name of [entry, jobs.find(({ id }) => id === 'j0').entry])
      assert.match(on('get', name).text, /the job needs an id/, 'it is not called unknown')
    assert.deepEqual([on('remove', 'j1'), on('remove', 'j1'), on('get', 'j1')], [true, false, null])
    site.pass(200)
    assert.deepEqual([dead(), audit.jobs.length], [{ audit: 3, search: 1 }, 3])
    assert.deepEqual(
      [site.call('describe').counts.waiting, site.on('get', 'j1').state],
      [3, 'waiting'],
    )
    site.put([{ id: 'later', delayMs: 60_000 }])
    assert.deepEqual(
      [on('get', 'later').state, on('retry', 'later'), on('remove', 'later')],
      ['delayed', false, false],
    )
    assert.match(on('cancel', 'later').text, /for all groups/)
    for (const method of ['get', 'retry', 'remove', 'list']) {
      const refusal = site.call(method, { by: 'id', name: 'j2', listed: 'dead', group: 'none' })
      assert.match(refusal.text, /^NOGROUP the queue has no group 'none'/)
    }
    for (const queue of [{}, { queue: 'absent' }])
      assert.equal(
        site.call('redrive', { ...queue, group: 'none', pageToken: '' }).text,
        "NOGROUP the queue has no group 'none'",
      )
  })

  test(`in ${kind}, retrying all dead jobs ends although they die again`, () => {
    const site = siteWith('retry all')
    const worker = site.worker()
    worker.onJob = job => worker.finish(job, FATAL)
    site.put(named(20))
    site.until('all are dead', () => site.call('describe').counts.dead === 20)
    const pages = pagesOf(site, 'redrive', { count: 3 }, () => site.pass(200))
    assert.equal(
      pages.reduce((sum, { count }) => sum + count, 0),
      20,
    )
    assert.deepEqual(
      worker.jobs
        .slice(20)
        .map(({ id }) => id)
        .sort(),
      named(20)
        .map(({ id }) => id)
        .sort(),
    )
  })
}

test("a further group's jobs need the rights on its dead-letter stream", () => {
  const site = new Site('rights')
  site.call('configure', { settings: { groups: ['search'] } })
  const request = { by: 'id', name: 'a', listed: 'dead', group: 'search' }
  const allowed = rules => {
    site.redis(`ACL SETUSER default resetkeys ${rules}`)
    site.pass(500)
    return ['get', 'list', 'retry', 'remove'].filter(
      method => !site.call(method, request)?.text?.startsWith('NOPERM'),
    )
  }
  assert.deepEqual(allowed('~q'), [])
  assert.deepEqual(allowed('~{q}:*'), [])
  assert.deepEqual(allowed('~q %R~{q}:dead:search'), ['get', 'list'])
  assert.deepEqual(allowed('~q ~{q}:*'), ['get', 'list', 'retry', 'remove'])
})

test('at version 14 the options are refused, and the rest works', () => {
  const cluster = new Cluster(new Scheduler(), new Prng('14'), PLAIN_KNOBS)
  const helloOf = (identity, to) => ({
    ...PRESENT.helloOf(identity, to),
    levelMax: SHARED_QUEUES_LEVEL - 1,
  })
  for (const machine of cluster.machines) machine.installed = { ...PRESENT, helloOf }
  const site = new Site('version 14', cluster)
  site.put(named(1))
  const job = { by: 'id', name: 'j0', listed: 'dead' }
  for (const [method, request] of [
    ...['get', 'list', 'retry', 'remove'].map(each => [each, { ...job, group: 'search' }]),
    ['list', { ...job, newestFirst: true }],
    ['redrive', { pageToken: '' }],
  ])
    assert.equal(reasonOf(site.call(method, request)), 'NOT_UPGRADED', method)
  assert.equal(reasonOf(site.put([{ every: { name: 'a', rule: '5m' } }])[0]), 'NOT_UPGRADED')
  assert.equal(site.call('get', { ...job, group: 'workers' }).state, 'waiting')
})

test('the first page of dead jobs on disk loads as few blocks from a long stream as from a short one', () => {
  const story = new ExtentScenario('dead on disk', { extentCacheBytes: 1 << 20 })
  story.run('XGROUP', 'CREATE', STREAM, 'search', '0', 'MKSTREAM')
  const { counts } = story.node(story.leaderOf(story.shard)).extents.cache
  const dead = `${STREAM}:dead:search`
  const notes = ['@key', STREAM, '@group', 'search', '@notes', '2']
  const [few, many] = [120, 600].map(count => {
    const transaction = named(count).map(({ id }) => [
      'XADD',
      dead,
      '*',
      'data',
      '1'.repeat(99),
      'id',
      id,
      ...notes,
    ])
    story.ask(story.user, ['EXEC'], { key: STREAM, transaction })
    story.pass(20_000)
    const before = counts.misses
    assert.equal(
      story.run('XJOB', 'LIST', STREAM, 'dead', '0', '50', 'NEWEST', 'GROUP', 'search')[1].length,
      50,
    )
    return counts.misses - before
  })
  assert.ok(few > 0 && many <= few, `${many} blocks, and ${few} from the short stream`)
  assert.equal(story.run('XJOB', 'RETRY', STREAM, 'ID', 'j200', 'GROUP', 'search'), 1)
  story.settle()
  for (const node of story.running)
    assert.equal(story.node(node).extents.cache.counts.unforeseen, 0)
})
