// Calls and workers that meet a queue whose shape has changed behind their back.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done, RELEASED } from './job-callers.ts'
import { Site } from './job-site.ts'

for (const [name, outcome] of Object.entries({ ack: done(), nack: RELEASED, renewal: null }))
  test(`a worker outlasts the ${name} of a job whose plain queue has given way to partitions`, () => {
    const site = new Site(`old job ${name}`)
    site.put([{ id: 'old' }])
    const worker = site.worker({ settings: { leaseMs: 400 } })
    const old = site.nth(worker, 1)
    site.call('delete')
    site.call('configure', { partitions: 2, settings: {} })
    if (outcome === null) site.until('it is cancelled', () => old.cancelled === 'lost', 2_000)
    worker.finish(old, outcome ?? RELEASED)
    site.put([{ id: 'new' }])
    assert.equal(site.nth(worker, 2).id, 'new')
    assert.deepEqual([worker.endings, worker.unconfirmed.size], [[], 0])
  })

for (const [method, request, expected] of [
  ['seek', { group: 'audit', time: 0 }, null],
  ['redrive', {}, { count: 1, superseded: 0, nextPageToken: '' }],
  ['delete', { group: 'search' }, true],
  ['cancel', { by: 'id', name: 'later' }, true],
] as const)
  test(`${method} reaches partitions without a list, at a node that has never seen them`, () => {
    const site = new Site(`unlisted ${method}`)
    site.call('configure', { partitions: 2, settings: { groups: ['search'] } })
    site.put([{}, { id: 'later', delayMs: 60_000 }])
    const worker = site.worker()
    worker.finish(site.nth(worker, 1), { kind: 'rejected', reason: 'no' })
    site.until('it is dead', () => worker.unconfirmed.size === 0)
    assert.equal(site.redis('DEL q'), 1)
    site.pass(200)
    site.at = site.followers().find(node => node !== site.at)
    assert.deepEqual(site.call(method, request), expected)
  })

test('a DEL of the list during a configure leaves the partitions and their groups', () => {
  const site = new Site('DEL while configuring')
  for (let step = 0; step < 12; step += 1) {
    const queue = `q${step}`
    site.call('configure', { queue, partitions: 2, settings: {} })
    const configured = site.begin('configure', { queue, settings: { groups: ['search'] } })
    site.pass(step)
    site.redis(`DEL ${queue}`)
    assert.equal(configured(), null)
    const { partitions, settings } = site.call('describe', { queue })
    assert.deepEqual([partitions.length, settings?.groups], [2, ['search']], `after ${step} ms`)
  }
})

test('removing a replayed job by its entry frees its id', () => {
  const site = new Site('replayed id')
  const [{ entry }] = site.put([{ id: 'a' }])
  const worker = site.worker({ settings: { keepFinished: -1 } })
  worker.finish(site.nth(worker, 1), done())
  assert.equal(site.call('wait', { id: 'a' }).state, 'done')
  site.call('configure', { settings: { paused: true } })
  site.call('seek', { group: 'workers', time: 0 })
  assert.equal(site.call('remove', { by: 'entry', name: entry }), true)
  assert.deepEqual([site.on('get', 'a'), site.put([{ id: 'a' }])[0].duplicate], [null, false])
})
