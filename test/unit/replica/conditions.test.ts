// What makes a node ill, and for how long: the rules that keep leaderships from moving for nothing.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Metrics } from '../../../src/base/metrics.ts'
import { Conditions } from '../../../src/replica/conditions.ts'
import { FakeClock } from '../../support/clock.ts'
import { quiet } from '../../support/logger.ts'

const TICK_MS = 50
const ELECTION_TICKS = 20

class Patient {
  readonly clock = new FakeClock()
  readonly signs = { writing: 0, diskFull: false, shut: false }
  readonly conditions = new Conditions(
    { clock: this.clock, logger: quiet, metrics: new Metrics() },
    {
      writing: () => this.signs.writing,
      written: () => Math.max(0, this.signs.writing - 1),
      diskFull: () => this.signs.diskFull,
      shut: () => this.signs.shut,
    },
    ELECTION_TICKS,
  )

  ticks(count: number): void {
    for (let i = 0; i < count; i += 1) {
      this.clock.time += TICK_MS
      this.conditions.tick(1)
    }
  }

  /** One write that takes so many ticks, and none after it. */
  write(ticks: number): void {
    this.signs.writing += 1
    this.ticks(ticks)
  }
}

test('a node is slow when a write takes an election timeout, not when it ends before', () => {
  const { conditions } = new Patient()
  assert.equal(conditions.own, 'fit')
  const patient = new Patient()
  patient.write(ELECTION_TICKS - 1)
  patient.signs.writing = 0
  patient.ticks(100)
  assert.equal(patient.conditions.own, 'fit')
  patient.signs.writing = 7
  patient.ticks(ELECTION_TICKS + 1)
  assert.equal(patient.conditions.own, 'slow')
})

test('a node is slow when many writes are each a little slow', () => {
  const patient = new Patient()
  for (let i = 0; i < 100; i += 1) patient.write(2)
  assert.equal(patient.conditions.own, 'fit')
  for (let i = 0; i < 12; i += 1) patient.write(6)
  assert.equal(patient.conditions.own, 'slow')
})

test('a node is slow after several pauses of the process, not after one long pause', () => {
  const { conditions } = new Patient()
  conditions.tick(10_000)
  assert.equal(conditions.own, 'fit')
  for (let i = 0; i < 3; i += 1) conditions.tick(10_000)
  assert.equal(conditions.own, 'slow')
})

test('a problem counts for a while after its last sign, and longer when it returns', () => {
  const patient = new Patient()
  const rest = (): number => {
    patient.signs.diskFull = true
    patient.ticks(1)
    assert.equal(patient.conditions.own, 'disk-full')
    patient.signs.diskFull = false
    let ticks = 0
    for (; patient.conditions.ownRank > 0; ticks += 1) patient.ticks(1)
    return (ticks * TICK_MS) / 1_000
  }
  assert.deepEqual([rest(), rest(), rest()], [10, 20, 40])
  for (let i = 0; i < 10; i += 1) assert.ok(rest() <= 300)
  patient.ticks(600_000 / TICK_MS)
  assert.equal(rest(), 10)
})

test("the worst problem is a node's condition, and peers hear of slowness earlier", () => {
  const patient = new Patient()
  patient.signs.diskFull = true
  patient.write(15)
  assert.equal(patient.conditions.own, 'disk-full')
  assert.equal(patient.conditions.announced, 'slow')
  patient.ticks(10)
  assert.equal(patient.conditions.own, 'slow')
  assert.equal(patient.conditions.warnings.length, 2)
})

test('a node that refuses clients acts on it after its peers know, so that a change for all moves nothing', () => {
  const patient = new Patient()
  const { conditions, signs } = patient
  const seen: string[] = []
  const watch = (): void => {
    for (let i = 0; i < 2 * ELECTION_TICKS; i += 1) {
      patient.ticks(1)
      const { own, announced: told } = conditions
      const now = `${own}, told ${told}`
      if (seen.at(-1) !== now) seen.push(now)
    }
  }
  signs.shut = true
  watch()
  signs.shut = false
  watch()
  const between = 'fit, told shut'
  assert.deepEqual(seen, ['fit, told fit', between, 'shut, told shut', between, 'fit, told fit'])
})

test('a peer that refuses clients gets no shard back, unless this node refuses them too', () => {
  const patient = new Patient()
  patient.conditions.onPeerCondition(2, 'shut')
  assert.ok(!patient.conditions.isWelcome(2))
  patient.signs.shut = true
  patient.ticks(ELECTION_TICKS)
  assert.ok(patient.conditions.isWelcome(2))
})

test('a peer that told nothing is no successor, and a slow one gets no shard back', () => {
  const { conditions } = new Patient()
  assert.ok(conditions.rankOf(2) > conditions.ownRank)
  conditions.onPeerCondition(2, 'fit')
  conditions.onPeerCondition(3, 'slow')
  assert.ok(conditions.isWelcome(2))
  assert.ok(!conditions.isWelcome(3))
  conditions.forget(2)
  assert.ok(!conditions.isWelcome(2))
})
