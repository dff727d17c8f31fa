// Meta requests and the controller, on a meta shard whose log the test writes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Argv } from '../../../src/base/argv.ts'
import { Metrics } from '../../../src/base/metrics.ts'
import { RAISE_AFTER_MS } from '../../../src/control/controller.ts'
import { NodeControl } from '../../../src/node/control.ts'
import type { MetaCommand, MetaOutcome } from '../../../src/topology/meta-command.ts'
import { OUTCOMES_MAX } from '../../../src/topology/request-outcomes.ts'
import { Prng } from '../../sim/prng.ts'
import { FakeClock } from '../../support/clock.ts'
import { LogLines } from '../../support/logger.ts'
import {
  applyEntry,
  founded,
  joining,
  restored,
  snapshotOf,
  state,
  viewOf,
} from '../topology/rig.ts'

function setUp(level: number, leadsMeta = false) {
  const [meta, clock, logger, metrics] = [
    founded(level),
    new FakeClock(),
    new LogLines(),
    new Metrics(),
  ]
  const told: Argv[] = []
  const outcomes: MetaOutcome[] = []
  const world = { highest: 2, silent: {}, shards: {} }
  const replicas = { meta, leadsMeta, tellMetaLeader: (command: Argv) => told.push(command) > 0 }
  const control = new NodeControl({
    clock,
    logger,
    metrics,
    replicas,
    random: new Prng('requests'),
    self: 1,
    view: () => viewOf(meta.map, world.silent, world.shards),
    peerLevels: () => ({ min: 1, max: world.highest }),
  })
  const ask = (command: MetaCommand): void =>
    control.requestMeta(command, outcome => outcomes.push(outcome))
  /** Applies all that is told, for `ms`. */
  const pass = (ms = 0): void => {
    for (let left = ms; left >= 0; left -= 1_000) {
      do {
        for (const command of told.splice(0)) applyEntry(meta, command)
        control.reconcile()
      } while (told.length > 0)
      clock.advance(Math.min(left, 1_000))
    }
  }
  return { meta, clock, logger, metrics, told, outcomes, world, replicas, control, ask, pass }
}

test('a late copy of a request undoes nothing, after a snapshot and after its outcome is forgotten', () => {
  for (const later of [1, OUTCOMES_MAX - 1, OUTCOMES_MAX]) {
    const { meta, clock, told, outcomes, ask, pass } = setUp(2)
    ask(state(2, 'draining'))
    clock.advance(300)
    const [, copy] = told
    assert.ok(copy)
    for (let i = 0; i < later; i += 1) {
      pass()
      ask(state(2, 'active'))
    }
    pass()
    assert.equal(outcomes.filter(({ kind }) => kind === 'done').length, later + 1)
    const other = restored(snapshotOf(meta))
    applyEntry(other, copy)
    assert.equal(other.map.nodes.get(2)?.state, 'active')
  }
})

test('a request finds its outcome in a snapshot, and one without an answer is in doubt', () => {
  const { meta, clock, told, outcomes, control, ask } = setUp(2)
  const leader = founded(2)
  ask(joining(4))
  ask(joining(5))
  applyEntry(leader, told[0] as Argv)
  restored(snapshotOf(leader), meta)
  control.reconcile()
  assert.deepEqual(outcomes, [{ kind: 'done', id: 4 }])
  for (let i = 0; i < 20; i += 1) clock.advance(300)
  assert.deepEqual(
    outcomes.map(({ kind }) => kind),
    ['done', 'in-doubt'],
  )
})

test('at level 1 nothing new reaches the log, and the refusal names the old build', () => {
  const { told, outcomes, world, control, ask, pass } = setUp(1)
  world.highest = 1
  ask(joining(4))
  control.raiseLevel(outcome => outcomes.push(outcome))
  assert.deepEqual([told.length, outcomes.length], [0, 0])
  pass()
  assert.match(JSON.stringify(outcomes[0]), /refused.*n2 supports only cluster version 1/)
  assert.match(JSON.stringify(outcomes[1]), /refused.*n2 knows only level 1/)
})

test('the level rises ten minutes after the last upgrade', () => {
  const { meta, world, pass } = setUp(1, true)
  for (const [highest, ms] of [
    [2, 60_000],
    [1, 2_000],
    [2, RAISE_AFTER_MS - 1_000],
  ] as const) {
    world.highest = highest
    pass(ms)
  }
  assert.equal(meta.map.level, 1)
  pass(2_000)
  assert.equal(meta.map.level, 2)
})

test('a held level rises only when an operator releases or raises it', () => {
  for (const isReleased of [true, false]) {
    const { meta, outcomes, control, ask, pass } = setUp(1, true)
    ask({ kind: 'HOLD', isHeld: true })
    pass(RAISE_AFTER_MS + 2_000)
    assert.deepEqual([meta.map.level, outcomes[0]?.kind], [1, 'done'])
    if (isReleased) ask({ kind: 'HOLD', isHeld: false })
    else control.raiseLevel(() => {})
    pass()
    assert.deepEqual([meta.map.level, meta.map.isLevelHeld], [2, false])
  }
})

test('silence counts from the election, and what cannot be repaired is logged once', () => {
  const { meta, logger, metrics, world, replicas, ask, pass } = setUp(2)
  ask({ kind: 'SET', settings: { replaceAfterMs: 10_000 } })
  world.silent = { 3: 1e9 }
  for (const leads of [true, false, true]) {
    replicas.leadsMeta = leads
    pass(9_000)
  }
  assert.equal(meta.map.nodes.get(3)?.state, 'active')
  pass(60_000)
  assert.equal(meta.map.nodes.get(3)?.state, 'lost')
  assert.equal(logger.lines.filter(line => line.includes('no node can take')).length, 1)
  assert.equal(metrics.gauges.get('controller_obstacles')?.read(), 4)
})

test('a step that rests on an older map has no effect', () => {
  const { meta, told, control, ask, pass } = setUp(2, true)
  ask(joining(4))
  applyEntry(meta, told.pop() as Argv)
  ask({ ...state(4, 'draining'), removeWhenEmpty: true })
  control.reconcile()
  assert.match(told[1]?.latin1(1) ?? '', /it has joined/)
  pass()
  assert.ok(meta.map.removed.has(4))
})

test('a lasting load moves a leader, and a peak does not', () => {
  const { meta, world, ask, pass } = setUp(2, true)
  ask({ kind: 'HOME', shard: 3, node: 1, isPinned: false })
  ask({ kind: 'SHARD', home: 3 })
  pass(600_000)
  const { epoch } = meta.map
  const busy = { 1: { load: 5_000 }, 3: { load: 5_000 } }
  for (const shards of [busy, {}, {}]) {
    world.shards = shards
    pass(25_000)
  }
  assert.equal(meta.map.epoch, epoch)
  world.shards = busy
  pass(60_000)
  assert.notEqual(meta.map.shard(1)?.voters[0], meta.map.shard(3)?.voters[0])
})
