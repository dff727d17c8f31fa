// Several services share a queue: they start in any order, and disagree about its options.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { partitionKeysOf, settingsKeyOf } from '../../src/base/partitions.ts'
import { done } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'
import { kill, pause } from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'

const DEFAULTS = { leaseMs: 30_000, maxDeliveries: 5, backoffMs: [1_000, 60_000], rate: [0, 0] }
const OWN = { leaseMs: 8_000, maxDeliveries: 20, backoffMs: [10, 20] }

class Services extends Site {
  constructor(name, partitions, knobs = {}) {
    super(name, { shards: 3, ...knobs })
    this.pass(6_000)
    if (partitions) assert.equal(this.call('configure', { partitions, settings: {} }), null)
  }

  onKey(key, line) {
    return new RedisClient(this, this.leader(key)).ask(line.replace(/\bKEY\b/, key))
  }

  eager(open = {}, node = undefined) {
    const worker = this.worker(open, node)
    worker.onJob = job => worker.finish(job, done('1'))
    for (const job of [...worker.running.values()]) worker.onJob(job)
    return worker
  }

  stop(worker) {
    worker.send({ drain: true })
    this.until('the worker has ended', () => worker.endings.includes('OK'))
  }

  expect(settings) {
    assert.partialDeepStrictEqual(this.call('describe').settings, settings)
  }

  get keyCount() {
    const replicas = this.cluster.machines.flatMap(({ node }) => [...(node?.replicas() ?? [])])
    return replicas
      .filter(({ isLeader, shard }) => isLeader && shard > 0)
      .reduce((sum, { machine }) => sum + machine.keyspace.size, 0)
  }
}

for (const partitions of [0, 4]) {
  const kind = partitions ? 'a partitioned queue' : 'a plain queue'

  test(`${kind} keeps its jobs for workers, although a further group has finished them first`, () => {
    const site = new Services(`first ${partitions}`, partitions)
    site.put(numbered(20))
    site.nth(site.eager({ group: 'search' }), 20)
    site.pass(500)
    site.nth(site.eager(), 20)
    site.pass(500)
    assert.partialDeepStrictEqual(site.call('describe').counts, { waiting: 0, done: 20 })
  })

  test(`in ${kind}, a worker's time limit is that of its own group`, () => {
    const site = new Services(`limits ${partitions}`, partitions)
    site.call('configure', { settings: { groups: ['search', 'audit'], timeoutMs: 5_000 } })
    const [billing, audit] = [site.worker(), site.worker({ group: 'audit' })]
    const search = site.worker({ group: 'search', settings: { timeoutMs: 300 } })
    site.put([{}])
    const jobs = [billing, audit, search].map(worker => site.nth(worker, 1))
    const reasons = () => jobs.map(({ cancelled }) => cancelled)
    site.pass(1_500)
    assert.deepEqual(reasons(), [undefined, undefined, 'timeout'])
    site.expect({ timeoutMs: 5_000 })
    site.pass(4_000)
    assert.deepEqual(reasons(), ['timeout', 'timeout', 'timeout'])
    assert.match(site.worker({ group: 'search' }).warnings[0], /inherits timeoutMs 300/)
  })

  test(`in ${kind}, a worker is told when it changes a value that others have given`, () => {
    const site = new Services(`conflicts ${partitions}`, partitions)
    const changes = ({ warnings }) => warnings.map(line => /changes (.*), for/.exec(line)?.[1])
    site.call('configure', { settings: { leaseMs: 9_000, timeoutMs: 700, keepFinished: 4 } })
    const settings = { leaseMs: 8_000, maxDeliveries: 2, timeoutMs: 800, keepFinished: -1 }
    const first = site.worker({ settings })
    assert.deepEqual(changes(first).sort(), [
      'keepFinished from 4 to all',
      'leaseMs from 9000 to 8000',
      'timeoutMs from 700 to 800',
    ])
    const twin = site.worker({ settings })
    assert.deepEqual(twin.warnings, [])
    const rival = site.worker({ settings: { ...settings, maxDeliveries: 4 } })
    assert.deepEqual(changes(rival), ['maxDeliveries from 2 to 4'])
    for (const worker of [first, twin, rival]) site.stop(worker)
    assert.deepEqual(site.worker({ settings }).warnings, [])
  })

  test(`in ${kind}, options stay while the worker that gave them runs, and no longer`, () => {
    const site = new Services(`inherits ${partitions}`, partitions)
    const settings = { ...OWN, ...(partitions ? {} : { rate: [1, 500] }) }
    const first = site.worker({ settings: { ...settings, keepFinished: -1 } })
    site.pass(60_000)
    const second = site.worker({}, () => site.leader('q'))
    site.expect({ ...settings, keepFinished: -1 })
    const names = second.warnings.map(line => /inherits (\w+) .* To clear that/.exec(line)?.[1])
    assert.deepEqual(names, [...Object.keys(settings), 'keepFinished'])
    site.worker({ group: 'search' })
    site.expect({ ...settings, keepFinished: -1 })
    site.stop(first)
    site.worker()
    site.expect({ ...DEFAULTS, keepFinished: -1 })
    site.worker({ group: 'search', settings: { keepFinished: 3 } })
    site.worker()
    site.expect({ keepFinished: 3 })
  })
}

