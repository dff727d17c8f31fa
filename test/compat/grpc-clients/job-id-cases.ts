// The cases of the contract for finding a job. They get what those of job-cases.ts get.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { HOUR_MS, NONE, soon } from './job-cases.ts'
import { placeOf } from './job-layouts.ts'

const waitMs = 30_000
const WEEK_MS = 7 * 24 * HOUR_MS
const SHORTLY = { rememberIdsMs: 200 }

const countsOf = async (program, queue) => (await program.ask('describe', queue)).counts
const stateOf = async (program, queue, which) => (await program.ask('get', queue, which))?.state

export const ID_CASES = {
  async 'by default, the id of a delayed job is taken until a day after it is due'(scene) {
    const { program, admin, queue } = scene
    const first = await program.add(queue, 'first', { id: 'r', delayMs: WEEK_MS })
    const takenMs = async (added, id) => {
      const [key] = await placeOf(admin, queue, added)
      return await admin.command('PTTL', `${key === queue ? `{${key}}` : key}:id:${id}`)
    }
    const leftMs = await takenMs(first, 'r')
    assert.ok(leftMs === -1 || leftMs > WEEK_MS + 23 * HOUR_MS, `${leftMs} ms`)
    assert.equal(await program.add(queue, 'second', { id: 'r' }), first)
    const own = await program.add(queue, 1, {
      id: 'own',
      delayMs: WEEK_MS,
      rememberIdsMs: 86_400_001,
    })
    const ownMs = await takenMs(own, 'own')
    assert.ok(ownMs > 0 && ownMs <= 24 * HOUR_MS, `${ownMs} ms`)
    for (const id of ['r', 'own']) assert.equal(await program.ask('remove', queue, { id }), true)
    assert.deepEqual(await countsOf(program, queue), NONE)
  },

  async 'an unfinished or dead job is found after its id is no longer remembered'(scene) {
    const { program, queue } = scene
    await program.add(queue, { reject: 'no' }, { id: 'dead', ...SHORTLY })
    program.work(queue)
    await soon('it has died', async () => (await countsOf(program, queue)).dead === 1)
    await program.ask('configure', queue, { paused: true })
    await program.add(queue, 'unwanted', { id: 'removed', ...SHORTLY })
    await program.add(queue, { result: 42 }, { id: 'late', keepResult: true, rememberIdsMs: 2_000 })
    const waiting = program.ask('wait', queue, { id: 'late', waitMs })
    await sleep(2_100)
    assert.equal(await stateOf(program, queue, { id: 'removed' }), 'waiting')
    assert.equal(await program.ask('remove', queue, { id: 'removed' }), true)
    assert.equal(await program.ask('retry', queue, { id: 'dead' }), true)
    await program.ask('configure', queue, { paused: false })
    assert.equal(await waiting, 42)
    await soon('it has died again', async () => (await countsOf(program, queue)).dead === 1)
    await sleep(SHORTLY.rememberIdsMs)
    assert.equal(await program.ask('remove', queue, { id: 'dead' }), true)
    assert.deepEqual(await countsOf(program, queue), { ...NONE, done: 1 })
  },

  async 'what add returns finds the job'({ program, queue }) {
    const named = await program.add(queue, 1, { id: 'named' })
    await assert.rejects(program.ask('wait', queue, { id: named, waitMs: 500 }), { why: 'timeout' })
    assert.equal(await program.ask('remove', queue, { id: named }), true)
    const id = await program.add(queue, { n: 1 })
    assert.deepEqual((await program.ask('get', queue, { id })).data, { n: 1 })
    await assert.rejects(program.ask('wait', queue, { id, waitMs }), { reason: 'JOB_NEEDS_ID' })
    assert.equal(await program.ask('remove', queue, { id }), true)
    const later = await program.add(queue, { sleepMs: 60_000 }, { delayMs: HOUR_MS })
    assert.equal(await stateOf(program, queue, { id: later }), 'delayed')
    assert.equal(await program.ask('retry', queue, { id: later }), true)
    program.work(queue)
    const [job] = await program.until('started', queue)
    assert.equal(await stateOf(program, queue, { id: job.id }), 'running')
    // The job has moved. The broker follows it, or says that this takes an id.
    const moved = await stateOf(program, queue, { id: later }).catch(error => error.reason)
    assert.match(String(moved), /^(?:running|JOB_NEEDS_ID)$/)
    assert.equal(await program.ask('remove', queue, { id: job.id }), true)
    await program.until('lost', queue)
  },

  async 'what addMany returns finds the job after it has moved'(scene) {
    const { program, queue } = scene
    const jobs = [
      { data: 'unwanted', id: 'c', delayMs: 200 },
      { data: 'nameless' },
      { data: { result: 42 }, id: 'r', delayMs: 200, keepResult: true },
      { data: { reject: 'no' }, id: 'd' },
    ]
    await program.ask('addMany', queue, { jobs })
    await soon('they have arrived', async () => (await countsOf(program, queue)).waiting === 4)
    for (const added of [0, 1]) {
      assert.equal((await program.ask('get', queue, { added })).data, jobs[added].data)
      assert.equal(await program.ask('remove', queue, { added }), true)
    }
    program.work(queue)
    assert.equal(await program.ask('wait', queue, { added: 2, waitMs }), 42)
    for (const verb of ['retry', 'remove']) {
      await assert.rejects(program.ask('wait', queue, { added: 3, waitMs }), { why: 'dead' })
      assert.equal(await program.ask(verb, queue, { added: 3 }), true)
    }
    assert.deepEqual(await countsOf(program, queue), { ...NONE, done: 1 })
  },

  async 'an id that is added again names the newer job'({ program, queue }) {
    const job = { id: 'r', delayMs: HOUR_MS }
    const [old] = await program.ask('addMany', queue, {
      jobs: [{ data: 'old', ...job }],
      ...SHORTLY,
    })
    await soon('the id is free', async () => (await program.add(queue, 'new', job)) !== old.entryId)
    assert.equal((await program.ask('get', queue, { id: 'r' })).data, 'new')
    // The calls of Go take only texts.
    const which = program.name === 'go' ? { id: old.entryId } : { added: 0 }
    assert.equal((await program.ask('get', queue, which)).data, 'old')
    assert.equal(await program.ask('remove', queue, which), true)
    assert.equal(await program.ask('remove', queue, which), false)
    assert.equal((await program.ask('get', queue, { id: 'r' })).data, 'new')
  },

  async 'errors that share a code have their own reasons'({ program, admin, queue }) {
    await program.add(queue, 1, { partitions: 2 })
    await admin.queue(queue).delete()
    await assert.rejects(program.ask('run', queue, { data: 1, waitMs }), {
      reason: 'QUEUE_DELETED',
    })
    await admin.command('SET', `${queue}-text`, 1)
    await assert.rejects(program.ask('describe', `${queue}-text`), { reason: 'WRONGTYPE' })
  },
}
