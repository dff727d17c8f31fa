// Steps, sleeps and signals: what is recorded, when a job runs again, and what frees it all.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { hashLimits } from '../../src/machine/stream/journal/journal.ts'
import { windowLimits } from '../../src/machine/stream/tenants/window.ts'
import { done } from './job-callers.ts'
import { children, HandlerSite, permanent, sleep, step, waitFor } from './job-handlers.ts'
import { crashAll, kill } from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'

const LIMITS = [{ ...hashLimits }, { ...windowLimits }]
afterEach(() => {
  Object.assign(hashLimits, LIMITS[0])
  Object.assign(windowLimits, LIMITS[1])
})

const QUICK = { settings: { backoffMs: [10, 10], maxDeliveries: 2 } }
const say = (site, line, key = 'q') => new RedisClient(site, site.leader(key)).ask(line)

function assertEmptied(site) {
  site.pass(5_000)
  assert.equal(say(site, 'EXISTS {q}:@cells'), 0)
  for (const { machine } of site.leaders)
    assert.equal(machine.keyspace.inspect('q')?.queue?.journals?.size ?? 0, 0)
  site.finish([])
}

for (const partitions of [undefined, 4])
  test(`a step is recorded once, across a failure, a sleep and a restart, with ${partitions ?? 'no'} partitions`, () => {
    const site = new HandlerSite('steps', partitions ? { shards: 3 } : {})
    site.call('configure', { partitions, settings: {} })
    let [runs, failures] = [0, 0]
    site.work(
      'q',
      function* () {
        const first = yield step('one', () => ({ run: ++runs }))
        if (failures++ === 0) throw new Error('not yet')
        yield sleep('nap', 20_000)
        return [first, yield step('two', () => undefined), yield waitFor('go')]
      },
      QUICK,
    )
    site.start('a')
    const asleep = site.reaches('a', 'parked')
    assert.equal(asleep.waitsFor, 'nap')
    assert.deepEqual(
      asleep.cells.map(({ name, kind, state, value }) => [name, kind, state, value?.toString()]),
      [
        ['one', 'step', 'done', '{"run":1}'],
        ['nap', 'sleep', 'waiting', undefined],
      ],
    )
    assert.equal(asleep.dueAt, asleep.cells[1].startedAt + 20_000)
    crashAll('power-hard')(site, 0)()
    site.pass(25_000)
    const waiting = site.reaches('a', 'parked')
    assert.deepEqual([waiting.waitsFor, waiting.dueAt], ['go', 0])
    assert.equal(site.call('list', { listed: 'delayed' }).jobs[0].waitsFor, 'go')
    assert.equal(site.signal('a', 'go', 'now'), 'accepted')
    assert.deepEqual(site.resultOf('a'), [{ run: 1 }, null, 'now'])
    assert.equal(runs, 1)
    assertEmptied(site)
  })

test('parking forgives failed attempts, and the attempts after it count again', () => {
  const site = new HandlerSite('forgiving')
  const deliveries = []
  site.work(
    'q',
    function* ({ delivery }) {
      deliveries.push(delivery)
      for (let i = 0; i < 3; i += 1) yield sleep(`nap ${i}`, 50)
      throw new Error('always')
    },
    QUICK,
  )
  site.start('a')
  assert.equal(site.reaches('a', 'dead').cells.length, 3)
  assert.deepEqual(deliveries, [1, 2, 3, 4, 5])
})

test('a signal is kept wherever its job is, the first value wins, and one after the timeout is late', () => {
  windowLimits.jobs = 1
  const site = new HandlerSite('signals')
  site.start('delayed', null, { delayMs: 1_000 })
  assert.equal(site.signal('delayed', 'go', 1), 'accepted')
  site.start('waiting')
  for (const id of ['first', 'in backlog']) site.start(id, null, { tenant: 't' })
  const plain = site.put([{}])[0].entry
  assert.match(site.job('in backlog', { tenant: 't' }).entry, /^tenant:/)
  assert.equal(site.signal('in backlog', 'go', 2, { tenant: 't' }), 'accepted')
  assert.match(site.signal('in backlog', 'go', 2).text, /no such job/)
  assert.equal(site.signal(plain, 'go', 4), 'accepted')
  assert.deepEqual(
    [3, 3, 9].map(value => site.signal('waiting', 'go', value)),
    ['accepted', 'accepted', 'duplicate'],
  )
  const got = []
  site.work('q', function* () {
    const value = yield waitFor('go', 2_000)
    yield waitFor('end', value === undefined ? undefined : 0)
    got.push(value)
    return value
  })
  assert.deepEqual([site.resultOf('delayed'), site.resultOf('waiting')], [1, 3])
  assert.equal(site.resultOf('in backlog', { tenant: 't' }), 2)
  assert.deepEqual(got.sort(), [1, 2, 3, 4])
  site.pass(2_500)
  assert.equal(site.signal('first', 'go', 5, { tenant: 't' }), 'late')
  for (const id of ['waiting', 'nobody']) assert.match(site.signal(id, 'go', 1).text, /no such job/)
  assert.equal(site.call('remove', { by: 'id', name: 'first', tenant: 't' }), true)
  assertEmptied(site)
})

