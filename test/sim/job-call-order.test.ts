// The order in which a node ends the calls of a handler, and the errors that it keeps. The tests play the library.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { STEP_ERRORS_LEVEL } from '../../src/base/level.ts'
import { PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import { HandlerSite } from './job-handlers.ts'
import { crashAll } from './pop-faults.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const SETTINGS = { backoffMs: [10, 10], maxDeliveries: 10 }
const FAILED = { kind: 'failed', reason: 'on purpose' }
const ERROR = Buffer.from('{"type":"Declined","message":"no"}')

class Library {
  /** As `name kind`, in the order of their arrival. */
  answers = []
  #calls = new Map()
  #count = 0

  constructor(site, open = {}) {
    this.site = site
    this.worker = site.worker({
      takesCells: true,
      takesStepErrors: true,
      settings: SETTINGS,
      ...open,
    })
    this.worker.onFrame = ({ cells }) => {
      const nameOf = ({ call }) => [...this.#calls].find(([, number]) => number === call)?.[0]
      for (const each of cells) this.answers.push(`${nameOf(each)} ${each.kind}`)
    }
  }

  nextRun() {
    this.job = this.site.nth(this.worker, ++this.#count)
    this.#calls.clear()
    this.answers = []
  }

  /** Sends requests in one frame, and returns the answers that come within `ms`. */
  ask(requests, ms = 100) {
    const cells = requests.map(({ name, kind = 'step', value = name, ...rest }) => {
      const call = this.#calls.getOrInsert(name, this.#calls.size + 1)
      return { token: this.job.token, call, name, kind, value: Buffer.from(value), ...rest }
    })
    this.worker.send({ cells })
    this.site.pass(ms)
    return this.answers.splice(0)
  }

  /** The cells of the first page, each with its order. */
  recap() {
    const { onFrame } = this.worker
    const cells = []
    this.worker.onFrame = frame => cells.push(...frame.cells.flatMap(answer => answer.cells))
    this.worker.send({ cells: [{ token: this.job.token, call: 0, name: '', kind: 'recap' }] })
    this.site.pass(100)
    this.worker.onFrame = onFrame
    return cells.map(
      each => `${each.name}:${each.beside ? ' beside' : ''}${each.after && ` after ${each.after}`}`,
    )
  }

  end(outcome = FAILED) {
    this.worker.finish(this.job, outcome)
    this.nextRun()
  }
}

function begin(name, open = {}) {
  const site = new HandlerSite(name)
  const library = new Library(site, open)
  site.start('a')
  library.nextRun()
  return { site, library }
}

const steps = (...names) => names.map(name => ({ name }))
const result = (name, more = {}) => [{ name, kind: 'result', ...more }]

function raceOnce(library) {
  library.ask(steps('slow', 'fast'))
  library.ask(result('fast'))
  library.ask(result('slow'))
}

test('the loser of a race waits for the winner, also after a restart, but not for ever', () => {
  const { site, library } = begin('race')
  raceOnce(library)
  crashAll('power-hard')(site, 0)()
  library.end()
  assert.deepEqual(library.ask(steps('slow'), 500), [])
  assert.deepEqual(library.ask(steps('fast')), ['fast value', 'slow value'])
  library.end()
  assert.deepEqual(library.ask(steps('slow'), 1_200), ['slow value'])
})

test('a recap names the winner of a race, and the node goes on from what the library has used', () => {
  const { site, library } = begin('recapped race')
  library.ask(steps('slow', 'fast', 'late'))
  for (const name of ['fast', 'slow', 'late']) library.ask(result(name))
  library.end()
  assert.deepEqual(library.recap(), [
    'fast: beside',
    'slow: beside after fast',
    'late: beside after slow',
  ])
  assert.deepEqual(library.ask([{ name: 'late', recapped: ['fast', 'slow'] }]), ['late value'])
  // The sleep has begun before those calls have ended, so their branches get time before the job parks.
  assert.deepEqual(library.ask([{ name: 'z', kind: 'sleep', ms: 9_000, previous: 'slow' }]), [])
  site.pass(300)
  assert.deepEqual(library.answers, ['z park'])
})

test('a sleep that is over by now leaves the recorded winner its time, also after a recap', () => {
  const { site, library } = begin('recapped branch')
  const sleep = { name: 'z', kind: 'sleep', ms: 1_000 }
  library.ask([sleep, ...steps('first')], 20)
  library.ask(result('first'), 20)
  library.ask(steps('winner'), 20)
  assert.deepEqual(library.ask(result('winner'), 400), ['winner value', 'z park'])
  library.end()
  site.pass(1_000)
  library.recap()
  assert.deepEqual(library.ask([{ ...sleep, previous: 'first', recapped: ['first'] }], 50), [])
  assert.deepEqual(library.ask(steps('winner')), ['winner value', 'z empty'])
})

test('a recap leaves out a cell whose predecessor runs again, and a signal that no run has seen', () => {
  const { site, library } = begin('recap with gaps')
  library.ask(steps('first'))
  library.ask(result('first'))
  library.ask(steps('slow', 'fast'))
  library.ask([{ name: 'fast', kind: 'failed' }])
  library.ask(result('slow', { caught: [{ name: 'fast', error: ERROR, previous: '' }] }))
  site.signal('a', 'go', 1)
  library.end({ ...FAILED, rethrown: ['fast'] })
  assert.deepEqual(library.recap(), ['first:'])
})

test('an error that a library has taken from its recap outlasts the failure of that attempt', () => {
  const { library } = begin('recapped error')
  library.ask(steps('card'))
  library.ask([{ name: 'card', kind: 'failed' }])
  library.end({
    kind: 'released',
    delayMs: 0,
    caught: [{ name: 'card', error: ERROR, previous: '' }],
  })
  assert.deepEqual(library.recap(), ['card:'])
  library.end({ ...FAILED, recapped: ['card'] })
  const { delivery } = library.job
  library.recap()
  library.end({ ...FAILED, recapped: ['card'], rethrown: ['card'] })
  assert.equal(library.job.delivery, delivery)
})

test('a node that takes over in the middle of a race learns its winner from the worker', () => {
  const { library } = begin('take over')
  library.ask(steps('slow', 'fast'))
  library.ask(result('fast'))
  library.worker.reopen()
  assert.deepEqual(library.ask(result('slow', { previous: 'fast' })), ['slow value'])
  library.end()
  assert.deepEqual(library.ask(steps('slow'), 500), [])
})

test('a race that a worker of 0.6 has recorded keeps its winner', () => {
  const { site, library } = begin('old race', { takesStepErrors: false })
  raceOnce(library)
  library.worker.send({ drain: true })
  library.worker.finish(library.job, FAILED)
  const newer = new Library(site)
  newer.nextRun()
  assert.deepEqual(newer.ask(steps('slow', 'fast')), ['fast value', 'slow value'])
})

test('a loser that runs again ends after the recorded steps of the winner', () => {
  const { library } = begin('lost result')
  library.ask(steps('loser'))
  for (const name of ['a', 'b']) for (const each of [steps(name), result(name)]) library.ask(each)
  library.end()
  assert.deepEqual(library.ask(steps('loser', 'a'), 20), ['loser empty', 'a value'])
  assert.deepEqual(library.ask(result('loser'), 40), [])
  assert.deepEqual(library.ask(steps('b'), 40), ['b value', 'loser value'])
})

for (const isRecorded of [true, false])
  test(`a race keeps its winner while the worker stalls: the loser is recorded: ${isRecorded}`, () => {
    const { library } = begin('stall')
    library.ask(steps('loser'))
    for (const name of ['a', 'b']) for (const each of [steps(name), result(name)]) library.ask(each)
    if (isRecorded) library.ask(result('loser'))
    library.end()
    library.ask(steps('loser', 'a'), 20)
    library.worker.answersPings = false
    assert.deepEqual(library.ask(isRecorded ? [] : result('loser'), 1_500), [])
    assert.deepEqual(library.ask(steps('b')), ['b value', 'loser value'])
  })

test('a step that has failed first and succeeded later does not hold the others up', () => {
  const { library } = begin('retried')
  library.ask(steps('a', 'b'))
  library.ask([{ name: 'a', kind: 'failed' }])
  library.ask(result('b'))
  library.end()
  assert.deepEqual(library.ask(steps('a', 'b')), ['a empty', 'b value'])
  library.ask(result('a'))
  library.end()
  assert.deepEqual(library.ask(steps('a', 'b')), ['b value', 'a value'])
})

test('a caught error stays until it is thrown again, and keeps the job from a worker of 0.6', () => {
  const { site, library } = begin('caught')
  library.ask(steps('card'))
  library.ask([{ name: 'card', kind: 'failed' }])
  library.ask([{ name: 'wallet', caught: [{ name: 'card', error: ERROR, previous: '' }] }])
  assert.deepEqual(
    site.job('a').cells.map(({ name, state }) => `${name} ${state}`),
    ['card failed'],
  )
  library.end()
  assert.deepEqual(library.ask(steps('card')), ['card thrown'])
  library.end()
  assert.match(library.worker.warnings.join(), /gets the recorded error of "card" again/)
  library.ask(steps('card'))
  library.end({ ...FAILED, rethrown: ['card'] })
  assert.deepEqual(library.ask(steps('card')), ['card empty'])
  assert.deepEqual(library.ask(result('card')), ['card value'])

  library.worker.send({ drain: true })
  library.worker.finish(library.job, FAILED)
  const older = new Library(site, { takesStepErrors: false })
  site.until('a warning', () => /release 0\.7/.test(older.worker.warnings.join()))
  assert.deepEqual(older.worker.jobs, [])
})

test('a wait stands while a step runs, may end meanwhile, and otherwise parks after 30 seconds', () => {
  const { site, library } = begin('standing')
  const waits = ['go', 'never'].map(name => ({ name, kind: 'signal' }))
  assert.deepEqual(library.ask([...waits, { name: 'long' }], 5_000), ['long empty'])
  site.signal('a', 'go', 1)
  assert.deepEqual(library.ask([], 20_000), ['go value'])
  assert.deepEqual(library.ask([], 6_000), ['never park'])
})

test('a wait that has stood for long enough does not cut a branch off between two steps', () => {
  const { library } = begin('between steps')
  library.ask([{ name: 'never', kind: 'signal' }, { name: 'long' }], 29_900)
  assert.deepEqual(library.ask(result('long'), 200), ['long value'])
  assert.deepEqual(library.ask(steps('next')), ['next empty', 'never park'])
})

test('a wait alone, or inside the only running step, parks at once', () => {
  const { library } = begin('at once')
  library.ask(steps('outer'))
  assert.deepEqual(library.ask([{ name: 'go', kind: 'signal', within: [1] }], 20), ['go park'])
})

test('a late branch gets one more run, in which the wait stands longer', () => {
  const { site, library } = begin('late')
  const wait = [{ name: 'go', kind: 'signal' }]
  const late = () =>
    library.worker.send({ late: [{ token: library.job.token, cell: 'go', afterMs: 100 }] })
  library.ask(wait)
  library.worker.finish(library.job, { kind: 'parked', cells: ['go'] })
  site.reaches('a', 'parked')
  late()
  library.nextRun()
  assert.deepEqual(library.ask(wait, 700), [])
  assert.deepEqual(library.ask([], 200), ['go park'])
  late()
  library.worker.finish(library.job, { kind: 'parked', cells: ['go'] })
  site.pass(5_000)
  assert.equal(library.worker.jobs.length, 2)
})

test('at cluster version 16, a step that fails after its job has begun to park uses up an attempt', () => {
  const cluster = new Cluster(new Scheduler(), new Prng('16'), PLAIN_KNOBS)
  const helloOf = (...args) => ({ ...PRESENT.helloOf(...args), levelMax: STEP_ERRORS_LEVEL - 1 })
  for (const machine of cluster.machines) machine.installed = { ...PRESENT, helloOf }
  const site = new HandlerSite('version 16', cluster)
  const library = new Library(site, { settings: { ...SETTINGS, maxDeliveries: 1 } })
  site.start('a')
  library.nextRun()
  library.ask(steps('card'))
  const caught = [{ name: 'card', error: ERROR, previous: '' }]
  library.worker.finish(library.job, { kind: 'released', delayMs: 0, caught })
  site.reaches('a', 'dead')
})
