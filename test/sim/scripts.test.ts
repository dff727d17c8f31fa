// Scripts on whole nodes: restarts, snapshots, new leaders and slot moves. The invariants compare the replicas.
//
// SLOTCAST_SCRIPT_ROUNDS makes the test of random scripts longer.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Machine } from '../../src/machine/machine.ts'
import { ALL_SLOTS } from '../../src/machine/slot-states.ts'
import { Outbox } from '../../src/replica/loop/outbox.ts'
import { shaOf } from '../support/scripts.ts'
import { DirectSession } from './direct-session.ts'
import { randomScript } from './lua-grammar.ts'
import { MOVING, MoveScenario, SOURCE, STEPS, TARGET } from './move-scenario.ts'
import { formatPlain } from './plain.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'
import { CALLS, SCRIPT_KEY } from './script-actors.ts'

const { SLOTCAST_SCRIPT_ROUNDS = '3' } = process.env
const SNAPSHOTS_SOON = { ...PLAIN_KNOBS.storage, snapshotLogBytes: 16 * 1024, logTailBytes: 0 }

function machinesOf({ cluster }: Scenario): Machine[] {
  const replicas = cluster.machines.flatMap(({ node }) => [...(node?.replicas() ?? [])])
  return replicas.flatMap(({ machine }) => (machine instanceof Machine ? [machine] : []))
}

test('random scripts leave equal replicas through restarts and snapshots', () => {
  const story = new Scenario('random scripts', { storage: SNAPSHOTS_SOON })
  const random = new Prng('random scripts')
  const client = story.client()
  const texts: string[] = []
  let installed = 0
  for (let round = 0; round < Number(SLOTCAST_SCRIPT_ROUNDS); round += 1) {
    // It comes back with an empty engine, and compiles in another order.
    const away = round % 2 === 0 ? story.leader() : random.pick(story.followers())
    story.cluster.crash(away, 'kill')
    story.leader()
    for (let i = 0; i < 40; i += 1) {
      // The last script of a round runs again in the next, and only some engines have run it before.
      if (i % 2 === 1 || texts.length === 0) texts.push(randomScript(random, { calls: CALLS }))
      const text = i === 0 || i === 39 ? (texts.at(-1) as string) : random.pick(texts)
      const producer = i % 3 === 0 ? { id: 'p', epoch: 1, sequence: round * 40 + i + 1 } : null
      const args = ['EVAL', text, '1', SCRIPT_KEY]
      const { reply } = story.ask(client, args, { key: SCRIPT_KEY, producer, expects: 'any' })
      assert.doesNotMatch(formatPlain(reply), /NOSCRIPT/)
    }
    story.cluster.start(away)
    story.add(client)
    story.until('it has caught up', () => {
      const digests = machinesOf(story).map(machine => machine.digest())
      return digests.length === 3 && new Set(digests).size === 1
    })
    const replicas = [...(story.cluster.machine(away).node?.replicas() ?? [])]
    installed += replicas.filter(replica => replica.installed > 0).length
  }
  story.finish()
  const machines = machinesOf(story)
  assert.equal(new Set(machines.map(machine => machine.checksum())).size, 1)
  assert.ok(machines.every(({ size, scripts }) => size > 5 && scripts.size > 20))
  assert.ok(installed > 0, 'a replica got a snapshot')
})

test('a leader tells the commit during a long script, so that followers run it at the same time', t => {
  const story = new Scenario('a long script')
  const session = new DirectSession(story, story.leader())
  session.send('CONFIG', 'SET', 'script-work-max', '100')
  session.hear()
  const told = t.mock.method(Outbox.prototype, 'flushAll').mock
  const toldAfter = (commands: number) => {
    session.send(
      'EVAL',
      `for i = 1, ${commands} do redis.call('INCR', KEYS[1]) end return 1`,
      '1',
      'n',
    )
    assert.equal(session.hear(), '1')
    return told.callCount()
  }
  assert.deepEqual([600, 600, 5000].map(toldAfter), [0, 0, 1])
  story.finish()
})

test('scripts that are stopped at random points change nothing, through crashes and snapshots', () => {
  const raft = { ...PLAIN_KNOBS.raft, applyMsMax: 0 }
  const story = new Scenario('stopped scripts', { storage: SNAPSHOTS_SOON, raft })
  const random = new Prng('stopped scripts')
  const client = story.client()
  const more = { key: SCRIPT_KEY, expects: 'any' }
  const replicasOf = node => [...(story.cluster.machine(node).node?.replicas() ?? [])]
  const isApplying = node => replicasOf(node).some(replica => replica.isApplying)
  /** The keys, values and expiries of each replica, once all are equal. */
  const checksums = () => {
    story.until('all have applied the same', () => {
      const digests = machinesOf(story).map(machine => machine.digest())
      const isDone = !story.cluster.nodes.some(isApplying)
      return isDone && digests.length === 3 && new Set(digests).size === 1
    })
    return machinesOf(story).map(machine => machine.slotChecksum(ALL_SLOTS))
  }
  let installed = 0
  for (let round = 0; round < 2 * Number(SLOTCAST_SCRIPT_ROUNDS); round += 1) {
    const scriptOf = () => randomScript(random, { calls: CALLS })
    const writes = count => {
      for (let i = 0; i < count; i += 1)
        story.ask(client, ['EVAL', scriptOf(), '1', SCRIPT_KEY], more)
    }
    const away = random.pick(story.followers())
    story.cluster.crash(away, 'kill')
    writes(6)
    story.cluster.start(away)
    writes(2)
    // Keys with an expiry are gone then.
    story.pass(5_000)
    const before = checksums()
    installed += replicasOf(away).filter(replica => replica.installed > 0).length
    const spin = `for i = 1, ${random.below(600_000)} do end`
    const endless = `${spin} while true do pcall(function() ${scriptOf()} end) end`
    const args = ['EVAL', endless, '1', SCRIPT_KEY]
    const replies = []
    client.begin({ ...more, args, producer: null, repeatable: false, block: 0 }, end =>
      replies.push(end),
    )
    const victim = random.pick(story.cluster.nodes)
    story.until('the script is under way', () => isApplying(victim))
    story.cluster.crash(victim, random.pick(['kill', 'power']))
    story.cluster.start(victim)
    story.until('it is answered', () => replies.length > 0)
    story.ask(client, ['DEL', `${SCRIPT_KEY}none`])
    const [{ outcome, reply }] = replies
    if (outcome === 'ok') assert.match(formatPlain(reply), /script stopped .*nothing was changed/)
    assert.deepEqual(checksums(), before, `round ${round}`)
  }
  story.finish([])
  assert.ok(installed > 0, 'a replica got a snapshot')
})

