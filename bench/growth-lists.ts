// The calls that list or count, and the data on which the phase `growth` makes them. Each is checked for its count.

import type { Client, JobState, NewJob, Queue } from '../src/client/index.ts'
import type { LocalCluster } from '../test/chaos/cluster.ts'
import { until } from '../test/support/until.ts'
import { expectCount } from './contender.ts'
import { DATA } from './job-loads.ts'

const HOUR_MS = 3_600_000
const FILL_MS = 600_000
const COMMANDS_A_BATCH = 1_000
/** A node holds fewer streams, groups, consumers and schedules than jobs, so their sizes are this part of the size. */
const FEWER = 1 / 10

export type Stage = {
  readonly cluster: LocalCluster
  readonly client: Client
  readonly size: number
  /** Ends the workers and subscriptions of the data. */
  readonly cleanup: AsyncDisposableStack
}
/** By their names in the report. */
export type Calls = Readonly<Record<string, () => Promise<unknown>>>

type Page = { readonly next?: string | null } & Record<string, unknown>

function expecting(count: number, call: () => Promise<number>): () => Promise<void> {
  return async () => expectCount('items', await call(), count)
}

async function lengthOf(items: AsyncIterable<unknown>): Promise<number> {
  let length = 0
  for await (const _ of items) length += 1
  return length
}

