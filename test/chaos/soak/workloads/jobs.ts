// Queues of the TypeScript client, with delays, IDs, ordered jobs and handlers that fail. Each job must be stored once,
// and done at least once.

import assert from 'node:assert/strict'
import type { Client } from '../../../../src/client/index.ts'
import type { Prng } from '../../../sim/prng.ts'
import { fieldOf } from '../../connection.ts'
import { askFor } from '../../long-stream.ts'
import { PATIENCE_MS, type Stage, WRITE_MS } from '../stage.ts'
import type { Workload } from '../workload.ts'

const WORK = { concurrency: 4, leaseMs: 3_000, maxDeliveries: 0, backoffMs: [100, 500] } as const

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
    const ids = Array.from({ length: 10 }, (_, i) => `${name}:id:${added - i}`)
    await stage.until(async () => (await producer.command('EXISTS', ...ids)) === 0, 'IDs expire')
    return `${added} in ${name}, of which ${repeats} ran again`
  }
}

export const jobs: Workload = async (stage, { fixed, moving }, random) => {
  const [producer, consumer] = [await stage.connect(), await stage.connect()]
  const checks = [random.pick(fixed), moving].map(tag =>
    startQueue(stage, producer, consumer, `${tag}jobs`, random.fork(tag)),
  )
  return async () => (await Promise.all(checks.map(check => check()))).join('; ')
}
