// Partitioned queues in JobService, on several shards.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { crc32 } from 'node:zlib'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import { variants } from '../support/full.ts'
import { done, SimWorker } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'
import { kill, pause } from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'

class Parted extends Site {
  constructor(name, partitions, settings = {}, knobs = {}) {
    super(name, { shards: 3, ...knobs })
    this.pass(3_000)
    assert.equal(this.call('configure', { partitions, settings }), null)
    this.keys = this.call('locate')
  }

  onKey(key, line) {
    return new RedisClient(this, this.leader(key)).ask(line.replace('KEY', key))
  }

  eager(open = {}, node = undefined) {
    const worker = this.worker(open, node)
    worker.onJob = job => worker.finish(job, done('1'))
    for (const job of [...worker.running.values()]) worker.onJob(job)
    return worker
  }

  get keyCount() {
    return this.leaders.reduce((sum, { machine }) => sum + machine.keyspace.size, 0)
  }
}

const partitionOf = ({ entry }) => Number(entry.split('@')[1])

test('the keys of partitions are a stored format', () => {
  assert.equal(
    partitionKeysOf('orders', 4).join(' '),
    'orders:0{of4.olua} orders:1{of4.jkca} orders:2{of4.fhaa} orders:3{of4.rmga}',
  )
})

test('a wrong count, a taken name or a rate is refused, and changes nothing', () => {
  const site = new Parted('refusals', 4)
  site.put([{}], { queue: 'plain' })
  site.put([{ delayMs: 1e6 }], { queue: 'delayed' })
  site.onKey('list', 'RPUSH KEY a')
  const before = [site.keyCount, site.call('describe')]
  const rate = [1, 1000]
  for (const [request, why] of [
    ...[0, 65, 1.5].map(partitions => [{ queue: 'new', partitions }, /from 1 to 64/]),
    [{ partitions: 8, settings: { leaseMs: 5 } }, /has 4 partitions, not 8/],
    [{ queue: 'plain', partitions: 4 }, /taken by a queue/],
    [{ queue: 'delayed', partitions: 4 }, /taken by a queue/],
    [{ queue: 'list', partitions: 4 }, /taken by a list/],
    [{ queue: 'list' }, /^WRONGTYPE/],
    [{ queue: '{a}', partitions: 4 }, /no braces/],
    [{ settings: { rate, leaseMs: 5 } }, /cannot have a rate/],
    [{ queue: 'new', partitions: 4, settings: { rate } }, /cannot have a rate/],
  ]) {
    const { queue = 'q', partitions, settings = {} } = request
    assert.match(site.call('configure', { ...request, settings }).text, why)
    const open = { queues: [queue], partitions: [partitions ?? 0], settings }
    // The next test has the workers of these two.
    if (partitions !== 0 && queue !== 'plain' && queue !== 'delayed')
      assert.match(site.worker(open).endings[0], why)
  }
  assert.match(site.call('delete', { partitions: 2 }).text, /has 4 partitions, not 2/)
  assert.match(site.call('delete', { queue: 'plain', partitions: 2 }).text, /taken by a queue/)
  assert.equal(site.call('delete', { queue: 'delayed', partitions: 2 }), false)
  assert.deepEqual([site.keyCount, site.call('describe')], before)
})

test('a worker that states partitions runs the jobs of a queue that has to stay plain', () => {
  const site = new Parted('stays plain', 4)
  for (const [queue, job] of [
    ['plain', {}],
    ['delayed', { delayMs: 1_000 }],
  ]) {
    site.put([job], { queue })
    const worker = site.worker({ queues: [queue], partitions: [4] })
    site.nth(worker, 1)
    assert.match(worker.warnings[0], /taken by a queue.*runs its jobs without partitions/)
    assert.deepEqual([worker.endings, site.call('locate', { queue })], [[], []])
  }
})

