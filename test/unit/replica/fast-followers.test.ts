// Which followers are spare: those that a majority does not need, and that did not answer first.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { makeMessage } from '../../../src/raft/core.ts'
import { EMPTY_CONF } from '../../../src/raft/membership.ts'
import { FastFollowers } from '../../../src/replica/fast-followers.ts'

/** Node 1 leads, and all followers keep up. */
function setUp(voters: number[], more = {}) {
  const conf = { ...EMPTY_CONF, voters, ...more }
  const matches = new Map([...voters.slice(1), ...conf.learners].map(id => [id, 0]))
  const raft = { id: 1, conf, matchOf: id => matches.get(id) ?? null, isWindowFull: () => false }
  const clock = { now: 0, monotonic: () => clock.now }
  const followers = new FastFollowers(raft, clock)
  const answer = (from: number, index: number, reject = false) => {
    followers.note(makeMessage('append-response', from, 1, { index, reject }))
    if (!reject) matches.set(from, index)
  }
  const spare = () => [2, 3, 4, 5].filter(id => followers.isSpare(id))
  return { raft, clock, followers, matches, answer, spare }
}

test('as many followers are waited for as a majority needs', () => {
  assert.deepEqual(setUp([1, 2]).spare(), [])
  assert.deepEqual(setUp([1, 2, 3]).spare(), [3])
  assert.deepEqual(setUp([1, 2, 3, 4]).spare(), [4])
  assert.deepEqual(setUp([1, 2, 3, 4, 5]).spare(), [4, 5])
  assert.deepEqual(setUp([1, 2], { learners: [3] }).spare(), [3])
})

test('a spare follower that answers first takes the place of the other', () => {
  const { answer, spare } = setUp([1, 2, 3])
  answer(2, 5)
  answer(3, 5)
  answer(3, 6, true)
  assert.deepEqual(spare(), [3])
  answer(3, 6)
  assert.deepEqual(spare(), [2])
  answer(2, 6)
  assert.deepEqual(spare(), [2])
})

test('of four followers the one that stalls becomes spare, whichever it is', () => {
  for (const [stalled, other] of [
    [2, 3],
    [3, 2],
  ]) {
    const { answer, spare } = setUp([1, 2, 3, 4, 5])
    for (const from of [other, 5, 4]) answer(from, 1)
    assert.deepEqual(spare(), [stalled, 4])
  }
})

test('a follower that is probed is not spare, and makes no other one spare', () => {
  for (const probed of [2, 3]) {
    const { matches, spare } = setUp([1, 2, 3])
    matches.delete(probed)
    assert.deepEqual(spare(), [])
  }
})

test('a follower is not spare for ten seconds after it has served a read', () => {
  const { clock, followers, spare } = setUp([1, 2, 3])
  assert.deepEqual(spare(), [3])
  followers.note(makeMessage('read-index', 3, 1, {}))
  clock.now = 9_999
  assert.deepEqual(spare(), [])
  clock.now = 10_000
  assert.deepEqual(spare(), [3])
})

test('nobody is spare in a joint configuration', () => {
  const { raft, spare } = setUp([1, 2, 3])
  assert.deepEqual(spare(), [3])
  raft.conf = { ...raft.conf, votersOutgoing: [1, 3, 4] }
  assert.deepEqual(spare(), [])
})
