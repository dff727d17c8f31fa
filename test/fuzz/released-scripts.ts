// Scripts for the logs of released builds, as the commands that those builds proposed for them.

import { shaOf } from '../support/scripts.ts'
import type { Word } from '../unit/machine/run.ts'

/** The command has the text, and the shard keeps it (docs/internals/formats.md). */
const WITH_TEXT = 12
const BY_SHA = 1

export function run(text: string, args: readonly Word[] = []): Word[] {
  return ['slotcast.script', WITH_TEXT, '', shaOf(text), text, 0, ...args]
}

/** From cluster version 7 on, the terms also have the limits. The usual one on work takes 15 s to reach. */
export function runLimited(text: string, millionsOfWork: number, memoryMiB: number): Word[] {
  return run(text).with(1, WITH_TEXT + millionsOfWork * 2 ** 7 + memoryMiB * 2 ** 27)
}

export function runBySha(text: string, args: readonly Word[]): Word[] {
  return ['slotcast.script', BY_SHA, '', shaOf(text), '', 0, ...args]
}

/** Each calls the command in ARGV. */
export const SHORT_SCRIPTS = [
  'return redis.pcall(unpack(ARGV))',
  "redis.call('incr', 'runs') return redis.call(unpack(ARGV))",
  "redis.call('set', 'reply', cjson.encode({redis.pcall(unpack(ARGV)) ~= nil, redis.call('time')}))",
  "redis.pcall(unpack(ARGV)) redis.call('set', 'reply', math.random(1000)) error('on purpose')",
  "redis.setresp(3) redis.call('set', 'reply', type(redis.pcall(unpack(ARGV))))",
]

/** Lua expressions whose text depends on how numbers are printed. */
export const NUMBERS = [
  ...['0.1', '1/3', '-2.5', '0.1+0.2', '1e-7', '5e-324', '3', '-0.0', '1700000000000.25'],
  ...['1e15', '1e17', '-1e17', '2^53', '2^53+2', '2^62', '2^63', '1e21', '1e308', '1/0', '0/0'],
]

/** Each stores the number `n`. */
export const NUMBER_USES = [
  "return redis.pcall('set', 'x', n)",
  "redis.call('del', 'n') return redis.pcall('incrby', 'n', n)",
  "return redis.pcall('hincrbyfloat', 'h', 'sum', n)",
  "return redis.pcall('zadd', 'z', n, n)",
  "return redis.pcall('rpush', 'l', n, tostring(n), n .. '', cmsgpack.pack(n))",
  "return redis.pcall('xadd', 's', '*', 'f', n)",
  "redis.call('set', 'y', 1) redis.pcall('pexpireat', 'y', n) return n",
  "return redis.pcall('set', 'x', select(2, pcall(cjson.encode, {n})))",
]

/**
 * Scripts that write and then reach a bound. Those that count their rounds show any change in the price of work.
 * They find 200 jobs in the sorted set `due`, which raise the bound.
 */
export const STOPPED_SCRIPTS = {
  'work, between a removal and its pushes': `
    local jobs = redis.call('zrange', 'due', 0, -1)
    redis.call('zremrangebyrank', 'due', 0, -1)
    for _, job in ipairs(jobs) do
      for i = 1, 3000 do cjson.decode(cjson.encode({job, i, 0.5})) end
      redis.call('rpush', 'ready', job)
    end`,
  'work, in commands of each type': `
    while true do
      local n = redis.call('incr', 'rounds')
      redis.call('hset', 'h', n % 7, string.format('%d %s', n, string.rep('v', 3000):gsub('v', 'w', 9)))
      redis.call('lpush', 'l', redis.call('hget', 'h', n % 7))
      redis.call('ltrim', 'l', 0, 3)
      redis.call('sadd', 'a', n % 5)
      redis.call('zadd', 'z', n, redis.sha1hex(n % 3))
      redis.call('xadd', 's', 'MAXLEN', 5, '*', 'f', struct.pack('>I4', n))
    end`,
  memory: `
    local all = {}
    while true do all[redis.call('incr', 'held')] = string.rep('m', 2^24 + #all) end`,
  'the depth of a reply': `
    redis.call('incr', 'deep')
    local reply = {}
    for i = 1, 200 do reply = {reply} end
    return reply`,
}
