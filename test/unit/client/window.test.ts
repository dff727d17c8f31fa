// How far the writes of a producer run ahead, compared with what shards and streams remember.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DEDUPE_WINDOW } from '../../../src/client/append/lane.ts'
import type { Call } from '../../../src/client/session/call.ts'
import { SHARD_WINDOW, Window } from '../../../src/client/session/window.ts'
import { Windows } from '../../../src/client/session/windows.ts'
import { ProducerSessions, ProducerState } from '../../../src/machine/producers/sessions.ts'
import { integer } from '../../../src/machine/replies/reply.ts'

/** IDs that a stream remembers of a producer by default. */
const IDS = 100

type Write = { isSettled: boolean; readonly number: number; readonly weight: number }

/**
 * The worst that may happen to a write: the last of a full window is not done, the window's first is the last of
 * all others to be done, and then everything that may enter behind the one that waits is done before it.
 *
 * @returns the numbers in the order in which they are done, the unlucky one last
 */
function worstOrder(size: number): number[] {
  const entered: Write[] = []
  const window = new Window(size, call => entered.push(call as unknown as Write))
  for (let number = 1; number <= 4 * size; number += 1) {
    const write: Write = { isSettled: false, number, weight: 0 }
    if (window.enter(write as unknown as Call)) entered.push(write)
  }
  const unlucky = size - 1
  const done = [size]
  for (let number = 2; number < unlucky; number += 1) done.push(number)
  done.push(1)
  for (const write of entered.slice()) write.isSettled = write.number !== unlucky
  window.settled()
  for (const { number } of entered.slice(size)) done.push(number)
  return [...done, unlucky]
}

test('a delayed write is not taken for a repeated one, however many others ran ahead of it', () => {
  const order = worstOrder(SHARD_WINDOW)
  assert.ok(order.length > 1.9 * SHARD_WINDOW)
  const sessions = new ProducerSessions()
  for (const [i, number] of order.entries()) {
    const found = sessions.begin('p', 1, number, i + 1)
    assert.ok(found instanceof ProducerState, `${number} of ${order.length} was forgotten`)
    sessions.remember(found, number, integer(number))
  }
})

test('fewer writes of a stream run ahead than the stream remembers', () => {
  assert.ok(worstOrder(DEDUPE_WINDOW).length <= IDS)
})

test('a write without a result holds back the writes of the shard to which its slot has moved', () => {
  const owners = [1, 1, 1]
  const cache = { ownerChanges: 0, shardOf: (slot: number) => owners[slot] ?? 0 }
  const sent: Call[] = []
  const windows = new Windows(cache, call => sent.push(call))
  const write = (slot: number): Call => {
    const call = { slot, isSettled: false, weight: 0 } as Call
    if (windows.enter(call)) sent.push(call)
    return call
  }
  /** @returns how many writes were answered, those that could follow included */
  const answerAll = (): number => {
    for (const call of sent) {
      call.isSettled = true
      windows.settled(call)
    }
    return sent.splice(0).length
  }
  const delayed = write(0)
  sent.pop()
  owners.fill(2, 0, 2)
  cache.ownerChanges += 1
  const many = 5 * SHARD_WINDOW
  for (let i = 0; i < many; i += 1) write(1)
  assert.equal(answerAll(), SHARD_WINDOW - 1)
  for (let i = 0; i < many; i += 1) write(2)
  assert.equal(answerAll(), many, 'the former shard does not wait for it')
  sent.push(delayed)
  assert.equal(answerAll(), many + 1 - (SHARD_WINDOW - 1))
})
