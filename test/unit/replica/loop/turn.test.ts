// The turn: the order of its stages, one write for all shards, and what peers are told.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Message } from '../../../../src/raft/message.ts'
import type { Replica } from '../../../../src/replica/replica.ts'
import { message } from '../../raft/lone.ts'
import { EMPTY, TICK_MS, TurnRig } from './turn-rig.ts'

/** A replica that writes down which stages it is called for. */
function played(stages: string[], shard: number, rounds = 1, isReady = true) {
  let left = rounds
  const note = (stage: string) => (): boolean => {
    stages.push(`${stage} ${shard}`)
    return false
  }
  const gather = (): boolean => {
    note('gather')()
    left -= 1
    return left > 0
  }
  const stagesOf = {
    shard,
    isLeader: false,
    isReady,
    tick: note('tick'),
    receive: note('receive'),
    submit: note('submit'),
    gather,
    apply: note('apply'),
    serveReads: note('reads'),
    serveFollowerReads: () => {},
    unwritten: () => null,
  }
  return stagesOf as unknown as Replica<unknown>
}

test('a turn takes all replicas through each stage before the next stage begins', () => {
  const rig = new TurnRig()
  const stages: string[] = []
  rig.turn.add(played(stages, 1))
  rig.turn.add(played(stages, 2))
  rig.afterTurn = () => stages.push('flush')
  const sent = { shard: 2, message: message('heartbeat', 2, {}) }
  rig.turn.receive(2, { ...EMPTY, messages: [sent] })
  assert.deepEqual(stages, [], 'peers only leave work')
  rig.pass(1)
  assert.deepEqual(stages, [
    'receive 2',
    'submit 1',
    'submit 2',
    'gather 1',
    'gather 2',
    'apply 1',
    'reads 1',
    'apply 2',
    'reads 2',
    'flush',
  ])
})

test('a turn is for the replicas with work, and every second tick for all', () => {
  const rig = new TurnRig()
  const stages: string[] = []
  rig.turn.add(played(stages, 1))
  rig.turn.add(played(stages, 2, 1, false))
  rig.pass(1)
  assert.ok(stages.includes('gather 1'))
  assert.ok(!stages.some(stage => stage.endsWith(' 2')), stages.join())
  rig.pass(2 * TICK_MS)
  assert.ok(stages.includes('submit 2'))
})

test('a replica that always has work does not keep the turn from its end', () => {
  const rig = new TurnRig()
  const stages: string[] = []
  rig.turn.add(played(stages, 1, 9))
  rig.afterTurn = () => stages.push('flush')
  rig.pass(1)
  const ends = stages.flatMap((stage, i) => (stage === 'flush' ? [i] : []))
  assert.equal(stages.slice(0, ends[0]).filter(stage => stage === 'gather 1').length, 4)
  assert.equal(ends.length, 3, 'the rest follows in further turns')
})

test('after a pause a replica gets two ticks, not all that were missed', () => {
  const rig = new TurnRig()
  const stages: string[] = []
  rig.turn.add(played(stages, 1))
  rig.pass(TICK_MS + 1)
  assert.equal(stages.filter(stage => stage === 'tick 1').length, 1)
  stages.length = 0
  rig.clock.pause()
  rig.pass(50 * TICK_MS)
  rig.clock.resume()
  rig.pass(1)
  assert.equal(stages.filter(stage => stage === 'tick 1').length, 2)
})

test('the writes of all shards in a turn are one write of the log', () => {
  const rig = new TurnRig()
  const replicas = [1, 2, 3].map(shard => rig.add(shard))
  for (const replica of replicas) replica.seekLeader(0)
  rig.pass(500)
  for (const replica of replicas) assert.equal(replica.isLeader, true)
  let writes = 0
  const write = rig.storage.write.bind(rig.storage)
  rig.storage.write = (batch, done) => {
    if (batch.some(({ entries }) => entries.length > 0)) writes += 1
    write(batch, done)
  }
  for (const replica of replicas) rig.write(replica, 'INCR', 'n')
  rig.pass(5)
  assert.deepEqual(rig.client.heard, ['1=1', '2=1', '3=1'])
  assert.equal(writes, 1)
})

