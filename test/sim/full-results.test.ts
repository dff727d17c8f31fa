// Results that find the memory of all nodes full, and their reserve used up.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { done } from './job-callers.ts'
import { children, HandlerSite } from './job-handlers.ts'

const MIB = 1024 * 1024
const LEASE_MS = 2_000
/** Together their results exceed the reserve of 8 MiB. */
const COUNT = 24
const resultOf = n => String(n).padEnd(400_000, 'r')

for (const killsLeader of [false, true])
  test(`results wait under their leases until there is room${killsLeader ? ', and outlast a leader' : ''}`, () => {
    const memory = { bytesMax: 64 * MIB, otherBytes: 0, countsEntries: false }
    const site = new HandlerSite('full results', { memories: [memory, memory, memory] })
    const numbers = Array.from({ length: COUNT }, (_, n) => n)
    site.work('parents', function* () {
      const results = yield children('all', 'q', [{ data: COUNT }, { data: COUNT + 1 }])
      return results.map((result, i) => result === resultOf(COUNT + i))
    })
    const worker = site.worker({ concurrency: COUNT + 2, settings: { leaseMs: LEASE_MS } })
    const started = []
    worker.onJob = job => started.push(job)
    for (const n of numbers) site.start(`j${n}`, n)
    site.start('parent', null, {}, 'parents')
    site.pass(1_000)
    assert.equal(started.length, COUNT + 2)

    // The reserve counts from the memory in use when a node has become full.
    for (const bytes of [70 * MIB, 100 * MIB]) {
      memory.otherBytes = bytes
      site.pass(LEASE_MS)
    }
    for (const job of started) {
      worker.finish(job, done(JSON.stringify(resultOf(String(job.data)))))
      site.pass(20)
    }
    site.pass(3 * LEASE_MS)
    const states = new Set(numbers.map(n => site.job(`j${n}`).state))
    assert.deepEqual(states, new Set(['done', 'running']))

    if (killsLeader) {
      site.cluster.crash(site.leader('q'), 'kill')
      site.pass(3 * LEASE_MS)
    }
    memory.otherBytes = 0
    for (const n of numbers)
      assert.ok(site.resultOf(`j${n}`) === resultOf(n), `the result of j${n}`)
    assert.deepEqual(site.resultOf('parent', { queue: 'parents' }), [true, true])
    assert.equal(started.length, COUNT + 2, 'no job has run again')
  })
