import assert from 'node:assert/strict'
import { test } from 'node:test'
import { entry } from '../../machine/run.ts'
import { QueueRig } from './rig.ts'

/** Each second adds four entries to `shop:s` and three elements to `other`, and delivers one entry. */
function busyRig(): { rig: QueueRig; second: () => void } {
  const rig = new QueueRig()
  const writer = rig.asker
  rig.broker.queues.start()
  rig.run('XGROUP CREATE shop:s g 0 MKSTREAM')
  const second = (): void => {
    for (let i = 0; i < 4; i += 1) writer.ask('XADD', 'shop:s', '*', 'n', '1')
    writer.ask('LPUSH', 'other', '1', '2', '3')
    writer.ask(...'XREADGROUP GROUP g w COUNT 1 STREAMS shop:s >'.split(' '))
  }
  return { rig, second }
}

test('rates follow the entries, and end with them', () => {
  const { rig, second } = busyRig()
  const rates = (): unknown[] => [
    rig.overview().totals.writeRate,
    rig.overview().totals.deliveryRate,
    rig.queues().queues.map(({ writeRate }) => writeRate),
    rig.groups('shop:s')[0]?.deliveryRate,
  ]
  for (let i = 0; i < 25; i += 1) {
    rig.pass(1, second)
    assert.deepEqual(rates(), [7, 1, [3, 4], 1])
  }
  assert.ok(rig.shard().machine.reload())
  assert.deepEqual(rates().slice(0, 3), [7, 1, [3, 4]])
  rig.pass(10)
  assert.deepEqual(rates(), [0, 0, [0, 0], 0])
  rig.pass(20)
  assert.equal(rig.shard().machine.keyspace.queues?.writesByKey.size, 0)
})

test('a leader that applies entries without their clients, as after a restart, does not count them', () => {
  const rig = new QueueRig()
  const commands = ['XADD s * n 1', 'XGROUP CREATE s g 0', 'XREADGROUP GROUP g w STREAMS s >']
  const replayed = entry(rig.clock.now(), ...commands.map(line => line.split(' ')))
  rig.shard().machine.apply(replayed, 1, null)
  const { writeRate, deliveryRate, pending } = rig.overview().totals
  assert.deepEqual([writeRate, deliveryRate, pending], [0, 0, 1])
})

test('a list keeps its rate although it is empty again and again', () => {
  const rig = new QueueRig()
  rig.pass(7, () => rig.run('DEL jobs', 'LPUSH jobs 1', 'RPOP jobs', 'LPUSH jobs 1'))
  assert.equal(rig.queues().queues[0]?.writeRate, 2)
})

test('a rate belongs to its key, also after a rename, a pause in the writes and a new leadership', () => {
  const rig = new QueueRig()
  rig.broker.queues.start()
  const rateOfB = (): unknown => {
    rig.pass(10, () => rig.run('RPUSH b 1 2'))
    return rig.queues('KEYS 1 b').queues[0]?.writeRate
  }
  rig.run('RPUSH a 1', 'RENAME a b')
  assert.equal(rateOfB(), 2)
  rig.pass(30)
  assert.equal(rateOfB(), 2)
  for (const isLeader of [false, true]) {
    rig.shard().isLeader = isLeader
    rig.broker.topologyChanged()
  }
  assert.equal(rateOfB(), 2)
})

test('the history has the cluster, its keys and its groups, for an hour', () => {
  const { rig, second } = busyRig()
  const start = rig.clock.now()
  rig.pass(20, second)
  rig.pass(21)
  const { times, series } = rig.history()
  assert.deepEqual(
    times,
    [1, 2, 3, 4].map(step => start + step * 10_000),
  )
  const ofGroup = { deliveryRate: [1, 1, 0, 0], lag: [30, 60, 60, 60], pending: [10, 20, 20, 20] }
  const { writeP50Ms: _, writeP99Ms, ...rest } = series
  assert.deepEqual(rest, {
    ...ofGroup,
    writeRate: [7, 7, 0, 0],
    oldestPendingMs: [10_000, 20_000, 30_000, 40_000],
  })
  assert.deepEqual(
    writeP99Ms?.map(value => value !== null),
    [true, true, false, false],
  )
  assert.deepEqual(rig.history('KEY shop:s GROUP g').series, ofGroup)
  assert.deepEqual(rig.history(`KEY other SINCE ${times[0]}`).series, {
    writeRate: [3, 0, 0],
    length: [60, 60, 60],
  })
  rig.pass(4_000)
  assert.deepEqual(rig.history().series.lag, new Array(360).fill(60))
})

test('a key that is not among the most active has a history once somebody has asked for it', () => {
  const rig = new QueueRig()
  rig.broker.queues.start()
  for (let i = 0; i < 300; i += 1) rig.run(`RPUSH l${i} 1 2`)
  rig.run('RPUSH quiet 1')
  rig.pass(11)
  assert.deepEqual(rig.history('KEY quiet').series.length, [])
  rig.pass(10)
  assert.deepEqual(rig.history('KEY quiet').series.length, [1])
})

test('a tenant sees its own keys only, and nodes only with the right to INFO', () => {
  const { rig, second } = busyRig()
  rig.run('XADD secret 1-0 n 1', 'XGROUP CREATE secret g 0', 'XGROUP CFGSET secret g PAUSE -1')
  rig.become('tenant', '+@read ~shop:* %W~other (+get ~*)')
  const tenant = rig.asker
  assert.deepEqual(rig.history().times, [])
  rig.pass(11, second)
  assert.deepEqual(
    rig.queues().queues.map(({ key }) => key),
    ['shop:s'],
  )
  assert.deepEqual([rig.queues().total, rig.queues('KEYS 1 secret').total], [1, 0])
  assert.deepEqual(rig.findings(), { findings: [], stuck: 0, warnings: 0, missing: [] })
  assert.deepEqual(rig.overview(), {
    totals: {
      ...{ writeRate: 4, deliveryRate: 1, commandRate: null, writeP99Ms: null },
      ...{ streams: 1, lists: 0, groups: 1, lag: 33, pending: 11, deadLetters: 0 },
      oldestPendingMs: 11_000,
    },
    nodes: [],
    missing: [],
  })
  const { writeRate, lag, writeP99Ms } = rig.history().series
  assert.deepEqual([writeRate, lag, writeP99Ms], [[4], [30], [null]])
  for (const line of ['GROUPS secret', 'HISTORY KEY secret', 'HISTORY KEY other LOCAL 1'])
    assert.match(String(rig.ask(`SLOTCAST ${line}`)), /^!NOPERM/)
  rig.become('reader', '+@read +info %R~*')
  rig.become('writer', '+@write ~*')
  rig.run('RPUSH shop:list 1')
  assert.match(String(rig.ask('SLOTCAST OVERVIEW')), /^!NOPERM/)
  rig.run('AUTH reader x')
  const { totals, nodes } = rig.overview()
  assert.deepEqual(
    [totals.streams, totals.lag, nodes.length, rig.findings().warnings],
    [2, 34, 1, 1],
  )
  assert.deepEqual(rig.history().series.lag, [31])
  rig.asker = tenant
  assert.equal(rig.overview().totals.lists, 1)
})
