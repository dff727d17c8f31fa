// Adds that miss their partitions, with replies and look-ups in the order that each test chooses.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { splitEntry } from '../../../src/base/partitions.ts'
import { ReplyError } from '../../../src/client/errors.ts'
import { Locator } from '../../../src/client/jobs/locator.ts'
import { Partitioner } from '../../../src/client/jobs/partitioner.ts'
import { slotOfKey } from '../../../src/client/key-slot.ts'

const WRONG_TYPE = new ReplyError('WRONGTYPE not a stream')

/** Jobs are named by their `order` and a number. Of two partitions, `d` goes to the first and `a` to the second. */
async function rig(keys: string[] = []) {
  const [sent, asked, outcomes] = [[], [], {}]
  const wait = (list, what) =>
    new Promise((resolve, reject) => list.push({ what, resolve, reject }))
  const settle = async (list, what, value) => {
    await nextTurn()
    const next = list.shift()
    assert.deepEqual(next?.what, what)
    next[value instanceof Error ? 'reject' : 'resolve'](value)
    await nextTurn()
  }
  const locator = new Locator(
    { repeating: (_, { missing }) => wait(asked, missing).then(found => ({ keys: found })) },
    { leaderOf: slot => (slot === slotOfKey('down') ? '' : 'n1'), refresh() {} },
    60_000,
  )
  const appender = {
    clusterVersion: 15,
    append(key, _head, [id], _limits, receiver) {
      const reject = error => receiver.failed(error)
      sent.push({ what: `${id} ${key}`, resolve: reply => receiver.stored(reply, false), reject })
    },
  }
  const partitioner = new Partitioner(locator, { deadlineMs: 60_000, maxQueued: 4 }, appender)
  const add = (id, { partitions, ...call } = {}) => {
    const order = /^[a-z]/.exec(id)?.[0]
    const to = { name: 'q', partitions }
    const job = { to, id, order, partitionBy: order, head: [], fields: [id], prefix: '' }
    return new Promise(settle => partitioner.add(job, call, { settle }))
      .then(outcome => outcome.code ?? splitEntry(outcome.entryId).entry)
      .then(outcome => Object.assign(outcomes, { [id]: outcome }))
  }
  await Promise.all([locator.locate('q', {}, {}), settle(asked, '', keys)])
  const reply = (what, value = 'added') => settle(sent, what, value)
  const tell = (missing, value) => settle(asked, missing, value)
  return { add, reply, tell, outcomes, open: () => [...sent, ...asked].map(each => each.what) }
}

test('jobs that follow a WRONGTYPE wait for the earlier ones', async () => {
  const { add, reply, tell, open } = await rig()
  for (const id of ['a1', 'a2']) void add(id)
  await reply('a1 q', WRONG_TYPE)
  void add('a3')
  await reply('a2 q', WRONG_TYPE)
  void add('d1')
  await tell('', ['p0', 'p1'])
  assert.deepEqual(open(), ['a1 p1', 'a2 p1', 'a3 p1', 'd1 p0'])
})

test('a new count lets no job pass one that is on its way to a former partition', async () => {
  const { add, reply, tell, open } = await rig(['p0', 'p1'])
  for (const id of ['d1', 'a1']) void add(id)
  await reply('d1 p0', null)
  await tell('p0', ['new'])
  void add('a2')
  assert.deepEqual(open(), ['a1 p1', 'd1 new'])
  await reply('a1 p1', null)
  await tell('p1', ['new'])
  assert.deepEqual(open(), ['d1 new', 'a1 new', 'a2 new'])
})

test('a job whose partition stays missing is not sent for ever', async () => {
  const { add, reply, tell, outcomes } = await rig(['p'])
  for (const id of ['d1', 'a1']) void add(id)
  await reply('d1 p', null)
  await reply('a1 p')
  for (let i = 0; i < 3; i += 1) {
    await tell('p', ['p'])
    await reply('d1 p', null)
  }
  assert.deepEqual(outcomes, { a1: 'added', d1: 'TRYAGAIN' })
})

test('held jobs are bounded, keep their deadlines and signals, and hold up no other partition', async () => {
  const { add, reply, tell, outcomes, open } = await rig(['p0', 'p1'])
  const controller = new AbortController()
  void add('a1')
  await reply('a1 p1', null)
  void add('d1')
  await reply('d1 p0')
  const ending = [add('a2', { deadlineMs: 1 }), add('a3', { signal: controller.signal })]
  for (const id of ['a4', 'a5']) void add(id)
  assert.deepEqual(open(), ['p1'])
  controller.abort()
  await Promise.all(ending)
  await tell('p1', ['p0', 'p1'])
  assert.deepEqual(outcomes, { d1: 'added', a2: 'DEADLINE', a3: 'ABORTED', a5: 'QUEUEFULL' })
  assert.deepEqual(open(), ['a1 p1', 'a4 p1'])
})

test('a wrong count fails only the jobs that have declared it', async () => {
  const { add, tell, outcomes, open } = await rig(['p'])
  void add('a1', { partitions: 2 })
  void add('a2', { partitions: 1 })
  void add('a3')
  await tell('', new ReplyError('ERR it has 1 partition'))
  assert.deepEqual([outcomes, open()], [{ a1: 'ERR' }, ['a2 p', 'a3 p']])
})

test('WRONGTYPE stays the error if there are no partitions, or no right to ask', async () => {
  for (const answer of [[], new ReplyError('NOPERM xjob|partitions')]) {
    const { add, reply, tell, outcomes } = await rig()
    void add('a1')
    await reply('a1 q', WRONG_TYPE)
    await tell('', answer)
    assert.deepEqual(outcomes, { a1: 'WRONGTYPE' })
  }
})

test('jobs without a key pass over a partition without a leader', async () => {
  const { add, open } = await rig(['p0', 'down', 'p2'])
  for (let i = 0; i < 4; i += 1) void add('1')
  assert.deepEqual(open().sort(), ['1 p0', '1 p0', '1 p2', '1 p2'])
})