test('a command that comes while the disk writes runs no turn: the end of the write does', () => {
  const rig = new TurnRig()
  const replica = rig.add(1)
  replica.seekLeader(0)
  rig.pass(500)
  rig.disk.faults.latency = () => 3
  let turns = 0
  rig.afterTurn = () => {
    turns += 1
  }
  rig.write(replica, 'INCR', 'n')
  rig.pass(1)
  assert.equal(rig.storage.busy, true)
  const { lastIndex } = replica.raft
  const before = turns
  for (let i = 0; i < 3; i += 1) rig.write(replica, 'INCR', 'n')
  rig.pass(1)
  assert.equal(rig.storage.busy, true)
  assert.equal(turns, before)
  rig.pass(30)
  assert.deepEqual(rig.client.heard, ['1=1', '2=2', '3=3', '4=4'])
  assert.equal(replica.raft.lastIndex, lastIndex + 1)
})

test('appends do not wait for the own write, and acknowledgements do', () => {
  const rig = new TurnRig()
  const leader = rig.add(1, [1, 2])
  leader.raft.campaign()
  const answer = (type: 'pre-vote-response' | 'vote-response', term: number): void => {
    const reply = message(type, 2, { term })
    rig.turn.receive(2, { ...EMPTY, messages: [{ shard: 1, message: reply }] })
    rig.pass(TICK_MS / 2)
  }
  answer('pre-vote-response', 1)
  rig.trace.length = 0
  answer('vote-response', 1)
  assert.equal(leader.isLeader, true)
  assert.deepEqual(rig.trace.slice(0, 2), ['n2 append', 'disk'])
  assert.ok(!rig.trace.includes('leaves'), 'an ordinary turn does without the costly flush')

  rig.trace.length = 0
  rig.add(2, [1, 2])
  const append = message('append', 2, {
    term: 1,
    entries: [{ term: 1, index: 1, kind: 'normal', data: Buffer.alloc(0) }],
  })
  rig.turn.receive(2, { ...EMPTY, messages: [{ shard: 2, message: append }] })
  rig.pass(TICK_MS / 2)
  const written = rig.trace.indexOf('disk')
  const acknowledged = rig.trace.indexOf('n2 append-response')
  assert.ok(written >= 0 && written < acknowledged, rig.trace.join(', '))
})

test('an acknowledgement leaves when the disk is done, and one without news runs no whole turn', () => {
  const rig = new TurnRig()
  const replica = rig.add(1, [1, 2, 3])
  let turns = 0
  rig.afterTurn = () => {
    turns += 1
  }
  const hear = (type: 'append' | 'append-response', fields: Partial<Message>): void => {
    const messages = [{ shard: 1, message: message(type, 2, { term: 1, ...fields }) }]
    rig.turn.receive(2, { ...EMPTY, messages })
    rig.pass(1)
  }
  const entries = [{ term: 1, index: 1, kind: 'normal' as const, data: Buffer.alloc(0) }]
  rig.disk.faults.latency = () => 2
  hear('append', { entries })
  assert.equal(rig.storage.busy, true)
  turns = 0
  rig.pass(7)
  assert.ok(rig.trace.includes('n2 append-response'), rig.trace.join(', '))
  assert.equal(replica.raft.lastIndex, 1)
  hear('append-response', { index: 1 })
  assert.equal(turns, 0)
})

test('a turn that only passes an entry on ends after its write has begun', () => {
  const rig = new TurnRig()
  const replica = rig.add(1)
  replica.seekLeader(0)
  rig.pass(501)
  rig.disk.faults.latency = () => 1
  const heard: number[] = []
  rig.afterTurn = () => heard.push(rig.client.heard.length)
  rig.write(replica, 'INCR', 'n')
  rig.pass(0.5)
  assert.equal(rig.storage.busy, true)
  rig.pass(5)
  assert.deepEqual(heard, [1])
})

