// A leader without slots fails at each moment of a blocking pop (`cluster.redeliver_pops`).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { NodeId } from '../../src/base/types.ts'
import { variants } from '../support/full.ts'
import { ElasticScenario } from './elastic-scenario.ts'
import {
  ask,
  begin,
  crashAll,
  cut,
  EVENTS_MAX,
  type Fault,
  failOver,
  isMarkUnderWay,
  kill,
  pause,
  replicaOn,
  start,
  transfer,
} from './pop-faults.ts'
import { CLOSED, RedisClient } from './redis-client.ts'
import { Scenario } from './scenario.ts'

/**
 * For each moment of the fault: how often the popped element exists afterwards, with its worker or in its list.
 * A second copy is not counted if a kill has met the mark on its way.
 */
function copies(scenario: Scenario, fault: Fault): number[] {
  return Array.from({ length: EVENTS_MAX }, (_, events) => {
    ask(scenario, 'DEL jobs', 'RPUSH jobs last next done', 'BRPOP jobs 0')
    scenario.pass(250)
    const worker = begin(scenario, 'BRPOP jobs 0', events)
    const mayRepeat = fault === kill && isMarkUnderWay(scenario)
    failOver(scenario, fault)
    const got = worker.hasHeard && Array.isArray(worker.hear()) ? 1 : 0
    const left = String(ask(scenario, 'LRANGE jobs 0 -1'))
    assert.match(left, /^last(,next)?$/)
    return Math.min(got + (left === 'last' ? 0 : 1), mayRepeat ? 1 : 2)
  })
}

const killAll = crashAll('kill')
const powerLoss = crashAll('power-hard')

for (const [name, fault] of variants(Object.entries({ kill, pause, cut, killAll, powerLoss }))) {
  test(`no element is lost, at whichever moment of a pop its leader fails: ${name}`, () => {
    const counts = copies(start(name), fault)
    assert.ok(!counts.includes(0), counts.join(''))
    // A cut drops a mark that is on its way, while the reply arrives. A loss of power drops one that is not synced.
    if (fault === powerLoss) return
    if (fault !== cut) assert.ok(!counts.includes(2), counts.join(''))
    assert.equal(counts.at(-1), 1)
  })
}

for (const [name, fault] of variants(Object.entries({ kill, pause, cut, transfer }), 2)) {
  test(`lost-before-it-was-stored: only the pops within the window come back: ${name}`, () => {
    const knobs = { noSlots: 'refuse', redeliversPops: true, redeliverWindowMs: 2_000 } as const
    const scenario = new Scenario(`window-${name}`, knobs)
    ask(scenario, 'RPUSH jobs last second first old')
    scenario.pass(4_000)
    for (const ms of [1_900, 100, 100]) {
      ask(scenario, 'BRPOP jobs 0')
      scenario.pass(ms)
    }
    failOver(scenario, fault)
    assert.deepEqual(ask(scenario, 'LRANGE jobs 0 -1'), ['last', 'second', 'first'])
    // They come back once, and the window of the last pop ends without a further command.
    ask(scenario, 'BRPOP jobs 0')
    scenario.pass(2_100)
    failOver(scenario, fault)
    assert.equal(ask(scenario, 'LLEN jobs'), 2)
  })
}

test('a window that ends while the shard has no leader keeps its pop', () => {
  const knobs = { noSlots: 'refuse', redeliversPops: true, redeliverWindowMs: 4_000 } as const
  const scenario = new Scenario('leaderless', knobs)
  ask(scenario, 'RPUSH jobs a', 'BRPOP jobs 0')
  for (const node of scenario.cluster.nodes) cut(scenario, node)
  scenario.pass(6_000)
  scenario.cluster.network.heal()
  scenario.pass(4_000)
  assert.equal(ask(scenario, 'LLEN jobs'), 1)
})

