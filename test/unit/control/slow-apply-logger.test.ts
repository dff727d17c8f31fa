// What the log and /readyz say of shards whose entries take long to apply.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogFields } from '../../../src/base/log.ts'
import { SlowApplyLogger } from '../../../src/control/slow-apply-logger.ts'

function rig() {
  let now = 0
  const replica = { shard: 2, applied: 10, commit: 10, isApplying: false }
  const lines: LogFields[] = []
  const logger = { info: (fields: LogFields) => lines.push(fields) }
  const log = new SlowApplyLogger({ monotonic: () => now }, logger, new Map([[2, replica]]))
  /** Lets time pass, with a turn every 10 ms. */
  const pass = (ms: number, turn: () => void = () => {}): void => {
    for (const end = now + ms; now < end; now += 10) {
      turn()
      log.flush()
    }
  }
  return { replica, lines, log, pass }
}

test('an entry that takes long is logged repeatedly until it is applied', () => {
  const { replica, lines, log, pass } = rig()
  Object.assign(replica, { applied: 11, commit: 14, isApplying: true })
  pass(4_000)
  assert.deepEqual([lines, log.sentences], [[], []])
  pass(8_000)
  assert.deepEqual(lines, [
    { shard: 2, entry: 11, of: 14, seconds: 5 },
    { shard: 2, entry: 11, of: 14, seconds: 10 },
  ])
  assert.deepEqual(log.sentences, ['shard 2 applies entry 11 of 14'])
  Object.assign(replica, { applied: 14, isApplying: false })
  pass(2_000)
  assert.deepEqual([lines.length, log.sentences], [2, []])
})

test('a busy replica that keeps up is not logged', () => {
  const { replica, lines, pass } = rig()
  pass(60_000, () => {
    replica.applied = replica.commit
    replica.commit += 5
  })
  assert.deepEqual(lines, [])
})
