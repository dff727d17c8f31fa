// Reads at a follower after READONLY: linearizable while it has a leader, and always answered.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import type { MessageType } from '../../src/raft/message.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import type { Knobs } from './knobs.ts'
import { CALM } from './links.ts'
import { Prng } from './prng.ts'
import { RedisClient } from './redis-client.ts'
import { KEY } from './scenario.ts'

const GET = `GET ${KEY}`
const SCRIPT = ['EVAL_RO', "return redis.call('GET', KEYS[1])", '1', KEY]
const MODES: readonly Partial<Knobs>[] = [{}, { noSlots: 'refuse' }]

class Story extends ElasticScenario {
  replicaAt(node: NodeId) {
    return this.replica(node, this.ownerOf(KEY))
  }

  reader(node: NodeId): RedisClient {
    const reader = new RedisClient(this, node)
    assert.equal(reader.ask('READONLY'), 'OK')
    return reader
  }

  /** Drops the messages of `type` to `node` for which `drops` holds. */
  drop(type: MessageType, node: NodeId, drops: () => boolean = () => true): void {
    this.cluster.network.filters.push((_from, to, envelope) => ({
      ...envelope,
      messages: envelope.messages.filter(
        ({ message }) => to !== node || message.type !== type || !drops(),
      ),
    }))
  }

  /** What `work` returns, and the ms that it took. */
  timed<T>(work: () => T): [T, number] {
    const since = this.scheduler.now
    return [work(), (this.scheduler.now - since) / 1000]
  }
}

function begin(name: string, knobs: Partial<Knobs> = {}) {
  const story = new Story(name, knobs)
  story.pass(3_000)
  const leader = story.leader()
  const [follower = 0, third = 0] = story.followers()
  const writer = new RedisClient(story, leader)
  assert.equal(writer.ask(`SET ${KEY} old`), 'OK')
  story.pass(100)
  return { story, leader, follower, third, writer, reader: story.reader(follower) }
}

test('commands, scripts and transactions see the write that was just acknowledged', () => {
  for (const knobs of MODES) {
    const { writer, reader } = begin('at once', knobs)
    const reads = [
      () => reader.ask(GET),
      () => reader.ask(SCRIPT),
      () => reader.pipeline('MULTI', GET, 'EXEC').flat().at(-1),
      () => reader.pipeline('MULTI', GET, 'PING', 'EXEC').flat().at(-2),
      () => reader.pipeline(`WATCH ${KEY}`, 'MULTI', GET, 'EXEC').flat().at(-1),
    ]
    for (const [i, read] of [...reads, ...reads].entries()) {
      writer.ask(`SET ${KEY} ${i}`)
      assert.equal(read(), `${i}`)
    }
  }
})

test('the keys of a slot include the one that was just acknowledged', () => {
  const { writer, reader } = begin('keys in slot')
  const slot = writer.ask(`CLUSTER KEYSLOT ${KEY}`)
  writer.ask(`SET {${KEY}}b v`)
  assert.equal(reader.ask(`CLUSTER COUNTKEYSINSLOT ${slot}`), 2)
  writer.ask(`DEL {${KEY}}b`)
  assert.deepEqual(reader.ask(`CLUSTER GETKEYSINSLOT ${slot} 9`), [KEY])
})

test('the reads of all clients share one round, and replies keep their order', () => {
  const { story, leader, follower, writer, reader } = begin('one round')
  const other = story.reader(follower)
  let requests = 0
  story.drop('read-index', leader, () => ++requests < 0)
  writer.ask(`SET ${KEY} new`)
  const commands = Array.from({ length: 30 }, (_, i) => [GET, `ECHO ${i}`, SCRIPT]).flat()
  other.send(GET)
  const expected = Array.from({ length: 30 }, (_, i) => ['new', `${i}`, 'new']).flat()
  assert.deepEqual([reader.pipeline(...commands), other.hear()], [expected, 'new'])
  assert.equal(requests, 1)
})

test('a script that waits runs with the rights of the user who sent it', () => {
  const { story, writer, reader } = begin('rights')
  writer.ask('ACL SETUSER narrow on >secret +@all ~other')
  story.pass(100)
  assert.deepEqual(reader.pipeline(SCRIPT, 'AUTH narrow secret'), ['old', 'OK'])
})

test('a read does not wait for the commit index that a busy leader delays', () => {
  const { story, writer, reader } = begin('busy', { links: { ...CALM, delayMean: 1 } })
  // Until its first read the follower may be spare.
  assert.equal(reader.ask(GET), 'old')
  for (let i = 0; i < 20; i += 1) {
    for (let k = 0; k <= i; k += 1) writer.ask(`SET ${KEY} ${i}`)
    const [value, ms] = story.timed(() => reader.ask(GET))
    assert.equal(value, `${i}`)
    assert.ok(ms < 2, `${ms} ms`)
  }
})

test('a request or an answer that is lost is repeated', () => {
  for (const type of ['read-index', 'read-index-response'] as const) {
    const { story, leader, follower, writer, reader } = begin(`lost ${type}`)
    let left = 2
    story.drop(type, type === 'read-index' ? leader : follower, () => left-- > 0)
    writer.ask(`SET ${KEY} new`)
    assert.deepEqual([reader.ask(GET), left], ['new', -1])
  }
})

