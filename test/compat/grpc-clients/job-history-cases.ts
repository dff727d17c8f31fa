// The cases of the contract for what a queue keeps: dead jobs, finished jobs and schedules. They get what those of
// job-cases.ts get.

import assert from 'node:assert/strict'
import { HOUR_MS, NONE, soon } from './job-cases.ts'
import { lengthOf } from './job-layouts.ts'

const numbers = length => Array.from({ length }, (_, n) => n)
const countsOf = async (admin, queue) => (await admin.queue(queue).describe()).counts
const reaches = (admin, queue, counts) =>
  soon(`${queue} has ${JSON.stringify(counts)}`, async () => {
    const now = await countsOf(admin, queue)
    return Object.entries({ ...NONE, ...counts }).every(([name, count]) => now[name] === count)
  })

export const HISTORY_CASES = {
  async 'redrive retries each dead job once, although jobs die again meanwhile'(scene) {
    const { program, admin, queue } = scene
    // A page has 1,000 jobs.
    const all = numbers(1_500)
    const runs = all.map(() => 0)
    await admin.queue(queue).addMany(all.map(data => ({ data })))
    const worker = admin.queue(queue).work(
      ({ data }) => {
        runs[data] += 1
        if (runs[data] === 1 || data % 4 !== 0) throw new Error('no')
      },
      { concurrency: 500, maxDeliveries: 1, onFailure: () => {} },
    )
    try {
      await reaches(admin, queue, { dead: all.length })
      const first = await program.ask('deadIds', queue, { count: 1_200 })
      const rest = await program.ask('deadIds', queue, { count: 1_200, after: first.at(-1) })
      assert.deepEqual([first.length, new Set([...first, ...rest]).size], [1_200, all.length])
      assert.equal(await program.ask('redrive', queue), all.length)
      await reaches(admin, queue, { dead: 1_125, done: 375 })
      assert.deepEqual(new Set(runs), new Set([2]))
    } finally {
      await worker.close()
    }
  },

  async 'a retention of 0 leaves the jobs that keepFinished keeps'({ program, admin, queue }) {
    await program.ask('configure', queue, { keepFinished: 1_000 })
    await program.ask('addMany', queue, { jobs: numbers(20).map(data => ({ data })) })
    program.work(queue, { concurrency: 20 })
    await reaches(admin, queue, { done: 20 })
    await program.ask('configure', queue, { retentionMs: 0 })
    await program.ask('run', queue, { data: 20, waitMs: 30_000 })
    assert.equal((await program.ask('describe', queue)).settings.keepFinished, 1_000)
    assert.equal(await lengthOf(admin, queue), 21)
  },

  async 'a schedule that is added again with an order replaces the first'({ program, queue }) {
    const every = { name: 'nightly', rule: HOUR_MS }
    await program.add(queue, 'none', { every })
    for (const order of ['ann', 'bob', 'eve', 'joe']) {
      await program.add(queue, order, { every, order })
      const schedules = await program.ask('schedules', queue)
      assert.deepEqual(
        schedules.map(({ data }) => data),
        [order],
      )
    }
    assert.equal(await program.ask('removeSchedule', queue, { name: every.name }), true)
    assert.deepEqual(await program.ask('schedules', queue), [])
  },

  async 'a replay runs a job once that has died and was retried'({ program, admin, queue }) {
    await program.ask('configure', queue, { retentionMs: HOUR_MS, maxDeliveries: 1 })
    await program.ask('addMany', queue, { jobs: [1, 2, 3, 4].map(data => ({ data })) })
    let hasFailed = false
    const handler = ({ data }) => {
      if (data !== 2 || hasFailed) return
      hasFailed = true
      throw new Error('no')
    }
    const worker = admin.queue(queue).work(handler, { onFailure: () => {} })
    try {
      await reaches(admin, queue, { done: 3, dead: 1 })
      assert.equal(await program.ask('retry', queue, { state: 'dead' }), true)
      await reaches(admin, queue, { done: 4 })
    } finally {
      await worker.close()
    }
    await program.ask('seek', queue, { group: 'workers', time: 1 })
    program.work(queue)
    await soon('the replay has ended', async () => {
      const { waiting, running } = await countsOf(admin, queue)
      return waiting + running === 0 && program.told('finished', queue).length >= 4
    })
    const replayed = program.told('started', queue).map(job => job.data)
    assert.deepEqual(replayed.sort(), [1, 2, 3, 4])
  },
}
