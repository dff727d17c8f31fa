// Adds with an `order`, against an executor whose replies each test gives in the order that it chooses.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises'
import { ReplyError } from '../../../src/client/errors.ts'
import { Adder } from '../../../src/client/jobs/adder.ts'
import { prepare, rememberWordOf } from '../../../src/client/jobs/new-job.ts'
import { REMEMBER_DEFAULT } from '../../../src/machine/stream/jobs/format.ts'

const QUEUE = { name: 'q', schema: null, propagator: null }
const NO_MEMORY = new ReplyError('OOM')

/** A job's data is its name, and the name's letter is its `order`. */
function rig({ keys = [], deadlineMs = 60_000, maxQueued = 16_384 } = {}) {
  const open = new Map()
  const execute = args =>
    new Promise((resolve, reject) =>
      open.set(JSON.parse(args[args.indexOf('data') + 1]), { resolve, reject }),
    )
  const locator = { keysOf: () => keys, pick: () => 0 }
  const adder = new Adder({ execute }, locator, { deadlineMs, maxQueued }, () => open.size)
  const jobOf = name => prepare(QUEUE, name, { order: /^[a-z]/.exec(name)?.[0] })
  return {
    add: (name, call = {}) => adder.add(jobOf(name), call).then(idOf, error => error.code),
    addMany: (names, call = {}) => adder.addMany(names, call, jobOf).catch(error => error),
    async sent() {
      await nextTurn()
      return [...open.keys()]
    },
    async reply(name, value = name) {
      await nextTurn()
      open.get(name)[value instanceof Error ? 'reject' : 'resolve'](value)
      open.delete(name)
    },
  }
}

const idOf = outcome => outcome.entryId ?? outcome.code

test('a job waits for the earlier one of its order, and for no other', async () => {
  for (const keys of [[], ['p0', 'p1']])
    for (const way of ['add', 'addMany']) {
      const { add, addMany, sent, reply } = rig({ keys })
      const names = ['a1', 'a2', '1', 'b1', 'a3', '2', 'b2']
      const done = way === 'add' ? Promise.all(names.map(name => add(name))) : addMany(names)
      assert.deepEqual(await sent(), ['a1', '1', 'b1', '2'])
      for (const name of ['b1', '1', '2']) await reply(name)
      assert.deepEqual(await sent(), ['a1', 'b2'])
      for (const name of ['b2', 'a1']) await reply(name)
      assert.deepEqual(await sent(), ['a2'])
      for (const name of ['a2', 'a3']) await reply(name)
      assert.equal((await done).length, names.length)
    }
})

test('after a failure or an abort, addMany sends no job that has waited', async () => {
  const { addMany, sent, reply } = rig()
  const failed = addMany(['a1', 'a2', 'b1', 'a3'])
  await reply('a1', NO_MEMORY)
  await reply('b1')
  assert.deepEqual((await failed).outcomes.map(idOf), ['OOM', 'NOTSENT', 'b1'])
  assert.equal((await failed).cause, NO_MEMORY)

  const stop = new AbortController()
  const aborted = addMany(['a1', 'a2'], { signal: stop.signal })
  await sent()
  stop.abort()
  await reply('a1')
  assert.deepEqual((await aborted).outcomes.map(idOf), ['a1'])
  assert.equal((await aborted).cause.code, 'ABORTED')
  assert.deepEqual(await sent(), [])
})

test('the jobs before an invalid one are added', async () => {
  const { addMany, reply } = rig()
  const failed = addMany(['a1', 'a2', Number.NaN])
  for (const name of ['a1', 'a2']) await reply(name)
  assert.deepEqual((await failed).outcomes.map(idOf), ['a1', 'a2'])
})

test('waiting adds are bounded, and keep their own deadlines and signals', async () => {
  const { add, reply } = rig({ maxQueued: 3 })
  const stop = new AbortController()
  const [first, ...early] = [add('a1'), add('a2', { deadlineMs: 1 }), add('a3', stop)]
  const last = add('a4')
  assert.equal(await add('a5'), 'QUEUEFULL')
  stop.abort()
  assert.deepEqual(await Promise.all(early), ['DEADLINE', 'ABORTED'])
  await reply('a1', NO_MEMORY)
  await reply('a4')
  assert.deepEqual([await first, await last], ['OOM', 'a4'])
})

test('the default deadline ends a line that stands still, but not one that moves', async () => {
  const { add, reply } = rig({ deadlineMs: 100 })
  const all = ['a1', 'a2', 'b1', 'b2'].map(name => add(name))
  await sleep(120)
  await reply('b1', NO_MEMORY)
  for (const name of ['a1', 'a2']) await reply(name)
  assert.deepEqual(await Promise.all(all), ['a1', 'a2', 'OOM', 'DEADLINE'])
})

test('only a queue without rememberIdsMs asks for the default', () => {
  assert.deepEqual(
    [undefined, 1_000, REMEMBER_DEFAULT].map(rememberIdsMs => rememberWordOf({ rememberIdsMs })),
    [REMEMBER_DEFAULT, 1_000, 86_400_000],
  )
})
