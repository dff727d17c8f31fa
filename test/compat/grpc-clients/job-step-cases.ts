// The cases of the contract for steps, sleeps, signals and children. They get what those of job-cases.ts get.

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { partitionKeysOf } from '../../../src/base/partitions.ts'
import { HOUR_MS, NONE, soon } from './job-cases.ts'
import { queueLike, streamsOf } from './job-layouts.ts'

const waitMs = 30_000
const MIB = 1024 * 1024
const TRACE = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01'
const VALUES = [{ to: 'Zoë 🎉 <a&b>', tags: ['"', '\n\0'], n: -1.5, none: null }, 0, false, '', []]
const WAITING_CHILD = { data: { plan: [{ waitFor: 'go' }] } }

export const addPlan = (program, queue, id, plan, { data = {}, ...options } = {}) =>
  program.add(queue, { plan, ...data }, { id, keepResult: true, ...options })
export const resultOf = (program, queue, id, tenant?) =>
  program.ask('wait', queue, { id, tenant, waitMs })
export const dies = (program, queue, id, message) =>
  assert.rejects(resultOf(program, queue, id), { why: 'dead', message })
const ranIn = (program, queue) => program.told('ran', queue).map(({ name }) => name)
const countsOf = async (program, queue) => (await program.ask('describe', queue)).counts
const statesOf = ({ outcomes }) => outcomes.map(({ state }) => state)
const childOf = ({ cells }, index) => `${cells.at(-1).children.idPrefix}${index}`

/** @returns the status of the job, once it waits for the cell `name` */
export async function parked(program, queue, id, name, tenant?) {
  let job = null
  await soon(`${id} of ${queue} waits for ${name}`, async () => {
    job = await program.ask('get', queue, { id, tenant })
    return job?.waitsFor === name
  })
  assert.equal(job.state, 'delayed')
  return job
}

