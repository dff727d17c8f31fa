// Adds jobs and runs workers as job-program.ts tells it: jobs.mjs ADDRESSES

import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { ChildrenFailed, connect, RetryLater, UnrecoverableError } from 'slotcast-client'
import { access, tell } from './access.mjs'

let active
const propagator = {
  fields: () => ['traceparent'],
  inject: carrier => active && Object.assign(carrier, { traceparent: active }),
  extract: carrier => carrier.traceparent ?? null,
}
const client = await connect(process.argv[2], { ...access, propagator })
const workers = []
const postponed = new Set()
const lastAdded = new Map()
const replies = []

const open = (name, partitions, rememberIdsMs) => client.queue(name, { partitions, rememberIdsMs })

function add({ tag, queue, partitions, rememberIdsMs, data, traceparent, ...options }) {
  active = traceparent
  open(queue, partitions, rememberIdsMs)
    .add(data, options)
    .then(
      entryId => tell('added', { tag, entryId }),
      error => tell('failed', { tag, text: String(error) }),
    )
}

class Declined extends Error {
  constructor(message, code) {
    super(message)
    this.code = code
  }
}
class Outage extends Error {}

const CLASSES = { Declined, Outage, Error, ChildrenFailed }
const DETAILS = {
  Declined: ({ message, code }) => `${message} ${code}`,
  Outage: () => '',
  ChildrenFailed: ({ outcomes }) => outcomes.map(({ state }) => state).join(),
}
const wrap = cause => new Error('wrapped', { cause })

const ITEMS = {
  step: (job, { step: name, value, resultBytes, fail, sleepMs, body }) =>
    job.step(name, async () => {
      tell('ran', { queue: job.queue, entryId: job.entryId, name })
      if (sleepMs) await sleep(sleepMs)
      if (fail) throw new Error(fail)
      if (body) return await follow(job, body)
      return resultBytes ? 'x'.repeat(resultBytes) : value
    }),
  sleep: (job, { sleep: name, ms }) => job.sleep(name, ms),
  waitFor: (job, { waitFor: name, timeoutMs }) => job.waitFor(name, { timeoutMs }),
  children(job, { children: name, queue, partitions, rememberIdsMs, timeoutMs, ...lists }) {
    const jobs = (job.delivery > 1 && lists.laterJobs) || lists.jobs
    const own = jobs.map(({ data: _, ...options }) => options)
    const items = jobs.map(({ data }) => data)
    active = job.context
    return job.children(name, open(queue, partitions, rememberIdsMs), items, {
      waitMs: timeoutMs,
      each: (_, index) => own[index],
    })
  },
  all: (job, { all }) => Promise.all(all.map(item => follow(job, item))),
  async seq(job, { seq }) {
    const values = []
    for (const item of seq) values.push(await follow(job, item))
    return values
  },
  async race(job, { race, winners }) {
    const [index, value] = await Promise.race(
      race.map(async (item, index) => [index, await follow(job, item)]),
    )
    return [index, value, await follow(job, winners[index])]
  },
  async try(job, { try: item, catch: handlers, rethrow }) {
    try {
      return await follow(job, item)
    } catch (error) {
      for (let cause = error; cause; cause = cause.cause) {
        const name = Object.keys(handlers).find(name => cause instanceof CLASSES[name])
        if (name === undefined) continue
        const value = await follow(job, handlers[name])
        if (!rethrow) return [name, DETAILS[name](cause), value]
        throw rethrow === 'wrapped' ? wrap(error) : error
      }
      throw error
    }
  },
  // An async function around the call would count as looking at its promise.
  detach: (job, { detach }) => void begin(job, detach),
  async ask({ queue, id, entryId, delivery }, { ask: name }) {
    const { promise, resolve } = Promise.withResolvers()
    tell('asked', { queue, id, entryId, delivery, name, ticket: replies.push(resolve) - 1 })
    const { value, throws, code, wrapped } = await promise
    if (!throws) return value
    const error = new CLASSES[throws](name, code)
    throw wrapped ? wrap(error) : error
  },
}

const begin = (job, item) => ITEMS[Object.keys(ITEMS).find(kind => kind in item)](job, item)

async function follow(job, item) {
  try {
    return (await begin(job, item)) ?? null
  } catch (error) {
    if (!item.catches) throw error
    return { caught: error.message, outcomes: error.outcomes }
  }
}

function onFailure(error, { queue, entryId, data }) {
  if (data?.plan) tell('failureHook', { queue, entryId, text: error.message })
}

/** An older node sends no key. */
function keyOf(job) {
  try {
    return job.idempotencyKey
  } catch {
    return ''
  }
}

