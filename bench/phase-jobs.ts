// Jobs added and done a second: the TypeScript client's queue on three replicas, beside BullMQ on a redis-server with
// `appendfsync always`. Also the time of `run`, and the memory of records. The phase `worker` weighs a worker over a
// million jobs.

import { execFile } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Queue } from '../src/client/index.ts'
import { type Context, ourContender, startCluster } from './bench-context.ts'
import { redisContender } from './beside-redis.ts'
import { BATCH_JOBS, bullmqDrives, IN_FLIGHT, type JobKind, RESULT } from './bullmq.ts'
import type { Cluster, Leader } from './cluster.ts'
import { type Contender, compete, cpuOf, type Driven, perSecond } from './contender.ts'
import { add, DATA, QUEUE, run, withQueue, work } from './job-loads.ts'
import { pause } from './processes.ts'
import { ask, hasRedis, RedisServer } from './redis.ts'
import { type Bound, least, makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

const MILLION = 1_000_000
const MIB = 2 ** 20
const RECORDS = 10_000
const REMEMBER_MS = 25_000
const EXPIRY_POLLS = 60
const POLL_MS = 500
/** MEMORY USAGE is an estimate. */
const FREED_PART_MIN = 0.8

/** The rows for adding and for working, each with the least ratio to BullMQ. */
const RACES: Readonly<Record<JobKind, readonly (readonly [what: string, bound: number])[]>> = {
  plain: [
    [`jobs added, ${IN_FLIGHT} at a time`, 1],
    [`jobs done, ${IN_FLIGHT} at a time`, 1.5],
  ],
  tracked: [
    ['jobs with an id added', 1],
    ['jobs with an id and a result done', 1],
  ],
  bulk: [[`jobs added by addMany or addBulk, ${BATCH_JOBS} a call`, 1]],
}

export async function jobsPhase(context: Context): Promise<void> {
  if (!hasRedis()) {
    context.skip('redis-server is not installed')
    return
  }
  const directory = join(context.directory, 'jobs-redis')
  mkdirSync(directory)
  const durability = ['--appendonly', 'yes', '--appendfsync', 'always', '--dir', directory]
  const cluster = await startCluster(context, 'jobs')
  let server: RedisServer | null = null
  try {
    server = await RedisServer.start(durability)
    const leader = await cluster.leaderOf(QUEUE)
    await withQueue(leader, queue => weighRecords(context, queue, cluster), {
      rememberIdsMs: REMEMBER_MS,
    })
    for (const kind of Object.keys(RACES) as JobKind[]) await race(context, cluster, server, kind)
    const times = await withQueue(await emptied(cluster), queue => run(queue, context.plan.seconds))
    tell(context, 'median of run, one at a time', 'ms', medianOf(times))
  } finally {
    await Promise.all([cluster.stop(), server?.stop()])
  }
}

export async function workerPhase(context: Context): Promise<void> {
  const cluster = await startCluster(context, 'worker')
  try {
    await weighWorker(context, await cluster.leaderOf(QUEUE))
  } finally {
    await cluster.stop()
  }
}

async function emptied(cluster: Cluster): Promise<Leader> {
  const leader = await cluster.leaderOf(QUEUE)
  await ask(leader.resp, ['FLUSHALL'])
  return leader
}

async function race(
  context: Context,
  cluster: Cluster,
  server: RedisServer,
  kind: JobKind,
): Promise<void> {
  const rows = RACES[kind]
  const bullmq = await bullmqDrives(kind)
  const ours = async (
    drive: (queue: Queue, seconds: number) => Promise<Driven>,
  ): Promise<Contender> => ({
    ...(await ourContender(cluster, QUEUE, (seconds, leader) =>
      withQueue(leader, queue => drive(queue, seconds)),
    )),
    // After a pause the nodes would reconnect and elect within the round.
    hold: () => {},
  })
  const adding = await ours((queue, seconds) => add(queue, kind, seconds))
  // Each round begins empty, so that the faster side does not pay for keeping more.
  const sides: Contender[][] = [
    [
      { ...adding, prepare: time => emptied(cluster).then(() => adding.prepare?.(time)) },
      { ...(await ours(queue => work(queue))), followsPrevious: true },
    ],
    [
      {
        ...redisContender(server, bullmq.add),
        prepare: async () => void (await ask(server.port, ['FLUSHALL'])),
      },
      { ...redisContender(server, bullmq.work), followsPrevious: true },
    ],
  ]
  const { plan } = context
  const shorter = { ...plan, seconds: plan.seconds / 2, warmUpSeconds: plan.warmUpSeconds / 2 }
  const rounds = await compete(
    sides.flatMap(side => side.slice(0, rows.length)),
    shorter,
  )
  for (const [load, [what, bound]] of rows.entries()) {
    const [own = [], other = []] = [rounds[load], rounds[load + rows.length]]
    context.row(
      makeRow({
        phase: 'jobs',
        what: `${what} : BullMQ, appendfsync always`,
        unit: '/s',
        ours: perSecond(own),
        peer: perSecond(other),
        judged: ratios(perSecond(own), perSecond(other)),
        bound: least(bound),
        cpu: { ...cpuOf(own), ...cpuOf(other, 'peer ') },
      }),
    )
  }
}

function tell(context: Context, what: string, unit: string, value: number, bound?: Bound): void {
  context.row(
    makeRow({ phase: 'jobs', what, unit, ours: [value], judged: [value], ...(bound && { bound }) }),
  )
}

/** The leader also grows by its cache of the log, so this measures what it frees as the records expire. */
async function weighRecords(context: Context, queue: Queue, cluster: Cluster): Promise<void> {
  // Leaders move in the first seconds of a cluster.
  const askLeader = async (...args: string[]): Promise<string> =>
    ask((await cluster.leaderOf(QUEUE)).resp, args)
  const number = async (...args: string[]): Promise<number> =>
    Number(/^(?:used_memory)?:(\d+)/m.exec(await askLeader(...args))?.[1])
  const count = context.isQuick ? RECORDS / 5 : RECORDS
  const jobs = Array.from({ length: count }, () => ({
    data: DATA,
    id: randomUUID(),
    keepResult: true,
  }))
  const used = async (): Promise<number> => {
    await askLeader('MEMORY', 'PURGE')
    // Buffers are freed in the background.
    await pause(POLL_MS)
    await askLeader('MEMORY', 'PURGE')
    return await number('INFO', 'memory')
  }
  const usage = (kind: string) => number('MEMORY', 'USAGE', `{${QUEUE}}:${kind}:${jobs[0]?.id}`)
  await queue.addMany(jobs)
  await work(queue)
  const [record, idKey, peak] = [await usage('job'), await usage('id'), await used()]
  const keys = await number('DBSIZE')
  if (keys <= 2 * count) throw new Error(`only ${keys} keys are left of ${count} ids and records`)
  const result = JSON.stringify(RESULT).length
  tell(
    context,
    'MEMORY USAGE of a record with a UUID, beside its result',
    'B',
    record - result,
    most(300),
  )
  tell(context, 'MEMORY USAGE of the key of its id', 'B', idKey)
  for (let i = 0; i < EXPIRY_POLLS && (await number('DBSIZE')) > 1; i += 1) await pause(POLL_MS)
  const freed = (peak - (await used())) / count
  tell(
    context,
    'used_memory that returns as both expire',
    'B',
    freed,
    least(FREED_PART_MIN * (record + idKey)),
  )
}

async function weighWorker(context: Context, { grpc }: Leader): Promise<void> {
  const count = context.isQuick ? MILLION / 20 : MILLION
  const args = ['--expose-gc', join(import.meta.dirname, 'worker-memory.ts'), `127.0.0.1:${grpc}`]
  const { stdout } = await promisify(execFile)(process.execPath, [...args, String(count)])
  const samples: NodeJS.MemoryUsage[] = JSON.parse(stdout)
  for (const kind of ['rss', 'heapUsed'] as const) {
    const sizes = samples.map(sample => sample[kind] / MIB)
    const [first, last] = [sizes.slice(0, 1), sizes.slice(-1)]
    context.row(
      makeRow({
        phase: 'worker',
        what: `${kind} of a worker after ${count} jobs : after a fifth of them`,
        unit: 'MiB',
        ours: last,
        peer: first,
        judged: ratios(last, first),
        bound: most(1.1),
      }),
    )
  }
}
