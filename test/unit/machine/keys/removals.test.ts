// WATCH of a missing key while other keys are removed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BACKLOG_LEVEL } from '../../../../src/base/level.ts'
import type { Watched } from '../../../../src/base/transaction.ts'
import { GENERATION_KEYS } from '../../../../src/machine/keys/removals.ts'
import { Runner, restored, snapshotBytes } from '../run.ts'

const keysOf = (prefix: string, count: number) =>
  Array.from({ length: count }, (_, i) => `${prefix}:${i}`)

function createAndRemove(r: Runner, keys: readonly string[]): void {
  for (let from = 0; from < keys.length; from += 1000) {
    const some = keys.slice(from, from + 1000)
    r.run('MSET', ...some.flatMap(key => [key, 'v']))
    assert.equal(r.run('DEL', ...some), some.length)
  }
}

const watchAll = (r: Runner, keys: readonly string[]) => keys.map(k => r.machine.watch(k, r.now))
const aborted = (r: Runner, watches: readonly Watched[]) =>
  watches.filter(watch => r.machine.isChanged([watch], r.now)).length

test('job-not-added: the removal of 8,192 other keys aborts no transaction, whatever was removed before @long', () => {
  for (const before of [1, GENERATION_KEYS - 1, GENERATION_KEYS, 3 * GENERATION_KEYS - 1]) {
    const r = new Runner(BACKLOG_LEVEL)
    createAndRemove(r, keysOf('job', before))
    const watches = watchAll(r, keysOf('job', 20_000))
    createAndRemove(r, keysOf('result', GENERATION_KEYS))
    assert.equal(aborted(r, watches), 0, `after ${before}`)
  }
})

test('a removal is never missed, however many follow, also on a restored replica', () => {
  const r = new Runner(BACKLOG_LEVEL)
  const keys = keysOf('watched', 100)
  const watches = watchAll(r, keys)
  createAndRemove(r, keys)
  for (let round = 0; round < 6; round += 1) {
    assert.equal(aborted(r, watches), keys.length, `round ${round}`)
    r.machine = restored(snapshotBytes(r.machine))
    assert.equal(aborted(r, watches), keys.length, `round ${round}, restored`)
    createAndRemove(r, keysOf(`other${round}`, GENERATION_KEYS / 2))
  }
})

test('a restored replica forgets the same removals as the others, in each database, and keeps a bounded number @long', () => {
  const [first, second] = [new Runner(BACKLOG_LEVEL), new Runner(BACKLOG_LEVEL)]
  for (let round = 0; round < 20; round += 1) {
    for (const r of [first, second]) {
      r.database = (round % 2) * 5
      createAndRemove(r, keysOf(`key${round}`, 5000))
    }
    second.machine = restored(snapshotBytes(second.machine))
  }
  const bytes = snapshotBytes(first.machine)
  assert.ok(bytes.equals(snapshotBytes(second.machine)))
  assert.ok(bytes.length < 2 * 2 * GENERATION_KEYS * 12, `${bytes.length} bytes`)
})

test('below level 6 a removal aborts what it did in earlier builds', () => {
  const r = new Runner(BACKLOG_LEVEL - 1)
  const watches = watchAll(r, keysOf('job', 20_000))
  createAndRemove(r, keysOf('result', 100))
  assert.equal(aborted(r, watches), 499)
})
