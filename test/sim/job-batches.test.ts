// JobService.AddBatch, which stores jobs by XADDMANY.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { numbered, Site } from './job-site.ts'

const producer = { id: 'p', epoch: 1, sequence: 1 }
const storedIn = site => site.redis('XRANGE q - +').map(([, [, data]]) => Number.parseInt(data, 10))

for (const partitions of [undefined, 4])
  test(`a repeated batch gets its first outcomes, with ${partitions ?? 'no'} partitions`, () => {
    const site = new Site('batch')
    const more = [{}, {}, { id: 'a' }, { id: 'b' }, { id: 'a' }, { delayMs: 60_000 }, { data: '' }]
    const jobs = numbered(21).map((job, i) => ({ ...job, ...more[i % more.length] }))
    const add = () => site.put(jobs, { producer, partitions, isBatch: true })
    const outcomes = add()
    assert.deepEqual(add(), outcomes)
    assert.equal(outcomes.filter(({ duplicate }) => duplicate).length, 7)
    for (const [i, { entry, duplicate, text }] of outcomes.entries())
      if (jobs[i].data === '') assert.match(text, /^ERR the data/)
      else if (!duplicate)
        assert.equal(String(site.call('get', { by: 'entry', name: entry }).data), jobs[i].data)
  })

test('no part of a batch is stored ahead of a refused one', () => {
  const site = new Site('batch under a quota')
  // Each change of the options begins another command. The small ones fit into what the quota has left.
  const jobs = numbered(24).map(({ data }, i) =>
    i % 4 < 2 ? { data: data.padEnd(3_000), order: 'k' } : { data, order: 'k', id: data },
  )
  site.redis('ACL QUOTA default bytes 20000')
  site.pass(500)
  const outcomes = site.put(jobs, { producer, isBatch: true })
  const count = outcomes.findIndex(({ entry }) => entry === undefined)
  assert.ok(count > 0, 'the quota has refused jobs')
  for (const { text } of outcomes.slice(count)) assert.match(text, /^TRYAGAIN the quota/)
  site.pass(2_000)
  assert.deepEqual(storedIn(site), [...Array(count).keys()])
  site.redis('ACL QUOTA default bytes 0')
  site.pass(500)
  site.put(jobs, { producer, isBatch: true })
  assert.deepEqual(storedIn(site), [...jobs.keys()])
})

test('a sequence that Add has used gives an error, and no made-up entries', () => {
  const site = new Site('mixed calls')
  site.put(numbered(2), { producer })
  for (const { text } of site.put(numbered(2), { producer, isBatch: true }))
    assert.match(text, /used this sequence for another request/)
})
