// Parked jobs are no trouble, in XINFO, the reports and the metrics, and they hide none.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS } from '../../../../src/base/level.ts'
import { prometheusText } from '../../../../src/base/prometheus.ts'
import { fullTest } from '../../../support/full.ts'
import { QueueRig } from './rig.ts'

const DAY = 86_400_000
const WEEK = 7 * DAY
const BATCH = 500

class ParkingRig extends QueueRig {
  constructor() {
    super(LEVELS.max)
    this.broker.queues.start()
    const caller = { account: this.asker.session.account, address: 'test:1', database: 0 }
    const request = { queue: 'q', settings: { leaseMs: 3_600_000, maxDeliveries: 0 } }
    const outcomes: unknown[] = []
    this.broker.jobs.configure(caller, request, outcome => outcomes.push(outcome))
    for (let i = 0; i < 100 && outcomes.length === 0; i += 1) this.clock.turn()
    assert.deepEqual(outcomes, [null])
  }

  add(count: number, fields = ''): void {
    for (let i = 0; i < count; i += 1) this.run(`XADD q TENANTS * data 1 ${fields}`)
  }

  read(count = BATCH): string[] {
    const reply = this.ask(`XREADGROUP GROUP workers w COUNT ${count} STREAMS q >`)
    return JSON.stringify(reply).match(/(?<=\[")\d+-\d+/g) ?? []
  }

  /** Parks the jobs that a worker gets, for the signal `name`. */
  park(delivery = 1, name = 'go', timeoutMs = 20 * DAY): string[] {
    const ids = this.read()
    const each = (rest: string) => ids.map(id => `${id} ${delivery} ${rest}`).join(' ')
    this.run(`XJOB OPEN q w ${each(`${name} signal ${timeoutMs}`)}`)
    this.run(`XJOB PARK q w ${each(`1 ${name}`)}`)
    return ids
  }

  signal(id: string | undefined, name = 'go'): void {
    assert.equal(this.ask(`XJOB SIGNAL q ENTRY ${id} ${name} 1`), 'accepted')
  }

  /** Lets time pass without the steps of the history, which would take long. */
  skip(ms: number): void {
    this.clock.advance(ms)
    this.pass(1)
  }

  get oldestMs(): number {
    return Number(
      /"oldest-ms"[:,](-?\d+)/.exec(JSON.stringify(this.ask('XINFO SETTINGS q workers')))?.[1],
    )
  }

  figures(...names: string[]): number[] {
    const text = prometheusText(this.metrics)
    return names.map(name =>
      Number(new RegExp(`^slotcast_group_${name}{.*} (.*)`, 'm').exec(text)?.[1]),
    )
  }
}

for (const tenant of ['', '@tenant acme'])
  test(`parked jobs and those behind them are not old, with ${tenant || 'no tenant'}`, () => {
    const rig = new ParkingRig()
    rig.add(300, `order a ${tenant}`)
    rig.add(3, `order b ${tenant}`)
    rig.add(400, tenant)
    const ids = rig.park()
    assert.equal(ids.length, 402)
    rig.skip(WEEK)
    assert.deepEqual([rig.oldestMs, rig.causes()], [-1, []])
    assert.deepEqual(rig.figures('parked', 'pending', 'lag', 'held'), [402, 0, 0, 301])
    assert.deepEqual(rig.figures('oldest_seconds', 'stuck'), [0, 0])
    const tenantWait = () =>
      Number(/"oldest-wait"[:,](\d+)/.exec(JSON.stringify(rig.ask('XJOB TENANTS q 0 9')))?.[1])
    assert.equal(tenantWait(), 0)

    rig.signal(ids[0])
    rig.pass(5)
    assert.deepEqual([rig.oldestMs, tenantWait(), rig.causes()], [5_000, 5_000, []])
    rig.pass(30)
    assert.deepEqual([rig.oldestMs, rig.causes()[0]?.split(' ')[0]], [35_000, 'no-consumer'])
    assert.deepEqual(rig.read(), [ids[0]])
    rig.pass(2)
    assert.deepEqual([rig.oldestMs, rig.causes()], [2_000, []])
    rig.run(`XJOB OPEN q w ${ids[0]} 2 rest sleep ${DAY}`, `XJOB PARK q w ${ids[0]} 2 1 rest`)
    assert.equal(rig.oldestMs, -1)

    // Ordinary jobs count although hundreds of parked ones come first.
    rig.add(2, `order c ${tenant}`)
    rig.pass(3)
    const [first] = rig.read()
    assert.equal(rig.oldestMs, 3_000)
    rig.run(`XNACK q workers FAIL IDS 1 ${first}`)
    rig.pass(60)
    assert.deepEqual([rig.oldestMs, rig.read()], [63_000, [first]])
    rig.run(`XACK q workers ${first}`)
    assert.equal(rig.oldestMs, 63_000)
  })

test('a job whose time has come is as old as that time', () => {
  const rig = new ParkingRig()
  rig.add(1)
  rig.park(1, 'go', WEEK)
  rig.skip(WEEK + 9_000)
  assert.deepEqual([rig.oldestMs, rig.causes()], [10_000, []])
})

test('only the deliveries since a job has parked make it a poison entry', () => {
  const rig = new ParkingRig()
  rig.add(1)
  for (let i = 1; i <= 8; i += 1) rig.signal(rig.park(i, `s${i}`)[0], `s${i}`)
  const [id] = rig.read()
  rig.pass(1)
  assert.deepEqual([rig.causes(), rig.groups('q')[0]?.maxDeliveries], [[], 1])
  for (let i = 0; i < 4; i += 1) {
    rig.run(`XNACK q workers FAIL IDS 1 ${id}`)
    rig.pass(20)
    assert.deepEqual(rig.read(), [id])
  }
  rig.pass(1)
  assert.deepEqual([rig.causes(), rig.oldestMs], [['poison-entry 1 w'], 81_000])
})

fullTest('a look at the age of 100,000 parked jobs takes no pass over them', () => {
  const rig = new ParkingRig()
  for (let parked = 0; parked < 100_000; parked += BATCH) {
    rig.add(BATCH)
    rig.park()
  }
  rig.skip(WEEK)
  assert.deepEqual([rig.causes(), rig.figures('parked')], [[], [100_000]])
  const times = Array.from({ length: 20 }, () => {
    const began = performance.now()
    assert.equal(rig.oldestMs, -1)
    return performance.now() - began
  })
  assert.ok(
    times.some(ms => ms < 5),
    `${times}`,
  )
})
