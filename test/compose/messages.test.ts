// The checker of pub/sub, with histories that it must accept and reject.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkMessages, type Heard, type Outage } from './messages.ts'

/** Message n was answered at 10 n ms, except for 4, whose outcome is unknown. */
const confirmed = new Map([0, 1, 2, 3, 5, 6].map(number => [number, 10 * number]))

/** The rules that a subscriber at `node` finds broken in what it heard from node 1. */
function broken(told: (number | Partial<Heard>)[], outages: Outage[] = [], node = 2): string[] {
  const base = { publisher: 'p', channel: 'c', number: 0, subscription: 1 }
  const heard = told.map(one => ({ ...base, ...(typeof one === 'number' ? { number: one } : one) }))
  const publisher = { name: 'p', channel: 'c', node: 1, confirmed }
  const lines = checkMessages([publisher], [{ name: 's', node, heard }], outages)
  return lines.map(line => line.split(':')[0] ?? '')
}

test('a message of unknown outcome may come late or never, but not twice', () => {
  assert.deepEqual(broken([2, 3, 5, 6]), [])
  assert.deepEqual(broken([3, 5, 4, 6]), [])
  assert.deepEqual(broken([3, 4, 4, 5]), ['twice'])
})

test('repeated, reordered and invented messages are found', () => {
  assert.deepEqual(broken([0, 1, { number: 1, subscription: 2 }]), ['twice'])
  assert.deepEqual(broken([1, 0]), ['disorder'])
  assert.deepEqual(broken([{ channel: 'other' }]), ['invented'])
})

test('only a new subscription or an outage of the link at that time excuses a gap', () => {
  const outage = { node: 1, from: 15, to: 25 }
  assert.deepEqual(broken([1, 3]), ['gap'])
  assert.deepEqual(broken([1, { number: 3, subscription: 2 }]), [])
  assert.deepEqual(broken([1, 3], [outage]), [])
  assert.deepEqual(broken([1, 3], [{ ...outage, node: 2 }]), [])
  assert.deepEqual(broken([1, 3], [{ ...outage, node: 3 }]), ['gap'])
  assert.deepEqual(broken([1, 3], [{ node: 1, from: 0, to: 5 }]), ['gap'])
  assert.deepEqual(broken([1, 3], [{ node: 1, from: 35, to: 45 }]), ['gap'])
  assert.deepEqual(broken([1, 3], [outage], 1), ['gap'])
})

test('an excused gap must show in the sequence numbers', () => {
  const outages = [{ node: 1, from: 15, to: 25 }]
  const first = { number: 1, sequence: 7n }
  assert.deepEqual(broken([first, { number: 3, sequence: 9n }], outages), [])
  assert.deepEqual(broken([first, { number: 3, sequence: 8n }], outages), ['hidden-gap'])
})
