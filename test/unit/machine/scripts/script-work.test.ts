// What the commands of a script count as work, and what the scripts of one entry may take together.
//
// A loop of a command that counts far less than it takes would hold every replica for minutes, also at each start.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { BACKLOG_LEVEL, LEVELS } from '../../../../src/base/level.ts'
import { PAYLOAD_HEADER_BYTES, writePayloadHeader } from '../../../../src/base/payload.ts'
import { writeTransaction } from '../../../../src/base/transaction.ts'
import type { Wait } from '../../../../src/base/wait.ts'
import type { Reply } from '../../../../src/machine/replies/reply.ts'
import { runCommand, TERMS } from '../../../../src/machine/scripts/script-run.ts'
import { fullTest, ONLY_FULL } from '../../../support/full.ts'
import { runOf, shaOf, TEST_LIMITS, withScripts } from '../../../support/scripts.ts'
import { entryAt, plain, Runner, type Word } from '../run.ts'

function script(text: string, ...args: string[]): Word[] {
  const run = runOf(text, ['0', ...args])
  return Array.from({ length: run.count }, (_, i) => run.bytes(i))
}

function runner(...commands: readonly (readonly Word[])[]): Runner {
  const made = new Runner(LEVELS.max)
  withScripts(made.machine)
  for (const words of commands) made.run(...words)
  return made
}

/** A script can run `call` once, and is stopped before it has done so `times` times. */
function assertBounded(on: Runner, times: number, call: string, ...args: string[]): void {
  const loop = (count: number) =>
    String(on.run(...script(`for i = 1, ${count} do redis.call(${call}) end return 1`, ...args)))
  assert.equal(loop(1), '1', call)
  assert.match(loop(times), /^!ERR script stopped/, call)
}

function many(count: number, words: (i: number) => Word | Word[]): Word[] {
  return Array.from({ length: count }, (_, i) => words(i)).flat()
}

const long = (i: number) => `${'a'.repeat(50_000)}${i}`

test('a loop of scans counts the bytes that its pattern is matched with @long', () => {
  const on = runner(
    ['MSET', ...many(20, i => [long(i), 1])],
    ['SADD', 's', ...many(20, long)],
    ['HSET', 'h', ...many(20, i => [long(i), 1])],
    ['ZADD', 'z', ...many(20, i => [1, long(i)])],
  )
  assertBounded(on, 12, "'KEYS', ARGV[1]", `*${'?'.repeat(300)}b*`)
  for (const scan of ["'SCAN'", "'SSCAN', 's'", "'HSCAN', 'h'", "'ZSCAN', 'z'"])
    assertBounded(on, 12, `${scan}, 0, 'COUNT', 99, 'MATCH', ARGV[1]`, `*${'?'.repeat(300)}b*`)
  // Outside of a script a scan has no such bound.
  assert.equal((on.run('KEYS', '*a1?') as string[]).length, 10)
})

test('a loop of scans counts the reading of its pattern', () => {
  assertBounded(runner(), 40, "'SSCAN', 'none', 0, 'MATCH', ARGV[1]", '*[^a]'.repeat(900))
})

test('a loop of searches in a list counts long elements', () => {
  const on = runner(['RPUSH', 'l', ...many(100, long)])
  for (const call of ["'LPOS', 'l', 'x'", "'LREM', 'l', 0, 'x'", "'LINSERT', 'l', 'AFTER', 'x', 1"])
    assertBounded(on, 1_000, call)
})

test('a loop of HKEYS counts the room that it makes for values', () => {
  assertBounded(runner(['HSET', 'h', ...many(100, i => [i, long(i)])]), 3_000, "'HKEYS', 'h'")
})

fullTest('a loop of RESTORE counts the elements that it builds @long', () => {
  const on = runner(['ZADD', 'z', ...many(20_000, i => [i, i])])
  on.run('SET', 'dump', Buffer.from(on.run('DUMP', 'z') as string, 'latin1'))
  // It uses no key twice, because a large value would raise its bound.
  assertBounded(
    on,
    12,
    "'RESTORE', 'k' .. math.random(1e9), 0, redis.call('GET', 'dump'), 'REPLACE'",
  )
})

