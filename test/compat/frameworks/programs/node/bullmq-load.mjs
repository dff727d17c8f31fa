// The load of the benchmark `bullmq`: one queue with BullMQ's default options, but that done jobs are removed.

import { Queue, Worker } from 'bullmq'

const QUEUE = 'bench'

const optionsOf = port => ({ connection: { host: '127.0.0.1', port } })

/** Adds jobs one by one, `inFlight` at a time, for `seconds`. */
export async function add({ port, inFlight, payload }, seconds) {
  const queue = new Queue(QUEUE, optionsOf(port))
  await queue.waitUntilReady()
  const since = performance.now()
  let commands = 0
  const adder = async () => {
    while (performance.now() - since < seconds * 1000) {
      await queue.add('job', { payload }, { removeOnComplete: true })
      commands += 1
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
export async function work({ port, inFlight }) {
  const queue = new Queue(QUEUE, optionsOf(port))
  const count = await queue.getWaitingCount().finally(() => queue.close())
  if (count === 0) return { commands: 0, seconds: 0 }
  const options = { ...optionsOf(port), concurrency: inFlight, autorun: false }
  const worker = new Worker(QUEUE, async () => {}, options)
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
