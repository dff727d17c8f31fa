// Streams in Redis' format: one of Redis 6.2, forged ones, values from a file, and the cluster version.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { REDIS_8_LEVEL } from '../../../../../src/base/level.ts'
import { limits } from '../../../../../src/base/limits.ts'
import { RdbReader } from '../../../../../src/machine/encoding/rdb/reader.ts'
import { type RdbType, rdbType, readValue } from '../../../../../src/machine/encoding/rdb/types.ts'
import { RdbWriter } from '../../../../../src/machine/encoding/rdb/writer.ts'
import { Runner } from '../../run.ts'
import { sealed } from './payloads.ts'

const id = (ms: number, seq: number): string =>
  [ms, seq].map(n => `${n}`.padStart(16, '0')).join('')
const TIME = '9dc2acbfa2010000'

/** What Redis 6.2.6 has dumped: 1-1 is deleted and pending, 2-0 is pending, and 3-0 has another field. */
const OF_REDIS_6 = {
  head: `0f 01 10 ${id(1, 1)} 38 38000000 1600`,
  live: '0201',
  master: '0101 0101 816102 0001',
  first: '0301 0001 0001 0101 0401',
  second: '0201 0101 dfff02 817802 0401',
  third: '0001 0201 dfff02 0101 816202 0701 0601 ff',
  length: '02',
  lastId: '03 00',
  group: '02 0167 0200',
  pending: `02 ${id(1, 1)} ${TIME} 01 ${id(2, 0)} ${TIME} 01`,
  consumers: `01 0163 ${TIME} 02 ${id(1, 1)} ${id(2, 0)}`,
  otherGroup: '0168 0300 00 00',
}

function payload(changes: Partial<typeof OF_REDIS_6> = {}): Buffer {
  return sealed(Object.values({ ...OF_REDIS_6, ...changes }))
}

test('a stream of Redis 6.2 is restored, from cluster version 8 on', () => {
  assert.equal(payload().subarray(-8).toString('hex'), '7cece651f1d405d4')
  assert.equal(
    new Runner(REDIS_8_LEVEL - 1).run('RESTORE', 's', 0, payload()),
    '!ERR Bad data format',
  )
  const r = new Runner(REDIS_8_LEVEL)
  r.now = 1_798_512_100_000
  assert.equal(r.run('RESTORE', 's', 0, payload()), '+OK')
  assert.deepEqual(r.run('XRANGE', 's', '-', '+'), [
    ['2-0', ['a', 'x']],
    ['3-0', ['b', '7']],
  ])
  assert.deepEqual(r.run('XPENDING', 's', 'g', '-', '+', 9), [
    ['1-1', 'c', 3, 1],
    ['2-0', 'c', 3, 1],
  ])
  const groups = r.run('XINFO', 'GROUPS', 's') as unknown[][]
  assert.deepEqual(
    groups.map(group => group[group.indexOf('lag') + 1]),
    [1, 0],
  )
})

test('a forged stream is refused', () => {
  const consumer = `0163 ${TIME}`
  const forgeries: Record<string, Partial<typeof OF_REDIS_6>> = {
    'falling IDs': { third: OF_REDIS_6.third.replace('0201', '0001') },
    'a repeated ID': { third: OF_REDIS_6.third.replace('0201', '0101') },
    'a wrong count in a node': { live: '0301' },
    'a wrong length': { length: '03' },
    'an entry after the last ID': { lastId: '02 05' },
    'a pending entry without a consumer': { consumers: `01 ${consumer} 01 ${id(1, 1)}` },
    'an entry that is owned twice': { consumers: `01 ${consumer} 02 ${id(1, 1)} ${id(1, 1)}` },
    'an owned entry that is not pending': {
      consumers: `01 ${consumer} 02 ${id(1, 1)} ${id(3, 0)}`,
    },
    'a repeated consumer': {
      consumers: `02 ${consumer} 01 ${id(1, 1)} ${consumer} 01 ${id(2, 0)}`,
    },
    'a repeated pending entry': {
      pending: `02 ${id(1, 1)} ${TIME} 01 ${id(1, 1)} ${TIME} 01`,
      consumers: `01 ${consumer} 01 ${id(1, 1)}`,
    },
    'a negative time': { pending: OF_REDIS_6.pending.replace(TIME, 'ff'.repeat(8)) },
    'more pending entries than bytes': { pending: `81 ${'ff'.repeat(8)}` },
    'a repeated group': { otherGroup: '0167 0300 00 00' },
    'bytes after the end': { otherGroup: `${OF_REDIS_6.otherGroup} 00` },
  }
  for (const [name, changes] of Object.entries(forgeries)) {
    const r = new Runner(REDIS_8_LEVEL)
    assert.equal(r.run('RESTORE', 's', 0, payload(changes)), '!ERR Bad data format', name)
  }
})

test('a payload cannot fill the memory with groups', () => {
  const writer = new RdbWriter()
  writer.count(200_001)
  for (let i = 0; i <= 200_000; i += 1) {
    writer.word(Buffer.of(i >> 16, i >> 8, i))
    writer.u32(0)
  }
  const bytes = sealed(['0f 00 00 0000', writer.take()])
  assert.equal(new Runner(REDIS_8_LEVEL).run('RESTORE', 's', 0, bytes), '!ERR Bad data format')
})

test('DUMP has the old bytes below cluster version 8, and for a stream with settings', () => {
  for (const level of [REDIS_8_LEVEL - 1, REDIS_8_LEVEL]) {
    const r = new Runner(level)
    r.run('RPUSH', 'l', 'a')
    r.run('XADD', 's', '*', 'a', 1)
    r.run('XCFGSET', 's', 'MAXLEN', 5)
    const head = level < REDIS_8_LEVEL ? 'SLD' : '\x01\x01\x01'
    assert.equal(String(r.run('DUMP', 'l')).slice(0, 3), head)
    assert.equal(String(r.run('DUMP', 's')).slice(0, 3), 'SLD')
  }
})

test('a value that fits the limit only in our format is still dumped', () => {
  const r = new Runner(REDIS_8_LEVEL)
  r.run('SET', 'k', Buffer.alloc(limits.valueBytesMax - 10))
  const reply = r.reply('DUMP', 'k')
  assert.ok('bytes' in reply)
  assert.equal(r.run('RESTORE', 'copy', 0, reply.bytes), '+OK')
})

test('a source is read in windows, and a string above the limit is skipped', () => {
  const writer = new RdbWriter()
  writer.count(50_002)
  for (let i = 0; i < 50_000; i += 1) writer.name(`element ${i}`)
  writer.word(Buffer.alloc(limits.valueBytesMax + 1))
  writer.name('last')
  writer.u8(0xff)
  const bytes = writer.take()
  let largest = 0
  const source = {
    left: bytes.length,
    read(target: Buffer, from: number): void {
      largest = Math.max(largest, target.length)
      source.left -= bytes.copy(target, from, bytes.length - source.left)
    },
  }
  const reader = new RdbReader(Buffer.alloc(0), source)
  let count = 0
  const word = (word: Buffer, from: number, to: number): boolean =>
    word.latin1Slice(from, to) === `element ${count++}`
  const pauses = [...readValue(reader, rdbType(9, 1) as RdbType, { word, part: () => false })]
  assert.deepEqual([reader.flaw, count, reader.oversized], [null, 50_000, limits.valueBytesMax + 1])
  assert.ok(pauses.length >= 10 && largest <= 256 * 1024)
  assert.deepEqual([reader.u8(), reader.left], [0xff, 0])
})