/** These also run on queues with partitions. */
export const STEP_CASES = {
  async 'a step runs once, and gives its stored value in each attempt'({ program, queue }) {
    const steps = VALUES.map((value, n) => ({ step: `é ${n}`, value }))
    await addPlan(program, queue, 'a', [...steps, { step: 'void' }, { waitFor: 'go' }])
    await addPlan(program, queue, 'b', [{ step: 'first time', value: VALUES[0] }])
    program.work(queue)
    assert.deepEqual(await resultOf(program, queue, 'b'), [VALUES[0]])
    await parked(program, queue, 'a', 'go')
    assert.equal(await program.ask('signal', queue, { id: 'a', name: 'go' }), 'accepted')
    assert.deepEqual(await resultOf(program, queue, 'a'), [...VALUES, null, true])
    assert.deepEqual(
      ranIn(program, queue).sort(),
      [...steps.map(({ step }) => step), 'void', 'first time'].sort(),
    )
    assert.deepEqual(program.told('failureHook', queue), [])
  },

  async 'a signal is kept until its wait, also for a delayed job'({ program, all, queue }) {
    const plan = VALUES.map((_, n) => ({ waitFor: `s${n}` }))
    await addPlan(program, queue, 'now', plan)
    const later = { data: { plan }, id: 'later', keepResult: true, delayMs: HOUR_MS }
    await program.ask('addMany', queue, { jobs: [later] })
    for (const [n, value] of VALUES.entries()) {
      const signal = { name: `s${n}`, value }
      const sender = all[n % all.length]
      assert.equal(await sender.ask('signal', queue, { id: 'now', ...signal }), 'accepted')
      assert.equal(await program.ask('signal', queue, { added: 0, ...signal }), 'accepted')
    }
    const again = value => program.ask('signal', queue, { id: 'now', name: 's1', value })
    assert.deepEqual([await again(VALUES[1]), await again('other')], ['accepted', 'duplicate'])
    await program.ask('retry', queue, { id: 'later' })
    program.work(queue)
    for (const id of ['now', 'later']) assert.deepEqual(await resultOf(program, queue, id), VALUES)
    assert.equal(program.told('started', queue).length, 2, 'neither job has parked')
    for (const id of ['now', 'unknown'])
      await assert.rejects(program.ask('signal', queue, { id, name: 's0' }), {
        reason: 'NO_SUCH_JOB',
      })
  },

  async 'children give their results in order, also to a worker with one place'(scene) {
    const { program, queue } = scene
    const jobs = [...VALUES.map(result => ({ data: { result } })), { data: {} }]
    const inner = {
      data: { plan: [{ children: 'inner', queue, jobs: [{ data: { result: 7 } }] }] },
    }
    await addPlan(program, queue, 'a', [
      { children: 'none', queue, jobs: [] },
      { children: 'some', queue, jobs: [{ ...inner, delayMs: 200 }, ...jobs] },
    ])
    program.work(queue)
    assert.deepEqual(await resultOf(program, queue, 'a'), [[], [[[7]], ...VALUES, null]])
    assert.equal(program.told('finished', queue).length, jobs.length + 3)
    assert.deepEqual(program.told('failureHook', queue), [])
  },

  async 'a parent learns of children that die, overrun or are removed'(scene) {
    const { program, queue } = scene
    const kids = await queueLike(scene, 'kids')
    const jobs = [
      { data: { result: 'fine' } },
      { data: { reject: 'no paper' } },
      { data: { sleepMs: 60_000 }, timeoutMs: 200 },
      { data: 'never', delayMs: HOUR_MS },
    ]
    await addPlan(program, queue, 'a', [{ children: 'c', queue: kids, jobs, catches: true }])
    program.work(queue)
    program.work(kids, { concurrency: 3, maxDeliveries: 1 })
    const parent = await parked(program, queue, 'a', 'c')
    assert.equal(await program.ask('remove', kids, { id: childOf(parent, 3) }), true)
    const [error] = await resultOf(program, queue, 'a')
    assert.match(error.caught, /3 of the 4 children of 'c' failed.*no paper/)
    assert.deepEqual(statesOf(error), ['done', 'dead', 'dead', 'removed'])
    assert.deepEqual(
      error.outcomes.map(({ id }) => id),
      jobs.map((_, n) => childOf(parent, n)),
    )
    assert.equal(error.outcomes[0].result, 'fine')
    assert.match(error.outcomes[1].error, /no paper/)
    assert.match(error.outcomes[2].error, /timeout/)
  },

  async 'the retry of a dead parent repeats only its failed children'(scene) {
    const { program, queue } = scene
    const kids = await queueLike(scene, 'kids')
    const jobs = [{ data: { result: 1 } }, WAITING_CHILD]
    await addPlan(program, queue, 'a', [
      { step: 's', value: 0 },
      { children: 'c', queue: kids, jobs },
    ])
    program.work(queue)
    program.work(kids)
    const parent = await parked(program, queue, 'a', 'c')
    const id = childOf(parent, 1)
    await parked(program, kids, id, 'go')
    await program.ask('remove', kids, { id })
    await dies(program, queue, 'a', /1 of the 2 children/)
    const [hook, ...more] = await program.until('failureHook', queue)
    assert.match(hook.text, /1 of the 2 children/)
    assert.deepEqual(more, [], 'the error is permanent')
    assert.equal(await program.ask('retry', queue, { id: 'a' }), true)
    await parked(program, kids, id, 'go')
    await program.ask('signal', kids, { id, name: 'go', value: 2 })
    assert.deepEqual(await resultOf(program, queue, 'a'), [0, [1, [2]]])
    assert.deepEqual(ranIn(program, queue), ['s'])
    assert.equal(program.told('started', kids).filter(job => job.id !== id).length, 1)
  },

  async 'children have the tenant and the trace of their parent'(scene) {
    const { program, queue } = scene
    const kids = await queueLike(scene, 'kids')
    const plan = [{ children: 'c', queue: kids, jobs: [WAITING_CHILD] }]
    await addPlan(program, queue, 'a', plan, { tenant: 'Zoë', traceparent: TRACE })
    program.work(queue)
    program.work(kids)
    const id = childOf(await parked(program, queue, 'a', 'c', 'Zoë'), 0)
    const child = await parked(program, kids, id, 'go', 'Zoë')
    assert.deepEqual(child.parent, { queue, id: 'a' })
    await assert.rejects(program.ask('signal', kids, { id, name: 'go' }), { reason: 'NO_SUCH_JOB' })
    await program.ask('signal', kids, { id, tenant: 'Zoë', name: 'go', value: 1 })
    assert.deepEqual(await resultOf(program, queue, 'a', 'Zoë'), [[[1]]])
    for (const { tenant, traceparent } of program.told('started', kids))
      assert.deepEqual([tenant, traceparent], ['Zoë', TRACE])
  },
}

