// Nodes that are told to stop, and serve on until the cluster can do without them (`node.stop_wait_ms`).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CURES } from '../../src/base/node-status.ts'
import { prometheusText } from '../../src/base/prometheus.ts'
import type { NodeId } from '../../src/base/types.ts'
import { diagnose } from '../../src/broker/admin/diagnosis.ts'
import { fullTest } from '../support/full.ts'
import { FIRST_LEVEL_ONLY } from './build.ts'
import { Cluster } from './cluster.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import type { Knobs } from './knobs.ts'
import { Prng } from './prng.ts'
import { runSeed } from './run.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { formatTrace, Scheduler } from './scheduler.ts'

const DAY_MS = 86_400_000
/** A claim of 1.2 s, and the handover. */
const PROMPT_MS = 1_500

class StopScenario extends ElasticScenario {
  constructor(name: string, knobs: Partial<Knobs> | Cluster = { shards: 3 }) {
    super(name, knobs)
    this.pass(5_000)
  }

  /** Sends SIGTERM. Nobody starts the nodes again. */
  tell(nodes: readonly NodeId[], waitMs = DAY_MS): void {
    for (const id of nodes) {
      this.cluster.machine(id).abandoned = true
      this.cluster.stopGracefully(id, waitMs)
    }
  }

  expectRunning(nodes: readonly NodeId[], withinMs: number): void {
    this.until(`only [${nodes}] run`, () => this.running.join() === nodes.join(), withinMs)
  }

  /** Expects that just `nodes` run after `ms`, and that they take a write. */
  expectServing(nodes: readonly NodeId[], ms: number): void {
    this.pass(ms)
    assert.deepEqual(this.running, nodes)
    assert.equal(this.add(this.client()).outcome, 'ok')
  }
}

function newCluster(name: string): Cluster {
  return new Cluster(new Scheduler(), new Prng(name), PLAIN_KNOBS)
}

test('a node that the cluster can spare stops in about a second, in a whole rollout', () => {
  const s = new StopScenario('rollout')
  for (const id of [3, 2, 1]) {
    s.tell([id])
    s.until(`n${id} has stopped`, () => !s.running.includes(id), PROMPT_MS)
    assert.equal(s.add(s.client()).outcome, 'ok')
    s.cluster.start(id)
    s.settle()
    s.pass(5_000)
  }
  s.finish()
})

test('with one node down the next serves on, all nodes say why, and it stops once the first is back', () => {
  const s = new StopScenario('one down')
  s.cluster.crash(1, 'kill')
  s.tell([3])
  s.expectServing([2, 3], 120_000)
  assert.equal(s.node(3).ready(), null)
  const text =
    'n3 was told to stop and waits, because shards 0, 1, 2, 3 would have 1 of 3 voters in sync without n3'
  for (const node of [s.node(2), s.node(3)])
    assert.deepEqual(diagnose(node.map(), node.view(), () => null).at(-1), {
      text,
      advice: CURES['stop-waits'],
    })
  assert.match(prometheusText(s.cluster.machine(3).metrics), /kind="stop-waits".*\} 1\n/)
  s.cluster.start(1)
  s.expectRunning([1, 2], 10_000)
  s.expectServing([1, 2], 0)
  s.finish()
})

test('the wait ends when its time is up', () => {
  const s = new StopScenario('time')
  s.cluster.crash(1, 'kill')
  s.tell([3], 20_000)
  s.expectServing([2, 3], 19_000)
  s.expectRunning([2], 3_500)
})

test('of two nodes that are told together, one stops, and the other follows when that is back', () => {
  for (const [first, second] of [
    [2, 3],
    [3, 2],
  ] as const)
    for (const apartMs of [0, 1, 300, 1_100, 1_199, 1_201, 1_300]) {
      const s = new StopScenario(`together ${first} ${apartMs}`, {})
      s.tell([first])
      s.pass(apartMs)
      s.tell([second])
      s.pass(5_000)
      assert.equal(s.running.length, 2, `n${first}, and n${second} ${apartMs} ms later`)
      const gone = s.running.includes(first) ? second : first
      s.cluster.start(gone)
      s.expectRunning([1, gone], 10_000)
    }
})

