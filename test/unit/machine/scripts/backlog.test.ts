// Scripts that move all due jobs at once, as those of Laravel and SAQ do, and the bounds that remain for them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BACKLOG_LEVEL, type Level } from '../../../../src/base/level.ts'
import { fullTest, ONLY_FULL, variants } from '../../../support/full.ts'
import { runOf, shaOf, withScripts } from '../../../support/scripts.ts'
import { Runner, restored, snapshotBytes } from '../run.ts'

const BOUND = 250e6
const ELEMENT_WORK = 100_000

/** Removes all jobs before it pushes the first. */
const MOVE_ALL = `local jobs = redis.call('ZRANGEBYSCORE', 'due', '-inf', 1)
  redis.call('ZREMRANGEBYRANK', 'due', 0, #jobs - 1)
  for i = 1, #jobs, 100 do
    redis.call('RPUSH', 'ready', unpack(jobs, i, math.min(i + 99, #jobs)))
    for j = i, math.min(i + 99, #jobs) do redis.call('RPUSH', 'notify', 1) end
  end`
const MOVE_SINGLY = `for _, job in ipairs(redis.call('ZRANGEBYSCORE', 'due', '-inf', 1)) do
    redis.call('ZREM', 'due', job)
    redis.call('RPUSH', 'ready', job)
  end`
const MOVE_IN_PIECES = `repeat
    local jobs = redis.call('ZRANGE', 'due', 0, 9)
    if #jobs > 0 then redis.call('ZREM', 'due', unpack(jobs)) end
    for _, job in ipairs(jobs) do redis.call('RPUSH', 'ready', job) end
  until #jobs == 0`
/** Makes more garbage than the usual memory has room for. */
const MOVE_CHANGED = `local jobs = redis.call('ZRANGE', 'due', 0, -1)
  redis.call('DEL', 'due')
  for _, job in ipairs(jobs) do redis.call('RPUSH', 'ready', job .. '!') end`
const MOVE_POPPED = `local jobs = redis.call('ZMPOP', 1, 'due', 'MIN', 'COUNT', 1e6)[2]
  for _, job in ipairs(jobs) do redis.call('RPUSH', 'ready', job[1]) end`

function withJobs(count: number, bytes: number, level: Level = BACKLOG_LEVEL): Runner {
  const r = new Runner(level)
  withScripts(r.machine)
  for (let from = 0; from < count; from += 20) {
    const jobs = Array.from({ length: 20 }, (_, i) => shaOf(`${from + i}`).padEnd(bytes, 'x'))
    r.run('ZADD', 'due', ...jobs.flatMap(job => [1, job]))
  }
  return r
}

function evaluate(r: Runner, text: string): unknown {
  const run = runOf(text, ['0'])
  return r.run(...Array.from({ length: run.count }, (_, i) => run.bytes(i)))
}

function workAtStop(r: Runner, text: string): number {
  const reply = String(evaluate(r, text))
  assert.match(reply, /^!ERR script stopped/)
  return Number(/after (\d+) units/.exec(reply)?.[1])
}

for (const [name, text, count, bytes] of variants([
  ['all at once', MOVE_ALL, 70_000, 800],
  ['all at once', MOVE_ALL, 200_000, 200],
  ['all at once', MOVE_ALL, 500, 100_000],
  ['singly', MOVE_SINGLY, 200_000, 40],
  ['in pieces', MOVE_IN_PIECES, 150_000, 40],
  ['after a pop', MOVE_POPPED, 200_000, 40],
  ['after a pop', MOVE_POPPED, 100, 600_000],
  ['with garbage', MOVE_CHANGED, 50_000, 900],
]))
  test(`backlog-half-moved: a script moves ${count} jobs of ${bytes} bytes ${name} @long`, () => {
    const r = withJobs(count, bytes)
    assert.equal(evaluate(r, text), null)
    assert.deepEqual([r.run('ZCARD', 'due'), r.run('LLEN', 'ready')], [0, count])
  })

fullTest('a backlog that does not fit the memory of a run stays where it is @long', () => {
  for (const count of [6_600, 7_000]) {
    const r = withJobs(count, 10_130)
    assert.match(String(evaluate(r, MOVE_ALL)), /not enough memory|too large for a script/)
    assert.equal(r.run('ZCARD', 'due'), count)
  }
})

test('a write raises the bound on memory for its own run only', () => {
  const r = withJobs(0, 0)
  const write = "redis.call('INCR', 'n')"
  // Each table takes 32 MiB.
  const fill =
    'local a, b = {}, {} for i = 1, 2^21 - 1 do a[i] = 1 end for i = 1, 2^20 + 1 do b[i] = 1 end return 1'
  assert.equal(evaluate(r, `${write} ${fill}`), 1)
  // The engine is replaced after a run with much memory, and kept after this one.
  assert.equal(evaluate(r, write), null)
  assert.match(String(evaluate(r, fill)), /not enough memory/)
})

fullTest('a script that takes jobs may return what it has read @long', () => {
  const read = "local jobs = redis.call('ZRANGE', 'due', 0, -1)"
  const r = withJobs(300_000, 165)
  assert.match(String(evaluate(r, `${read} return jobs`)), /larger than 16777216 bytes/)
  const taken = evaluate(r, `${read} redis.call('DEL', 'due') return jobs`)
  assert.equal((taken as string[]).length, 300_000)
  r.run('RPUSH', 'l', ...Array<string>(10_000).fill('x'))
  const many =
    "redis.call('LRANGE', 'l', 0, -1) redis.call('DEL', 'l') local t = {} for i = 1, 2^20 do t[i] = 1 end return t"
  assert.match(String(evaluate(r, many)), /larger than 67108864 bytes/)
})

