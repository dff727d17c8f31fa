// Children in other shards: their outcomes, retries and removals, and who may start them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { slotOf } from '../../src/base/slot.ts'
import { children, HandlerSite, permanent, step, waitFor } from './job-handlers.ts'
import { kill } from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'

const items = (count, more = _i => ({})) =>
  Array.from({ length: count }, (_, i) => ({ data: i, ...more(i) }))
const doubled = count => items(count).map(({ data }) => 2 * data)

class Family extends HandlerSite {
  constructor(name, knobs = {}) {
    super(name, { shards: 3, ...knobs })
    const shardOf = queue => this.cluster.map.ownerOf(slotOf(Buffer.from(queue)))
    /** A queue in another shard than `q`, and one in the third. */
    this.parts = [...'abcdefgh'].find(each => shardOf(each) !== shardOf('q'))
    this.third = [...'abcdefgh'].find(
      each => ![shardOf('q'), shardOf(this.parts)].includes(shardOf(each)),
    )
    this.shardOf = shardOf
  }

  say(key, ...words) {
    return new RedisClient(this, this.leader(key)).ask(words)
  }

  /** The parents return their children's results, or with `catches` their states. */
  parents(jobs, more = {}, catches = false) {
    const queue = this.parts
    return this.work('q', function* () {
      try {
        return yield children('parts', queue, typeof jobs === 'function' ? jobs() : jobs, more)
      } catch (error) {
        if (!catches) throw error
        return error.outcomes.map(({ state }) => state)
      }
    })
  }

  childId(index, more = {}) {
    return this.job('p', more).cells.find(cell => cell.children).children.idPrefix + index
  }

  onChild(method, index) {
    return this.call(method, { queue: this.parts, by: 'id', name: this.childId(index) })
  }

  counts(queue = this.parts) {
    return this.call('describe', { queue }).counts
  }

  assertEmptied() {
    this.pass(5_000)
    for (const { machine } of this.leaders)
      machine.keyspace.table.each(({ key }) => assert.doesNotMatch(key, /@cells/))
    this.finish([])
  }
}

for (const [partitions, tenant] of [[], [4], [4, 'ann']])
  test(`a parent gets the results in order, with ${partitions ?? 'no'} partitions and tenant ${tenant}`, () => {
    const site = new Family('results')
    site.call('configure', { partitions, settings: {} })
    site.parents(items(700), { partitions })
    site.start('p', null, { tenant })
    const { children: progress } = site.reaches('p', 'parked', { tenant }).cells[0]
    assert.deepEqual([progress.queue, progress.count, progress.done], [site.parts, 700, 0])
    const child = site.job(`${progress.idPrefix}5`, { queue: site.parts, tenant })
    assert.deepEqual([child.parent, child.tenant], [{ queue: 'q', id: 'p' }, tenant ?? ''])
    const { worker } = site.work(site.parts, ({ data }) => 2 * data, { concurrency: 50 })
    assert.deepEqual(site.resultOf('p', { tenant }), doubled(700))
    assert.equal(worker.jobs.length, 700)
    assert.deepEqual(worker.jobs[0].fields, [])
    site.assertEmptied()
  })

test('a parent goes on without children, after children that end before it parks, and in its own queue', () => {
  const site = new Family('early')
  const handlers = site.work(
    'q',
    function* ({ id, data }) {
      if (id !== 'p') return 2 * data
      const none = yield children('none', site.parts, [])
      return [
        none,
        yield children('early', site.parts, items(3)),
        yield children('own', 'q', items(3)),
      ]
    },
    { concurrency: 1 },
  )
  let late = null
  handlers.onAnswer = (answer, { name }) => {
    if (name !== 'early' || answer.kind !== 'park' || late !== null) return true
    late = answer
    return false
  }
  site.work(site.parts, ({ data }) => 2 * data)
  site.start('p')
  site.pass(1_000)
  handlers.worker.onFrame({ cells: [late] })
  assert.deepEqual(site.resultOf('p'), [[], doubled(3), doubled(3)])
})

