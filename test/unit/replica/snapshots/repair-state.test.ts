// A damaged replica takes no part; an old one takes part again when no voter has more than it; neither votes twice.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Message } from '../../../../src/raft/message.ts'
import { provesLoss, RepairState } from '../../../../src/replica/snapshots/repair-state.ts'
import type { Damage } from '../../../../src/storage/shard-state.ts'
import { entry, Lone, message } from '../../raft/lone.ts'

const VOTE_TICKS = 2

/** Node 1 of three, with entries of these terms, in term 5. */
function rig(damage: Damage, terms: readonly number[] = [1, 4, 4]) {
  const lone = new Lone({ terms, hardState: { term: 5, vote: 3, commit: 1 } })
  const sound: string[] = []
  const replica = new RepairState(lone.raft, damage, VOTE_TICKS, () => sound.push('sound'))
  const hear = (from: number, lastTerm: number, lastIndex: number, term = 5, yours = 0): void =>
    replica.onLogState(from, { shard: 1, term, lastTerm, lastIndex, yours })
  const vote = (term: number, logTerm: number, index: number): Message =>
    message('vote', 2, { term, logTerm, index })
  return { lone, replica, sound, hear, vote }
}

test('a heartbeat that counts entries beyond the log proves that they were lost', () => {
  const { raft } = new Lone({ terms: [1, 1], hardState: { term: 5, vote: 0, commit: 1 } })
  const proves = (type: Message['type'], term: number, commit: number): boolean =>
    provesLoss(message(type, 2, { term, commit }), raft)
  assert.equal(proves('heartbeat', 5, 3), true)
  assert.equal(proves('heartbeat', 5, 2), false)
  // A leader of an old term proves nothing, and an append may be ahead of the log.
  assert.equal(proves('heartbeat', 4, 3), false)
  assert.equal(proves('append', 5, 3), false)
})

test('a damaged replica admits nothing; a repaired one gives no vote in any earlier term', () => {
  const { lone, replica, hear, vote } = rig('lost')
  assert.equal(replica.wantsRepair, true)
  assert.equal(replica.admits(message('append', 2, { term: 5 })), false)
  hear(2, 4, 9, 7)
  assert.equal(replica.admits(vote(8, 9, 9)), false, 'what others tell changes nothing')
  replica.repaired()
  assert.equal(replica.damage, null)
  assert.deepEqual([lone.raft.term, lone.raft.vote], [7, 1])
  assert.equal(replica.admits(message('append', 2, { term: 7 })), true)
  // 3 has not spoken: it may be a candidate that waits for an earlier vote of this replica.
  assert.equal(replica.admits(vote(8, 9, 9)), false)
  for (let i = 0; i < VOTE_TICKS; i += 1) replica.tick()
  assert.equal(replica.admits(vote(8, 9, 9)), true)
})

test('a leader that turns out to be damaged steps down, and takes back a vote that has not left', () => {
  const { lone, replica, vote } = rig('old')
  replica.repaired()
  const request = vote(6, 4, 3)
  lone.step(request)
  const [answer] = lone.settle().filter(({ type }) => type === 'vote-response')
  assert.ok(answer !== undefined)
  assert.deepEqual([answer.reject, replica.mayLeave(answer)], [false, true])
  replica.begin('old')
  assert.equal(replica.mayLeave(answer), false)
  assert.deepEqual([lone.raft.role, lone.raft.term, lone.raft.vote], ['follower', 6, 1])
})

test('the worst that is known of a replica counts', () => {
  const { replica } = rig('forked')
  replica.begin('old')
  assert.equal(replica.damage, 'forked')
  assert.equal(replica.wantsRepair, false)
})

test('a damaged replica tells its term to a leader of a lower one, unless it is forked', () => {
  for (const damage of ['lost', 'old', 'forked'] as const) {
    const { replica } = rig(damage)
    const admits = (type: Message['type'], term: number): boolean =>
      replica.admits(message(type, 2, { term }))
    assert.equal(admits('heartbeat', 4), damage !== 'forked')
    assert.equal(admits('heartbeat', 5), false)
    assert.equal(admits('vote', 4), false)
    assert.equal(admits('snapshot', 4), false)
  }
})

test('an old replica is sound when no voter has more', () => {
  const { lone, replica, sound, hear } = rig('old')
  hear(2, 4, 3)
  assert.deepEqual(replica.awaited, [3])
  assert.equal(replica.damage, 'old')
  hear(3, 3, 90, 6)
  assert.deepEqual([replica.damage, sound.length], [null, 1])
  assert.deepEqual([lone.raft.term, lone.raft.vote], [6, 1])
})

test('an old replica waits if a peer remembers a longer log of it', () => {
  const { replica, hear } = rig('old')
  hear(2, 4, 3, 5, 4)
  hear(3, 4, 3)
  assert.equal(replica.damage, 'old')
})

test('an old replica votes only for a candidate that has everything, and is sound with an entry of its term', () => {
  const { lone, replica, sound, hear, vote } = rig('old')
  hear(2, 4, 5)
  assert.equal(replica.admits(vote(6, 4, 5)), false, '3 has not spoken')
  hear(3, 4, 4)
  assert.equal(replica.damage, 'old')
  assert.equal(replica.admits(vote(6, 4, 4)), false)
  const request = vote(6, 4, 5)
  assert.equal(replica.admits(request), true)
  lone.step(request)
  lone.settle()
  assert.equal(lone.raft.vote, 2)
  const append = (from: number, index: number, terms: number[]): Message =>
    message('append', from, {
      term: 6,
      index,
      logTerm: 4,
      entries: terms.map((term, i) => entry(term, index + 1 + i)),
    })
  assert.equal(replica.admits(append(3, 3, [4])), false, 'it did not vote for this leader')
  const settle = (from: Message): void => {
    assert.equal(replica.admits(from), true)
    lone.step(from)
    replica.durable(lone.settle())
  }
  settle(append(2, 3, [4, 4]))
  assert.equal(replica.damage, 'old')
  assert.equal(replica.wantsRepair, false)
  settle(append(2, 5, [6]))
  assert.deepEqual([replica.damage, sound.length], [null, 1])
})

test('late-acknowledgement: an old replica that has voted since acknowledges nothing in the earlier term', () => {
  const { lone, replica, hear, vote } = rig('old')
  hear(2, 4, 4)
  hear(3, 4, 4)
  lone.step(vote(6, 4, 4))
  lone.settle()
  const entries = [entry(4, 4), entry(6, 5)]
  lone.step(message('append', 2, { term: 6, index: 3, logTerm: 4, entries }))
  lone.step(message('vote', 3, { term: 7, logTerm: 6, index: 5, context: Buffer.from('transfer') }))
  const waited = lone.settle()
  replica.durable(waited)
  assert.equal(replica.damage, 'old')
  assert.deepEqual(
    waited.map(each => [each.type, replica.mayLeave(each)]),
    [
      ['append-response', false],
      ['vote-response', true],
    ],
  )
})
