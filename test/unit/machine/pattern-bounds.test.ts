// Patterns against large values take bounded time, and nothing is left out unnoticed.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BACKLOG_LEVEL, UNDO_LEVEL } from '../../../src/base/level.ts'
import { Glob } from '../../../src/machine/glob.ts'
import { Prng } from '../../sim/prng.ts'
import { deliveredOf, itemsOf } from '../../support/delivery/answers.ts'
import { Leader } from '../../support/delivery/leader.ts'
import { Runner } from './run.ts'

const MiB = 1024 * 1024
/** Fails at the same place everywhere in a text of `a`. */
const EASY = `*${'?a'.repeat(510)}b*`
/** Nearly matches everywhere in NEARLY, and fails at another place each time. */
const HARD = `*${'a'.repeat(1020)}?*`
const NEARLY = `${'a'.repeat(1000)}c`.repeat(2200)
const TOO_LONG = /^!ERR matching the pattern takes too long/

test('long pieces are found where a regular expression finds them', () => {
  const random = new Prng('pieces')
  const seen = new Set<boolean>()
  for (let round = 0; round < 300; round += 1) {
    const letters = (count: number, rare: string, chance: number): string =>
      Array.from({ length: count }, () => (random.chance(chance) ? rare : 'a')).join('')
    const length = random.pick([3, 33, 251, 700])
    const piece = letters(length, random.pick(['?', 'b']), 1 / length)
    const text = letters(5000, 'b', random.pick([1, 4, 9]) / length)
    const wanted = new RegExp(`${piece.replaceAll('?', '.')}.*ba`).test(text)
    const glob = new Glob(`*${piece}*ba*`)
    assert.equal(glob.matches(text), wanted, `${piece} in ${text}`)
    const within = glob.matchesWithin(text, { matchLeft: random.logBetween(1, 1_000_000) })
    assert.ok(within === null || within === wanted)
    seen.add(wanted)
  }
  assert.equal(seen.size, 2)
})

test('a budget pays for any number of short texts', () => {
  const budget = { matchLeft: 0 }
  for (let i = 0; i < 1000; i += 1)
    assert.equal(new Glob('*:?:*').matchesWithin(`user:${i}:name`, budget), i < 10)
})

test('a pattern that fails at one place is matched against the largest field', () => {
  const runner = new Runner(UNDO_LEVEL)
  runner.run('HSET', 'h', 'a'.repeat(16 * MiB), 1)
  assert.deepEqual(runner.run('HSCAN', 'h', 0, 'MATCH', EASY), ['0', []])
})

test('a scan that would match for long is refused', () => {
  const runner = new Runner(UNDO_LEVEL)
  runner.run('HSET', 'h', NEARLY, 1)
  runner.run('SADD', 's', NEARLY)
  runner.run('ZADD', 'z', 1, NEARLY)
  for (let i = 0; i < 40; i += 1) runner.run('SET', `${i}${NEARLY.slice(0, 60_000)}`, 1)
  for (const head of ['HSCAN h 0', 'SSCAN s 0', 'ZSCAN z 0', 'SCAN 0 COUNT 99'])
    assert.match(String(runner.run(...head.split(' '), 'MATCH', HARD)), TOO_LONG, head)
  assert.match(String(runner.run('KEYS', HARD)), TOO_LONG)
})

function filtered(level: number): Leader {
  const leader = new Leader()
  leader.level = level
  leader.run('XGROUP CREATE q g 0 MKSTREAM')
  leader.run(`XGROUP CFGSET q g FILTER f ${HARD}`)
  for (const [i, value] of [NEARLY, 'a'.repeat(1021)].entries())
    leader.run(`XADD q ${i + 1}-0 f ${value}`)
  return leader
}

const READ = 'XREADGROUP GROUP g a STREAMS q >'

test('FILTER delivers a value that takes too long, and leaves the rest to the next read', () => {
  const leader = filtered(UNDO_LEVEL)
  const [first, second] = itemsOf(leader.transact([READ, READ]))
  assert.deepEqual([deliveredOf(first ?? null).map(({ id }) => id), second], [['1-0'], null])
  assert.deepEqual(
    deliveredOf(leader.run(READ)).map(({ id }) => id),
    ['2-0'],
  )
})

test('at earlier cluster versions FILTER takes its time', () => {
  assert.deepEqual(
    deliveredOf(filtered(BACKLOG_LEVEL).run(READ)).map(({ id }) => id),
    ['2-0'],
  )
})