test('every call reaches the jobs of all partitions, also at a node that has never seen the queue', () => {
  const site = new Parted('calls', 8, {}, { replicas: 1 })
  site.at = site.followers('q').find(node => node !== site.at)
  const jobs = numbered(20).map(({ data }) => ({
    data,
    id: `j${data}`,
    order: `é${data}`,
    keepResult: true,
  }))
  const producer = { id: 'p', epoch: 1, sequence: 1 }
  const added = site.put([...jobs, {}], { producer })
  assert.deepEqual(
    added.slice(0, 20).map(partitionOf),
    jobs.map(({ order }) => crc32(order) % 8),
  )
  site.at = site.leader('q')
  const again = site.put([...jobs.slice(7), {}], { producer: { ...producer, sequence: 8 } })
  assert.deepEqual(again, added.slice(7))
  assert.equal(site.call('remove', { by: 'entry', name: added[20].entry }), true)
  assert.match(site.call('remove', { by: 'entry', name: '1-0' }).text, /ends with @0 to @7/)
  const worker = site.worker({ concurrency: 20 })
  site.nth(worker, 20)
  assert.deepEqual(
    new Set(worker.jobs.map(job => job.entry)),
    new Set(jobs.map(({ id }) => site.on('get', id).entry)),
  )
  for (const job of worker.jobs) worker.finish(job, { kind: 'rejected', reason: 'no' })
  site.pass(200)
  const first = site.call('list', { listed: 'dead', pageSize: 12 })
  const rest = site.call('list', { listed: 'dead', pageToken: first.nextPageToken })
  assert.deepEqual([first.jobs.length, rest.jobs.length, rest.nextPageToken], [12, 8, ''])
  assert.deepEqual(
    [site.on('retry', 'j3'), site.on('remove', 'j4'), site.on('get', 'j4')],
    [true, true, null],
  )
  const waited = site.begin('wait', { id: 'j3' })
  site.pass(100)
  worker.finish(site.nth(worker, 21), done('7'))
  assert.equal(String(waited().result), '7')
  site.call('configure', { settings: { paused: true } })
  assert.deepEqual([site.call('redrive', { count: 5 }).count, site.call('redrive').count], [5, 13])
  assert.partialDeepStrictEqual(site.call('describe').counts, { waiting: 18, done: 1, dead: 0 })
})

test('a worker with concurrency 1 holds one job, and takes 64 partitions in turn', () => {
  const site = new Parted('one', 64)
  const worker = site.worker()
  site.put(numbered(256))
  for (let i = 1; i <= 65; i += 1) {
    const job = site.nth(worker, i)
    if (i % 16 === 1) assert.equal(site.call('describe').counts.running, 1)
    worker.finish(job, done())
  }
  assert.equal(new Set(worker.jobs.slice(1).map(partitionOf)).size, 64)
})

test('200 idle workers write nothing, and a job wakes only the node that leads it', () => {
  const site = new Parted('idle', 16, {}, { nodes: 5 })
  const workers = numbered(200).map(
    (_, i) => new SimWorker(site.cluster, { queues: ['q'], worker: `w${i}` }, () => 1 + (i % 5)),
  )
  site.pass(5_000)
  assert.ok(workers.every(({ isReady, warnings }) => isReady && warnings.length === 0))
  const before = site.entryCount
  site.pass(30_000)
  assert.equal(site.entryCount, before)
  const sent = []
  for (const node of site.cluster.nodes) {
    const { forwarder } = site.cluster.front(node).broker
    const atLeader = forwarder.atLeader.bind(forwarder)
    forwarder.atLeader = (caller, argv, end) =>
      sent.push(argv.latin1(4)) && atLeader(caller, argv, end)
  }
  site.onKey(site.keys[3], 'XADD KEY * data 1')
  site.pass(200)
  assert.deepEqual(
    workers.flatMap(({ jobs }, i) => jobs.map(() => 1 + (i % 5))),
    [site.leader(site.keys[3])],
  )
  assert.deepEqual(sent, ['COUNT', 'PEEK'])
  assert.ok(site.entryCount <= before + 2)
})

test('a job goes to another node if the first that hears of it has no room', () => {
  const site = new Parted('room', 2)
  const workers = [1, 2, 3].map(node => site.worker({}, () => node))
  site.pass(100)
  for (const i of [0, 1, 1]) {
    site.onKey(site.keys[i], 'XADD KEY * data 1')
    site.pass(100)
  }
  assert.deepEqual(
    workers.map(({ jobs }) => jobs.length),
    [1, 1, 1],
  )
})

