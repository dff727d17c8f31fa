import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FullMemoryLog } from '../../../../src/broker/memory/full-memory-log.ts'
import { FakeClock } from '../../../support/clock.ts'

test('the log has each period of full memory, once a minute, and its end', () => {
  const clock = new FakeClock()
  const lines = []
  let second = 0
  const logger = {
    warn: () => lines.push(`full ${second}`),
    info: () => lines.push(`room ${second}`),
  }
  const log = new FullMemoryLog(clock, logger)
  for (; second < 120; second += 1) {
    const isFull = (second <= 70 && second % 2 === 0) || second === 90
    log.note(isFull ? { name: 'data', usedBytes: 2, limitBytes: 1 } : null)
    clock.advance(1_000)
  }
  assert.deepEqual(lines, ['full 0', 'full 60', 'room 80', 'full 90', 'room 100'])
})
