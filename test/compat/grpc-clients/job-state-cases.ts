// The cases of the contract that the clients of release 0.3 cannot run. They get what those of job-cases.ts get.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { drained, HOUR_MS, NONE, soon } from './job-cases.ts'
import { entriesOf, lengthOf, queueLike, streamsOf } from './job-layouts.ts'

const waitMs = 30_000
const MIB = 1024 * 1024

const dataOf = jobs => jobs.map(job => job.data)
const countsOf = async (program, queue) => (await program.ask('describe', queue)).counts

/** Waits until the job's status `holds`. @returns that status */
async function statusOnce(program, queue, id, holds) {
  let status = null
  await soon(`${id} of ${queue}: ${holds}`, async () => {
    status = await program.ask('get', queue, { id })
    return status !== null && holds(status)
  })
  return status
}

export const STATE_CASES = {
  async 'a job is delayed, waits, runs with progress, and is done'({ program, queue, partitions }) {
    const id = 'für-ann'
    const get = () => program.ask('get', queue, { id })
    assert.equal(await get(), null)
    const unused = await program.ask('describe', queue)
    assert.deepEqual([unused.counts, unused.partitions.length], [NONE, partitions ?? 0])
    assert.equal(unused.settings === null, partitions === undefined)
    const data = { progress: { page: 4 }, sleepMs: 4_000, result: ['Zoë <b>', 1.5] }
    await program.add(queue, data, { id, delayMs: HOUR_MS, keepResult: true })
    const delayed = await get()
    assert.partialDeepStrictEqual(delayed, { id, state: 'delayed', data })
    assert.ok(Math.abs(delayed.dueAt - delayed.addedAt - HOUR_MS) < 1_000)
    assert.equal(await program.ask('retry', queue, { id }), true)
    assert.equal((await get()).state, 'waiting')
    assert.equal(await program.ask('retry', queue, { id }), false)
    await assert.rejects(program.ask('wait', queue, { id, waitMs: 200 }), { why: 'timeout' })
    program.work(queue)
    const { worker, ...running } = await statusOnce(program, queue, id, job => !!job.progress)
    assert.partialDeepStrictEqual(running, { state: 'running', progress: data.progress })
    assert.ok(worker)
    assert.deepEqual(await program.ask('wait', queue, { id, waitMs }), data.result)
    const done = await get()
    assert.partialDeepStrictEqual(done, { state: 'done', deliveries: 1, worker })
    assert.deepEqual(done.result, data.result)
    assert.ok(done.endedAt - done.startedAt >= 3_900)
    assert.deepEqual(await countsOf(program, queue), { ...NONE, done: 1 })
  },

  async 'run returns the result to every client, or says why not'({ program, all, queue }) {
    program.work(queue)
    for (const caller of all)
      for (const result of [{ pdf: 'é\n' }, false, null])
        assert.deepEqual(await caller.ask('run', queue, { data: { result }, waitMs }), result)
    const run = data => program.ask('run', queue, { data, waitMs })
    await assert.rejects(run({ reject: 'no such user' }), { why: 'dead', message: /no such user/ })
    assert.equal((await run({ resultBytes: MIB - 2 })).length, MIB - 2)
    await assert.rejects(run({ resultBytes: MIB }), { why: 'dropped', message: /1048576|1 MiB/ })
    await assert.rejects(run({ badResult: true }), { why: 'dropped', message: /JSON/i })
    await program.add(queue, { result: 'unwanted' }, { id: 'plain' })
    assert.equal(await program.ask('wait', queue, { id: 'plain', waitMs }), null)
    await assert.rejects(program.ask('wait', queue, { id: 'never', waitMs }), { why: 'unknown' })
    assert.deepEqual(await countsOf(program, queue), { ...NONE, done: 3 * all.length + 4, dead: 1 })
  },

  async 'addMany keeps the order, and tells duplicates'({ program, admin, queue }) {
    const jobs = Array.from({ length: 1_100 }, (_, n) => ({
      data: n,
      ...(n % 2 && { id: `${n}` }),
    }))
    const added = await program.ask('addMany', queue, { jobs: [...jobs, { data: -1, id: '1' }] })
    assert.partialDeepStrictEqual(added.pop(), { entryId: added[1].entryId, duplicate: true })
    assert.deepEqual(
      added.map(({ entryId, duplicate }, n) => [entryId, `${n}`, duplicate]),
      (await entriesOf(admin, queue)).map(entry => [entry.id, entry.get('data'), false]),
    )
    assert.deepEqual(dataOf(await program.ask('list', queue, { state: 'waiting' })), dataOf(jobs))
    assert.deepEqual(await program.ask('addMany', queue, { jobs: [] }), [])
    const nameless = { jobs: [{ data: 1, keepResult: true }] }
    await assert.rejects(program.ask('addMany', queue, nameless), /\bid\b/i)
  },

  async 'a dead job is listed, retried and removed'({ program, admin, queue }) {
    const [id, data] = ['bad', { reject: '<no> such user' }]
    await admin.streams.append((await streamsOf(admin, queue))[0], { data: '{"to":' })
    await program.add(queue, data, { id })
    program.work(queue)
    const dies = () => assert.rejects(program.ask('wait', queue, { id, waitMs }), { why: 'dead' })
    await dies()
    const [unreadable, dead] = await program.ask('list', queue, { state: 'dead' })
    assert.match(unreadable.error, /JSON/)
    assert.partialDeepStrictEqual(dead, { id, data, state: 'dead', error: data.reject })
    assert.deepEqual((await program.ask('deadLetters', queue))[1], { data, reason: data.reject })
    assert.equal(await program.ask('remove', queue, { state: 'dead' }), true)
    for (const which of [{ id }, { state: 'dead' }]) {
      assert.equal(await program.ask('retry', queue, which), true)
      await dies()
    }
    assert.equal(program.told('started', queue).length, 3)
    assert.equal(await program.ask('remove', queue, { id }), true)
    assert.equal(await program.ask('remove', queue, { id }), false)
    assert.deepEqual(await countsOf(program, queue), NONE)
  },

  async 'remove frees the id, stops the handler, and ends a wait'({ program, queue }) {
    const id = 'reminder'
    await program.add(queue, 'old', { id, delayMs: HOUR_MS })
    assert.equal(await program.ask('remove', queue, { id }), true)
    await program.add(queue, { sleepMs: 60_000 }, { id, order: 'ann' })
    await program.add(queue, 'next', { order: 'ann' })
    const waiting = program.ask('wait', queue, { id, waitMs }).catch(error => error.why)
    program.work(queue, { concurrency: 2 })
    await program.until('started', queue)
    assert.equal(await program.ask('remove', queue, { id }), true)
    assert.equal(await waiting, 'unknown')
    await program.until('finished', queue)
    assert.deepEqual(
      program.events.filter(each => each.queue === queue).map(each => each.event),
      ['started', 'lost', 'started', 'finished'],
    )
    assert.equal(await program.ask('get', queue, { id }), null)
  },

  async 'a time limit fails a job, whose handler keeps its place'({ program, queue }) {
    await program.add(queue, { sleepMs: 60_000 }, { id: 'heeds' })
    await program.add(queue, { hangMs: 4_000 }, { id: 'hangs', timeoutMs: 300 })
    await program.add(queue, { sleepMs: 1_000 }, { id: 'slow', timeoutMs: HOUR_MS })
    program.work(queue, { maxDeliveries: 1, timeoutMs: 500 })
    await program.ask('wait', queue, { id: 'slow', waitMs })
    for (const id of ['heeds', 'hangs']) {
      const { state, error } = await program.ask('get', queue, { id })
      assert.deepEqual([state, error], ['dead', 'timeout'])
    }
    assert.deepEqual(
      program.events.filter(each => each.queue === queue).map(each => each.event),
      ['started', 'lost', 'started', 'lost', 'started', 'finished'],
    )
  },

  async 'RetryLater is no failure'({ program, queue }) {
    const id = 'busy'
    program.work(queue, { maxDeliveries: 1 })
    await program.add(queue, { laterMs: HOUR_MS }, { id })
    const { dueAt, addedAt } = await statusOnce(program, queue, id, job => job.state === 'delayed')
    assert.ok(dueAt - addedAt >= HOUR_MS - 1)
    assert.equal(await program.ask('retry', queue, { id }), true)
    await program.ask('wait', queue, { id, waitMs })
    assert.deepEqual(
      program.told('started', queue).map(job => job.delivery),
      [1, 1],
    )
  },

  async 'a shutdown is no failure'({ program, queue }) {
    program.work(queue, { maxDeliveries: 1 })
    await program.add(queue, { sleepMs: 60_000 }, { id: 'long' })
    await program.until('started', queue)
    await program.ask('close', queue, { timeoutMs: 200 })
    await program.until('lost', queue)
    assert.equal((await program.ask('get', queue, { id: 'long' })).state, 'waiting')
  },

  async 'configured settings yield only to explicit options'(scene) {
    const { program, admin, queue, partitions } = scene
    const rate = partitions ? null : { count: 50, perMs: 1_000 }
    const settings = {
      ...{ leaseMs: 20_000, maxDeliveries: 20, backoffMs: [500, 2_000], keepFinished: 10 },
      ...{ rate, timeoutMs: 300_000, paused: true },
    }
    const stored = async () => {
      const { settings } = await program.ask('describe', queue)
      // Java describes a queue without a limit by a rate of 0.
      return { ...settings, rate: settings.rate?.count ? settings.rate : null }
    }
    await program.ask('configure', queue, settings)
    const expected = { ...settings, retentionMs: 0, groups: [] }
    assert.deepEqual(await stored(), expected)
    await program.add(queue, 1, { id: 'kept' })
    program.work(queue, { maxDeliveries: 7 })
    await soon('the worker has started', async () => (await stored()).maxDeliveries === 7)
    await sleep(500)
    assert.deepEqual(program.told('started', queue), [])
    await program.ask('configure', queue, { paused: false })
    await program.ask('wait', queue, { id: 'kept', waitMs })
    assert.deepEqual(await stored(), { ...expected, maxDeliveries: 7, paused: false })
    assert.equal(await lengthOf(admin, queue), 1)
  },

  async 'a schedule keeps its time, skips arrivals, and ends by name'({ program, queue }) {
    const every = { name: 'hourly', rule: HOUR_MS }
    await program.add(queue, 'old', { every })
    const [{ dueAt }] = await program.ask('schedules', queue)
    await program.add(queue, 'new', { every })
    const [hourly, ...others] = await program.ask('schedules', queue)
    assert.deepEqual(
      [hourly.name, Number(hourly.rule), hourly.data, hourly.dueAt, others],
      ['hourly', HOUR_MS, 'new', dueAt, []],
    )
    await program.add(queue, 'tick', { every: { name: 'fast', rule: 200 }, skipIfWaiting: true })
    await soon('an arrival', async () => (await countsOf(program, queue)).waiting > 0)
    await sleep(1_000)
    assert.deepEqual(await countsOf(program, queue), { ...NONE, waiting: 1, schedules: 2 })
    for (const isThere of [true, false])
      assert.equal(await program.ask('removeSchedule', queue, { name: 'fast' }), isThere)
    assert.deepEqual(await program.ask('schedules', queue), [hourly])
  },

  async 'a worker on several queues takes earlier ones first'(scene) {
    const { program, admin, queue, partitions } = scene
    // These tags belong to three shards. The name of a queue with partitions cannot have a tag.
    const queues = await Promise.all(
      ['a', 'b', 'c'].map(tag => (partitions ? queueLike(scene, tag) : `{${tag}}${queue}`)),
    )
    for (const name of queues.toReversed())
      await program.ask('addMany', name, { jobs: [{ data: 1 }, { data: 2 }] })
    program.work(queues[0], { queues })
    for (const name of queues) await drained(admin, name)
    await program.add(queues[1], 3)
    await program.until('finished', queues[1], 3)
    const started = program.events.filter(
      each => each.event === 'started' && queues.includes(each.queue),
    )
    assert.deepEqual(
      started.map(job => `${queues.indexOf(job.queue)}:${job.data}`),
      ['0:1', '0:2', '1:1', '1:2', '2:1', '2:2', '1:3'],
    )
  },
}
