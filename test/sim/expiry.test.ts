// Keys that expire on a whole cluster: the leader buries them, replicas agree, waiters are told.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Machine } from '../../src/machine/machine.ts'
import { DirectSession } from './direct-session.ts'
import { KEY, Scenario } from './scenario.ts'

/** How many keys each running replica holds, the dead among them. */
function sizes(scenario: Scenario): number[] {
  const found: number[] = []
  for (const { node } of scenario.cluster.machines)
    for (const { machine } of node?.replicas() ?? [])
      if (machine instanceof Machine) found.push(machine.size)
  return found
}

test('a key that expires is removed on every replica, though nobody asks for it', () => {
  const scenario = new Scenario('expiry')
  const client = scenario.client()
  scenario.add(client)
  assert.equal(scenario.ask(client, ['PEXPIRE', KEY, '500']).reply, 1)
  // Followers get entries and their commits in batches.
  scenario.pass(50)
  assert.deepEqual(sizes(scenario), [1, 1, 1])
  scenario.until(
    'the key is gone everywhere',
    () => sizes(scenario).every(size => size === 0),
    1500,
  )
  assert.deepEqual(scenario.read(client), [])
})

test('a reader of a group that waits on a key that expires is told so', () => {
  const scenario = new Scenario('expiry and waiter')
  const client = scenario.client()
  scenario.ask(client, ['XGROUP', 'CREATE', KEY, 'g', '$', 'MKSTREAM'], { key: KEY })
  scenario.ask(client, ['PEXPIRE', KEY, '300'])
  const args = ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', KEY, '>']
  // The clients of the simulator expect no such answer, and say so.
  assert.throws(
    () => scenario.ask(scenario.client(), args, { key: KEY, block: 5_000 }),
    /was answered -NOGROUP/,
  )
})

test('the next leader buries what the one before left', () => {
  const scenario = new Scenario('expiry and failover')
  const client = scenario.client()
  scenario.add(client)
  scenario.ask(client, ['PEXPIRE', KEY, '200'])
  scenario.cluster.crash(scenario.leader(), 'kill')
  scenario.until('the key is gone', () => sizes(scenario).every(size => size === 0))
  assert.equal(sizes(scenario).length, 2)
})

for (const [write, reply, exists] of [
  [['PERSIST', KEY], '1', '1'],
  [['APPEND', KEY, 'w'], '2', '0'],
] as const) {
  test(`a read after a key's time agrees with a slow ${write[0]} from before it`, () => {
    const scenario = new Scenario('expiry and a slow write')
    const leader = scenario.leader()
    const [writer, reader] = [1, 2].map(() => new DirectSession(scenario, leader))
    assert.ok(writer && reader)
    writer.send('SET', KEY, 'v', 'PX', '100')
    writer.hear()
    for (const { disk } of scenario.cluster.machines) disk.faults.latency = () => 250
    writer.send(...write)
    scenario.pass(150)
    reader.send('EXISTS', KEY)
    assert.deepEqual([reader.hear(), writer.hear()], [exists, reply])
  })
}
