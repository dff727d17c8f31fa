// The table of wait queues: one for each name on each key, for as long as something waits in it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Queued } from '../../../../src/replica/blocking/wait-queue.ts'
import { WaitQueues } from '../../../../src/replica/blocking/wait-queues.ts'

const waiter = (arrival: number, inFlight = false): Queued => ({ arrival, inFlight, seen: 0 })

test('a key has its queues by name, oldest first', () => {
  const queues = new WaitQueues()
  const reads = queues.open('k', null)
  const list = queues.open('k', 'list')
  const group = queues.open('k', 'group g')
  const other = queues.open('m', 'list')
  assert.equal(queues.open('k', 'list'), list)
  assert.deepEqual([...queues.on('k')], [reads, list, group])
  assert.deepEqual([...queues.on('none')], [])
  assert.deepEqual([...queues.all()], [reads, list, group, other])
  assert.equal(queues.find('k', null), reads)
  assert.equal(queues.find('m', null), null)
  assert.equal(queues.keyCount, 2)
})

test('a queue ends with its last waiter, and a key with its last queue', () => {
  const queues = new WaitQueues()
  const entries = (['list', 'group g'] as const).map((name, i) => {
    const queue = queues.open('k', name)
    const one = waiter(i + 1)
    queue.add(one)
    queues.ready.add(queue)
    return { queue, one }
  })
  for (const { queue, one } of entries) {
    assert.equal(queues.find('k', queue.name), queue)
    queues.leave(queue, one)
    assert.equal(queues.find('k', queue.name), null)
  }
  assert.deepEqual([queues.keyCount, queues.ready.size], [0, 0])
})

test('a waiter that leaves while in flight makes room for another', () => {
  const queues = new WaitQueues()
  const queue = queues.open('k', 'list')
  const [first, second] = [waiter(1, true), waiter(2)]
  queue.add(first)
  queue.add(second)
  queue.proposed()
  queues.leave(queue, first)
  assert.ok(queues.ready.has(queue))
})
