// Copies of values from random commands are equal. Later changes of one affect neither the other nor an earlier
// snapshot.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { LEVELS } from '../../src/base/level.ts'
import type { Value } from '../../src/machine/keys/value.ts'
import { IS_FULL } from '../support/full.ts'
import { plain, Runner, recordsOf, snapshotBytes } from '../unit/machine/run.ts'
import { type ArgvBuilder, filled, writes } from './arguments.ts'

const { SLOTCAST_COPIES = IS_FULL ? '50' : '10' } = process.env

/** Runs the same on all runners, which must return equal replies. */
function play(args: ArgvBuilder, [first, ...others]: readonly [Runner, ...Runner[]]): void {
  const all = filled(first.machine, args, first.now)
  const answer = plain(first.reply(...all))
  for (const other of others)
    assert.deepEqual(plain(other.reply(...all)), answer, all.join(' ').slice(0, 200))
  for (const each of [first, ...others]) each.now += 1
}

/** Replaces the values of `from` by copies. */
function become(to: Runner, from: Runner): void {
  const values = new Map(recordsOf(from.machine.keyspace).map(one => [one.number, one.value]))
  for (const record of recordsOf(to.machine.keyspace)) {
    const value = values.get(record.number) as Value
    record.value = value.copy()
    // The copy of a table of ids would begin a new generation, which is its only difference.
    for (const [i, { isClosed }] of value.jobIndex?.generations.entries() ?? [])
      record.value.jobIndex.generations[i].isClosed = isClosed
  }
}

const history = fc.array(writes, { minLength: 30, maxLength: 100, size: 'max' })

test('a copy equals its original, and both change independently', async () => {
  await fc.assert(
    fc.property(history, history, history, fc.boolean(), (before, here, there, isCut) => {
      // A snapshot makes a value copy what it changes, so equal ones are taken where that must not be.
      const still = new Runner(LEVELS.max)
      const original = new Runner(LEVELS.max)
      const copy = new Runner(LEVELS.max)
      const alone = [new Runner(LEVELS.max), new Runner(LEVELS.max)] as const
      for (const args of before) play(args, [still, original, copy, ...alone])
      const reader = isCut ? original.machine.snapshot() : null
      const chunks = [Buffer.from(reader?.next(1) ?? [])]
      become(copy, original)
      become(still, original)
      const bytes = snapshotBytes(still.machine)
      for (let i = 0; i < Math.max(here.length, there.length); i += 1) {
        if (i < here.length) play(here[i] as ArgvBuilder, [original, alone[0]])
        if (i < there.length) play(there[i] as ArgvBuilder, [copy, alone[1]])
      }
      assert.deepEqual(snapshotBytes(original.machine), snapshotBytes(alone[0].machine))
      assert.deepEqual(snapshotBytes(copy.machine), snapshotBytes(alone[1].machine))
      if (reader === null) return
      for (let chunk = reader.next(1000); chunk !== null; chunk = reader.next(1000))
        chunks.push(Buffer.from(chunk))
      assert.deepEqual(Buffer.concat(chunks), bytes)
    }),
    { seed: 23, numRuns: Number(SLOTCAST_COPIES), endOnFailure: true },
  )
})
