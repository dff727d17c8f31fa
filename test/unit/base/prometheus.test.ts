// The exposition format of each kind of series.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Metrics } from '../../../src/base/metrics.ts'
import { prometheusText } from '../../../src/base/prometheus.ts'

test('a counter has help, type and value, and our prefix', () => {
  const metrics = new Metrics()
  metrics.counter('turns_total', 'Rounds,\nall \\ of them.').add(3)
  assert.equal(
    prometheusText(metrics),
    '# HELP slotcast_turns_total Rounds,\\nall \\\\ of them.\n# TYPE slotcast_turns_total counter\nslotcast_turns_total 3\n',
  )
})

test('a gauge is read when it is requested, and its label is escaped', () => {
  const metrics = new Metrics()
  let value = 1
  metrics.gauge({ name: 'depth', help: 'h', read: () => value })
  metrics.gauge({ name: 'up', help: 'h', label: 'peer', read: () => new Map([['a"\\\nb', 0.5]]) })
  value = 2
  const text = prometheusText(metrics)
  assert.match(text, /^slotcast_depth 2$/m)
  assert.ok(text.includes('slotcast_up{peer="a\\"\\\\\\nb"} 0.5\n'))
  assert.match(text, /^# TYPE slotcast_up gauge$/m)
})

test('a gauge that only rises is exposed as a counter', () => {
  const metrics = new Metrics()
  metrics.gauge({ name: 'reads_total', help: 'h', read: () => 1 })
  assert.match(prometheusText(metrics), /^# TYPE slotcast_reads_total counter$/m)
})

test('the buckets of a histogram are cumulative and end with +Inf, which equals the count', () => {
  const metrics = new Metrics()
  const histogram = metrics.histogram('sync_seconds', 'h')
  for (const value of [0.0001, 0.0002, 0.2, 99]) histogram.observe(value)
  const text = prometheusText(metrics)
  const buckets = [...text.matchAll(/_bucket\{le="([^"]+)"\} (\d+)/g)].map(match => [
    match[1],
    Number(match[2]),
  ])
  assert.deepEqual(buckets[0], ['0.0001', 1])
  assert.deepEqual(buckets[1], ['0.00025', 2])
  assert.deepEqual(buckets.at(-2), ['10', 3])
  assert.deepEqual(buckets.at(-1), ['+Inf', 4])
  assert.match(text, /^slotcast_sync_seconds_count 4$/m)
  assert.match(text, /^slotcast_sync_seconds_sum 99\.2003$/m)
  const counts = buckets.map(bucket => bucket[1] as number)
  assert.deepEqual(
    counts,
    counts.toSorted((a, b) => a - b),
  )
})

test('process series keep their names, and every line is a comment or a sample', () => {
  const metrics = new Metrics()
  metrics.gauge({ name: 'process_cpu_seconds_total', help: 'h', read: () => 1e-7 })
  metrics.counter('a_total', 'h').add(1e21)
  const text = prometheusText(metrics)
  assert.match(text, /^process_cpu_seconds_total 1e-7$/m)
  for (const line of text.trimEnd().split('\n')) {
    assert.match(line, /^(# (HELP|TYPE) [a-z_]+ .+|[a-z_]+(\{[a-z]+="[^"]*"\})? [0-9.e+-]+)$/)
  }
})

test('counters and histograms of one name stand together under one head, each with its labels', () => {
  const metrics = new Metrics()
  metrics.counter('changes_total', 'h', { reason: 'a' }).add(1)
  metrics.counter('other_total', 'h')
  metrics.counter('changes_total', 'h', { reason: 'b' }).add(2)
  metrics.counter('changes_total', 'h', { reason: 'a' }).add(4)
  metrics.histogram('took_seconds', 'h', { kind: 'read' }).observe(0.5)
  metrics.histogram('took_seconds', 'h', { kind: 'write' })
  const text = prometheusText(metrics)
  const changes = 'slotcast_changes_total'
  assert.ok(text.includes(`counter\n${changes}{reason="a"} 5\n${changes}{reason="b"} 2\n`))
  assert.equal(text.match(/^# TYPE slotcast_took_seconds histogram$/gm)?.length, 1)
  assert.match(text, /^slotcast_took_seconds_bucket\{kind="read",le="0.5"\} 1$/m)
  assert.match(text, /^slotcast_took_seconds_count\{kind="write"\} 0$/m)
})

test('series whose name ends in _total are counters', () => {
  const metrics = new Metrics()
  metrics.series({ name: 'added_total', help: 'h', read: () => [[{ a: 'x', b: 'y' }, 7]] })
  assert.ok(prometheusText(metrics).endsWith('counter\nslotcast_added_total{a="x",b="y"} 7\n'))
})