test('a later node that has decided counts as gone, however long its stop takes', () => {
  const s = new StopScenario('decided', {})
  let hasDecided = false
  s.cluster.machine(3).process?.deliver(0, 'sigterm', () =>
    s.node(3).stopWait.begin(DAY_MS, () => {
      hasDecided = true
    }),
  )
  s.until('n3 has decided', () => hasDecided, PROMPT_MS)
  s.tell([2])
  s.expectServing([1, 2, 3], 5_000)
  s.cluster.crash(3, 'kill')
  s.expectServing([1, 2], 5_000)
})

test('two nodes that cannot hear each other do not both stop', () => {
  for (const cutMs of [0, 400, 900, 3_000]) {
    const s = new StopScenario(`deaf ${cutMs}`, {})
    const [a = 0, b = 0] = s.followers()
    const until = s.scheduler.now + 20_000_000
    s.cluster.links.clog(a, b, until)
    s.cluster.links.clog(b, a, until)
    s.pass(cutMs)
    s.tell([a, b])
    s.pass(10_000)
    assert.ok(s.running.length >= 2, `cut ${cutMs} ms before`)
  }
})

test('five voters spare two of three nodes that are told together', () => {
  const s = new StopScenario('five', { nodes: 5, replicas: 5 })
  s.tell([3, 4, 5])
  s.expectRunning([1, 2, 5], 2 * PROMPT_MS)
  s.expectServing([1, 2, 5], 30_000)
})

test('an earlier node that waits for its own reasons holds up no later one', () => {
  const s = new StopScenario('blocked', { nodes: 7, shards: 1 })
  const data = s.map.shards.get(1)?.voters.toSorted() ?? []
  const [blocked = 0, down = 0] = data
  // Five voters of the meta shard can spare this one beside the one that is down, but not a third.
  const free = s.map.meta.voters.find(id => !data.includes(id) && id > blocked) ?? 0
  assert.equal(s.map.meta.voters.length, 5)
  s.cluster.crash(down, 'kill')
  s.pass(5_000)
  s.tell([blocked, free])
  const left = s.running.filter(id => id !== free)
  s.expectRunning(left, PROMPT_MS)
  s.expectServing(left, 20_000)
})

test('all nodes stop when all are told, however far apart', () => {
  for (const order of [
    [1, 2, 3],
    [3, 2, 1],
  ])
    for (const apartMs of [0, 700, 1_250, 4_000]) {
      const s = new StopScenario(`all ${order} ${apartMs}`, {})
      for (const id of order) {
        s.pass(apartMs)
        s.tell([id])
      }
      // A leader that finds no successor tries for two seconds.
      s.expectRunning([], PROMPT_MS + 2_000)
    }
})

test('two nodes stop when both are told and the third has long been down', () => {
  const s = new StopScenario('rest')
  s.cluster.crash(1, 'kill')
  s.tell([3])
  s.expectServing([2, 3], 20_000)
  s.tell([2])
  s.expectRunning([], PROMPT_MS + 2_000)
})

test('a short outage of the last other node does not end the wait, but a lasting one does', () => {
  const s = new StopScenario('outage')
  s.cluster.crash(1, 'kill')
  s.tell([3])
  for (let i = 0; i < 3; i += 1) {
    s.expectServing([2, 3], 10_000)
    s.cluster.crash(2, 'kill')
    s.pass(8_000)
    s.cluster.start(2)
  }
  s.expectServing([2, 3], 10_000)
  s.cluster.crash(2, 'kill')
  s.expectRunning([], 20_000)
})

test('shards that have long had no leader keep no node', () => {
  const s = new StopScenario('no majority', { nodes: 5, replicas: 5 })
  for (const id of [1, 2, 3]) s.cluster.crash(id, 'kill')
  s.tell([5])
  s.pass(14_000)
  assert.deepEqual(s.running, [4, 5])
  s.expectRunning([4], 8_000)
})

