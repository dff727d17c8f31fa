// Libraries of functions on whole nodes (docs/internals/decisions/0037). The invariants compare the replicas.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { META_SHARD } from '../../src/base/types.ts'
import { slotsOf } from './elastic-scenario.ts'
import { MOVING, MoveScenario, SOURCE, TARGET } from './move-scenario.ts'
import { formatPlain } from './plain.ts'
import { RedisClient } from './redis-client.ts'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'

const KEY = `${MOVING}n`

/** `add` returns the version, how often this Lua state was called, and the counter. */
function library(version: number): string {
  return `#!lua name=counter
local calls = 0
redis.register_function('add', function(keys)
  calls = calls + 1
  return {${version}, calls, redis.call('INCR', keys[1])}
end)
redis.register_function('long', function(keys, args)
  redis.call('INCR', keys[1])
  for i = 1, tonumber(args[1]) do calls = calls + 1 end
  return calls
end)
redis.register_function{function_name = 'get', flags = {'no-writes'}, callback = function(keys)
  return {${version}, redis.call('GET', keys[1])}
end}`
}

function load(story: MoveScenario, node: number, version: number): void {
  const reply = story.say(story.line(node), 'FUNCTION', 'LOAD', 'REPLACE', library(version))
  assert.equal(reply, 'counter')
}

test('a library holds through crashes, snapshots and slot moves, and in a new shard on a new node', () => {
  const storage = { ...PLAIN_KNOBS.storage, snapshotLogBytes: 16 * 1024, logTailBytes: 0 }
  const story = new MoveScenario('functions', { storage })
  const client = story.client()
  let count = 0
  const add = (version: number): void => {
    count += 1
    const producer = { id: 'p', epoch: 1, sequence: count }
    const { reply } = story.ask(client, ['FCALL', 'add', '1', KEY], { key: KEY, producer })
    assert.deepEqual(reply, [version, 1, count])
  }
  load(story, 3, 1)
  add(1)

  story.cluster.crash(SOURCE, 'kill')
  add(1)
  const padded = `${library(2)} -- ${'x'.repeat(20_000)}`
  for (let i = 0; i < 4; i += 1) story.say(story.line(1), 'FUNCTION', 'LOAD', 'REPLACE', padded + i)
  story.pad(2)
  add(2)
  story.cluster.start(SOURCE)
  story.settle()
  for (const shard of [META_SHARD, SOURCE])
    assert.ok((story.replica(SOURCE, shard)?.installed ?? 0) > 0, `a snapshot of shard ${shard}`)
  story.lead(SOURCE, SOURCE)
  add(2)

  story.moveSlots(slotsOf(MOVING), TARGET)
  add(2)
  const node = story.join()
  const shard = story.meta({ kind: 'SHARD', home: node })
  story.moveSlots(slotsOf(MOVING), shard)
  story.settle()
  story.lead(shard, node)
  add(2)

  for (const id of story.running) story.cluster.crash(id, 'power')
  for (const id of story.cluster.members) story.cluster.start(id)
  story.settle()
  add(2)
  story.finish()
})

test('a node that has not heard of an acknowledged library does not call the one before', () => {
  const story = new MoveScenario('stale library')
  const [line, copy] = [story.line(SOURCE), story.line(3)]
  story.say(copy, 'READONLY')
  for (let version = 1; version <= 5; version += 1) {
    load(story, 1 + (version % 3), version)
    assert.deepEqual(story.say(line, 'FCALL', 'add', '1', KEY), [version, 1, version])
    assert.deepEqual(story.say(copy, 'FCALL', 'get', '1', KEY), [version, String(version)])
  }
  // A call without keys needs no other node, so only the lease keeps it from running.
  const keyless = (version: number) =>
    `#!lua name=keyless\nredis.register_function('version', function() return ${version} end)`
  story.say(story.line(1), 'FUNCTION', 'LOAD', keyless(1))
  assert.equal(story.say(copy, 'FCALL', 'version', '0'), 1)
  story.cluster.network.partition([1, 2], [3])
  story.say(story.line(1), 'FUNCTION', 'LOAD', 'REPLACE', keyless(2))
  assert.match(formatPlain(story.say(copy, 'FCALL', 'version', '0')), /CLUSTERDOWN/)
  for (const words of ['MULTI', 'FCALL version 0']) story.say(copy, ...words.split(' '))
  assert.match(formatPlain(story.say(copy, 'EXEC')), /EXECABORT.*CLUSTERDOWN/)
  story.cluster.network.heal()
  assert.equal(story.say(copy, 'FCALL', 'version', '0'), 2)
  story.finish()
})

test('a change may be sent to all nodes at once, as clients of a cluster do', () => {
  const story = new MoveScenario('all nodes')
  const toAll = (...words: string[]) => {
    const lines = story.running.map(node => story.line(node))
    for (const line of lines) line.send(...words)
    story.until('all have answered', () => lines.every(({ replies }) => replies.length > 0))
    return lines.map(({ replies }) => formatPlain(replies[0] ?? null))
  }
  assert.equal(
    toAll('FUNCTION', 'LOAD', library(1)).filter(reply => /^"?counter/.test(reply)).length,
    3,
  )
  for (const reply of toAll('FUNCTION', 'LOAD', library(2))) assert.match(reply, /already exists/)
  for (const reply of toAll('FUNCTION', 'DELETE', 'counter')) assert.match(reply, /OK/)
  for (const reply of toAll('FCALL', 'add', '0')) assert.match(reply, /Function not found/)
  story.finish()
})

test('a long function pauses, and one that reaches the limit is undone', () => {
  const story = new MoveScenario('long function')
  const line = story.line(SOURCE)
  load(story, SOURCE, 1)
  story.say(line, 'CONFIG', 'SET', 'script-work-max', '60')
  assert.equal(story.say(line, 'FCALL', 'long', '1', KEY, '1000000'), 1_000_000)
  const stopped = story.say(line, 'FCALL', 'long', '1', KEY, '1e12')
  assert.match(formatPlain(stopped), /stopped after 60000000 units of work; nothing was changed/)
  assert.deepEqual(story.say(line, 'FCALL', 'add', '1', KEY), [1, 1, 2])
  story.finish()
})

test('without slots a follower forwards calls, and answers as the leader does', () => {
  const story = new Scenario('forwarded functions', { noSlots: 'forward' })
  const [follower = 0] = story.followers()
  const [direct, forwarded] = [story.leader(), follower].map(node =>
    new RedisClient(story, node).pipeline(
      ['FUNCTION', 'LOAD', library(1)],
      ...['FCALL add 1 n', 'MULTI', 'FCALL add 1 n', 'FCALL none 0', 'EXEC', 'FCALL_RO get 1 n'],
      ...['FUNCTION FLUSH', 'FCALL add 1 n', 'FLUSHALL'],
    ),
  )
  assert.deepEqual(forwarded, direct)
  assert.match(JSON.stringify(direct), /counter.*1,1,1.*1,1,2.*not found.*not found/)
  story.finish()
})
