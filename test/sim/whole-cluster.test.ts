// A whole cluster is changed by plan while all kinds of clients work. They may see MOVED, and no other error.
//
// These are runs with a script in place of the random operator, so all invariants and checkers apply.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../src/base/level.ts'
import { slotOf } from '../../src/base/slot.ts'
import type { NodeId } from '../../src/base/types.ts'
import type { MetaOutcome } from '../../src/topology/meta-command.ts'
import type { Operation } from '../support/checkers/history.ts'
import { earlierBuild, NO_EARLIER_BUILD } from '../support/earlier-build.ts'
import { fullTest, repeats } from '../support/full.ts'
import { type Build, loadBuild, PRESENT } from './build.ts'
import { ElasticScenario, slotsOf } from './elastic-scenario.ts'
import type { Knobs, Part } from './knobs.ts'
import { runSeed } from './run.ts'
import { PLAIN_KNOBS } from './scenario.ts'

const PAUSE_MS_MAX = 50
const EARLIER = earlierBuild()

/** The log is short, so that new and restarted replicas need snapshots. */
const KNOBS: Knobs = {
  ...PLAIN_KNOBS,
  shards: 3,
  storage: { ...PLAIN_KNOBS.storage, snapshotLogBytes: 4_000, logTailBytes: 0 },
  actors: { think: 150_000, depth: 1 },
  writers: 2,
}

type Script = (scenario: ElasticScenario, history: readonly Operation[]) => void

function play(parts: readonly Part[], build: Build, script: Script): ReadonlyMap<string, number> {
  const { failure, scenario, counts } = runSeed(1, {
    build,
    adjust: () => ({ ...KNOBS, workloads: new Set(parts) }),
    script: (cluster, history) => script(new ElasticScenario('script', cluster), history),
  })
  assert.equal(failure, null, `${scenario.join('\n')}\n${failure}`)
  return counts
}

/** How long the appends took, in ms, the fastest first. */
function latencies(history: readonly Operation[]): number[] {
  return history
    .filter(({ op }) => op === 'add')
    .map(({ t0, t1 }) => t1 - t0)
    .sort((a, b) => a - b)
}

test('three-to-five-to-three-under-load', () => {
  const counts = play(
    ['streams', 'groups', 'pairs', 'post', 'strings'],
    PRESENT,
    (scenario, history) => {
      const homes = (): number =>
        new Set([...scenario.map.shards.values()].map(({ voters }) => voters[0])).size
      scenario.pass(1_000)
      scenario.join()
      scenario.join()
      scenario.meta({ kind: 'REBALANCE', movesSlots: true })
      scenario.settle()
      assert.equal(homes(), 5)

      const before = history.length
      for (const key of ['work:1', 'log:1', '{pair}']) {
        const first = Math.max(0, slotOf(Buffer.from(key)) - 1_999)
        const owner = scenario.ownerOf(key)
        for (const to of [(owner % 5) + 1, owner])
          scenario.moveSlots([{ first, last: first + 1_999 }], to)
      }
      const slowest = latencies(history.slice(before)).at(-1) ?? Infinity
      assert.ok(slowest <= PAUSE_MS_MAX, `pause-bounded: an append took ${slowest} ms`)

      for (const node of [1, 2]) {
        scenario.drain(node)
        scenario.remove(node)
      }
      for (const { voters } of scenario.map.allShards())
        assert.deepEqual(voters.toSorted(), [3, 4, 5])
      assert.deepEqual(
        history.filter(({ outcome }) => outcome === 'info'),
        [],
      )
    },
  )
  assert.deepEqual(
    [...counts.keys()].filter(what => what.startsWith('answered')),
    ['answered MOVED'],
  )
  assert.equal(counts.get('moves aborted'), undefined)
  assert.ok((counts.get('imports with keys') ?? 0) >= 6)
})

function restart(scenario: ElasticScenario, node: NodeId, build: Build): void {
  const machine = scenario.cluster.machine(node)
  const { lives } = machine
  machine.installed = build
  scenario.cluster.stopGracefully(node)
  scenario.until(`n${node} is back`, () => machine.lives > lives && machine.isReady)
  scenario.settle()
  scenario.pass(500)
}

function raiseLevel(scenario: ElasticScenario): MetaOutcome['kind'] | undefined {
  const outcomes: MetaOutcome[] = []
  scenario.node(1).control.raiseLevel(outcome => outcomes.push(outcome))
  scenario.until('the level is decided', () => outcomes.length > 0)
  return outcomes[0]?.kind
}

const skip = EARLIER === null && NO_EARLIER_BUILD

fullTest('rolling-restart-of-two-builds', { skip }, () => {
  const earlier = loadBuild(EARLIER ?? '')
  const parts: Part[] = ['streams', 'groups', 'queues', 'sets', 'strings', 'accounts', 'anyone']
  play(parts, earlier, scenario => {
    const { level } = scenario.map
    scenario.pass(1_000)
    restart(scenario, 1, PRESENT)
    restart(scenario, 2, PRESENT)
    raiseLevel(scenario)
    assert.equal(scenario.map.level, level, 'n3 holds the level down')
    // The earlier build reads what this one has written.
    restart(scenario, 2, earlier)
    restart(scenario, 3, PRESENT)
    restart(scenario, 2, PRESENT)
    assert.equal(raiseLevel(scenario), 'done')
    assert.equal(scenario.map.level, LEVELS.max)
    // What the earlier build has written can move.
    for (const key of ['work:1', '{any}'])
      scenario.moveSlots(slotsOf(key), (scenario.ownerOf(key) % 3) + 1)
    scenario.join()
    scenario.drain(1)
  })
})

test('two builds run together under faults', { skip }, () => {
  const build = loadBuild(EARLIER ?? '')
  const { SLOTCAST_TWO_BUILDS_SEEDS: seeds = repeats(2) } = process.env
  const adjust = (knobs: Knobs): Knobs => ({
    ...knobs,
    operator: knobs.operator && { ...knobs.operator, upgrades: true },
  })
  for (let seed = 1; seed <= Number(seeds); seed += 1) {
    const { failure, scenario } = runSeed(seed, { build, isOperated: true, adjust })
    assert.equal(failure, null, `${scenario.join('\n')}\nseed ${seed}: ${failure}`)
  }
})