test('a child that dies, times out, loses its last lease, is removed or has no result wakes its parent', () => {
  const site = new Family('failures')
  site.parents(
    items(6, i => (i === 2 ? { timeoutMs: 100 } : i === 4 ? { delayMs: 60_000 } : {})),
    {},
    true,
  )
  site.start('p')
  const worker = site.worker({
    ...{ queues: [site.parts], concurrency: 5 },
    settings: { maxDeliveries: 1, leaseMs: 1_000 },
  })
  site.nth(worker, 5)
  worker.finish(worker.jobs[0], { kind: 'done', result: Buffer.from('1') })
  worker.finish(worker.jobs[1], { kind: 'failed', reason: 'broken' })
  worker.finish(worker.jobs[4], { kind: 'doneWithoutResult', reason: 'it is no JSON' })
  assert.equal(site.onChild('remove', 4), true)
  site.pass(300)
  worker.die()
  assert.deepEqual(site.resultOf('p'), ['done', 'dead', 'dead', 'dead', 'removed', 'lost'])
})

test('the retry of a parent repeats only what has failed, in its children too', () => {
  const site = new Family('retries')
  const runs = []
  let isMended = false
  site.parents(items(5, i => (i === 3 ? { delayMs: 2_000 } : {})))
  site.work(site.parts, function* ({ data }) {
    yield step('first', () => runs.push(`step ${data}`))
    runs.push(data)
    if (data === 1 && !isMended) throw permanent('broken')
    return 2 * data
  })
  site.start('p')
  site.reaches('p', 'parked')
  site.onChild('remove', 3)
  const dead = site.reaches('p', 'dead')
  assert.equal(
    dead.error,
    "2 of the 5 children of 'parts' failed: child 1 (dead): broken; child 3 (removed): it was removed",
  )
  assert.deepEqual([dead.cells[0].state, dead.cells[0].children.failed], ['failed', 2])
  runs.length = 0
  site.on('retry', 'p')
  site.pass(3_000)
  assert.match(site.reaches('p', 'dead').error, /^1 of the 5 .* child 1 \(dead\)/)
  isMended = true
  site.on('retry', 'p')
  assert.deepEqual(site.resultOf('p'), doubled(5))
  assert.deepEqual(runs, [1, 'step 3', 3, 1])
  assert.equal(site.counts().dead, 0)
  site.assertEmptied()
})

test('a letter counts once, only with its token, and an old one does not fail a child that runs again', () => {
  const site = new Family('letters')
  site.parents(items(3))
  site.start('p')
  site.reaches('p', 'parked')
  const entry = site.say(site.parts, 'XRANGE', site.parts, '-', '+')[0][1]
  const [journal, cell] = entry[entry.indexOf('@parent') + 1].split(' ')
  const report = (id, state, text, source = site.parts) =>
    assert.equal(site.say('q', 'XJOB', 'REPORT', 'q', source, journal, cell, id, state, text), 'OK')
  const progress = () => {
    const { done, failed } = site.job('p').cells[0].children
    return [done, failed]
  }
  for (let i = 0; i < 3; i += 1) report(site.childId(0), 'done', '0')
  report('guessed:1', 'done', '0')
  report(site.childId(1), 'done', '0', 'another queue')
  report(site.childId(3), 'done', '0')
  assert.deepEqual(progress(), [1, 0])
  assert.equal(site.job('p').waitsFor, 'parts')
  for (const index of [1, 2]) report(site.childId(index), 'dead', 'broken')
  site.reaches('p', 'dead')
  site.on('retry', 'p')
  site.reaches('p', 'parked')
  for (const index of [1, 2]) report(site.childId(index), 'dead', 'broken')
  site.pass(500)
  assert.deepEqual([site.job('p').waitsFor, progress()], ['parts', [1, 0]])
  site.work(site.parts, ({ data }) => 2 * data)
  assert.deepEqual(site.resultOf('p'), doubled(3))
})

