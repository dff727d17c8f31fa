// Scripts from cluster version 7 on: what a limit undoes, and runs that pause.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import { BACKLOG_LEVEL, UNDO_LEVEL } from '../../../../src/base/level.ts'
import { SCRIPT_WORK } from '../../../../src/machine/lua/limits.ts'
import { LongRuns } from '../../../../src/machine/scripts/long-runs.ts'
import { ONLY_FULL } from '../../../support/full.ts'
import { runOf, TEST_LIMITS, withScripts } from '../../../support/scripts.ts'
import { entryAt, plain, Runner } from '../run.ts'

const MIB = 1024 * 1024
const USUAL = { work: SCRIPT_WORK.usual, memoryBytes: 160 * MIB }
const SMALL = { work: 1e9, memoryBytes: 64 * MIB }
/** Too long for a first try. */
const SPIN = 'for i = 1, 6e6 do end'

function shard(level = UNDO_LEVEL) {
  const runner = new Runner(level)
  const heard = []
  const hear = kind => () => heard.push(kind)
  const observer = {
    ran() {},
    refused() {},
    called: hear('call'),
    published: hear('message'),
    logged: hear('line'),
  }
  const { scriptPorts } = withScripts(runner.machine)
  runner.machine.scriptPorts = { ...scriptPorts, longRuns: new LongRuns(), observer }
  runner.machine.keyspace.shared.listener = { classes: -1, onEvent: event => heard.push(event) }
  return Object.assign(runner, { heard })
}

function wordsOf(text, limits = TEST_LIMITS, ...args) {
  const run = runOf(text, ['0', ...args], 0, '', limits)
  return Array.from({ length: run.count }, (_, i) => run.bytes(i))
}

test('1,500 jobs of 11 KB are all moved, or all stay if the script is stopped @long', {
  skip: ONLY_FULL,
}, () => {
  const r = shard()
  const job = JSON.stringify({
    items: Array.from({ length: 400 }, (_, i) => ({ id: i, name: `item ${i}` })),
  })
  for (let i = 0; i < 1_500; i += 1) {
    r.run('ZADD', 'due', 1, i)
    r.run('HSET', 'jobs', i, job)
  }
  const move = `local ids = redis.call('ZRANGEBYSCORE', 'due', 0, 1)
    redis.call('ZREMRANGEBYSCORE', 'due', 0, 1)
    for _, id in ipairs(ids) do
      local job = cjson.decode(redis.call('HGET', 'jobs', id))
      job.moved = true
      redis.call('HSET', 'jobs', id, cjson.encode(job))
      redis.call('RPUSH', 'ready', id)
    end`
  const sizes = () => [r.run('ZCARD', 'due'), r.run('LLEN', 'ready')]
  assert.match(r.run(...wordsOf(move, { ...USUAL, work: 5e7 })), /^!ERR script stopped/)
  assert.deepEqual([sizes(), r.run('HGET', 'jobs', 0)], [[1_500, 0], job])
  assert.equal(r.run(...wordsOf(move, USUAL)), null)
  assert.deepEqual(sizes(), [0, 1_500])
})

