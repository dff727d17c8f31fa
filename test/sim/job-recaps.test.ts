// A handler that runs again gets the cells that it has passed in pages, so a loop takes linear round trips.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { children, HandlerSite, sleep, step, waitFor } from './job-handlers.ts'

const OPEN = { takesStepErrors: true, recaps: 'offered' }
const LARGE = 'x'.repeat(2_000)

/** Each is one round of a loop, and gives the round's number. */
const ROUNDS = {
  *'a step and a sleep'(i) {
    const value = yield step(`s${i}`, () => i)
    yield sleep(`z${i}`, 5)
    return value
  },
  *'a large step and a signal that does not come'(i) {
    const [value, text] = yield step(`s${i}`, () => [i, LARGE])
    return (yield waitFor(`w${i}`, 5)) ?? (text === LARGE && value)
  },
  *children(i) {
    return (yield children(`c${i}`, 'kids', [{ data: i }, { data: -1 }]))[0]
  },
  *'parallel steps and a sleep'(i) {
    const [value] = yield [step(`a${i}`, () => i), step(`b${i}`, () => -1)]
    yield sleep(`z${i}`, 5)
    return value
  },
}

/** Runs a loop. @returns the requests of its worker, the commands of its node, and the commits */
function costOf(site: HandlerSite, round, rounds: number, open: object = OPEN): number[] {
  const queue = `q${rounds}`
  const { worker } = site.work(
    queue,
    function* () {
      const values = []
      for (let i = 0; i < rounds; i += 1) values.push(yield* round(i))
      return values
    },
    open,
  )
  const commandCount = (): number => site.leaders.reduce((sum, each) => sum + each.commands, 0)
  const [commands, commits] = [commandCount(), site.entryCount]
  site.start('a', null, {}, queue)
  site.until('the loop has ended', () => worker.doneCount > 0)
  const cost = [worker.requestCount, commandCount() - commands, site.entryCount - commits]
  assert.deepEqual(site.resultOf('a', { queue }), [...Array(rounds).keys()])
  return cost
}

for (const [name, round] of Object.entries(ROUNDS))
  test(`four times the rounds of ${name} take under five times the round trips and commits`, () => {
    const site = new HandlerSite(name)
    site.work('kids', ({ data }) => data)
    const [few, many] = [costOf(site, round, 10), costOf(site, round, 40)]
    for (const [i, count] of many.entries()) assert.ok(count < 5 * few[i], `${few} and ${many}`)
  })

test('large values come in bounded pages, and each only once', () => {
  const site = new HandlerSite('pages')
  const value = 'x'.repeat(300_000)
  const { worker } = site.work(
    'q',
    function* () {
      let bytes = 0
      for (let i = 0; i < 10; i += 1) bytes += (yield step(`s${i}`, () => value)).length
      yield sleep('z', 5)
      return bytes
    },
    OPEN,
  )
  site.start('a')
  assert.equal(site.resultOf('a'), 10 * value.length)
  assert.deepEqual(worker.pages, [0, 3, 3, 3, 1])
})

test('a large signal is handed over once a run with a recap has passed it', () => {
  const site = new HandlerSite('large signal')
  const { worker } = site.work(
    'q',
    function* () {
      for (let i = 0; i < 8; i += 1) yield sleep(`z${i}`, 0)
      const value = yield waitFor('go')
      yield sleep('last', 5)
      return value
    },
    OPEN,
  )
  site.start('a')
  site.reaches('a', 'parked')
  site.signal('a', 'go', LARGE)
  assert.equal(site.resultOf('a'), LARGE)
  assert.deepEqual(worker.pages, [0, 0, 1])
})

test('a name that the library has answered cannot be used again', () => {
  const site = new HandlerSite('twice')
  site.work(
    'q',
    function* () {
      for (let i = 0; i < 10; i += 1) yield step(`s${i}`, () => i)
      yield sleep('z', 5)
      yield step('s3', () => 0)
    },
    OPEN,
  )
  site.start('a')
  assert.match(site.reaches('a', 'dead').error, /used this name twice/)
})

test('the steps of a worker of release 0.6 are not handed over, since only the node can judge their races', () => {
  const site = new HandlerSite('older steps')
  function* handle() {
    for (let i = 0; i < 10; i += 1) yield step(`s${i}`, () => i)
    return yield waitFor('go')
  }
  const older = site.work('q', handle).worker
  site.start('a')
  site.reaches('a', 'parked')
  older.send({ drain: true })
  const { worker } = site.work('q', handle, OPEN)
  site.signal('a', 'go', 7)
  assert.equal(site.resultOf('a'), 7)
  assert.deepEqual(worker.pages, [0])
  assert.equal(worker.requestCount, 12)
})
