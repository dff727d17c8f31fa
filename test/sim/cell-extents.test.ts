// Journals whose cells are in extents: forecasts, lost blocks, and slot moves.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mapOf } from '../support/delivery/answers.ts'
import { ExtentScenario, LEADER, STREAM } from './extent-scenario.ts'
import { formatPlain } from './plain.ts'

const Q = `${STREAM}er`
const HOUR = 3_600_000
const TOKEN = 'token'

class CellScenario extends ExtentScenario {
  #padding = 0

  constructor(name) {
    super(name, {}, { blockEntries: 50 })
    this.do('XGROUP', 'CREATE', Q, 'workers', '0', 'MKSTREAM')
    this.do('XGROUP', 'CFGSET', Q, 'workers', 'LEASE', HOUR, 'MAXDELIVERIES', 2)
    this.do('XCFGSET', Q, 'MAXLEN', 0, 'ACKED')
    this.add('padding')
    this.padded = this.take()
  }

  try(...words) {
    return this.say(this.line(this.leaderOf(this.shard)), ...words.map(String))
  }

  do(...words) {
    const reply = this.try(...words)
    assert.doesNotMatch(formatPlain(reply), /ERR|DATALOSS|TRYAGAIN|OOM|MOVED/, words.join(' '))
    return reply
  }

  add(id, ...fields) {
    return this.do('XADD', Q, 'JOB', HOUR, 'TABLE', '*', 'data', 1, 'id', id, ...fields)[0]
  }

  take() {
    const reply = this.do('XREADGROUP', 'GROUP', 'workers', 'w', 'COUNT', 1, 'STREAMS', Q, '>')
    return JSON.stringify(reply).match(/\d{13}-\d+/)?.[0]
  }

  /** Moves all entries, ids and cells so far into extents. */
  store() {
    const names = Array.from({ length: 260 }, () => `pad${this.#padding++}`)
    const jobs = names.flatMap(id => [2, 'data', 1, 'id', id])
    this.do('XADDMANY', Q, names.length, 'JOB', HOUR, 'TABLE', 'DELAY', HOUR, '*', ...jobs)
    for (const id of names) this.do('XJOB', 'SIGNAL', Q, 'ID', id, 'go', 1)
    this.pass(1_500)
  }

  /** @returns the link for its children */
  openChildren(entry, delivery, count, ms = '') {
    const argument = `${ms} ${count} 0 ${TOKEN} ${Q}`
    return this.do('XJOB', 'OPEN', Q, 'w', entry, delivery, 'parts', 'children', argument)[0].at(-1)
  }

  job(id) {
    const job = this.do('XJOB', 'GET', Q, 'ID', id)
    return job && mapOf(job)
  }

  get cells() {
    return this.machineAt(LEADER).keyspace.inspect(`${Q}:@cells`)
  }

  get unforeseen() {
    return this.running.map(node => this.node(node).extents.cache.counts.unforeseen)
  }

  expectAlive() {
    this.run('INCR', `${STREAM}count`)
    this.pass(500)
    this.cluster.invariants.compareStates(this.running)
    for (const node of this.running) assert.equal(this.cluster.machine(node).lives, 1)
  }
}

test('every write on a journal has a forecast for its cells', () => {
  const story = new CellScenario('forecasts')
  const unforeseen = []
  const step = (name, run) => {
    story.store()
    const before = story.unforeseen
    run()
    story.pass(100)
    if (`${story.unforeseen}` !== `${before}`) unforeseen.push(name)
  }
  const xjob = (action, ...words) => story.do('XJOB', action, Q, ...words)
  story.add('p')
  const entry = story.take()
  xjob('OPEN', 'w', entry, 1, 'one', 'step', '"first"', entry, 1, 'go', 'signal', '')
  const link = story.openChildren(entry, 1, 4)
  for (let i = 0; i < 4; i += 1) story.add(`${TOKEN}:${i}`, '@parent', link)
  const [first, second] = [story.take(), story.take()]
  step('a repeated step', () =>
    assert.deepEqual(xjob('OPEN', 'w', entry, 1, 'one', 'step', '2')[0].slice(0, 2), [
      'done',
      '"first"',
    ]),
  )
  assert.ok(story.cells.storedBytes > 0)
  step('seal', () => xjob('SEAL', 'w', entry, 1, 'parts'))
  step('a child is done', () => story.do('XACK', Q, 'workers', 'RESULTS', first, 'VALUE', 7))
  step('a child dies', () => story.do('XNACK', Q, 'workers', 'FATAL', 'IDS', 1, second))
  step('look', () => assert.equal(xjob('CHILDREN', 'LOOK', TOKEN, '', '0000', 0).length, 13))
  step('retry', () => xjob('CHILDREN', 'RETRY', TOKEN, '', '0000', 0))
  step('fill', () => xjob('FILL', 'w', entry, 1, 'parts', 1, 'done', 8))
  step('park', () => assert.equal(xjob('PARK', 'w', entry, 1, 2, 'go', 'parts'), 1))
  assert.equal(story.job('p')['waits-for'], 'go')
  step('signal', () => assert.equal(xjob('SIGNAL', 'ID', 'p', 'go', 1), 'accepted'))
  assert.equal(story.job('p').state, 'waiting')
  step('remove', () => xjob('REMOVE', 'ID', 'p'))
  assert.deepEqual([story.job(`${TOKEN}:2`), story.job(`${TOKEN}:0`).state], [null, 'done'])
  assert.deepEqual(unforeseen, [])
  story.expectAlive()
})

for (const part of ['block', 'index', 'file'])
  test(`a step whose result all replicas have lost does not run again, and its job can be removed (${part})`, () => {
    const story = new CellScenario(`lost ${part}`)
    story.add('p')
    const entry = story.take()
    story.do('XJOB', 'OPEN', Q, 'w', entry, 1, 'one', 'step', 1, entry, 1, 'go', 'signal', '')
    story.add(`${TOKEN}:0`, '@parent', story.openChildren(entry, 1, 1))
    const child = story.take()
    story.store()
    story.store()
    story.save()
    const { extent } = story.cells.runs.stored()[0]
    for (const node of story.running) story.damage(node, extent, part)
    assert.equal(story.do('XACK', Q, 'workers', child), 1)
    story.pass(5_000)
    for (const words of [
      ['CELL', Q, 'w', entry, 1, 'one', 'step'],
      ['OPEN', Q, 'w', entry, 1, 'one', 'step', 2],
      ['SIGNAL', Q, 'ID', 'p', 'go', 1],
    ])
      assert.match(formatPlain(story.try('XJOB', ...words)), /DATALOSS/, words[0])
    assert.deepEqual(story.do('XJOB', 'OPEN', Q, 'w', story.padded, 1, 'one', 'step', 3), [
      ['stored'],
    ])
    assert.equal(story.do('XJOB', 'PARK', Q, 'w', entry, 1, 1, 'go'), 1)
    assert.equal(story.do('XJOB', 'REMOVE', Q, 'ID', 'p'), 1)
    story.pass(3_000)
    assert.equal(story.machineAt(LEADER).keyspace.inspect(Q).queue.letters.size, 0)
    story.expectAlive()
  })
