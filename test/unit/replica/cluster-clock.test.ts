// The time of a cluster: the median of its nodes' clocks, and of two the earlier one.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Clock } from '../../../src/base/clock.ts'
import type { Logger } from '../../../src/base/log.ts'
import { Metrics } from '../../../src/base/metrics.ts'
import { ClusterClock } from '../../../src/replica/cluster-clock.ts'

const HOUR = 3_600_000
/** Real time when the test begins. */
const T = 1_000 * HOUR

function setUp() {
  const machine = { elapsed: 0, offset: 0, logged: 0 }
  const clock: Clock = {
    now: () => T + machine.elapsed + machine.offset,
    monotonic: () => machine.elapsed,
    after: () => ({ cancel() {} }),
    soon: () => {},
  }
  const lines: string[] = []
  const say = (_fields: object, text: string): void => {
    lines.push(text)
  }
  const logger = { debug: say, info: say, warn: say, error: say } as unknown as Logger
  const metrics = new Metrics()
  const cluster = new ClusterClock(clock, logger, metrics, () => machine.logged)
  const hear = (peer: number, offset: number): void =>
    cluster.onPeerClock(peer, T + machine.elapsed + offset)
  const off = (): number => cluster.now() - T - machine.elapsed
  return { machine, cluster, hear, off, lines, metrics }
}

test('a node alone uses its own clock', () => {
  const { machine, off } = setUp()
  machine.offset = HOUR
  assert.equal(off(), HOUR)
})

test('of three clocks a wrong one does not count, on any node', () => {
  for (const wrong of [-2 * HOUR, 2 * HOUR]) {
    const own = setUp()
    own.machine.offset = wrong
    own.hear(2, 0)
    own.hear(3, 5)
    assert.ok(Math.abs(own.off()) <= 255, `own clock off by ${wrong}: ${own.off()}`)
    const other = setUp()
    other.hear(2, wrong)
    other.hear(3, 5)
    assert.equal(other.off(), 0)
  }
})

test('of two clocks the earlier one counts', () => {
  const { machine, hear, off } = setUp()
  hear(2, 2 * HOUR)
  assert.equal(off(), 0)
  machine.offset = 3 * HOUR
  assert.equal(off(), 2 * HOUR + 250)
})

test('of two clocks one that is behind the log does not count', () => {
  for (const [own, peer] of [
    [-2 * HOUR, 0],
    [0, -2 * HOUR],
  ] as const) {
    const { machine, hear, off } = setUp()
    machine.offset = own
    machine.logged = T - HOUR
    hear(2, peer)
    assert.ok(Math.abs(off()) <= 250, `${own} and ${peer}: ${off()}`)
    // Nor does a log count that a wrong clock has stamped.
    for (const logged of [T + 10 * HOUR, 0]) {
      machine.logged = logged
      assert.ok(off() < -HOUR)
    }
  }
})

test('clocks that differ by the time of a message count as right', () => {
  const { machine, hear, off } = setUp()
  machine.offset = 40
  hear(2, -30)
  hear(3, -200)
  assert.equal(off(), 40)
})

test('the clock of a peer that is down still counts, also after our own jumped', () => {
  const { machine, hear, off } = setUp()
  hear(2, 0)
  hear(3, 0)
  machine.elapsed = 10 * HOUR
  machine.offset = -HOUR
  assert.equal(off(), -250)
})

test('a corrected clock of a peer counts, and a late message does not', () => {
  const { machine, hear, off } = setUp()
  machine.offset = HOUR
  hear(2, 0)
  hear(3, HOUR)
  assert.equal(off(), HOUR)
  for (let i = 0; i < 8; i += 1) hear(3, 0)
  assert.equal(off(), 250)
  hear(2, -9_000)
  hear(3, -9_000)
  assert.equal(off(), 250)
})

test('a wrong clock is logged once, and again when it is right', () => {
  const { machine, hear, lines, metrics } = setUp()
  machine.offset = 2 * HOUR
  for (let i = 0; i < 4; i += 1) for (const peer of [2, 3]) hear(peer, 0)
  assert.equal(lines.length, 1)
  assert.ok(Math.abs((metrics.gauges.get('clock_offset_seconds')?.read() as number) - 7_200) < 1)
  machine.offset = 0
  hear(2, 0)
  assert.equal(lines.length, 2)
})

test('quarter-second-jump: of two right clocks, one that is just behind the log still counts', () => {
  const { machine, hear, off } = setUp()
  hear(2, 2)
  machine.logged = T + 2
  assert.equal(off(), 0)
})

test('stamped-within-the-tolerance: a right clock counts beside a wrong one, whatever that node has stamped', () => {
  const wrong = setUp()
  wrong.machine.offset = HOUR
  wrong.hear(2, 0)
  const right = setUp()
  right.hear(1, HOUR)
  right.machine.logged = wrong.cluster.now()
  assert.equal(right.off(), 0)

  // The first message of a node may be slow.
  const restarted = setUp()
  Object.assign(restarted.machine, { offset: HOUR, logged: T })
  restarted.hear(2, -1_000)
  assert.ok(Math.abs(restarted.off()) <= 1_000, `${restarted.off()}`)
})
