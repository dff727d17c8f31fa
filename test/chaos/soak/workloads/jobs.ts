// Queues of the TypeScript client, with delays, IDs, ordered jobs and handlers that fail. Each job must be stored once,
// and done at least once. Each wait must end with what the handler did. A partitioned queue must keep the order of each key,
// also in a further group whose worker has other options.

import assert from 'node:assert/strict'
import { partitionKeysOf } from '../../../../src/base/partitions.ts'
import { type Client, UnrecoverableError } from '../../../../src/client/index.ts'
import type { Prng } from '../../../sim/prng.ts'
import { fieldOf } from '../../connection.ts'
import { askFor } from '../../long-stream.ts'
import { PATIENCE_MS, type Stage, WRITE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

const PARTITIONS = 8
const ORDER_KEYS = 13
const WORK = {
  concurrency: 4,
  leaseMs: 3_000,
  maxDeliveries: 0,
  backoffMs: [100, 500],
  onFailure() {},
} as const

const FURTHER_WORK = {
  group: 'search',
  concurrency: 2,
  leaseMs: 2_000,
  maxDeliveries: 0,
  backoffMs: [50, 200],
  timeoutMs: 5_000,
  onFailure() {},
} as const

function startQueue(stage: Stage, producer: Client, consumer: Client, name: string, random: Prng) {
  const queue = producer.queue<number>(name, { rememberIdsMs: 1_000 })
  /** When each job that is not done yet was added, oldest first. */
  const open = new Map<number, number>()
  let [added, repeats] = [0, 0]
  const worker = consumer.queue<number>(name).work(async ({ data, delivery }) => {
    if (data % 10 === 0 && delivery === 1) throw new Error('the first attempt fails')
    if (!open.delete(data)) repeats += 1
  }, WORK)
  void stage.watch(`the worker of ${name}`, worker.done)
  stage.repeat(`adding to ${name}`, { restMs: 200, limitMs: WRITE_MS }, async () => {
    added += 1
    open.set(added, performance.now())
    const [job, since] = open.entries().next().value ?? assert.fail()
    assert.ok(performance.now() - since < PATIENCE_MS, `job ${job} was never done`)
    const options = [{}, { id: `${added}` }, { delayMs: 500 }, { order: `${added % 3}` }]
    await queue.add(added, random.pick(options))
  })
  return async (): Promise<string> => {
    const isDrained = async (): Promise<boolean> =>
      open.size === 0 && (await producer.command('XLEN', name)) === 0
    await stage.until(isDrained, `all jobs of ${name} are done`)
    await worker.close()
    const stored = fieldOf(
      await askFor(stage.cluster, name, 'XINFO', 'STREAM', name),
      'entries-added',
    )
    assert.equal(stored, added, `${name} stored ${stored} of ${added} jobs`)
    const ids = Array.from({ length: 10 }, (_, i) => added - i).flatMap(id => [
      `${name}:id:${id}`,
      `${name}:job:${id}`,
    ])
    const isSwept = async () => (await producer.command('EXISTS', `${name}:@jobs`, ...ids)) === 0
    await stage.until(isSwept, 'IDs expire, and their table is deleted')
    return `${added} in ${name}, of which ${repeats} ran again`
  }
}

/** Plain jobs that are added together reach their worker as a series, which a few leave by failing. */
function startSeries(stage: Stage, producer: Client, consumer: Client, name: string) {
  const queue = producer.queue<number>(name)
  const open = new Set<number>()
  let added = 0
  const handle = async ({ data, delivery }): Promise<void> => {
    if (data % 70 === 0 && delivery === 1) throw new Error('the first attempt fails')
    open.delete(data)
  }
  const worker = consumer.queue<number>(name).work(handle, { ...WORK, concurrency: 50 })
  void stage.watch(`the worker of ${name}`, worker.done)
  stage.repeat(`adding to ${name}`, { restMs: 500, limitMs: WRITE_MS }, async () => {
    const batch = Array.from({ length: 30 }, () => ({ data: added++ }))
    for (const { data } of batch) open.add(data)
    await queue.addMany(batch)
  })
  return async (): Promise<string> => {
    await stage.until(async () => (await producer.command('XLEN', name)) === 0, `${name} is empty`)
    await worker.close()
    assert.deepEqual([[...open], (await queue.describe()).counts.done], [[], added])
    return `${added} in the series of ${name}`
  }
}

async function startPartitioned(stage: Stage, producer: Client, consumer: Client, name: string) {
  const queue = producer.queue<number>(name, { partitions: PARTITIONS })
  await queue.configure({ groups: [FURTHER_WORK.group] })
  /** As in `startQueue`. */
  const open = new Map<number, number>()
  const early: number[] = []
  let added = 0
  const worker = consumer
    .queue<number>(name, { partitions: PARTITIONS })
    .work(async ({ data, delivery }) => {
      if (open.has(data - ORDER_KEYS)) early.push(data)
      if (data % 10 === 0 && delivery === 1) throw new Error('the first attempt fails')
      open.delete(data)
    }, WORK)
  void stage.watch(`the worker of ${name}`, worker.done)
  const unindexed = new Set<number>()
  const indexer = consumer.queue<number>(name).work(({ data }) => {
    if (unindexed.has(data - ORDER_KEYS)) early.push(data)
    unindexed.delete(data)
  }, FURTHER_WORK)
  void stage.watch(`the further worker of ${name}`, indexer.done)
  const checkOrder = (): void => assert.deepEqual(early, [], `jobs of ${name} ran out of order`)
  stage.repeat(`adding to ${name}`, { restMs: 400, limitMs: WRITE_MS }, async () => {
    checkOrder()
    // The last jobs have the keys of the first.
    const batch = Array.from({ length: ORDER_KEYS + 3 }, (_, i) => added + i)
    added += batch.length
    for (const job of batch) {
      open.set(job, performance.now())
      unindexed.add(job)
    }
    const [job, since] = open.entries().next().value ?? assert.fail()
    assert.ok(performance.now() - since < PATIENCE_MS, `job ${job} was never done`)
    await Promise.all(batch.map(each => queue.add(each, { order: `${each % ORDER_KEYS}` })))
  })
  return async (): Promise<string> => {
    const sum = async (field: string): Promise<number> => {
      let total = 0
      for (const key of partitionKeysOf(name, PARTITIONS))
        total += Number(fieldOf(await askFor(stage.cluster, key, 'XINFO', 'STREAM', key), field))
      return total
    }
    await stage.until(
      async () => open.size + unindexed.size === 0 && (await sum('length')) === 0,
      `all jobs of ${name} are done`,
    )
    await Promise.all([worker.close(), indexer.close()])
    checkOrder()
    assert.equal(await sum('entries-added'), added, `${name} stored other than ${added} jobs`)
    return `${added} in the partitions of ${name}`
  }
}

/** Ids with a short and a long time share a table, so that its sweep must copy records. None may be forgotten. */
function startIds(stage: Stage, producer: Client, consumer: Client, name: string, random: Prng) {
  const brief = producer.queue<number>(name, { rememberIdsMs: 1_000 })
  const lasting = producer.queue<number>(name)
  const entries: string[] = []
  let latest = -1
  const worker = consumer.queue<number>(name).work(({ id, data }) => {
    if (id === 'latest') latest = data
  }, WORK)
  void stage.watch(`the worker of ${name}`, worker.done)
  stage.repeat(`adding to ${name}`, { restMs: 500, limitMs: PATIENCE_MS }, async () => {
    const round = entries.length
    await brief.addMany(Array.from({ length: 40 }, (_, i) => ({ data: i, id: `${round}.${i}` })))
    await brief.add(round, { id: 'latest', replace: true, delayMs: 700 })
    entries.push(await lasting.add(round, { id: `${round}` }))
    const old = random.below(entries.length)
    const again = await lasting.addOne(old, { id: `${old}` })
    assert.deepEqual([again.duplicate, again.entryId], [true, entries[old]], `id ${old} of ${name}`)
  })
  return async (): Promise<string> => {
    const isDone = async (): Promise<boolean> =>
      latest === entries.length - 1 && (await producer.command('XLEN', name)) === 0
    await stage.until(isDone, `the last replacement in ${name} has run`)
    await worker.close()
    // No sweep may change the replicas while they are compared.
    await lasting.delete()
    return `${entries.length} lasting ids in ${name}`
  }
}

/** Removes each job after its end, so that no record expires after the last check. */
function startWaits(stage: Stage, producer: Client, consumer: Client, name: string) {
  const queue = producer.queue<number>(name)
  let [added, handled, stacks] = [0, 0, 0]
  const worker = consumer.queue<number>(name).work(async job => {
    await job.progress(job.data)
    handled = Math.max(handled, job.data)
    if (job.data % 5 === 0) throw new UnrecoverableError(`not ${job.data}`)
    return -job.data
  }, WORK)
  void stage.watch(`the worker of ${name}`, worker.done)
  stage.repeat(`waiting in ${name}`, { restMs: 400, limitMs: PATIENCE_MS }, async () => {
    added += 1
    const [id, dies] = [`${added}`, added % 5 === 0]
    await queue.add(added, { id, keepResult: true })
    if (dies) await assert.rejects(queue.wait(id), { message: `job ${id} is dead: not ${id}` })
    else assert.equal(await queue.wait(id), -added)
    assert.equal(handled, added)
    const { state, failure } = (await queue.get(id)) ?? assert.fail(`job ${id} is unknown`)
    assert.equal(state, dies ? 'dead' : 'done')
    // A node whose disk is full drops the stack.
    if (failure !== undefined) {
      assert.equal(failure.message, `not ${id}`)
      stacks += 1
    }
    do await queue.remove(id).catch(error => assert.equal(error.code, 'INDOUBT', error))
    while ((await queue.get(id)) !== undefined)
  })
  return async (): Promise<string> => {
    await worker.close()
    const done = added - Math.floor(added / 5)
    const { counts } = await queue.describe()
    assert.deepEqual(counts, { delayed: 0, waiting: 0, running: 0, done, dead: 0, schedules: 0 })
    assert.ok(stacks > 0 || added < 10, 'dead jobs keep their stacks')
    return `${added} waits in ${name}, ${stacks} with a stack`
  }
}

export const jobs: Workload = async (stage, { fixed, moving }, random) => {
  const [producer, consumer] = [await stage.connect(), await stage.connect()]
  const checks = [random.pick(fixed), moving].map(tag =>
    startQueue(stage, producer, consumer, `${tag}jobs`, random.fork(tag)),
  )
  checks.push(startWaits(stage, producer, consumer, `${moving}results`))
  checks.push(startIds(stage, producer, consumer, `${moving}ids`, random.fork('ids')))
  checks.push(startSeries(stage, producer, consumer, `${moving}series`))
  // With this name the list and the first partition are in the slot that moves.
  checks.push(await startPartitioned(stage, producer, consumer, moving.slice(1, -1)))
  return async () => (await Promise.all(checks.map(check => check()))).join('; ')
}
