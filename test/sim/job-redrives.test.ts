// Redrive by pages, and Remove with `before_arrival`, on plain and partitioned queues.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'

const REJECTED = { kind: 'rejected', reason: 'no' }
const COUNT = 120

/** The worker rejects all jobs at first, and from their second run on those with odd numbers. */
function halfMended(site: Site, group: string): number[] {
  const runs = Array<number>(COUNT).fill(0)
  const worker = site.worker({ group, concurrency: 50 })
  worker.onJob = job => {
    const n = Number(`${job.data}`)
    runs[n] += 1
    worker.finish(job, runs[n] > 1 && n % 2 === 0 ? done() : REJECTED)
  }
  return runs
}

for (const [kind, partitions, isShared] of [
  ['a plain queue', undefined, false],
  ['a partitioned queue', 4, false],
  ['a dead-letter stream that two groups share', undefined, true],
] as const)
  test(`the pages of a redrive run each dead job of ${kind} once, although some die again`, () => {
    const site = new Site(`redrive of ${kind}`)
    site.call('configure', { partitions, settings: { groups: ['audit'] } })
    const groups = ['workers', 'audit']
    if (isShared)
      for (const group of groups) site.redis(`XGROUP CFGSET q ${group} DEADLETTER {q}:all`)
    const runs = groups.map(group => halfMended(site, group))
    site.put(numbered(COUNT))
    site.pass(2_000)
    for (const [i, group] of groups.entries()) {
      let [total, pages, pageToken] = [0, 0, '']
      do {
        const page = site.call('redrive', { group, count: 7, pageToken })
        total += page.count
        pages += 1
        pageToken = page.nextPageToken
        site.pass(50)
      } while (pageToken !== '' && pages < COUNT)
      site.pass(1_000)
      assert.deepEqual([total, pageToken], [COUNT, ''])
      assert.deepEqual(
        runs.map(each => [...new Set(each)]),
        [[2], [i + 1]],
      )
    }
  })

for (const partitions of [undefined, 4])
  test(`a cancel deletes only a job that has not arrived, with ${partitions ?? 'no'} partitions`, () => {
    const site = new Site('cancel')
    const cancel = (by: string, name: string) => site.call('cancel', { by, name })
    const later = { delayMs: 3_600_000 }
    const jobs = [later, { ...later, id: 'a', order: 'k' }, { delayMs: 10 }, { id: 'now' }, later]
    const [byEntry, , arrived, waiting] = site.put(jobs, { partitions })
    site.pass(500)
    assert.deepEqual(
      [cancel('entry', byEntry.entry), cancel('entry', byEntry.entry)],
      [true, false],
    )
    assert.deepEqual(
      [cancel('id', 'a'), cancel('id', 'a'), cancel('id', 'now')],
      [true, false, false],
    )
    assert.deepEqual(
      [cancel('entry', arrived.entry), cancel('entry', waiting.entry)],
      [false, false],
    )
    assert.equal(site.put([jobs[1]])[0].duplicate, true)
    assert.partialDeepStrictEqual(site.call('describe').counts, { delayed: 1, waiting: 2 })
  })

test('a cancel spares the job of another queue that shares the stream of delayed jobs', () => {
  const site = new Site('shared later')
  const [{ entry }] = site.put([{ delayMs: 3_600_000 }], { queue: '{q}' })
  assert.equal(site.call('cancel', { by: 'entry', name: entry }), false)
  assert.equal(site.call('cancel', { queue: '{q}', by: 'entry', name: entry }), true)
})

for (const partitions of [undefined, 4])
  test(`a seek runs each retried job once, with ${partitions ?? 'no'} partitions`, () => {
    const site = new Site('replay')
    site.call('configure', { partitions, settings: { retentionMs: 3_600_000 } })
    const runs = halfMended(site, 'workers')
    site.put(numbered(COUNT))
    site.pass(1_000)
    for (const _ of ['half die again', 'and again']) {
      site.call('redrive', { count: 1_000 })
      site.pass(1_000)
    }
    runs.fill(1)
    site.call('seek', { group: 'workers', time: 0 })
    site.pass(2_000)
    assert.deepEqual([...new Set(runs)], [2])
  })
