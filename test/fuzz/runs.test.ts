// Runs of like commands. The machine compares a command with the one before, and keeps the options of the last XADD. It
// must act as if it read each command anew.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { Argv } from '../../src/base/argv.ts'
import type { Wait } from '../../src/base/wait.ts'
import { Machine } from '../../src/machine/machine.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { xadd } from '../../src/machine/stream/commands/xadd.ts'
import { entry, plain, snapshotBytes, type Word } from '../unit/machine/run.ts'

const SEED = 12

const key = fc.constantFrom('a', 'b', 'longer', '')
const value = fc.oneof(
  fc.constantFrom('', '*', 'f', 'MAXLEN', '1'),
  fc.string({ unit: 'binary', maxLength: 30 }).map(text => Buffer.from(text, 'latin1')),
)
const options = fc.constantFrom<Word[]>(
  [],
  ['MAXLEN', '3'],
  ['MAXLEN', '~', '3'],
  ['MAXLEN', '=', '2'],
  ['maxlen', '3'],
  ['MAXLEN', '~', '3', 'LIMIT', '1'],
  ['MAXLEN', '3', 'LIMIT', '1'],
  ['MINID', '~', '1001'],
  ['NOMKSTREAM'],
  ['NOMKSTREAM', 'DELREF', 'MAXLEN', '1'],
  ['IDMP', 'p', '1'],
  ['IDMPAUTO', 'p'],
  ['MAXLEN', '-1'],
  ['MAXLEN', '0'.repeat(150)],
  ['*'],
)
const id = fc.constantFrom('*', '*', '*', '*', '1001-*', '1001-5', '0-0', 'x')
const add = fc
  .tuple(key, options, id, fc.array(value, { maxLength: 6 }))
  .map(([name, more, at, fields]): Word[] => ['XADD', name, ...more, at, ...fields])
const other = fc.oneof(
  key.map((name): Word[] => ['DEL', name]),
  fc.tuple(key, value).map(([name, word]): Word[] => ['SET', name, word]),
  fc.tuple(key, value).map(([name, word]): Word[] => ['LPUSH', name, word]),
  key.map((name): Word[] => ['PEXPIRE', name, '1']),
  key.map((name): Word[] => ['XGROUP', 'CREATE', name, 'g', '0']),
  key.map((name): Word[] => ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', name, '>']),
  key.map((name): Word[] => ['XACK', name, 'g', '1000-0', '1001-0']),
  fc.tuple(key, value).map(([name, word]): Word[] => ['RPUSH', name, word, word]),
  fc.tuple(key, value).map(([name, word]): Word[] => ['SET', name, word, 'PX', '1']),
  fc.constant<Word[]>(['LPUSH', 'a']),
  fc.tuple(key, value).map(([name, word]): Word[] => ['LINSERT', name, 'BEFORE', 'f', word]),
  fc.tuple(key, value).map(([name, word]): Word[] => ['SADD', name, word]),
  key.map((name): Word[] => ['INCR', name]),
  fc
    .tuple(fc.constantFrom('CREATECONSUMER', 'DELCONSUMER'), key)
    .map(([what, name]): Word[] => ['XGROUP', what, name, 'g', 'c']),
)
/** A command, and others after it with one word replaced, or none if there is no such word. */
const run = fc
  .tuple(
    fc.oneof({ weight: 3, arbitrary: add }, other),
    fc.array(fc.tuple(fc.nat({ max: 8 }), value), { maxLength: 4 }),
  )
  .map(([words, changes]) => [
    words,
    ...changes.map(([back, word]) =>
      words.map((old, i) => (i === words.length - 1 - back ? word : old)),
    ),
  ])

/** @param between is called after each command, and then no command is compared with the one before; null: all are */
function apply(
  machine: Machine,
  payload: Buffer,
  index: number,
  between: (() => void) | null,
): unknown[] {
  const outcomes: (Reply | Wait)[] = []
  machine.begin(payload, index, outcomes)
  while (!machine.resume(between === null ? Number.POSITIVE_INFINITY : 1)) between?.()
  return outcomes.map(plain)
}

test('a run of like commands does what its commands do one by one', async () => {
  const forgetful = Argv.of('XADD', 'k', 'NOMKSTREAM', 'MINID', '5', '7-7', 'f', 'v')
  await fc.assert(
    fc.property(fc.array(fc.array(run, { maxLength: 8 }), { maxLength: 5 }), entries => {
      const quick = new Machine()
      const plainly = new Machine()
      for (const [i, runs] of entries.entries()) {
        const payload = entry(1000 + i, ...runs.flat())
        const expected = apply(plainly, payload, i + 1, () => xadd.parse?.(forgetful))
        assert.deepEqual(apply(quick, payload, i + 1, null), expected)
        assert.equal(quick.digest(), plainly.digest())
      }
      assert.deepEqual(snapshotBytes(quick), snapshotBytes(plainly))
    }),
    { seed: SEED, numRuns: 500 },
  )
})
