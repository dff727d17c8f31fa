// Placement on every small map: it ends, each step is safe, and the result is the best that a search of all finds.
//
// Up to 4 nodes and 3 shards, with every way to put the nodes on hosts. Larger maps are drawn at random.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SlotMap } from '../../../src/topology/slot-map.ts'
import { nextStep } from '../../../src/topology/steps/next-step.ts'
import { DryRun, plan } from '../../../src/topology/steps/plan.ts'
import { Prng } from '../../sim/prng.ts'
import { fullTest } from '../../support/full.ts'
import { after, mapOf, NOW, state, viewOf } from './rig.ts'

/** The voters of each shard, the home first. */
type Layout = readonly (readonly number[])[]

const NODES_MAX = 4
const STEPS_MAX = 40

/** Lists of `count` items in their order. @param gap 0: an item may repeat */
function choices<T>(items: readonly T[], count: number, gap: 0 | 1): T[][] {
  if (count === 0) return [[]]
  return items.flatMap((item, i) =>
    choices(items.slice(i + gap), count - 1, gap).map(rest => [item, ...rest]),
  )
}

function layouts(nodes: readonly number[], shards: number, replicas: number): Layout[] {
  const voters = nodes.flatMap(home =>
    choices(
      nodes.filter(node => node !== home),
      replicas - 1,
      1,
    ).map(rest => [home, ...rest]),
  )
  return choices(voters, shards, 0)
}

/** `aaa`, `aab`, `abb`, `abc`. */
function labelings(count: number): string[] {
  if (count === 1) return ['a']
  return labelings(count - 1).flatMap(labels =>
    [0, 1].map(more => labels + String.fromCharCode(labels.charCodeAt(count - 2) + more)),
  )
}

/** Lower is better. Three digits each: voters that share a host, uneven replicas, uneven homes. */
function cost(labels: string, layout: Layout): number {
  const squares = (items: readonly unknown[]): number =>
    items.reduce<number>((sum, a) => sum + items.filter(b => a === b).length, 0)
  const shared = layout.reduce(
    (sum, voters) => sum + squares(voters.map(node => labels[node - 1])),
    0,
  )
  return 1e6 * shared + 1e3 * squares(layout.flat()) + squares(layout.map(voters => voters[0]))
}

/** Takes steps until there is none. @param dead a node that is down, or 0 */
function walk(start: SlotMap, dead: number, name: string) {
  const run = new DryRun(start, viewOf(start, dead === 0 ? {} : { [dead]: 1 }), NOW)
  for (let count = 0; count < STEPS_MAX; count += 1) {
    const { step, obstacles } = nextStep(run.map, run.view(), NOW)
    if (step === null)
      return { layout: [...run.map.shards.values()].map(shard => shard.voters), obstacles }
    const { command } = step
    assert.equal(run.apply(command), null, name)
    run.finishWork()
    if (command.kind !== 'CHANGE' || command.remove === null) continue
    assert.ok(
      !run.map.shard(command.shard)?.voters.includes(dead),
      `${name}: a live voter went first`,
    )
  }
  return assert.fail(`${name}: the steps do not end`)
}

/** @param first the state of n1. @returns the number of maps */
function tryAll(
  labels: string,
  shards: number,
  replicas: number,
  first: 'active' | 'draining' | 'lost',
): number {
  const nodes = [...labels].map((_, i) => i + 1)
  const staying = first === 'active' ? nodes : nodes.slice(1)
  const best = Math.min(...layouts(staying, shards, replicas).map(layout => cost(labels, layout)))
  const starts = [1, 3, 5].flatMap(had => layouts(nodes, shards, had))
  for (const start of starts) {
    const name = JSON.stringify({ labels, start, replicas, first })
    const map = after(
      mapOf(labels, start),
      { kind: 'SET', settings: { replicas } },
      state(1, first),
      { kind: 'REBALANCE', movesSlots: false },
    )
    const { layout, obstacles } = walk(map, first === 'lost' ? 1 : 0, name)
    const isGone = first === 'lost' && start.some(voters => voters.join() === '1')
    if (isGone || staying.length < replicas) {
      assert.ok(
        obstacles.some(({ shard }) => shard !== 0),
        `${name}: no reason is told`,
      )
      continue
    }
    for (const voters of layout)
      assert.ok(voters.length === replicas && voters.every(node => staying.includes(node)), name)
    assert.equal(cost(labels, layout), best, `${name} ends as ${JSON.stringify(layout)}`)
  }
  return starts.length
}

for (const first of ['active', 'draining', 'lost'] as const) {
  // Only tests with @long in their name have a full form.
  const [run, mark] = first === 'lost' ? [test, ''] : [fullTest, ' @long']
  run(`every small map ends in the best layout, or with a reason: n1 is ${first}${mark}`, () => {
    let maps = 0
    for (let count = 1; count <= NODES_MAX; count += 1)
      for (const labels of labelings(count))
        for (const replicas of [1, 3, 5].filter(each => each <= count))
          for (const shards of [1, 2, 3]) maps += tryAll(labels, shards, replicas, first)
    assert.ok(maps > 8_000, `only ${maps} maps`)
  })
}

test('a rebalance of a larger map with any bytes and loads ends, and a second one finds nothing', () => {
  const prng = new Prng('larger maps')
  const rebalance = { kind: 'REBALANCE', movesSlots: false } as const
  for (let round = 0; round < 200; round += 1) {
    const hosts = 1 + prng.below(6)
    const labels = Array.from({ length: 5 + prng.below(5) }, () => prng.below(hosts)).join('')
    const triples = choices(
      [...labels].map((_, i) => i + 1),
      3,
      1,
    )
    const layout = Array.from(
      { length: 1 + prng.below(20) },
      () => triples[prng.below(triples.length)] ?? [],
    )
    const start = mapOf(labels, layout)
    const view = viewOf(
      start,
      {},
      start.allShards().map(() => ({ bytes: 2 ** prng.below(34), load: 2 ** prng.below(16) })),
    )
    const { map, obstacles } = plan(start, view, NOW, rebalance)
    assert.deepEqual(
      [map.rebalance, obstacles, plan(map, view, NOW, rebalance).steps],
      [null, [], []],
      `round ${round}`,
    )
  }
})
