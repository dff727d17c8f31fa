// Nodes at rest: one small record between two nodes in a heartbeat interval, whatever the number of shards.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import type { Message } from '../../../../src/raft/message.ts'
import type { Envelope } from '../../../../src/replica/ports.ts'
import type { Replica } from '../../../../src/replica/replica.ts'
import { message } from '../../raft/lone.ts'
import { OPTIONS } from '../replica-rig.ts'
import { EMPTY, TICK_MS, TurnRig } from './turn-rig.ts'

class Pair extends TurnRig {
  /** Whole turns. */
  turns = 0

  constructor(electionTicks?: number) {
    super(electionTicks)
    this.afterTurn = () => {
      this.turns += 1
    }
    this.turn.up(2)
  }

  /** n2 sends something. */
  hear(envelope: Partial<Envelope>): void {
    this.turn.receive(2, { ...EMPTY, ...envelope })
    this.pass(1)
  }

  say(shard: number, type: Message['type'], fields: Partial<Message>): void {
    this.hear({ messages: [{ shard, message: message(type, 2, fields) }] })
  }

  /** This node leads shard 1 to `count` in term 1. n2 has all entries. @returns the replicas */
  lead(count: number): readonly Replica<Reply>[] {
    const replicas: Replica<Reply>[] = []
    for (let shard = 1; shard <= count; shard += 1) {
      const replica = this.add(shard, [1, 2])
      replicas.push(replica)
      replica.raft.campaign()
      this.say(shard, 'pre-vote-response', { term: 1 })
      this.say(shard, 'vote-response', { term: 1 })
      this.pass(TICK_MS / 2)
      this.say(shard, 'append-response', { term: 1, index: 1 })
      // Else the first ones would step down meanwhile.
      for (let led = 1; led < shard; led += 1) this.say(led, 'heartbeat-response', { term: 1 })
    }
    this.pass(TICK_MS)
    this.take(2)
    return replicas
  }

  /** n2 leads shard 1 to `count` in term 1. Their logs are empty. */
  follow(count: number): void {
    for (let shard = 1; shard <= count; shard += 1) {
      this.add(shard, [1, 2])
      this.say(shard, 'heartbeat', { term: 1 })
    }
    this.pass(2 * TICK_MS)
    this.take(2)
  }
}

const typesOf = (envelopes: readonly Envelope[]): string[] =>
  envelopes.flatMap(({ messages }) => messages.map(each => each.message.type))

test('the heartbeats of all shards are one record, and no message', () => {
  const rig = new Pair()
  rig.lead(20)
  rig.pass(TICK_MS)
  const sent = rig.take(2)
  assert.deepEqual(typesOf(sent), [])
  const records = sent.flatMap(({ heartbeats }) => heartbeats ?? [])
  assert.equal(records.length, 1)
  const expected = Array.from({ length: 20 }, (_, i) => [i + 1, 1, 1]).flat()
  assert.deepEqual(records[0], { sent: expected, answered: [] })
})

test('a peer whose link is broken gets messages, which tell whether it is there', () => {
  const rig = new Pair()
  rig.lead(1)
  rig.turn.unreachable(2)
  rig.pass(TICK_MS)
  assert.ok(typesOf(rig.take(2)).includes('heartbeat'))
})

test('a follower that lacks entries gets a message, which it answers at once', () => {
  const rig = new Pair()
  rig.lead(2)
  const replica = rig.add(3, [1, 2])
  replica.raft.campaign()
  rig.say(3, 'pre-vote-response', { term: 1 })
  rig.say(3, 'vote-response', { term: 1 })
  rig.take(2)
  rig.pass(TICK_MS)
  const sent = rig.take(2)
  assert.deepEqual(typesOf(sent), ['heartbeat'])
  assert.equal(sent[0]?.messages[0]?.shard, 3)
})

test('a follower that has all entries hears in the record what is committed', () => {
  const rig = new Pair()
  const [replica] = rig.lead(1)
  assert.ok(replica)
  rig.write(replica, 'INCR', 'n')
  rig.pass(1)
  assert.deepEqual(typesOf(rig.take(2)), ['append'])
  rig.say(1, 'append-response', { term: 1, index: 2 })
  assert.deepEqual(rig.client.heard, ['1=1'])
  rig.pass(2)
  const sent = rig.take(2)
  assert.deepEqual(typesOf(sent), [])
  assert.deepEqual(sent[0]?.heartbeats?.sent.slice(0, 3), [1, 1, 2])
})

test('a follower applies what the record says is committed', () => {
  const rig = new Pair()
  const replica = rig.add(1, [1, 2])
  const entries = [{ term: 1, index: 1, kind: 'normal' as const, data: Buffer.alloc(0) }]
  rig.say(1, 'append', { term: 1, entries })
  rig.pass(TICK_MS)
  assert.equal(replica.applied, 0)
  rig.take(2)
  rig.hear({ heartbeats: { sent: [1, 1, 1], answered: [] } })
  assert.equal(replica.applied, 1)
  assert.deepEqual(rig.take(2), [], 'the answer may wait')
})

