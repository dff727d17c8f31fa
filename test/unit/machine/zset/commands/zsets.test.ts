// What sorted sets do beyond Redis, or by chance: bounds, forged dumps, scans and random members.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AGGREGATE_COUNT_LEVEL, SCRIPTING_LEVEL } from '../../../../../src/base/level.ts'
import { limits } from '../../../../../src/base/limits.ts'
import { CALL, runOf, withScripts } from '../../../../support/scripts.ts'
import { sealed } from '../../encoding/rdb/payloads.ts'
import { Runner } from '../../run.ts'

const TOO_MUCH = /^!ERR the command would go through more than/
const MiB = 1024 * 1024

/** `z` has the members 0, 1 and so on, each its own score. */
function filled(size: number): Runner {
  const r = new Runner(SCRIPTING_LEVEL)
  r.run('ZADD', 'z', ...Array.from({ length: size * 2 }, (_, i) => i >> 1))
  return r
}

test('a command that would go through too many members is refused, and changes nothing', () => {
  const size = 1_000
  const r = filled(size)
  r.run('ZADD', 'one', 1, '7')
  const many = new Array<string>(limits.combinedMembersMax / size + 1).fill('z')
  for (const name of ['ZUNION', 'ZINTER', 'ZDIFF']) {
    assert.match(String(r.run(name, many.length, ...many)), TOO_MUCH)
    assert.match(String(r.run(`${name}STORE`, 'one', many.length, ...many)), TOO_MUCH)
  }
  assert.match(String(r.run('ZINTERCARD', many.length, ...many)), TOO_MUCH)
  // These visit only the small set.
  assert.deepEqual(r.run('ZINTER', many.length + 1, ...many, 'one'), ['7'])
  assert.deepEqual(r.run('ZDIFF', many.length + 1, 'one', ...many), [])
})

test('so is one that would go through too many bytes @long', () => {
  const r = new Runner(SCRIPTING_LEVEL)
  const count = limits.combinedBytesMax / (8 * MiB) + 1
  for (let i = 0; i < count; i += 1) r.run('ZADD', 'z', i, Buffer.alloc(8 * MiB, i))
  assert.match(String(r.run('ZUNIONSTORE', 'out', 1, 'z')), TOO_MUCH)
  assert.match(String(r.run('ZRANGESTORE', 'out', 'z', 0, -1)), TOO_MUCH)
  assert.equal(r.run('ZRANGESTORE', 'out', 'z', 0, 1), 2)
  assert.match(String(r.run('ZRANGE', 'z', 0, -1)), /^!ERR the reply is too large/)
  assert.match(String(r.run('ZRANDMEMBER', 'z', -1_000_000)), /^!ERR the reply is too large/)
  assert.match(String(r.run('DUMP', 'z')), /^!ERR the value takes more than/)
})

test('a negative count of ZRANDMEMBER has a bound', () => {
  const r = filled(3)
  assert.equal(r.run('ZRANDMEMBER', 'z', -limits.argsMax - 1), '!ERR value is out of range')
  assert.equal(r.run('ZRANDMEMBER', 'z', '-9223372036854775807'), '!ERR value is out of range')
})

for (const size of [20, 200])
  test(`ZRANDMEMBER draws each of ${size} members about equally often, with its score`, () => {
    const r = filled(size)
    const repeated = r.run('ZRANDMEMBER', 'z', -size * 200, 'WITHSCORES') as string[]
    const different = Array.from({ length: 400 }, () => {
      const words = r.run('ZRANDMEMBER', 'z', size / 2, 'WITHSCORES') as string[]
      assert.equal(new Set(words).size, size / 2)
      return words
    })
    for (const words of [repeated, different.flat()]) {
      const counts = new Array<number>(size).fill(0)
      for (let i = 0; i < words.length; i += 2) {
        assert.equal(words[i + 1], words[i])
        counts[Number(words[i])] = (counts[Number(words[i])] as number) + 1
      }
      assert.ok(
        counts.every(count => count > 130 && count < 270),
        counts.join(' '),
      )
    }
  })

test('ZSCAN returns every member that stays, while others come and go and all scores change', () => {
  const r = filled(3_000)
  const seen = new Set<string>()
  let cursor = '0'
  let calls = 0
  do {
    const [next, words] = r.run('ZSCAN', 'z', cursor, 'COUNT', 100) as [string, string[]]
    for (let i = 0; i < words.length; i += 2) seen.add(words[i] as string)
    const pairs = Array.from({ length: 3_000 }, (_, i) => [
      (i * calls) % 97,
      i < 1_000 ? i : `${calls}:${i}`,
    ])
    r.run('ZADD', 'z', ...pairs.slice(0, 1_200).flat())
    r.run('ZREM', 'z', ...Array.from({ length: 100 }, (_, i) => 1_000 + calls * 100 + i))
    cursor = next
    calls += 1
  } while (cursor !== '0')
  assert.ok(calls > 10)
  for (let i = 0; i < 1_000; i += 1) assert.ok(seen.has(`${i}`), `${i}`)
})

test('a forged dump is refused: no members, one twice, or a score that is none', () => {
  const r = new Runner(SCRIPTING_LEVEL)
  const one = '01 61 000000000000f03f'
  assert.equal(r.run('RESTORE', 'good', 0, sealed(['05 01', one])), '+OK')
  for (const parts of [
    ['05 00'],
    ['05 02', one, one],
    ['05 02', one],
    ['05 01', '01 61 000000000000f87f'],
    ['05 01', '01 61 0000'],
    ['03 01', '01 61 fd'],
    ['03 01', '01 61 01 78'],
  ])
    assert.equal(r.run('RESTORE', 'z', 0, sealed(parts)), '!ERR Bad data format', parts.join(' '))
})

test('AGGREGATE COUNT adds up the weights of the sets that have a member', () => {
  const r = new Runner(AGGREGATE_COUNT_LEVEL)
  r.run('ZADD', 'a', 5, 'x', 'inf', 'y')
  r.run('ZADD', 'b', 7, 'x', 0, 'z')
  const stored = (name, ...weights) => {
    r.run(name, 'out', 2, 'a', 'b', ...weights, 'AGGREGATE', 'COUNT')
    return `${r.run('ZRANGE', 'out', 0, -1, 'WITHSCORES')}`
  }
  assert.equal(stored('ZUNIONSTORE'), 'y,1,z,1,x,2')
  assert.equal(stored('ZUNIONSTORE', 'WEIGHTS', 2, 3), 'y,2,z,3,x,5')
  assert.equal(stored('ZINTERSTORE', 'WEIGHTS', 2, 3), 'x,5')
  assert.equal(stored('ZINTERSTORE', 'WEIGHTS', 'inf', '-inf'), 'x,0')
})

test('below its cluster version, AGGREGATE COUNT is a syntax error, also for a read in a script', () => {
  const r = new Runner(AGGREGATE_COUNT_LEVEL - 1)
  withScripts(r.machine)
  for (const start of ['ZUNIONSTORE a', 'ZINTER'])
    for (const end of ['', ' AGGREGATE SUM', ' WEIGHTS x']) {
      const run = runOf(CALL, `1 a ${start} 1 a AGGREGATE COUNT${end}`.split(' '))
      const reply = r.run(...Array.from({ length: run.count }, (_, i) => run.bytes(i)))
      assert.equal(reply, '!ERR syntax error')
    }
})
