// The commands of scripts: how they are found, and what they add to the digest.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { crc32c } from '../../../../src/base/crc32c.ts'
import { SCRIPTING_LEVEL, UNDO_LEVEL } from '../../../../src/base/level.ts'
import { limits } from '../../../../src/base/limits.ts'
import { isError } from '../../../../src/machine/command.ts'
import { findCallable } from '../../../../src/machine/scripts/callable.ts'
import { WriteChecksum } from '../../../../src/machine/scripts/write-checksum.ts'
import { CALL, runOf, withScripts } from '../../../support/scripts.ts'
import { entryAt } from '../run.ts'

function found(line: string): string {
  const callee = findCallable(Argv.from(line.split(' ')))
  return isError(callee) ? callee.text : callee.name
}

test('a command that was called before is still judged by its words', () => {
  assert.deepEqual(['GET k', 'get k', 'gEt k'].map(found), ['get', 'get', 'get'])
  assert.match(found('GET k more'), /Wrong number/)
  // The second name has the hash of the first.
  assert.equal(found('HLEN k'), 'hlen')
  assert.match(found('hlg0 k'), /Unknown/)
  const subcommands = ['OBJECT ENCODING k', 'OBJECT REFCOUNT k'].map(found)
  assert.deepEqual(subcommands, ['object|encoding', 'object|refcount'])
})

test('the checksum of writes is that of their bytes in a row, whatever their sizes are', () => {
  const checksum = new WriteChecksum()
  for (const sizes of [[], [1], [3000, 3000, 10], [10, 5000, 10], Array(200).fill(50)]) {
    const writes = sizes.map((size, i) => Argv.of('SET', `k${i}`, 'v'.repeat(size)))
    checksum.add(Argv.of('DEL', 'of a run that has thrown'))
    checksum.begin()
    for (const write of writes) checksum.add(write)
    assert.equal(checksum.value, crc32c(Buffer.concat(writes.map(({ buffer }) => buffer))))
  }
})

test('the work and the writes of runs give the digest that earlier builds give', () => {
  const sizes = [0, 1, 3, 4, 9, 10, 99, 100, 256, 257, 5000, 40_000]
  const lines = [
    ...sizes.map(size => `HSET job f${size} ${'v'.repeat(size)}`),
    ...['HSET small a 1', 'HINCRBY small a 2', 'HMGET small a b', 'HINCRBYFLOAT small a 1e400'],
    ...['RPUSH list a b c', 'LREM list 1 b', 'COPY list other', 'SETRANGE text 100 v', 'SCAN 0'],
    ...['XADD events * a b', 'XTRIM events MAXLEN 0 ACKED', 'ZADD z 1 a', 'ZUNIONSTORE u 1 z'],
    ...['SORT list ALPHA BY w_* STORE sorted', 'DEL list none', 'GET job', 'GET', 'NONE'],
    `GET ${'k'.repeat(limits.keyBytesMax + 1)}`,
  ]
  const runs = [
    ...lines.map(line => runOf(CALL, ['0', ...line.split(' ')], 0, '', null)),
    runOf(
      "redis.call('MSET', 1, -2.5, 1e15, 'v') return redis.pcall('SET', 'k', {})",
      ['0'],
      0,
      '',
      null,
    ),
  ]
  const commands = runs.map(run => Array.from({ length: run.count }, (_, i) => run.bytes(i)))
  const machine = withScripts()
  machine.apply(entryAt(SCRIPTING_LEVEL, 1_700_000_000_000, commands), 1, null)
  // Builds run together during an upgrade, so this number changes only with a level.
  assert.equal(machine.digest(), 1_396_275_239)
  machine.apply(entryAt(UNDO_LEVEL, 1_700_000_000_000, commands), 2, null)
  assert.equal(machine.digest(), 447_380_704)
})
