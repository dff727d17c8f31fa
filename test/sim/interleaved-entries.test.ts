// Entries of several shards pause and interleave on one node, beside its meters, logs and traces.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { slotOf } from '../../src/base/slot.ts'
import { CommandTrace } from '../../src/broker/stats/command-trace.ts'
import { EntryMeter } from '../../src/broker/stats/entry-meter.ts'
import { Rate } from '../../src/broker/stats/rates.ts'
import { SlowLog } from '../../src/broker/stats/slow-log.ts'
import { WorkMeter } from '../../src/broker/stats/work-meter.ts'
import { LeaderChangeLogger } from '../../src/control/leadership/leader-change-logger.ts'
import { SlowApplyLogger } from '../../src/control/slow-apply-logger.ts'
import { LongRuns } from '../../src/machine/scripts/long-runs.ts'
import { strictFaults } from '../support/strict-faults.ts'
import { RedisClient } from './redis-client.ts'
import { KEY, PLAIN_KNOBS, Scenario } from './scenario.ts'
import { LONG } from './script-actors.ts'

const KNOBS = {
  workloads: new Set(['long-scripts']),
  raft: { ...PLAIN_KNOBS.raft, applyMsMax: 0 },
  nodeSettings: [{ readingCost: 5, slowerThanMicros: 0, traceRatio: 1, keyspaceEvents: '' }],
}

test('the slow log names the right clients when one node runs long scripts for two shards', () => {
  const scenario = new Scenario('two shards', { ...KNOBS, nodes: 1, replicas: 1, shards: 2 })
  const shardOf = key => scenario.cluster.map.ownerOf(slotOf(Buffer.from(key)))
  assert.notEqual(shardOf('a'), shardOf('b'))
  const [a, b] = ['a', 'b'].map(name => {
    const client = new RedisClient(scenario, 1)
    client.ask(`CLIENT SETNAME ${name}`)
    return client
  })
  a.send(['EVAL', LONG, '1', 'a'])
  b.send('INCR b', 'INCR b', ['EVAL', LONG, '1', 'b'], ['EVAL', LONG, '1', 'b'])
  assert.deepEqual(
    [a, b, b, b, b].map(client => client.hear()),
    [1, 1, 2, 1, 1],
  )
  const logged = a.ask('SLOWLOG GET 5').map(([, , , args, , name]) => args.at(-1) + name)
  assert.deepEqual(logged.sort(), ['aa', 'bb', 'bb', 'bb', 'bb'])
})

test("a snapshot is installed while a script waits for the memory of another shard's", () => {
  const storage = { ...PLAIN_KNOBS.storage, snapshotLogBytes: 300, logTailBytes: 0 }
  const scenario = new Scenario('snapshot and script', { ...KNOBS, storage, eventCost: 300 })
  const { cluster } = scenario
  const leader = scenario.leader()
  const [late, other] = scenario.followers()
  const { node } = cluster.machine(late)
  const replica = [...node.replicas()].find(({ shard }) => shard === 1)
  const { longRuns } = node.broker.scriptPorts
  longRuns.hold({}, 2 ** 40)
  let [at, calls] = [0, 0]
  longRuns.mustWait = (run, bytesMax) => {
    calls = scenario.scheduler.now === at ? calls + 1 : 0
    at = scenario.scheduler.now
    assert.ok(calls < 10_000, 'the node waits in a loop that nothing can end')
    return LongRuns.prototype.mustWait.call(longRuns, run, bytesMax)
  }
  assert.equal(new RedisClient(scenario, leader).ask(['EVAL', LONG, '1', 'a']), 1)
  scenario.until('the script waits', () => at > 0)
  cluster.network.partition([late], [leader, other])
  const client = scenario.client()
  for (let i = 0; i < 60; i += 1) {
    scenario.add(client)
    scenario.pass(100)
  }
  cluster.network.heal()
  scenario.until('it has the snapshot', () => replica.installed > 0)
  scenario.finish()
})

const BROKEN = [
  [EntryMeter, ['entry', 'begin', 'end', 'paused', 'resumed', 'entryDone', 'settling']],
  [WorkMeter, ['stop']],
  [SlowLog, ['add']],
  [CommandTrace, ['enter', 'answered', 'toRecord']],
  [Rate, ['sample']],
  [SlowApplyLogger, ['flush']],
  [LeaderChangeLogger, ['changed']],
]

for (const [type, methods] of BROKEN)
  for (const method of methods)
    test(`an error in ${type.name}.${method} costs neither a node nor a write`, t => {
      const survived = t.mock.method(strictFaults, 'survive', () => {}).mock
      t.mock.method(type.prototype, method, () => {
        throw new TypeError('broken')
      })
      const scenario = new Scenario('broken meters', { ...KNOBS, nodes: 1, replicas: 1 })
      const script = ['EVAL', "return redis.call('INCR', KEYS[1])", '1', KEY]
      const replies = new RedisClient(scenario, 1).pipeline(script, `INCR ${KEY}`, script)
      assert.deepEqual(replies, [1, 2, 3])
      assert.ok(survived.callCount() > 0)
    })
