// Clients that write a popped job to another key, as Celery's workers and Sidekiq's poller do, while their leader fails.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { variants } from '../support/full.ts'
import {
  ask,
  begin,
  crashAll,
  cut,
  EVENTS_MAX,
  failOver,
  isMarkUnderWay,
  kill,
  pause,
  replicaOn,
  transfer,
} from './pop-faults.ts'
import { RedisClient } from './redis-client.ts'
import { Scenario } from './scenario.ts'

const WINDOW_MS = 2_000
const CELERY_POP = 'BRPOP tasks tasks\x06\x163 1'
const TAKE_DUE = `
  local jobs = redis.call('zrangebyscore', KEYS[1], '-inf', ARGV[1], 'limit', 0, 1)
  if jobs[1] then redis.call('zrem', KEYS[1], jobs[1]) return jobs[1] end`
const SIDEKIQ_POP = ['EVAL', TAKE_DUE, '1', 'due', '5']
const killAll = crashAll('kill')

function start(name: string, redeliverWindowMs = WINDOW_MS): Scenario {
  const knobs = { noSlots: 'refuse', redeliversPops: true, redeliverWindowFor: 'relayed' } as const
  return new Scenario(name, { ...knobs, redeliverWindowMs })
}

function connect(scenario: Scenario): RedisClient {
  const client = new RedisClient(scenario, scenario.leader())
  client.ask('SELECT 1')
  return client
}

for (const [name, fault] of variants(Object.entries({ kill, pause, cut, killAll }))) {
  test(`lost-by-the-poller: a script's job is kept, at whichever moment its leader fails: ${name}`, () => {
    const scenario = start(`script-${name}`, 0)
    const counts = Array.from({ length: EVENTS_MAX }, (_, events) => {
      ask(scenario, 'ZADD due 1.5 job 9 later')
      scenario.pass(50)
      const poller = begin(scenario, SIDEKIQ_POP, events)
      const mayRepeat = fault === kill && isMarkUnderWay(scenario)
      failOver(scenario, fault)
      const got = poller.hasHeard && poller.hear() === 'job' ? 1 : 0
      const left = String(ask(scenario, 'ZRANGE due 0 -1 WITHSCORES'))
      assert.match(left, /^(job,1.5,)?later,9$/)
      return Math.min(got + (left === 'later,9' ? 0 : 1), mayRepeat ? 1 : 2)
    })
    assert.ok(!counts.includes(0), counts.join(''))
    if (fault !== cut) assert.ok(!counts.includes(2), counts.join(''))
  })
}

for (const [name, fault] of variants(Object.entries({ kill, pause, cut, transfer, killAll }), 2)) {
  test(`relayed pops come back within their window, and other pops do not: ${name}`, () => {
    const scenario = start(`relayed-${name}`)
    ask(scenario, 'RPUSH tasks task', 'RPUSH jobs a b', 'ZADD due 1 job')
    scenario.pass(4_000)
    for (const pop of ['BRPOP jobs 0', CELERY_POP, SIDEKIQ_POP, 'BRPOP jobs 0']) ask(scenario, pop)
    scenario.pass(50)
    failOver(scenario, fault)
    const sizes = ['LLEN tasks', 'ZCARD due', 'LLEN jobs'].map(size => ask(scenario, size))
    assert.deepEqual(sizes, [1, 1, 0])
  })
}

test('a window ends when its client pops again, and not by its other scripts', () => {
  const scenario = start('again')
  const waiting = connect(scenario).send(CELERY_POP)
  scenario.pass(50)
  ask(scenario, 'RPUSH tasks task', 'ZADD due 1 first 2 second')
  assert.deepEqual(waiting.hear(), ['tasks', 'task'])
  const poller = connect(scenario)
  for (const job of ['first', 'second']) {
    assert.equal(poller.ask(SIDEKIQ_POP), job)
    poller.ask(['EVAL', "redis.call('LPUSH', 'queue', ARGV[1])", '0', job])
  }
  // This pop only waits, so no entry follows that could carry the mark.
  waiting.send(CELERY_POP)
  scenario.pass(2)
  failOver(scenario, kill)
  assert.deepEqual([ask(scenario, 'LLEN tasks'), ask(scenario, 'ZRANGE due 0 -1')], [0, ['second']])
})

test('a script takes nothing for a client that has left', () => {
  const scenario = start('left')
  ask(scenario, 'ZADD due 1 job')
  for (const node of scenario.cluster.nodes)
    scenario.cluster.machine(node).disk.faults.latency = () => 20
  const poller = connect(scenario).send(SIDEKIQ_POP)
  scenario.pass(10)
  poller.leave()
  scenario.pass(500)
  assert.equal(ask(scenario, 'ZCARD due'), 1)
})

test('all nodes end again while the new leader puts a pop back', () => {
  const scenario = start('twice')
  for (let events = 0; events < EVENTS_MAX; events += 1) {
    ask(scenario, 'DEL tasks', 'RPUSH tasks task', CELERY_POP)
    scenario.pass(50)
    const followers = scenario.followers()
    kill(scenario, scenario.leader())
    scenario.until('another node leads', () =>
      followers.some(id => replicaOn(scenario, id).isLeader),
    )
    for (let i = 0; i < events; i += 1) scenario.scheduler.step()
    killAll(scenario, 0)()
    scenario.pass(6_000)
    assert.notEqual(ask(scenario, 'LLEN tasks'), 0, `after ${events} events`)
  }
})
