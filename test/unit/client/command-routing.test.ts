// How the client finds the key of a command, its slot, and whether the command can be repeated.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { slotOf } from '../../../src/base/slot.ts'
import { routingOf } from '../../../src/client/command-routing.ts'
import { slotOfKey } from '../../../src/client/key-slot.ts'

test('the key of a command is found wherever its form has it', () => {
  const keyOf = (text: string) => routingOf(text.split(' ')).key
  assert.equal(keyOf('get k'), 'k')
  assert.equal(keyOf('XGROUP CREATE k g $'), 'k')
  assert.equal(keyOf('XREAD COUNT 5 STREAMS k l 0 0'), 'k')
  assert.equal(keyOf('XREADGROUP GROUP streams streams STREAMS k >'), 'k')
  assert.equal(keyOf('LMPOP 2 k l LEFT'), 'k')
  assert.equal(keyOf('BLMPOP 0 2 k l LEFT'), 'k')
  assert.equal(keyOf('LMPOP 0 LEFT'), null)
  assert.equal(keyOf('PUBLISH c m'), null)
  assert.equal(keyOf('SPUBLISH c m'), 'c')
})

test('only commands that change nothing are repeated without a producer', () => {
  const reads = (text: string) => routingOf(text.split(' ')).reads
  for (const text of ['GET k', 'XINFO STREAM k', 'PING', 'PUBSUB CHANNELS']) assert.ok(reads(text))
  for (const text of ['SET k v', 'GETDEL k', 'PUBLISH c m', 'CLIENT KILL ID 1', 'NEW k'])
    assert.ok(!reads(text), text)
})

test('a command blocks by its name or by BLOCK before its streams', () => {
  const blocks = (text: string) => routingOf(text.split(' ')).blocks
  assert.ok(blocks('BLPOP k 0'))
  assert.ok(blocks('XREAD BLOCK 0 STREAMS k $'))
  assert.ok(blocks('XREADGROUP GROUP streams c BLOCK 0 STREAMS k >'))
  assert.ok(!blocks('XREADGROUP GROUP g BLOCK STREAMS k >'))
  assert.ok(!blocks('XREAD STREAMS BLOCK $'))
  assert.ok(!blocks('LPOP k'))
})

test('the client and the nodes agree on the slot of any key', async () => {
  const pieces = fc.array(fc.constantFrom('{', '}', 'a', 'b', '\u00e9', 'long'.repeat(16)), {
    maxLength: 12,
  })
  await fc.assert(
    fc.property(pieces, parts => {
      const key = parts.join('')
      assert.equal(slotOfKey(key), slotOf(Buffer.from(key)))
      assert.equal(slotOfKey(Buffer.from(key)), slotOf(Buffer.from(key)))
    }),
    { seed: 6, numRuns: 1000 },
  )
})
