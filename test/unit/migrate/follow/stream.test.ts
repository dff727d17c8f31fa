// From the bytes of a replication stream to what the target must do.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { slotOfKey } from '../../../../src/base/slot.ts'
import {
  FORMER_REPLICATION_ID_FIELD,
  REPLICATION_ID_FIELD,
  REPLICATION_OFFSET_FIELD,
} from '../../../../src/broker/redis-words.ts'
import { resumeAt } from '../../../../src/migrate/follow/psync.ts'
import { StreamReader } from '../../../../src/migrate/follow/stream-reader.ts'
import { Translator, type TranslatorOptions } from '../../../../src/migrate/follow/translator.ts'
import { Selection } from '../../../../src/migrate/selection.ts'

function textOf(argv: Argv): string {
  return Array.from({ length: argv.count }, (_, i) => argv.latin1(i)).join(' ')
}

/** @returns for each unit with an effect: why it needs a copy, or its writes with their databases */
function translated(lines: string, more: Partial<TranslatorOptions> = {}): string[] {
  const options = { selection: new Selection(), hasSlots: false, owns: null, arrivalOf: () => 1000 }
  const translator = new Translator({ ...options, ...more }, 0)
  return lines.split(', ').flatMap((line, i) => {
    const unit = translator.take(Argv.from(line.split(' ')), i + 1)
    const writes = unit?.writes.map(({ database, argv }) => `${database}: ${textOf(argv)}`) ?? []
    return (
      unit?.needsCopy ??
      ([...(unit?.clears.map(each => `CLEAR ${each ?? 'all'}`) ?? []), ...writes].join(' | ') || [])
    )
  })
}

test('commands and their offsets are found wherever the bytes are cut', () => {
  const commands = [
    ['PING'],
    ['SET', 'k', 'v'.repeat(12_000)],
    ['SET', '', '\r\n'],
    Array<string>(10_001).fill('x'),
  ].map(Argv.from)
  const bytes = Buffer.concat(commands.map(({ buffer }) => buffer))
  let end = 7
  const expected = commands.map(argv => {
    end += argv.end
    return [textOf(argv), end]
  })
  for (const size of [17, 1000, bytes.length]) {
    const reader = new StreamReader(7)
    const found: unknown[] = []
    for (let at = 0; at < bytes.length; at += size === 17 && at < 40 ? 1 : size) {
      reader.push(bytes.subarray(at, at + (size === 17 && at < 40 ? 1 : size)))
      for (let argv = reader.next(); argv !== null; argv = reader.next())
        found.push([textOf(argv), reader.offset])
    }
    assert.deepEqual(found, expected)
  }
  for (const text of ['+OK\r\n', '*0\r\n', '*1\r\n$9999999999\r\n', '*1\r\n$-1\r\n\r\n']) {
    const reader = new StreamReader(7)
    reader.push(Buffer.from(text))
    assert.throws(() => reader.next(), /no command at offset 7/)
  }
})

test('a transaction is one unit, and times, conditions and several keys get other words', () => {
  assert.deepEqual(translated('MULTI, INCR a, SELECT 2, PUBLISH c m, DEL a b, EXEC, PING'), [
    '0: INCR a | 2: DEL a | 2: DEL b',
  ])
  assert.deepEqual(
    translated(
      'SET a 1 NX ex 2, PSETEX a 5 1, EXPIRE a 1, SET a 2 IFDEQ ff KEEPTTL, MSETEX 1 a 1 XX PXAT 7, RESTORE a 5 p REPLACE, XADD s MAXLEN = 3 LIMIT 9 1-1 LIMIT 2',
    ),
    [
      '0: SET a 1 PXAT 3000',
      '0: SET a 1 PXAT 1005',
      '0: PEXPIREAT a 2000',
      '0: SET a 2 KEEPTTL',
      '0: SET a 1 PXAT 7',
      '0: RESTORE a 1005 p REPLACE ABSTTL',
      '0: XADD s MAXLEN = 3 1-1 LIMIT 2',
    ],
  )
})

