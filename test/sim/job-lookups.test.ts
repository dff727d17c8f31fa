// Whatever names a job in JobService finds it, or gets an error that says what to do.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SHARED_QUEUES_LEVEL } from '../../src/base/level.ts'
import { reasonOf } from '../../src/broker/jobs/commands.ts'
import { Layout } from '../../src/broker/jobs/layout.ts'
import { PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import { ExtentScenario, STREAM } from './extent-scenario.ts'
import { done } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'
import { TARGET } from './move-scenario.ts'
import { formatPlain, textOf } from './plain.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const FATAL = { kind: 'rejected', reason: 'no' }

function siteWith(name, partitions) {
  const site = new Site(name)
  assert.equal(site.call('configure', { settings: { maxDeliveries: 1 }, partitions }), null)
  return site
}

for (const partitions of [undefined, 4]) {
  const kind = partitions ? 'a partitioned queue' : 'a plain queue'

  test(`in ${kind}, ids outlast a short time to remember`, () => {
    const site = siteWith('short ids', partitions)
    const jobs = [{ id: 'a', keepResult: true, order: 'k' }, { id: 'b' }]
    site.put(jobs, { rememberMs: 100 })
    const waited = site.begin('wait', { id: 'a' })
    site.pass(2_000)
    assert.deepEqual([site.on('get', 'b').state, site.on('remove', 'b')], ['waiting', true])
    const worker = site.worker()
    const job = site.nth(worker, 1)
    site.pass(2_000)
    worker.finish(job, done('7'))
    assert.equal(String(waited().result), '7')
    site.put([{ id: 'c' }], { rememberMs: 100 })
    worker.finish(site.nth(worker, 2), FATAL)
    site.pass(2_000)
    assert.deepEqual([site.on('retry', 'c'), site.nth(worker, 3).id], [true, 'c'])
  })

  test(`in ${kind}, the entry that an add returns works as an id`, () => {
    const site = siteWith('entries', partitions)
    const [plain, arrived, cancelled] = site
      .put([{}, { delayMs: 200 }, { delayMs: 60_000 }])
      .map(({ entry }) => entry)
    site.pass(500)
    assert.equal(site.on('cancel', arrived), false)
    assert.deepEqual([site.on('cancel', cancelled), site.on('get', cancelled)], [true, null])
    for (const entry of [plain, arrived]) {
      assert.equal(site.on('get', entry).state, 'waiting')
      assert.equal(reasonOf(site.call('wait', { id: entry })), 'JOB_NEEDS_ID')
      assert.deepEqual(
        ['retry', 'remove', 'remove', 'get'].map(method => site.on(method, entry)),
        [false, true, false, null],
      )
    }
    const [{ entry: doomed }] = site.put([{}])
    const worker = site.worker()
    worker.finish(site.nth(worker, 1), FATAL)
    site.pass(100)
    assert.equal(site.call('wait', { id: doomed }).state, 'dead')
    assert.equal(site.on('retry', doomed), true)
    worker.finish(site.nth(worker, 2), done())
    const [{ entry }] = site.put([{ id: 'a', keepResult: true, delayMs: 200 }])
    const waited = site.begin('wait', { id: entry })
    worker.finish(site.nth(worker, 3), done('7'))
    assert.equal(String(waited().result), '7')
    assert.equal(reasonOf(site.call('wait', { id: entry })), 'JOB_NEEDS_ID')
    for (const id of ['2027-1', '2027-1@1', '2027-1@9'])
      assert.deepEqual([site.on('get', id), site.call('wait', { id })], [null, null])
  })
}

test('an id comes before an entry with the same text, and never reaches that entry later', () => {
  const site = siteWith('both', undefined)
  const [{ entry }] = site.put([{ id: '1700000000000-7' }])
  site.put([{ id: entry, data: '2' }])
  assert.deepEqual([String(site.on('get', entry).data), site.on('remove', entry)], ['2', true])
  assert.equal(reasonOf(site.on('remove', entry)), 'JOB_NEEDS_ID')
  assert.equal(site.on('get', '1700000000000-7').state, 'waiting')
})

test('an id that is added again names the newer job, in whichever partition', () => {
  const site = siteWith('again', 4)
  const layout = new Layout('q', 4)
  const order = ['k', 'l', 'm', 'n'].find(each => layout.indexOf(each) !== layout.indexOf('a'))
  const entries = [undefined, order, order].map(each => {
    site.pass(300)
    const [{ entry }] = site.put([{ id: 'a', order: each }], { rememberMs: 100 })
    site.pass(300)
    assert.equal(site.on('get', 'a').entry, entry)
    return entry
  })
  assert.equal(reasonOf(site.call('wait', { id: entries[1] })), 'JOB_NEEDS_ID')
  assert.equal(site.on('remove', 'a'), true)
  assert.deepEqual(
    entries.map(entry => site.on('get', entry)?.state),
    ['waiting', undefined, undefined],
  )
})

test('at version 14 an entry is found where it is, and a job that has moved is not called unknown', () => {
  const cluster = new Cluster(new Scheduler(), new Prng('14'), PLAIN_KNOBS)
  const helloOf = (identity, to) => ({
    ...PRESENT.helloOf(identity, to),
    levelMax: SHARED_QUEUES_LEVEL - 1,
  })
  for (const machine of cluster.machines) machine.installed = { ...PRESENT, helloOf }
  const site = new Site('version 14', cluster)
  const [plain, arrived] = site.put([{}, { delayMs: 200 }]).map(({ entry }) => entry)
  site.pass(500)
  assert.deepEqual([site.on('remove', plain), site.on('remove', plain)], [true, false])
  assert.equal(reasonOf(site.on('remove', arrived)), 'JOB_NEEDS_ID')
})

for (const [doomed, other] of [
  ['{t}:mail', '{t}:mail:dead'],
  ['{t}:mail', '{t}:mail:dead:x'],
  ['{t}:mail', '{t}:mail:later'],
  ['{t}:mail', '{t}:mail:id:x'],
  ['q', '{q}'],
  ['{q}', 'q'],
])
  test(`deleting ${doomed} takes all its keys, and nothing of ${other}`, () => {
    const site = new Site('namesakes')
    const count = queue => site.call('describe', { queue }).counts
    const keys = () => keysIn(site)
    const fill = queue => {
      site.put([{ id: `dead ${queue}` }], { queue })
      const worker = site.worker({ queues: [queue] })
      const job = site.nth(worker, 1)
      worker.send({ drain: true })
      worker.finish(job, FATAL)
      site.pass(200)
      const later = numbered(20).map(each => ({ ...each, delayMs: 60_000 }))
      site.put([{ id: `waits ${queue}` }, ...later], { queue })
      site.pass(200)
    }
    fill(other)
    const before = [count(other), keys()]
    assert.partialDeepStrictEqual(before[0], { waiting: 1, delayed: 20, dead: 1 })
    fill(doomed)
    assert.equal(site.call('delete', { queue: doomed }), true)
    site.pass(200)
    assert.deepEqual([count(other), keys()], before)
    assert.equal(site.call('delete', { queue: doomed }), false)
  })

function keysIn({ cluster }) {
  const keys = new Set()
  for (const node of cluster.members)
    for (const { shard, machine } of cluster.machine(node).node.replicas())
      if (shard > 0) machine.keyspace.scan(0, 1_000, key => keys.add(key))
  return [...keys].sort()
}

test('records of jobs on disk outlast a slot move and a long outage, and go with their entries', () => {
  const story = new ExtentScenario('ids on disk', { extentCacheBytes: 1 << 20 })
  const entries = Array.from({ length: 100 }, (_, n) =>
    textOf(story.run('XADD', STREAM, 'JOB', '500', '*', 'data', '1'.repeat(50), 'id', `${n}`)[0]),
  )
  const keyspace = () => story.machineAt(story.leaderOf(story.shard)).keyspace
  const lacking = () =>
    [...entries.keys()].filter(n => keyspace().recordOf(`${STREAM}:job:${n}`) === null)
  story.pass(1_000)
  assert.ok(keyspace().inspect(STREAM).storedBytes > 4_000, 'most jobs are on disk')
  assert.equal(story.run('XDEL', STREAM, entries[5], entries[50], entries[99]), 3)
  story.begin()
  story.pass(5_000)
  assert.equal(story.shard, TARGET)
  for (const node of story.running) story.cluster.crash(node, 'power')
  story.pass(60_000)
  for (const node of story.cluster.members) story.cluster.start(node)
  story.pass(5_000)
  assert.deepEqual(lacking(), [5, 50, 99])
  assert.match(formatPlain(story.run('XJOB', 'GET', STREAM, 'ID', '20')), /waiting/)
  for (const node of story.running)
    assert.equal(story.node(node).extents.cache.counts.unforeseen, 0)
  story.settle()
  story.cluster.invariants.compareStates(story.running)
})
