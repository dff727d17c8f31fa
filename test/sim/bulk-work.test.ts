// A worker with hundreds of short jobs: its reads and acks share log entries, also through a failover.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SimWorker } from './job-callers.ts'
import { numbered, Site } from './job-site.ts'
import { replicaOn } from './pop-faults.ts'

const CONCURRENCY = 200
const JOBS = 1_000

/** Adds the jobs, and waits until a worker at `node` has as many as it can run. */
function busyWorker(site: Site, node: number): SimWorker {
  site.at = node
  for (const half of [0, JOBS / 2]) site.put(numbered(JOBS).slice(half, half + JOBS / 2))
  const worker = site.worker({ concurrency: CONCURRENCY })
  site.nth(worker, CONCURRENCY)
  site.pass(50)
  return worker
}

/** From now on the worker finishes its jobs at once, in two halves that overlap. */
function workInHalves(site: Site, worker: SimWorker): void {
  const { scheduler } = site.cluster
  const [first, second] = [
    worker.jobs.slice(0, CONCURRENCY / 2),
    worker.jobs.slice(CONCURRENCY / 2),
  ]
  worker.onFrame = ({ jobs }) =>
    jobs.length > 0 &&
    scheduler.after(200, 0, 'handlers', () => worker.finishAll(jobs.toReversed()))
  worker.finishAll(first)
  scheduler.after(100, 0, 'handlers', () => worker.finishAll(second))
}

test('the acks of one half of the jobs and the read of the next share a log entry', () => {
  const site = new Site('halves')
  const worker = busyWorker(site, site.leader())
  const replica = replicaOn(site, site.at)
  const before = replica.applied
  workInHalves(site, worker)
  site.until('all are confirmed', () => worker.jobs.length === JOBS && isIdle(worker))
  assert.equal(replica.applied - before, 10)
  assert.equal(site.call('describe').counts.done, JOBS)
})

test('acks that wait behind a large one arrive when its leader dies', () => {
  const site = new Site('halves in a failover')
  const worker = busyWorker(site, site.followers()[0])
  workInHalves(site, worker)
  site.nth(worker, 400)
  site.cluster.crash(site.leader(), 'power')
  site.until('all are confirmed', () => worker.jobs.length >= JOBS && isIdle(worker))
  assert.deepEqual(
    worker.jobs.map(({ data }) => Number(data)).sort((a, b) => a - b),
    [...Array(JOBS).keys()],
  )
  assert.equal(site.call('describe').counts.done, JOBS)
})

function isIdle({ running, unconfirmed }: SimWorker): boolean {
  return running.size + unconfirmed.size === 0
}
