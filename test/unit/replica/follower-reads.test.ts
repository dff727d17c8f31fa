// Which answer of the leader confirms which reads of a follower. test/sim/follower-reads.test.ts has whole clusters.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ReplicaRig } from './replica-rig.ts'

function follower(): ReplicaRig {
  const rig = new ReplicaRig([1, 2, 3])
  rig.receive('heartbeat', 2, { term: 1 })
  rig.settle()
  return rig
}

/** Begins a read. @returns the context of the latest request to the leader */
function read(rig: ReplicaRig): Uint8Array | null {
  rig.readStale('GET', 'k')
  rig.turn()
  return rig.sent.findLast(({ type }) => type === 'read-index')?.context ?? null
}

function answer(rig: ReplicaRig, context: Uint8Array | null): void {
  rig.receive('read-index-response', 2, { index: 0, context })
  rig.turn()
}

test('an answer confirms only the reads that came before its request', () => {
  const rig = follower()
  const first = read(rig)
  assert.deepEqual(read(rig), first)
  for (const _ of ['once', 'twice']) {
    answer(rig, first)
    rig.turn()
  }
  assert.deepEqual(rig.client.heard, ['1=null'])
  answer(rig, read(rig))
  assert.deepEqual(rig.client.heard, ['1=null', '2=null'])
})

test('an answer to an earlier process of the node confirms nothing', () => {
  const [before, after] = [follower(), follower()]
  after.random.word()
  const [old, own] = [read(before), read(after)]
  answer(after, old)
  assert.deepEqual(after.client.heard, [])
  answer(after, own)
  assert.deepEqual(after.client.heard, ['1=null'])
})

test('waiting reads are redirected when the copy turns out to be damaged, or the replica stops', () => {
  for (const isDamaged of [true, false]) {
    const rig = follower()
    read(rig)
    read(rig)
    if (isDamaged) rig.replica.onDamaged('lost')
    else rig.replica.stop()
    assert.deepEqual([rig.client.heard, rig.replica.open], [['1!moved', '2!moved'], 0])
  }
})

test('a pipeline of slow reads does not hold the node: each turn answers one', t => {
  const rig = new ReplicaRig([1, 2, 3])
  let now = rig.clock.monotonic()
  t.mock.method(rig.clock, 'monotonic', () => now)
  const run = () => {
    now += 1_000
    return { kind: 'null' } as const
  }
  for (const tag of [1, 2, 3]) rig.replica.requests.readStale(rig.client, tag, { run })
  const turns = [1, 2, 3].map(() => {
    rig.turn()
    return `${rig.client.heard.length} ${rig.replica.isReady}`
  })
  assert.deepEqual(turns, ['1 true', '2 true', '3 false'])
})