test('a signal that comes between the answer and the parking wakes the job at once', () => {
  const site = new HandlerSite('race')
  const { worker } = site.work('q', () => null)
  worker.onJob = () => {}
  site.start('a')
  const job = site.nth(worker, 1)
  worker.send({ cells: [{ token: job.token, call: 1, name: 'go', kind: 'signal' }] })
  site.pass(100)
  site.signal('a', 'go', 1)
  worker.finish(job, { kind: 'parked', cells: ['go'] })
  assert.equal(site.nth(worker, 2).delivery, 2)
})

test('waits that run together wake their job one by one, and names whose hashes are equal stay apart', () => {
  hashLimits.hashes = 2
  const site = new HandlerSite('together')
  site.work('q', function* () {
    return yield [
      ...['a', 'b', 'c'].map(name => step(name, () => name)),
      waitFor('x'),
      waitFor('y'),
    ]
  })
  site.start('j')
  site.reaches('j', 'parked')
  site.signal('j', 'y', 2)
  site.pass(100)
  assert.equal(site.reaches('j', 'parked').waitsFor, 'x')
  site.signal('j', 'x', 1)
  assert.deepEqual(site.resultOf('j'), ['a', 'b', 'c', 1, 2])
})

for (const useTable of [true, false])
  test(`a job keeps its id while it sleeps and while it is dead, ${useTable ? 'in the table' : 'as a string'}`, () => {
    const site = new HandlerSite('ids')
    let runs = 0
    site.work('q', function* ({ delivery }) {
      const run = yield step('one', () => ++runs)
      yield sleep('nap', 5_000)
      if (delivery === 2) throw permanent('once')
      return run
    })
    const add = () => site.put([{ id: 'a', keepResult: true }], { useTable, rememberMs: 500 })[0]
    add()
    site.pass(2_000)
    assert.equal(add().duplicate, true)
    site.reaches('a', 'dead')
    site.pass(2_000)
    assert.equal(add().duplicate, true)
    assert.equal(site.on('retry', 'a'), true)
    assert.equal(site.resultOf('a'), 1)
    site.pass(2_000)
    assert.equal(add().duplicate, false)
    site.pass(100)
    assert.equal(runs, 2)
  })

for (const tenant of [undefined, 't'])
  test(`a signal by id goes to the parked job before the one that replace has added, with tenant ${tenant}`, () => {
    const site = new HandlerSite('replace')
    const got = []
    site.work('q', function* ({ data }) {
      got.push([data, yield waitFor('go')])
    })
    const add = data => site.start('a', data, { tenant, replace: true, order: 'a', delayMs: 10 })
    add('old')
    site.reaches('a', 'parked', { tenant })
    add('new')
    for (const value of [1, 2]) {
      site.pass(200)
      assert.equal(site.signal('a', 'go', value, { tenant }), 'accepted')
    }
    site.reaches('a', 'done', { tenant })
    assert.deepEqual(got, [
      ['old', 1],
      ['new', 2],
    ])
  })

test('an attempt that has lost its lease records nothing, and its late success does not end the job', () => {
  const site = new HandlerSite('fence')
  const settings = { leaseMs: 500, backoffMs: [1, 1] }
  const stale = site.worker({ takesCells: true, settings })
  const answers = []
  stale.answersPings = false
  stale.onFrame = ({ cells }) => answers.push(...cells)
  site.start('a')
  const [first] = [site.nth(stale, 1)]
  site.work(
    'q',
    function* () {
      return [yield step('one', () => 'new'), yield waitFor('go')]
    },
    { settings },
  )
  site.reaches('a', 'parked')
  const value = Buffer.from('"old"')
  stale.send({ cells: [{ token: first.token, call: 1, name: 'two', kind: 'result', value }] })
  site.until('the answer', () => answers.length > 0)
  assert.deepEqual([answers[0].kind, answers[0].isPermanent], ['error', false])
  stale.finish(first, done('0'))
  assert.equal(say(site, `XACK q workers OWNER w1 DELIVERY 1 ${first.entry}`), 0)
  stale.send({ drain: true })
  site.pass(200)
  assert.equal(site.reaches('a', 'parked').cells.length, 2)
  site.signal('a', 'go', 1)
  assert.deepEqual(site.resultOf('a'), ['new', 1])
})

