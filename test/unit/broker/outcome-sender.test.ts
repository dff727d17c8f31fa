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
