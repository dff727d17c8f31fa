// An entry and a snapshot with several databases, frozen: every later build must read them alike.
//
// Made anew, on purpose: GOLDEN_WRITE=1 bin/node --test test/golden/formats/databases.test.ts

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { Argv } from '../../../src/base/argv.ts'
import { qualifiedKey } from '../../../src/base/database.ts'
import { FORWARDING_LEVEL, SCRIPTING_LEVEL } from '../../../src/base/level.ts'
import { writeTransaction } from '../../../src/base/transaction.ts'
import type { Wait } from '../../../src/base/wait.ts'
import { Machine } from '../../../src/machine/machine.ts'
import type { Reply } from '../../../src/machine/replies/reply.ts'
import { ProposalBatch } from '../../../src/replica/batch.ts'
import { markedBytes, plain, Runner, restored, snapshotBytes } from '../../unit/machine/run.ts'

const PATH = new URL('./databases.hex', import.meta.url)
const nobody = { closed: false, answer() {}, fail() {} }

function commandIn(database: number, line: string): Argv {
  return Object.assign(Argv.from(line.split(' ')), { database })
}

/** The mark of a database alone, after the other marks, and in a transaction. */
function sample(): Buffer {
  const batch = new ProposalBatch<Reply>()
  batch.add(nobody, 0, commandIn(0, 'SET k zero'), null)
  batch.add(nobody, 0, commandIn(15, 'RPUSH l a b'), null)
  batch.addAgain(nobody, 0, commandIn(15, 'BLPOP l 0'), { id: 'p', epoch: 1, sequence: 1 })
  const transaction = new Argv()
  transaction.buffer = writeTransaction(
    [{ key: qualifiedKey(15, 'l'), index: 1, existed: true }],
    2,
    Buffer.concat(
      [commandIn(3, 'SET k three PX 500'), commandIn(0, 'GET k')].map(one => markedBytes(one)),
    ),
  )
  transaction.end = transaction.buffer.length
  batch.add(nobody, 0, transaction, null)
  batch.add(nobody, 0, commandIn(0, 'SWAPDB 0 3'), null)
  return batch.seal(1_000, 0, SCRIPTING_LEVEL).payload
}

test('the formats of databases are those that were released, and mean what they meant', () => {
  const machine = new Machine()
  const outcomes: (Reply | Wait)[] = []
  machine.apply(sample(), 1, outcomes)
  assert.deepEqual(outcomes.map(plain), ['+OK', 2, ['l', 'a'], ['+OK', 'zero'], '+OK'])
  const text = [sample(), snapshotBytes(machine)]
    .map(bytes => bytes.toString('hex').replace(/.{1,64}/g, '$&\n'))
    .join('\n')
  const { GOLDEN_WRITE } = process.env
  if (GOLDEN_WRITE === '1') writeFileSync(PATH, text)
  const frozen = readFileSync(PATH, 'utf8')
  assert.equal(text, frozen)
  const runner = new Runner()
  runner.machine = restored(Buffer.from(frozen.split('\n\n')[1]?.replaceAll('\n', '') ?? '', 'hex'))
  const read = (database: number, line: string) =>
    Object.assign(runner, { database }).run(...line.split(' '))
  assert.deepEqual(
    [read(0, 'GET k'), read(0, 'PTTL k'), read(3, 'GET k'), read(15, 'LRANGE l 0 -1')],
    ['three', 500, 'zero', ['b']],
  )
})

test('a database that was only read or emptied is no part of a snapshot', () => {
  const runner = new Runner(SCRIPTING_LEVEL)
  runner.run('FLUSHALL')
  const before = snapshotBytes(runner.machine)
  const other = new Runner(SCRIPTING_LEVEL)
  other.database = 7
  other.run('GET', 'k')
  other.database = 0
  other.run('FLUSHALL')
  assert.deepEqual(snapshotBytes(other.machine), before)
})

test('in an entry below level 5, COPY knows one database', () => {
  const runner = new Runner(FORWARDING_LEVEL)
  runner.run('SET', 'k', 'v')
  assert.equal(runner.run('COPY', 'k', 'c', 'DB', 1), '!ERR DB index is out of range')
})