for (const [limit, end, error, limits = SMALL] of [
  ['work', 'while true do end', /after 3000000 units/, { ...SMALL, work: 3e6 }],
  [
    'the memory of Lua',
    "pcall(function() local s = 'x' while true do s = s .. s end end)",
    /at 67108864 bytes/,
  ],
  [
    'what it adds',
    "local s = ('x'):rep(1e4) for i = 1, 1e4 do redis.call('RPUSH', 'l', s) end",
    /at 67108864 bytes/,
  ],
  ['its messages', "for i = 1, 1e6 do redis.call('PUBLISH', 'c', i) end", /at 67108864 bytes/],
  [
    'keys that come and go',
    "local k = ('k'):rep(6e4) for i = 1, 2e3 do redis.call('SET', i .. k, 1) redis.call('DEL', i .. k) end",
    /at 67108864 bytes/,
    { ...SMALL, work: 1e10 },
  ],
  [
    'its reply',
    "local t, s = {}, ('x'):rep(1e5) for i = 1, 700 do t[i] = s end return t",
    /larger than 67108864/,
  ],
  [
    'the reply of a command',
    "redis.call('SETRANGE', 'v', 1e7, 'x') redis.call('MGET', 'v', 'v', 'v', 'v', 'v', 'v', 'v')",
    /too large for a script/,
  ],
  ['the size of a value', "redis.call('SETRANGE', 'v', 2e7, 'x')", /maximum allowed size/],
  ['the nesting of a pattern', "local _ = ('a'):rep(600):match(('a?'):rep(600))", /too complex/],
  ['work that cannot pause', 'load(function() while true do end end)', /in one call of a library/],
])
  test(`a script that ends at the limit on ${limit} leaves no write, message or event`, () => {
    const r = shard()
    r.run('RPUSH', 'jobs', 'a')
    r.heard.length = 0
    const text = `redis.call('LPOP', 'jobs') redis.call('SET', 'k', 1) redis.call('PUBLISH', 'c', 'm') ${end}`
    const reply = r.run(...wordsOf(text, limits))
    assert.match(reply, error)
    assert.match(reply, /; nothing was changed$/)
    assert.deepEqual(new Set(r.heard), new Set(['call']))
    assert.deepEqual([r.run('KEYS', '*'), r.run('LRANGE', 'jobs', 0, -1)], [['jobs'], ['a']])
  })

test('an error of the script itself keeps its writes and messages, also in a long run', () => {
  for (const wait of ['', SPIN]) {
    const r = shard()
    const text = `redis.call('INCR', 'n') redis.call('PUBLISH', 'c', 'm') redis.log(0, 'x') ${wait} error('mine')`
    assert.match(
      r.run(...wordsOf(text)),
      /^!ERR user_script:1: mine script: \w+, on @user_script:1\.$/,
    )
    assert.deepEqual(r.heard, ['call', 'call', 'line', 'new', 'incrby', 'message'])
    assert.equal(r.run('GET', 'n'), '1')
  }
})

test('a script may catch the error of a limit, and then keeps its writes', () => {
  const r = shard()
  const text = "redis.call('INCR', 'n') return type(redis.pcall('SETRANGE', 'v', 2e7, 'x').err)"
  assert.deepEqual([r.run(...wordsOf(text)), r.run('GET', 'n')], ['string', '1'])
})

test('commands that are quick count little, also on large values', () => {
  const r = shard()
  for (let from = 0; from < 1e5; from += 1e4)
    r.run('RPUSH', 'l', ...Array.from({ length: 1e4 }, (_, i) => from + i))
  const text = `for i = 0, 4999 do
      redis.call('LREM', 'l', 1, i) redis.call('LREM', 'l', -1, 99999 - i) redis.call('SETBIT', 'b', 8e7 - i, 1)
    end
    local big = ('x'):rep(1e5)
    for i = 1, 1000 do redis.call('SET', 'same', big) end
    return redis.call('LLEN', 'l')`
  assert.equal(r.run(...wordsOf(text, SMALL)), 90_000)
})

test('numbers become arguments as in Redis 7.4, and as before below version 7', () => {
  const text = `redis.call('RPUSH', 'l', 0.1, 1e17, -0, 3.0000000000000004, 1e300, 1e-9, 2^53)
    return redis.call('LRANGE', 'l', '0', '-1')`
  const rest = ['3.0000000000000004']
  assert.deepEqual(shard().run(...wordsOf(text)), [
    '0.1',
    '100000000000000000',
    '0',
    ...rest,
    '1e+300',
    '1e-9',
    '9007199254740992',
  ])
  assert.deepEqual(
    shard(BACKLOG_LEVEL)
      .run(...wordsOf(text))
      .slice(0, 2),
    ['0.10000000000000001', '1e+17'],
  )
  assert.equal(shard().run(...wordsOf("return redis.call('INCRBY', 'n', 1e17) > 0")), 1)
})

