// XREAD BLOCK at a follower after READONLY: it waits there, whatever becomes of the node's standing.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { slotOf } from '../../src/base/slot.ts'
import type { NodeId } from '../../src/base/types.ts'
import type { Client } from './client.ts'
import { DirectSession } from './direct-session.ts'
import { KEY, PLAIN_KNOBS, Scenario } from './scenario.ts'

const OTHER = `{${KEY}}:other`

/** A connection to one node that reads its copies. */
class Reader extends DirectSession {
  readonly #scenario: Scenario

  constructor(scenario: Scenario, node: NodeId) {
    super(scenario, node)
    this.#scenario = scenario
    this.send('READONLY')
    assert.deepEqual(this.heard.splice(0), ['"+OK"'])
  }

  /** Waits for what comes after the last entries of the streams. */
  wait(ms = 0, keys = [OTHER, KEY]): void {
    this.send('XREAD', 'BLOCK', String(ms), 'STREAMS', ...keys, ...keys.map(() => '$'))
    this.#scenario.until('it waits for entries', () => this.session.blocked.size > 0)
    assert.deepEqual(this.heard, [])
  }
}

function begin(name: string, more = {}): { scenario: Scenario; writer: Client; follower: NodeId } {
  const scenario = new Scenario(name, more)
  const writer = scenario.client()
  scenario.add(writer)
  const [follower = 0] = scenario.followers()
  scenario.pass(500)
  return { scenario, writer, follower }
}

test('a follower answers a read that waits when it applies what comes', () => {
  const { scenario, writer, follower } = begin('stale wait')
  const reader = new Reader(scenario, follower)
  reader.wait()
  scenario.pass(5_000)
  scenario.add(writer)
  assert.match(reader.hear(), new RegExp(`^\\["${KEY}",\\[\\["[0-9-]+",\\["v","`))
  reader.wait()
  scenario.ask(writer, ['XADD', OTHER, '1-1', 'f', 'v'], { key: KEY })
  assert.equal(reader.hear(), `["${OTHER}",[["1-1",["f","v"]]]]`)
  reader.send('XREAD', 'BLOCK', '0', 'STREAMS', OTHER, '+')
  assert.equal(reader.hear(), `["${OTHER}",[["1-1",["f","v"]]]]`)
  scenario.finish()
})

test('its time ends at a follower, and CLIENT UNBLOCK ends it', () => {
  const { scenario, follower } = begin('stale timeout')
  const reader = new Reader(scenario, follower)
  const other = new Reader(scenario, follower)
  reader.wait(300)
  assert.equal(reader.hear(), '"null-array"')
  for (const [how, answer] of [
    ['TIMEOUT', /null-array/],
    ['ERROR', /UNBLOCKED/],
  ] as const) {
    reader.wait()
    other.send('CLIENT', 'UNBLOCK', `${reader.id}`, how)
    assert.match(reader.hear(), answer)
    assert.equal(other.hear(), '1')
  }
  scenario.finish()
})

function replicaAt(scenario: Scenario, node: NodeId) {
  const { node: running } = scenario.cluster.machine(node)
  const shard = running?.map().ownerOf(slotOf(Buffer.from(KEY)))
  return [...(running?.replicas() ?? [])].find(replica => replica.shard === shard)
}

test('it waits on while the node loses its leader, leads itself, and leads no more', () => {
  const { scenario, writer, follower } = begin('stale through terms')
  const reader = new Reader(scenario, follower)
  reader.wait()
  const others = scenario.cluster.nodes.filter(node => node !== follower)
  scenario.cluster.network.partition([follower], others)
  scenario.pass(5_000)
  scenario.cluster.network.heal()
  const leader = scenario.leader()
  const lead = (from: NodeId, to: NodeId): void => {
    replicaAt(scenario, from)?.transferLeader(to)
    scenario.until(`n${to} leads`, () => replicaAt(scenario, to)?.isLeader === true)
  }
  scenario.until('it follows', () => replicaAt(scenario, follower)?.leader === leader)
  lead(leader, follower)
  lead(follower, leader)
  scenario.pass(500)
  assert.deepEqual(reader.heard, [])
  lead(leader, follower)
  scenario.add(writer)
  assert.match(reader.hear(), /"v"/)
  scenario.finish()
})

test('it is answered out of a snapshot, and by a node that stops', () => {
  const storage = { ...PLAIN_KNOBS.storage, segmentBytes: 4096, snapshotLogBytes: 1_000 }
  const { scenario, writer, follower } = begin('stale snapshot', {
    storage: { ...storage, logTailBytes: 0 },
  })
  const reader = new Reader(scenario, follower)
  const other = new Reader(scenario, follower)
  reader.wait()
  other.wait(0, [OTHER])
  const others = scenario.cluster.nodes.filter(node => node !== follower)
  scenario.cluster.network.partition([follower], others)
  scenario.add(writer)
  const filler = ['XADD', `{${KEY}}:filler`, 'MAXLEN', '3', '*', 'v', 'x'.repeat(200)]
  for (let i = 0; i < 100; i += 1) scenario.ask(writer, filler, { key: KEY })
  assert.deepEqual(reader.heard, [])
  scenario.cluster.network.heal()
  assert.match(reader.hear(), /"v"/)
  assert.ok((replicaAt(scenario, follower)?.installed ?? 0) > 0, 'it got a snapshot')
  scenario.finish()
  replicaAt(scenario, follower)?.stop()
  assert.match(other.hear(), /^"!MOVED/)
})