test('a node that restarts without a majority is not kept either', () => {
  const s = new StopScenario('no map')
  for (const id of [1, 2, 3]) s.cluster.crash(id, 'kill')
  s.cluster.start(3)
  s.tell([3])
  s.expectRunning([], 15_000 + PROMPT_MS)
})

test('shards that can never spare a voter keep no node', () => {
  for (const nodes of [1, 2, 3]) {
    const s = new StopScenario(`single ${nodes}`, { nodes, shards: 3, replicas: 1 })
    assert.notDeepEqual(s.node(1).canStop(), [])
    s.tell([1])
    s.until('n1 has stopped', () => !s.running.includes(1), PROMPT_MS)
  }
})

test('a node that is not in sync stops when the others are', () => {
  const s = new StopScenario('behind', {})
  const [behind = 0] = s.followers()
  const leader = s.leader()
  s.cluster.links.setCut(behind, leader, true)
  s.until('it is behind', () => !s.node(leader).view().shards.get(1)?.inSync.includes(behind))
  s.cluster.links.setCut(behind, leader, false)
  s.cluster.machine(behind).disk.faults.latency = () => Infinity
  const client = s.client()
  for (let i = 0; i < 1_100; i += 1) s.add(client)
  s.pass(3_000)
  assert.equal(s.node(leader).view().shards.get(1)?.inSync.includes(behind), false)
  s.tell([behind])
  s.until('it has stopped', () => !s.running.includes(behind), PROMPT_MS)
})

test('a node stops at once before the cluster has formed', () => {
  const cluster = newCluster('unformed')
  for (const id of [1, 2]) cluster.start(id)
  cluster.scheduler.runUntil(3_000_000)
  assert.ok(cluster.machine(2).up)
  cluster.stopGracefully(2, DAY_MS)
  assert.ok(cluster.scheduler.runWhile(() => cluster.machine(2).up, 3_100_000))
})

test('a node that is not admitted, or is still joining, stops at once', () => {
  const s = new StopScenario('outsiders')
  const joining = s.joinLater()
  s.until('it runs', () => s.running.includes(joining))
  s.tell([joining])
  s.expectRunning([1, 2, 3], 100)
  s.cluster.crash(2, 'kill')
  s.cluster.machine(2).wipe()
  s.cluster.invariants.damaged(2)
  s.cluster.start(2)
  s.pass(3_000)
  s.tell([2])
  s.expectRunning([1, 3], 100)
})

test('nodes that exchange no status wait five minutes at most', () => {
  const cluster = newCluster('unheard')
  for (const machine of cluster.machines) machine.installed = FIRST_LEVEL_ONLY
  const s = new StopScenario('unheard', cluster)
  s.cluster.crash(1, 'kill')
  s.tell([2, 3])
  s.expectServing([2, 3], 290_000)
  s.expectRunning([], 15_000)
})

fullTest('nodes are told to stop again and again, under the other faults', () => {
  let stops = 0
  for (let seed = 1; seed <= 6; seed += 1) {
    const prng = new Prng(`stops ${seed}`)
    const script = (cluster: Cluster): void => {
      const { scheduler, knobs } = cluster
      for (let i = 0; i < 8; i += 1)
        scheduler.after(prng.float() * knobs.duration * 0.5, 0, 'sigterm', () =>
          cluster.stopGracefully(prng.pick(cluster.nodes), (knobs.duration * 0.4) / 1_000),
        )
    }
    const { failure, scenario } = runSeed(seed, {
      script,
      isOperated: false,
      adjust: knobs => ({
        ...knobs,
        faults: new Map([...knobs.faults].filter(([name]) => name !== 'graceful-stop')),
      }),
      onTrace: line => {
        if (formatTrace(line).endsWith(' stopped')) stops += 1
      },
    })
    assert.equal(failure, null, `seed ${seed}: ${failure}\n${scenario.slice(-30).join('\n')}`)
  }
  assert.ok(stops >= 6, `${stops} stops`)
})
