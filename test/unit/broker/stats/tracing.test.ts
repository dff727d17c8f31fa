// Which commands are traced. test/integration/tracing.test.ts has the stages of real nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../../../src/base/argv.ts'
import type { CommandRecord } from '../../../../src/base/tracing.ts'
import { Broker } from '../../../../src/broker/broker.ts'
import { TRACES_PER_SECOND } from '../../../../src/broker/stats/tracing.ts'
import { Prng } from '../../../sim/prng.ts'
import { packed } from '../../../support/packed-entries.ts'
import { Rig, RigClient } from '../rig.ts'

const CONTEXT = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`

function traced(ratio: number) {
  const rig = new Rig()
  const records: CommandRecord[] = []
  const tracer = { ratio, record: (record: CommandRecord) => records.push(record) }
  const broker = new Broker({ ...rig.ports, random: new Prng('tracing'), tracer })
  return { rig, broker, records, client: new RigClient(broker, true, 'resp', rig.clock) }
}

test('the given share of commands is traced', () => {
  for (const [ratio, least, most] of [
    [0, 0, 0],
    [0.1, 160, 240],
    [1, 2_000, 2_000],
  ] as const) {
    const { rig, records, client } = traced(ratio)
    for (let i = 0; i < 2_000; i += 1) {
      client.ask('PING')
      rig.clock.advance(10)
    }
    assert.ok(records.length >= least && records.length <= most, `${ratio}: ${records.length}`)
  }
})

test('traces a second are bounded, and those of the node leave room for those of clients', () => {
  const { rig, records, client } = traced(1)
  for (let i = 0; i < 1_000; i += 1) client.ask('PING')
  for (let i = 0; i < 1_000; i += 1)
    client.ask('XADD', '{b}', '*', 'traceparent', CONTEXT, 'a', 'b')
  rig.clock.turn()
  const continued = records.filter(({ parent }) => parent !== null)
  assert.deepEqual([records.length, continued.length], [2 * TRACES_PER_SECOND, TRACES_PER_SECOND])
})

test('a batch continues the trace of its last entry, packed or not', () => {
  const { rig, records, client } = traced(1)
  const [plain, last] = [
    ['a', 'b'],
    ['a', 'b', 'traceparent', CONTEXT],
  ]
  client.ask('XADDMANY', '{b}', '2', '*', '1', ...plain, '2', ...last)
  client.ask('XADDMANY', '{b}', '2', '*', 'PACKED', `${packed([plain, last])}`)
  client.ask('XADDMANY', '{b}', '2', '*', 'PACKED', `${packed([last, plain])}`)
  rig.clock.turn()
  assert.deepEqual(
    records.map(({ parent }) => parent !== null),
    [true, true, false],
  )
})

test('a redirect is no failure, and the trace of a client that leaves ends then', () => {
  const { rig, records, client } = traced(1)
  client.ask('SET', '{a}', '1')
  client.send('BLPOP', '{b}', '0')
  rig.clock.advance(500)
  client.close('it has left')
  rig.clock.turn()
  const [moved, left] = records
  assert.deepEqual(
    [moved?.isFailed, moved?.attributes['db.response.status_code'], moved?.stages.map(s => s.name)],
    [false, 'MOVED', ['run', 'reply']],
  )
  assert.equal(left?.attributes['slotcast.outcome'], 'client left')
  assert.deepEqual(left.stages.at(-1), { name: 'wait', at: left.endedAt - 500 })
})

test('a forwarded command continues the trace of its client on the other node', () => {
  const { rig, broker, records } = traced(0)
  const asking = new Rig({ clock: rig.clock })
  const levelsOf = () => ({ min: 1, max: 4 })
  const { peers } = asking.broker.forwarder
  peers.links = { levelsOf, send: (_to, batch) => broker.forwarder.peers.receive(3, batch) }
  const { account, address } = asking.client().session
  const caller = { account, address, traceparent: CONTEXT }
  asking.broker.forwarder.execute(caller, { node: 2 }, Argv.of('PING'), () => {})
  rig.clock.turn()
  assert.deepEqual(
    records.map(({ parent, attributes }) => [parent?.spanId, attributes['slotcast.via']]),
    [['b'.repeat(16), 'n3']],
  )
})
