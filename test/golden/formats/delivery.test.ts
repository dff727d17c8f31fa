// A snapshot with everything that level 3 adds, frozen: every later build must read it alike.
//
// Made anew, on purpose: GOLDEN_WRITE=1 bin/node --test test/golden/formats/delivery.test.ts

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { DELIVERY_LEVEL } from '../../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../src/base/payload.ts'
import type { Wait } from '../../../src/base/wait.ts'
import { Machine } from '../../../src/machine/machine.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { plain, restored, snapshotBytes } from '../../unit/machine/run.ts'

const PATH = new URL('./delivery.hex', import.meta.url)
const TERM = 7

function apply(machine: Machine, index: number, now: number, lines: readonly string[]): unknown[] {
  const commands = lines.map(line => Argv.from(line.split(' ')).buffer)
  const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), ...commands])
  writePayloadHeader(payload, now, commands.length, 0, DELIVERY_LEVEL)
  const outcomes: (Reply | Wait)[] = []
  machine.apply(payload, index, outcomes, TERM)
  return outcomes.map(plain)
}

function sample(): Buffer {
  const machine = new Machine()
  const replies = apply(machine, 1, 1_000, [
    'XGROUP CREATE q g 0 MKSTREAM',
    'XGROUP CFGSET q g LEASE 500 MAXDELIVERIES 9 ORDERBY k FILTER k ? RATE 9 100 HISTORY 2',
    'XCFGSET q MAXLEN 50 MAXBYTES 9000 ACKED DEADLETTER {q}:old',
    ...['A', 'A', 'B', 'C', 'D'].map((key, i) => `XADD q ${i + 1}-0 k ${key}`),
    'XREADGROUP GROUP g a STREAMS q >',
    'XNACK q g FAIL IDS 1 3-0 REASON busy',
    'XNACK q g FATAL IDS 1 4-0',
    'XACK q g 5-0',
    'XGROUP REDRIVE q g',
    'XADD q TTL 300 * k E',
    'XADD q DELAY 2000 * k F',
    'XADD q EVERY tick 2000 * k G',
    'XGROUP CFGSET q g PAUSE 100',
  ])
  assert.doesNotMatch(JSON.stringify(replies), /ERR/)
  return snapshotBytes(machine)
}

test('the formats of settings are those that were released, and mean what they meant', () => {
  const text = sample()
    .toString('hex')
    .replace(/.{1,64}/g, '$&\n')
  const { GOLDEN_WRITE } = process.env
  if (GOLDEN_WRITE === '1') writeFileSync(PATH, text)
  const frozen = readFileSync(PATH, 'utf8')
  assert.equal(text, frozen)
  const machine = restored(Buffer.from(frozen.replaceAll('\n', ''), 'hex'))
  assert.deepEqual(machine.election, { term: TERM, at: 1_000 })
  const [, , read] = apply(machine, 2, 3_000, [
    'slotcast.due {q}:later 10',
    'slotcast.due q 10',
    'XREADGROUP GROUP g b STREAMS q >',
  ])
  const keys = [...JSON.stringify(read).matchAll(/"k","(.)"/g)].map(([, key]) => key)
  // B has waited since 1000, A since its lease ended at 1500. The second A is held, and E has expired.
  assert.deepEqual(keys, ['B', 'A', 'C', 'F', 'G'])
  assert.equal(machine.keyspace.peek('{q}:old')?.type, 'stream')
})
