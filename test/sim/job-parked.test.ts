// A waiting job is never reported as stuck, whichever node leads its queue.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { children, HandlerSite, waitFor } from './job-handlers.ts'
import { kill } from './pop-faults.ts'

const LONG_MS = 45_000

for (const tenant of [undefined, 'acme'])
  test(`a parked job of ${tenant ?? 'no tenant'} is no trouble, and a signal starts it at once`, () => {
    const site = new HandlerSite(`parked ${tenant}`)
    const oldestMs = () =>
      Number(
        /"oldest-ms"[:,](-?\d+)/.exec(JSON.stringify(site.redis('XINFO SETTINGS q workers')))[1],
      )
    const findings = () => JSON.stringify(site.redis('SLOTCAST FINDINGS'))
    function* handle() {
      for (let i = 0; i < 7; i += 1) yield waitFor(`s${i}`)
      return 'over'
    }
    const { worker } = site.work('q', handle)
    site.start('a', null, { tenant, order: 'o' })
    site.start('b', null, { tenant, order: 'o' })
    for (let i = 0; i < 6; i += 1) {
      site.reaches('a', 'parked', { tenant })
      site.pass(1_000)
      const count = worker.jobs.length
      assert.equal(site.signal('a', `s${i}`, true, { tenant }), 'accepted')
      site.pass(50)
      assert.equal(worker.jobs.length, count + 1)
    }
    worker.die()
    site.pass(LONG_MS)
    assert.equal(oldestMs(), -1)
    assert.doesNotMatch(findings(), /workers/)

    site.signal('a', 's6', true, { tenant })
    site.pass(5_000)
    assert.doesNotMatch(findings(), /workers/)
    kill(site, site.leader())
    site.pass(LONG_MS)
    assert.ok(Math.abs(oldestMs() - 5_000 - LONG_MS) < 5_000, `${oldestMs()}`)
    assert.match(findings(), /no-consumer/)
    site.work('q', handle)
    assert.equal(site.resultOf('a', { tenant }), 'over')
  })

test('the link of a child leads to a parent that has no id', () => {
  const site = new HandlerSite('parents without ids')
  for (const [queue, partitions] of [
    ['plain', undefined],
    ['wide', 4],
  ]) {
    site.call('configure', { queue, partitions, settings: {} })
    site.work(queue, function* () {
      yield children('parts', `${queue}-parts`, [{ data: 1 }])
    })
    for (const tenant of [undefined, 'acme']) {
      const [{ entry }] = site.put([{ tenant }], { queue, useTable: true })
      site.pass(1_000)
      const [{ children: set }] = site.call('get', { queue, by: 'entry', name: entry }).cells
      const { parent } = site.job(`${set.idPrefix}0`, { queue: set.queue, tenant })
      assert.equal(
        site.job(parent.id, { queue: parent.queue, tenant })?.entry,
        entry,
        JSON.stringify(parent),
      )
    }
  }
})
