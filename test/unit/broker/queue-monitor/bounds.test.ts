// The work of reports, counted in slices and lookups, and the metrics with their bounds.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { prometheusText } from '../../../../src/base/prometheus.ts'
import { OVERVIEW } from '../../../../src/broker/queue-monitor/reports.ts'
import { List } from '../../../../src/machine/list/list.ts'
import { Group } from '../../../../src/machine/stream/groups/group.ts'
import { Stream } from '../../../../src/machine/stream/stream.ts'
import { QueueRig } from './rig.ts'

/** Asks for the overview, and calls `between` before each of its slices. @returns their number, and the totals */
function sliced(rig: QueueRig, between: (slice: number) => void) {
  const { clock } = rig
  const soon = clock.soon.bind(clock)
  const waiting: (() => void)[] = []
  clock.soon = callback => void waiting.push(callback)
  const client = rig.client()
  client.send('SLOTCAST', 'OVERVIEW')
  let slices = 0
  for (; client.answers[0] === undefined; slices += 1) {
    between(slices)
    for (const callback of waiting.splice(0)) callback()
  }
  clock.soon = soon
  for (const callback of waiting) soon(callback)
  return { slices, totals: OVERVIEW.read(client.answers[0].reply).totals }
}

function scrape(rig: QueueRig): string[] {
  const lines = prometheusText(rig.metrics).split('\n')
  return lines.filter(line => /^slotcast_(group|stream|list)/.test(line)).map(line => line.slice(9))
}

test('keys that come and go during the first walk are counted once', () => {
  const rig = new QueueRig()
  const { keyspace } = rig.shard().machine
  for (let i = 0; i < 60_000; i += 1) keyspace.put(`l${i}`, new List())
  const { slices } = sliced(rig, i => {
    rig.asker.ask('DEL', `l${i}`, `l${59_999 - i}`)
    rig.asker.ask('SET', `l${30_000 + i}`, 'text')
    rig.asker.ask('XGROUP', 'CREATE', `s${i}`, 'g', '0', 'MKSTREAM')
  })
  assert.ok(slices > 5, `${slices} slices`)
  const { lists, streams, groups } = rig.overview().totals
  assert.deepEqual([lists, streams, groups], [60_000 - 3 * slices, slices, slices])
})

test('a very large group is read in slices while it changes, and not at every request', () => {
  const rig = new QueueRig()
  rig.run('XGROUP CREATE s g 0 MKSTREAM')
  const group = (rig.shard().machine.keyspace.peek('s') as Stream).groups.get('g') as Group
  const now = rig.clock.now()
  for (let i = 1; i <= 100_000; i += 1)
    group.deliver({ ms: i, seq: 0 }, group.seen(`w${i % 50_000}`, 0), i === 77_777 ? now - 5 : now)
  const first = sliced(rig, i => rig.asker.ask('XACK', 's', 'g', `${100_000 - i}-0`))
  assert.ok(first.slices > 5, `${first.slices} slices`)
  assert.equal(first.totals.oldestPendingMs, 5)
  rig.run('XACK s g 77777-0')
  const second = sliced(rig, () => {})
  assert.ok(second.slices <= 3, `${second.slices} slices`)
  assert.equal(second.totals.pending, group.pending.size)
  rig.pass(3)
  assert.equal(rig.overview().totals.oldestPendingMs, 3_000)
})

test('a stream with very many groups is read in slices, and its reply is bounded', () => {
  const rig = new QueueRig()
  const stream = new Stream()
  for (let i = 0; i < 10_000; i += 1) stream.groups.add(`g${i}`, new Group(stream.lastId, 0))
  rig.shard().machine.keyspace.put('s', stream)
  rig.run('XADD s * n 1', 'XREADGROUP GROUP g9999 w STREAMS s >')
  assert.ok(sliced(rig, () => {}).slices > 5)
  rig.pass(30)
  assert.deepEqual([rig.groups('s').length, rig.findings().stuck], [1_000, 10_000])
  assert.equal(rig.groups('s GROUP g9999')[0]?.pending, 1)
})

test('long keys make a reply shorter, and the pages still have all of them', () => {
  const rig = new QueueRig()
  for (let i = 0; i < 100; i += 1) {
    const key = String(i).padEnd(65_536, 'x')
    rig.run(`XADD ${key} 1600000000000 n 1`, `XGROUP CREATE ${key} g 0`)
  }
  const first = rig.queues()
  const rest = rig.queues(`AFTER ${first.next}`)
  assert.deepEqual([first.queues.length, rest.queues.length, rest.next], [64, 36, null])
  const { findings, stuck } = rig.findings()
  assert.deepEqual([findings.length, stuck], [63, 100])
})

