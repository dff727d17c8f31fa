// A cluster without slots as plain and Sentinel clients see it, while leaders die, pause and are cut off.
//
// More seeds: `npm run sim -- --seeds 1..200 --no-slots refuse`, and the same with `forward`.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { Replica } from '../../src/replica/replica.ts'
import { fullTest } from '../support/full.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import { CLOSED, RedisClient } from './redis-client.ts'
import { runSeed } from './run.ts'

const READONLY = "-READONLY You can't write against a read only replica."
const WHO_LEADS = 'SENTINEL GET-MASTER-ADDR-BY-NAME jobs'

function start(name: string) {
  const scenario = new ElasticScenario(name, { noSlots: 'refuse' })
  const leader = scenario.leader()
  const [follower = 0, third = 0] = scenario.followers()
  const at = (node: NodeId): RedisClient => new RedisClient(scenario, node)
  const cutOff = (node: NodeId): void =>
    scenario.cluster.network.partition(
      [node],
      scenario.cluster.nodes.filter(id => id !== node),
    )
  const successor = (of: NodeId): NodeId => {
    scenario.until('another node leads', () => scenario.leader() !== of)
    return scenario.leader()
  }
  return { scenario, leader, follower, third, at, cutOff, successor }
}

function addressOf(node: NodeId): string[] {
  return ['127.0.0.1', `${7000 + node}`]
}

test('a follower takes a script that cannot write for a read, and passes SCRIPT LOAD on', () => {
  const { leader, follower, at } = start('scripts')
  const text = "return(redis.call('GET','a'))"
  const reader = at(follower)
  at(leader).ask('SET a 1')
  assert.equal(reader.ask(`EVAL ${text} 0`), READONLY)
  const sha = reader.ask(`SCRIPT LOAD ${text}`)
  assert.equal(at(leader).ask(`EVALSHA ${sha} 0`), '1')
  assert.deepEqual(reader.pipeline('MULTI', `EVALSHA_RO ${sha} 0`, 'EXEC').at(-1), ['1'])
  assert.deepEqual(reader.pipeline(`EVAL_RO ${text} 0`, 'READONLY'), ['1', 'OK'])
  assert.equal(reader.ask(`EVAL_RO ${text} 0`), '1')
})

test('the leader takes any keys, and a follower refuses writes and reads what the leader has', () => {
  const { leader, follower, at } = start('roles')
  const [writer, reader] = [at(leader), at(follower)]
  assert.deepEqual(reader.pipeline('SET a 0', 'FLUSHALL', 'BLPOP a 0'), Array(3).fill(READONLY))
  assert.deepEqual(reader.pipeline('MULTI', 'SET a 0', 'EXEC').slice(1), [
    READONLY,
    '-EXECABORT Transaction discarded because of previous errors.',
  ])
  assert.match(String(reader.ask('WAIT 1 0')), /cannot be used with replica instances/)
  for (let i = 0; i < 20; i += 1) {
    assert.equal(writer.ask(`MSET a ${i} b ${i}`), 'OK')
    assert.deepEqual(reader.pipeline('MGET a b', 'DBSIZE'), [[`${i}`, `${i}`], 2])
  }
  assert.deepEqual(reader.pipeline('MULTI', 'GET a', 'EXEC').at(-1), ['19'])
  const script = "return redis.call('GET', 'a')"
  assert.deepEqual(reader.pipeline(['EVAL_RO', script, '0'], ['EVAL', script, '0']), [
    '19',
    READONLY,
  ])
  assert.equal(writer.ask('WAIT 2 0'), 2)
  assert.match(String(writer.ask('CLUSTER SLOTS')), /cluster support disabled/)
  for (const command of ['MOVE-SLOTS 1 5', 'REBALANCE', 'CANCEL 1'])
    assert.match(String(writer.ask(`SLOTCAST ${command}`)), /has no slots/)
  assert.match(
    String(reader.ask('INFO')),
    /loading:0.*role:slave.*link_status:up.*cluster_enabled:0/s,
  )
})

