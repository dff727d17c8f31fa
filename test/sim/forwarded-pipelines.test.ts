// Followers that pass the commands of RESP clients on to the leader (`cluster.forward_writes`).

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { CLOSED, RedisClient } from './redis-client.ts'
import { Scenario } from './scenario.ts'

const MiB = 1024 * 1024

function start(name: string) {
  const scenario = new Scenario(name, { noSlots: 'forward' })
  const leader = scenario.leader()
  const [follower = 0, third = 0] = scenario.followers()
  const at = (node: NodeId): RedisClient => new RedisClient(scenario, node)
  const openAt = (node: NodeId): number => {
    const { outgoing = 0, incoming = 0 } =
      scenario.cluster.front(node)?.broker.forwarder.peers.open ?? {}
    return outgoing + incoming
  }
  return { scenario, leader, follower, third, at, openAt }
}

/** Each line is sent as one pipeline. */
const LINES = [
  'SET a 1, GET a, INCR a, PING, GET a, LPUSH a x, DEL a b, NOSUCH, GET, XINFO HELP',
  'SELECT 3, SET a three, SELECT 0, GET a, SELECT 3, GET a, KEYS *, SCAN 0, DBSIZE, SELECT 0',
  'MULTI, SET t 1, SELECT 5, SET t 5, PING, PUBLISH c m, EXEC, GET t, SELECT 0, GET t',
  'MULTI, INCR t, LPOP t, EXEC, MULTI, INCR t, NOSUCH, EXEC, MULTI, INCR t, DISCARD, GET t',
  'MULTI, EXEC, EXEC, MULTI, MULTI, WATCH t, GET t, EXEC, MULTI, SHUTDOWN, EXEC',
  'WATCH t, INCR t, MULTI, INCR t, EXEC, WATCH t, GET t, MULTI, INCR t, EXEC',
  'WATCH t, INCR t, UNWATCH, MULTI, INCR t, EXEC, WATCH t u, WATCH v, SET v 1, MULTI, EXEC',
  'SELECT 2, WATCH t, SELECT 0, INCR t, MULTI, GET t, EXEC',
  'RPUSH l 1 2, BLPOP l 0, BLPOP l 0, BLPOP l 0.05, WAIT 2 0, HSET h f v, HGETALL h, ZADD z 1.5 m',
  'ZSCORE z m, XADD s 1-1 f v, XREAD BLOCK 0 STREAMS s 0, SPUBLISH c m, FLUSHALL, DBSIZE',
].map(line => line.split(', '))
const PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])"
const NESTED = 'local t = {} for i = 1, 100 do t = {t} end return t'
const SHA = createHash('sha1').update(PUSH).digest('hex')
const SCRIPTS = [
  ...[`EVALSHA ${SHA} 1 l a`, ['SCRIPT', 'LOAD', PUSH], `SCRIPT EXISTS ${SHA}`, 'SELECT 1'],
  ...[`EVALSHA ${SHA} 1 l a`, 'MULTI', ['EVAL', PUSH, '1', 'l', 'b'], 'EXEC', 'LRANGE l 0 -1'],
  ...[
    ['EVAL', NESTED, '0'],
    ['EVAL', "return {err='CLUSTERDOWN ' .. redis.call('INCR', 'n')}", '0'],
  ],
  ...['SCRIPT FLUSH', 'FLUSHALL'],
]

test('a client of a follower gets the replies that a client of the leader gets', () => {
  const { scenario, leader, follower, at, openAt } = start('pipelines same')
  const [direct, forwarded] = [at(leader), at(follower)].map(client =>
    [...LINES, SCRIPTS].map(commands => client.pipeline(...commands)),
  )
  assert.deepEqual(forwarded, direct)
  assert.ok(!direct?.flat().includes(CLOSED))
  scenario.pass(100)
  assert.equal(openAt(leader) + openAt(follower), 0)
})

test('a long pipeline keeps its order, also with large commands and more replies than one message takes', () => {
  const { follower, at } = start('pipelines long')
  const client = at(follower)
  const large = 'x'.repeat(2 * MiB)
  const commands = Array.from({ length: 3_000 }, (_, i) =>
    i % 1_000 === 500 ? ['RPUSH', 'l', large] : ['RPUSH', 'l', `${i}`],
  )
  assert.deepEqual(
    client.pipeline(...commands),
    commands.map((_, i) => i + 1),
  )
  const replies = client.pipeline('INCR n', ...Array(20).fill('LINDEX l 500'))
  assert.equal(replies.filter(each => each === large).length, 20)
  assert.equal(client.ask('GET n'), '1')
  const queued = Array(2_500).fill('INCR n')
  assert.equal(client.pipeline('MULTI', ...queued, 'EXEC', 'GET n').at(-1), '2501')
})

