// One replica: what it says and applies, and when; and what its clients hear.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { entry, message } from '../raft/lone.ts'
import { OPTIONS, ReplicaRig } from './replica-rig.ts'

const THREE = [1, 2, 3]

/** Messages of `type` that left the node. */
function sentOf(rig: ReplicaRig, type: string) {
  return rig.sent.filter(each => each.type === type)
}

test('a write is answered when it is durable and applied, not before', () => {
  const rig = new ReplicaRig()
  rig.lead()
  assert.equal(rig.write('SET', 'k', 'v'), null)
  assert.equal(rig.replica.open, 1)
  rig.turn()
  assert.deepEqual(rig.client.heard, [])
  rig.sync()
  rig.turn()
  assert.deepEqual(rig.client.heard, ['1="+OK"'])
  assert.equal(rig.replica.open, 0)
})

test('writes of many entries are answered once each, in order', () => {
  const rig = new ReplicaRig()
  rig.lead()
  for (let i = 0; i < 30; i += 1) {
    rig.write('INCR', 'n')
    if (i % 3 === 0) rig.turn()
    if (i % 7 === 0) rig.sync()
  }
  rig.settle()
  assert.deepEqual(
    rig.client.heard,
    Array.from({ length: 30 }, (_, i) => `${i + 1}=${i + 1}`),
  )
})

test('commands gather while the disk is busy, and are one entry then', () => {
  const rig = new ReplicaRig()
  rig.lead()
  const { lastIndex } = rig.replica.raft
  rig.diskBusy = true
  for (let i = 0; i < 5; i += 1) {
    rig.write('INCR', 'n')
    rig.turn()
  }
  assert.equal(rig.replica.raft.lastIndex, lastIndex)
  rig.diskBusy = false
  rig.settle()
  assert.equal(rig.replica.raft.lastIndex, lastIndex + 1)
  assert.equal(rig.client.heard.length, 5)
})

test('a leader sends entries at once; a follower acknowledges them when they are durable', () => {
  const leader = new ReplicaRig(THREE)
  leader.lead(2)
  leader.sent.length = 0
  leader.write('SET', 'k', 'v')
  leader.turn()
  assert.ok(sentOf(leader, 'append').some(({ entries }) => entries.length > 0))
  assert.equal(leader.works.length, 1)

  const follower = new ReplicaRig(THREE)
  follower.receive('append', 2, { term: 1, entries: [entry(1, 1, '')] })
  follower.turn()
  assert.deepEqual(follower.sent, [])
  follower.sync()
  assert.deepEqual(
    sentOf(follower, 'append-response').map(({ index }) => index),
    [1],
  )
})

test('a vote leaves when it is durable', () => {
  const rig = new ReplicaRig(THREE)
  rig.receive('vote', 2, { term: 1 })
  rig.turn()
  assert.deepEqual(rig.sent, [])
  rig.sync()
  assert.deepEqual(
    sentOf(rig, 'vote-response').map(({ reject }) => reject),
    [false],
  )
})

test('a read sees the writes that its client sent before it', () => {
  const rig = new ReplicaRig()
  rig.lead()
  rig.write('SET', 'k', 'v')
  rig.read('GET', 'k')
  rig.settle()
  assert.deepEqual(rig.client.heard, ['1="+OK"', '2="v"'])
})

test('a pipeline of slow reads does not hold the node: the next turns answer the rest in order', t => {
  const rig = new ReplicaRig()
  rig.lead()
  rig.settle()
  let now = rig.clock.monotonic()
  t.mock.method(rig.clock, 'monotonic', () => now)
  const run = () => {
    now += 1_000
    return { kind: 'null' } as const
  }
  for (const tag of [1, 2, 3]) rig.replica.requests.read(rig.client, tag, { run }, false)
  rig.replica.submit()
  rig.replica.gather()
  for (const heard of [['1=null'], ['1=null', '2=null']]) {
    const schedule = t.mock.method(rig, 'schedule')
    rig.replica.serveReads()
    assert.deepEqual([rig.client.heard, schedule.mock.callCount()], [heard, 1])
    // A second round of the same turn.
    rig.replica.serveReads()
    assert.deepEqual([rig.client.heard, rig.replica.isReady], [heard, true])
    schedule.mock.restore()
    rig.replica.submit()
  }
  rig.replica.stop()
  assert.equal(rig.client.heard[2], '3!moved')
})

