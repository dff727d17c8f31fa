// What the reports and the metrics tell of queues with tenants.

import assert from 'node:assert/strict'
import { afterEach, test } from 'node:test'
import { crc32 } from '@node-rs/crc32'
import { LEVELS } from '../../../../src/base/level.ts'
import { limits } from '../../../../src/base/limits.ts'
import { partitionKeysOf } from '../../../../src/base/partitions.ts'
import { prometheusText } from '../../../../src/base/prometheus.ts'
import { backlogIn } from '../../../../src/machine/stream/tenants/backlogs.ts'
import { refillOf } from '../../../../src/machine/stream/tenants/refill.ts'
import { windowLimits } from '../../../../src/machine/stream/tenants/window.ts'
import { QueueRig } from './rig.ts'

const HOUR = 3_600_000
const WINDOW = 4
/** It is longer than the threshold. */
const LONG_S = 45

const USUAL = { ...windowLimits }
afterEach(() => Object.assign(windowLimits, USUAL))

class TenantsRig extends QueueRig {
  constructor(partitions?: number) {
    super(LEVELS.max)
    windowLimits.jobs = WINDOW
    this.broker.queues.start()
    const caller = { account: this.asker.session.account, address: 'test:1', database: 0 }
    const request = { queue: 'mail', partitions, settings: { leaseMs: HOUR } }
    const outcomes: unknown[] = []
    this.broker.jobs.configure(caller, request, outcome => outcomes.push(outcome))
    for (let i = 0; i < 100 && outcomes.length === 0; i += 1) this.clock.turn()
    assert.deepEqual(outcomes, [null])
  }

  add(tenant: string, count: number, key = 'mail'): void {
    for (let i = 0; i < count; i += 1) this.run(`XADD ${key} TENANTS * data 1 @tenant ${tenant}`)
  }

  limit(tenant: string, settings: object, key = 'mail'): void {
    this.run(`XJOB TENANT ${key} ${tenant} ${JSON.stringify(settings)}`)
  }

