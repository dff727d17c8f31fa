// The slow log and the latency monitor keep a limited number of entries.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { LatencyMonitor } from '../../../../src/broker/stats/latency-monitor.ts'
import { loggedWords, SlowLog, textsOf } from '../../../../src/broker/stats/slow-log.ts'
import { collect } from '../../../support/collect.ts'
import { Rig } from '../rig.ts'

const MiB = 1024 * 1024
const OPEN = { hides: undefined }

test('the slow log keeps the newest entries, and their numbers continue', () => {
  const log = new SlowLog(2)
  for (let i = 0; i < 3; i += 1) log.add(5_999, 1.9, [String(i)])
  assert.deepEqual(
    log.newest(10).map(({ id, at, micros }) => [id, at, micros]),
    [
      [2, 5, 1],
      [1, 5, 1],
    ],
  )
  assert.equal(log.newest(1).length, 1)
  assert.equal(log.newest(0).length, 0)
  log.lengthMax = 1
  assert.equal(log.length, 1)
  log.reset()
  assert.equal(log.add(0, 0, []).id, 3)
  log.lengthMax = 0
  log.add(0, 0, [])
  assert.equal(log.length, 0)
})

test('arguments are cut as in Redis', () => {
  assert.deepEqual(loggedWords(OPEN, ['a', 'b'], 2), ['a', 'b'])
  assert.deepEqual(textsOf(Argv.of('GET', 'x'.repeat(128), 'y'.repeat(130))), [
    'GET',
    'x'.repeat(128),
    `${'y'.repeat(128)}... (2 more bytes)`,
  ])
  const many = Array.from({ length: 40 }, (_, i) => String(i))
  const kept = loggedWords(OPEN, many, 40)
  assert.equal(kept.length, 32)
  assert.equal(kept.at(-1), '... (9 more arguments)')
  assert.deepEqual(
    loggedWords(OPEN, ['a'], 3),
    ['a', '... (2 more arguments)'],
    'some were not kept',
  )
})

test('the logs keep no more of large commands than they show @long', () => {
  const rig = new Rig({ clusterEnabled: false })
  rig.broker.settings.slowerThanMicros = 0
  const client = rig.client()
  const large = Buffer.alloc(4 * MiB, 'x')
  const kept = (): number => {
    collect()
    const { heapUsed, external } = process.memoryUsage()
    return heapUsed + external
  }
  const before = kept()
  for (let i = 0; i < 40; i += 1) {
    client.ask('SET', 'k', large)
    client.ask('GET', large.subarray(i, 60_000))
    client.ask('ECHO', large)
    client.await('AUTH', large.subarray(i), 'x')
    client.answers.length = 0
  }
  assert.ok(kept() - before < 100 * MiB)
  assert.ok(rig.broker.meter.slowLog.length > 100)
  for (const words of [['SETNAME'], ['SETINFO', 'LIB-NAME'], ['SETINFO', 'LIB-VER']]) {
    const reply = client.ask('CLIENT', ...words, large)
    assert.ok(reply.kind === 'error' && /longer than 1024 bytes/.test(reply.text))
  }
})

test('the monitor keeps the longest latency of each second, for a limited number of seconds', () => {
  const monitor = new LatencyMonitor()
  monitor.add('command', 1_000, 5.5)
  monitor.add('command', 1_900, 3)
  assert.deepEqual(monitor.series.get('command')?.samples, [{ at: 1, latency: 5 }])
  for (let i = 0; i < 200; i += 1) monitor.add('command', 2_000 + i * 1_000, 4)
  const series = monitor.series.get('command')
  assert.deepEqual([series?.samples.length, series?.worst], [160, 5])
  monitor.add('fast-command', 0, 1)
  assert.equal(monitor.reset(['nosuch', 'command']), 1)
  assert.equal(monitor.reset([]), 1)
})