async function handle(job) {
  const { queue, id, tenant, entryId, delivery, data, context: traceparent, signal } = job
  const idempotencyKey = keyOf(job)
  tell('started', { queue, id, tenant, entryId, delivery, data, traceparent, idempotencyKey })
  if (data?.progress) await job.progress(data.progress)
  if (data?.blockMs) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, data.blockMs)
  const values = data?.plan && []
  for (const item of data?.plan ?? []) values.push(await follow(job, item))
  if (data?.hangMs) await sleep(data.hangMs)
  if (data?.sleepMs) await sleep(data.sleepMs, null, { signal }).catch(() => {})
  if (signal.aborted) return tell('lost', { queue, entryId })
  if (data?.laterMs && !postponed.has(`${queue} ${entryId}`)) {
    postponed.add(`${queue} ${entryId}`)
    throw new RetryLater(data.laterMs)
  }
  if (data?.fail) throw new Error(data.fail)
  if (data?.reject) throw new UnrecoverableError(data.reject)
  tell('finished', { queue, entryId })
  if (data?.resultBytes) return 'x'.repeat(data.resultBytes)
  return data?.badResult ? Number.NaN : data?.result === undefined ? values : data.result
}

function work({ queue, queues, partitions, ...given }) {
  const options = { ...given, onFailure }
  const worker = queues
    ? client.work(queues, handle, options)
    : open(queue, partitions).work(handle, options)
  worker.done.catch(error => tell('failed', { text: String(error) }))
  workers.push({ queue, worker })
}

const flat = status => status && { ...status, ...status.times }
const chosen = async (queue, { id, added, state }) =>
  id ?? lastAdded.get(queue.name)?.[added] ?? (await queue.list(state).next()).value
const onJob =
  verb =>
  async (queue, { tenant, ...which }) =>
    queue[verb](await chosen(queue, which), tenant === undefined ? {} : { tenant })

const CALLS = {
  addMany: async (queue, { jobs }) => {
    const added = await queue.addMany(jobs)
    lastAdded.set(queue.name, added)
    return added
  },
  run: (queue, { data, ...options }) => queue.run(data, options),
  wait: async (queue, { id, added, ...options }) =>
    queue.wait(await chosen(queue, { id, added }), options),
  get: async (queue, which) => flat(await onJob('get')(queue, which)),
  list: (queue, { state, ...filter }) => Array.fromAsync(queue.list(state, filter), flat),
  retryAll: (queue, { state, ...filter }) => queue.retryAll(state, filter),
  removeAll: (queue, { state, ...filter }) => queue.removeAll(state, filter),
  retry: onJob('retry'),
  remove: onJob('remove'),
  signal: async (queue, { name, value, missing, tenant, ...which }) => {
    const job = await chosen(queue, which)
    if (missing || value !== undefined) return queue.signal(job, name, value, { tenant })
    return tenant === undefined
      ? queue.signal(job, name)
      : queue.signal(job, name, true, { tenant })
  },
  schedules: queue => queue.schedules(),
  removeSchedule: (queue, { name }) => queue.removeSchedule(name),
  configure: (queue, settings) => queue.configure(settings),
  configureTenant: (queue, { name, ...settings }) => queue.configureTenant(name, settings),
  limits: async queue => {
    const { maxRunning, tenants } = (await queue.describe()).settings
    return { maxRunning, tenants }
  },
  tenants: queue => Array.fromAsync(queue.tenants()),
  describe: async queue => {
    const { settings, ...rest } = await queue.describe()
    const stored = settings && { ...settings, maxRunning: undefined, tenants: undefined }
    return { ...rest, settings: stored, deadOfGroups: undefined }
  },
  deadLetters: async queue =>
    (await queue.deadLetters()).map(({ data, reason }) => ({ data, reason })),
  deadIds: async (queue, options) => (await queue.deadLetters(options)).map(({ id }) => id),
  redrive: (queue, options) => queue.redrive(options),
  cancel: (queue, { entryId }) => queue.cancel(entryId),
  seek: (queue, { group, time }) => queue.seek(group, time),
  delete: queue => queue.delete(),
  deleteGroup: (queue, { group }) => queue.deleteGroup(group),
  close: ({ name }, options) => workers.findLast(each => each.queue === name).worker.close(options),
}

async function call(verb, { tag, queue, partitions, rememberIdsMs, ...values }) {
  try {
    tell('answered', {
      tag,
      value: await CALLS[verb](open(queue, partitions, rememberIdsMs), values),
    })
  } catch (error) {
    tell('refused', { tag, text: String(error), why: error.why, reason: error.reason })
  }
}

process.on('SIGTERM', () => process.stdin.destroy())
// The client stays open, since closing the workers must be enough to end the process.
process.stdin.on('close', () => {
  for (const { worker } of workers) void worker.close()
  if (workers.length === 0) void client.close()
})
createInterface(process.stdin).on('line', line => {
  const { do: verb, ...rest } = JSON.parse(line)
  if (verb === 'add') add(rest)
  else if (verb === 'work') work(rest)
  else if (verb === 'reply') replies[rest.ticket](rest)
  else void call(verb, rest)
})
tell('ready')
