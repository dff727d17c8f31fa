// What nodes tell each other about themselves: when, to whom, and what a node makes of it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Lead } from '../../../../src/replica/ports.ts'
import { EMPTY, TICK_MS, TurnRig } from './turn-rig.ts'

/** A node that leads shard 1 alone, with a few entries applied. */
function leading(): { rig: TurnRig; lead: Lead } {
  const rig = new TurnRig()
  const replica = rig.add(1)
  replica.seekLeader(0)
  rig.pass(500)
  rig.write(replica, 'SET', 'k', 'v')
  rig.pass(5)
  const { applied, term } = replica
  const digest = replica.digestAt(applied) ?? 0
  return { rig, lead: { shard: 1, term, applied, digest, acknowledged: [1, applied] } }
}

test('a peer hears facts, condition and standings when its link comes up', () => {
  const rig = new TurnRig()
  rig.add(1, [1, 2])
  const heard: string[] = []
  rig.turn.exchangeFacts(Buffer.from('n1'), (from, facts) => heard.push(`${from} ${facts}`))
  assert.equal(rig.turn.isUp(2), false)
  rig.turn.up(2)
  rig.pass(1)
  const [envelope] = rig.take(2)
  assert.equal(String(envelope?.facts), 'n1')
  assert.equal(envelope?.condition, 'fit')
  assert.deepEqual(envelope?.standings, [
    {
      shard: 1,
      term: 0,
      lastTerm: 0,
      lastIndex: 0,
      yours: 0,
      generation: 0,
      yourGeneration: 0,
      voters: [1, 2],
    },
  ])
  assert.equal(rig.turn.isUp(2), true)
  rig.turn.receive(2, { ...EMPTY, facts: Buffer.from('n2') })
  rig.pass(1)
  assert.deepEqual(heard, ['2 n2'])
})

test('peers are told what this node leads, at least every ten ticks', () => {
  const { rig, lead } = leading()
  const told = () => rig.take(2).flatMap(({ leads }) => leads)
  rig.turn.up(2)
  rig.pass(1)
  assert.deepEqual(told(), [lead])
  rig.pass(8 * TICK_MS)
  assert.deepEqual(told(), [])
  rig.pass(4 * TICK_MS)
  assert.deepEqual(told(), [lead])
})

test('a node knows who leads from announcements, until the process of that leader is gone', () => {
  const { rig, lead } = leading()
  rig.turn.receive(2, { ...EMPTY, leads: [{ ...lead, shard: 9 }] })
  rig.pass(1)
  assert.equal(rig.leaders.of(9), 2)
  assert.notEqual(rig.turn.lastHeard(2), null)
  rig.turn.unreachable(2)
  assert.equal(rig.leaders.of(9), 2)
  rig.turn.down(2)
  assert.equal(rig.leaders.of(9), 0)
})

test('a replica whose state differs from that of its leader is forked', () => {
  const { rig, lead } = leading()
  const follower = rig.add(2, [1, 2])
  const digests = new Map([[7, 1234]])
  follower.digestAt = index => digests.get(index) ?? null
  const tell = (applied: number, digest: number): void => {
    rig.turn.receive(2, { ...EMPTY, leads: [{ ...lead, shard: 2, applied, digest }] })
    rig.pass(1)
  }
  tell(7, 1234)
  tell(8, 99)
  assert.equal(follower.damage, null, 'equal, or not known here')
  tell(7, 99)
  assert.equal(follower.damage, 'forked')
})

test('a replica that a peer remembers with a longer log is old', () => {
  const rig = new TurnRig()
  const replica = rig.add(1, [1, 2])
  const standing = { shard: 1, term: 3, lastTerm: 3, lastIndex: 8, yours: 5 }
  rig.turn.receive(2, { ...EMPTY, standings: [standing] })
  rig.pass(1)
  assert.equal(replica.damage, 'old')
})

test('the clock of a peer does not count if its message waited for the end of a stall', () => {
  const rig = new TurnRig()
  const { clock } = rig
  rig.pass(5 * TICK_MS)
  const wall = clock.now()
  clock.pause()
  clock.soon(() => rig.turn.receive(2, { ...EMPTY, wall }))
  rig.pass(700)
  clock.resume()
  rig.pass(1)
  assert.equal(rig.clusterClock.offset(), 0)
  rig.pass(2 * TICK_MS)
  rig.turn.receive(2, { ...EMPTY, wall: clock.now() - 700 })
  rig.pass(1)
  assert.ok(rig.clusterClock.offset() > 0, 'it counts again')
})