export const PLAIN_STEP_CASES = {
  async 'a step whose error nobody catches fails its attempt, and runs again'({ program, queue }) {
    await addPlan(program, queue, 'a', [{ step: 'good' }, { step: 'bad', fail: 'HTTP 503' }])
    program.work(queue, { maxDeliveries: 2, backoffMs: [0, 0] })
    await dies(program, queue, 'a', /HTTP 503/)
    assert.deepEqual(ranIn(program, queue), ['good', 'bad', 'bad'])
    for (const { text } of await program.until('failureHook', queue, 2))
      assert.match(text, /HTTP 503/)
  },

  async 'sleeps take their time, and use up no deliveries'({ program, queue }) {
    const sleeps = ['a', 'b', 'c'].map(name => ({ sleep: name, ms: 300 }))
    await addPlan(program, queue, 'a', [...sleeps, { sleep: 'none', ms: 0 }])
    const since = performance.now()
    program.work(queue, { maxDeliveries: 1 })
    assert.deepEqual(await resultOf(program, queue, 'a'), [null, null, null, null])
    assert.ok(performance.now() - since >= 900)
    assert.deepEqual(program.told('failureHook', queue), [])
  },

  async 'a signal after the timeout of its wait is late'({ program, queue }) {
    await addPlan(program, queue, 'a', [{ waitFor: 'short', timeoutMs: 200 }, { waitFor: 'go' }])
    program.work(queue)
    await parked(program, queue, 'a', 'go')
    assert.equal(await program.ask('signal', queue, { id: 'a', name: 'short' }), 'late')
    await program.ask('signal', queue, { id: 'a', name: 'go', value: 'x' })
    assert.deepEqual(await resultOf(program, queue, 'a'), [null, 'x'])
  },

  async 'a job parks even if its handler catches that'({ program, queue }) {
    const plan = [
      { sleep: 'nap', ms: HOUR_MS, catches: true },
      { step: 'after', catches: true },
    ]
    const endings = { returns: {}, fails: { fail: 'no' }, rejects: { reject: 'no' } }
    for (const [id, data] of Object.entries(endings))
      await addPlan(program, queue, id, plan, { data })
    program.work(queue, { maxDeliveries: 1 })
    for (const id of Object.keys(endings)) await parked(program, queue, id, 'nap')
    assert.deepEqual(await countsOf(program, queue), { ...NONE, delayed: 3 })
    assert.deepEqual(ranIn(program, queue), [])
    assert.deepEqual(program.told('failureHook', queue), [])
    assert.ok(!program.log.includes(`${queue} `), program.log)
  },

  async 'steps that run beside a wait are stored before the job parks'({ program, queue }) {
    const steps = [300, 600].map(sleepMs => ({ step: `${sleepMs}`, value: sleepMs, sleepMs }))
    const waits = [{ sleep: 'nap', ms: 100 }, { waitFor: 'go' }]
    await addPlan(program, queue, 'a', [{ all: [...steps, ...waits] }])
    program.work(queue)
    const { cells } = await parked(program, queue, 'a', 'go')
    await program.ask('signal', queue, { id: 'a', name: 'go', value: 1 })
    assert.deepEqual(await resultOf(program, queue, 'a'), [[300, 600, null, 1]])
    assert.deepEqual(ranIn(program, queue).sort(), ['300', '600'])
    assert.ok(cells.every(({ kind, state }) => kind !== 'step' || state === 'done'))
    assert.deepEqual(program.told('failureHook', queue), [])
  },

  async 'get shows the cells of a job'({ program, queue }) {
    const kids = `${queue}-kids`
    const jobs = [{ data: 1 }, { data: { reject: 'no' } }, { data: 3, delayMs: HOUR_MS }]
    await addPlan(program, queue, 'a', [
      { step: 'small', value: VALUES[0] },
      { step: 'large', resultBytes: 2_000 },
      { sleep: 'nap', ms: 1 },
      { waitFor: 'missed', timeoutMs: 1 },
      { children: 'c', queue: kids, jobs },
    ])
    program.work(queue)
    program.work(kids)
    let job = await parked(program, queue, 'a', 'c')
    await soon('two children have ended', async () => {
      job = await program.ask('get', queue, { id: 'a' })
      const { done, failed } = job.cells.at(-1).children
      return done === 1 && failed === 1
    })
    assert.deepEqual(
      job.cells.map(({ name, kind, state, value }) => [name, kind, state, value ?? null]),
      [
        ['small', 'step', 'done', VALUES[0]],
        ['large', 'step', 'done', null],
        ['nap', 'sleep', 'done', null],
        ['missed', 'signal', 'timeout', null],
        ['c', 'children', 'waiting', null],
      ],
    )
    const { queue: name, count } = job.cells.at(-1).children
    assert.deepEqual([name, count], [kids, 3])
    assert.ok(!job.parent && !job.cells[0].children)
  },

  async 'a parent learns of a child that loses its last lease'({ program, admin, queue }) {
    const kids = `${queue}-kids`
    await program.ask('configure', kids, { leaseMs: 100, maxDeliveries: 1 })
    await addPlan(program, queue, 'a', [{ children: 'c', queue: kids, jobs: [{ data: 1 }] }])
    program.work(queue)
    await parked(program, queue, 'a', 'c')
    // This consumer stands for a worker that dies with the job.
    await admin.command('XREADGROUP', 'GROUP', 'workers', 'gone', 'STREAMS', kids, '>')
    await dies(program, queue, 'a', /child 0 \(dead\)/)
  },

  async 'the timeout of a wait removes the children that are left'({ program, queue }) {
    const kids = `${queue}-kids`
    const jobs = [{ data: 1 }, { data: 2, delayMs: HOUR_MS }]
    await addPlan(program, queue, 'a', [
      { children: 'c', queue: kids, jobs, timeoutMs: 300, catches: true },
    ])
    program.work(queue)
    const [error] = await resultOf(program, queue, 'a')
    assert.deepEqual(statesOf(error), ['timeout', 'timeout'])
    await soon('the children are gone', async () => {
      const { waiting, delayed } = await countsOf(program, kids)
      return waiting + delayed === 0
    })
  },

  async 'removing a parent removes its descendants'({ program, queue }) {
    const kids = `${queue}-kids`
    const jobs = [WAITING_CHILD, { data: { sleepMs: 60_000 } }]
    const child = { data: { plan: [{ children: 'inner', queue: kids, jobs }] } }
    await addPlan(program, queue, 'a', [{ children: 'c', queue: kids, jobs: [child] }])
    program.work(queue)
    program.work(kids, { concurrency: 2 })
    await program.until('started', kids, 3)
    assert.equal(await program.ask('remove', queue, { id: 'a' }), true)
    await program.until('lost', kids)
    await soon('the descendants are gone', async () =>
      Object.values(await countsOf(program, kids)).every(count => count === 0),
    )
  },

  async 'a job that is removed during a step frees its place'({ program, queue }) {
    await addPlan(program, queue, 'a', [{ step: 'slow', sleepMs: 1_000 }, { step: 'never' }])
    await addPlan(program, queue, 'b', [{ step: 'next', value: 1 }])
    program.work(queue)
    await program.until('ran', queue)
    await program.ask('remove', queue, { id: 'a' })
    assert.deepEqual(await resultOf(program, queue, 'b'), [1])
    assert.deepEqual(ranIn(program, queue), ['slow', 'next'])
  },

  async "children have their order, which cannot be their parent's"({ program, queue }) {
    const kids = `${queue}-kids`
    const jobs = [200, 100, 0].map(sleepMs => ({ data: { sleepMs }, order: 'k' }))
    await addPlan(program, queue, 'own', [{ children: 'c', queue, jobs }], { order: 'k' })
    await addPlan(program, queue, 'other', [{ children: 'c', queue: kids, jobs }], { order: 'j' })
    program.work(queue)
    program.work(kids, { concurrency: 3 })
    await dies(program, queue, 'own', /parent's order/)
    await resultOf(program, queue, 'other')
    const story = program.events.filter(each => each.queue === kids)
    assert.equal(story.map(each => each.data?.sleepMs ?? '.').join(''), '200.100.0.')
  },

  async 'many or large results arrive whole, from the partitions of a handle'(scene) {
    const { program, admin, queue } = scene
    const kids = `${queue}-kids`
    const many = Array.from({ length: 1_010 }, (_, n) => n)
    const sizes = [300_000, 300_001, 300_002]
    const children = (name, list) => {
      const jobs = list.map(data => ({ data }))
      return [{ children: name, queue: kids, partitions: 2, jobs }]
    }
    const [small, large] = [many.map(result => ({ result })), sizes.map(n => ({ resultBytes: n }))]
    await addPlan(program, queue, 'many', children('many', small))
    await addPlan(program, queue, 'large', children('large', large))
    program.work(queue)
    await parked(program, queue, 'many', 'many')
    assert.deepEqual(await streamsOf(admin, kids), partitionKeysOf(kids, 2))
    program.work(kids, { concurrency: 50 })
    assert.deepEqual(await resultOf(program, queue, 'many'), [many])
    assert.deepEqual(await resultOf(program, queue, 'large'), [sizes.map(n => 'x'.repeat(n))])
  },

  async 'a broken rule or limit is a permanent error'({ program, queue }) {
    const tooMany = Array.from({ length: 10_001 }, () => ({ data: 1 }))
    const huge = name => ({ step: name, resultBytes: 17 * MIB })
    const rows = {
      twice: [/name twice/, { step: 'a' }, { step: 'a' }],
      kind: [/for a signal/, { step: 'signalled' }],
      name: [/256 bytes/, { sleep: 'x'.repeat(257), ms: 1 }],
      value: [/1048576/, { step: 'a', resultBytes: MIB }],
      together: [/1048576/, { all: [huge('a'), huge('b')] }],
      frame: [/bytes|MiB/, { step: 'a', resultBytes: 33 * MIB }],
      children: [/10000 children/, { children: 'a', queue, jobs: tooMany }],
    }
    for (const [id, [, ...plan]] of Object.entries(rows)) await addPlan(program, queue, id, plan)
    await program.ask('signal', queue, { id: 'kind', name: 'signalled' })
    await addPlan(program, queue, 'fits', [{ step: 'a', resultBytes: MIB - 2 }], {
      data: { result: 'ok' },
    })
    program.work(queue)
    for (const [id, [message]] of Object.entries(rows)) await dies(program, queue, id, message)
    assert.equal(await resultOf(program, queue, 'fits'), 'ok')
    assert.ok(program.told('started', queue).every(job => job.delivery === 1))
  },

  async 'a further group has no steps'({ program, queue }) {
    await addPlan(program, queue, 'a', [{ step: 'a' }])
    program.work(queue, { group: 'search' })
    const [{ text }] = await program.until('failureHook', queue)
    assert.match(text, /only the group workers/)
    assert.deepEqual(ranIn(program, queue), [])
  },
}

/** The node of each worker hangs while a step ends, and then dies, so the result needs a new call of Work. */
export async function outlastOpenRequests(cluster, programs) {
  const queueOf = program => `{open}${program.name}`
  const forEach = act => Promise.all(programs.map(program => act(program, queueOf(program))))
  const node = cluster.node(await cluster.leaderOf('{open}'))
  await forEach(async (program, queue) => {
    program.work(queue, { leaseMs: 60_000 })
    await program.ask('run', queue, { data: { result: 'ready' }, waitMs })
  })
  await forEach(async (program, queue) => {
    await addPlan(program, queue, 'a', [{ step: 'slow', value: 1, sleepMs: 700 }, { step: 'next' }])
    await program.until('ran', queue)
  })
  node.signal('SIGSTOP')
  await sleep(1_000)
  await node.kill()
  node.start()
  await forEach(async (program, queue) => {
    assert.deepEqual(await resultOf(program, queue, 'a'), [1, null], program.name)
    assert.deepEqual(ranIn(program, queue), ['slow', 'next'], program.name)
    assert.equal(program.told('started', queue).length, 2, program.name)
  })
}

/** The nodes know no cells, and would never answer a request for one. */
export async function refuseCells(program, queue) {
  await addPlan(program, queue, 'a', [{ step: 'a' }])
  await assert.rejects(program.ask('signal', queue, { id: 'a', name: 'go' }), {
    reason: 'NOT_UPGRADED',
  })
  program.work(queue, { maxDeliveries: 2, backoffMs: [0, 0] })
  await dies(program, queue, 'a', /upgrade/)
  assert.equal(program.told('started', queue).length, 2, 'the error is not permanent')
  assert.deepEqual(ranIn(program, queue), [])
}