test('a follower that is cut off serves stale reads only after READONLY', () => {
  const { scenario, leader, follower, at, cutOff } = start('stale')
  at(leader).ask('SET a old')
  scenario.pass(1_000)
  cutOff(follower)
  assert.equal(at(leader).ask('SET a new'), 'OK')
  const reader = at(follower)
  assert.match(String(reader.ask('GET a')), /^-(MASTERDOWN|TRYAGAIN) /)
  assert.deepEqual(reader.pipeline('READONLY', 'GET a', 'SET a 1'), ['OK', 'old', READONLY])
  assert.equal(reader.ask(WHO_LEADS), null)
  assert.match(String(reader.ask('SENTINEL MASTERS')), /flags,s_down,o_down,master/)
})

test('a leader that was paused or is cut off does not name itself', () => {
  const { scenario, leader, at, cutOff, successor } = start('no second leader')
  const questions = [WHO_LEADS, 'ROLE', 'INFO replication', 'HELLO', 'SENTINEL MASTERS']
  const claims = (node: NodeId): RegExp =>
    new RegExp(`^127.0.0.1,${7000 + node}$|^master|role[:,]master|port,${7000 + node},`)
  const askAll = (node: NodeId): RedisClient[] => questions.map(each => at(node).send(each))
  for (const client of askAll(leader)) assert.match(String(client.hear()), claims(leader))

  const { process } = scenario.cluster.machine(leader)
  process?.pause()
  const early = askAll(leader)
  const next = successor(leader)
  process?.resume()
  for (const client of early) assert.doesNotMatch(String(client.hear()), claims(leader))

  scenario.pass(2_000)
  cutOff(next)
  const probes: boolean[] = []
  const late = askAll(next)
  scenario.cluster
    .machine(next)
    .process?.run(() => scenario.node(next).leads(does => probes.push(does)))
  for (const client of late) assert.doesNotMatch(String(client.hear()), claims(next))
  scenario.until('the probe is answered', () => probes.length > 0)
  assert.deepEqual(probes, [false])
})

test('a leader that is in a long script still names itself', t => {
  const { leader, at } = start('a busy leader')
  // A script takes no virtual time. Its effect is that no read is served.
  t.mock.method(Replica.prototype, 'serveReads', () => {})
  assert.match(String(at(leader).ask('ROLE')), /^master/)
  assert.deepEqual(at(leader).ask(WHO_LEADS), addressOf(leader))
})

test('a leader that is cut off closes all connections but those of Sentinel, and tells nobody INDOUBT', () => {
  const { scenario, leader, follower, at, cutOff, successor } = start('cut off')
  const [idle, blocked, subscriber, writer] = [at(leader), at(leader), at(leader), at(leader)]
  const listeners = [at(leader), at(follower)]
  idle.ask('PING')
  subscriber.ask('SUBSCRIBE news')
  blocked.send('BLPOP jobs 0')
  for (const listener of listeners) listener.pipeline(WHO_LEADS, 'SUBSCRIBE +switch-master')
  cutOff(leader)
  assert.deepEqual(writer.pipeline('SET a 1', 'PING'), [CLOSED, CLOSED])
  assert.equal(blocked.hear(), CLOSED)
  assert.ok(idle.isClosed && subscriber.isClosed)
  const next = successor(leader)
  scenario.cluster.network.heal()
  scenario.until('all are told', () => listeners.every(({ messages }) => messages.length >= 2))
  const change = [...addressOf(leader), ...addressOf(next)].join(' ')
  for (const { messages } of listeners)
    assert.deepEqual(messages, [
      `+switch-master mymaster ${change}`,
      `+switch-master jobs ${change}`,
    ])
})

test('+switch-master does not reach a client while it asks for the new leader, nor after it has found it', () => {
  const { scenario, leader, follower, at, cutOff, successor } = start('late switch')
  const [early, asker] = [at(follower), at(follower)]
  early.ask('SUBSCRIBE +switch-master')
  cutOff(leader)
  const next = addressOf(successor(leader))
  while (String(asker.ask(WHO_LEADS)) !== String(next)) scenario.pass(1)
  scenario.pass(100)
  assert.deepEqual(early.messages, [])
  const late = at(follower)
  late.ask('SUBSCRIBE +switch-master')
  scenario.until('the early one is told', () => early.messages.length > 0)
  scenario.pass(1_000)
  assert.deepEqual(late.messages, [])
})