for (const [name, fault] of variants(Object.entries({ kill, pause })))
  test(`the other partitions are served while the shard of the name is down: ${name}`, () => {
    const site = new Parted(name, 64, {}, { replicas: 1 })
    const down = site.leader('q')
    site.at = site.followers('q')[0]
    const up = site.keys.filter(key => site.leader(key) !== down).length
    const first = site.worker()
    site.put(numbered(64))
    const end = fault(site, down)
    first.onJob = job => first.finish(job, done())
    for (const job of first.jobs) first.onJob(job)
    site.until('they are done', () => first.jobs.length >= up, 5_000)
    site.until('it tells why', () => /still trying/.test(first.warnings.join()))
    site.pass(5_000)
    assert.deepEqual(first.endings, [])
    first.die()
    const second = site.eager()
    const errors = site.put(numbered(64)).flatMap(({ text }) => text ?? [])
    const inDoubt = errors.filter(text => text.startsWith('INDOUBT')).length
    assert.equal(errors.length, 64 - up)
    assert.equal(second.jobs.length, up)
    assert.match(site.call('describe').text, /of 64 partitions/)
    assert.equal(site.call('describe', { allowPartial: true }).counts.done, 2 * up)
    end()
    site.pass(45_000)
    assert.partialDeepStrictEqual(site.call('describe').counts, {
      done: 64 + up + inDoubt,
      waiting: 0,
    })
  })

test('whoever makes a partition late leaves the settings of a worker alone', () => {
  const site = new Parted('late', 1)
  const settings = { leaseMs: 500, keepFinished: 9 }
  site.worker({ settings })
  assert.deepEqual(site.call('locate', { missing: site.keys[0] }), site.keys)
  assert.partialDeepStrictEqual(site.call('describe').settings, settings)
})

test('a queue that was made again while its worker was busy gets the settings of that worker', () => {
  const site = new Parted('again', 1)
  const settings = { leaseMs: 20_000, maxDeliveries: 77 }
  site.put(numbered(3))
  const worker = site.worker({ settings })
  const job = site.nth(worker, 1)
  site.call('delete')
  site.call('locate', { partitions: 1 })
  site.put([{}])
  worker.finish(job, done())
  site.pass(200)
  assert.partialDeepStrictEqual(site.call('describe').settings, settings)
})

test('idle workers wake at the end of a delay, a backoff and a pause', () => {
  const site = new Parted('wake', 2, { backoffMs: [300, 300] })
  const worker = site.worker()
  site.put([{ delayMs: 300 }])
  for (const i of [1, 2]) worker.finish(site.nth(worker, i), { kind: 'failed', reason: 'no' })
  site.call('configure', { settings: { paused: true } })
  site.pass(2_000)
  assert.equal(worker.jobs.length, 2)
  site.call('configure', { settings: { paused: false } })
  site.until('the third attempt', () => worker.jobs.length === 3, 100)
})

test('a last attempt is alone in its worker', () => {
  const site = new Parted('alone', 4, { leaseMs: 400, maxDeliveries: 2, backoffMs: [0, 0] })
  const add = (i, data) => site.onKey(site.keys[i], `XADD KEY * data ${data}`)
  const crashed = site.worker()
  add(0, 'poison')
  site.nth(crashed, 1)
  const worker = site.worker({ concurrency: 5 })
  add(1, 'before')
  crashed.die()
  site.pass(3_000)
  add(0, 'after')
  for (const data of ['before', 'poison', 'after']) {
    site.pass(2_500)
    assert.deepEqual(
      [...worker.running.values()].map(job => String(job.data)),
      [data],
    )
    if (data === 'poison') worker.reopen()
    site.pass(500)
    assert.equal(worker.running.size, 1)
    worker.finish(worker.jobs.at(-1), done())
  }
})

