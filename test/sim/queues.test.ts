// The reports of queues from whole nodes, while leaders change, slots move and nodes die.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Argv } from '../../src/base/argv.ts'
import { partitionKeysOf } from '../../src/base/partitions.ts'
import type { NodeId } from '../../src/base/types.ts'
import * as reports from '../../src/broker/queue-monitor/reports.ts'
import type { Reply } from '../../src/machine/replies/reply.ts'
import { figuresOfQueue, figuresOfTotals, recount } from '../unit/broker/queue-monitor/recount.ts'
import { MOVING, MoveScenario, SOURCE, STAYING, STEPS } from './move-scenario.ts'

const KEYS = [`${MOVING}list`, `${MOVING}s`, `${STAYING}s`, 'a', 'b', 'c', 'd'].sort()

class QueueScenario extends MoveScenario {
  readonly #client = this.client()

  /** Each stream has three entries, of which `dead` has had one for a minute. */
  constructor(name: string) {
    super(name)
    for (const key of KEYS) {
      if (key.endsWith('list')) {
        this.run(key, `RPUSH ${key} 1 2`)
        continue
      }
      for (const id of [1, 2, 3]) this.run(key, `XADD ${key} ${id}-0 n 1`)
      this.run(key, `XGROUP CREATE ${key} g 0`)
      this.run(key, `XREADGROUP GROUP g dead COUNT 1 STREAMS ${key} >`)
      this.run(key, `XCLAIM ${key} g dead 0 1-0 IDLE 60000`)
    }
  }

