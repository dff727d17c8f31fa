// Hash fields that expire: what readers see before the leader has removed them, how it does so, and what keeps them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { REDIS_8_LEVEL, UNDO_LEVEL } from '../../../../src/base/level.ts'
import { crc64 } from '../../../../src/machine/encoding/rdb/crc64.ts'
import { expandedBytes } from '../../../../src/machine/encoding/rdb/values.ts'
import type { Hash } from '../../../../src/machine/hash/hash.ts'
import { Prng } from '../../../sim/prng.ts'
import { Runner, restored, snapshotBytes, type Word } from '../run.ts'

/** Dumps of Redis 8.8. In the first, `a` and `c` expire at 4e12 and 5 ms later, and `b` is compressed. */
const TABLE_DUMP = Buffer.from(
  '\x18\x00@\x94R\xa3\x03\x00\x00\x03\x06\x01c\xc0\x03\x00\x01b\xc3\t@D\x01xx\xe07\x00\x01xx\x01\x01a\xc0\x01' +
    '\x0e\x00\x04c\xf4T\b\xc6R\xcd',
  'latin1',
)
/** `a` expires at PACKED_A, and `b` at 4e12. */
const PACK_DUMP = Buffer.from(
  '\x19-\xdf$\xbf\xa2\x01\x00\x00,,\x00\x00\x00\t\x00\x81a\x02\x01\x01\xf4\x98\xe1$\xbf\xa2\x01\x00\x00\t\x81b\x02' +
    '\x02\x01\xf4\x00@\x94R\xa3\x03\x00\x00\t\x81c\x02\x03\x01\x00\x01\xff\x0e\x00\x1dv\xba\x99 \xcc\xc7*',
  'latin1',
)
const PACKED_A = 0x01a2bf24e198

