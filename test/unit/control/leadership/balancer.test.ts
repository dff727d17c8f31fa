// The balancer: hands leadership to the shard's first voter, when that one is steady and level.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Balancer } from '../../../../src/control/leadership/balancer.ts'
import { withShard } from '../../../../src/topology/map-edits.ts'
import { type ShardRecord, SlotMap } from '../../../../src/topology/slot-map.ts'
import { FakeClock } from '../../../support/clock.ts'

/** How often the balancer looks. */
const EVERY_MS = 1_000

/** @param upFor how long the link to the home has been up, in ms; null: it is down */
function setUp(upFor: number | null, lag: number | null, isWelcome = true, pinnedAt?: number) {
  const reasons: string[] = []
  const transfers: number[] = []
  const clock = new FakeClock()
  const plain = new SlotMap(
    1,
    'c',
    [],
    [
      { id: 1, voters: [2, 1, 3], ranges: [] },
      { id: 2, voters: [1, 2, 3], ranges: [] },
    ],
  )
  const pin = { isPinned: pinnedAt !== undefined, changedAt: pinnedAt ?? 0 }
  const map = withShard(plain, { ...(plain.shard(1) as ShardRecord), ...pin })
  const takeover = { leadsSince: 500, isAfterStop: false }
  const progress = new Map([1, 2, 3].map(id => [id, { match: 100 }]))
  const balancer = new Balancer({
    clock,
    self: 1,
    map: () => map,
    replica: shard => ({
      shard,
      raft: { hears: () => true, status: () => ({ progress }) },
      isLeader: true,
      takeover,
      lagOf: () => lag,
      transferLeader: (to, reason) => {
        transfers.push(to)
        reasons.push(reason)
      },
    }),
    isUp: () => upFor !== null,
    conditions: { isWelcome: () => isWelcome, rankOf: () => 0 },
  })
  /** Lets the balancer look twice, `upFor` apart: it knows only how long it has seen a link up. */
  const pass = (): void => {
    clock.advance(EVERY_MS)
    balancer.reconcile()
    clock.advance(Math.max(EVERY_MS, upFor ?? 0))
    balancer.reconcile()
  }
  return { balancer, transfers, reasons, pass, takeover, clock }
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

test('a shard that a stopping node has just handed over does not go back to it', () => {
  const { transfers, pass, takeover, clock } = setUp(10_000, 0)
  Object.assign(takeover, { isAfterStop: true, leadsSince: clock.now() + 10_000 })
  pass()
  assert.deepEqual(transfers, [])
  pass()
  assert.deepEqual(transfers, [2])
})

test('a stopping node moves nothing', () => {
  const { balancer, transfers, pass } = setUp(10_000, 0)
  balancer.stop()
  pass()
  assert.deepEqual(transfers, [])
})

test("a move is the operator's only if the home was pinned while this node led", () => {
  for (const [pinnedAt, reason] of [
    [undefined, 'balance'],
    [400, 'balance'],
    [600, 'operator'],
  ] as const) {
    const { reasons, pass } = setUp(10_000, 0, true, pinnedAt)
    pass()
    assert.deepEqual(reasons, [reason])
  }
})