test('a loaded script outlasts its leader, and the restart of all nodes', () => {
  const story = new Scenario('loaded scripts')
  const text = "return redis.call('INCR', KEYS[1])"
  const session = new DirectSession(story, story.leader())
  session.send('SCRIPT', 'LOAD', text)
  assert.equal(session.hear(), `"${shaOf(text)}"`)
  const run = () =>
    story.ask(story.client(), ['EVALSHA', shaOf(text), '1', 'n'], { key: 'n' }).reply
  story.cluster.crash(story.leader(), 'kill')
  const next = new DirectSession(story, story.leader())
  next.send('SCRIPT', 'EXISTS', shaOf(text))
  assert.equal(next.hear(), '[1]')
  assert.equal(run(), 1)
  for (const node of story.cluster.nodes) story.cluster.crash(node, 'kill')
  for (const node of story.cluster.nodes) story.cluster.start(node)
  story.leader()
  assert.equal(run(), 2)
})

test('what a script writes to keys that it does not name wakes those who wait for them', () => {
  const story = new Scenario('woken by a script')
  const session = (...args: string[]) => {
    const direct = new DirectSession(story, story.leader())
    direct.send(...args)
    story.pass(50)
    return direct
  }
  session('XGROUP', 'CREATE', '{q}x', 'g', '$', 'MKSTREAM')
  const waiting = [
    session('BLPOP', '{q}l', '0'),
    session('BLPOP', '{q}l', '0'),
    session('BZPOPMIN', '{q}z', '0'),
    session('XREAD', 'BLOCK', '0', 'STREAMS', '{q}x', '$'),
    session('XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', '{q}x', '>'),
  ]
  const text = `redis.call('RPUSH', '{q}l', 'a', 'b') redis.call('ZADD', '{q}z', 1, 'm')
    redis.call('XADD', '{q}x', '1-1', 'f', 'v') return redis.call('LLEN', '{q}l')`
  assert.equal(session('EVAL', text, '1', '{q}').hear(), '2')
  const entry = '["{q}x",[["1-1",["f","v"]]]]'
  assert.deepEqual(
    waiting.map(each => each.hear()),
    ['["{q}l","a"]', '["{q}l","b"]', '["{q}z","m","1"]', entry, entry],
  )
})

test('all that scripts write while their slot moves arrives, and the new shard runs them by SHA-1', () => {
  const story = new MoveScenario('scripts in a move')
  const text = `local n = redis.call('INCR', KEYS[1] .. 'n')
    redis.call('SADD', KEYS[1] .. 'all', n, n + 1000)
    redis.call('RPUSH', KEYS[1] .. 'drawn', redis.call('SPOP', KEYS[1] .. 'all'), math.random(9999))
    redis.call('SET', KEYS[1] .. n, redis.call('TIME')[2])
    return n`
  for (const node of story.running) story.say(story.line(node), 'SCRIPT', 'LOAD', text)
  story.pad(20)
  const client = story.client()
  const run = {
    args: ['EVALSHA', shaOf(text), '1', MOVING],
    key: MOVING,
    repeatable: false,
    block: 0,
  }
  const replies: unknown[] = []
  let isRunning = true
  let isOver = false
  const next = (sequence: number): void =>
    client.begin({ ...run, producer: { id: 'p', epoch: 1, sequence } }, ({ reply }) => {
      replies.push(reply)
      if (isRunning) next(sequence + 1)
      else isOver = true
    })
  next(1)
  story.begin()
  const counts = STEPS.map(step => {
    story.reach(step)
    return replies.length
  })
  story.pass(20)
  isRunning = false
  story.until('the last run is answered', () => isOver)
  story.finishMove(TARGET)
  assert.ok((counts[3] ?? 0) > (counts[2] ?? 0), `scripts ran while shard ${SOURCE} was copied`)
  assert.deepEqual(
    replies,
    Array.from(replies, (_, i) => i + 1),
  )
  const length = story.ask(client, ['LLEN', `${MOVING}drawn`], { key: MOVING }).reply
  assert.equal(length, 2 * replies.length)
})
