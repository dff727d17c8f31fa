// The cases of the contract in which several services share a queue. They get what those of job-cases.ts get.

import assert from 'node:assert/strict'
import { splitEntry } from '../../../src/base/partitions.ts'
import { drained, NONE, soon } from './job-cases.ts'

const waitMs = 30_000

const twenty = { jobs: Array.from({ length: 20 }, (_, n) => ({ data: n, id: `j${n}` })) }
const settingsOf = async (program, queue) => (await program.ask('describe', queue)).settings
const neighbourOf = ({ program, all }) => all[(all.indexOf(program) + 1) % all.length]

const allDone = (program, queue, done) =>
  soon(`${done} jobs of ${queue} are done`, async () => {
    const { counts } = await program.ask('describe', queue)
    return counts.done === done
  })

export const SERVICE_CASES = {
  async 'a further group that starts first leaves the jobs to workers'(scene) {
    const { program, queue } = scene
    await program.ask('addMany', queue, twenty)
    program.work(queue, { group: 'search', concurrency: 20 })
    await program.until('finished', queue, 20)
    await program.ask('close', queue)
    assert.equal((await program.ask('get', queue, { id: 'j3' })).state, 'waiting')
    program.work(queue, { concurrency: 20 })
    await program.until('finished', queue, 40)
  },

  async 'the time limit of a further group is its own'({ program, queue }) {
    await program.ask('configure', queue, {
      groups: ['search'],
      timeoutMs: 60_000,
      maxDeliveries: 1,
    })
    program.work(queue, { group: 'search', timeoutMs: 300 })
    await program.add(queue, { sleepMs: 1_500 }, { id: 'a' })
    await program.until('lost', queue)
    program.work(queue)
    await program.ask('wait', queue, { id: 'a', waitMs })
    assert.equal((await settingsOf(program, queue)).timeoutMs, 60_000)
  },

  async 'a worker inherits the options of a running one, until it clears them'(scene) {
    const { program, admin, queue } = scene
    const given = { rate: { count: 500, perMs: 1_000 }, keepFinished: 1_000, maxDeliveries: 20 }
    const first = neighbourOf(scene)
    first.work(queue, { ...given, timeoutMs: 60_000 })
    await first.ask('addMany', queue, twenty)
    await allDone(program, queue, 20)
    program.work(queue)
    await soon('the worker logs what it inherits', () =>
      program.log.split('\n').some(line => line.includes(queue) && /\brate\b/i.test(line)),
    )
    const before = program.told('finished', queue).length
    program.work(queue, { group: 'search', concurrency: 20 })
    await program.until('finished', queue, before + 20)
    await program.ask('close', queue)
    assert.partialDeepStrictEqual(await settingsOf(program, queue), { ...given, timeoutMs: 60_000 })
    assert.equal(await admin.streams.length(queue), 20)

    program.work(queue, { rate: null, timeoutMs: 0, keepFinished: 0 })
    await drained(admin, queue)
    await soon('the limits are lifted', async () => {
      const { rate, timeoutMs } = (await admin.queue(queue).describe()).settings
      return rate === null && timeoutMs === 0
    })
    assert.equal((await settingsOf(program, queue)).maxDeliveries, 20)
  },

  async 'a running worker and producer follow when their queue gets partitions'(scene) {
    const { program, admin, queue } = scene
    program.work(queue)
    await program.add(queue, 'plain')
    await drained(admin, queue)
    await admin.queue(queue, { partitions: 8 }).configure({})
    const jobs = [
      { data: 1, delayMs: 1 },
      { data: 2, id: 'a' },
      { data: 3, order: 'k' },
    ]
    const added = await program.ask('addMany', queue, { jobs })
    for (const { entryId } of added) assert.notEqual(splitEntry(entryId).index, null)
    await program.until('finished', queue, 1 + jobs.length)
  },

  async 'jobs still run after the list of the partitions is deleted'(scene) {
    const { program, admin, queue } = scene
    await program.ask('addMany', queue, { ...twenty, partitions: 8 })
    await admin.command('DEL', queue)
    const other = neighbourOf(scene)
    other.work(queue, { concurrency: 20 })
    const jobs = twenty.jobs.map(({ data }) => ({ data }))
    for (const producer of [program, other]) await producer.ask('addMany', queue, { jobs })
    await other.until('finished', queue, 60)
    await program.ask('configure', queue, { partitions: 8 })
    assert.equal(await admin.command('LLEN', queue), 8)
  },

  async 'a copy of a queue keeps its settings and its history'({ program, admin, queue }) {
    const given = { leaseMs: 600_000, maxDeliveries: 50, timeoutMs: 9_000, keepFinished: 1_000 }
    const copy = `${queue}-copy`
    await program.ask('configure', queue, given)
    await program.ask('addMany', queue, twenty)
    program.work(queue, { concurrency: 20 })
    await allDone(program, queue, 20)
    await admin.command('RESTORE', copy, 0, await admin.execute(['DUMP', queue], { as: 'bytes' }))
    program.work(copy)
    await program.ask('run', copy, { data: 1, waitMs })
    assert.partialDeepStrictEqual(await settingsOf(program, copy), given)
    assert.equal(await admin.streams.length(copy), 21)
  },

  async 'deleting a queue spares one whose name ends with :dead'({ program, queue }) {
    const [mail, other] = [`{${queue}}:mail`, `{${queue}}:mail:dead`]
    for (const name of [mail, other]) await program.add(name, 1)
    assert.equal(await program.ask('delete', mail), true)
    assert.deepEqual((await program.ask('describe', other)).counts, { ...NONE, waiting: 1 })
  },
}