test('each group gets every job, and a new one replays from a time', () => {
  const site = new Parted('topic', 4, { groups: ['search'], retentionMs: 20_000 })
  site.onKey(site.keys[1], 'DEL KEY')
  site.put(numbered(8))
  site.eager()
  site.pass(1_000)
  const time = Math.min(...site.put(numbered(4)).map(({ entry }) => Number.parseInt(entry, 10)))
  site.nth(site.eager({ group: 'search' }), 12)
  assert.equal(site.call('seek', { group: 'audit', time }), null)
  const audit = site.eager({ group: 'audit' })
  site.pass(500)
  assert.equal(audit.jobs.length, 4)
  site.call('seek', { group: 'audit', time: 0 })
  site.nth(audit, 16)
  site.call('configure', { settings: { groups: ['unused'] } })
  site.pass(25_000)
  assert.equal(site.onKey(site.keys[1], 'XLEN KEY'), 3)
  assert.equal(site.call('delete', { group: 'unused' }), true)
  site.pass(1_000)
  assert.equal(site.onKey(site.keys[1], 'XLEN KEY'), 0)
  assert.deepEqual(site.call('describe').settings.groups.sort(), ['audit', 'search'])
})

test('a deletion takes all keys, and a worker waits for the next queue of that name', () => {
  const site = new Parted('deletion', 4)
  const worker = site.worker({ concurrency: 2, relocates: true })
  assert.match(worker.endings[0], /^TRYAGAIN/)
  site.put([{ id: 'a' }, { id: 'b' }, { id: 'c', delayMs: 1_000 }])
  worker.finish(site.nth(worker, 2), { kind: 'rejected', reason: 'no' })
  site.put([{ id: 'a' }], { queue: 'plain' })
  site.onKey('{plain}:job:mine', 'SET KEY 1')
  assert.deepEqual(
    ['q', 'plain', 'q'].map(queue => site.call('delete', { queue })),
    [true, true, false],
  )
  site.pass(3_000)
  worker.reopen()
  site.pass(3_000)
  assert.match(site.call('locate', { missing: site.keys[0] }).text, /was deleted/)
  assert.deepEqual([site.keyCount, worker.jobs[0].cancelled], [1, 'lost'])
  site.call('locate', { partitions: 7 })
  site.put([{ id: 'a' }])
  assert.equal(site.nth(worker, 3).id, 'a')
  site.onKey('q', 'XJOB DROP KEY BEGIN')
  assert.match(site.call('configure', { settings: {} }).text, /being deleted/)
  assert.deepEqual([site.call('delete'), site.keyCount], [true, 1])
})

test('workers and producers need one more command, and the keys of the partitions', () => {
  const site = new Parted('rights', 4)
  const allow = rules => {
    site.redis(`ACL SETUSER default ${rules}`)
    site.pass(500)
  }
  allow(
    'resetkeys ~q -@all +acl +xadd +xgroup|create +xgroup|cfgset +xcfgset +xreadgroup +xack +xnack +xclaim',
  )
  assert.match(site.worker().endings[0], /^WRONGTYPE.*xjob\|partitions/)
  allow('+xjob|partitions')
  assert.match(site.worker().endings[0], /^NOPERM/)
  assert.match(site.put([{}])[0].text, /^NOPERM/)
  allow('~q:*')
  site.put([{}])
  site.nth(site.worker({ partitions: [4] }), 1)
})

test('idle workers write nothing, also with more waits than their node forwards', () => {
  const site = new Parted('many', 4, {}, { shards: 1 })
  site.put([{ id: 'a' }], { queue: 'plain' })
  for (let i = 0; i < 1_024; i += 1) site.begin('wait', { queue: 'plain', id: 'a' })
  const worker = site.worker()
  site.pass(1_500)
  const before = site.entryCount
  site.pass(3_000)
  assert.equal(site.entryCount, before)
  site.put([{}])
  site.nth(worker, 1)
})

test('many searches for jobs with an order leave room to forward other commands', () => {
  const site = new Parted('searches', 64, {}, { shards: 1 })
  const jobs = numbered(100).map(({ data }) => ({ id: `j${data}`, order: data }))
  const added = site.put(jobs)
  const errors = new Set()
  const { forwarder } = site.cluster.front(site.at).broker
  const atLeader = forwarder.atLeader.bind(forwarder)
  forwarder.atLeader = (caller, argv, end) =>
    atLeader(caller, argv, reply => {
      if (reply.kind === 'error') errors.add(reply.text)
      end(reply)
    })
  const calls = jobs.map(({ id }) => site.begin('get', { by: 'id', name: id }))
  assert.deepEqual(
    calls.map(call => call().entry),
    added.map(({ entry }) => entry),
  )
  assert.deepEqual([...errors], [])
})

