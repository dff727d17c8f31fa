// Databases on three nodes without slots: what the leader does by itself, and what a failover keeps.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import type { NodeId } from '../../src/base/types.ts'
import { Machine } from '../../src/machine/machine.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { plain } from '../unit/machine/run.ts'
import { DirectSession } from './direct-session.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS, Scenario } from './scenario.ts'

const OK = '"+OK"'

class Caller extends DirectSession {
  constructor(scenario: Scenario, database: number) {
    super(scenario, scenario.leader())
    assert.equal(this.ask(`SELECT ${database}`), OK)
  }

  begin(line: string): void {
    this.send(...line.split(' '))
  }

  ask(line: string): string {
    this.begin(line)
    return this.hear()
  }
}

/** The log is short, so a node that was down gets a snapshot. */
function withoutSlots(name: string): Scenario {
  const storage = { ...PLAIN_KNOBS.storage, snapshotLogBytes: 2_000, logTailBytes: 0 }
  const scenario = new Scenario(name, { noSlots: 'refuse', storage })
  scenario.pass(3_000)
  return scenario
}

function machineOf({ cluster }: Scenario, node: NodeId): Machine {
  const machines = [...(cluster.machine(node).node?.replicas() ?? [])].map(one => one.machine)
  return machines.find(machine => machine instanceof Machine) ?? assert.fail('no replica')
}

function killLeader(scenario: Scenario): NodeId {
  const leader = scenario.leader()
  scenario.cluster.crash(leader, 'power')
  scenario.pass(5_000)
  return leader
}

test('every database has what was acknowledged, after each leader has died', () => {
  const scenario = withoutSlots('databases fail over')
  const prng = new Prng('databases')
  const numbers = [0, 1, 2, 15]
  const model = new Map(numbers.map(number => [number, new Map<string, string>()]))
  const keysOf = (number: number) => model.get(number) ?? assert.fail()
  const change = (caller: Caller, value: string): void => {
    const [from, to, key] = [
      prng.pick(numbers),
      prng.pick(numbers),
      prng.pick(['a', 'b', 'c', 'd']),
    ]
    const [source, target] = [keysOf(from), keysOf(to)]
    const old = source.get(key)
    caller.ask(`SELECT ${from}`)
    if (prng.chance(0.2)) {
      assert.equal(caller.ask(`SWAPDB ${from} ${to}`), OK)
      model.set(from, target).set(to, source)
    } else if (old !== undefined && !target.has(key)) {
      assert.equal(caller.ask(`MOVE ${key} ${to}`), '1')
      target.set(key, old)
      source.delete(key)
    } else if (prng.chance(0.15)) {
      assert.equal(caller.ask('FLUSHDB'), OK)
      source.clear()
    } else {
      assert.equal(caller.ask(`SET ${key} ${value}`), OK)
      source.set(key, value)
    }
  }
  for (let round = 0; round < 4; round += 1) {
    const dead = killLeader(scenario)
    const caller = new Caller(scenario, 0)
    for (const [number, keys] of model) {
      caller.ask(`SELECT ${number}`)
      const values = ['a', 'b', 'c', 'd'].map(key => keys.get(key) ?? null)
      assert.equal(caller.ask('MGET a b c d'), JSON.stringify(values))
    }
    for (let i = 0; i < 80; i += 1) change(caller, `${round}.${i}`.padEnd(200, '.'))
    scenario.cluster.start(dead)
    scenario.pass(5_000)
    const checksums = scenario.cluster.nodes.map(node => machineOf(scenario, node).checksum())
    assert.equal(new Set(checksums).size, 1)
  }
})

test('a new leader removes expired keys, ends leases and delays in every database', () => {
  const scenario = withoutSlots('databases by time')
  for (const database of [0, 5, 9]) {
    const caller = new Caller(scenario, database)
    caller.ask('SET brief v PX 8000')
    caller.ask('XGROUP CREATE s g 0 MKSTREAM')
    caller.ask('XGROUP CFGSET s g LEASE 8000 MAXDELIVERIES 1 CONSUMERTTL 9000')
    caller.ask(`XADD s 1-0 in ${database}`)
    caller.ask('XREADGROUP GROUP g w STREAMS s >')
    caller.ask(`XADD later DELAY 8000 * in ${database}`)
  }
  killLeader(scenario)
  const reader = new Caller(scenario, 9)
  reader.begin('XREAD BLOCK 0 STREAMS later 0')
  scenario.pass(30_000)
  assert.match(reader.hear(), /"in","9"/)
  for (const database of [0, 5, 9]) {
    const keyspace = machineOf(scenario, scenario.leader()).keyspace.database(database)
    assert.equal(keyspace.recordOf('brief'), null)
    const caller = new Caller(scenario, database)
    assert.match(caller.ask('XRANGE {s}:dead:g - +'), new RegExp(`"in","${database}"`))
    assert.equal(caller.ask('XINFO CONSUMERS s g'), '[]')
  }
})

test('a push serves the wait of its own database within its entry', () => {
  const scenario = withoutSlots('databases feed')
  const [zero, one, pusher] = [0, 1, 1].map(n => new Caller(scenario, n)) as [
    Caller,
    Caller,
    Caller,
  ]
  zero.begin('BLPOP l 0')
  one.begin('BLPOP l 0')
  scenario.pass(100)
  pusher.begin('RPUSH l a')
  pusher.begin('LPOP l')
  assert.deepEqual([one.hear(), pusher.hear(), pusher.hear()], ['["l","a"]', '1', 'null'])
  assert.deepEqual(zero.heard, [])
})

test('what was popped for a client that has left goes back into its database', () => {
  const scenario = withoutSlots('databases put back')
  const [waiter, pusher] = [new Caller(scenario, 4), new Caller(scenario, 4)]
  waiter.begin('BLPOP l 0')
  scenario.pass(100)
  const followers = scenario.followers()
  for (const node of followers) scenario.cluster.machine(node).process?.pause()
  pusher.begin('RPUSH l a')
  scenario.pass(50)
  waiter.leave()
  for (const node of followers) scenario.cluster.machine(node).process?.resume()
  assert.equal(pusher.hear(), '1')
  scenario.pass(100)
  assert.equal(pusher.ask('LRANGE l 0 -1'), '["a"]')
  assert.equal(new Caller(scenario, 0).ask('DBSIZE'), '0')
})

test('a forwarded command runs in its database', () => {
  const scenario = withoutSlots('databases forward')
  const caller = new Caller(scenario, 6)
  caller.ask('SET k six')
  const { node, process } = scenario.cluster.machine(scenario.followers()[0] as NodeId)
  const argv = Object.assign(Argv.of('GET', 'k'), { database: 6 })
  const replies: Reply[] = []
  process?.run(() =>
    node?.broker.forwarder.execute(caller.session, { node: scenario.leader() }, argv, reply =>
      replies.push(reply),
    ),
  )
  scenario.until('it is answered', () => replies.length > 0)
  assert.deepEqual(replies.map(plain), ['six'])
})
