// The loads of the phase `jobs` on the TypeScript client's queue. bullmq.ts has the same for BullMQ.

import { randomUUID } from 'node:crypto'
import { connect, type Queue } from '../src/client/index.ts'
import { VALUE_BYTES } from './bench-context.ts'
import { BATCH_JOBS, IN_FLIGHT, type JobKind, RESULT } from './bullmq.ts'
import type { Leader } from './cluster.ts'
import type { Driven } from './contender.ts'

export const QUEUE = 'jobs'
export const DATA = { payload: 'x'.repeat(VALUE_BYTES) }
const BATCH = Array.from({ length: BATCH_JOBS }, () => ({ data: DATA }))

export async function withQueue<T>(
  { grpc }: Leader,
  use: (queue: Queue) => Promise<T>,
): Promise<T> {
  const client = await connect(`127.0.0.1:${grpc}`)
  return await use(client.queue(QUEUE)).finally(() => client.close())
}

export async function add(queue: Queue, kind: JobKind, seconds: number): Promise<Driven> {
  const since = performance.now()
  let commands = 0
  const adder = async (): Promise<void> => {
    while (performance.now() - since < seconds * 1_000) {
      if (kind === 'bulk') await queue.addMany(BATCH)
      else await queue.add(DATA, kind === 'tracked' ? { id: randomUUID(), keepResult: true } : {})
      commands += kind === 'bulk' ? BATCH_JOBS : 1
    }
  }
  await Promise.all(Array.from({ length: kind === 'bulk' ? 1 : IN_FLIGHT }, adder))
  return { commands, seconds: (performance.now() - since) / 1_000 }
}

/** Runs all waiting jobs, which do nothing. The time includes the worker's start, and its last acks. */
export async function work(queue: Queue, concurrency = IN_FLIGHT): Promise<Driven> {
  const commands = (await queue.describe()).counts.waiting
  const since = performance.now()
  let left = commands
  const handle = async (): Promise<unknown> => {
    left -= 1
    if (left === 0) void worker.close()
    return RESULT
  }
  const worker = queue.work(handle, { concurrency })
  if (commands === 0) void worker.close()
  await worker.done
  return { commands, seconds: (performance.now() - since) / 1_000 }
}

/** @returns how many ms each `run` has taken, one at a time */
export async function run(queue: Queue, seconds: number): Promise<number[]> {
  queue.work(() => RESULT)
  const times: number[] = []
  for (const end = performance.now() + seconds * 1_000; performance.now() < end;) {
    const since = performance.now()
    await queue.run(DATA)
    times.push(performance.now() - since)
  }
  return times
}