test('below level 6 a script is stopped where earlier builds stop it @long', () => {
  const r = withJobs(40_000, 800, BACKLOG_LEVEL - 1)
  assert.match(String(evaluate(r, MOVE_ALL)), /after 250010000 units of work; 29314 writes/)
})

test('a collection raises the bound only for a run that writes, and only once @long', {
  skip: ONLY_FULL,
}, () => {
  const r = withJobs(1_000, 10)
  const [size, write] = ["redis.call('ZCARD', 'due')", "redis.call('INCR', 'n')"]
  assert.equal(workAtStop(r, `while true do ${size} end`), BOUND)
  assert.equal(workAtStop(r, `while true do ${write} redis.call('GET', 'n') end`), BOUND)
  assert.equal(workAtStop(r, `while true do ${size} ${write} end`), BOUND + 1_000 * ELEMENT_WORK)
  const grown = workAtStop(r, "while true do redis.call('RPUSH', 'l', 1) end")
  assert.equal(grown, BOUND + 100 * ELEMENT_WORK)
  r.run('COPY', 'due', 'other')
  const both = `for i = 1, 100 do ${size} end redis.call('ZINTERCARD', 2, 'due', 'other')
    ${write} while true do end`
  assert.equal(workAtStop(r, both), BOUND + 2_000 * ELEMENT_WORK)
})

/** Each search counts 20 ns for an element, and ends at once. */
function searchesIn(elements: number): Runner {
  const r = withJobs(0, 0)
  for (let i = 0; i < elements; i += 10_000) r.run('RPUSH', 'l', ...Array<string>(10_000).fill('x'))
  return r
}
const SEARCH = "redis.call('LPOS', 'l', 'x')"

test('collections raise the bound to 17 times the usual one at most, and replies to about 4 times @long', {
  skip: ONLY_FULL,
}, () => {
  const r = searchesIn(500_000)
  assert.equal(workAtStop(r, `redis.call('INCR', 'n') while true do ${SEARCH} end`), 17 * BOUND)
  const reads = "while true do redis.call('LRANGE', 'l', 0, 1e5) end"
  assert.equal(workAtStop(r, reads), BOUND + 12 * 2 ** 26)
})

test('commands that count only a part of their estimate use up the allowance by all of it @long', {
  skip: ONLY_FULL,
}, () => {
  const r = searchesIn(3_000_000)
  workAtStop(r, `while true do redis.call('INCR', 'n') ${SEARCH} end`)
  assert.ok(Number(r.run('GET', 'n')) < 80, String(r.run('GET', 'n')))
})

fullTest('a command on a stream counts the groups that its estimate visits @long', () => {
  const r = withJobs(0, 0)
  r.run('XADD', 's', '*', 'f', 'v')
  workAtStop(
    r,
    `for i = 1, 1e9 do redis.call('XGROUP', 'CREATE', 's', i, 0)
    redis.call('XREADGROUP', 'GROUP', i, 'c', 'STREAMS', 's', '>') redis.call('INCR', 'n') end`,
  )
  assert.ok(Number(r.run('GET', 'n')) < 2_300, String(r.run('GET', 'n')))
})

fullTest('a run loses its allowance when it has added 128 MiB @long', () => {
  const r = withJobs(50_000, 8)
  r.run('XADD', 's', '*', 'f', 'v')
  r.run('XGROUP', 'CREATE', 's', 'g', 0)
  const begin = `redis.call('ZRANGE', 'due', 0, 99) redis.call('SET', 'n', 0)
    local big, words = ('x'):rep(1e5), {} for i = 1, 2000 do words[i] = 'm' .. i end`
  for (const [command, most] of [
    ["'RPUSH', 'l', big", 1_350],
    ["'SETRANGE', 'r' .. i, 8e6, 'x'", 17],
    ["'SADD', 'k', unpack(words)", 1_200],
    ["'SADD', 'k' .. i, 1", 131_072],
    ["'XGROUP', 'CREATECONSUMER', 's', 'g', i", 131_072],
    ["'PUBLISH', 'c', i", 262_144],
  ] as const) {
    evaluate(r, `${begin} for i = 1, 1e9 do redis.call(${command}) redis.call('INCR', 'n') end`)
    const count = Number(r.run('GET', 'n'))
    assert.ok(count > most / 2 && count <= most, `${command}: ${count}`)
  }
})

test('no two runs see the same TIME, also on a restored replica', () => {
  const r = withJobs(0, 0)
  const twice = "return {redis.call('TIME')[2], redis.call('TIME')[2]}"
  r.now = 5_123
  assert.deepEqual(evaluate(r, twice), ['123000', '123000'])
  assert.deepEqual(evaluate(r, twice), ['123001', '123001'])
  r.machine = withScripts(restored(snapshotBytes(r.machine)))
  assert.deepEqual(evaluate(r, twice), ['123002', '123002'])
  r.now += 1
  assert.deepEqual(evaluate(r, twice), ['124000', '124000'])
  r.now -= 2_000
  assert.deepEqual(evaluate(r, twice), ['124000', '124000'])
  const earlier = withJobs(0, 0, BACKLOG_LEVEL - 1)
  assert.deepEqual(evaluate(earlier, twice), evaluate(earlier, twice))
})
