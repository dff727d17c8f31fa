// The histogram of the time until a reply.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Histogram, Metrics } from '../../../../src/base/metrics.ts'
import { ReplyQueue } from '../../../../src/broker/sessions/reply-queue.ts'
import { ReplyTimeMetrics } from '../../../../src/broker/stats/reply-time-metrics.ts'
import { FakeClock } from '../../../support/clock.ts'

function setUp() {
  const clock = new FakeClock()
  const metrics = new Metrics()
  const times = new ReplyTimeMetrics({ clock, metrics }, 'write')
  const replies = new ReplyQueue(true)
  /** A turn with so many commands, which are answered after `ms`. */
  const turn = (commands: number, ms: number, hasWaited = false): void => {
    const positions = Array.from({ length: commands }, () => replies.open(0))
    for (const position of positions) times.begin(replies, position)
    times.flush()
    clock.advance(ms)
    for (const position of positions) {
      replies.stopTiming(position, hasWaited)
      replies.close(position)
    }
  }
  return { turn, histogram: [...metrics.histograms.values()][0] as Histogram }
}

test('a quiet node times every command, but none that has waited for data', () => {
  const { turn, histogram } = setUp()
  turn(1, 250)
  turn(2, 500)
  turn(1, 60_000, true)
  assert.deepEqual([histogram.count, histogram.sum], [3, 1.25])
})

test('the samples of a busy node give each speed its share of the commands', () => {
  const { turn, histogram } = setUp()
  for (let i = 0; i < 1_000; i += 1) {
    turn(90, 1)
    turn(10, 400)
  }
  assert.ok(histogram.count > 100_000 - 127 && histogram.count <= 100_000, `${histogram.count}`)
  const slow = histogram.buckets[histogram.bounds.indexOf(0.5)] ?? 0
  assert.ok(Math.abs(slow - 10_000) < 500, `${slow}`)
})
