// Adds jobs and runs workers as job-program.ts tells it: jobs.mjs ADDRESSES

import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, UnrecoverableError } from 'slotcast-client'
import { access, tell } from './access.mjs'

let active
const propagator = {
  fields: () => ['traceparent'],
  inject: carrier => active && Object.assign(carrier, { traceparent: active }),
  extract: carrier => carrier.traceparent ?? null,
}
const client = await connect(process.argv[2], { ...access, propagator })
const workers = []

function add({ tag, queue, data, traceparent, ...options }) {
  active = traceparent
  client
    .queue(queue)
    .add(data, options)
    .then(
      entryId => tell('added', { tag, entryId }),
      error => tell('failed', { tag, text: String(error) }),
    )
}

async function handle(queue, { id, entryId, delivery, data, context, signal }) {
  tell('started', { queue, id, entryId, delivery, data, traceparent: context })
  if (data?.sleepMs) await sleep(data.sleepMs, null, { signal }).catch(() => {})
  if (signal.aborted) return tell('lost', { queue, entryId })
  if (data?.fail) throw new Error(data.fail)
  if (data?.reject) throw new UnrecoverableError(data.reject)
  tell('finished', { queue, entryId })
}

function work({ queue, ...options }) {
  const worker = client.queue(queue).work(job => handle(queue, job), options)
  worker.done.catch(error => tell('failed', { text: String(error) }))
  workers.push(worker)
}

process.on('SIGTERM', () => process.stdin.destroy())
// The client stays open, since closing the workers must be enough to end the process.
process.stdin.on('close', () => {
  for (const worker of workers) void worker.close()
  if (workers.length === 0) void client.close()
})
createInterface(process.stdin).on('line', line => {
  const { do: verb, ...rest } = JSON.parse(line)
  if (verb === 'add') add(rest)
  else work(rest)
})
tell('ready')
