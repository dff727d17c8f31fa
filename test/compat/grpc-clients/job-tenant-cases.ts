// The cases of the contract for tenants and filters. They get what those of job-cases.ts get.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { HOUR_MS, NONE, soon } from './job-cases.ts'

const waitMs = 30_000
const FLOOD = 1_500
/** It looks like the end of an entry, and is as long as a name can be. */
const ODD = `7:{<b>}"ë🎉\n${'x'.repeat(43)}:1-0@1`
const NO_LIMITS = { concurrency: 0, rate: null, weight: 1, paused: false }
const FOREVER = { sleepMs: 60_000 }

const jobsOf = (length, jobAt) => Array.from({ length }, (_, n) => jobAt(n))
const countsOf = async (program, queue) => (await program.ask('describe', queue)).counts
const named = jobs => jobs.map(({ tenant, id }) => `${tenant || ''}/${id}`).sort()

/** Waits for `count` starts, and then for a moment, in which no further job may start. */
async function exactly(count, program, queue) {
  await program.until('started', queue, count)
  await sleep(300)
  const started = program.told('started', queue)
  assert.equal(started.length, count)
  return started
}

export const TENANT_CASES = {
  async 'a small tenant starts ahead of a flood, which keeps its order'({ program, queue }) {
    const jobs = jobsOf(FLOOD, n => ({ data: n, tenant: 'big' }))
    const added = await program.ask('addMany', queue, { jobs })
    assert.equal(new Set(added.map(job => job.entryId)).size, FLOOD)
    assert.match(added.at(-1).entryId, /^tenant:big:\d+-\d+/)
    await program.add(queue, 'quick', { tenant: 'small' })
    assert.deepEqual(await countsOf(program, queue), { ...NONE, waiting: FLOOD + 1 })
    program.work(queue)
    const started = await program.until('started', queue, 3)
    assert.ok(started.slice(0, 3).some(job => job.tenant === 'small' && job.data === 'quick'))
    program.work(queue, { concurrency: 200 })
    // Handlers that run at once tell of their starts in any order, but their entries have that of the queue.
    const all = (await program.until('started', queue, FLOOD + 1)).sort((a, b) =>
      a.entryId.localeCompare(b.entryId, 'en', { numeric: true }),
    )
    assert.deepEqual(
      all.filter(job => job.tenant === 'big').map(job => job.data),
      jobs.map(job => job.data),
    )
  },

  async 'an id belongs to its tenant'({ program, queue }) {
    const jobs = [{ tenant: 'a' }, { tenant: ODD }, {}, { tenant: 'a', order: 'other' }].map(
      (job, result) => ({ ...job, id: 'same', keepResult: true, data: { result } }),
    )
    const added = await program.ask('addMany', queue, { jobs })
    assert.deepEqual(
      added.map(job => job.duplicate),
      [false, false, false, true],
    )
    for (const { tenant, data } of jobs.slice(0, 3)) {
      const found = await program.ask('get', queue, { id: 'same', tenant })
      assert.deepEqual([found.tenant || undefined, found.data], [tenant, data])
    }
    assert.equal(await program.ask('get', queue, { id: 'same', tenant: 'b' }), null)
    assert.equal(await program.ask('remove', queue, { id: 'same', tenant: 'b' }), false)
    assert.equal(await program.ask('remove', queue, { id: 'same', tenant: 'a' }), true)
    const again = { ...jobs[0], data: { result: 4 }, delayMs: HOUR_MS }
    await program.ask('addMany', queue, { jobs: [again] })
    assert.equal(await program.ask('retry', queue, { id: 'same', tenant: 'a' }), true)
    program.work(queue)
    for (const [tenant, result] of [
      [ODD, 1],
      [undefined, 2],
      ['a', 4],
    ])
      assert.equal(await program.ask('wait', queue, { id: 'same', tenant, waitMs }), result)
    assert.equal(await program.ask('run', queue, { data: { result: 5 }, tenant: ODD, waitMs }), 5)
  },

  async 'what addMany returns finds a job in a backlog, and after it has left'(scene) {
    const { program, queue } = scene
    const jobs = jobsOf(1_010, n => ({ data: { result: n }, tenant: ODD }))
    const [nameless, withId, awaited] = [1_005, 1_006, 1_007]
    for (const n of [withId, awaited]) Object.assign(jobs[n], { id: `j${n}`, keepResult: true })
    const entries = (await program.ask('addMany', queue, { jobs })).map(job => job.entryId)
    assert.ok(entries[nameless].startsWith(`tenant:${ODD}:`), entries[nameless])
    assert.equal(await program.ask('cancel', queue, { entryId: entries[nameless] }), false)
    for (const added of [nameless, withId]) {
      const { state, tenant, data } = await program.ask('get', queue, { added })
      assert.deepEqual([state, tenant, data], ['waiting', ODD, jobs[added].data])
      assert.equal(await program.ask('remove', queue, { added }), true)
      assert.equal(await program.ask('get', queue, { added }), null)
    }
    program.work(queue, { concurrency: 100 })
    assert.equal(await program.ask('wait', queue, { added: awaited, waitMs }), awaited)
    await program.until('finished', queue, jobs.length - 2)
  },

  async 'delayed and recurring jobs have a tenant'({ program, queue }) {
    const entryId = await program.add(queue, 'never', { tenant: 'a', delayMs: HOUR_MS })
    assert.match(entryId, /^later:\d/)
    assert.equal(await program.ask('cancel', queue, { entryId }), true)
    await program.add(queue, 'later', { tenant: 'b', delayMs: 1 })
    await program.add(queue, 'again', { tenant: ODD, every: { name: 'tick', rule: 200 } })
    program.work(queue)
    const seen = () => new Set(program.told('started', queue).map(job => job.data + job.tenant))
    await soon('both have started', () => seen().size === 2)
    assert.deepEqual(seen(), new Set(['laterb', `again${ODD}`]))
    assert.equal(await program.ask('removeSchedule', queue, { name: 'tick' }), true)
  },

  async 'each tenant runs as many jobs as its limits allow'({ program, queue }) {
    const limits = {
      concurrency: 2,
      rate: { count: 1_000, perMs: 2_000 },
      weight: 4,
      paused: false,
    }
    await program.ask('configure', queue, { tenants: limits })
    assert.deepEqual(await program.ask('limits', queue), { maxRunning: 0, tenants: limits })
    await program.ask('configureTenant', queue, { name: 'b', concurrency: 3, rate: null })
    await program.ask('configureTenant', queue, { name: 'c', paused: true })
    await program.ask('configureTenant', queue, { name: 'd', pausedForMs: HOUR_MS })
    const jobs = jobsOf(16, n => ({ data: FOREVER, tenant: 'abcd'[n % 4] }))
    await program.ask('addMany', queue, { jobs })
    program.work(queue, { concurrency: 16 })
    await exactly(5, program, queue)
    const tenants = await program.ask('tenants', queue)
    assert.deepEqual(
      tenants.map(({ name, waiting, running, dead }) => [name, waiting, running, dead].join(' ')),
      ['a 2 2 0', 'b 1 3 0', 'c 4 0 0', 'd 4 0 0'],
    )
    assert.deepEqual(
      tenants.slice(0, 3).map(tenant => tenant.settings),
      [limits, { ...limits, concurrency: 3, rate: null }, { ...limits, paused: true }],
    )
    assert.ok(tenants.every(({ oldestWaitMs }) => oldestWaitMs >= 250 && oldestWaitMs < HOUR_MS))
    await program.ask('configureTenant', queue, { name: 'd', reset: true })
    assert.equal((await exactly(7, program, queue)).at(-1).tenant, 'd')
  },

  async 'tenants come in pages'({ program, queue }) {
    const names = jobsOf(510, n => `t${1_000 + n}`)
    await program.ask('addMany', queue, { jobs: names.map(tenant => ({ data: 1, tenant })) })
    const tenants = await program.ask('tenants', queue)
    assert.deepEqual(
      tenants.map(({ name, waiting }) => [name, waiting]),
      names.map(name => [name, 1]),
    )
  },

  async 'filters choose the jobs to list, retry and remove'({ program, queue }) {
    const jobs = [
      { tenant: 'a', id: 'x1', data: { reject: 'a timeout' } },
      { tenant: 'a', id: 'y1', data: { reject: 'refused' } },
      { tenant: 'b', id: 'x2', data: { reject: 'timeout again' } },
      { id: 'x3', data: { reject: 'refused' } },
    ]
    await program.ask('addMany', queue, { jobs })
    program.work(queue)
    await soon('all are dead', async () => (await countsOf(program, queue)).dead === jobs.length)
    await program.ask('close', queue)
    const list = async (state, filter) =>
      named(await program.ask('list', queue, { state, ...filter }))
    assert.deepEqual(await list('dead', { tenant: 'a' }), ['a/x1', 'a/y1'])
    assert.deepEqual(await list('dead', { tenant: '' }), ['/x3'])
    assert.deepEqual(await list('dead', { idPrefix: 'x' }), ['/x3', 'a/x1', 'b/x2'])
    assert.deepEqual(await list('dead', { errorContains: 'timeout' }), ['a/x1', 'b/x2'])
    const change = (verb, state, filter) => program.ask(verb, queue, { state, ...filter })
    assert.equal(await change('retryAll', 'dead', { tenant: 'a', errorContains: 'timeout' }), 1)
    assert.deepEqual(await list('waiting', {}), ['a/x1'])
    assert.equal(await change('removeAll', 'dead', { idPrefix: 'x' }), 2)
    assert.equal(await program.ask('redrive', queue), 1)
    assert.deepEqual(await list('waiting', { tenant: 'a' }), ['a/x1', 'a/y1'])
    await program.ask('addMany', queue, { jobs: jobsOf(1_100, data => ({ data, tenant: 'b' })) })
    assert.equal(await change('removeAll', 'waiting', { tenant: 'b' }), 1_100)
    assert.equal(await change('removeAll', 'waiting', {}), 2)
    assert.deepEqual(await list('waiting', {}), [])
  },

  async 'maxRunning limits all workers together'({ program, queue, partitions }) {
    const configured = program.ask('configure', queue, { maxRunning: 2 })
    if (partitions) return await assert.rejects(configured, /partition/)
    await configured
    await program.ask('addMany', queue, { jobs: jobsOf(4, () => ({ data: FOREVER })) })
    program.work(queue, { concurrency: 4 })
    await exactly(2, program, queue)
    assert.deepEqual(await program.ask('limits', queue), { maxRunning: 2, tenants: NO_LIMITS })
    await program.ask('configure', queue, { maxRunning: 0 })
    await exactly(4, program, queue)
  },

  async 'a bad name or weight changes nothing'({ program, queue }) {
    const tenant = `${ODD}x`
    await program.ask('configure', queue, { tenants: { weight: 1_000 } })
    for (const [verb, values] of Object.entries({
      addMany: { jobs: [{ data: 1, tenant }] },
      get: { id: 'a', tenant },
      list: { state: 'dead', tenant },
      configureTenant: { name: tenant, weight: 2 },
    }))
      await assert.rejects(program.ask(verb, queue, values), /64 bytes/, verb)
    const bad = { concurrency: 5, weight: 1_001 }
    await assert.rejects(program.ask('configure', queue, { tenants: bad }), /weight/i)
    await assert.rejects(program.ask('configureTenant', queue, { name: 'a', ...bad }), /weight/i)
    assert.deepEqual((await program.ask('limits', queue)).tenants, { ...NO_LIMITS, weight: 1_000 })
    assert.deepEqual(await program.ask('tenants', queue), [])
  },
}

/** The orders that a cluster below version 16 must not get, since it would ignore a part of them. */
export const NEWER_ORDERS = [
  ['addMany', { jobs: [{ data: 1, tenant: 'a' }] }],
  ['run', { data: 1, tenant: 'a', waitMs }],
  ...['get', 'retry', 'remove'].map(verb => [verb, { id: 'a', tenant: 'a' }]),
  ['wait', { id: 'a', tenant: 'a', waitMs }],
  ...[{ tenant: '' }, { idPrefix: 'a' }, { errorContains: 'a' }].map(filter => [
    'list',
    { state: 'delayed', ...filter },
  ]),
  ...['retryAll', 'removeAll'].map(verb => [verb, { state: 'delayed' }]),
  ['configure', { maxRunning: 1 }],
  ['configure', { tenants: { concurrency: 1 } }],
  ['configureTenant', { name: 'a', paused: true }],
  ['tenants', {}],
]