test('answers keep a leader in office', () => {
  const rig = new Pair()
  rig.lead(2)
  const leaders = (): number => [1, 2].filter(shard => rig.leaders.of(shard) === 1).length
  for (let tick = 0; tick < 40; tick += 1) {
    rig.hear({ heartbeats: { sent: [], answered: [1, 1, 2, 1] } })
    rig.pass(TICK_MS - 1)
  }
  assert.equal(leaders(), 2)
  rig.pass(20 * TICK_MS)
  assert.equal(leaders(), 0, 'without answers it steps down')
})

test('a follower at rest answers all heartbeats in one record, and runs no turn for them', () => {
  const rig = new Pair()
  rig.follow(20)
  rig.turns = 0
  const all = Array.from({ length: 20 }, (_, i) => i + 1)
  const beats = all.flatMap(shard => [shard, 1, 0])
  for (let tick = 0; tick < 100; tick += 1) {
    rig.hear({ heartbeats: { sent: beats, answered: [] } })
    rig.pass(TICK_MS - 1)
  }
  const answers = rig.take(2).flatMap(({ heartbeats }) => heartbeats?.answered ?? [])
  assert.equal(answers.length, 2 * 20 * 50)
  assert.deepEqual(
    answers.slice(0, 40),
    all.flatMap(shard => [shard, 1]),
  )
  assert.ok(rig.turns <= 55, `${rig.turns} whole turns in 100 ticks`)
  for (const shard of all) assert.equal(rig.leaders.of(shard), 2, 'nobody campaigned')
})

test('a heartbeat with news is handled as a message', () => {
  const rig = new Pair()
  rig.follow(2)
  rig.hear({ heartbeats: { sent: [1, 2, 0], answered: [] } })
  rig.pass(TICK_MS / 2)
  assert.equal(rig.leaders.of(1), 2)
  assert.deepEqual(typesOf(rig.take(2)), ['heartbeat-response'], 'a later term')
  rig.hear({ heartbeats: { sent: [1, 1, 0], answered: [] } })
  rig.pass(TICK_MS / 2)
  const [refusal] = rig.take(2).flatMap(({ messages }) => messages)
  assert.equal(refusal?.message.type, 'append-response')
  assert.equal(refusal?.message.term, 2, 'the leader of an earlier term learns of the later one')
  const replica = rig.add(3, [1, 2])
  rig.hear({ heartbeats: { sent: [3, 1, 7], answered: [] } })
  assert.equal(replica.damage, 'lost', 'the leader counts on entries that are not here')
})

const ELECTION_TICKS = 20
const SLEEP_TICKS = ELECTION_TICKS / 2
const BEAT = { heartbeats: { sent: [1, 1, 0], answered: [] } }

/** A follower that has just woken, and sleeps again. */
function asleep(): { readonly rig: Pair; readonly replica: Replica<Reply> } {
  const rig = new Pair(ELECTION_TICKS)
  const raft = { ...OPTIONS.raft, electionTicks: ELECTION_TICKS }
  const replica = rig.add(1, [1, 2], { ...OPTIONS, raft })
  for (let ms = 0; ms < 5 * ELECTION_TICKS * TICK_MS; ms += 1) rig.hear(BEAT)
  for (const { turns } = rig; rig.turns === turns;) rig.hear(BEAT)
  rig.take(2)
  return { rig, replica }
}

test('an idle follower takes a heartbeat at its next timer, and counts only the ticks after it as silence', () => {
  const { rig, replica } = asleep()
  const { ticks } = rig.turn
  rig.pass(2.5 * TICK_MS)
  rig.hear(BEAT)
  assert.equal(rig.turn.ticks, ticks)
  rig.pass((SLEEP_TICKS - 2) * TICK_MS)
  assert.deepEqual([rig.turn.ticks - ticks, replica.silence], [SLEEP_TICKS, SLEEP_TICKS - 2])
})

test('an idle follower repeats its answer if the next heartbeat is late, but not for ever', () => {
  const { rig } = asleep()
  const answers = (): number[] => rig.take(2).flatMap(each => each.heartbeats?.answered ?? [])
  rig.pass((SLEEP_TICKS - 0.5) * TICK_MS)
  rig.hear(BEAT)
  rig.pass(TICK_MS)
  assert.deepEqual(answers(), [1, 1])
  rig.pass(SLEEP_TICKS * TICK_MS)
  assert.deepEqual(answers(), [1, 1])
  rig.pass(SLEEP_TICKS * TICK_MS)
  assert.deepEqual(answers(), [])
})

test('an idle node learns of a new leader at once', () => {
  const { rig } = asleep()
  rig.hear({ leads: [{ shard: 7, term: 1, applied: 0, digest: 0, acknowledged: [] }] })
  assert.equal(rig.leaders.of(7), 2)
})
