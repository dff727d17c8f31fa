// The balancer: hands leadership to the shard's first voter, when that one is steady and level.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Balancer } from '../../../src/control/balancer.ts'
import { SlotMap } from '../../../src/topology/slot-map.ts'
import { FakeClock } from '../../shared/clock.ts'

/** How often the balancer looks. */
const EVERY_MS = 1_000

/** @param upFor how long the link to the home has been up, in ms; null: it is down */
function setUp(upFor: number | null, lag: number | null, isWelcome = true) {
  const transfers: number[] = []
  const clock = new FakeClock()
  const map = new SlotMap(
    1,
    'c',
    [],
    [
      { id: 1, voters: [2, 1, 3], ranges: [] },
      { id: 2, voters: [1, 2, 3], ranges: [] },
    ],
  )
  const balancer = new Balancer({
    clock,
    self: 1,
    map: () => map,
    replica: () => ({ isLeader: true, lagOf: () => lag, transferLeader: to => transfers.push(to) }),
    isUp: () => upFor !== null,
    isWelcome: () => isWelcome,
  })
  /** Lets the balancer look twice, `upFor` apart: it knows only how long it has seen a link up. */
  const pass = (): void => {
    clock.advance(EVERY_MS)
    balancer.look()
    clock.advance(Math.max(EVERY_MS, upFor ?? 0))
    balancer.look()
  }
  return { balancer, transfers, pass }
}

test('a shard moves to its home when that is up for a while and up to date', () => {
  const { transfers, pass } = setUp(10_000, 0)
  pass()
  assert.deepEqual(transfers, [2])
})

test('a shard does not move to a home that just came up, is down, or lags', () => {
  for (const [upFor, lag] of [
    [1_000, 0],
    [null, 0],
    [10_000, 100_000],
    [10_000, null],
  ] as const) {
    const { transfers, pass } = setUp(upFor, lag)
    pass()
    assert.deepEqual(transfers, [])
  }
})

test('a shard does not move to a home that is less fit to lead', () => {
  const { transfers, pass } = setUp(10_000, 0, false)
  pass()
  assert.deepEqual(transfers, [])
})

test('a stopping node moves nothing', () => {
  const { balancer, transfers, pass } = setUp(10_000, 0)
  balancer.stop()
  pass()
  assert.deepEqual(transfers, [])
})
