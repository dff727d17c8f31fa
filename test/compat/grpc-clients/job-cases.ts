// The cases of the contract for jobs. Each gets a client's `program`, those of `all` clients, a `queue` of its own, an
// `admin` to look at the cluster, and `another`, which returns a program of the same client for it to end.
// Each also runs on a queue that has `partitions`, unless job-layouts.ts says why not.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { until } from '../../support/until.ts'
import { entriesOf, lengthOf, placeOf, queueLike, streamsOf } from './job-layouts.ts'

const GROUP = 'workers'
export const HOUR_MS = 3_600_000
export const NONE = { delayed: 0, waiting: 0, running: 0, done: 0, dead: 0, schedules: 0 }
const TRACE = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'
const PAYLOADS = [
  { to: 'Zoë 🎉 <a&b>', tags: ['"', '\\', '\n\0'], n: -1.5, none: null },
  'x'.repeat(200_000),
  [],
  null,
]

export const soon = (what, holds) => until(holds, what, 30_000, 100)

/** Waits until every job is acknowledged and deleted. */
export const drained = (admin, queue) =>
  soon(`${queue} is empty`, async () => (await lengthOf(admin, queue)) === 0)

async function deadLetters(admin, queue, count) {
  const list = () => admin.queue(queue).deadLetters()
  await soon(`${count} dead letters`, async () => (await list()).length >= count)
  return list()
}

