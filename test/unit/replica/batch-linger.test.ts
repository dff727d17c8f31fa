// Commands gather while more of them have no answer yet, but not for long.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { limits } from '../../../src/base/limits.ts'
import { message } from '../raft/lone.ts'
import { EMPTY, TurnRig } from './loop/turn-rig.ts'
import { OPTIONS } from './replica-rig.ts'

/** Room for two full entries. */
const ROOMY = {
  ...OPTIONS,
  openBytesMax: 4 * limits.entryBytesSoftMax,
  raft: { ...OPTIONS.raft, maxUncommittedBytes: 4 * limits.entryBytesSoftMax },
}

/** A leader whose follower acknowledges when the test says so. */
class Rig extends TurnRig {
  readonly leader = this.add(1, [1, 2], ROOMY)

  constructor() {
    super()
    this.leader.raft.campaign()
    for (const type of ['pre-vote-response', 'vote-response'] as const) {
      this.#hear(type)
      this.pass(5)
    }
    this.acknowledge()
    this.pass(5)
  }

  get entries(): number {
    return this.leader.raft.lastIndex - 1
  }

  incr(count: number): void {
    for (let i = 0; i < count; i += 1) this.write(this.leader, 'INCR', 'n')
    this.pass(0.5)
  }

  /** @param index null: all entries */
  acknowledge(index: number | null = null): void {
    this.#hear('append-response', index ?? this.leader.raft.lastIndex)
    this.pass(0.5)
  }

  #hear(type: 'pre-vote-response' | 'vote-response' | 'append-response', index = 0): void {
    const messages = [{ shard: 1, message: message(type, 2, { term: 1, index }) }]
    this.turn.receive(2, { ...EMPTY, messages })
  }
}

test('few commands wait for the answers to many, and are one entry then', () => {
  const rig = new Rig()
  rig.incr(5)
  assert.equal(rig.entries, 1)
  rig.incr(1)
  rig.incr(2)
  assert.equal(rig.entries, 1, 'five have no answer')
  rig.acknowledge()
  assert.equal(rig.client.heard.length, 5)
  assert.equal(rig.entries, 2)
  rig.acknowledge()
  assert.equal(rig.client.heard.length, 8)
})

test('as many commands as have no answer do not wait', () => {
  const rig = new Rig()
  rig.incr(1)
  rig.incr(1)
  assert.equal(rig.entries, 2)
  rig.incr(2)
  assert.equal(rig.entries, 3)
})

test('if many commands are answered together, the next entry waits for most of their clients', () => {
  const rig = new Rig()
  rig.incr(10)
  rig.incr(9)
  assert.equal(rig.entries, 1)
  rig.acknowledge()
  assert.equal(rig.entries, 1, 'ten clients may send more')
  rig.incr(6)
  assert.equal(rig.entries, 1)
  rig.incr(1)
  assert.equal(rig.entries, 2)
})

test('if these clients send nothing for 3 ms, the next entry does not wait for them', () => {
  const rig = new Rig()
  rig.incr(10)
  rig.incr(9)
  rig.acknowledge()
  rig.pass(1.5)
  assert.equal(rig.entries, 1)
  rig.pass(1.5)
  assert.equal(rig.entries, 2)
  rig.acknowledge()
  rig.incr(1)
  assert.equal(rig.entries, 3)
})

test('a delivery to a consumer that waits does not wait for those clients', () => {
  const rig = new Rig()
  rig.write(rig.leader, 'BLPOP', 'list', '0')
  rig.incr(10)
  rig.incr(9)
  rig.acknowledge()
  rig.incr(7)
  rig.acknowledge()
  const { entries } = rig
  rig.incr(1)
  assert.equal(rig.entries, entries)
  rig.write(rig.leader, 'RPUSH', 'list', 'a')
  rig.pass(0.5)
  assert.equal(rig.entries, entries + 1)
})

test('a slow follower delays commands by 3 ms at most', () => {
  const rig = new Rig()
  rig.incr(5)
  rig.incr(1)
  rig.pass(2)
  assert.equal(rig.entries, 1)
  rig.pass(1.5)
  assert.equal(rig.entries, 2)
})

test('so do commands that come together with the waiter that they feed', () => {
  const rig = new Rig()
  rig.write(rig.leader, 'BLPOP', 'list', '0')
  rig.pass(0.5)
  rig.acknowledge()
  rig.incr(5)
  const { entries } = rig
  rig.write(rig.leader, 'RPUSH', 'list', 'a')
  rig.pass(2.5)
  assert.equal(rig.entries, entries)
  rig.pass(1.5)
  assert.equal(rig.entries, entries + 1)
})

test('so does a waiter that is tried again', () => {
  const rig = new Rig()
  rig.write(rig.leader, 'BLPOP', 'list', '0')
  rig.write(rig.leader, 'RPUSH', 'other', 'a')
  rig.write(rig.leader, 'RENAME', 'other', 'list')
  rig.pass(0.5)
  const fed = rig.leader.raft.lastIndex
  rig.incr(5)
  rig.acknowledge(fed)
  const { entries } = rig
  assert.equal(rig.leader.applied, fed)
  rig.pass(3.5)
  assert.equal(rig.entries, entries + 1)
})

test('so does an element that is put back for a client that is gone', () => {
  const rig = new Rig()
  rig.write(rig.leader, 'BLPOP', 'list', '0')
  rig.pass(0.5)
  rig.write(rig.leader, 'RPUSH', 'list', 'a')
  rig.pass(0.5)
  const fed = rig.leader.raft.lastIndex
  rig.incr(5)
  rig.client.closed = true
  rig.acknowledge(fed)
  const { entries } = rig
  assert.equal(rig.leader.applied, fed)
  rig.pass(3.5)
  assert.equal(rig.entries, entries + 1)
})

test('so does a waiter whose time to claim has come', () => {
  const rig = new Rig()
  for (const command of [
    'XADD stream * f v',
    'XGROUP CREATE stream g 0',
    'XREADGROUP GROUP g a STREAMS stream >',
    'XREADGROUP GROUP g b CLAIM 10 BLOCK 0 STREAMS stream >',
  ])
    rig.write(rig.leader, ...command.split(' '))
  rig.pass(0.5)
  rig.acknowledge()
  rig.pass(8)
  rig.incr(5)
  const { entries } = rig
  rig.pass(5)
  assert.equal(rig.entries, entries + 1)
})

test('a full entry does not wait for the answers to others', () => {
  const rig = new Rig()
  rig.incr(5)
  rig.write(rig.leader, 'SET', 'k', 'v'.repeat(limits.entryBytesSoftMax))
  rig.incr(1)
  assert.equal(rig.entries, 2)
})

test('an element that cannot be put back during a handover keeps no turns running', t => {
  const rig = new Rig()
  rig.write(rig.leader, 'BLPOP', 'list', '0')
  rig.pass(0.5)
  rig.write(rig.leader, 'RPUSH', 'list', 'a')
  rig.pass(0.5)
  rig.client.closed = true
  rig.leader.transferLeader(2)
  const { entries } = rig
  const { mock } = t.mock.method(rig.leader, 'serveReads', function (...args) {
    assert.ok(mock.callCount() < 100, 'the turns end')
    return Object.getPrototypeOf(this).serveReads.apply(this, args)
  })
  rig.acknowledge()
  rig.pass(5)
  assert.equal(rig.entries, entries, 'Raft takes no entry')
  assert.ok(mock.callCount() > 0)
})
