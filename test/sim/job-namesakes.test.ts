// Retries and removals of jobs that share an id, through the broker.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { searchLimits } from '../../src/machine/stream/jobs/earlier-jobs.ts'
import { Site } from './job-site.ts'

const REJECTED = { kind: 'rejected', reason: 'no' }

for (const partitions of [undefined, 4])
  for (const tenant of [undefined, 'acme']) {
    const kind = `${partitions ?? 'no'} partitions and ${tenant ? 'a' : 'no'} tenant`

    test(`no retry runs a dead unique job beside a newer one, with ${kind}`, () => {
      const site = new Site(`unique with ${kind}`)
      site.call('configure', { partitions, settings: {} })
      const worker = site.worker({ concurrency: 10 })
      let runs = 0
      worker.onJob = job => {
        runs += 1
        if (runs <= 3) worker.finish(job, REJECTED)
      }
      for (let i = 0; i < 4; i += 1) {
        site.put([{ id: 'ann', unique: 'unfinished', tenant }], { partitions })
        site.pass(200)
      }
      const none = { count: 0, superseded: 3, nextPageToken: '' }
      const all = { action: 'RETRY', state: 'dead', filter: {} }
      assert.deepEqual(site.call('changeMatching', all), none)
      assert.deepEqual(site.call('redrive', {}), none)
      assert.deepEqual(site.call('redrive', { pageToken: '' }), none)
      const [{ entry }] = site.call('list', { listed: 'dead' }).jobs
      assert.match(
        JSON.stringify(site.call('retry', { by: 'entry', name: entry })),
        /the job is superseded/,
      )
      site.pass(500)
      assert.equal(runs, 4)
    })

    test(`one removal ends five edits that are due in a paused queue, with ${kind}`, t => {
      const { entries } = searchLimits
      t.after(() => Object.assign(searchLimits, { entries }))
      searchLimits.entries = 2
      const site = new Site(`edits with ${kind}`)
      site.call('configure', { partitions, settings: { paused: true } })
      for (let i = 0; i < 5; i += 1) {
        site.put([{ id: 'cart', replace: true, delayMs: 10, tenant }], { partitions })
        site.pass(200)
      }
      const waiting = () => site.call('describe').counts.waiting
      const remove = () => site.call('remove', { by: 'id', name: 'cart', tenant })
      assert.deepEqual([waiting(), remove(), remove(), waiting()], [5, true, false, 0])
    })
  }