test('a follower acknowledges before it applies, and no entry waits for a second write', () => {
  const rig = new TurnRig()
  const replica = rig.add(1, [1, 2, 3])
  const append = (index: number): void => {
    const entries = [{ term: 1, index, kind: 'normal' as const, data: Buffer.alloc(0) }]
    const before = { index: index - 1, logTerm: Math.min(index - 1, 1), commit: index - 1 }
    const messages = [{ shard: 1, message: message('append', 2, { term: 1, entries, ...before }) }]
    rig.turn.receive(2, { ...EMPTY, messages })
  }
  append(1)
  rig.pass(2 * TICK_MS + 1)
  rig.disk.faults.latency = () => 0.2
  const applied: number[] = []
  // The next entry comes as soon as the disk is free, so it is never idle at the end of a turn.
  rig.send = (_to, { messages }) => {
    for (const { message: answer } of messages) {
      applied.push(replica.applied)
      if (answer.index < 5) append(answer.index + 1)
    }
    return true
  }
  append(2)
  rig.pass(18)
  assert.deepEqual(applied, [0, 2, 2, 4])
})

test('a pre-vote that is won while the disk writes a vote makes a candidate when the write ends', () => {
  const rig = new TurnRig()
  const replica = rig.add(1, [1, 2])
  rig.pass(1)
  rig.disk.faults.latency = () => 1
  const say = (type: 'vote' | 'pre-vote-response', term: number): void => {
    const messages = [{ shard: 1, message: message(type, 2, { term }) }]
    rig.turn.receive(2, { ...EMPTY, messages })
    rig.pass(0.2)
  }
  say('vote', 1)
  assert.equal(rig.storage.busy, true)
  replica.raft.campaign()
  rig.turn.schedule()
  rig.pass(0.2)
  say('pre-vote-response', 2)
  assert.equal(rig.storage.busy, true)
  rig.pass(2)
  assert.ok(rig.trace.includes('n2 vote-response'), rig.trace.join())
  assert.equal(rig.storage.busy, true, 'its own vote is being written')
})

test('a waiter is held back for one turn, also if the disk was busy after another was held back', () => {
  const rig = new TurnRig()
  const [fed, other] = [rig.add(1), rig.add(2)]
  for (const replica of [fed, other]) replica.seekLeader(0)
  rig.pass(500)
  for (const key of ['a', 'b']) rig.write(fed, 'BLPOP', key, '0')
  rig.pass(5)
  rig.disk.faults.latency = () => 1
  const { lastIndex } = fed.raft
  rig.write(fed, 'RPUSH', 'a', '1')
  rig.write(other, 'INCR', 'n')
  rig.pass(0.5)
  assert.equal(rig.storage.busy, true)
  const added: number[] = []
  rig.afterTurn = () => added.push(fed.raft.lastIndex - lastIndex)
  rig.write(fed, 'RPUSH', 'b', '1')
  rig.pass(10)
  assert.deepEqual(added.slice(0, 2), [0, 1])
})

test('a failed sync ends the process', () => {
  const rig = new TurnRig()
  const replica = rig.add(1)
  rig.disk.faults.fails = operation => operation === 'sync'
  replica.seekLeader(0)
  rig.pass(500)
  assert.ok(rig.trace.includes('exit 74'))
  assert.equal(replica.isLeader, false)
})

test('a stopped turn fails what is open and does nothing more', () => {
  const rig = new TurnRig()
  const replica = rig.add(1)
  replica.seekLeader(0)
  rig.pass(500)
  rig.write(replica, 'SET', 'k', 'v')
  rig.turn.stop()
  rig.pass(100)
  assert.deepEqual(rig.client.heard, ['1!moved'])
})

test('facts that a full link refused are sent again', () => {
  const rig = new TurnRig()
  const facts = Buffer.from('facts')
  rig.turn.up(2)
  rig.turn.setFacts(facts)
  rig.isOpen = false
  rig.pass(TICK_MS)
  rig.isOpen = true
  rig.pass(20 * TICK_MS)
  const told = rig.take(2).filter(envelope => envelope.facts.length > 0)
  assert.deepEqual(
    told.map(envelope => envelope.facts),
    [facts],
  )
})