for (const changes of [false, true])
  test(`a worker's node is killed halfway through the adds, and the list ${changes ? 'changes' : 'stays'}`, () => {
    const site = new Family('crash', { nodes: 5 })
    const led = [site.leader('q'), site.leader(site.parts)]
    const node = site.cluster.nodes.find(each => !led.includes(each))
    site.at = led[0]
    site.call('configure', { settings: { leaseMs: 1_000, backoffMs: [1, 1] } })
    const queue = site.parts
    const first = site.work(
      'q',
      function* () {
        yield children('parts', queue, items(1_000))
      },
      {},
      () => node,
    )
    site.begin('add', { jobs: [{ id: 'p', keepResult: true, data: Buffer.from('0') }] })
    const stream = () =>
      site.leaders
        .find(({ shard }) => shard === site.shardOf(queue))
        .machine.keyspace.inspect(queue)
    site.until('the first batch', () => stream()?.length > 0)
    first.worker.die()
    kill(site, node)
    site.pass(100)
    assert.equal(stream().length, 512)
    const { worker } = site.work(queue, ({ data }) => 2 * data, { concurrency: 50 })
    site.nth(worker, 512)
    site.parents(items(1_000, i => (changes && i === 999 ? { data: -1 } : {})))
    if (changes) assert.match(site.reaches('p', 'dead').error, /children differ/)
    else assert.deepEqual(site.resultOf('p'), doubled(1_000))
    assert.equal(worker.jobs.length, changes ? 512 : 1_000)
  })

test('removing a parent removes its unfinished descendants, and cancels those that run', () => {
  const site = new Family('removal')
  site.call('configure', { queue: site.third, partitions: 3, settings: {} })
  site.parents(items(300))
  site.work(site.parts, function* ({ data }) {
    if (data === 0) return 0
    yield children(
      'leaves',
      site.third,
      items(2, i => ({ delayMs: i === 0 ? undefined : 60_000 })),
    )
  })
  const leaves = site.worker({ queues: [site.third] })
  site.start('p')
  site.pass(3_000)
  assert.deepEqual([site.counts().delayed, site.counts(site.third).delayed], [299, 299])
  assert.equal(site.on('remove', 'p'), true)
  site.pass(3_000)
  assert.equal(leaves.jobs[0].cancelled, 'removed')
  leaves.finish(leaves.jobs[0], { kind: 'released', delayMs: 0 })
  site.pass(100)
  for (const queue of [site.parts, site.third]) {
    const { delayed, waiting, running, dead } = site.counts(queue)
    assert.deepEqual([delayed, waiting, running, dead], [0, 0, 0, 0])
  }
  site.assertEmptied()
})

test('a parent that is removed while its children are being added leaves none', () => {
  const site = new Family('removal during adds')
  site.parents(items(10_000))
  site.start('p')
  site.until('the first batch', () =>
    site.leaders.some(({ machine }) => machine.keyspace.inspect(site.parts)?.length > 0),
  )
  site.on('remove', 'p')
  site.pass(15_000)
  assert.equal(site.counts().waiting, 0)
})

test('a timeout removes the children that have not ended, and a retry adds them again', () => {
  const site = new Family('timeout')
  site.parents(items(3), { timeoutMs: 5_000 })
  let isSlow = true
  site.work(site.parts, function* ({ data }) {
    if (data === 1 && isSlow) yield waitFor('never')
    return 2 * data
  })
  site.start('p')
  assert.match(site.reaches('p', 'dead').error, /^1 of the 3 .* child 1 \(timeout\)/)
  site.pass(100)
  assert.equal(site.onChild('get', 1), null)
  isSlow = false
  site.on('retry', 'p')
  assert.deepEqual(site.resultOf('p'), doubled(3))
  site.assertEmptied()
})

test('a parent learns that the queue of its children was deleted, and its retry adds them again', () => {
  const site = new Family('lost')
  site.parents(items(3))
  site.start('p')
  site.reaches('p', 'parked')
  site.say(site.parts, 'DEL', site.parts)
  assert.match(site.reaches('p', 'dead', {}, 310_000).error, /^3 of the 3 .* child 0 \(lost\)/)
  site.work(site.parts, ({ data }) => 2 * data)
  site.on('retry', 'p')
  assert.deepEqual(site.resultOf('p'), doubled(3))
})

test('letters to other shards arrive while the shard of one parent is down', () => {
  const site = new Family('outage', { replicas: 1 })
  const parent = function* () {
    return yield children('parts', site.parts, items(1_500))
  }
  site.at = site.leader(site.parts)
  const down = site.leader('q')
  assert.notEqual(down, site.leader(site.third))
  for (const queue of ['q', site.third]) {
    site.work(queue, parent)
    site.start('p', null, {}, queue)
    site.reaches('p', 'parked', { queue })
  }
  const restart = kill(site, down)
  site.work(site.parts, ({ data }) => 2 * data, { concurrency: 50 })
  assert.deepEqual(site.resultOf('p', { queue: site.third }, 3_000), doubled(1_500))
  restart()
  assert.deepEqual(site.resultOf('p'), doubled(1_500))
})