test('in a cluster a flush clears the slots of its primary, and keys of other slots mean a move', () => {
  const cluster = { hasSlots: true, owns: (slot: number) => slot === slotOfKey('a') }
  const moves = 'slots move in the source'
  assert.deepEqual(
    translated('MULTI, INCR a, FLUSHALL, DECR a, EXEC, INCR b, RESTORE-ASKING a 0 p', cluster),
    ['CLEAR all | 0: DECR a', moves, moves],
  )
})

test('FLUSHDB in a cluster clears one database, and keeps the earlier writes to others', () => {
  const cluster = { owns: () => true }
  assert.deepEqual(translated('MULTI, INCR a, SELECT 1, INCR b, FLUSHDB, INCR c, EXEC', cluster), [
    'CLEAR 1 | 0: INCR a | 1: INCR c',
  ])
  assert.deepEqual(translated('SELECT 1, FLUSHDB', { ...cluster, hasSlots: true }), [])
  assert.match(`${translated('MULTI, MOVE a 1, FLUSHDB, EXEC', cluster)}`, /moved keys between/)
})

test('--only-db leaves out the writes to other databases, unless they bring keys in', () => {
  const selection = new Selection({ onlyDb: ['10'], db: ['10:0'] })
  const only = lines => translated(lines, { selection, hasSlots: true })
  assert.deepEqual(only('SET a 1, JSON.SET j $ 1, FLUSHDB, SWAPDB 0 1, MOVE a 1, COPY a b'), [])
  assert.deepEqual(only('FLUSHALL, SELECT 10, INCR a, COPY a a DB 0, MOVE a 0, FLUSHDB'), [
    '0: FLUSHALL',
    '0: INCR a',
    '0: DEL a',
    '0: FLUSHDB',
  ])
  for (const line of ['MOVE a 10', 'COPY a b DB 10', 'SWAPDB 0 10'])
    assert.match(`${only(line)}`, /^the source has/)
})

test('AGGREGATE COUNT does not reach a target whose load it would break', () => {
  const line = 'ZUNIONSTORE u 2 a b AGGREGATE COUNT'
  assert.deepEqual(translated(line), [`0: ${line}`])
  assert.throws(() => translated(line, { level: 9 }), /for the key u.*cluster version 10/)
})

test('databases that --db merges are copied again after a flush', () => {
  const selection = new Selection({ db: ['3:0'], skipKeys: ['tmp:*'] })
  assert.deepEqual(
    translated('SELECT 3, MOVE a 0, MOVE a 1, JSON.SET tmp:j $ 1, FLUSHDB', { selection }),
    ['0: MOVE a 1', 'the source has flushed a database that --db merges with another'],
  )
  for (const [lines, why] of [
    ['RENAME tmp:a b', /RENAME for the key b at offset 1.*leaves out/],
    ['PING, RENAME a b', /at offset 2.*different slots/],
    ['SELECT 2, INCR a', /has no database 2/],
    ['JSON.SET j $ 1', /JSON.SET for the key j.*lacks/],
    ['ZADD z x y', /not a valid float/],
  ] as const)
    assert.throws(() => translated(lines, { selection, hasSlots: true }), why)
})

test('after a failover, no shard may be ahead of where the new primary has taken over', () => {
  const info = new Map([
    [REPLICATION_ID_FIELD, 'new'],
    [REPLICATION_OFFSET_FIELD, '500'],
    [FORMER_REPLICATION_ID_FIELD, 'old'],
    ['second_repl_offset', '101'],
  ])
  const at = (replid: string, offset: number) => ({ replid, offset, database: 0 })
  assert.deepEqual(resumeAt([at('new', 300), at('old', 100), at('old', 40)], info), at('old', 40))
  assert.equal(resumeAt([at('old', 40), at('old', 101)], info), null)
  assert.equal(resumeAt([at('older', 40)], info), null)
})
