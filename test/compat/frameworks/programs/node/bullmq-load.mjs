// The load of the benchmark `bullmq`: one queue with BullMQ's default options, but that done jobs are removed.
// With a `result`, jobs have ids and stay.

import { randomUUID } from 'node:crypto'
import { Queue, Worker } from 'bullmq'

const QUEUE = 'bench'

const optionsOf = port => ({ connection: { host: '127.0.0.1', port } })

/** Adds jobs in calls of `batch`, `inFlight` at a time, for `seconds`. */
export async function add({ port, inFlight, payload, batch, result }, seconds) {
  const queue = new Queue(QUEUE, optionsOf(port))
  await queue.waitUntilReady()
  const job = { name: 'job', data: { payload }, opts: { removeOnComplete: true } }
  const since = performance.now()
  let commands = 0
  const adder = async () => {
    while (performance.now() - since < seconds * 1000) {
      if (batch > 1) await queue.addBulk(Array(batch).fill(job))
      else await queue.add(job.name, job.data, result ? { jobId: randomUUID() } : job.opts)
      commands += batch
    }
  }
  try {
    await Promise.all(Array.from({ length: inFlight }, adder))
    return { commands, seconds: (performance.now() - since) / 1000 }
  } finally {
    await queue.close()
  }
}

/** Runs all waiting jobs, which do nothing, `inFlight` at a time. */
export async function work({ port, inFlight, result }) {
  const queue = new Queue(QUEUE, optionsOf(port))
  const count = await queue.getWaitingCount().finally(() => queue.close())
  if (count === 0) return { commands: 0, seconds: 0 }
  const options = { ...optionsOf(port), concurrency: inFlight, autorun: false }
  const worker = new Worker(QUEUE, async () => result, options)
  await worker.waitUntilReady()
  const since = performance.now()
  let done = 0
  try {
    await new Promise((resolve, reject) => {
      worker.on('error', reject).on('completed', () => {
        done += 1
        if (done === count) resolve()
      })
      worker.run().catch(reject)
    })
    return { commands: count, seconds: (performance.now() - since) / 1000 }
  } finally {
    await worker.close(true)
  }
}