test('after SENTINEL FAILOVER exactly the acknowledged writes are done', () => {
  const { scenario, leader, follower, at } = start('failover')
  const writer = at(leader)
  // Leaders move once a second, to nodes that have been up for three.
  scenario.pass(3_900)
  assert.equal(at(follower).ask('SENTINEL FAILOVER mymaster'), 'OK')
  let acknowledged = 0
  while (!writer.isClosed) {
    const replies = writer.pipeline('INCR n', 'INCR n', 'INCR n').filter(each => each !== CLOSED)
    for (const reply of replies) assert.equal(reply, ++acknowledged)
    assert.ok(scenario.scheduler.now < 30_000_000, 'the leader changes')
  }
  assert.deepEqual(at(leader).ask(WHO_LEADS), addressOf(scenario.leader()))
  assert.equal(at(scenario.leader()).ask('GET n'), `${acknowledged}`)
})

test('leadership does not go back by itself, and goes to a home again on request', () => {
  const { scenario, leader, at, successor } = start('steady')
  const [shard] = scenario.map.shards.keys()
  assert.match(String(at(leader).ask(`SLOTCAST TRANSFER ${shard} n${leader}`)), /^version/)
  scenario.cluster.crash(leader, 'kill')
  const next = successor(leader)
  scenario.cluster.start(leader)
  scenario.pass(30_000)
  assert.equal(scenario.leader(), next)
  at(next).ask(`SLOTCAST TRANSFER ${shard} n${leader}`)
  assert.equal(successor(next), leader)
})

test('the option for keyspace events outlasts a failover and a restart', () => {
  const scenario = new ElasticScenario('option', { noSlots: 'refuse', keyspaceEvents: 'E$' })
  const first = scenario.leader()
  scenario.cluster.crash(first, 'kill')
  const leader = scenario.leader()
  scenario.cluster.start(first)
  scenario.pass(2_000)
  const subscribers = [first, leader].map(node => new RedisClient(scenario, node))
  for (const each of subscribers) {
    assert.deepEqual(each.ask('CONFIG GET notify-keyspace-events'), [
      'notify-keyspace-events',
      '$E',
    ])
    each.ask('SUBSCRIBE __keyevent@0__:set')
  }
  new RedisClient(scenario, leader).ask('SET a 1')
  scenario.pass(500)
  for (const { messages } of subscribers) assert.deepEqual(messages, ['__keyevent@0__:set a'])
})

test('messages and keyspace events reach subscribers on all nodes', () => {
  const { scenario, leader, follower, at } = start('messages')
  const subscribers = scenario.cluster.nodes.map(at)
  for (const each of subscribers)
    each.pipeline('CONFIG SET notify-keyspace-events KA', 'SUBSCRIBE news __keyspace@0__:a')
  scenario.pass(500)
  at(follower).ask('PUBLISH news hello')
  scenario.pass(500)
  at(leader).ask('SET a 1')
  scenario.pass(1_000)
  for (const { messages } of subscribers)
    assert.deepEqual(messages, ['news hello', '__keyspace@0__:a set'])
})

test('a new node replaces the leader, and passes reads on while it has no copy', () => {
  const { scenario, leader, at } = start('replace')
  at(leader).ask('SET a 1')
  const joined = scenario.join()
  assert.deepEqual(at(joined).pipeline('READONLY', 'GET a', WHO_LEADS), [
    'OK',
    '1',
    addressOf(leader),
  ])
  scenario.drain(leader)
  scenario.remove(leader)
  assert.deepEqual(at(joined).pipeline('READONLY', 'GET a'), ['OK', '1'])
  assert.equal(scenario.map.shards.size, 1)
  assert.equal(at(scenario.leader()).ask('INCR a'), 2)
})

fullTest('random runs pass all checkers', () => {
  for (const [seed, noSlots] of [
    [1, 'refuse'],
    [4, 'forward'],
  ] as const) {
    const { failure, scenario } = runSeed(seed, { noSlots, isOperated: seed % 2 === 0 })
    assert.equal(failure, null, `${scenario.slice(-20).join('\n')}\nseed ${seed}: ${failure}`)
  }
})
