// Journals under rare conditions: repeated requests, replays, large replies and lost blocks.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ExtentScenario, LEADER, STREAM } from './extent-scenario.ts'
import { children, HandlerSite, step } from './job-handlers.ts'
import { formatPlain } from './plain.ts'
import { kill } from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'

const Q = `${STREAM}er`
const HOUR = 3_600_000
const MIB = 1024 * 1024

const say = (site, ...words) => new RedisClient(site, site.leader('q')).ask(words.map(String))

/** Its group is too large for a rehearsal, so only forecasts keep commands from lost blocks. */
class CrowdedScenario extends ExtentScenario {
  #padding = 0

  constructor(name) {
    super(name, {}, { blockEntries: 50 })
    this.do('XGROUP', 'CREATE', Q, 'workers', '0', 'MKSTREAM')
    this.do('XGROUP', 'CFGSET', Q, 'workers', 'LEASE', HOUR, 'MAXDELIVERIES', 2)
    for (let i = 0; i < 20; i += 1)
      this.do('XGROUP', 'CREATECONSUMER', Q, 'workers', `${i}`.padEnd(60_000))
  }

  try(...words) {
    return formatPlain(this.say(this.line(this.leaderOf(this.shard)), ...words.map(String)))
  }

  do(...words) {
    const reply = this.try(...words)
    assert.doesNotMatch(reply, /ERR|DATALOSS|TRYAGAIN|OOM|MOVED/)
    return reply
  }

  /** @returns the entry of a job that the worker `w` holds */
  lease(id) {
    this.do('XADD', Q, 'JOB', HOUR, 'TABLE', '*', 'data', 1, 'id', id)
    const reply = this.do('XREADGROUP', 'GROUP', 'workers', 'w', 'STREAMS', Q, '>')
    return reply.match(/\d{13}-\d+/)[0]
  }

  /** All replicas lose the oldest records of one table. */
  lose(table) {
    for (let i = 0; i < 2; i += 1) {
      const names = Array.from({ length: 260 }, () => `pad${this.#padding++}`)
      const jobs = names.flatMap(id => [2, 'data', 1, 'id', id])
      this.do('XADDMANY', Q, names.length, 'JOB', HOUR, 'TABLE', 'DELAY', HOUR, '*', ...jobs)
      for (const id of names) this.do('XJOB', 'SIGNAL', Q, 'ID', id, 'go', 1)
      this.pass(1_500)
    }
    this.save()
    const [{ extent }] = this.machineAt(LEADER).keyspace.inspect(`${Q}:${table}`).runs.stored()
    for (const node of this.running) this.damage(node, extent, 'block')
  }

  /** The first refusal lets the table note its loss, and later ones must not differ. */
  expectLoss(...words) {
    for (let i = 0; i < 2; i += 1) {
      assert.match(this.try('XJOB', ...words), /DATALOSS/)
      this.pass(5_000)
    }
  }

  expectAlive() {
    this.run('INCR', `${STREAM}count`)
    this.pass(500)
    this.cluster.invariants.compareStates(this.running)
    for (const node of this.running) assert.equal(this.cluster.machine(node).lives, 1)
  }
}

test('a signal or a result for a lost cell is refused before it reaches the log', () => {
  const story = new CrowdedScenario('lost cell')
  const entry = story.lease('p')
  story.do('XJOB', 'OPEN', Q, 'w', entry, 1, 'one', 'step', 1, entry, 1, 'go', 'signal', '')
  story.lose('@cells')
  story.expectLoss('SIGNAL', Q, 'ID', 'p', 'go', 1)
  story.expectLoss('OPEN', Q, 'w', entry, 1, 'one', 'step', 2)
  story.do('XJOB', 'PARK', Q, 'w', entry, 1, 1, 'go')
  story.expectAlive()
})

test('the retry of a child whose record is lost is refused before it reaches the log', () => {
  const story = new CrowdedScenario('lost child')
  story.lease('token:0')
  story.lose('@jobs')
  story.expectLoss('GET', Q, 'ID', 'token:0')
  story.try('XJOB', 'REMOVE', Q, 'ID', 'token:0')
  story.pass(5_000)
  story.expectLoss('CHILDREN', Q, 'RETRY', 'token', '', '0', 0)
  story.do('XJOB', 'CHILDREN', Q, 'LOOK', 'token', '', '0', 0)
  story.expectAlive()
})