function names(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${prefix}${i}`)
}

function setFor(runner: Runner, key: string, ms: number, fields: readonly string[]): void {
  const pairs = fields.flatMap(field => [field, field])
  assert.equal(runner.run('HSETEX', key, 'PX', ms, 'FIELDS', fields.length, ...pairs), 1)
}

/** `h` with `living` fields, and `expired` ones that nobody has removed. */
function withExpired(living: number, expired: number): Runner {
  const runner = new Runner(REDIS_8_LEVEL)
  if (living > 0) setFor(runner, 'h', 1e6, names('l', living))
  setFor(runner, 'h', 10, names('e', expired))
  runner.now += 10
  return runner
}

/** Applies what a leader would propose. @returns false: nothing */
function lead(runner: Runner): boolean {
  const task = runner.machine.leaderTask(runner.now)
  if (task === null) return false
  runner.database = task.database
  runner.run(...Array.from({ length: task.count }, (_, i) => task.bytes(i)))
  return true
}

function stored(runner: Runner): number {
  return (runner.machine.keyspace.inspect('h') as Hash | null)?.size ?? 0
}

function listen(runner: Runner): string[] {
  const events: string[] = []
  runner.machine.keyspace.shared.listener = {
    classes: -1,
    onEvent: (event, key) => events.push(`${event} ${key}`),
  }
  return events
}

function dumpOf(runner: Runner, key: string): Buffer {
  return Buffer.from(runner.run('DUMP', key) as string, 'latin1')
}

test('reads show no expired field and change nothing', () => {
  for (const [living, expired] of [
    [3, 2],
    [3, 9],
    [700, 300],
    [5, 2000],
  ] as const) {
    const runner = withExpired(living, expired)
    const before = runner.machine.checksum()
    const all = names('l', living).sort()
    const sorted = (...words: Word[]) => (runner.run(...words) as string[]).sort()
    assert.equal(runner.run('HLEN', 'h'), living)
    assert.deepEqual(sorted('HKEYS', 'h'), all)
    assert.deepEqual(sorted('HVALS', 'h'), all)
    assert.deepEqual(sorted('HRANDFIELD', 'h', living), all)
    assert.deepEqual([...new Set(sorted('HRANDFIELD', 'h', -20 * living))], all)
    const chosen = sorted('HRANDFIELD', 'h', living - 1)
    assert.equal(new Set(chosen.filter(field => field.startsWith('l'))).size, living - 1)
    assert.match(runner.run('HRANDFIELD', 'h') as string, /^l/)
    const [, scanned] = runner.run('HSCAN', 'h', 0, 'COUNT', 1e4, 'NOVALUES') as [string, string[]]
    assert.deepEqual(scanned.sort(), all)
    assert.deepEqual(runner.run('HMGET', 'h', ...names('e', 300), 'l0'), [
      ...Array(300).fill(null),
      'l0',
    ])
    assert.deepEqual(runner.run('HPTTL', 'h', 'FIELDS', 2, 'e0', 'l0'), [-2, 1e6 - 10])
    assert.equal(runner.machine.checksum(), before)
    runner.run('RESTORE', 'copy', 0, dumpOf(runner, 'h'))
    assert.equal((runner.machine.keyspace.inspect('copy') as Hash).size, living)
  }
})

test('a hash is gone when its last field has expired', () => {
  const runner = withExpired(0, 5000)
  const events = listen(runner)
  assert.equal(runner.machine.watch('h', runner.now).existed, false)
  assert.equal(runner.machine.hasExpired(runner.now), true)
  assert.deepEqual([runner.run('KEYS', '*'), runner.run('RANDOMKEY')], [[], null])
  assert.ok(lead(runner))
  assert.deepEqual(events, ['hexpired h', 'del h'])
  assert.deepEqual([runner.run('DBSIZE'), lead(runner)], [0, false])
})

test('the leader removes expired fields in bounded steps, and the hash is plain again', () => {
  const runner = withExpired(0, 10_000)
  runner.now -= 10
  runner.run('HSET', 'h', 'stays', 1)
  assert.equal(lead(runner), false)
  runner.now += 10
  const watch = runner.machine.watch('h', runner.now)
  const events = listen(runner)
  const sizes: number[] = []
  while (lead(runner)) sizes.push(stored(runner))
  assert.deepEqual(sizes, [5905, 1809, 1])
  assert.deepEqual(events, Array(3).fill('hexpired h'))
  assert.ok(runner.machine.isChanged([watch], runner.now))
})

test('the leader finds fields wherever their hash has gone, and not where it was replaced', () => {
  const moves: readonly (readonly [Word[], number])[] = [
    [['RENAME', 'h', 'i'], 1],
    [['COPY', 'h', 'i', 'DB', 2], 2],
    [['MOVE', 'h', 1], 1],
    [['SWAPDB', 0, 3], 1],
    [['SET', 'h', 'v'], 0],
    [['HPERSIST', 'h', 'FIELDS', 1, 'e0'], 0],
    [['HSET', 'h', 'e0', 1], 0],
    [['FLUSHALL'], 0],
  ]
  for (const [words, hashes] of moves)
    for (const isRestarted of [false, true]) {
      const runner = withExpired(1, 1)
      runner.now -= 10
      runner.run(...words)
      if (isRestarted) runner.machine = restored(snapshotBytes(runner.machine), 7)
      runner.now += 10
      const events = listen(runner)
      let entries = 0
      while (lead(runner)) entries += 1
      assert.deepEqual([entries, events.length], [hashes, hashes], words.join(' '))
    }
})

test('expiries count as memory, and a hash that has lost them is as before', () => {
  const runner = new Runner(REDIS_8_LEVEL)
  runner.run('HSET', 'h', 'a', 1, 'b', 2)
  const facts = () => [
    runner.run('MEMORY', 'USAGE', 'h'),
    runner.run('OBJECT', 'ENCODING', 'h'),
    runner.machine.slotChecksum([{ first: 0, last: 16_383 }]),
  ]
  const before = facts()
  runner.run('HEXPIRE', 'h', 9, 'FIELDS', 1, 'a')
  for (const [i, fact] of facts().entries()) assert.notEqual(fact, before[i])
  runner.run('HPERSIST', 'h', 'FIELDS', 1, 'a')
  assert.deepEqual(facts(), before)
})

test('no reply depends on when the leader removes fields', () => {
  const random = new Prng('fields')
  const [lazy, eager] = [new Runner(REDIS_8_LEVEL), new Runner(REDIS_8_LEVEL)]
  const field = () => `${random.below(5)}`
  const commands: readonly (() => Word[])[] = [
    () => ['HSETEX', 'h', 'PX', random.below(6), 'FIELDS', 2, field(), 1, field(), 2],
    () => ['HSETEX', 'h', random.pick(['FNX', 'FXX', 'KEEPTTL']), 'FIELDS', 1, field(), 3],
    () => ['HPEXPIRE', 'h', random.below(6), random.pick(['NX', 'GT']), 'FIELDS', 1, field()],
    () => [random.pick(['HPERSIST', 'HGETDEL', 'HPTTL']), 'h', 'FIELDS', 2, field(), field()],
    () => ['HGETEX', 'h', 'PX', random.below(4), 'FIELDS', 2, field(), field()],
    () => [random.pick(['HSET', 'HSETNX', 'HINCRBY', 'HINCRBYFLOAT', 'HDEL']), 'h', field(), 4],
    () => [random.pick(['HGET', 'HEXISTS', 'HSTRLEN']), 'h', field()],
    () => [random.pick(['HLEN', 'HGETALL', 'EXISTS', 'TYPE', 'DUMP', 'KEYS']), 'h'],
  ]
  for (let step = 0; step < 5000; step += 1) {
    lazy.now += random.below(2)
    eager.now = lazy.now
    while (lead(eager));
    const words = random.pick(commands)()
    assert.deepEqual(lazy.run(...words), eager.run(...words), `${step}: ${words.join(' ')}`)
  }
})

test('RESTORE takes the dumps of Redis 8.8, and ours with expiries far apart', () => {
  const runner = new Runner(REDIS_8_LEVEL)
  const expiries = (key: string) => runner.run('HPEXPIRETIME', key, 'FIELDS', 3, 'a', 'b', 'c')
  runner.run('RESTORE', 't', 0, TABLE_DUMP)
  assert.deepEqual(expiries('t'), [4e12, -1, 4e12 + 5])
  runner.run('RESTORE', 'p', 0, PACK_DUMP)
  runner.run('RESTORE', 'q', 0, dumpOf(runner, 'p'))
  assert.deepEqual(expiries('q'), [PACKED_A, 4e12, -1])
  runner.run('HDEL', 'q', 'c')
  const dump = dumpOf(runner, 'q')
  runner.now = 4e12
  assert.equal(runner.run('RESTORE', 't', 0, dump, 'REPLACE'), '+OK')
  assert.equal(runner.machine.keyspace.inspect('t'), null)
})

/** The payload with this version, and with one byte changed. */
function forged(payload: Buffer, version: number, at = 0, byte = payload[0] as number): Buffer {
  const bytes = Buffer.from(payload.subarray(0, -8))
  bytes.writeUInt16LE(version, bytes.length - 2)
  bytes[at] = byte
  return Buffer.concat([bytes, crc64(bytes)])
}

test('a forged dump is refused, or gives a hash that a snapshot can hold', () => {
  for (const payload of [TABLE_DUMP, PACK_DUMP])
    for (let at = 1; at < payload.length - 10; at += 1)
      for (const byte of [0, 1, 0x61, 0x81, 0xff]) {
        const runner = new Runner(REDIS_8_LEVEL)
        const reply = runner.run('RESTORE', 'h', 0, forged(payload, 12, at, byte))
        if (reply === '+OK') assert.ok(runner.machine.reload())
        else assert.equal(reply, '!ERR Bad data format')
      }
})

test('entries below cluster version 8 do not know these dumps', () => {
  const runner = new Runner(UNDO_LEVEL)
  assert.match(runner.run('RESTORE', 'h', 0, TABLE_DUMP) as string, /version or checksum are wrong/)
  for (const payload of [TABLE_DUMP, PACK_DUMP])
    assert.equal(runner.run('RESTORE', 'h', 0, forged(payload, 12)), '!ERR Bad data format')
  assert.equal(expandedBytes(TABLE_DUMP, UNDO_LEVEL), 0)
  assert.equal(expandedBytes(TABLE_DUMP, REDIS_8_LEVEL), 68)
})
