// Our side of the rows that add jobs, or work a backlog off. Each round checks what is stored.

import { randomUUID } from 'node:crypto'
import type { Client, Queue } from '../../src/client/index.ts'
import { ourContender, VALUE_BYTES } from '../bench-context.ts'
import type { Cluster } from '../cluster.ts'
import { type Contender, type Driven, expectCount, keepInFlight } from '../contender.ts'
import { DATA, work } from '../job-loads.ts'
import { APPENDS_IN_FLIGHT, type Language } from '../libraries/appends.ts'
import { startWorkers } from '../libraries/workers.ts'
import { ALONE_MS } from '../phase-consume.ts'
import { pause } from '../processes.ts'

export const KEY = 'bench-kafka'
export const CREDIT = 2_048
export const CONCURRENCY = 1_000
const GROUP = 'g'
/** A first backlog of this size for each second of the warm-up shows how large that of the warm-up must be. */
const TRIAL_PER_SECOND = 30_000
/** In release 0.5 each job with an id has two keys, which a deletion removes in steps. */
const DELETE_MS = 120_000

export type Site = {
  readonly cluster: Cluster
  readonly client: Client
  /** Ends the programs of a row. */
  readonly programs: Pick<DisposableStack, 'use'>
  /** The directory of the earlier build whose libraries are used. */
  readonly earlier?: string | undefined
}

/** Makes job number n. */
type JobMaker = (n: number) => { readonly data: unknown }

const plainOrWithId = (hasIds: boolean): JobMaker =>
  hasIds ? () => ({ data: DATA, id: randomUUID() }) : () => ({ data: DATA })

function* jobs(make: JobMaker, goesOn: (count: number) => boolean) {
  for (let count = 0; goesOn(count); count += 1) yield make(count)
}

async function contenderOf(
  { cluster }: Site,
  drive: (seconds: number) => Promise<Driven>,
  finish: (driven: Driven) => Promise<void>,
): Promise<Contender> {
  return { ...(await ourContender(cluster, KEY, drive)), hold: () => {}, finish }
}

/** One call of `addMany` lasts a whole round. */
export function addMany(site: Site, hasIds: boolean): Promise<Contender> {
  const drive = async (seconds: number): Promise<Driven> => {
    const since = performance.now()
    const isEarly = (): boolean => performance.now() - since < seconds * 1_000
    const added = await site.client.queue(KEY).addMany(jobs(plainOrWithId(hasIds), isEarly))
    return { commands: added.length, seconds: (performance.now() - since) / 1_000 }
  }
  return contenderOf(site, drive, ({ commands }) => endQueue(site.client.queue(KEY), commands, 0))
}

async function endQueue(queue: Queue, waiting: number, done: number): Promise<void> {
  const { counts } = await queue.describe()
  expectCount('waiting jobs', counts.waiting, waiting)
  expectCount('done jobs', counts.done, done)
  await queue.delete({ deadlineMs: DELETE_MS })
}

/** Each round reads a whole backlog, which lasts about as long as a round should. */
async function backlogContender(
  site: Site,
  fill: (count: number) => Promise<unknown>,
  read: (count: number) => Promise<Driven>,
  finish: (count: number) => Promise<void>,
): Promise<Contender> {
  let perSecond: number | null = null
  let count = 0
  const check = async ({ commands, seconds }: Driven): Promise<void> => {
    expectCount('deliveries', commands, count)
    perSecond = commands / seconds
    await finish(count)
  }
  const nodes = await contenderOf(site, () => read(count), check)
  const prepare = async (seconds: number): Promise<void> => {
    count = Math.ceil((perSecond ?? TRIAL_PER_SECOND) * seconds)
    await fill(count)
    await nodes.prepare?.(seconds)
    await pause(ALONE_MS)
    if (perSecond !== null) return
    await check(await read(count))
    await prepare(seconds)
  }
  return { ...nodes, prepare }
}

export function worker(site: Site, hasIds: boolean): Promise<Contender> {
  return workerOn(site, plainOrWithId(hasIds))
}

export function workerOn(site: Site, make: JobMaker): Promise<Contender> {
  const queue = (): Queue => site.client.queue(KEY)
  return backlogContender(
    site,
    count => queue().addMany(jobs(make, added => added < count)),
    () => work(queue(), CONCURRENCY),
    count => endQueue(queue(), 0, count),
  )
}

/** TypeScript adds the backlog, and a program in `language` works it off. */
export async function workerIn(
  language: Language,
  site: Site,
  hasIds: boolean,
): Promise<Contender> {
  const queue = (): Queue => site.client.queue(KEY)
  const args = [site.cluster.grpcAddress(1), KEY, String(CONCURRENCY)]
  const driver = site.programs.use(startWorkers(language, args, site.earlier))
  const nodes = await backlogContender(
    site,
    count => queue().addMany(jobs(plainOrWithId(hasIds), added => added < count)),
    count => driver.ask(`work ${count}`),
    count => endQueue(queue(), 0, count),
  )
  return { ...nodes, processes: () => [...nodes.processes(), { name: 'load', pid: driver.pid }] }
}

export function consumer(site: Site): Promise<Contender> {
  const { client } = site
  const fields = { item: Buffer.alloc(VALUE_BYTES, 'x') }
  const fill = async (count: number): Promise<void> => {
    const append = (): Promise<unknown> => client.streams.append(KEY, fields)
    await keepInFlight(APPENDS_IN_FLIGHT, Number.POSITIVE_INFINITY, append, count)
    await client.command('XGROUP', 'CREATE', KEY, GROUP, '0')
  }
  /** The time includes the start of the call, and the reply to the last ack. */
  const read = async (count: number): Promise<Driven> => {
    const since = performance.now()
    const options = { group: GROUP, consumer: 'one', streams: [KEY], credit: CREDIT }
    let commands = 0
    for await (const delivery of client.consume(options)) {
      const acked = delivery.ack()
      commands += 1
      if (commands < count) continue
      await acked
      break
    }
    return { commands, seconds: (performance.now() - since) / 1_000 }
  }
  return backlogContender(site, fill, read, async () => {
    const [pending] = (await client.command('XPENDING', KEY, GROUP)) as unknown[]
    expectCount('pending entries', Number(pending), 0)
    const unread = await client.command('XREADGROUP', 'GROUP', GROUP, 'two', 'STREAMS', KEY, '>')
    if (unread !== null) throw new Error('the group has not read all entries')
    await client.command('DEL', KEY)
  })
}