  readonly run = (key: string, line: string): unknown =>
    this.ask(this.#client, line.split(' '), { key, repeatable: true }).reply

  report(id: NodeId, line: string): Reply {
    const { broker } = this.node(id)
    const replies: Reply[] = []
    const session = broker.connect(
      { answer: (_tag, reply) => replies.push(reply), resume: () => {}, close: () => {} },
      { server: 'resp', ordered: true, address: '10.0.1.1:1', localAddress: '10.0.0.1:1' },
    )
    const argv = Argv.from(['SLOTCAST', ...line.split(' ')])
    this.cluster.machine(id).process?.run(() => broker.execute(session, argv, 0, null))
    this.until(line, () => replies.length > 0)
    return replies[0] as Reply
  }

  overview(id: NodeId): reports.Overview {
    return reports.OVERVIEW.read(this.report(id, 'OVERVIEW'))
  }

  /** Every node that runs reports what the commands of Redis count. */
  check(missing: readonly string[] = []): void {
    const counted = recount(this.run, KEYS)
    for (const id of this.running) {
      const overview = this.overview(id)
      assert.deepEqual(
        [figuresOfTotals(overview.totals), overview.missing],
        [counted.totals, missing],
      )
      assert.equal(overview.nodes.length, this.running.length)
      const first = reports.QUEUE_PAGE.read(this.report(id, 'QUEUES COUNT 4'))
      const rest = reports.QUEUE_PAGE.read(this.report(id, `QUEUES AFTER ${first.next}`))
      assert.deepEqual([...first.queues, ...rest.queues].map(figuresOfQueue), counted.queues)
      const { findings, stuck } = reports.FINDINGS.read(this.report(id, 'FINDINGS COUNT 6'))
      const streams = counted.groups.map(({ key }) => key)
      assert.deepEqual([findings.map(({ key }) => key), stuck], [streams, 6])
      assert.equal(reports.GROUPS.read(this.report(id, `GROUPS ${MOVING}s`)).groups[0]?.lag, 2)
    }
  }
}

test('all nodes report the same through a change of leader, a slot move, a crash and a restart', () => {
  const scenario = new QueueScenario('queues')
  scenario.pass(30_000)
  scenario.check()
  scenario.lead(SOURCE, 1)
  scenario.check()
  scenario.pad(8)
  scenario.begin()
  for (const step of STEPS.slice(0, 3)) scenario.reach(step)
  assert.equal(scenario.overview(2).totals.groups, 6)
  scenario.finishMove()
  scenario.run(MOVING, `DEL ${MOVING}`)
  scenario.check()
  scenario.cluster.crash(3, 'kill')
  assert.deepEqual(scenario.overview(1).missing, ['n3'])
  scenario.pass(12_000)
  scenario.check(['n3'])
  scenario.cluster.start(3)
  scenario.lead(3, 3)
  scenario.pass(500)
  scenario.check()
  assert.equal(scenario.overview(3).totals.writeRate, 0)
})

test('an entry counts once, and the history survives a change of leader', () => {
  const scenario = new QueueScenario('rates')
  const key = `${STAYING}s`
  scenario.pass(20_000)
  const since = reports.HISTORY.read(scenario.report(1, 'HISTORY')).times.at(-1)
  const write = (seconds: number): void => {
    for (let i = 0; i < seconds * 5; i += 1) {
      const end = scenario.scheduler.now + 200_000
      scenario.run(key, `XADD ${key} * n 1`)
      scenario.scheduler.runUntil(end)
      if (i < 30 || i % 10 !== 0) continue
      const { writeRate } = scenario.overview(3).totals
      assert.ok(Math.abs(writeRate - 5) < 0.5, `${writeRate} entries a second`)
    }
  }
  write(25)
  scenario.lead(SOURCE, 1)
  write(25)
  for (const options of ['', ` KEY ${key}`]) {
    const { series } = reports.HISTORY.read(scenario.report(3, `HISTORY SINCE ${since}${options}`))
    const rates = series.writeRate?.slice(1).map(rate => Math.round(rate ?? 0))
    assert.deepEqual(rates?.slice(0, 3), [5, 5, 5])
  }
})

test('the history outlives the node that recorded it, and what is lost is unknown and not zero', () => {
  const scenario = new QueueScenario('copies')
  const key = `${STAYING}s`
  scenario.pass(20_000)
  const { times, stepMs } = reports.HISTORY.read(scenario.report(1, 'HISTORY'))
  // The next step may be over already, and have no writes.
  const since = Number(times.at(-1)) + stepMs
  for (let i = 0; i < 42; i += 1) {
    scenario.run(key, `XADD ${key} * n 1`)
    scenario.pass(1_000)
  }
  const earliest = (id: NodeId) =>
    ['', ` KEY ${key}`, ` KEY ${key} GROUP g`].map(options => {
      const { series } = reports.HISTORY.read(
        scenario.report(id, `HISTORY SINCE ${since}${options}`),
      )
      return Object.values(series).map(values => values.slice(0, 3))
    })
  const before = earliest(1)
  assert.ok(before.every(([rate, second]) => rate?.length === 3 && !second?.includes(null)))
  assert.ok(before[0]?.[0]?.every(rate => Number(rate) > 0))
  const restart = (id: NodeId): void => {
    scenario.cluster.crash(id, 'kill')
    scenario.pass(5_000)
    assert.deepEqual(earliest(1 + (id % 3)), before)
    scenario.cluster.start(id)
    scenario.pass(15_000)
    assert.deepEqual(earliest(id), before)
  }
  restart(2)
  restart(3)
  // n1 has no quorum alone, so nobody records the shards meanwhile.
  const outage = reports.HISTORY.read(scenario.report(1, 'HISTORY')).times.at(-1)
  for (const id of [2, 3]) scenario.cluster.crash(id, 'kill')
  scenario.pass(35_000)
  for (const id of [2, 3]) scenario.cluster.start(id)
  scenario.pass(25_000)
  const { series } = reports.HISTORY.read(scenario.report(2, `HISTORY SINCE ${outage}`))
  assert.deepEqual(
    [series.lag?.slice(1, 3), series.writeRate?.slice(1, 3)],
    [
      [null, null],
      [null, null],
    ],
  )
  assert.equal(series.lag?.at(-1), scenario.overview(2).totals.lag)
  assert.deepEqual(earliest(2), before)
})

test('a blocked worker is alive, and a node that hangs is left out', () => {
  const scenario = new QueueScenario('blocked')
  const key = `${STAYING}s`
  scenario.run(key, `XREADGROUP GROUP g dead NOACK STREAMS ${key} >`)
  const line = scenario.line(2)
  line.send(...`XREADGROUP GROUP g dead BLOCK 0 STREAMS ${key} >`.split(' '))
  scenario.pass(31_000)
  const causes = (): unknown =>
    reports.GROUPS.read(scenario.report(1, `GROUPS ${key}`)).groups[0]?.findings.map(
      ({ cause }) => cause,
    )
  assert.deepEqual(causes(), ['unacknowledged'])
  line.hangUp()
  assert.deepEqual(causes(), ['silent-consumer'])
  scenario.cluster.network.filters.push((from, to, envelope) =>
    from === 2 || to === 2 ? null : envelope,
  )
  const asked = scenario.scheduler.now
  assert.deepEqual(scenario.overview(1).missing, ['n2'])
  assert.ok(scenario.scheduler.now - asked < 1_600_000, `${scenario.scheduler.now - asked} us`)
})

test('partitions are added up before a page is cut, and missing ones are told', () => {
  const scenario = new QueueScenario('partition-reports')
  // Without copies of the history, a crash takes the samples of some partitions with it.
  scenario.cluster.network.filters.push((_from, _to, { history: _, ...envelope }) => envelope)
  // Each node has less of it than any plain stream has.
  scenario.ask(scenario.client(), ['XJOB', 'CREATE', 'q', '3', ''], { key: 'q', repeatable: true })
  for (const key of partitionKeysOf('q', 3)) {
    scenario.run(key, `XGROUP CREATE ${key} g 0 MKSTREAM`)
    for (const id of [1, 2]) scenario.run(key, `XADD ${key} ${id}-0 n 1`)
  }
  scenario.pass(45_000)
  const page = (id: NodeId, options: string) =>
    reports.QUEUE_PAGE.read(scenario.report(id, `QUEUES ${options}`))
  const group = (id: NodeId) => reports.GROUPS.read(scenario.report(id, 'GROUPS q')).groups[0]
  const lastLag = (id: NodeId) =>
    reports.HISTORY.read(scenario.report(id, 'HISTORY KEY q GROUP g')).series.lag?.at(-1)
  const whole = { key: 'q', lag: 6, state: 'stuck', partitions: 3, missingPartitions: 0 }
  for (const sort of ['name', 'length', 'rate', 'bytes', 'lag']) {
    const keys: string[] = []
    for (let after: string | null = ''; after !== null;) {
      const { queues, next, total } = page(1 + (keys.length % 3), `SORT ${sort} COUNT 1${after}`)
      assert.equal(total, KEYS.length + 1)
      assert.ok(keys.push(queues[0]?.key ?? '') <= total)
      after = next && ` AFTER ${next}`
    }
    assert.deepEqual(keys.sort(), [...KEYS, 'q'].sort())
  }
  for (const id of scenario.running) {
    for (const row of [
      group(id),
      page(id, 'KEYS 1 q').queues[0],
      page(id, 'SORT length COUNT 1').queues[0],
    ])
      assert.partialDeepStrictEqual(row, whole)
    assert.partialDeepStrictEqual(scenario.overview(id).totals, { streams: 7, lists: 1, groups: 7 })
    assert.equal(lastLag(id), 6)
  }
  const home = scenario.leaderOf(scenario.ownerOf('q'))
  const asked = 1 + (home % 3)
  scenario.cluster.crash(home, 'kill')
  const partial = group(asked)
  assert.partialDeepStrictEqual(partial, { lag: 4, missingPartitions: 1 })
  assert.deepEqual(
    partial?.findings.map(({ cause }) => cause),
    ['missing-partitions'],
  )
  assert.equal(lastLag(asked), null)
  scenario.pass(45_000)
  assert.partialDeepStrictEqual(group(asked), whole)
  assert.equal(lastLag(asked), 6)
})