async function get({ cluster }: Stage, path: string): Promise<Page> {
  const response = await fetch(`http://127.0.0.1:${cluster.httpPort(1)}/v1/${path}`)
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`)
  return (await response.json()) as Page
}

/** @param path ends with the name of the parameter that takes `next` @returns the items of all pages */
async function countPages(stage: Stage, path: string, items: string): Promise<number> {
  let page = await get(stage, path.replace(/[?&]\w+$/, ''))
  let count = (page[items] as unknown[]).length
  while (page.next) {
    page = await get(stage, `${path}=${encodeURIComponent(page.next)}`)
    count += (page[items] as unknown[]).length
  }
  return count
}

async function countScan({ client }: Stage, ...command: string[]): Promise<number> {
  let [cursor, count] = ['0', 0]
  do {
    const [next, items] = (await client.command(...command, cursor, 'COUNT', 1_000)) as [
      unknown,
      unknown[],
    ]
    cursor = String(next)
    count += items.length
  } while (cursor !== '0')
  return count
}

async function forEach(count: number, act: (n: number) => Promise<unknown>): Promise<void> {
  for (let from = 0; from < count; from += COMMANDS_A_BATCH) {
    const length = Math.min(COMMANDS_A_BATCH, count - from)
    await Promise.all(Array.from({ length }, (_, i) => act(from + i)))
  }
}

/** Adds `size` jobs with ids. */
async function filled(
  { client, size }: Stage,
  name: string,
  optionsOf: (n: number) => Partial<NewJob<unknown>> = () => ({}),
): Promise<Queue> {
  const queue = client.queue(name)
  await queue.configure({ maxDeliveries: 1, leaseMs: HOUR_MS })
  await queue.addMany(
    Array.from({ length: size }, (_, n) => ({ data: DATA, id: `job-${n}`, ...optionsOf(n) })),
  )
  return queue
}

async function untilAll(queue: Queue, state: JobState, count: number): Promise<void> {
  const isThere = async (): Promise<boolean> => (await queue.describe()).counts[state] === count
  await until(isThere, `${count} jobs are ${state}`, FILL_MS, 200)
}

/** Lets `count` jobs run until the stage ends. */
async function hold({ cleanup }: Stage, queue: Queue, count: number): Promise<void> {
  const end = Promise.withResolvers<void>()
  const worker = queue.work(() => end.promise, { concurrency: count })
  cleanup.defer(async () => {
    const closed = worker.close()
    end.resolve()
    await closed
  })
  await untilAll(queue, 'running', count)
}

async function tenants(stage: Stage): Promise<Calls> {
  const { size } = stage
  const unread = await filled(stage, 'unread', n => ({ tenant: `tenant-${n}` }))
  const ordered = await filled(stage, 'ordered', n => ({
    tenant: `tenant-${n >> 1}`,
    order: 'key',
  }))
  await hold(stage, ordered, 1)
  return {
    'tenants without a worker': expecting(size, () => lengthOf(unread.tenants())),
    'tenants whose jobs wait for their keys': expecting(size / 2, () =>
      lengthOf(ordered.tenants()),
    ),
    'waiting jobs': expecting(size - 1, () => lengthOf(ordered.list('waiting'))),
    'waiting jobs of one tenant': expecting(1, () =>
      lengthOf(unread.list('waiting', { tenant: 'tenant-7' })),
    ),
    'counts of a queue with tenants': () => ordered.describe(),
  }
}

async function states(stage: Stage): Promise<Calls> {
  const { client, size } = stage
  const fewer = size * FEWER
  const delayed = await filled(stage, 'delayed', () => ({ delayMs: HOUR_MS }))
  const [done, dead] = [await filled(stage, 'done'), await filled(stage, 'dead')]
  const fails = (): Promise<void> => Promise.reject(new Error('it fails'))
  const workers = [
    done.work(() => {}, { concurrency: 1_000 }),
    dead.work(fails, { concurrency: 1_000, onFailure: () => {} }),
  ]
  await untilAll(done, 'done', size)
  await untilAll(dead, 'dead', size)
  await Promise.all(workers.map(worker => worker.close()))
  const running = await filled({ ...stage, size: fewer }, 'running')
  await hold(stage, running, fewer)
  const scheduled = client.queue('scheduled')
  await forEach(fewer, n => scheduled.add(DATA, { every: { name: `s${n}`, rule: HOUR_MS } }))
  return {
    'delayed jobs': expecting(size, () => lengthOf(delayed.list('delayed'))),
    'running jobs': expecting(fewer, () => lengthOf(running.list('running'))),
    'done jobs': expecting(size, () => lengthOf(done.list('done'))),
    'done jobs, newest first': expecting(size, () =>
      lengthOf(done.list('done', { newestFirst: true })),
    ),
    'dead jobs': expecting(size, () => lengthOf(dead.list('dead'))),
    'dead jobs, newest first': expecting(size, () =>
      lengthOf(dead.list('dead', { newestFirst: true })),
    ),
    'dead jobs by their error': expecting(0, () =>
      lengthOf(dead.list('dead', { errorContains: 'other' })),
    ),
    'dead letters': expecting(size, () =>
      countPages(stage, 'streams/dead/groups/workers/dead-letters?count=500&after', 'entries'),
    ),
    schedules: expecting(fewer, async () => (await scheduled.schedules()).length),
    'counts of queues': () => Promise.all([delayed, dead, scheduled].map(each => each.describe())),
  }
}

async function streams(stage: Stage): Promise<Calls> {
  const { client, size } = stage
  const fewer = size * FEWER
  const each = (count: number, line: (n: number) => string): Promise<void> =>
    forEach(count, n => client.command(...line(n).split(' ')))
  const lengthOfReply = async (line: string): Promise<number> =>
    ((await client.command(...line.split(' '))) as unknown[]).length
  await each(size, n => `XADD events * n ${n}`)
  await each(fewer, n => `XGROUP CREATE topic g${n} 0 MKSTREAM`)
  await client.command('XGROUP', 'CREATE', 'events', 'g', '0')
  await each(fewer, n => `XREADGROUP GROUP g c${n} COUNT ${1 / FEWER} STREAMS events >`)
  await each(size, n => `SADD members m${n}`)
  return {
    entries: expecting(size, () =>
      countPages(stage, 'streams/events/entries?count=500&from', 'entries'),
    ),
    'pending entries': expecting(size, () =>
      countPages(stage, 'streams/events/groups/g/pending?count=500&after', 'entries'),
    ),
    consumers: expecting(fewer, () => lengthOfReply('XINFO CONSUMERS events g')),
    groups: expecting(fewer, () => lengthOfReply('XINFO GROUPS topic')),
    'members of a set': expecting(size, () => countScan(stage, 'SSCAN', 'members')),
  }
}

async function wholeCluster(stage: Stage): Promise<Calls> {
  const { cluster, client, size, cleanup } = stage
  const fewer = size * FEWER
  await forEach(fewer, n => client.queue(`queue-${n}`).add(DATA))
  await forEach(size, n => client.command('SET', `key-${n}`, 1))
  const channels = Array.from({ length: fewer }, (_, n) => `channel-${n}`)
  const subscription = client.subscribe({ channels })
  cleanup.defer(() => subscription.stop())
  await subscription.ready
  const queuesBy = (query: string): (() => Promise<void>) =>
    expecting(fewer, () => countPages(stage, `queues?${query}&count=100&after`, 'queues'))
  return {
    'streams by name': queuesBy('sort=name'),
    'queues by name': queuesBy('type=jobs'),
    'queues by waiting jobs': queuesBy('type=jobs&sort=waiting'),
    channels: () => get(stage, 'channels'),
    findings: () => get(stage, 'findings'),
    overview: () => get(stage, 'overview'),
    metrics: () => cluster.metrics(1),
  }
}

/** Each makes its data on an empty cluster. */
export const LISTS: readonly ((stage: Stage) => Promise<Calls>)[] = [
  tenants,
  states,
  streams,
  wholeCluster,
]
