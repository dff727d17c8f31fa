// Jobs with ids, results and waits, for the faults of job-faults.ts.
//
// Each program has a worker on all queues at each node, which forwards for the other two. So the node that a fault
// strikes is the leader for some workers, and the forwarding node for others.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Load } from './job-faults.ts'
import { namesOfShards } from './names.ts'

const BATCH = 4
const PAUSE_MS = 300
const WAIT_MS = 90_000
/** Batches of a program and a queue whose jobs have not all ended. */
const OPEN_MAX = 3

export async function trackedJobs(cluster, admin, programs): Promise<Load> {
  const queues = await namesOfShards(cluster, 'tracked', 1)
  for (const queue of queues) await admin.groups.create(queue, 'audit')
  for (const program of programs)
    for (const [i, queue] of queues.entries())
      program.work(queue, { queues: [...queues.slice(i), ...queues.slice(0, i)], leaseMs: 10_000 })
  const jobs = []
  const errors = []
  let isStopped = false

  const addAndWait = async (program, queue) => {
    const batch = Array.from({ length: BATCH }, (_, i) => {
      const id = `job-${jobs.length + i}`
      const data = (jobs.length + i) % 7 === 0 ? { reject: id } : { sleepMs: 100, result: id }
      return { queue, id, data }
    })
    jobs.push(...batch)
    const added = await program.ask('addMany', queue, {
      jobs: batch.map(({ id, data }) => ({ id, data, keepResult: true })),
    })
    const waits = batch.map(async (job, i) => {
      assert.equal(added[i].duplicate, false, job.id)
      job.entryId = added[i].entryId
      const waiting = program.ask('wait', queue, { id: job.id, waitMs: WAIT_MS })
      if (job.data.reject) await assert.rejects(waiting, { why: 'dead' })
      else assert.equal(await waiting, job.id)
    })
    await Promise.all(waits)
  }
  const repeat = async (program, queue, turn) => {
    await sleep(turn * PAUSE_MS)
    while (!isStopped) {
      const since = performance.now()
      await addAndWait(program, queue)
      while (performance.now() - since < OPEN_MAX * PAUSE_MS * load.slowdown) await sleep(50)
    }
  }
  const loops = programs.flatMap(program =>
    queues.flatMap(queue =>
      Array.from({ length: OPEN_MAX }, (_, turn) =>
        repeat(program, queue, turn).catch(error => errors.push(error.message)),
      ),
    ),
  )
  const load = {
    queues,
    slowdown: 1,
    stop() {
      isStopped = true
    },
    async check() {
      await Promise.all(loops)
      assert.deepEqual(errors, [])
      for (const [queue, own] of Map.groupBy(jobs, job => job.queue))
        await checkQueue(admin, programs, queue, own)
    },
  }
  return load
}

async function checkQueue(admin, programs, queue, jobs) {
  const entries = await admin.streams.range(queue)
  assert.deepEqual(
    new Map(entries.map(entry => [entry.id, entry.get('id')])),
    new Map(jobs.map(job => [job.entryId, job.id])),
    `${queue} has each job once`,
  )
  const listed = async (state, part) =>
    (await programs[0].ask('list', queue, { state })).map(job => [job.id, job[part]]).sort()
  const expected = part =>
    jobs.flatMap(job => (job.data[part] ? [[job.id, job.data[part]]] : [])).sort()
  assert.deepEqual(await listed('done', 'result'), expected('result'))
  assert.deepEqual(await listed('dead', 'error'), expected('reject'))
  const finished = programs.flatMap(program => program.told('finished', queue))
  assert.deepEqual(
    new Set(finished.map(job => job.entryId)),
    new Set(jobs.filter(job => job.data.result).map(job => job.entryId)),
    'a job is done if and only if a handler has finished it',
  )
  const [done, dead] = [expected('result').length, expected('reject').length]
  const { counts } = await programs[0].ask('describe', queue)
  assert.deepEqual(counts, { delayed: 0, waiting: 0, running: 0, done, dead, schedules: 0 })
}
