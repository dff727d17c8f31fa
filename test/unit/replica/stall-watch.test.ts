// What a leader tells its replicas of a stall.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { parseMarked } from '../../../src/base/database.ts'
import { STALL_LEVEL } from '../../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../src/base/payload.ts'
import { readStall } from '../../../src/base/stall.ts'
import { StallWatch } from '../../../src/replica/stall-watch.ts'

const START = 1_000_000

/** The stalls that go ahead of a batch which was sealed just before a pause of 8 seconds. */
function newsAfterPause(level: number) {
  let passed = 0
  const clock = { monotonic: () => passed, now: () => START + passed }
  const watch = new StallWatch(clock, { applied: () => 1, end: () => 1 }, 1_000)
  const payload = Buffer.alloc(PAYLOAD_HEADER_BYTES)
  watch.look()
  writePayloadHeader(payload, clock.now(), 0, 0, level)
  passed = 8_000
  const proposed: Buffer[] = []
  watch.propose(payload, payloads => proposed.push(...payloads) > 0)
  assert.equal(proposed.pop(), payload)
  return proposed.map(entry => {
    const argv = new Argv()
    parseMarked(argv, entry, PAYLOAD_HEADER_BYTES, entry.length)
    return readStall(argv)
  })
}

test('the grace begins at the end of a stall, also if the next batch was sealed before it', () => {
  assert.deepEqual(newsAfterPause(STALL_LEVEL), [{ from: START, until: START + 13_000 }])
})

test('a cluster of an earlier version hears of no stall', () => {
  assert.deepEqual(newsAfterPause(STALL_LEVEL - 1), [])
})