export const CASES = {
  async 'does the jobs of every client, with their data and traces'({
    program,
    all,
    admin,
    queue,
  }) {
    const added = new Map()
    for (const adder of all)
      for (const data of PAYLOADS)
        added.set(await adder.add(queue, data, { traceparent: TRACE }), data)
    program.work(queue)
    await program.until('finished', queue, added.size)
    const started = program.told('started', queue)
    assert.deepEqual(
      started.map(job => [job.entryId, job.data]),
      [...added],
    )
    for (const { id, entryId, delivery, traceparent } of started)
      assert.deepEqual([id, delivery, traceparent], [entryId, 1, TRACE])
    await drained(admin, queue)
  },

  async 'an id is added once, by whichever client'({ program, all, admin, queue }) {
    const tagged = `{é}${queue}`
    for (const [name, options] of [
      [queue, { id: 'für-ann' }],
      [tagged, { id: 'later', delayMs: HOUR_MS }],
    ]) {
      const first = await program.add(name, 1, options)
      for (const adder of all) assert.equal(await adder.add(name, 2, options), first)
    }
    assert.equal(await admin.streams.length(`${tagged}:later`), 1)
    assert.ok(await admin.queue(tagged).cancel(await program.add(tagged, 3, { id: 'later' })))
    program.work(queue)
    await drained(admin, queue)
    await program.add(queue, 3, { id: 'für-ann' })
    await program.add(queue, 4, { id: 'bob' })
    await program.until('finished', queue, 2)
    assert.deepEqual(
      program.told('started', queue).map(job => [job.id, job.data]),
      [
        ['für-ann', 1],
        ['bob', 4],
      ],
    )
  },

  async 'a failure is retried with backoff, and its text reaches the dead letter'(scene) {
    const { program, admin, queue } = scene
    program.work(queue, { maxDeliveries: 3, backoffMs: [400, 5_000] })
    await program.add(queue, { fail: `HTTP 503 ${'é'.repeat(300)}` })
    const [letter] = await deadLetters(admin, queue, 1)
    assert.match(letter.reason, /^HTTP 503 é+$/)
    const started = await program.until('started', queue, 3)
    assert.deepEqual(
      started.map(job => job.delivery),
      [1, 2, 3],
    )
    const failedAt = letter.history.split('\n').map(line => Number(line.split(' ')[1]))
    assert.ok(failedAt[2] - failedAt[0] >= 400 + 800, letter.history)
  },

  async 'an unreadable or rejected job is a dead letter at once'({ program, admin, queue }) {
    const [key] = await streamsOf(admin, queue)
    await admin.streams.append(key, { item: 'book' })
    for (const data of ['{"to":', 'NaN', '1 2', Buffer.from('"\xff"', 'latin1')])
      await admin.streams.append(key, { data })
    await program.add(queue, { reject: 'no such user' })
    await program.add(queue, 'fine')
    program.work(queue)
    await program.until('finished', queue)
    const letters = await deadLetters(admin, queue, 6)
    const reasons = [/data/, /JSON/, /JSON/, /JSON/, /JSON|UTF-8/, /no such user/]
    for (const [i, { reason }] of letters.entries()) assert.match(reason, reasons[i])
    assert.equal(program.told('started', queue).length, 2)
  },

  async 'takes as many jobs as its concurrency, and no more'(scene) {
    const { program, admin } = scene
    for (const concurrency of [1, 3]) {
      const name = await queueLike(scene, concurrency)
      for (let i = 0; i < 5; i += 1) await program.add(name, { sleepMs: 3_000 })
      program.work(name, { concurrency })
      await program.until('started', name, concurrency)
      await sleep(300)
      assert.equal((await admin.queue(name).describe()).counts.running, concurrency)
    }
  },

  async 'jobs with one order run one at a time'({ program, queue }) {
    const ids = []
    for (const sleepMs of [300, 100, 0])
      ids.push(await program.add(queue, { sleepMs }, { order: 'ann' }))
    program.work(queue, { concurrency: 3 })
    await program.until('finished', queue, 3)
    assert.deepEqual(
      program.events.filter(each => each.queue === queue).map(each => [each.event, each.entryId]),
      ids.flatMap(id => [
        ['started', id],
        ['finished', id],
      ]),
    )
  },

  async 'a job can be delayed, recur, and be limited in rate'(scene) {
    const { program, admin, queue } = scene
    // A queue with partitions cannot have a rate.
    const rate = scene.partitions ? null : { count: 7, perMs: 900 }
    program.work(queue, rate ? { rate } : {})
    const timeOf = id => Number.parseInt(id.replace('later:', ''), 10)
    const waiting = await program.add(queue, 'once', { delayMs: 700 })
    const [once] = await program.until('started', queue)
    assert.ok(timeOf(once.entryId) - timeOf(waiting) >= 700)
    const every = { name: 'report', rule: 300 }
    const schedule = await program.add(queue, 'again', { every, traceparent: TRACE })
    assert.equal(await program.add(queue, 'again', { every }), schedule)
    await program.until('finished', queue, 3)
    assert.ok(await admin.queue(queue).cancel(schedule))
    assert.deepEqual((await admin.queue(queue).describe()).settings.rate, rate)
  },

  async 'a lease renews itself, and the handler learns when it is lost'({ program, admin, queue }) {
    program.work(queue, { leaseMs: 4_000, concurrency: 2 })
    const [key, id] = await placeOf(admin, queue, await program.add(queue, { sleepMs: 60_000 }))
    await program.until('started', queue)
    await sleep(6_000)
    assert.equal(program.told('started', queue).length, 1)
    assert.deepEqual(program.told('lost', queue), [])
    await admin.command('XGROUP', 'CFGSET', key, GROUP, 'PAUSE', -1)
    await admin.command('XCLAIM', key, GROUP, 'other', 0, id)
    await program.until('lost', queue)
    await sleep(1_000)
    assert.equal(await admin.groups.ack(key, GROUP, [id]), 1, 'its return acknowledged nothing')
  },

  async 'a worker outlasts the deletion of its queue'({ program, admin, queue }) {
    program.work(queue)
    await program.add(queue, 1)
    await drained(admin, queue)
    for (const key of await streamsOf(admin, queue)) await admin.command('DEL', key)
    await program.add(queue, 2)
    await program.until('finished', queue, 2)
  },

  async 'SIGTERM lets a job of 10 s end, and takes no other'({ admin, queue, another }) {
    const program = await another()
    await program.add(queue, { sleepMs: 10_000 })
    const next = await program.add(queue, 'next')
    program.work(queue, { leaseMs: 6_000 })
    await program.until('started', queue)
    program.signal('SIGTERM')
    assert.equal(await program.ended, 0)
    assert.equal(program.told('started', queue).length, 1)
    assert.equal(program.told('finished', queue).length, 1)
    for (const key of await streamsOf(admin, queue))
      assert.deepEqual(await admin.groups.pending(key, GROUP), [])
    const left = await entriesOf(admin, queue)
    assert.deepEqual(
      left.map(entry => entry.id),
      [next],
    )
  },

  async 'after SIGKILL another client gets the job'({ program, all, admin, queue, another }) {
    const options = { leaseMs: 3_000, backoffMs: [0, 0] }
    const doomed = await another()
    doomed.work(queue, options)
    const id = await doomed.add(queue, { sleepMs: 3_000 })
    await doomed.until('started', queue)
    doomed.signal('SIGKILL')
    const heir = all[(all.indexOf(program) + 1) % all.length]
    heir.work(queue, options)
    const [job] = await heir.until('started', queue)
    assert.deepEqual([job.entryId, job.delivery], [id, 2])
    await drained(admin, queue)
  },
}
