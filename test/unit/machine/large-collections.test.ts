// Commands on many members at once do what they would do one member at a time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BACKLOG_LEVEL, UNDO_LEVEL } from '../../../src/base/level.ts'
import { Prng } from '../../../src/machine/prng.ts'
import { MemberSet } from '../../../src/machine/set/member-set.ts'
import { Runner, restored, snapshotBytes } from './run.ts'

const SIZE = 6000
const SCORES = {
  different: i => ((i * 7919) % 10_007) - 5000.5,
  few: i => ['-inf', '-0', 0, 1, 'inf'][i % 5],
  equal: () => 0,
}

function filled(level, score) {
  const runner = new Runner(level)
  const words = Array.from({ length: SIZE }, (_, i) => [score(i), `m${i}`.padEnd(i % 90, '.')])
  runner.run('ZADD', 'z', ...words.flat())
  return runner
}

const pairsOf = words => words.flatMap((word, i) => (i % 2 ? [] : `${word} ${words[i + 1]}`))

for (const [name, score] of Object.entries(SCORES))
  test(`a large range is removed among ${name} scores, and a fork keeps it`, () => {
    for (const [first, last] of [
      [0, 4999],
      [700, 5998],
      [2500, 3800],
      [1, 5999],
    ]) {
      const runner = filled(UNDO_LEVEL, score)
      const all = pairsOf(runner.run('ZRANGE', 'z', 0, -1, 'WITHSCORES'))
      const fork = runner.machine.keyspace.inspect('z').fork()
      assert.equal(runner.run('ZREMRANGEBYRANK', 'z', first, last), last - first + 1)
      runner.machine = restored(snapshotBytes(runner.machine))
      const left = all.toSpliced(first, last - first + 1)
      assert.deepEqual(pairsOf(runner.run('ZRANGE', 'z', 0, -1, 'WITHSCORES')), left)
      const [, scanned] = runner.run('ZSCAN', 'z', 0, 'COUNT', 1e6)
      assert.deepEqual(pairsOf(scanned).sort(), left.sort())
      let kept = 0
      fork.scan(0, 1e6, () => {
        kept += 1
      })
      assert.equal(kept, SIZE)
    }
  })

test('below cluster version 7 a range leaves the pages that single removals leave', () => {
  const [atOnce, singly] = [0, 1].map(() => filled(BACKLOG_LEVEL, SCORES.different))
  singly.run('ZREM', 'z', ...singly.run('ZRANGE', 'z', 0, 4999))
  atOnce.run('ZREMRANGEBYRANK', 'z', 0, 4999)
  assert.deepEqual(
    atOnce.run('ZSCAN', 'z', 0, 'COUNT', 1e6),
    singly.run('ZSCAN', 'z', 0, 'COUNT', 1e6),
  )
})

test('many draws visit the members of single draws, and use the same numbers', () => {
  for (const size of [1, 70, 2900, 20_000]) {
    const set = new MemberSet(1, 2)
    for (let i = 0; i < size; i += 1) set.add(Buffer.from(`m${i}`), 0, `m${i}`.length)
    const [many, single] = [true, false].map(isMany => {
      const [prng, seen] = [new Prng(), []]
      const visit = (bytes, from, to) => seen.push(bytes.latin1Slice(from, to), prng.state)
      const draw = isMany ? set.drawer(5000, prng, visit) : () => set.random(prng, visit)
      for (let i = 0; i < 5000; i += 1) draw()
      return seen
    })
    assert.deepEqual(many, single)
  }
})