test('window-ended-amid-a-handover: a pop comes back if the write after it was never committed', () => {
  const knobs = { noSlots: 'refuse', redeliversPops: true, redeliverWindowMs: 100 } as const
  const scenario = new Scenario('slow-handover', knobs)
  ask(scenario, 'RPUSH jobs a')
  scenario.pass(4_000)
  const old = scenario.leader()
  const [next = 0] = scenario.followers()
  const { cluster } = scenario
  const store = new RedisClient(scenario, old)
  cluster.machine(next).disk.faults.latency = () => 150
  assert.deepEqual(ask(scenario, 'BRPOP jobs 0'), ['jobs', 'a'])
  cluster.machine(old).process?.run(() => replicaOn(scenario, old).transferLeader(next))
  store.send('HSET unacked a 1')
  scenario.pass(4_000)
  cluster.machine(next).mendDisk()
  assert.deepEqual([scenario.leader(), store.hear(), ask(scenario, 'LLEN jobs')], [next, CLOSED, 1])
})

test('without the setting a killed leader loses an element, and none is delivered twice', () => {
  const counts = copies(start('off', false), kill)
  assert.ok(counts.includes(0) && !counts.includes(2), counts.join(''))
})

test('a second failure does not lose what the next leader is putting back', () => {
  const scenario = start('twice')
  for (let events = 0; events < EVENTS_MAX; events += 1) {
    ask(scenario, 'DEL due', 'ZADD due 1 a 2 b 3 c')
    const first = scenario.leader()
    const followers = scenario.followers().map(id => replicaOn(scenario, id))
    const index = replicaOn(scenario, first).raft.lastIndex + 1
    const worker = begin(scenario, 'BZMPOP 0 1 due MIN COUNT 2', 0)
    scenario.until('both have the pop', () =>
      followers.every(({ raft }) => raft.lastIndex >= index),
    )
    const resume = pause(scenario, first)
    scenario.until('another node leads', () => followers.some(({ isLeader }) => isLeader))
    for (let i = 0; i < events; i += 1) scenario.scheduler.step()
    const restart = kill(scenario, followers.find(({ isLeader }) => isLeader)?.leader ?? 0)
    resume()
    scenario.pass(4_000)
    restart()
    scenario.pass(2_000)
    const left = String(ask(scenario, 'ZRANGE due 0 -1'))
    // The first leader answers if the mark of the second was lost. The third then puts the elements back all the same.
    assert.match(
      left,
      worker.hear() === CLOSED ? /^a,b,c$/ : /^(a,b,)?c$/,
      `after ${events} events`,
    )
  }
})

test('answered pops stay done through failovers and a restart of all nodes', () => {
  const scenario = start('answered')
  const { cluster } = scenario
  ask(scenario, 'RPUSH jobs a b c d e f')
  const restartAll = (): void => {
    for (const end of cluster.nodes.map(node => kill(scenario, node))) end()
    scenario.pass(4_000)
  }
  const transfer = (): void => {
    scenario.pass(4_000)
    const leader = scenario.leader()
    assert.equal(ask(scenario, 'SENTINEL FAILOVER mymaster'), 'OK')
    scenario.pass(4_000)
    assert.notEqual(scenario.leader(), leader)
  }
  const failures = [kill, cut, pause].map(fault => () => failOver(scenario, fault))
  for (const [i, fail] of [restartAll, transfer, ...failures].entries()) {
    ask(scenario, 'BLPOP jobs 0')
    scenario.pass(50)
    fail()
    assert.equal(ask(scenario, 'LLEN jobs'), 5 - i)
  }
})

test('answered-after-a-pause: a leader that resumes does not answer a pop that the next one has put back', () => {
  for (const seed of variants(['a', 'b', 'c'])) {
    const counts = copies(start(`resumed-${seed}`), pause)
    assert.match(counts.join(''), /^1+$/)
  }
})

