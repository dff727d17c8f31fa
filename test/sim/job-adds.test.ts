// JobService's adds with the table of ids, `unique` and `replace`, also while the cluster is upgraded.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVELS, TABLE_LEVEL } from '../../src/base/level.ts'
import { Gate } from '../../src/broker/dispatch/gate.ts'
import { reasonOf } from '../../src/broker/jobs/commands.ts'
import { levelCommand } from '../../src/control/levels.ts'
import { notUpgraded } from '../../src/machine/stream/commands/delivery-options.ts'
import { PRESENT } from './build.ts'
import { Cluster } from './cluster.ts'
import { Site } from './job-site.ts'
import { Prng } from './prng.ts'
import { PLAIN_KNOBS } from './scenario.ts'
import { Scheduler } from './scheduler.ts'

const producer = { id: 'p', epoch: 1, sequence: 1 }

function siteBeforeTheTable(name: string): Site {
  const cluster = new Cluster(new Scheduler(), new Prng(name), PLAIN_KNOBS)
  const helloOf: typeof PRESENT.helloOf = (identity, to) => ({
    ...PRESENT.helloOf(identity, to),
    levelMax: TABLE_LEVEL - 1,
  })
  for (const machine of cluster.machines) machine.installed = { ...PRESENT, helloOf }
  return new Site(name, cluster)
}

test('at version 15 an id is a string, and a request with a new option adds nothing', () => {
  const site = siteBeforeTheTable('version 15')
  for (const option of [{ unique: 'unfinished' }, { replace: true }])
    assert.equal(reasonOf(site.put([{ id: 'a', ...option }, {}], { producer })), 'NOT_UPGRADED')
  assert.equal(site.redis('DBSIZE'), 0)
  site.put([{ id: 'a' }], { useTable: true })
  assert.deepEqual(site.redis('KEYS {q}:id:*'), ['{q}:id:a'])
})

test('at version 15 every call with a tenant or its limits is refused, and changes nothing', () => {
  const site = siteBeforeTheTable('tenants at version 15')
  const job = { by: 'id', name: 'a', id: 'a', tenant: 't' }
  const outcomes = [
    ...[false, true].map(isBatch => site.put([{}, { tenant: 't' }], { producer, isBatch })),
    ...['get', 'wait', 'retry', 'remove', 'cancel'].map(method => site.call(method, job)),
    ...[{ maxRunning: 0 }, { tenants: {} }].flatMap(settings =>
      [undefined, 4].map(partitions => site.call('configure', { settings, partitions })),
    ),
    ...['t', ''].map(tenant => site.call('configureTenant', { tenant, settings: { weight: 2 } })),
  ]
  assert.deepEqual(new Set(outcomes.map(reasonOf)), new Set(['NOT_UPGRADED']))
  assert.equal(site.redis('DBSIZE'), 0)
  assert.equal(site.on('get', 'tenant:t:1-0'), null)
})

function upgrade(site: Site): void {
  const { cluster } = site
  for (const node of cluster.nodes) {
    cluster.crash(node, 'kill')
    cluster.machine(node).installed = PRESENT
    cluster.start(node)
    site.pass(3_000)
  }
  const raise = levelCommand(cluster.map, () => LEVELS)
  for (const node of cluster.nodes) cluster.askMeta(node, raise, () => {})
  site.pass(3_000)
  assert.ok(cluster.map.level >= TABLE_LEVEL)
}

const effectsOf = (outcomes: { duplicate: boolean; replaced: boolean; text?: string }[]): string =>
  outcomes
    .map(
      ({ duplicate, replaced, text }) =>
        text ?? (duplicate ? 'found' : replaced ? 'replaced' : 'added'),
    )
    .join(' ')

for (const isBatch of [false, true]) {
  const call = isBatch ? 'AddBatch' : 'Add'

  test(`${call} that is repeated after the upgrade gets its first outcomes`, () => {
    const site = siteBeforeTheTable(call)
    const add = () =>
      site.put([{ id: 'a' }, {}, { id: 'b' }], { producer, isBatch, useTable: true })
    const outcomes = add()
    upgrade(site)
    assert.deepEqual(add(), outcomes)
    assert.equal(site.redis('XLEN q'), 3)
    assert.equal(
      effectsOf(site.put([{ id: 'a' }, { id: 'c' }], { isBatch, useTable: true })),
      'found added',
    )
    site.put([{ id: 'd' }], { isBatch })
    assert.deepEqual(site.redis('KEYS {q}:id:*').sort(), ['{q}:id:a', '{q}:id:b', '{q}:id:d'])
  })

  test(`${call} tells what became of each job, and a wrong option fails only its own`, () => {
    const site = new Site(call)
    const later = { id: 'a', delayMs: 60_000 }
    const jobs = [
      { replace: true },
      { unique: 'unfinished' },
      { unique: 'always' },
      { replace: true },
    ]
    const add = () =>
      site.put(
        jobs.map((job, i) => ({ ...later, ...job, data: `${i}` })),
        { producer, isBatch },
      )
    assert.match(effectsOf(add()), /^added found ERR .*unfinished.* replaced$/)
    assert.match(effectsOf(add()), /^added found ERR .* replaced$/)
    assert.equal(String(site.on('get', 'a').data), '3')
  })

  test(`${call} keeps the order at a leader that hears of the upgrade late`, t => {
    const site = new Site(`late ${call}`)
    const { tooNew } = Gate.prototype
    let refusals = 0
    t.mock.method(
      Gate.prototype,
      'tooNew',
      function (this: Gate, request: Parameters<typeof tooNew>[0]) {
        const { argv } = request
        const at = isBatch ? 5 : 4
        const isRefused = argv.count > at && argv.latin1(at) === 'TABLE' && refusals < 3
        refusals += Number(isRefused)
        return isRefused ? notUpgraded : tooNew.call(this, request)
      },
    )
    const jobs = [{}, { id: 'a' }, {}].map((job, i) => ({ ...job, order: 'k', data: `${i}` }))
    assert.equal(effectsOf(site.put(jobs, { isBatch, useTable: true })), 'added added added')
    assert.equal(refusals, 3)
    assert.deepEqual(
      site.redis('XRANGE q - +').map(([, [, data]]) => data),
      ['0', '1', '2'],
    )
  })
}

test('no job replaces another ahead of a refused one', () => {
  const site = new Site('replace under a quota')
  const later = { id: 'a', replace: true, delayMs: 60_000 }
  const jobs = Array.from({ length: 24 }, (_, i) => ({
    ...later,
    data: `${i}`.padEnd(i % 2 ? 0 : 3_000),
  }))
  site.redis('ACL QUOTA default bytes 20000')
  site.pass(500)
  const outcomes = site.put(jobs, { producer })
  const count = outcomes.findIndex(({ entry }) => entry === undefined)
  assert.ok(count > 0, 'the quota has refused jobs')
  for (const { text } of outcomes.slice(count)) assert.match(text, /^TRYAGAIN the quota/)
  site.pass(2_000)
  assert.equal(Number(String(site.on('get', 'a').data)), count - 1)
})
