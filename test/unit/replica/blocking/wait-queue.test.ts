// One wait queue: which waiter comes next, without a search from the beginning.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { WaitQueue } from '../../../../src/replica/blocking/wait-queue.ts'

class Waiter {
  readonly arrival: number
  inFlight = false
  seen = 0
  constructor(arrival: number) {
    this.arrival = arrival
  }
}

/** A queue of `count` waiters, which arrived as 1, 2, 3... */
function rig(count: number) {
  const queue = new WaitQueue<Waiter>('k', 'list')
  const waiters = Array.from({ length: count }, (_, i) => new Waiter(i + 1))
  for (const waiter of waiters) queue.add(waiter)
  const propose = (): number | undefined => {
    const waiter = queue.nextUntried()
    if (waiter === null) return undefined
    waiter.inFlight = true
    queue.proposed()
    return waiter.arrival
  }
  const giveBack = (arrival: number, seen: number): void => {
    const waiter = waiters[arrival - 1] as Waiter
    waiter.inFlight = false
    waiter.seen = seen
    queue.returned(waiter)
  }
  return { queue, waiters, propose, giveBack }
}

test('waiters are tried in order of arrival, each once a change, and keep their places', () => {
  const { queue, propose, giveBack } = rig(3)
  assert.equal(queue.nextUntried(), null, 'nothing changed yet')
  queue.changed(5)
  assert.deepEqual([propose(), propose()], [1, 2])
  assert.equal(queue.firstIdle()?.arrival, 3)
  assert.equal(queue.inFlight, 2)
  giveBack(1, 5)
  assert.equal(queue.nextUntried()?.arrival, 3, 'the first has seen the change')
  assert.equal(queue.firstIdle()?.arrival, 1, 'it is still the first for what comes next')
  queue.changed(6)
  assert.equal(queue.nextUntried()?.arrival, 1)
})

test('a waiter that returns without having seen the last change is tried again', () => {
  const { queue, propose, giveBack } = rig(2)
  queue.changed(5)
  assert.deepEqual([propose(), propose(), propose()], [1, 2, undefined])
  giveBack(2, 4)
  assert.equal(propose(), 2)
})

test('a queue that most waiters leave goes on where it was', () => {
  const { queue, waiters, propose, giveBack } = rig(100)
  queue.changed(1)
  for (let i = 0; i < 50; i += 1) propose()
  for (const waiter of waiters) if (waiter.arrival % 10 !== 3) queue.remove(waiter)
  assert.deepEqual([queue.count, queue.inFlight], [10, 5])
  assert.equal(queue.nextUntried()?.arrival, 53)
  assert.equal(queue.firstIdle()?.arrival, 53)
  giveBack(13, 0)
  assert.equal(queue.nextUntried()?.arrival, 13)
})

test('a waiter that has left cannot leave again', () => {
  const { queue, waiters } = rig(2)
  const [first] = waiters
  assert.ok(first)
  queue.remove(first)
  assert.throws(() => queue.remove(first), /has its place/)
})