test('a loop of XPENDING counts the consumers without entries', () => {
  const on = runner(
    ['XGROUP', 'CREATE', 'x', 'g', 0, 'MKSTREAM'],
    ['XADD', 'x', '*', 'f', 'v'],
    ['XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'x', '>'],
    script("for i = 1, 5000 do redis.call('XGROUP', 'CREATECONSUMER', 'x', 'g', i) end"),
  )
  assertBounded(on, 2_000, "'XPENDING', 'x', 'g'")
})

test('at level 6 a script cannot run eight commands that take a second each @long', {
  skip: ONLY_FULL,
}, () => {
  const on = new Runner(BACKLOG_LEVEL)
  withScripts(on.machine)
  on.run('SADD', 's', ...many(1_000, i => i))
  assertBounded(on, 2, `'ZUNIONSTORE', 'd', 490, unpack(ARGV)`, ...many(490, () => 's').map(String))
})

function applied(...commands: readonly Word[][]): unknown[] {
  const outcomes: (Reply | Wait)[] = []
  withScripts().apply(entryAt(LEVELS.max, 1, commands), 1, outcomes)
  return outcomes.map(outcome =>
    'kind' in outcome && outcome.kind === 'bulk' ? 'bulk' : plain(outcome),
  )
}

test('a pipeline of scripts with large replies does not exhaust the memory of its leader @long', () => {
  const large = script("return redis.call('GET', 'k')")
  const replies = applied(['SETRANGE', 'k', 16e6, 'x'], ...Array<Word[]>(20).fill(large)).slice(1)
  assert.equal(replies.lastIndexOf('bulk'), 16)
  assert.match(String(replies[17]), /^!ERR the script did not run: .* replies/)
})

test('what a script stores with ZUNIONSTORE or SORT counts as memory that its entry adds @long', {
  skip: ONLY_FULL,
}, () => {
  const setup = [
    ['SADD', 's', 'm'.repeat(8e6)],
    ['RPUSH', 'l', 1, 1],
    ['SETRANGE', 'w1', 4e6, 'x'],
  ]
  for (const call of ["'ZUNIONSTORE', 'd', 1, 's'", "'SORT', 'l', 'GET', 'w*', 'STORE', 'd'"]) {
    const store = script(`redis.call(${call}) redis.call('DEL', 'd')`)
    assert.match(String(applied(...setup, ...Array<Word[]>(36).fill(store)).at(-1)), /^!OOM/, call)
  }
})

function transacted({ machine }: Runner, commands: readonly Buffer[]): unknown[] {
  const bytes = writeTransaction([], commands.length, Buffer.concat(commands))
  const payload = Buffer.concat([Buffer.alloc(PAYLOAD_HEADER_BYTES), bytes])
  writePayloadHeader(payload, 1, 1, 0, LEVELS.max)
  const outcomes: (Reply | Wait)[] = []
  machine.apply(payload, 9, outcomes)
  return plain(outcomes[0] as Reply) as unknown[]
}

test('the commands of a transaction cannot search without end what its script has made', () => {
  const fill = "for i = 1, 100 do redis.call('RPUSH', 'l', string.rep('x', 1e5)) end"
  const commands = [
    runOf(`${fill} redis.call('LPUSH', 'l', 'a')`, ['0'], 0, '', { ...TEST_LIMITS, work: 2e10 }),
    ...Array<Argv>(1_100).fill(Argv.of('LPOS', 'l', 'a')),
    Argv.of('LREM', 'l', '1', 'a'),
    Argv.of('LLEN', 'l'),
  ]
  const replies = transacted(
    runner(),
    commands.map(({ buffer }) => buffer),
  )
  assert.deepEqual([replies[1], replies.at(-1)], [0, 101])
  assert.match(String(replies.at(-2)), /^!ERR the scripts of this transaction/)
})

test('a transaction counts the compiling of more scripts than an engine caches', () => {
  const on = runner()
  const texts = many(4, i => `return ${i} --${'x'.repeat(300_000)}`).map(String)
  for (const text of texts) on.run('slotcast.script-load', shaOf(text), text)
  const lastOf = (count: number, kinds: number) => {
    const runs = Array.from({ length: count }, (_, i) => {
      const run = { terms: TERMS.BY_SHA, rules: '', sha: shaOf(texts[i % kinds] ?? ''), text: null }
      return (
        runCommand(
          { ...run, limits: { ...TEST_LIMITS, work: 1e9 } },
          Argv.of('EVALSHA', '', '0'),
        ) as Argv
      ).buffer
    })
    return String(transacted(on, runs).at(-1))
  }
  assert.equal(lastOf(40, 2), '1')
  assert.match(lastOf(40, 4), /^!ERR the scripts of this transaction/)
})

test('a pipeline of an endless script does not hold its shard once for each run', () => {
  const endless = script("while true do redis.call('LPOS', 'l', 'x') end")
  const fill = ['RPUSH', 'l', ...many(100_000, () => 'x')]
  const replies = applied(fill, endless, endless, endless, script('return 1')).slice(1)
  assert.deepEqual(
    replies.map(reply => String(reply).slice(0, 19)),
    ['!ERR script stopped', '!ERR the script did', '!ERR the script did', '1'],
  )
})

test('a slice ends after a write that may take as long as a script', () => {
  const { machine } = runner(['SADD', 's', 1])
  const commands = ['SORT s', 'ZUNIONSTORE d 1 s', 'ZUNIONSTORE d 1 s', 'RESTORE k 0 x', 'SET k v']
  machine.begin(
    entryAt(
      LEVELS.max,
      1,
      commands.map(line => line.split(' ')),
    ),
    2,
    null,
  )
  let slices = 1
  while (!machine.resume(1_000)) slices += 1
  assert.equal(slices, 5)
})
