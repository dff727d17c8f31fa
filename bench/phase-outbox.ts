// The relay of the outbox on a real PostgreSQL, beside the TypeScript client's own calls: how fast it drains a backlog,
// how long a job takes from its commit to its handler, and its memory by the size of the backlog.

import { randomUUID } from 'node:crypto'
import pg from 'pg'
import { type Client, connect } from '../src/client/index.ts'
import { startPostgres } from '../test/support/postgres.ts'
import { PROGRAM } from '../test/support/program.ts'
import { POSTGRES } from '../test/support/redis-servers.ts'
import { until } from '../test/support/until.ts'
import { type Context, ourContender, startCluster } from './bench-context.ts'
import { IN_FLIGHT } from './bullmq.ts'
import type { Cluster } from './cluster.ts'
import { type Contender, compete, cpuOf, type Driven, expectCount, perSecond } from './contender.ts'
import { DATA, QUEUE } from './job-loads.ts'
import { pause, peakMiBOf, run, Service } from './processes.ts'
import { ask } from './redis.ts'
import { least, makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

/** A backlog must be there before its round, so the seconds of a plan stand for a number of jobs. */
const JOBS_A_SECOND = 10_000
const PACED_A_SECOND = 100
const LARGER = 10
const START_SECONDS = 60
const PATIENCE_MS = 120_000
const LOOK_MS = 20

type Site = {
  readonly cluster: Cluster
  readonly client: Client
  readonly url: string
  readonly database: pg.Pool
}
type Stamped = typeof DATA & { readonly sentAt: number }

export async function outboxPhase(context: Context): Promise<void> {
  if (POSTGRES.missing !== false) {
    context.skip(POSTGRES.missing)
    return
  }
  await using ends = new AsyncDisposableStack()
  const { url } = ends.adopt(await startPostgres(), it => it.stop())
  // Connections stay open, so that no measured time includes a login.
  const database = ends.adopt(new pg.Pool({ connectionString: url, idleTimeoutMillis: 0 }), it =>
    it.end(),
  )
  // The server may end a connection that the pool is still closing. A query reports its own failure.
  database.on('error', () => {})
  await database.query(await run(process.execPath, [PROGRAM, 'outbox', 'schema']))
  const cluster = ends.adopt(await startCluster(context, 'outbox'), it => it.stop())
  const client = ends.adopt(await connect(cluster.grpcAddress(1)), it => it.close())
  const site = { cluster, client, url, database }
  const relay = startRelay(site)
  await relay.until(() => /^ready/m.test(relay.output), START_SECONDS)
  await raceBacklogs(context, site, relay)
  await raceToHandler(context, site)
  await stopRelay(relay)
  await weighRelay(context, site)
}

function startRelay({ cluster, url }: Site): Service {
  const args = [PROGRAM, 'outbox', 'run', url, '--address', cluster.grpcAddress(1)]
  return new Service('slotcast outbox run', process.execPath, args)
}

async function stopRelay(relay: Service): Promise<void> {
  await relay.stop()
  if ((await relay.ended) !== 0) throw new Error(`${relay.name} has failed:\n${relay.output}`)
}

const jobsIn = (seconds: number): number => Math.ceil(seconds * JOBS_A_SECOND)
const stored = async ({ client }: Site): Promise<number> =>
  Number(await client.command('XLEN', QUEUE))

/** No round pays for the jobs, the ids or the dead rows of an earlier one. */
async function empty({ cluster, database }: Site): Promise<void> {
  await ask((await cluster.leaderOf(QUEUE)).resp, ['FLUSHALL'])
  await database.query('TRUNCATE slotcast_outbox')
}

async function insertBacklog({ database }: Site, count: number): Promise<void> {
  await database.query(
    'INSERT INTO slotcast_outbox (queue, data) SELECT $1, $2 FROM generate_series(1, $3)',
    [QUEUE, JSON.stringify(DATA), count],
  )
}

/** It asks the queue first, since each look at the table would read all rows that are deleted. */
async function untilDrained(site: Site, count: number): Promise<void> {
  await until(async () => (await stored(site)) >= count, `${count} jobs`, PATIENCE_MS, LOOK_MS)
  await untilNoRows(site)
}

function untilNoRows({ database }: Site): Promise<void> {
  const isEmpty = async (): Promise<boolean> =>
    (await database.query('SELECT 1 FROM slotcast_outbox LIMIT 1')).rowCount === 0
  return until(isEmpty, 'an empty table', PATIENCE_MS)
}

async function raceBacklogs(context: Context, site: Site, relay: Service): Promise<void> {
  const side = async (
    prepare: (count: number) => Promise<void>,
    drive: (count: number) => Promise<unknown>,
  ): Promise<Contender> => {
    const nodes = await ourContender(site.cluster, QUEUE, async (seconds): Promise<Driven> => {
      const since = performance.now()
      await drive(jobsIn(seconds))
      return { commands: jobsIn(seconds), seconds: (performance.now() - since) / 1000 }
    })
    return {
      ...nodes,
      // After a pause the nodes would reconnect and elect within the round.
      hold: () => {},
      processes: () => [...nodes.processes(), { name: 'relay', pid: relay.pid }],
      prepare: async seconds => {
        await empty(site)
        await nodes.prepare?.(seconds)
        await prepare(jobsIn(seconds))
      },
      finish: async ({ commands }) => expectCount('jobs', await stored(site), commands),
    }
  }
  const relaying = await side(
    count => insertBacklog(site, count),
    count => untilDrained(site, count),
  )
  const adding = await side(
    async () => {},
    count =>
      site.client
        .queue(QUEUE)
        .addMany(Array.from({ length: count }, () => ({ data: DATA, id: randomUUID() }))),
  )
  const [own = [], other = []] = await compete([relaying, adding], context.plan)
  context.row(
    makeRow({
      phase: 'outbox',
      what: `a backlog of ${jobsIn(context.plan.seconds)} rows : addMany with ids`,
      unit: '/s',
      ours: perSecond(own),
      peer: perSecond(other),
      judged: ratios(perSecond(own), perSecond(other)),
      bound: least(0.5),
      cpu: { ...cpuOf(own), ...cpuOf(other, 'peer ') },
    }),
  )
}

async function raceToHandler({ plan, row }: Context, site: Site): Promise<void> {
  await empty(site)
  const queue = site.client.queue<Stamped>(QUEUE)
  const insert = (data: Stamped): Promise<unknown> =>
    site.database.query('INSERT INTO slotcast_outbox (queue, data) VALUES ($1, $2)', [
      QUEUE,
      JSON.stringify(data),
    ])
  const times: number[] = []
  const worker = queue.work(({ data }) => void times.push(performance.now() - data.sentAt), {
    concurrency: IN_FLIGHT,
  })
  const medianMs = async (send: typeof insert, seconds: number): Promise<number> => {
    const count = Math.ceil(seconds * PACED_A_SECOND)
    await Promise.all(
      Array.from({ length: count }, async (_, i) => {
        // An even beat could fall in step with the relay's polls.
        await pause(((i + Math.random()) * 1000) / PACED_A_SECOND)
        await send({ ...DATA, sentAt: performance.now() })
      }),
    )
    await until(() => times.length >= count, `${count} handlers`, PATIENCE_MS)
    await untilNoRows(site)
    expectCount('handled jobs', times.length, count)
    return medianOf(times.splice(0))
  }
  const ours: number[] = []
  const peer: number[] = []
  try {
    await medianMs(insert, plan.warmUpSeconds / 2)
    await medianMs(data => queue.add(data), plan.warmUpSeconds / 2)
    for (let i = 0; i < plan.rounds; i += 1) {
      ours.push(await medianMs(insert, plan.seconds))
      peer.push(await medianMs(data => queue.add(data), plan.seconds))
    }
  } finally {
    await worker.close()
  }
  const what = `median to the handler at ${PACED_A_SECOND} a second, from commit - from add`
  const judged = ours.map((ms, i) => ms - (peer[i] ?? Number.NaN))
  row(makeRow({ phase: 'outbox', what, unit: 'ms', ours, peer, judged, bound: most(20) }))
}

async function weighRelay({ plan, row }: Context, site: Site): Promise<void> {
  const peakMiB = async (count: number): Promise<number> => {
    await empty(site)
    await insertBacklog(site, count)
    const relay = startRelay(site)
    const peak = peakMiBOf(relay)
    await relay.until(() => /^ready/m.test(relay.output), START_SECONDS)
    await untilDrained(site, count)
    await stopRelay(relay)
    expectCount('jobs', await stored(site), count)
    return await peak
  }
  const small = jobsIn(plan.seconds)
  const peer = [await peakMiB(small)]
  const ours = [await peakMiB(small * LARGER)]
  const what = `peak memory of the relay, ${small * LARGER} rows : ${small} rows`
  const judged = ratios(ours, peer)
  row(makeRow({ phase: 'outbox', what, unit: 'MiB', ours, peer, judged, bound: most(1.1) }))
}