test('a follower that has a leader and cannot catch up refuses the read after three seconds', () => {
  for (const knobs of MODES)
    for (const type of ['append', 'read-index-response'] as const) {
      const { story, leader, follower, writer, reader } = begin(`no ${type}`, knobs)
      story.drop(type, follower)
      writer.ask(`SET ${KEY} new`)
      const [reply, ms] = story.timed(() => String(reader.ask(GET)))
      assert.match(
        reply,
        knobs.noSlots ? /^-TRYAGAIN .* lags/ : new RegExp(`^-MOVED .*:700${leader}$`),
      )
      assert.ok(ms >= 3_000 && ms < 3_200, `${ms} ms`)
      story.cluster.network.filters = []
      assert.equal(reader.ask(GET), 'new')
    }
})

test('a follower that has lost its leader answers from its copy', () => {
  const { story, leader, follower, third, writer, reader } = begin('cut off')
  story.cluster.network.partition([follower], [leader, third])
  writer.ask(`SET ${KEY} new`)
  const [first, ms] = story.timed(() => reader.ask(GET))
  assert.ok(first === 'old' && ms < 1_500, `${first} after ${ms} ms`)
  story.pass(2_000)
  const [later, laterMs] = story.timed(() => reader.pipeline(GET, SCRIPT).join())
  assert.ok(later === 'old,old' && laterMs < 1, `${later} after ${laterMs} ms`)
})

test('a read waits through a handover, also to its own node', () => {
  for (const toItself of [false, true]) {
    const { story, leader, follower, third, writer, reader } = begin(`handover ${toItself}`)
    // The follower lacks the write until the next leader brings it.
    if (!toItself) story.drop('append', follower, () => story.replicaAt(leader)?.isLeader === true)
    writer.ask(`SET ${KEY} new`)
    story.drop('read-index', leader)
    reader.send(GET)
    story.replicaAt(leader)?.transferLeader(toItself ? follower : third)
    assert.equal(reader.hear(), 'new')
  }
})

/** One of the things that happen to a cluster. It ends within a few seconds. */
function disturb(story: Story, prng: Prng): void {
  const { cluster, scheduler } = story
  const node = prng.pick(cluster.nodes)
  const others = cluster.nodes.filter(each => each !== node)
  const { process } = cluster.machine(node)
  const later = (end: () => void) => scheduler.after(prng.between(1, 2_500_000), 0, 'mend', end)
  if (process === null || process.paused) return
  prng.pick([
    () => process.run(() => story.replicaAt(node)?.transferLeader(prng.pick(others))),
    () => {
      cluster.crash(node, 'kill')
      later(() => cluster.start(node))
    },
    () => {
      process.pause()
      later(() => process.resume())
    },
    () => {
      if (prng.chance(0.5)) cluster.network.partition([node], others)
      else cluster.network.cutOneWay(node, prng.pick(others))
      later(() => cluster.network.heal())
    },
  ])()
}

type Reading = { readonly client: RedisClient; readonly node: NodeId; readonly least: number }

test('reads are linearizable while their follower has a leader, whatever fails', () => {
  let checked = 0
  for (let seed = 1; seed <= 6; seed += 1) {
    const prng = new Prng(`follower reads ${seed}`)
    const links = { ...CALM, duplicate: 0.05, overtake: 0.05, spikeChance: 0.02, spike: 150_000 }
    const story = new Story(`random ${seed}`, {
      links,
      nodes: seed % 2 ? 3 : 5,
      replicas: seed % 2 ? 3 : 5,
    })
    const { scheduler, cluster } = story
    /** The highest value of the counter that a client has been told. */
    let known = 0
    const writer = story.client()
    const increment = (): void =>
      writer.begin(
        { args: ['INCR', KEY], key: KEY, producer: null, repeatable: true, block: 0 },
        ({ reply }) => {
          known = Math.max(known, Number(reply))
          ask(prng.pick(cluster.nodes))
          scheduler.after(prng.exponential(30_000), 0, 'think', increment)
        },
      )
    const open = new Set<Reading>()
    const ask = (node: NodeId): void => {
      if (cluster.front(node) === null) return
      const client = new RedisClient(story, node).send('READONLY', prng.pick([GET, SCRIPT]))
      open.add({ client, node, least: known })
    }
    const judge = (): boolean => {
      for (const reading of open) {
        const { client, node, least } = reading
        if (!client.isAlive) open.delete(reading)
        if (client.heardCount < 2) continue
        open.delete(reading)
        const [, reply] = [client.hear(), client.hear()]
        client.leave()
        if (String(reply).startsWith('-') || !story.replicaAt(node)?.raft.hearsLeader) continue
        assert.ok(Number(reply) >= least, `seed ${seed}: n${node} read ${reply} after ${least}`)
        known = Math.max(known, Number(reply))
        if (!story.replicaAt(node)?.isLeader) checked += 1
      }
      return true
    }
    increment()
    for (let step = 0; step < 100; step += 1) {
      if (step % 10 === 5) disturb(story, prng)
      ask(prng.pick(cluster.nodes))
      scheduler.runWhile(judge, scheduler.now + 100_000)
    }
    const last = [...open]
    scheduler.runWhile(
      () => judge() && last.some(each => open.has(each)),
      scheduler.now + 6_000_000,
    )
    assert.equal(last.filter(each => open.has(each)).length, 0, `seed ${seed}: reads still wait`)
  }
  assert.ok(checked > 500, `only ${checked} reads were checked`)
})
