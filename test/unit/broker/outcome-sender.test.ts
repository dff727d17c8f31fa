// A failure that meets a full node gets a second chance, and then gives way so that the worker drains the node.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OutcomeSender } from '../../../src/broker/jobs/work/outcome-sender.ts'
import { outOfMemory } from '../../../src/machine/replies/refusals.ts'

test('after OOM a failure is sent once more, without its stack', () => {
  const attempt = { entry: '1-0', delivery: '1', progress: null }
  const [sent, warnings] = [[], []]
  const commands = {
    sharesQueues: true,
    after: (_ms, then) => then(),
    run(words, done) {
      sent.push(words.includes('FAILURE'))
      done(outOfMemory)
    },
  }
  const sender = new OutcomeSender({
    key: 'q',
    attempts: new Map([[attempt.entry, attempt]]),
    host: { commands, open: { group: 'workers', worker: 'w' }, proceed() {} },
    warn: text => warnings.push(text),
  })
  sender.add(attempt, { kind: 'rejected', reason: 'no', failure: Buffer.from('{}') }, () => {})
  sender.flush()
  assert.deepEqual([sent, warnings.length, sender.count, sender.bytes], [[true, false], 1, 0, 0])
})

test('a result without room holds up neither smaller ones nor the heartbeats of its worker', () => {
  const [replies, timers, settled, renewed] = [[], [], [], new Set()]
  let [bytesMax, pings, largeTries] = [100, 0, 0]
  const commands = {
    after: (_ms, then) => timers.push(then),
    run(words, done) {
      const bytes = words.reduce((sum, word) => sum + (Buffer.isBuffer(word) ? word.length : 0), 0)
      largeTries += Number(bytes > 100)
      replies.push(() => done(bytes > bytesMax ? outOfMemory : { kind: 'integer', value: 1 }))
    },
  }
  const open = { group: 'workers', worker: 'w' }
  const host = { commands, open, proceed: () => sender.flush(), ping: () => pings++ }
  const link = { key: 'q', attempts: new Map(), host, leaseMs: 1_000, warnOf() {}, succeeded() {} }
  const sender = new OutcomeSender(link, { add: ({ entry }) => renewed.add(entry) })
  const answer = () => {
    while (replies.length > 0) replies.shift()()
  }
  const finish = (...jobs) => {
    for (const [entry, bytes] of jobs) {
      const outcome = { kind: 'done', result: Buffer.alloc(bytes) }
      sender.add({ entry, delivery: '1', keepsResult: true, progress: null }, outcome, () =>
        settled.push(entry),
      )
    }
    sender.flush()
    answer()
  }
  finish(['1-0', 10], ['2-0', 5_000], ['3-0', 10])
  finish(['4-0', 10], ['5-0', 10])
  assert.deepEqual(settled, ['1-0', '3-0', '4-0', '5-0'])
  assert.deepEqual([sender.bytes, sender.refusedBytes, pings, largeTries], [5_000, 5_000, 1, 2])
  assert.deepEqual([...renewed], ['2-0'])
  bytesMax = Infinity
  timers.shift()()
  answer()
  assert.deepEqual(
    [settled.at(-1), sender.count, sender.bytes, sender.refusedBytes],
    ['2-0', 0, 0, 0],
  )
  assert.deepEqual(timers, [])
})