test('a worker that wakes without its lease is not told to run a step that its successor has stored', () => {
  const site = new HandlerSite('frozen')
  const settings = { leaseMs: 500, backoffMs: [1, 1] }
  const stale = site.worker({ takesCells: true, settings })
  const answers = []
  stale.onFrame = ({ cells }) => answers.push(...cells)
  site.start('a')
  const { token } = site.nth(stale, 1)
  const ask = name => {
    const call = answers.length + 1
    stale.send({ cells: [{ token, call, name, kind: 'step' }] })
    site.until('the answer', () => answers.length === call)
    return answers.at(-1).kind
  }
  assert.equal(ask('one'), 'empty')
  stale.answersPings = false
  const handler = function* () {
    return [yield step('two', () => 'new'), yield waitFor('go')]
  }
  site.work('q', handler, { settings })
  site.reaches('a', 'parked')
  assert.equal(ask('two'), 'error')
})

test('a job with a journal waits for a worker that takes cells, also within a batch', () => {
  const site = new HandlerSite('old workers')
  const jobs = Array.from({ length: 20 }, (_, i) => ({ id: `j${i}` }))
  site.put(jobs, { isBatch: true, useTable: true })
  site.signal('j7', 'go', 1)
  const old = site.worker({ concurrency: 20, takesSeries: true, takesFullSeries: true })
  site.nth(old, 19)
  old.finishAll(old.jobs)
  site.pass(3_000)
  assert.equal(old.jobs.filter(({ id }) => id === 'j7').length, 0)
  assert.match(old.warnings.join(), /steps or signals/)
  old.die()
  site.work('q', function* () {
    yield waitFor('go')
  })
  site.reaches('j7', 'done')
  assertEmptied(site)
})

test('each mistake is a permanent error that names its cause', () => {
  const site = new HandlerSite('mistakes')
  const plans = {
    twice: [[step('a', () => 1), step('a', () => 2)], /name twice/],
    kind: [[step('go', () => 1)], /for a signal, so it cannot name a step/],
    empty: [[sleep('', 1)], /1 to 256 bytes/],
    long: [[sleep('past', -1), sleep('a', 2 ** 50)], /time of a sleep/],
    large: [[step('a', () => 'x'.repeat(1024 * 1024))], /at most 1048576 bytes/],
    many: [Array.from({ length: 1_001 }, (_, i) => step(`s${i}`, () => i)), /at most 1000 steps/],
  }
  for (const id of Object.keys(plans)) site.start(id)
  site.signal('kind', 'go', 1)
  const handle = function* ({ id }) {
    for (const request of plans[id]?.[0] ?? [step('a', () => 1)]) yield request
  }
  site.work('q', handle)
  for (const [id, [, error]] of Object.entries(plans)) {
    const job = site.reaches(id, 'dead')
    assert.match(job.error, error)
    assert.equal(job.deliveries, 1)
  }
  assert.equal(site.job('long').cells[0].state, 'done')
  assert.equal(site.job('many').cells.length, 1_000)
  assert.match(site.signal('many', 'more', 1).text, /at most 1000 steps/)
  assert.match(site.signal('twice', 'a', 1).text, /for a step, so it cannot name a signal/)
  site.work('q', handle, { group: 'audit' })
  site.start('further')
  assert.match(site.reaches('further', 'dead', { group: 'audit' }).error, /only the group workers/)
})

test('the replay of a job that was done runs its steps again', () => {
  const site = new HandlerSite('replay')
  site.call('configure', { settings: { keepFinished: 100 } })
  let runs = 0
  site.work('q', function* () {
    yield step('charge', () => ++runs)
  })
  site.start('a')
  site.resultOf('a')
  site.call('seek', { group: 'workers', time: 0 })
  site.pass(500)
  assert.deepEqual(site.call('list', { listed: 'dead' }).jobs, [])
  assert.equal(runs, 2)
})