test('without changes neither the history nor a console looks at a group or walks the keys', t => {
  const rig = new QueueRig()
  rig.broker.queues.start()
  for (let i = 0; i < 50; i += 1) rig.run(`XGROUP CREATE s${i} g 0 MKSTREAM`, `XADD s${i} * n 1`)
  rig.run('INFO memory')
  rig.pass(60)
  const looks = t.mock.method(Stream.prototype, 'counter')
  const walks = t.mock.getter(rig.shard().machine.keyspace, 'nextNumber')
  const watch = (): void =>
    rig.run(
      'SLOTCAST OVERVIEW',
      'SLOTCAST FINDINGS',
      'SLOTCAST HISTORY',
      'SLOTCAST QUEUES KEYS 1 s1',
    )
  rig.pass(30, watch)
  assert.deepEqual([looks.mock.callCount(), walks.mock.callCount()], [0, 0])
  rig.run('XADD s7 * n 1')
  rig.pass(30, watch)
  // The walk counts what holds the memory.
  assert.deepEqual([looks.mock.callCount(), walks.mock.callCount()], [1, 1])
})

test('only so many reports are under way, and that of a client who has left ends', t => {
  const rig = new QueueRig()
  rig.overview()
  const walks = t.mock.getter(rig.shard().machine.keyspace, 'nextNumber')
  const clients = Array.from({ length: 513 }, () => rig.client())
  for (const client of clients) client.send('SLOTCAST', 'QUEUES')
  for (const client of clients.slice(1, 512)) client.close('it has left')
  rig.clock.turn()
  assert.deepEqual(
    [clients.flatMap(({ heard }) => heard), walks.mock.callCount()],
    [['map', 'TRYAGAIN too many reports are under way'], 1],
  )
})

test('long arguments count against the room for reports, until their report has ended @long', () => {
  const keys = Array.from({ length: 150 }, (_, i) => String(i).padEnd(65_536, 'x'))
  for (const options of [
    ['KEYS', String(keys.length), ...keys],
    ['MATCH', '[a][b][c]*'.repeat(2_000)],
  ]) {
    const rig = new QueueRig()
    const clients = Array.from({ length: 6 }, () => rig.client())
    for (const round of [1, 2]) {
      for (const client of clients) client.send('SLOTCAST', 'QUEUES', ...options)
      rig.clock.turn()
      const answered = clients.flatMap(({ heard }) => heard).filter(kind => kind === 'map')
      assert.equal(answered.length, 4 * round, options[0])
    }
  }
})

test('a flood of walks by one user neither refuses nor delays the overview of another', () => {
  const rig = new QueueRig()
  rig.become('operator', '+@all ~*')
  const flood = Array.from({ length: 2_000 }, () => rig.client())
  for (const client of flood) client.send('SLOTCAST', 'QUEUES')
  const walked = () => flood.filter(({ heard }) => heard[0] === 'map').length
  const { answers } = rig.asker
  const before: number[] = []
  answers.push = () => before.push(walked())
  rig.asker.send('SLOTCAST', 'OVERVIEW')
  assert.deepEqual(before, [])
  rig.clock.turn()
  assert.deepEqual([before, walked()], [[0], 512])
})

test('metrics show streams, lists and groups of the leader', () => {
  const rig = new QueueRig()
  rig.run('RPUSH l 1 2', 'XGROUP CREATE s g 0 MKSTREAM', 'XGROUP CFGSET s g BACKOFF 0 0')
  rig.run('XADD s * n 1', 'XADD s * n 1', 'XADD s MAXLEN 2 * n 1')
  rig.run('XREADGROUP GROUP g w COUNT 1 STREAMS s >')
  rig.pass(40)
  const ofGroup = Object.entries({
    ...{ lag: 1, pending: 1, oldest_pending_seconds: 40, deliveries_total: 1, consumers: 1 },
    ...{ stuck: 1, dead: 0, leased: 1, held: 0, oldest_seconds: 40 },
  }).map(([name, value]) => `group_${name}{stream="s",group="g"} ${value}`)
  assert.deepEqual(scrape(rig), [
    'groups_stuck 1',
    ...ofGroup,
    'stream_length{stream="s"} 2',
    'stream_entries_added_total{stream="s"} 3',
    'list_length{list="l"} 2',
  ])
  rig.shard().isLeader = false
  assert.deepEqual(scrape(rig), ['groups_stuck 0'])
})

test('groups in trouble get the series first, then the active ones, and labels stay distinct', () => {
  const rig = new QueueRig()
  rig.run('CONFIG SET queue-series-max 3')
  for (const key of ['a', 'b', 'c', '\xfe', '\xff']) rig.run(`XGROUP CREATE ${key} g 0 MKSTREAM`)
  rig.run('XADD \xfe * n 1', 'XADD \xff * n 1')
  rig.pass(30)
  rig.run('XADD c * n 1', 'XREADGROUP GROUP g w STREAMS c >')
  const stuck = (): string[] =>
    scrape(rig)
      .filter(line => line.includes('stuck'))
      .map(line => line.replace(/~\w+/, '~'))
  const binary = 'group_stuck{stream="\ufffd~",group="g"} 1'
  assert.deepEqual(stuck(), [
    'groups_stuck 2',
    binary,
    binary,
    'group_stuck{stream="c",group="g"} 0',
  ])
  rig.run('CONFIG SET queue-series-max 1')
  assert.deepEqual(stuck(), ['groups_stuck 2', binary])
})
