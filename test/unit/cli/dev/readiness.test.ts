// What a person is told who waits for a local cluster.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Readiness } from '../../../../src/cli/dev/readiness.ts'

test('a slow start says what it waits for, again at each change, and stops when it is ready', context => {
  context.mock.timers.enable({ apis: ['setTimeout'] })
  const lines: string[] = []
  const say = (line: string): void => void lines.push(line.replace(/ after [\d.]+ s/, ''))
  const readiness = new Readiness(['n1', 'n2', 'n3'], say, () => say('ready'))
  readiness.begin()
  context.mock.timers.tick(2900)
  assert.deepEqual(lines, [])
  readiness.onReport('n3', null)
  context.mock.timers.tick(200)
  assert.deepEqual(lines, ['not ready: n1, n2: starting'])
  context.mock.timers.tick(60_000)
  assert.equal(lines.length, 1, 'the same reason is told once')
  readiness.onReport('n1', 'shard 1 has no leader')
  readiness.onReport('n2', 'waiting for all seeds')
  readiness.onReport('n2', 'shard 1 has no leader')
  context.mock.timers.tick(60_000)
  assert.deepEqual(lines.slice(1), ['not ready: n1, n2: shard 1 has no leader'])
  readiness.onReport('n1', null)
  assert.equal(readiness.wasReached, false)
  readiness.onReport('n2', null)
  assert.equal(readiness.wasReached, true)
  readiness.onReport('n2', 'not running')
  readiness.onReport('n2', null)
  context.mock.timers.tick(60_000)
  assert.deepEqual(lines.slice(2), ['ready'], 'told once')
})
