// The cases of the contract for what tells jobs apart, and for values that are missing. They get what those of
// job-cases.ts get.

import assert from 'node:assert/strict'
import { HOUR_MS, NONE, soon } from './job-cases.ts'
import { queueLike } from './job-layouts.ts'
import { addPlan, dies, parked, resultOf } from './job-step-cases.ts'

const waitMs = 30_000

const countsOf = async (program, queue) => (await program.ask('describe', queue)).counts
const keysOf = started => started.map(({ idempotencyKey }) => idempotencyKey)

/** These also run on queues with partitions. */
export const KEY_CASES = {
  async 'a job keeps its idempotency key through waits, failures and its retry'(scene) {
    const { program, queue } = scene
    await addPlan(program, queue, 'a', [{ waitFor: 'go' }], { data: { fail: 'no' }, delayMs: 50 })
    program.work(queue, { maxDeliveries: 2, backoffMs: [0, 0] })
    await parked(program, queue, 'a', 'go')
    await program.ask('signal', queue, { id: 'a', name: 'go' })
    await dies(program, queue, 'a', /no/)
    await program.ask('retry', queue, { id: 'a' })
    const [key, ...others] = new Set(keysOf(await program.until('started', queue, 5)))
    assert.ok(key)
    assert.deepEqual(others, [])
  },

  async 'a chain by idempotency keys loses no job whose id others have'(scene) {
    const { program, queue } = scene
    const next = await queueLike(scene, 'next')
    program.work(queue)
    for (const tenant of ['acme', 'bolt', 'acme']) {
      await program.add(queue, 1, { id: 'invoice-1', tenant, unique: 'unfinished' })
      await resultOf(program, queue, 'invoice-1', tenant)
    }
    const started = await program.until('started', queue, 3)
    for (const { idempotencyKey: id, tenant } of [...started, ...started])
      await program.add(next, 1, { id, tenant })
    const tenants = (await program.ask('list', next, { state: 'waiting' })).map(job => job.tenant)
    assert.deepEqual(tenants.sort(), ['acme', 'acme', 'bolt'])
  },

  async 'the jobs of a series have their own idempotency keys, which their retries keep'(scene) {
    const { program, queue } = scene
    const jobs = Array.from({ length: 40 }, () => ({ data: { fail: 'no' } }))
    await program.ask('addMany', queue, { jobs })
    program.work(queue, { concurrency: 40, maxDeliveries: 2, backoffMs: [0, 0] })
    const started = await program.until('started', queue, 80)
    const byKey = Map.groupBy(started, job => job.idempotencyKey)
    assert.equal(byKey.size, 40)
    for (const [key, [first, second]] of byKey) {
      assert.doesNotMatch(key, /\*/)
      assert.equal(first.entryId, second.entryId)
    }
  },

  async 'removing delayed jobs leaves parked ones alone, unless the filter asks for them'(scene) {
    const { program, queue } = scene
    await addPlan(program, queue, 'parked', [{ step: 'half' }, { waitFor: 'go' }])
    await program.add(queue, 1, { id: 'later', delayMs: HOUR_MS })
    program.work(queue)
    await parked(program, queue, 'parked', 'go')
    const idsOf = async filter =>
      (await program.ask('list', queue, { state: 'delayed', ...filter })).map(job => job.id).sort()
    assert.deepEqual(await idsOf({}), ['later', 'parked'])
    assert.deepEqual(await idsOf({ parked: true }), ['parked'])
    assert.deepEqual(await idsOf({ parked: false }), ['later'])
    assert.equal(await program.ask('removeAll', queue, { state: 'delayed' }), 1)
    assert.deepEqual(await idsOf({}), ['parked'])
    assert.equal(await program.ask('removeAll', queue, { state: 'delayed', parked: true }), 1)
    assert.deepEqual(await countsOf(program, queue), NONE)
  },

  async 'dead jobs stay dead while a newer job has their unique id'({ program, queue }) {
    const ann = { id: 'ann', unique: 'unfinished' }
    program.work(queue, { concurrency: 4 })
    for (let dead = 1; dead <= 3; dead += 1) {
      await program.add(queue, { reject: 'outage' }, ann)
      await soon('it has died', async () => (await countsOf(program, queue)).dead === dead)
    }
    await program.add(queue, { sleepMs: 60_000 }, ann)
    await program.until('started', queue, 4)
    const warnings = () =>
      program.log.split('\n').filter(line => line.includes(queue) && /\b3 .*newer job/.test(line))
    assert.equal(await program.ask('retryAll', queue, { state: 'dead' }), 0)
    await soon('retryAll has warned', () => warnings().length === 1)
    assert.equal(await program.ask('redrive', queue), 0)
    await soon('redrive has warned', () => warnings().length === 2)
    await assert.rejects(program.ask('retry', queue, { state: 'dead' }), {
      reason: 'JOB_SUPERSEDED',
    })
    assert.deepEqual(await countsOf(program, queue), { ...NONE, running: 1, dead: 3 })
    await program.ask('remove', queue, { id: 'ann' })
  },
}

export const PLAIN_KEY_CASES = {
  async 'a signal whose value is missing is refused or arrives as null'({ program, queue }) {
    await addPlan(program, queue, 'a', [{ waitFor: 'approved' }, { waitFor: 'bare' }])
    const signal = values => program.ask('signal', queue, { id: 'a', ...values })
    const outcome = await signal({ name: 'approved', missing: true }).catch(String)
    assert.match(outcome, /^accepted$|value/)
    const isRefused = outcome !== 'accepted'
    if (isRefused) assert.equal(await signal({ name: 'approved', value: 'later' }), 'accepted')
    await signal({ name: 'bare' })
    program.work(queue)
    assert.deepEqual(await resultOf(program, queue, 'a'), [isRefused ? 'later' : null, true])
  },

  async 'run fails for a job with its id that keeps no result'({ program, queue }) {
    const data = { result: 42 }
    await program.add(queue, data, { id: 'a' })
    program.work(queue)
    await assert.rejects(program.ask('run', queue, { data, id: 'a', waitMs }), { why: 'dropped' })
    assert.equal(await resultOf(program, queue, 'a'), null)
    assert.equal(await program.ask('run', queue, { data, id: 'b', waitMs }), 42)
  },

  async 'a grandchild cannot have the order of its grandparent'({ program, queue }) {
    const kids = `${queue}-kids`
    const child = { plan: [{ children: 'inner', queue, jobs: [{ data: 1, order: 'ann' }] }] }
    const plan = [{ children: 'outer', queue: kids, jobs: [{ data: child }] }]
    await addPlan(program, queue, 'a', plan, { order: 'ann' })
    for (const name of [queue, kids]) program.work(name)
    await dies(program, queue, 'a', /order/)
  },
}
