// RESTORE of Redis' format, with bytes that no Redis writes. oracle-hashes.test.ts has those that it does write.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SCRIPTING_LEVEL } from '../../../../../src/base/level.ts'
import { limits } from '../../../../../src/base/limits.ts'
import { crc64 } from '../../../../../src/machine/encoding/rdb/crc64.ts'
import { expandedBytes, valueOfPayload } from '../../../../../src/machine/encoding/rdb/values.ts'
import { Prng } from '../../../../../src/machine/prng.ts'
import { Runner } from '../../run.ts'
import { assertSound } from '../../soundness.ts'
import { sealed, ZIPLIST_PAYLOADS } from './payloads.ts'

const BAD = '!ERR Bad data format'
const UNKNOWN = '!ERR DUMP payload version or checksum are wrong'
/** The words `a`, `-1`, `300` and `70000`. */
const LISTPACK = '15 15000000 0400 816102 dfff02 c12c02 f270110104 ff'

function restore(payload: Buffer, level = SCRIPTING_LEVEL): unknown {
  return new Runner(level).run('RESTORE', 'k', 0, payload)
}

/** A compressed string of `1 + 264 * runs` times `a`. */
function compressed(runs: number): Buffer {
  const head = Buffer.from('c3800000000080000000000061', 'hex')
  head.writeUInt32BE(2 + runs * 3, 2)
  head.writeUInt32BE(1 + runs * 264, 7)
  return Buffer.concat([head, Buffer.alloc(runs * 3, 'e0ff00', 'hex')])
}

test('the checksum is CRC-64/Jones as Redis has it', () => {
  assert.equal(crc64(Buffer.from('123456789')).readBigUInt64LE(), 0xe9c6d914c4b8d9can)
})

test('a hash is dumped as Redis 5 dumps a hash table', () => {
  const runner = new Runner(SCRIPTING_LEVEL)
  runner.run('HSET', 'h', 'a', '1')
  assert.equal(runner.run('DUMP', 'h'), sealed(['04 01 0161 0131']).latin1Slice())
})

test('a set as Redis 7.2 dumps it is restored', () => {
  const runner = new Runner(SCRIPTING_LEVEL)
  assert.equal(runner.run('RESTORE', 'k', 0, sealed(['14', LISTPACK], 11)), '+OK')
  assert.deepEqual(runner.run('SMEMBERS', 'k'), ['a', '-1', '300', '70000'])
})

test('an unknown version, a wrong checksum and a cluster of older builds refuse the payload', () => {
  const payload = sealed(['00 0161'])
  assert.equal(restore(payload), '+OK')
  assert.equal(restore(payload, SCRIPTING_LEVEL - 1), UNKNOWN)
  assert.equal(restore(sealed(['00 0161'], 13)), UNKNOWN)
  assert.equal(restore(payload.fill(0x62, 2, 3)), UNKNOWN)
})

test('empty values, repeated fields, odd words, extra bytes and other types are refused', () => {
  const bodies = [
    ...['', '01 00', '02 00', '04 00', '10 07 07000000 0000 ff'],
    ...['04 02 0161 0131 0161 0132', '02 02 0161 0161', '10 0a 0a000000 0100 816102 ff'],
    ...['00 0161 00', '00 0261', '04 81 ffffffffffffffff 0161 0131', '12 01 03 0161', '0f 00'],
    ...['00 c3 02 05 2000', '00 c3 02 02 0061', '00 c4', '0b 08 0300000000000000'],
  ]
  for (const body of bodies) assert.equal(restore(sealed([body])), BAD, body)
})

test('compressed strings may together stand for as many bytes as a value may have', () => {
  const runs = Math.floor(limits.valueBytesMax / 2 / 264)
  const two = sealed(['01 02', compressed(runs), compressed(runs)])
  assert.equal(expandedBytes(two), 2 * (1 + 264 * runs))
  assert.equal(restore(two), '+OK')
  assert.equal(restore(sealed(['01 02', compressed(runs), compressed(runs + 1)])), BAD)
})

test('a payload with one forged byte is refused, or gives a sound value', () => {
  const payloads = [
    ...ZIPLIST_PAYLOADS.map(([payload]) => payload),
    sealed(['10', LISTPACK]),
    sealed(['12 02 02', LISTPACK, '01', compressed(2)]),
    sealed(['0b 0c 02000000 02000000 0100 0200']),
    sealed(['04 02 c001 c10101 c201010101', compressed(1)]),
  ]
  for (const payload of payloads) {
    assert.notEqual(valueOfPayload(payload, new Prng()), null)
    for (let at = 0; at < Math.min(70, payload.length - 10); at += 1)
      for (const byte of [0, 1, 0x3f, 0x7f, 0x80, 0x81, 0xc0, 0xc3, 0xe0, 0xf0, 0xf4, 0xfe, 0xff]) {
        const forged = Buffer.from(payload).fill(byte, at, at + 1)
        assert.ok(expandedBytes(forged) <= limits.valueBytesMax)
        const value = valueOfPayload(forged, new Prng())
        if (value !== null) assertSound(value)
      }
  }
})