test('a missing right is named, and leaves no queue half deleted', () => {
  const site = new Parted('halves', 2)
  site.redis('ACL SETUSER default -unlink')
  site.pass(500)
  assert.match(site.call('delete').text, /^NOPERM.*unlink/)
  assert.equal(site.call('configure', { settings: {} }), null)
  site.redis('ACL SETUSER default -xgroup|create')
  site.pass(500)
  assert.match(site.call('locate', { queue: 'new', partitions: 2 }).text, /^NOPERM/)
  assert.deepEqual(site.call('locate', { queue: 'new' }), [])
  for (const key of site.keys) site.onKey(key, 'DEL KEY')
  assert.match(site.put([{}])[0].text, /^ERR.*NOPERM.*xgroup\|create/)
})

test('a user without the keys creates nothing, and is not told what the node remembers', () => {
  const site = new Parted('keys', 4, {}, { replicas: 1 })
  site.at = site.followers('q')[0]
  site.call('locate')
  site.redis('ACL SETUSER default resetkeys ~new')
  site.pass(500)
  const before = site.keyCount
  for (const call of ['locate', 'configure'])
    assert.match(
      site.call(call, { queue: 'new', partitions: 4, settings: {} }).text,
      /^NOPERM.* ~new ~new:\*$/,
    )
  assert.equal(site.keyCount, before)
  pause(site, site.leader('q'))
  for (const _ of ['asked', 'trusted']) assert.match(site.call('locate').text, /^NOPERM/)
})

test('a busy worker gives its settings to a queue that was made again behind its back', () => {
  const site = new Parted('unseen', 4)
  site.put(numbered(20))
  const worker = site.worker({ concurrency: 1, settings: { maxDeliveries: 77 } })
  const first = site.nth(worker, 1)
  site.call('delete')
  site.call('locate', { partitions: 4 })
  site.put(numbered(4))
  worker.onJob = job => worker.finish(job, done())
  worker.onJob(first)
  site.nth(worker, 5)
  for (const queue of site.keys)
    assert.equal(site.call('describe', { queue }).settings.maxDeliveries, 77)
})

test('full nodes delete a group and a queue', () => {
  const site = new Parted('full', 2, { groups: ['unused'] })
  site.put([{ id: 'a' }, { id: 'b' }])
  for (const node of site.cluster.nodes) new RedisClient(site, node).ask('CONFIG SET maxmemory 1')
  site.pass(2_000)
  assert.match(site.call('delete', { group: 'unused' }).text, /^OOM the group is deleted/)
  assert.deepEqual(site.call('describe').settings.groups, [])
  assert.deepEqual([site.call('delete'), site.keyCount], [true, 0])
})

test('stored settings of another shape count as none', () => {
  const site = new Parted('edited', 1)
  for (const text of ['{"groups":null}', '{"backoffMs":[]}', '{"rate":[0,0,"PAUSE",-1]}']) {
    site.onKey('q:settings{q}', `SET KEY ${text}`)
    site.onKey(site.keys[0], 'DEL KEY')
    assert.deepEqual(site.call('locate', { missing: site.keys[0] }), site.keys)
    assert.equal(site.call('describe').settings.paused, false)
  }
})

test('a search passes over a shard that is down, and does not call its jobs unknown', () => {
  const site = new Parted('search', 8, {}, { replicas: 1 })
  const down = site.leader('q')
  site.at = site.followers('q')[0]
  const jobs = numbered(20).map(({ data }) => ({ id: `j${data}`, order: data }))
  const isUp = added => site.leader(site.keys[partitionOf(added)]) !== down
  const expected = site.put(jobs).map(added => (isUp(added) ? 'waiting' : 'error'))
  pause(site, down)
  const found = jobs.map(({ id }) => site.begin('get', { by: 'id', name: id })).map(call => call())
  assert.deepEqual(
    found.map(({ state, kind }) => state ?? kind),
    expected,
  )
})
