// The cases of the contract for partitioned queues. They get what those of job-cases.ts get.

import assert from 'node:assert/strict'
import { crc32 } from 'node:zlib'
import { partitionKeysOf, splitEntry } from '../../../src/base/partitions.ts'
import { HOUR_MS, NONE, soon } from './job-cases.ts'

const waitMs = 30_000
const NAMES = ['ann', 'Zoë', '東京', '🎉', 'a@1', '{b} c', '0']

const numbers = length => Array.from({ length }, (_, n) => n)
const indexOf = entryId => splitEntry(entryId).index
const sorted = list => list.toSorted((a, b) => a - b)
const create = (admin, queue, partitions) => admin.queue(queue, { partitions }).configure({})
const countsOf = async (program, queue) => (await program.ask('describe', queue)).counts
const addOne = async (program, queue, job, handle = {}) =>
  (await program.ask('addMany', queue, { jobs: [job], ...handle }))[0]

export const PARTITION_CASES = {
  async 'the first call creates the partitions, and others need only the name'(scene) {
    const { program, all, admin, queue } = scene
    const added = [await program.add(queue, 0, { partitions: 3 })]
    const keys = partitionKeysOf(queue, 3)
    assert.deepEqual(await admin.command('LRANGE', queue, 0, -1), keys)
    for (const adder of all) {
      const own = []
      for (const n of numbers(3)) own.push(await adder.add(queue, n))
      assert.deepEqual(sorted(own.map(indexOf)), [0, 1, 2], `${adder.name} takes them in turn`)
      added.push(...own)
    }
    const { counts, partitions } = await program.ask('describe', queue)
    assert.deepEqual(counts, { ...NONE, waiting: added.length })
    assert.deepEqual(
      partitions.map(({ key, counts }) => [key, counts.waiting]),
      keys.map((key, index) => [key, added.filter(id => indexOf(id) === index).length]),
    )
    program.work(queue)
    const finished = await program.until('finished', queue, added.length)
    assert.deepEqual(finished.map(job => job.entryId).sort(), added.sort())

    await program.ask('get', `${queue}-get`, { id: 'a', partitions: 1 })
    await program.ask('configure', `${queue}-configure`, { partitions: 1 })
    program.work(`${queue}-work`, { partitions: 1 })
    await soon('the queue of the worker', () => admin.command('EXISTS', `${queue}-work`))
    for (const name of ['get', 'configure', 'work'].map(call => `${queue}-${call}`))
      assert.deepEqual(await admin.command('LRANGE', name, 0, -1), partitionKeysOf(name, 1))
  },

  async 'a wrong count, a taken name or a rate changes nothing'({ program, admin, queue }) {
    const add = (name, partitions) => addOne(program, name, { data: 1 }, { partitions })
    const rate = { count: 5, perMs: 1_000 }
    await assert.rejects(add(queue, -1), /partitions/i)
    await assert.rejects(add(queue, 65), /64/)
    await assert.rejects(add(`{a}${queue}`, 2), /brace/)
    await assert.rejects(program.ask('configure', queue, { partitions: 2, rate }), /rate/)
    for (const key of [queue, `{a}${queue}`, ...partitionKeysOf(queue, 2)])
      assert.equal(await admin.command('EXISTS', key), 0, key)

    const [plain, list] = [`${queue}-plain`, `${queue}-list`]
    await program.add(plain, 1)
    await assert.rejects(add(plain, 2), /taken|partitions/)
    assert.equal(await admin.streams.length(plain), 1)
    await admin.command('RPUSH', list, plain)
    await assert.rejects(add(list, 2), /taken|WRONGTYPE/)
    await assert.rejects(add(list, undefined), /WRONGTYPE/)
    assert.deepEqual(await admin.command('LRANGE', list, 0, -1), [plain])
    await admin.command('DEL', list)
    assert.notEqual(indexOf((await add(list, 2)).entryId), null)

    await add(queue, 2)
    await assert.rejects(add(queue, 3), /2 partitions/)
    await assert.rejects(program.ask('configure', queue, { rate, maxDeliveries: 9 }), /rate/)
    const { counts, settings, partitions } = await program.ask('describe', queue)
    assert.deepEqual([counts.waiting, settings.maxDeliveries, partitions.length], [1, 5, 2])
  },

  async 'the order, the id or the schedule decides the partition'({ program, admin, queue }) {
    const name = `${queue}-é`
    await create(admin, name, 7)
    for (const key of NAMES) {
      const every = { name: key, rule: HOUR_MS }
      const kinds = [{ id: key }, { order: key, id: `other ${key}` }, { order: key }, { every }]
      const jobs = kinds.map(kind => ({ data: key, ...kind }))
      const added = await program.ask('addMany', name, { jobs })
      for (const { entryId } of added) assert.equal(indexOf(entryId), crc32(key) % 7, key)
      assert.equal(await admin.queue(name).add(0, { id: key }), added[0].entryId)
      const again = await addOne(program, name, jobs[1])
      assert.deepEqual([again.entryId, again.duplicate], [added[1].entryId, true])
    }
    const schedules = await program.ask('schedules', name)
    assert.deepEqual(schedules.map(each => each.name).sort(), NAMES.toSorted())
    for (const key of NAMES) assert.ok(await program.ask('removeSchedule', name, { name: key }))
    assert.deepEqual(await countsOf(program, name), { ...NONE, waiting: 3 * NAMES.length })
  },

  async 'each key keeps its order over partitions and workers'({ program, admin, queue }) {
    await create(admin, queue, 4)
    const jobs = numbers(140).map(n => ({ data: { n, sleepMs: n % 3 }, order: NAMES[n % 7] }))
    // The program learns of the partitions while these jobs are on their way.
    const added = await program.ask('addMany', queue, { jobs })
    for (const _ of numbers(2)) program.work(queue, { concurrency: 4 })
    await program.until('finished', queue, jobs.length)
    const events = program.events.filter(each => each.queue === queue)
    for (const key of NAMES) {
      const ids = added.filter((_, n) => jobs[n].order === key).map(job => job.entryId)
      assert.deepEqual(
        events.filter(each => ids.includes(each.entryId)).map(each => each.event + each.entryId),
        ids.flatMap(id => [`started${id}`, `finished${id}`]),
      )
    }
  },

  async 'calls find a job in any partition'({ program, admin, queue }) {
    await create(admin, queue, 4)
    const jobs = NAMES.map((order, n) => ({
      ...{ data: { result: order }, id: `job-${n}`, order },
      ...{ delayMs: HOUR_MS, keepResult: true },
    }))
    const added = await admin.queue(queue).addMany(jobs)
    for (const waits of [true, false])
      assert.equal(await program.ask('cancel', queue, { entryId: added[0].entryId }), waits)
    assert.equal(await program.ask('remove', queue, { id: 'job-1' }), true)
    assert.equal(await program.ask('remove', queue, { state: 'delayed' }), true)
    const left = await program.ask('list', queue, { state: 'delayed' })
    assert.equal(left.length, jobs.length - 3)
    program.work(queue)
    for (const { id, data } of left) {
      const status = await program.ask('get', queue, { id })
      assert.partialDeepStrictEqual(status, { state: 'delayed', data })
      const waiting = program.ask('wait', queue, { id, waitMs })
      assert.equal(await program.ask('retry', queue, { id }), true)
      assert.equal(await waiting, data.result)
    }
    assert.equal(await program.ask('run', queue, { data: { result: 7 }, waitMs }), 7)
    await assert.rejects(program.ask('wait', queue, { id: 'job-1', waitMs }), { why: 'unknown' })
    assert.deepEqual(await countsOf(program, queue), { ...NONE, done: left.length + 1 })
  },

  async 'the dead letters of all partitions are one list'({ program, admin, queue }) {
    await create(admin, queue, 3)
    await admin.queue(queue).addMany(NAMES.map(reject => ({ data: { reject } })))
    program.work(queue)
    await soon('all are dead', async () => (await countsOf(program, queue)).dead === NAMES.length)
    await program.ask('close', queue)
    const letters = await program.ask('deadLetters', queue)
    assert.deepEqual(letters.map(letter => letter.reason).sort(), NAMES.toSorted())
    const ids = await program.ask('deadIds', queue)
    assert.deepEqual([...new Set(ids.map(indexOf))], [0, 1, 2])
    for (const [i, after] of [undefined, ...ids].entries()) {
      const page = await program.ask('deadIds', queue, { count: 2, after })
      assert.deepEqual(page, ids.slice(i, i + 2))
    }
    assert.equal(await program.ask('redrive', queue, { count: 4 }), 4)
    assert.equal(await program.ask('redrive', queue), NAMES.length - 4)
    assert.deepEqual(await countsOf(program, queue), { ...NONE, waiting: NAMES.length })
  },

  async 'each group gets every job, and a new one replays from a time'({ program, queue }) {
    const topic = { retentionMs: HOUR_MS, groups: ['search'] }
    const stored = async () => (await program.ask('describe', queue)).settings
    const add = list => program.ask('addMany', queue, { jobs: list.map(data => ({ data })) })
    const expectOf = async (group, expected) => {
      const before = program.told('started', queue).length
      program.work(queue, { group })
      await program.until('finished', queue, before + expected.length)
      await program.ask('close', queue)
      const started = program.told('started', queue).slice(before)
      assert.deepEqual(sorted(started.map(job => job.data)), expected, group)
    }
    await program.ask('configure', queue, { partitions: 3, ...topic })
    const early = await add([0, 1, 2])
    const time = Math.max(...early.map(job => Number.parseInt(job.entryId, 10))) + 1
    await expectOf(undefined, [0, 1, 2])
    await add([3, 4, 5])
    await expectOf('search', numbers(6))
    assert.partialDeepStrictEqual(await stored(), topic)
    await program.ask('seek', queue, { group: 'audit', time })
    await expectOf('audit', [3, 4, 5])
    await program.ask('seek', queue, { group: 'search', time: time - HOUR_MS })
    await expectOf('search', numbers(6))
    assert.deepEqual(await countsOf(program, queue), { ...NONE, done: 3, waiting: 3 })
    for (const isThere of [true, false])
      assert.equal(await program.ask('deleteGroup', queue, { group: 'search' }), isThere)
    await assert.rejects(program.ask('deleteGroup', queue, { group: 'workers' }), /workers/)
    assert.deepEqual((await stored()).groups, ['audit'])
  },

  async 'workers and producers follow a queue that is deleted and made again'(scene) {
    const { program, admin, queue } = scene
    const job = { data: 1, id: 'Zoë' }
    const runsIn = async count => {
      const { entryId, duplicate } = await addOne(program, queue, job)
      assert.deepEqual([indexOf(entryId), duplicate], [crc32(job.id) % count, false])
      await program.ask('wait', queue, { id: job.id, waitMs })
    }
    await create(admin, queue, 2)
    program.work(queue)
    await runsIn(2)
    assert.equal(await admin.queue(queue).delete(), true)
    for (const _ of numbers(2)) await assert.rejects(addOne(program, queue, job), /deleted/)
    for (const key of [queue, ...partitionKeysOf(queue, 2)])
      assert.equal(await admin.command('EXISTS', key), 0, key)
    await create(admin, queue, 5)
    await runsIn(5)
    await program.ask('close', queue)

    const key = partitionKeysOf(queue, 5)[crc32('ann') % 5]
    await admin.command('DEL', key)
    await program.ask('addMany', queue, { jobs: numbers(50).map(data => ({ data, order: 'ann' })) })
    await assert.rejects(program.ask('delete', queue, { partitions: 2 }), /5 partitions, not 2/)
    const stored = (await admin.streams.range(key)).map(entry => Number(entry.get('data')))
    assert.deepEqual(stored, numbers(50))
    for (const isThere of [true, false])
      assert.equal(await program.ask('delete', queue, { partitions: 5 }), isThere)
    assert.equal(indexOf(await program.add(queue, 'plain')), null)
    assert.equal(await program.ask('delete', queue), true)
    assert.equal(await admin.command('EXISTS', queue), 0)
  },
}