test('a worker that was killed holds no option, but one whose call has only broken does', () => {
  const site = new Services('lost')
  const first = site.worker({ settings: OWN })
  first.die()
  site.pass(50)
  site.cluster.scheduler.after(1_500_000, 0, 'the worker is back', () => first.reopen())
  site.worker()
  site.expect(OWN)
  first.die()
  site.pass(50)
  assert.deepEqual(site.worker().warnings, [])
  site.expect(DEFAULTS)
  first.reopen()
  site.pass(500)
  site.expect(OWN)
})

test('a worker that resumes undoes no later change', () => {
  const site = new Services('resumes')
  const first = site.worker({ settings: { ...OWN, timeoutMs: 700, keepFinished: 9 } })
  site.worker({ settings: { maxDeliveries: 5, keepFinished: 0 } })
  site.call('configure', { settings: { leaseMs: 30_000, timeoutMs: 900 } })
  first.reopen()
  site.pass(500)
  site.expect({ ...OWN, maxDeliveries: 5, leaseMs: 30_000, timeoutMs: 900, keepFinished: 0 })
})

test('a new leader resets no option of a worker that was connected to the old one', () => {
  const site = new Services('failover')
  const leader = site.leader('q')
  const [other, third] = site.followers('q')
  let node = leader
  site.at = third
  site.worker({ settings: OWN }, () => node)
  node = other
  kill(site, leader)
  site.worker()
  site.expect(OWN)
})

test('a copy by DUMP keeps its settings and its history', () => {
  const site = new Services('dump')
  const settings = { leaseMs: 600_000, maxDeliveries: 50, timeoutMs: 9_000, keepFinished: -1 }
  site.call('configure', { settings })
  site.put(numbered(20))
  site.nth(site.eager(), 20)
  site.pass(500)
  const copy = "EVAL return(redis.call('RESTORE',KEYS[2],0,redis.call('DUMP',KEYS[1]))) 2 q {q}copy"
  assert.equal(site.onKey('q', copy), 'OK')
  assert.deepEqual(site.worker({ queues: ['{q}copy'] }).warnings, [])
  assert.partialDeepStrictEqual(site.call('describe', { queue: '{q}copy' }).settings, settings)
  assert.equal(site.onKey('q', 'XLEN {q}copy'), 20)
})

test('an empty queue gets partitions while its workers run, and keeps its groups and settings', () => {
  const site = new Services('conversion')
  const stored = { maxDeliveries: 7, timeoutMs: 9_000, groups: ['audit'] }
  site.call('configure', { settings: stored })
  const billing = site.eager({ settings: { leaseMs: 8_000 }, relocates: true })
  const search = site.eager({ group: 'search' })
  site.put([{}])
  assert.match(site.call('configure', { partitions: 8, settings: {} }).text, /q has entries/)
  const audit = site.eager({ group: 'audit' })
  site.nth(audit, 1)
  site.stop(audit)
  assert.ok(site.put(numbered(16), { partitions: 8 }).every(({ entry }) => entry.includes('@')))
  for (const worker of [billing, search]) site.nth(worker, 17)
  site.nth(site.eager({ group: 'audit' }), 16)
  site.expect({ ...stored, leaseMs: 8_000, groups: ['audit', 'search'] })
})