test('each entry has the leader’s limit for replies, and a larger reply removes nothing', () => {
  const rig = new ReplicaRig()
  rig.lead()
  rig.machine.replyBytesMax = () => 1024
  rig.write('SET', 'k', 'v'.repeat(3000))
  rig.write('GETDEL', 'k')
  rig.write('EXISTS', 'k')
  rig.settle()
  assert.match(rig.client.heard[1] ?? '', /the reply is too large/)
})

test('a follower takes no writes and no linearizable reads, but reads of its own copy', () => {
  const rig = new ReplicaRig(THREE)
  assert.equal(rig.write('SET', 'k', 'v'), 'not-leader')
  assert.equal(rig.read('GET', 'k'), 'not-leader')
  assert.equal(rig.readStale('GET', 'k'), null)
  rig.turn()
  assert.deepEqual(rig.client.heard, ['3=null'])
})

test('writes are refused while too many bytes are open, and growing ones while the disk is full', () => {
  const rig = new ReplicaRig([1], { openBytesMax: 100 })
  rig.lead()
  assert.equal(rig.write('SET', 'k', 'v'.repeat(200)), null)
  assert.equal(rig.write('SET', 'k', 'v'), 'overloaded')
  rig.settle()
  rig.diskFull = true
  assert.equal(rig.write('SET', 'k', 'v'), 'disk-full')
})

test('a waiter is served by the entry of the push, and redirected when another node leads', () => {
  const rig = new ReplicaRig(THREE)
  rig.lead(2)
  const commit = (): void => {
    rig.settle()
    rig.ack(2)
    rig.settle()
  }
  rig.write('BLPOP', 'l', '0')
  rig.write('BLPOP', 'l', '0')
  commit()
  assert.deepEqual(rig.replica.requests.blockingKeys(), { all: 1, onNoKey: 0 })
  rig.write('RPUSH', 'l', 'a')
  // The batch of a waiter is held back for one turn.
  rig.turn()
  commit()
  assert.deepEqual(rig.client.heard, ['3=1', '1=["l","a"]'])
  rig.receive('heartbeat', 3, { term: rig.replica.term + 1 })
  rig.settle()
  assert.equal(rig.client.heard.at(-1), '2!moved')
})

test('a pop that finds nothing waits without a log entry, unless a write is on its way', () => {
  const rig = new ReplicaRig()
  rig.lead()
  const { raft, requests } = rig.replica
  const first = raft.lastIndex
  rig.write('BLPOP', 'l', '0')
  rig.write('BLMOVE', 'l', 'm', 'LEFT', 'LEFT', '0')
  rig.settle()
  assert.equal(raft.lastIndex, first)
  assert.equal(requests.blockingKeys().all, 1)
  rig.write('RPUSH', 'l', 'a', 'b')
  rig.turn()
  rig.settle()
  assert.equal(raft.lastIndex, first + 1)
  assert.deepEqual(rig.client.heard, ['3=2', '1=["l","a"]', '2="b"'])
  // The list exists now, and then a push is on its way.
  rig.write('BLPOP', 'm', '0')
  rig.write('RPUSH', 'l', 'c')
  rig.write('BLPOP', 'l', '0')
  rig.settle()
  assert.equal(raft.lastIndex, first + 2)
  assert.deepEqual(rig.client.heard.slice(3), ['4=["m","b"]', '5=1', '6=["l","c"]'])
})

test('a pop that waited without a log entry asks a majority before it answers that there was nothing', () => {
  const rig = new ReplicaRig(THREE)
  rig.lead(2)
  const { raft } = rig.replica
  const first = raft.lastIndex
  rig.write('BLPOP', 'l', '0.05')
  rig.write('BLPOP', 'l', '0.05')
  rig.pass(60)
  rig.settle()
  assert.equal(raft.lastIndex, first)
  assert.deepEqual(rig.client.heard, [], 'another node may lead, and have elements')
  const { context } = rig.sent.findLast(({ type }) => type === 'heartbeat')
  rig.receive('heartbeat-response', 2, { term: raft.term, context })
  rig.settle()
  assert.deepEqual(rig.client.heard, ['1!timeout', '2!timeout'])
})