test('a result is stored although a repeated request for its step is still under way', () => {
  const site = new HandlerSite('repeated')
  const worker = site.worker({ takesCells: true })
  const answers = []
  worker.onFrame = ({ cells }) => answers.push(...cells.map(({ kind }) => kind))
  site.start('a')
  const call = { token: site.nth(worker, 1).token, call: 1, name: 'one' }
  const result = { ...call, kind: 'result', value: Buffer.from('1') }
  worker.send({ cells: [{ ...call, kind: 'step' }, result, result] })
  site.pass(1_000)
  assert.equal(answers.length, 2)
  assert.ok(answers.includes('value'))
  assert.equal(site.job('a').cells[0].state, 'done')
})

test('the replies for cells end after about a mebibyte, also those of writes', () => {
  const site = new HandlerSite('replies')
  const worker = site.worker({ worker: 'w' })
  site.start('a', null, { order: 'o'.repeat(60_000) })
  const { entry } = site.nth(worker, 1)
  say(site, 'XJOB', 'OPEN', 'q', 'w', entry, 1, 'large', 'step', 'x'.repeat(MIB))
  const countOf = (action, count, ...words) => {
    const jobs = Array(count).fill([entry, 1, ...words])
    return say(site, 'XJOB', action, 'q', 'w', ...jobs.flat()).length
  }
  assert.equal(countOf('OPEN', 8, 'large', 'step', ''), 1)
  assert.equal(countOf('CELL', 40, 'none', 'children'), 18)
})

test('the replay of a job that was done takes a signal, and runs its steps afresh', () => {
  const site = new HandlerSite('replay')
  site.call('configure', { settings: { keepFinished: 100 } })
  let runs = 0
  const handle = function* () {
    yield step('charge', () => ++runs)
  }
  const { worker } = site.work('q', handle)
  const { entry } = site.start('a')
  site.resultOf('a')
  worker.send({ drain: true })
  site.pass(100)
  site.call('seek', { group: 'workers', time: 0 })
  const outcome = site.signal(entry, 'go', 1, { by: 'entry' })
  site.work('q', handle)
  site.pass(500)
  assert.deepEqual([runs, outcome], [2, 'accepted'])
})

test('a queue gets no partitions while it has the outcome of a child to tell', () => {
  const site = new HandlerSite('conversion', { shards: 3, replicas: 1 })
  const down = site.leader('q')
  const queue = [...'abcdefgh'].find(each => site.leader(each) !== down)
  site.at = site.leader(queue)
  site.work('q', function* () {
    return yield children('parts', queue, [{ data: 7 }])
  })
  site.start('p')
  site.reaches('p', 'parked')
  const restart = kill(site, down)
  site.work(queue, ({ data }) => data)
  site.pass(1_000)
  const convert = () => site.call('configure', { queue, partitions: 1, settings: {} })
  const refusal = convert()
  // A report that is on its way by now must not save the outcome.
  site.pass(20_000)
  restart()
  assert.deepEqual(site.resultOf('p', {}, 400_000), [7])
  assert.match(refusal.text, /has yet to tell/)
  assert.equal(site.call('shorten', { queue, rememberMs: 1 }), null)
  site.pass(3_000)
  assert.equal(convert()?.text, undefined)
})

test("a letter is kept through an outage of its parent's shard and a restart of its own", () => {
  const site = new HandlerSite('kept letter', { shards: 3, replicas: 1 })
  const down = site.leader('q')
  const queue = [...'abcdefgh'].find(each => site.leader(each) !== down)
  site.at = site.leader(queue)
  const parent = function* () {
    return yield children('parts', queue, [{ data: 7 }])
  }
  site.work('q', parent)
  site.start('p')
  site.reaches('p', 'parked')
  const restart = kill(site, down)
  site.work(queue, ({ data }) => data)
  site.pass(1_000)
  const restartSender = kill(site, site.at)
  restart()
  restartSender()
  site.pass(5_000)
  site.work('q', parent)
  // The parent's own lookup would find the outcome only after five minutes.
  assert.deepEqual(site.resultOf('p', {}, 30_000), [7])
})
