// A node that replays its log is not ready, is not in sync, and gets no shard while another node can take it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { slotOf } from '../../src/base/slot.ts'
import type { NodeId, ShardId } from '../../src/base/types.ts'
import { earlierBuild, NO_EARLIER_BUILD, RELEASE_0_4 } from '../support/earlier-build.ts'
import { variants } from '../support/full.ts'
import { type Build, loadBuild, PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import type { Knobs } from './knobs.ts'
import { Prng } from './prng.ts'
import { RedisClient } from './redis-client.ts'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const NODES = [1, 2, 3]
/** Each shard begins with so many entries, which take a restarted node so long each. */
const COSTLY = 50
const COST_MS = 40
const GAP_MS_MAX = 2_000
const LONG_MS = 60_000

/** Three shards with costly logs. */
class Story extends Scenario {
  readonly keys = new Map<ShardId, string>()
  readonly #writtenAt = new Map<ShardId, number>()
  #gapMs = 0

  constructor(name: string, knobs: Partial<Knobs> = {}, build: Build = PRESENT) {
    const all = { ...PLAIN_KNOBS, shards: 3, ...knobs }
    const cluster = new Cluster(new Scheduler(), new Prng(name), all)
    for (const machine of cluster.machines) machine.installed = build
    super(name, cluster)
    for (let i = 0; this.keys.size < all.shards; i += 1)
      this.keys.set(cluster.map.ownerOf(slotOf(Buffer.from(`k${i}`))), `k${i}`)
    this.fill()
    this.pass(1_000)
  }

  fill(): void {
    const client = this.client()
    for (const key of this.keys.values())
      for (let i = 0; i < COSTLY; i += 1) this.ask(client, ['SET', key, 'v'])
  }

  /** From now on a client of each shard writes ten times a second. */
  write(): void {
    for (const [shard, key] of this.keys) {
      const client = this.client()
      const task = { args: ['SET', key, 'v'], key, producer: null, repeatable: true, block: 0 }
      const next = (): void =>
        client.begin(task, ({ outcome }) => {
          if (outcome === 'ok') {
            this.#gapMs = this.longestGapMs
            this.#writtenAt.set(shard, this.scheduler.now)
          }
          this.scheduler.after(100_000, 0, 'write', next)
        })
      this.#writtenAt.set(shard, this.scheduler.now)
      next()
    }
  }

  get longestGapMs(): number {
    const open = (this.scheduler.now - Math.min(...this.#writtenAt.values())) / 1_000
    return Math.max(this.#gapMs, open)
  }

  node(id: NodeId) {
    return this.cluster.machine(id).node
  }

  replicasOf(id: NodeId) {
    return [...(this.node(id)?.replicas() ?? [])].filter(({ shard }) => shard !== 0)
  }

  /** Makes the next `COSTLY` entries of each shard after `from` take `ms` each in the present life of the node. */
  slowDown(id: NodeId, ms = COST_MS, from = 0): void {
    const seen = new Map<ShardId, number>()
    this.cluster.machine(id).process.readingCost = () => {
      let us = 0
      for (const { shard, applied } of this.replicasOf(id)) {
        if (applied > (seen.get(shard) ?? from) && applied <= from + COSTLY) us += ms * 1_000
        seen.set(shard, Math.max(applied, from))
      }
      return us
    }
  }

  restart(id: NodeId, how: 'kill' | 'power' = 'kill', ms = COST_MS): void {
    this.cluster.crash(id, how)
    this.cluster.start(id)
    this.slowDown(id, ms)
  }

  /** Node 1 restarts, after its shard has moved away. */
  replayFirst(): void {
    this.cluster.crash(1, 'kill')
    this.pass(1_000)
    this.restart(1)
  }

  isReplaying(id: NodeId): boolean {
    const replicas = this.replicasOf(id)
    return replicas.length === 0 || replicas.some(({ applied }) => applied < COSTLY)
  }

  ledBy(id: NodeId): ShardId[] {
    return this.replicasOf(id).flatMap(({ shard, isLeader }) => (isLeader ? [shard] : []))
  }

  admin(id: NodeId, command: string): string {
    return JSON.stringify(new RedisClient(this, id).ask(`SLOTCAST ${command}`))
  }

  isHealthyAt(id: NodeId): boolean {
    return /"healthy",1/.test(this.admin(id, 'HEALTH'))
  }

  /** Asks five times a second, as a command with `--wait` might. */
  poll(what: string, holds: () => boolean): void {
    for (const end = this.scheduler.now + LONG_MS * 1_000; !holds(); this.pass(200))
      assert.ok(this.scheduler.now < end, what)
  }

  /** Checks after every event, until node 1 has replayed. */
  whileReplaying(check: () => void): void {
    assert.ok(this.isReplaying(1))
    const isDone = (): boolean => {
      if (!this.isReplaying(1)) return true
      check()
      return false
    }
    this.until('n1 has replayed', isDone, LONG_MS)
  }

  setState(id: NodeId, state: 'maintenance' | 'active', at: NodeId): void {
    const word = state === 'active' ? 'ACTIVATE' : 'MAINTENANCE'
    this.poll(`n${id} is ${state}`, () => {
      this.admin(at, `${word} n${id}`)
      return this.cluster.map.nodes.get(id)?.state === state
    })
  }
}

const RELEASE = earlierBuild(RELEASE_0_4)

for (const from of ['this build', '0.4']) {
  const options = { skip: from === '0.4' && RELEASE === null && NO_EARLIER_BUILD }
  const build = (): Build => (from === '0.4' ? loadBuild(RELEASE ?? '') : PRESENT)

  test(`a rolling restart from ${from} by the manual stops no shard`, options, t => {
    const story = new Story(`rolling ${from}`, {}, build())
    story.write()
    for (const id of NODES) {
      const other = (id % 3) + 1
      const machine = story.cluster.machine(id)
      story.setState(id, 'maintenance', other)
      story.poll('its leaders have moved', () => story.ledBy(id).length === 0)
      story.poll('it can stop', () => story.node(other).canStop(id).length === 0)
      machine.installed = PRESENT
      story.cluster.stopGracefully(id)
      story.until('it starts again', () => machine.lives === 2)
      story.slowDown(id)
      story.setState(id, 'active', other)
      story.poll('the cluster is healthy', () => story.isHealthyAt(other))
      assert.ok(!story.isReplaying(id), `n${other} calls the cluster healthy while n${id} replays`)
    }
    story.pass(10_000)
    t.diagnostic(`the longest gap was ${Math.round(story.longestGapMs)} ms`)
    assert.ok(story.longestGapMs < GAP_MS_MAX, `${story.longestGapMs} ms`)
    for (const id of NODES) assert.equal(story.ledBy(id).length, 1)
  })

  /** Node 1 runs this build, and replays. */
  const replaying = (name: string): Story => {
    const story = new Story(`${name} ${from}`, {}, build())
    story.cluster.machine(1).installed = PRESENT
    story.replayFirst()
    story.write()
    return story
  }

  test(`nodes of ${from} need each other while the third replays`, options, () => {
    const story = replaying('can-stop')
    let checks = 0
    story.whileReplaying(() => {
      checks += 1
      assert.notEqual(story.node(1).ready(), null)
      assert.deepEqual(story.ledBy(1), [])
      if (checks % 10 !== 1) return
      for (const at of NODES) assert.notDeepEqual(story.node(at).canStop(3), [], `at n${at}`)
    })
    story.until('n1 is ready', () => story.node(1).ready() === null, 1_500)
    const canStop = (at: NodeId): boolean => story.node(at).canStop(3).length === 0
    story.until('n3 can stop', () => NODES.every(canStop), 1_000)
  })

  const TROUBLES: Record<string, (story: Story, leader: NodeId, other: NodeId) => void> = {
    'is in maintenance': (story, leader) => story.setState(leader, 'maintenance', leader),
    'is told to transfer': (story, leader) =>
      story.admin(leader, `TRANSFER ${story.ledBy(leader)[0]} n1`),
    'has a slow disk, like the other follower': (story, leader, other) => {
      for (const id of [leader, other]) story.cluster.machine(id).disk.faults.latency = () => 300
    },
  }
  for (const [trouble, cause] of Object.entries(TROUBLES))
    test(
      `a leader of ${from} that ${trouble} hands nothing to a node that replays`,
      options,
      () => {
        const story = replaying(trouble)
        story.pass(1_000)
        cause(story, 2, 3)
        story.whileReplaying(() => assert.deepEqual(story.ledBy(1), []))
      },
    )
}

for (const how of ['stop', 'kill', 'power'] as const)
  for (const seed of variants([1, 2, 3]))
    test(`after a leader's ${how} the voter that has caught up leads, although it was slow (${seed})`, () => {
      const story = new Story(`${how} ${seed}`)
      story.cluster.crash(1, 'kill')
      story.pass(1_000)
      const slow = story.cluster.machine(3)
      slow.disk.faults.latency = () => 1_500
      story.ask(story.client(), ['SET', story.keys.get(1), 'v'])
      slow.mendDisk()
      story.restart(1, 'kill', 2 * COST_MS)
      story.pass(3_000)
      story.cluster.machine(2).abandoned = true
      if (how === 'stop') story.cluster.stopGracefully(2)
      else story.cluster.crash(2, how)
      story.whileReplaying(() => assert.deepEqual(story.ledBy(1), []))
      assert.equal(story.ledBy(3).length, 3)
      story.until('n1 is ready without n2', () => story.node(1).ready() === null, 2_000)
    })

test('a replaying node with the longest log is elected, and hands the shard on at once', () => {
  const story = new Story('longest log')
  story.replayFirst()
  story.pass(1_000)
  const key = story.keys.get(2)
  const leader = story.leader(key)
  const other = 5 - leader
  story.cluster.network.partition([leader], [other])
  story.ask(story.client(), ['SET', key, 'w'])
  story.cluster.crash(leader, 'kill')
  story.until('the other leads', () => story.ledBy(other).includes(2), GAP_MS_MAX)
  assert.ok(story.isReplaying(1))
})

test('after a loss of power no node is ready before every shard takes writes', () => {
  const story = new Story('power')
  for (const id of NODES) story.cluster.crash(id, 'power')
  // The node with the shortest replay ends up with the shards.
  for (const id of NODES) story.restart(id, 'power', id === 3 ? COST_MS / 2 : COST_MS)
  story.until('a node is ready', () => NODES.some(id => story.node(id).ready() === null), LONG_MS)
  assert.deepEqual(
    NODES.map(id => story.isReplaying(id)),
    [true, true, false],
  )
  const client = new RedisClient(story, 3)
  const { now } = story.scheduler
  for (const key of story.keys.values()) assert.equal(client.ask(`SET ${key} w`), 'OK')
  assert.ok(story.scheduler.now - now < GAP_MS_MAX * 1_000)
})

test('a single node is ready when it has replayed', () => {
  const story = new Story('single', { nodes: 1, replicas: 1 })
  story.restart(1, 'power')
  story.whileReplaying(() => assert.notEqual(story.node(1).ready(), null))
  story.until('it is ready', () => story.node(1).ready() === null, 500)
})

test('costly entries that all replicas apply at once leave every node ready', () => {
  const story = new Story('together')
  for (const id of NODES) story.slowDown(id, COST_MS, COSTLY + 5)
  for (const [shard, key] of story.keys)
    for (let i = 0; i < COSTLY; i += 1) {
      new RedisClient(story, shard).send(`SET ${key} v`)
      story.pass(1)
    }
  story.write()
  const end = story.scheduler.now + 20_000_000
  story.until('the time is over', () => {
    for (const id of NODES) assert.equal(story.node(id).ready(), null)
    return story.scheduler.now > end
  })
})

test('a node that was cut off is not in sync while it applies what it has missed', () => {
  const story = new Story('cut off')
  const { network } = story.cluster
  network.partition([1], [2, 3])
  story.pass(3_000)
  assert.match(story.node(1).ready(), /has no leader/)
  story.fill()
  story.slowDown(1, COST_MS, COSTLY + 5)
  network.heal()
  story.pass(3_000)
  assert.match(story.node(1).ready(), /^shard \d applies entry \d+ of \d+$/)
  assert.match(story.admin(2, 'HEALTH'), /n1 has not caught up/)
  assert.notDeepEqual(story.node(2).canStop(3), [])
  story.poll('the cluster is healthy', () => story.isHealthyAt(2))
})

test('a node that has started is not ready while it has no link to a peer that is alive', () => {
  const story = new Story('no link', { shards: 1 })
  const leader = story.leader(story.keys.get(1))
  const [first, second] = NODES.filter(id => id !== leader)
  story.cluster.crash(first, 'kill')
  story.cluster.network.partition([first], [second])
  story.cluster.start(first)
  story.pass(10_000)
  assert.equal(story.node(first).ready(), `waiting for a link in both directions to n${second}`)
  assert.notDeepEqual(story.node(leader).canStop(leader), [])
  story.cluster.crash(second, 'power')
  story.until('it is ready', () => story.node(first).ready() === null, 5_000)
})

test('a peer that stays out of reach keeps no node unready, and no leader from its clients', () => {
  const story = new Story('firewall', { shards: 1, noSlots: 'refuse' })
  const leader = story.leader(story.keys.get(1))
  const [first, second] = NODES.filter(id => id !== leader)
  story.cluster.crash(first, 'kill')
  story.cluster.network.partition([first], [second])
  story.cluster.start(first)
  story.pass(5_000)
  const led = story.replicasOf(leader)[0]
  led.transferLeader(first, 'stop')
  story.until('it leads', () => story.ledBy(first).length > 0, 5_000)
  let leads = null
  story.node(first).leads(answer => (leads = answer))
  story.until('it answers', () => leads !== null, 5_000)
  assert.deepEqual([leads, story.node(first).ready() === null], [true, false])
  story.until('it is ready', () => story.node(first).ready() === null, 45_000)
})

for (const how of ['kill', 'power'] as const)
  test(`the ${how} of two nodes of five leaves the others ready, also after their restart`, () => {
    const story = new Story(`two of five ${how}`, { nodes: 5, shards: 5 })
    const [survivor, ...dead] = story.cluster.map.shards.get(1).voters.toReversed()
    const others = story.cluster.nodes.filter(id => !dead.includes(id))
    for (const id of dead) story.cluster.crash(id, how)
    const end = story.scheduler.now + 8_000_000
    story.until('the time is over', () => {
      for (const id of others) assert.equal(story.node(id).ready(), null)
      return story.scheduler.now > end
    })
    story.restart(survivor, 'kill', 0)
    story.until('it is ready', () => story.node(survivor).ready() === null, 8_000)
  })