test('a queue that holds a job in any state stays plain, and the error says why', () => {
  const site = new Services('stays')
  const refusal = queue => site.call('configure', { queue, partitions: 2, settings: {} }).text
  site.put([{ delayMs: 1e6 }], { queue: 'delayed' })
  assert.match(refusal('delayed'), /delayed has delayed jobs or schedules/)
  site.worker({ queues: ['limited'], settings: { rate: [1, 500] } })
  assert.match(refusal('limited'), /limited has a rate/)
  site.put([{}], { queue: 'failed' })
  const worker = site.worker({ queues: ['failed'] })
  worker.finish(site.nth(worker, 1), { kind: 'rejected', reason: 'no' })
  site.pass(200)
  assert.match(refusal('failed'), /failed has dead jobs/)
  site.onKey('log', 'XGROUP CREATE KEY readers 0 MKSTREAM')
  assert.match(refusal('log'), /log has the group readers/)
  site.call('configure', { queue: 'held', settings: { groups: ['search'] } })
  site.onKey('held', 'XGROUP CFGSET KEY search PAUSE -1')
  assert.match(refusal('held'), /held has paused the group search/)
})

test('after DEL of the list, every acknowledged job reaches a worker', () => {
  const site = new Services('unlisted', 8)
  const keys = site.call('locate')
  site.put(numbered(4))
  assert.equal(site.onKey('q', 'DEL KEY'), 1)
  site.at = site.followers()[1]
  for (const options of ['', 'DELAY 1 ', 'JOB 1000 '])
    assert.match(site.onKey('q', `XADD KEY ${options}* data 1 id a`), /^-WRONGTYPE/)
  const worker = site.eager()
  for (const key of keys) site.onKey(key, 'XADD KEY NOMKSTREAM * data 1')
  site.put(numbered(4))
  site.nth(worker, 16)
  assert.equal(site.onKey('q', 'EXISTS KEY'), 0)
  assert.match(site.call('configure', { partitions: 4, settings: {} }).text, /has 8 partitions/)
  site.onKey('q', 'XGROUP CREATE KEY workers 0 MKSTREAM')
  assert.equal(site.call('configure', { partitions: 8, settings: {} }), null)
  assert.deepEqual(site.onKey('q', 'LRANGE KEY 0 -1'), keys)
  site.stop(worker)
  site.onKey('q', 'DEL KEY')
  assert.equal(site.call('delete'), true)
  assert.equal(site.keyCount, 0)
})

test('a deletion that overlaps the creation leaves no partition behind', () => {
  for (let delayUs = 0; delayUs < 40_000; delayUs += 8_000) {
    const site = new Services(`overlap ${delayUs}`)
    const { broker } = site.cluster.front(site.at)
    const atLeader = broker.forwarder.atLeader.bind(broker.forwarder)
    const held = []
    // The creator stalls after it has written the list.
    broker.forwarder.atLeader = (caller, argv, end) => {
      if (!argv.is(argv.count - 1, 'NX')) return atLeader(caller, argv, end)
      held.push(() => atLeader(caller, argv, end))
      return () => {}
    }
    const creation = site.begin('configure', { partitions: 16, settings: {} })
    site.until('the list is written', () => held.length === 16)
    const { process } = site.cluster.front(site.at)
    site.at = site.leader()
    const deletion = site.begin('delete')
    for (const send of held) process.deliver(delayUs * 4, 'the creator goes on', send)
    assert.deepEqual([deletion(), creation()], [true, null])
    assert.equal(site.keyCount, 0, `after ${delayUs} µs`)
  }
})

test('two services that configure partitions at once lose no group', () => {
  const site = new Services('at once')
  const calls = ['a', 'b'].map(name =>
    site.begin('configure', { partitions: 2, settings: { groups: [name] } }),
  )
  assert.deepEqual(
    calls.map(call => call()),
    [null, null],
  )
  assert.deepEqual(JSON.parse(site.onKey('q', `GET ${settingsKeyOf('q')}`)).groups.sort(), [
    'a',
    'b',
  ])
  for (const key of partitionKeysOf('q', 2))
    assert.equal(site.onKey(key, 'XINFO GROUPS KEY').length, 3)
})

