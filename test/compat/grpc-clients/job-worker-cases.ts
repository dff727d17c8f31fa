// The cases of the contract for a worker's priorities, order, time limits and progress. They get what those of
// job-cases.ts get.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { HOUR_MS, soon } from './job-cases.ts'
import { queueLike, streamsOf } from './job-layouts.ts'

const waitMs = 30_000

const jobsOf = (length, jobOf) => ({ jobs: Array.from({ length }, (_, n) => jobOf(n)) })
const countsOf = async (program, queue) => (await program.ask('describe', queue)).counts

export const WORKER_CASES = {
  async 'a last attempt does not hold up an earlier queue'(scene) {
    const { program, admin, queue: urgent } = scene
    const bulk = await queueLike(scene, 'bulk')
    await program.ask('configure', bulk, { leaseMs: 100, maxDeliveries: 2, backoffMs: [0, 0] })
    await program.add(bulk, 'crashes')
    // This consumer stands for a worker that dies with the job.
    for (const key of await streamsOf(admin, bulk))
      await admin.command('XREADGROUP', 'GROUP', 'workers', 'gone', 'STREAMS', key, '>')
    await soon('the lease has ended', async () => (await countsOf(program, bulk)).running === 0)
    await program.ask('configure', bulk, { leaseMs: 30_000, paused: true })
    await program.add(urgent, { sleepMs: 60_000 }, { id: 'long' })
    program.work(urgent, { queues: [urgent, bulk], concurrency: 10 })
    await program.until('started', urgent)
    await program.ask('configure', bulk, { paused: false })
    // Nothing shows when the node has come upon the last attempt.
    await sleep(500)
    await program.ask(
      'addMany',
      urgent,
      jobsOf(14, data => ({ data })),
    )
    await program.until('finished', urgent, 14)
    assert.deepEqual(program.told('started', bulk), [], 'the last attempt runs alone')
    await program.ask('remove', urgent, { id: 'long' })
    await program.until('finished', bulk)
  },

  async 'a replay keeps the order of a key whose job is under way'(scene) {
    const { program, queue } = scene
    await program.ask('configure', queue, { groups: ['search'], retentionMs: HOUR_MS })
    program.work(queue, { group: 'search', concurrency: 3 })
    const dataOf = n => ({ n: n + 1, ...(n === 2 && { hangMs: 700 }) })
    await program.ask(
      'addMany',
      queue,
      jobsOf(5, n => ({ data: dataOf(n), order: 'k' })),
    )
    await program.until('started', queue, 3)
    await program.ask('seek', queue, { group: 'search', time: 1 })
    const story = () =>
      program.events
        .filter(each => each.queue === queue)
        .map(each => each.data?.n ?? '.')
        .join('')
    await soon('the replay has ended', () => /1.*1.*5\.$/.test(story()))
    assert.match(story(), /^1\.2\.3\.(?:4\.(?:5\.)?)?1\.2\.3\.4\.5\.$/)
  },

  async 'the last progress of a job is stored'({ program, queue }) {
    const dataOf = n => ({ progress: 100, ...(n % 10 === 0 && { reject: 'no' }) })
    await program.ask(
      'addMany',
      queue,
      jobsOf(60, n => ({ data: dataOf(n), id: `${n}` })),
    )
    program.work(queue, { concurrency: 20 })
    await soon('all have ended', async () => {
      const { done, dead } = await countsOf(program, queue)
      return done + dead === 60
    })
    const listed = await Promise.all(
      ['done', 'dead'].map(state => program.ask('list', queue, { state })),
    )
    assert.deepEqual(
      listed.flat().map(job => job.progress),
      Array(60).fill(100),
    )
  },

  async 'remove stops the handler of a further group'({ program, queue }) {
    await program.add(queue, { sleepMs: 60_000 }, { id: 'a' })
    program.work(queue, { group: 'search' })
    await program.until('started', queue)
    assert.equal(await program.ask('remove', queue, { id: 'a' }), true)
    await program.until('lost', queue)
  },
}

/** These block their program, so no other case may run beside them. */
export const BLOCKING_CASES = {
  async 'a time limit counts from the start of the handler, also if that blocks'(scene) {
    const { program, queue } = scene
    await program.ask('configure', queue, { timeoutMs: 2_500, maxDeliveries: 1 })
    await program.ask(
      'addMany',
      queue,
      jobsOf(10, () => ({ data: { blockMs: 400 } })),
    )
    await program.add(queue, { blockMs: 800 }, { id: 'overruns', timeoutMs: 200 })
    program.work(queue, { concurrency: 30 })
    await assert.rejects(program.ask('wait', queue, { id: 'overruns', waitMs }), {
      why: 'dead',
      message: /timeout/,
    })
    await program.until('finished', queue, 10)
    await program.ask('close', queue)
    const { done, dead } = await countsOf(program, queue)
    assert.deepEqual({ done, dead }, { done: 10, dead: 1 })
  },
}
