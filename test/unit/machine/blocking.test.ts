// What the machine tells a leader about blocking commands: which queues a command feeds, and how many a key can serve.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { groupQueue, LIST_QUEUE } from '../../../src/machine/blocking-queues.ts'
import { Runner } from './run.ts'

test('an XADD feeds all queues of readers, and a push only that of the list', () => {
  const { blocking } = new Runner().machine
  const [added] = blocking.feeds(Argv.of('XADD', 's', '*', 'f', 'v'))
  const [pushed] = blocking.feeds(Argv.of('RPUSH', 'l', 'a', 'b'))
  assert.equal(pushed?.queue, LIST_QUEUE)
  assert.ok(typeof added?.queue === 'function')
  assert.deepEqual(['', groupQueue('g'), LIST_QUEUE].map(added.queue), [true, true, false])
})

test('a group can serve as many readers as it has new entries, and all if it is gone', () => {
  const r = new Runner()
  const { blocking } = r.machine
  r.run('XGROUP', 'CREATE', 's', 'list', '$', 'MKSTREAM')
  const queue = groupQueue('list')
  assert.equal(blocking.servable('s', queue, 0), 0)
  r.run('XADD', 's', '1-1', 'f', 'v')
  r.run('XADD', 's', '2-1', 'f', 'v')
  assert.equal(blocking.servable('s', queue, 0), 2)
  r.run('DEL', 's')
  assert.equal(blocking.servable('s', queue, 0), Number.POSITIVE_INFINITY)
  assert.equal(blocking.servable('s', LIST_QUEUE, 0), 0)
})

test('readers of a stream are answered when it is gone; pops wait on', () => {
  const { blocking } = new Runner().machine
  assert.deepEqual(['', groupQueue('g'), LIST_QUEUE].map(blocking.endsWithKey), [true, true, false])
})
