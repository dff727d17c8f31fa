import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  AbortedError,
  ChildrenFailed,
  Job,
  Parked,
  testJob,
  UnrecoverableError,
} from '../../../src/client/index.ts'

test('a test job is a job, with defaults or with what is given', () => {
  const job = testJob({ to: 'ann' })
  assert.ok(job instanceof Job)
  assert.deepEqual(
    [job.data, job.queue, job.id, job.delivery, job.group, job.fields],
    [{ to: 'ann' }, 'test', job.entryId, 1, 'workers', {}],
  )
  assert.notEqual(testJob(1).id, job.id)
  const options = { queue: 'q', id: 'a', entryId: '5-1', delivery: 3, group: 'g', context: 7 }
  const given = testJob(null, { ...options, tenant: 't', fields: { tenant: 'é' } })
  for (const [name, value] of Object.entries(options)) assert.equal(given[name], value)
  assert.deepEqual([job.tenant, given.tenant], [undefined, 't'])
  assert.deepEqual(given.fields, { tenant: 'é' })
})

test('it records each progress, within the limit of a real job', async () => {
  const job = testJob(1)
  const progress = { done: 1 }
  await job.progress(progress)
  progress.done = 2
  await job.progress(progress)
  assert.throws(() => job.progress('x'.repeat(2000)), /the limit is 1024/)
  assert.deepEqual(job.reported, [{ done: 1 }, { done: 2 }])
})

test('cancel fires the signal', () => {
  const job = testJob(1)
  const { signal } = job
  assert.equal(signal.aborted, false)
  job.cancel('timeout')
  assert.ok(signal.reason instanceof AbortedError)
  assert.match(signal.reason.message, /time limit/)
})

test('bad options are named', () => {
  assert.throws(() => testJob(1, { deliveri: 2 }), /did you mean delivery/)
  assert.throws(() => testJob(1, { delivery: 0 }), /delivery must be a whole number/)
  assert.throws(() => testJob(1, { id: 5 }), /id must be a string/)
})

test('it runs steps, ends sleeps, takes answers from the test, and records what was asked', async () => {
  const job = testJob(1, { steps: { old: 5 }, signals: { go: false }, children: { c: [1, 2] } })
  const each = (_, index) => (index === 1 ? { order: 'own', at: new Date(7) } : undefined)
  const values = [
    await job.step('old', assert.fail),
    await job.step('new', () => new Date(0)),
    await job.sleep('past', -3),
    await job.waitFor('go'),
    await job.waitFor('constructor', { timeoutMs: 8.5 }),
    await job.children('c', 'kids', new Set('ab'), { order: 'all', waitMs: 6, each }),
  ]
  const epoch = new Date(0).toISOString()
  assert.deepEqual(values, [5, epoch, undefined, false, undefined, [1, 2]])
  const jobs = [
    { data: 'a', order: 'all' },
    { data: 'b', order: 'own', at: 7 },
  ]
  assert.deepEqual(job.asked, [
    { kind: 'step', name: 'old' },
    { kind: 'step', name: 'new', result: epoch },
    { kind: 'sleep', name: 'past', ms: 0 },
    { kind: 'signal', name: 'go' },
    { kind: 'signal', name: 'constructor', timeoutMs: 9 },
    { kind: 'children', name: 'c', queue: 'kids', jobs, waitMs: 6 },
  ])
  assert.deepEqual([job.reported, job.isParked], [[], false])
})

test('an Error stands for a dead child, and a wait without an answer parks', async () => {
  const job = testJob(1, { children: { c: ['fine', new Error('no paper')], short: [] } })
  const error = await job.children('c', 'kids', [1, 2]).catch(error => error)
  assert.ok(error instanceof ChildrenFailed && error instanceof UnrecoverableError)
  assert.match(String(error), /^ChildrenFailed: 1 of the 2 children of 'c' failed.*no paper/)
  assert.deepEqual(error.outcomes, [
    { id: 'c:0', state: 'done', result: 'fine', error: undefined },
    { id: 'c:1', state: 'dead', result: undefined, error: 'no paper' },
  ])
  await assert.rejects(job.children('short', 'kids', [1]), /an array of 1 results/)
  await assert.rejects(job.waitFor('go'), Parked)
  await assert.rejects(job.step('later', assert.fail), Parked)
  assert.equal(job.isParked, true)
})

test('the mistakes of a handler are named', async () => {
  const job = testJob(1)
  const permanent = message => ({ name: 'UnrecoverableError', message })
  await job.sleep('a', 1)
  await assert.rejects(job.sleep('a', 1), permanent(/"a" twice/))
  await assert.rejects(
    job.step('map', () => new Map()),
    permanent(/step "map" cannot be written as JSON/),
  )
  assert.throws(() => job.step(() => 1), /name of a step or a wait must be a string/)
  for (const [call, message] of [
    [job.step('b', Promise.resolve()), /a name and a function/],
    [job.sleep('c', '1s'), /number of milliseconds/],
    [job.sleep('d', Infinity), /number of milliseconds/],
    [job.waitFor('e', { timeout: 1 }), /did you mean timeoutMs/],
    [job.children('f', 'kids', 'text'), /a list with the data/],
    [job.children('g', undefined, []), /queue of children/],
    [job.children('h', 'kids', [1], { each: () => ({ id: 'a' }) }), /the broker names children/],
    [job.children('i', 'kids', [1], { delayMs: 1, at: 2 }), /only one of/],
  ])
    await assert.rejects(call, { code: 'USAGE', message })
  assert.throws(() => testJob(1, { signals: new Map() }), /signals must be an object/)
})
