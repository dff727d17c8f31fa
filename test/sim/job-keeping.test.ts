// No call of JobService destroys more than it says.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { KEEPING_LEVEL, LEVELS } from '../../src/base/level.ts'
import { reasonOf } from '../../src/broker/jobs/commands.ts'
import { levelCommand } from '../../src/control/levels.ts'
import { PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import { HandlerSite, step, waitFor } from './job-handlers.ts'
import { numbered } from './job-site.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const DAY_MS = 86_400_000

for (const partitions of [undefined, 4])
  test(`removing delayed jobs spares parked ones unless it asks for them: ${partitions} partitions`, () => {
    const site = new HandlerSite('parked')
    site.call('configure', { partitions, settings: {} })
    let drafts = 0
    site.work('q', function* () {
      yield step('draft', () => ++drafts)
      return yield waitFor('approval')
    })
    for (const id of ['a', 'b']) {
      site.start(id)
      site.reaches(id, 'parked')
    }
    site.start('reminder', null, { delayMs: DAY_MS })
    const listed = filter =>
      site.call('list', { listed: 'delayed', filter }).jobs.map(job => job.id)
    const change = (action, filter) =>
      site.call('changeMatching', { action, state: 'delayed', filter }).count
    assert.deepEqual([listed({}).length, listed({ parked: false })], [3, ['reminder']])
    assert.equal(change('RETRY', { parked: true }), 2)
    for (const id of ['a', 'b']) site.reaches(id, 'parked')
    assert.deepEqual([change('REMOVE', {}), change('REMOVE', { idPrefix: 'a' })], [1, 0])
    site.signal('a', 'approval', 'yes')
    assert.deepEqual([site.resultOf('a'), drafts], ['yes', 2])
    assert.deepEqual([change('REMOVE', { parked: true }), listed({})], [1, []])
  })

test('no call gives partitions to a queue that remembers a result', () => {
  const site = new HandlerSite('converted')
  let runs = 0
  function* pay() {
    return yield step('pay', () => ++runs)
  }
  site.work('q', pay)
  site.start('pay-1')
  assert.equal(site.resultOf('pay-1'), 1)
  const partitions = 16
  for (const outcome of [
    site.call('configure', { partitions, settings: {} }),
    site.call('configureTenant', { partitions, tenant: 'acme', settings: { weight: 2 } }),
    site.call('locate', { partitions }),
    site.put([{ id: 'pay-1' }], { partitions }),
  ])
    assert.match(JSON.stringify(outcome), /remembers the ids and results/)
  const { worker } = site.work('q', pay, { partitions: [partitions] })
  assert.match(worker.warnings[0], /remembers the ids.*runs its jobs without partitions/)
  assert.deepEqual([site.start('pay-1').duplicate, site.resultOf('pay-1')], [true, 1])
})

test("a running worker's keepFinished stops cutting a retention when the version rises", () => {
  const cluster = new Cluster(new Scheduler(), new Prng('upgrade'), PLAIN_KNOBS)
  const helloOf: typeof PRESENT.helloOf = (identity, to) => ({
    ...PRESENT.helloOf(identity, to),
    levelMax: KEEPING_LEVEL - 1,
  })
  for (const machine of cluster.machines) machine.installed = { ...PRESENT, helloOf }
  const site = new HandlerSite('upgrade', cluster)
  for (const node of cluster.nodes) {
    cluster.crash(node, 'kill')
    cluster.machine(node).installed = PRESENT
    cluster.start(node)
    site.pass(3_000)
  }
  site.call('configure', { settings: { retentionMs: DAY_MS } })
  site.work('q', function* () {}, { settings: { keepFinished: 2 } })
  const lengthAfter = count => {
    site.put(numbered(count))
    site.pass(3_000)
    return site.redis('XLEN q')
  }
  assert.equal(lengthAfter(10), 2)
  const filter = { parked: true }
  assert.equal(reasonOf(site.call('list', { listed: 'delayed', filter })), 'NOT_UPGRADED')
  const raise = levelCommand(cluster.map, () => LEVELS)
  for (const node of cluster.nodes) cluster.askMeta(node, raise, () => {})
  site.pass(3_000)
  assert.equal(lengthAfter(10), 12)
})
