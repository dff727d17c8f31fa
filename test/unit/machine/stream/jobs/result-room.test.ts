// Acks with results while memory is full.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { UNBOUNDED } from '../../../../../src/base/grant.ts'
import { KEPT_RESULTS_LEVEL } from '../../../../../src/base/level.ts'
import { TableQueue } from '../../../../support/delivery/table-queue.ts'

const NOTHING = { bytes: 0, isShort: true }
const RESULT = 'r'.repeat(50_000)

/** A queue whose job `a` is running when the grants fall to `grant`. */
function running(grant, data = '1', level = KEPT_RESULTS_LEVEL) {
  const q = Object.assign(new TableQueue(), { level })
  q.add('a', { data, fields: 'keep-result 1' })
  const entry = q.take()
  q.grant = grant
  return { q, ack: () => q.run(`XACK q workers RESULTS ${entry} VALUE ${RESULT}`) }
}

test('a result without room is refused, and stored once there is room', () => {
  const { q, ack } = running(NOTHING)
  assert.match(ack(), /^!OOM/)
  assert.equal(q.job('a').state, 'running')
  q.grant = UNBOUNDED
  assert.equal(ack(), 1)
  assert.partialDeepStrictEqual(q.job('a'), { state: 'done', result: RESULT, error: '' })
  q.grant = NOTHING
  assert.equal(ack(), 0, 'a repetition needs no room')
})

test('a result leaves the half of the reserve that is kept for reads, and may overdraw the other', () => {
  const { q, ack } = running({ bytes: 2 ** 20, isShort: true })
  assert.match(ack(), /^!OOM/)
  q.grant = { bytes: 16_384, isShort: false }
  assert.equal(ack(), 1)
  assert.equal(q.job('a').result, RESULT)
})

test('a result that is smaller than its job needs no reserve', () => {
  const { q, ack } = running(NOTHING, 'd'.repeat(RESULT.length))
  assert.equal(ack(), 1)
  assert.equal(q.job('a').result, RESULT)
})

test('an earlier version drops the result, and the id stays taken', () => {
  const { q, ack } = running(NOTHING, '1', KEPT_RESULTS_LEVEL - 1)
  assert.equal(ack(), 1)
  const { state, error } = q.job('a')
  assert.deepEqual([state, error, q.add('a')[1]], ['done', 'memory was full', 1])
})

test('the size of a job does not depend on its place in its block', () => {
  const q = new TableQueue()
  for (let i = 10; i < 40; i += 1)
    q.add(`j${i}`, { data: 'd'.repeat(100), fields: 'keep-result 1' })
  for (let i = 0; i < 20; i += 1) q.finish()
  const entry = q.take()
  q.grant = NOTHING
  const ack = bytes => q.run(`XACK q workers RESULTS ${entry} VALUE ${'r'.repeat(bytes)}`)
  assert.match(ack(1_000), /^!OOM/)
  assert.equal(ack(100), 1)
})