/** Begins an entry. @returns its outcomes, once it has ended */
function begin({ machine }, ...commands) {
  const outcomes = []
  machine.begin(entryAt(UNDO_LEVEL, 1, commands), 9, outcomes)
  return outcomes
}

test('a long script pauses, other shards run scripts meanwhile, and a query finds it whole', () => {
  const [slow, other] = [shard(), shard()]
  const text = `redis.call('SET', 'a', 1) pcall(table.sort, {2, 1}, function(a, b) ${SPIN} return a < b end) return redis.call('INCR', 'a')`
  const outcomes = begin(slow, wordsOf(text), ['SET', 'b', 1])
  for (let slice = 1; slice <= 10; slice += 1) {
    assert.equal(slow.machine.resume(1_000), false)
    assert.equal(other.run(...wordsOf("return redis.call('INCR', 'a')")), slice)
  }
  assert.deepEqual([slow.machine.size, outcomes.length], [1, 0])
  assert.equal(slow.run('GET', 'a'), '2')
  assert.equal(slow.machine.resume(1_000), true)
  assert.deepEqual(outcomes.map(plain), [2, '+OK'])
})

test('a replica that knows a script as long gets the result and the digest of one that tries it first', () => {
  const text = `redis.call('SADD', 's', 1, 2, 3, 4) redis.call('XADD', 'x', '*', 'f', 'v')
    for i = 1, ARGV[1] + 0 do end
    return {redis.call('SPOP', 's'), redis.call('TIME'), math.random(1e6), tostring({})}`
  for (const loops of ['1', '6e6']) {
    const words = wordsOf(text, TEST_LIMITS, loops)
    const [fresh, knowing] = [shard(), shard()]
    knowing.machine.scriptPorts.longRuns.note(Argv.from(words).latin1(3), true)
    assert.deepEqual(knowing.run(...words), fresh.run(...words))
    assert.equal(knowing.machine.checksum(), fresh.machine.checksum())
  }
})

test('a script of many commands pauses after at most 4,000, and has the effect of one run', () => {
  const r = shard()
  const outcomes = begin(
    r,
    wordsOf("for i = 1, 6000 do pcall(redis.call, 'INCR', 'a') end return 1"),
  )
  assert.equal(r.machine.resume(1_000), false)
  assert.equal(r.heard.length, 4_000)
  while (!r.machine.resume(1_000));
  assert.deepEqual([outcomes.map(plain), r.run('GET', 'a')], [[1], '6000'])
})

test('while paused scripts hold much memory together, only the oldest goes on', () => {
  const [first, second] = [shard(), shard()]
  second.machine.scriptPorts = first.machine.scriptPorts
  const words = wordsOf(
    `local t = {} for i = 1, 2^19 + 1 do t[i] = 1 end ${SPIN} ${SPIN} ${SPIN} return 1`,
    SMALL,
  )
  begin(first, words)
  for (let slice = 0; slice < 40; slice += 1) assert.equal(first.machine.resume(1), false)
  begin(second, words)
  for (let slice = 0; slice < 1_000; slice += 1) assert.equal(second.machine.resume(1), false)
  first.machine.abandon()
  assert.ok(Array.from({ length: 1_000 }, () => second.machine.resume(1)).includes(true))
})

test('runs that fail for their arguments do not keep the same script of their entry from running', () => {
  const r = shard()
  const runs = ['2e7', '2e7', '2e7', '0'].map(offset =>
    wordsOf("return redis.call('SETRANGE', 'v', ARGV[1] + 0, 'x')", TEST_LIMITS, offset),
  )
  const outcomes = begin(r, ...runs)
  while (!r.machine.resume(1_000));
  assert.equal(plain(outcomes[3]), 1)
})