test('a leader with slow disks answers a pop late, or puts it back if its client has left by then', () => {
  const scenario = start('slow')
  const { cluster } = scenario
  for (let events = 0; events < EVENTS_MAX; events += 1) {
    ask(scenario, 'DEL jobs', 'RPUSH jobs a')
    const leader = replicaOn(scenario, scenario.leader())
    const index = leader.raft.lastIndex + 1
    const worker = begin(scenario, 'BRPOP jobs 0', 0)
    for (const node of cluster.nodes) cluster.machine(node).disk.faults.latency = () => 700
    scenario.until('the pop is applied', () => leader.applied >= index)
    for (const node of cluster.nodes) cluster.machine(node).mendDisk()
    for (let i = 0; i < events; i += 1) scenario.scheduler.step()
    const hasHeard = worker.hasHeard
    if (events === 0 || events === EVENTS_MAX - 1) assert.equal(hasHeard, events > 0)
    worker.leave()
    scenario.pass(4_000)
    assert.equal(ask(scenario, 'LLEN jobs'), hasHeard ? 0 : 1)
  }
})

test('an answered pop stays done through a loss of power, once its mark is synced', () => {
  const scenario = start('synced')
  ask(scenario, 'RPUSH jobs a b', 'BRPOP jobs 0')
  scenario.pass(250)
  failOver(scenario, powerLoss)
  assert.equal(ask(scenario, 'LLEN jobs'), 1)
})

test('a mark from before a run without the setting puts nothing back', () => {
  const scenario = start('interrupted')
  const { cluster } = scenario
  ask(scenario, 'RPUSH jobs a b', 'BRPOP jobs 0')
  Object.assign(cluster.knobs, { redeliversPops: false })
  for (const node of scenario.followers()) {
    kill(scenario, node)()
    scenario.pass(2_000)
  }
  const followers = scenario.followers()
  ask(scenario, 'BRPOP jobs 0')
  scenario.pass(250)
  Object.assign(cluster.knobs, { redeliversPops: true })
  killAll(scenario, 0)
  for (const node of followers) cluster.start(node)
  scenario.pass(6_000)
  assert.equal(ask(scenario, 'LLEN jobs'), 0)
})

test('a follower that has missed a mark learns it from the voter that elects it', () => {
  const scenario = start('missed')
  for (let round = 0; round < 8; round += 1) {
    ask(scenario, 'RPUSH jobs a')
    const leader = scenario.leader()
    const [deaf = 0] = scenario.followers()
    const { raft } = replicaOn(scenario, deaf)
    const index = replicaOn(scenario, leader).raft.lastIndex + 1
    const worker = begin(scenario, 'BLPOP jobs 0', 0)
    scenario.until('it has the pop', () => raft.lastIndex >= index)
    scenario.cluster.network.partition([leader], [deaf])
    assert.deepEqual(worker.hear(), ['jobs', 'a'])
    scenario.pass(50)
    failOver(scenario, cut)
    assert.equal(ask(scenario, 'LLEN jobs'), 0)
  }
})

test('mark-before-forwarded-reply: the reply to a forwarded pop leaves before its mark', () => {
  const scenario = new Scenario('forwarded', { noSlots: 'forward', redeliversPops: true })
  const worker = new RedisClient(scenario, scenario.followers()[0] ?? 0)
  worker.ask('RPUSH jobs a')
  scenario.pass(50)
  const sent: string[] = []
  scenario.cluster.network.onSend = (_from, _to, { forwarding, replyMark }) => {
    if (forwarding) sent.push('forwarding')
    if (replyMark) sent.push('mark')
  }
  assert.deepEqual(worker.ask('BRPOP jobs 0'), ['jobs', 'a'])
  assert.deepEqual(sent, ['forwarding', 'forwarding', 'mark', 'mark'])
})

test('popped-before-the-first-mark: a leader fails with a pop before it has applied anything', () => {
  const scenario = start('young')
  ask(scenario, 'RPUSH jobs a')
  const [next = 0] = scenario.followers()
  const young = replicaOn(scenario, next)
  const others = scenario.cluster.nodes.filter(id => id !== next)
  const worker = new RedisClient(scenario, next)
  worker.ask('SELECT 1')
  scenario.pass(4_000)
  const old = scenario.leader()
  scenario.cluster.machine(old).process?.run(() => replicaOn(scenario, old).transferLeader(next))
  scenario.until('it has won', () => young.raft.role === 'leader')
  for (const id of others) scenario.cluster.machine(id).disk.faults.latency = () => 200
  const index = young.raft.lastIndex + 1
  scenario.until('it leads', () => young.isLeader)
  worker.send('BRPOP jobs 0')
  scenario.until('both have the pop', () =>
    others.every(id => replicaOn(scenario, id).raft.lastIndex >= index),
  )
  for (const id of others) scenario.cluster.machine(id).mendDisk()
  failOver(scenario, kill)
  assert.deepEqual([worker.hasHeard, ask(scenario, 'LLEN jobs')], [false, 1])
})