  /** @returns the IDs of the jobs that a worker gets */
  read(count: number, key = 'mail'): string[] {
    const reply = this.ask(`XREADGROUP GROUP workers w COUNT ${count} STREAMS ${key} >`)
    return JSON.stringify(reply).match(/(?<=\[")\d+-\d+/g) ?? []
  }

  finish(count: number): void {
    for (const id of this.read(count)) this.run(`XACK mail workers ${id}`)
  }

  /** The rig has no alarm clock that would do this. */
  refill(tenant: string): void {
    const shard = this.shard()
    const { keyspace } = shard.machine
    const backlog = backlogIn(keyspace, 'mail', tenant)
    const key = `{mail}:@tenant:${tenant}`
    const refill = backlog && refillOf(keyspace, key, backlog, false, this.clock.now())
    if (refill === null || typeof refill === 'number') return
    shard.propose({ answer() {}, fail: () => assert.fail() }, 0, refill.command, null, false)
  }

  get state(): string | undefined {
    return this.groups('mail')[0]?.state
  }

  /** The sums of the series. */
  figures(...names: string[]): number[] {
    const lines = prometheusText(this.metrics).split('\n')
    return names.map(name =>
      lines
        .filter(line => line.startsWith(`slotcast_${name}{`))
        .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0),
    )
  }
}

for (const partitions of [undefined, 2])
  test(`backlogs count as a part of their queue, with ${partitions ?? 'no'} partitions`, () => {
    const rig = new TenantsRig(partitions)
    const keyOf = (tenant: string): string =>
      partitions ? (partitionKeysOf('mail', 2)[crc32(tenant) % 2] as string) : 'mail'
    const streams = rig.overview().totals.streams
    rig.add('big"}', 200, keyOf('big"}'))
    rig.add('small', 2, keyOf('small'))
    rig.limit('big"}', { paused: true }, keyOf('big"}'))
    assert.equal(rig.queues().queues[0]?.writeRate, 202)
    rig.pass(LONG_S)

    for (const options of ['', 'TYPE jobs'])
      assert.deepEqual(
        rig.queues(options).queues.map(({ key, lag }) => [key, lag]),
        [['mail', 202]],
      )
    const [row] = rig.queues('TYPE jobs').queues
    assert.equal(row?.jobs?.waiting, 202)
    assert.ok(row.bytes > Number(rig.ask(`MEMORY USAGE ${keyOf('big"}')}`)) + 1_000)
    const { totals } = rig.overview()
    assert.deepEqual([totals.streams, totals.lag], [streams, 202])
    assert.deepEqual(rig.causes(), ['no-consumer 2'])
    assert.deepEqual(
      rig.figures('group_lag', 'group_limited', 'group_tenants', 'group_tenants_paused'),
      [202, 200, 2, 1],
    )
    assert.deepEqual(rig.figures('queue_backlogs', 'queue_backlog_jobs'), [1, 200 - WINDOW])
    assert.doesNotMatch(prometheusText(rig.metrics), /big|small|@tenant/)
  })

test('the age of a job counts from its add, also after it has left its backlog', () => {
  const rig = new TenantsRig()
  rig.add('big', 2 * WINDOW)
  rig.pass(20)
  rig.finish(WINDOW)
  assert.deepEqual(rig.figures('group_oldest_seconds').map(Math.floor), [20])
  rig.refill('big')
  rig.pass(2)
  assert.deepEqual(rig.figures('queue_backlogs', 'group_lag'), [0, WINDOW])
  rig.read(1)
  assert.deepEqual(rig.figures('group_oldest_seconds').map(Math.floor), [22])
})

test('the jobs of a backlog that a seek has skipped are no lag', () => {
  const rig = new TenantsRig()
  rig.add('big', 50)
  rig.run('XGROUP SETID mail workers $')
  rig.add('big', 1)
  assert.deepEqual(rig.figures('group_lag'), [1])
})

test('a change of a backlog alone reaches the lag', () => {
  const rig = new TenantsRig()
  const lag = (): number | undefined => rig.groups('mail')[0]?.lag
  rig.add('big', WINDOW + 1)
  assert.equal(lag(), WINDOW + 1)
  rig.add('big', 2)
  assert.equal(lag(), WINDOW + 3)
  rig.run('XTRIM {mail}:@tenant:big MAXLEN 1')
  assert.equal(lag(), WINDOW + 1)
  rig.run('DEL {mail}:@tenant:big')
  assert.equal(lag(), WINDOW)
})

const LIMITED = {
  'is paused, and no worker has read': { settings: { paused: true }, work: () => {} },
  'is paused': { settings: { paused: true }, work: (rig: TenantsRig) => rig.read(1) },
  'has used up its rate': {
    settings: { rate: [1, HOUR] },
    work: (rig: TenantsRig) => rig.finish(1),
  },
  'is at its concurrency': { settings: { concurrency: 1 }, work: (rig: TenantsRig) => rig.read(1) },
}

for (const [name, { settings, work }] of Object.entries(LIMITED))
  test(`a group is neither stuck nor behind if its only tenant ${name}`, () => {
    const rig = new TenantsRig()
    rig.limit('big', settings)
    rig.add('big', 20)
    work(rig)
    rig.pass(LONG_S, () => rig.add('big', 1))
    assert.deepEqual([rig.state, rig.causes()], ['flowing', []])
  })

test('a tenant that is just below its limit has only that room in the figure for scaling', () => {
  const rig = new TenantsRig()
  rig.limit('big', { concurrency: 3 })
  rig.add('big', 20)
  rig.read(2)
  rig.pass(LONG_S)
  assert.deepEqual([rig.state, rig.figures('group_lag', 'group_limited')], ['flowing', [18, 17]])
})

test('a group without workers is stuck once a pause ends, although no key changes', () => {
  for (const hasRead of [false, true]) {
    const rig = new TenantsRig()
    rig.limit('big', { pausedForMs: 60_000 })
    rig.add('big', 20)
    if (hasRead) rig.read(1)
    rig.pass(59)
    assert.deepEqual(rig.causes(), [])
    rig.pass(2)
    assert.deepEqual([rig.state, rig.causes()], ['stuck', ['no-consumer 20']])
  }
})

test('a backlog that grows faster than workers drain it makes the lag grow', () => {
  const rig = new TenantsRig()
  rig.pass(90, () => {
    rig.add('big', 3)
    rig.finish(1)
    rig.refill('big')
  })
  assert.deepEqual([rig.state, rig.causes()], ['behind', ['growing-lag 180']])
  assert.equal(Math.round(rig.queues().queues[0]?.writeRate ?? 0), 3)
})

test('backlogs that a RENAME of their queue has left behind are named', () => {
  const rig = new TenantsRig()
  rig.add('a', WINDOW + 2)
  rig.run('RENAME mail post')
  rig.pass(LONG_S)
  const lost = rig.findings().findings.filter(({ cause }) => cause === 'no-queue')
  assert.deepEqual(
    lost.map(({ key, count }) => [key, count]),
    [['mail', 2]],
  )
})

test('backlogs whose queue is gone are named, until it is there again', () => {
  const rig = new TenantsRig()
  rig.add('a', WINDOW + 2)
  rig.add('b', WINDOW + 3)
  rig.run('DEL mail')
  rig.pass(LONG_S)
  const { findings, warnings } = rig.findings()
  assert.deepEqual(
    [warnings, ...findings.map(({ key, cause, text }) => `${key} ${cause}: ${text}`)],
    [1, 'mail no-queue: The queue is gone, but its tenants still have 5 jobs in 2 backlogs'],
  )
  rig.run('XGROUP CREATE mail workers 0 MKSTREAM')
  rig.pass(2)
  assert.deepEqual([rig.causes(), rig.groups('mail')[0]?.lag], [[], 5])
  rig.run('DEL mail', `XADD {mail}:@tenant:a * data 1`)
  rig.become('ann', '~other +@all')
  assert.deepEqual(rig.causes(), [])
})

test('a group that has reached the limit of held entries is named', t => {
  t.mock.property(limits as { heldEntriesMax: number }, 'heldEntriesMax', 6)
  const rig = new TenantsRig()
  rig.limit('a', { paused: true })
  rig.limit('b', { paused: true })
  rig.add('a', WINDOW)
  rig.read(1)
  assert.deepEqual(rig.causes(), [])
  rig.add('b', WINDOW)
  rig.read(1)
  assert.deepEqual(rig.causes(), ['held-limit 6'])
})