test('setting a queue up needs the rights of the commands that did it before, and no others', () => {
  const site = new Services('rights')
  const rights = ['+xgroup|create', '+xgroup|cfgset', '+xcfgset']
  const grant = commands => {
    site.onKey('q', `ACL SETUSER default -@all +acl +xreadgroup ${commands.join(' ')}`)
    site.pass(500)
  }
  for (const missing of rights) {
    grant(['+xjob', ...rights.filter(right => right !== missing)])
    const denial = `NOPERM User default has no permissions to run the '${missing.slice(1)}' command`
    assert.deepEqual(site.worker().endings, [denial])
    assert.equal(site.call('configure', { settings: {} }).text, denial)
  }
  assert.equal(site.keyCount, 0)
  grant(rights)
  site.worker({ settings: OWN })
  site.pass(20_000)
  assert.equal(site.worker().warnings.length, 3)
})

test('a worker that has moved to another node for its partitions holds no option once it has stopped', () => {
  const site = new Services('relocated', 4)
  const first = site.worker({ settings: OWN, relocates: true })
  site.until('the worker is ready', () => first.isReady)
  assert.match(first.endings[0], /^TRYAGAIN The queue has partitions/)
  site.stop(first)
  assert.deepEqual(site.worker().warnings, [])
  site.expect(DEFAULTS)
})

test('a seek into the future skips only the jobs that exist', () => {
  const site = new Services('future')
  site.put(numbered(2))
  assert.equal(site.call('seek', { group: 'workers', time: 4e12 }), null)
  site.put([{ data: '7' }])
  assert.equal(site.nth(site.worker(), 1).data.toString(), '7')
})

test('deleting a queue that was once plain frees the ids of that time', () => {
  const site = new Services('former ids')
  assert.equal(site.call('configure', { partitions: 2, settings: {} }), null)
  // Below KEEPING_LEVEL a queue has got partitions although it had ids.
  assert.equal(site.onKey('{q}:id:x', 'SET KEY 1-0 PX 86400000'), 'OK')
  assert.equal(site.call('delete'), true)
  assert.equal(site.keyCount, 0)
  assert.equal(site.put([{ id: 'x' }])[0].duplicate, false)
})

test('a worker that resumes on an empty stream finds the partitions that have lost their list', () => {
  const site = new Services('resumes unlisted')
  const worker = site.eager()
  const [key] = partitionKeysOf('q', 1)
  site.onKey(key, 'XADD KEY * data 1')
  worker.reopen()
  site.nth(worker, 1)
})

test('a worker with a shorter lease takes no running job from another, but that of a dead one', () => {
  for (const isDead of [false, true]) {
    const site = new Services(`shorter lease ${isDead}`)
    const first = site.worker()
    site.put([{}])
    const job = site.nth(first, 1)
    site.pass(5_000)
    if (isDead) first.die()
    const second = site.worker({ settings: { leaseMs: 300, backoffMs: [0, 0] } })
    site.pass(4_000)
    assert.deepEqual([second.jobs.length, job.cancelled], [Number(isDead), undefined])
  }
})

test('a wait by entry does not call its job unknown when a newer one with its id is removed', () => {
  const site = new Services('wait by entry')
  const [{ entry }] = site.put([{ id: 'a' }], { rememberMs: 100 })
  const waiting = site.begin('wait', { id: entry })
  site.pass(500)
  const [newer] = site.put([{ id: 'a' }])
  assert.equal(site.call('remove', { by: 'entry', name: newer.entry }), true)
  assert.match(waiting().text, /^ERR the job needs an id/)
})

test('a list that a node remembers hides no job of a plain queue that has taken the name', () => {
  const site = new Services('stale list', 2)
  const [stale, leader] = [site.at, site.leader('q')]
  site.at = leader
  assert.equal(site.call('delete'), true)
  site.put([{ id: 'a' }])
  site.pass(500)
  site.at = stale
  pause(site, leader)
  assert.equal(site.on('get', 'a')?.state, 'waiting')
})