test('a write that the next leader overwrites is surely not done', () => {
  const rig = new ReplicaRig(THREE)
  rig.lead(2)
  const { lastIndex, term } = rig.replica.raft
  rig.write('SET', 'k', 'v')
  rig.settle()
  rig.receive('append', 3, {
    term: term + 1,
    logTerm: term,
    index: lastIndex,
    entries: [entry(term + 1, lastIndex + 1, '')],
    commit: lastIndex + 1,
  })
  rig.settle()
  assert.equal(rig.replica.leader, 3)
  assert.deepEqual(rig.client.heard, ['1!moved'])
})

test('a write of a deposed leader is in doubt when its fate stays unknown', () => {
  const rig = new ReplicaRig(THREE)
  rig.lead(2)
  rig.write('SET', 'k', 'v')
  rig.settle()
  rig.receive('heartbeat', 3, { term: rig.replica.term + 1 })
  rig.settle()
  assert.equal(rig.replica.isLeader, false)
  rig.pass(499)
  assert.deepEqual(rig.client.heard, [])
  rig.pass(1)
  assert.deepEqual(rig.client.heard, ['1!in-doubt'])
})

test('a snapshot replaces the state when Raft accepts it', () => {
  const donor = new ReplicaRig()
  donor.lead()
  donor.write('SET', 'k', 'v')
  donor.settle()
  const cut = donor.machine.snapshot()
  const bytes = Buffer.from(cut.next(1 << 20) ?? [])

  const rig = new ReplicaRig(THREE)
  const writer = rig.machine.restore()
  writer.write(bytes)
  const { conf } = donor.replica.raft.status()
  const snapshot = { index: 9, term: 1, conf: { ...conf, voters: THREE } }
  const offer = message('snapshot', 2, { term: 1, snapshot })
  rig.replica.offerSnapshot(offer, () => writer.finish())
  rig.settle()
  assert.deepEqual([rig.replica.applied, rig.replica.installed, rig.replica.commit], [9, 9, 9])
  assert.ok(rig.events.includes('snapshot 9 kept'))
  rig.replica.peerDown(2)
  rig.turn()
  rig.pass(OPTIONS.inDoubtAfter)
  rig.readStale('GET', 'k')
  rig.turn()
  assert.deepEqual(rig.client.heard, ['1="v"'])
})

test('a heartbeat that counts on entries which are not here shows that the disk lost them', () => {
  const rig = new ReplicaRig(THREE)
  rig.receive('heartbeat', 2, { term: 1, commit: 7 })
  assert.equal(rig.replica.damage, 'lost')
  assert.match(rig.events[0] ?? '', /^lost: its leader counts entry 7/)
  assert.equal(rig.replica.isDamaged, true)
})

test('a replica that stops fails what is open, and takes nothing more', () => {
  const rig = new ReplicaRig()
  rig.lead()
  rig.write('BLPOP', 'l', '0')
  rig.settle()
  rig.write('SET', 'k', 'v')
  rig.turn()
  rig.write('SET', 'k', 'w')
  rig.read('GET', 'k')
  rig.replica.stop()
  assert.deepEqual(rig.client.heard.toSorted(), ['1!unblocked', '2!in-doubt', '3!moved', '4!moved'])
  assert.equal(rig.write('SET', 'k', 'x'), 'not-leader')
})

test('late-handover: a replica that has lost its leadership hands nothing over', () => {
  const rig = new ReplicaRig(THREE)
  rig.lead(2)
  rig.receive('heartbeat', 2, { term: rig.replica.term + 1 })
  // No turn has taken note of the new leader yet.
  assert.equal(rig.replica.isLeader, true)
  rig.replica.transferLeader(3)
  rig.settle()
  rig.replica.transferLeader(3)
  rig.settle()
  assert.deepEqual(sentOf(rig, 'transfer-leader'), [])
})