/** Has the leader give `next` a pop and its leadership, while its own disk is too slow to apply the pop. */
function handOverAmidPop(scenario: Scenario, next: NodeId): RedisClient {
  const old = scenario.leader()
  const machine = scenario.cluster.machine(old)
  const { raft } = replicaOn(scenario, old)
  const index = raft.lastIndex + 1
  machine.disk.faults.latency = () => 200
  const worker = begin(scenario, 'BRPOP jobs 0', 0)
  scenario.until('the pop is proposed', () => raft.lastIndex >= index)
  machine.process?.run(() => replicaOn(scenario, old).transferLeader(next))
  scenario.until('it leads', () => replicaOn(scenario, next).isLeader)
  machine.mendDisk()
  scenario.pass(2_000)
  return worker
}

test('withheld-for-nobody: a leader writes the reply if the next one lacks the setting', () => {
  const scenario = start('mixed')
  const [next = 0] = scenario.followers()
  Object.assign(scenario.cluster.knobs, { redeliversPops: false })
  kill(scenario, next)()
  ask(scenario, 'RPUSH jobs a')
  scenario.pass(4_000)
  assert.deepEqual(handOverAmidPop(scenario, next).hear(), ['jobs', 'a'])
})

test('a handover amid a pop puts its element back, also by a node that has restarted', () => {
  const scenario = start('restarted')
  const [next = 0] = scenario.followers()
  kill(scenario, next)()
  ask(scenario, 'RPUSH jobs a')
  scenario.pass(4_000)
  assert.deepEqual(
    [handOverAmidPop(scenario, next).hear(), ask(scenario, 'LLEN jobs')],
    [CLOSED, 1],
  )
})

test('joined-without-a-mark: a new replica keeps the first pop that it applies', () => {
  const scenario = new ElasticScenario('joined', { noSlots: 'refuse', redeliversPops: true })
  ask(scenario, 'RPUSH jobs a')
  const next = scenario.join()
  scenario.drain(scenario.followers().find(id => id !== next) ?? 0)
  assert.deepEqual(
    [handOverAmidPop(scenario, next).hear(), ask(scenario, 'LLEN jobs')],
    [CLOSED, 1],
  )
})

test('marked-at-a-stop: a leader that stops does not mark what it has failed to put back', () => {
  const scenario = start('stopped')
  const { cluster } = scenario
  ask(scenario, 'RPUSH jobs a')
  scenario.pass(4_000)
  const first = scenario.leader()
  const followers = scenario.followers().map(id => replicaOn(scenario, id))
  const index = replicaOn(scenario, first).raft.lastIndex + 1
  begin(scenario, 'BRPOP jobs 0', 0)
  // Or the leader might answer the pop before the spare follower has it.
  cluster.network.filters.push((_from, to, envelope) => (to === first ? null : envelope))
  scenario.until('both have the pop', () => followers.every(({ raft }) => raft.lastIndex >= index))
  const restart = kill(scenario, first)
  cluster.network.filters.pop()
  const puttingBack = () => followers.find(({ requests }) => requests.pops?.redelivered === 1)
  scenario.until('one puts it back', () => puttingBack() !== undefined)
  const second = puttingBack()?.leader ?? 0
  const { process, node } = cluster.machine(second)
  // As at the end of a stop whose handover has timed out.
  process?.run(() => node?.turn.stop())
  scenario.pass(50)
  kill(scenario, second)
  restart()
  scenario.pass(4_000)
  assert.equal(ask(scenario, 'LLEN jobs'), 1)
})