test('children need the rights to their queue, and a forged parent removes nobody', () => {
  const site = new Family('rights')
  const { parts } = site
  site.parents(items(2))
  const allow = rules => site.say('q', 'ACL', 'SETUSER', 'default', ...rules.split(' '))
  for (const rules of ['resetkeys ~q', `resetkeys ~q %W~${parts}`, '~* -xjob|remove']) {
    allow(`+@all ${rules}`)
    site.pass(100)
    site.start(rules)
    const dead = site.reaches(rules, 'dead')
    assert.match(dead.error, /^NOPERM .* rights to add, get and remove/)
    assert.deepEqual(dead.cells, [])
  }
  allow('+@all ~*')
  site.pass(100)
  site.start('p')
  site.reaches('p', 'parked')
  const token = site.childId('').slice(0, -1)
  site.put([{ id: 'thief' }], { queue: 'other' })
  const thief = site.worker({ queues: ['other'], worker: 'w' })
  const { entry } = site.nth(thief, 1)
  site.say(
    'other',
    'XJOB',
    'OPEN',
    'other',
    'w',
    entry,
    '1',
    'x',
    'children',
    ` 2 0 ${token} ${parts}`,
  )
  site.call('remove', { queue: 'other', by: 'id', name: 'thief' })
  site.pass(2_000)
  assert.equal(site.counts().waiting, 2)
  // The user loses all rights to the parent, and its letters still arrive.
  allow(`resetkeys ~${parts}`)
  site.pass(100)
  site.work(parts, ({ data }) => 2 * data)
  site.pass(500)
  allow('~*')
  site.pass(100)
  assert.equal(site.job('p').cells[0]?.children.done ?? 2, 2)
})

test('each mistake with children is a permanent error that names its cause, and adds none', () => {
  const site = new Family('mistakes')
  const { parts } = site
  site.say('list', 'LPUSH', 'list', 'x')
  const plans = {
    order: [children('c', 'q', [{ order: 'o' }]), /parent's order/],
    many: [children('c', parts, items(10_001)), /at most 10000 children/],
    id: [children('c', parts, [{}, { id: 'mine' }]), /cannot have an id/],
    delay: [children('c', parts, [{}, { delayMs: -1 }]), /the delay/],
    name: [children('c', '', [{}]), /name of a queue/],
    type: [children('c', 'list', [{}]), /WRONGTYPE/],
  }
  site.work('q', function* ({ id }) {
    yield plans[id][0]
  })
  for (const [id, [, error]] of Object.entries(plans)) {
    site.start(id, null, { order: 'o' })
    assert.match(site.reaches(id, 'dead').error, error)
  }
  assert.equal(site.say(parts, 'EXISTS', parts), 0)
})

test('large results come in parts, up to their limit together', () => {
  const site = new Family('large')
  const handlers = site.parents(items(34), {}, true)
  let parts = 0
  handlers.onAnswer = ({ kind }) => {
    parts += Number(kind === 'children')
    return true
  }
  site.work(site.parts, () => 'x'.repeat(1024 * 1024 - 2))
  site.start('p')
  const states = site.resultOf('p')
  assert.deepEqual(states.toSorted(), [...Array(32).fill('done'), 'lost', 'lost'])
  assert.ok(parts >= 16)
})

test('children that end together share letters, and each parent gets its own results whole', () => {
  const site = new Family('joined')
  const resultOf = n => (n % 97 === 0 ? 'é'.repeat(20_000) : '✓'.repeat(n % 3) + n)
  const itemsOf = first => items(600, i => ({ data: first + i }))
  site.work('q', function* ({ data }) {
    const results = yield children('parts', site.parts, itemsOf(data))
    return results.map((each, i) => each === resultOf(data + i))
  })
  for (const first of [0, 1_000]) {
    site.start(`p${first}`, first)
    site.reaches(`p${first}`, 'parked')
  }
  site.work(site.parts, ({ data }) => resultOf(data), { concurrency: 1_000 })
  for (const id of ['p0', 'p1000']) assert.deepEqual(site.resultOf(id), Array(600).fill(true))
  const letters = site.say(site.parts, 'XLEN', `{${site.parts}}:@cells`)
  assert.ok(letters > 1 && letters < 100, `${letters} letters`)
  site.assertEmptied()
})
