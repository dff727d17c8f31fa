// Functions at the broker: cluster versions, permissions and payloads.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { REDIS_8_LEVEL } from '../../../../src/base/level.ts'
import { codesOf, dumpOf } from '../../../../src/broker/functions/library-dump.ts'
import { crc64 } from '../../../../src/machine/encoding/rdb/crc64.ts'
import {
  LIBRARIES_MAX,
  type LibraryRow,
  NO_LIBRARIES,
} from '../../../../src/topology/library-table.ts'
import { ScriptRig } from '../scripts/rig.ts'

const CODE = "#!lua name=l\nredis.register_function('f', function() return 1 end)"

test('below version 8 there are no functions, also for what scripts can see', () => {
  const answers = (level: number): string[] => {
    const { ask, call } = new ScriptRig({ level }).caller()
    const check = (words: string) => ask('EVAL', `return redis.acl_check_cmd(${words})`, '1', 'b')
    const replies = [
      call('b', 'FCALL', 'f', '0'),
      check("'fcall', 'f', '0'"),
      check("'function', 'list'"),
    ]
    return replies.map(reply => JSON.stringify(reply))
  }
  const [called = '', ...checked] = answers(REDIS_8_LEVEL - 1)
  assert.match(called, /Unknown Redis command/)
  for (const reply of checked) assert.match(reply, /Invalid command passed/)
  const [refused = '', ...allowed] = answers(REDIS_8_LEVEL)
  assert.match(refused, /not allowed from script/)
  assert.deepEqual(allowed, ['1', '1'])

  const { ask } = new ScriptRig({ level: REDIS_8_LEVEL - 1 }).caller()
  for (const words of [
    ['FUNCTION', 'LOAD', CODE],
    ['FCALL', 'f', '0'],
    ['FCALL', 'f', '1', 'b'],
  ])
    assert.match(JSON.stringify(ask(...words)), /version|upgrad/)
})

test('changing libraries needs the right to write, and is refused in a transaction', () => {
  const rig = new ScriptRig()
  const reader = rig.caller('~*', '+@scripting', '-@write')
  assert.match(JSON.stringify(reader.ask('FUNCTION', 'LOAD', CODE)), /NOPERM/)
  const { ask } = rig.caller()
  ask('MULTI')
  assert.match(JSON.stringify(ask('FUNCTION', 'LOAD', CODE)), /not allowed inside a transaction/)
})

test('a payload is checked before its libraries are loaded', () => {
  const sealed = (...bytes: number[]): Buffer => {
    const body = Buffer.of(...bytes, 10, 0)
    return Buffer.concat([body, crc64(body)])
  }
  const errorOf = (payload: Buffer): string => JSON.stringify(codesOf(payload))
  const codes = [Buffer.from(CODE), Buffer.alloc(20_000, 'x')]
  assert.deepEqual(codesOf(dumpOf(codes)), codes)
  assert.deepEqual(codesOf(dumpOf([])), [])
  assert.match(errorOf(dumpOf(codes).subarray(1)), /checksum/)
  assert.match(errorOf(sealed(0, 1, 65)), /not a function/)
  assert.match(errorOf(sealed(0xf5, 9, 65)), /damaged/)
  assert.match(errorOf(dumpOf(new Array(LIBRARIES_MAX + 1).fill(Buffer.of(65)))), /at most/)
})

test('a change takes effect once, and all libraries together are bounded', () => {
  const row = (name: string, code = ''): LibraryRow => ({ name, code, functions: [] })
  const change = { id: 'a', base: 0, removed: [], added: [row('l')] }
  const table = NO_LIBRARIES.change(change)
  assert.ok(typeof table !== 'string')
  assert.match(String(table.change(change)), /changed meanwhile/)
  const large = { ...change, base: 1, added: [row('m', 'x'.repeat(8 << 20))] }
  assert.match(String(table.change(large)), /at most 8388608 bytes/)
})