test('a blocked command waits at the leader, and takes nothing once its client has left', () => {
  const { scenario, leader, follower, at, openAt } = start('pipelines blocked')
  const [gone, waiting] = [at(follower).send('BLPOP jobs 0'), at(follower)]
  scenario.pass(100)
  waiting.send('BLPOP jobs 0')
  scenario.pass(20_000)
  gone.leave()
  scenario.pass(100)
  assert.equal(at(leader).ask('RPUSH jobs a b'), 2)
  assert.deepEqual(waiting.hear(), ['jobs', 'a'])
  assert.equal(at(leader).ask('LLEN jobs'), 1)
  assert.equal(openAt(leader) + openAt(follower), 0)
})

test('each command of a pipeline has the rights of the user that sent it', () => {
  const { scenario, leader, follower, at } = start('pipelines rights')
  at(leader).ask('ACL SETUSER ann on >secret ~ann:* +@all')
  scenario.pass(500)
  const client = at(follower)
  const replies = client.pipeline(
    'SET b 1',
    'AUTH ann secret',
    'SET ann:a 1',
    'SET b 2',
    'GET ann:a',
  )
  assert.deepEqual(replies.toSpliced(3, 1), ['OK', 'OK', 'OK', '1'])
  assert.match(String(replies[3]), /^-NOPERM /)
  assert.match(String(client.pipeline('MULTI', 'CLIENT SETNAME x')[1]), /cannot be forwarded/)
})

test('through planned changes of the leader no connection ends, and each write is done once', () => {
  const { scenario, at } = start('pipelines transfer')
  const clients = scenario.followers().map(at)
  // Leaders move once a second, to nodes that have been up for three.
  scenario.pass(3_900)
  let count = 0
  const watcher = at(scenario.followers()[0] ?? 0)
  watcher.ask('WATCH untouched')
  const from = scenario.leader()
  assert.equal(at(from).ask('SENTINEL FAILOVER mymaster'), 'OK')
  for (let after = 0; after < 20; after += scenario.leader() === from ? 0 : 1) {
    for (const client of clients)
      assert.deepEqual(client.pipeline('INCR n', 'INCR n'), [++count, ++count])
    assert.ok(scenario.scheduler.now < 30_000_000, 'the leader changes')
  }
  assert.deepEqual(watcher.pipeline('MULTI', 'INCR n', 'EXEC').at(-1), [count + 1])
})

test('when the leader hangs, a read goes to the next one, and a write in doubt closes its connection', () => {
  const { scenario, leader, follower, at } = start('pipelines hangs')
  const [reader, writer, idle] = [at(follower), at(follower), at(leader)]
  assert.equal(writer.ask('SET a 1'), 'OK')
  const { process } = scenario.cluster.machine(leader)
  process?.pause()
  reader.send('GET a')
  assert.deepEqual(writer.pipeline('INCR n', 'PING'), [CLOSED, CLOSED])
  assert.equal(reader.hear(), '1')
  process?.resume()
  scenario.pass(1_000)
  assert.equal(idle.ask('INCR a'), 2)
})

test('a leader that is cut off lets its clients go, although it could forward', () => {
  const { scenario, leader, follower, third, at } = start('pipelines cut off')
  const idle = at(leader)
  assert.equal(idle.ask('SET a 1'), 'OK')
  scenario.cluster.network.partition([leader], [follower, third])
  scenario.until('the connection is closed', () => idle.isClosed)
})

test('without a majority a command is refused after a while, and the connection stays', () => {
  const { scenario, leader, follower, third, at } = start('pipelines alone')
  for (const node of [leader, third]) scenario.cluster.crash(node, 'kill')
  scenario.pass(1_000)
  const client = at(follower)
  assert.match(String(client.ask('SET a 1')), /^-MASTERDOWN /)
  client.send('SET a 2')
  scenario.cluster.start(third)
  assert.equal(client.hear(), 'OK')
})