test('the journals of jobs that a trim or DEL has removed are freed, behind one that stays', () => {
  const site = new HandlerSite('trims')
  site.work('q', function* ({ id }) {
    yield step('one', () => 1)
    if (id === 'dies') throw permanent('no')
    if (!id.startsWith('short')) yield waitFor('go')
  })
  for (const id of ['stays', 'deleted', 'dies']) site.start(id)
  site.reaches('dies', 'dead')
  say(site, `XDEL q ${site.job('deleted').entry}`)
  say(site, 'DEL {q}:dead:workers')
  for (let i = 0; i < 3; i += 1)
    site.put(
      Array.from({ length: 500 }, (_, k) => ({ id: `short${i}.${k}` })),
      { isBatch: true, useTable: true },
    )
  site.reaches('short2.499', 'done')
  site.pass(5_000)
  const { keyspace } = site.leaders[0].machine
  assert.equal(keyspace.inspect('q').queue.journals.size, 1)
  assert.ok(keyspace.inspect('{q}:@cells').length < 1_024)
  site.signal('stays', 'go', 1)
  assertEmptied(site)
})

test('a full node begins no journal, and lets the parked jobs finish', () => {
  const site = new HandlerSite('full')
  const ran = []
  const handle = function* ({ id }) {
    yield step('one', () => ran.push(id))
    yield waitFor('go')
    return yield step('two', () => 'x'.repeat(1_000))
  }
  const first = site.work('q', handle)
  for (let i = 0; i < 20; i += 1) site.start(`parked${i}`)
  site.reaches('parked19', 'parked')
  first.worker.send({ drain: true })
  site.pass(100)
  for (let i = 0; i < 20; i += 1) site.start(`new${i}`)
  site.work('q', handle, { concurrency: 1 }).worker.send({ drain: true })
  const limit = bytes => {
    for (const node of site.cluster.nodes)
      new RedisClient(site, node).ask(`CONFIG SET maxmemory ${bytes}`)
    site.pass(1_000)
  }
  site.pass(100)
  const begun = ran.length
  limit(1)
  assert.match(site.signal('new19', 'go', 1).text, /^OOM/)
  site.work('q', handle)
  for (let i = 0; i < 20; i += 1) assert.equal(site.signal(`parked${i}`, 'go', 1), 'accepted')
  for (let i = 0; i < 20; i += 1) site.reaches(`parked${i}`, 'done')
  site.pass(20_000)
  assert.equal(ran.length, begun)
  limit(0)
  assert.equal(site.reaches('new19', 'parked').error, '')
})

test('parked jobs free their tenant and do not close its window, but keep their order', () => {
  Object.assign(windowLimits, { jobs: 2, stalledJobs: 2 })
  const site = new HandlerSite('tenants')
  site.call('configure', { settings: { tenants: { concurrency: 1 } } })
  const of = { tenant: 't' }
  for (let i = 0; i < 12; i += 1) site.start(`j${i}`, null, { ...of, order: `o${i}` })
  site.start('behind', null, { ...of, order: 'o0' })
  site.work('q', function* ({ id }) {
    if (id !== 'behind') yield waitFor('go')
  })
  site.reaches('j11', 'parked', of)
  site.pass(2_000)
  assert.equal(site.job('behind', of).state, 'waiting')
  site.signal('j0', 'go', 1, of)
  site.reaches('behind', 'done', of)
})

test("a parent's children get past the jobs that wait behind it for their order", () => {
  Object.assign(windowLimits, { jobs: 2, stalledJobs: 2 })
  const site = new HandlerSite('held')
  const of = { tenant: 't' }
  for (let i = 0; i < 12; i += 1) site.start(`j${i}`, null, { ...of, order: 'o' })
  site.work('q', function* ({ id }) {
    return id === 'j0' ? yield children('parts', 'q', [{}]) : 1
  })
  assert.deepEqual(site.resultOf('j0', of), [1])
  site.reaches('j11', 'done', of)
})

test('steps go on through the loss of their leader, and each is recorded once', () => {
  const site = new HandlerSite('failover')
  let runs = 0
  site.work('q', function* () {
    const values = []
    for (let i = 0; i < 200; i += 1) values.push(yield step(`s${i}`, () => ++runs))
    return values
  })
  site.start('a')
  site.until('half of the steps', () => runs >= 100)
  const restart = kill(site, site.leader('q'))
  assert.deepEqual(
    site.resultOf('a'),
    Array.from({ length: 200 }, (_, i) => i + 1),
  )
  restart()
  assertEmptied(site)
})
