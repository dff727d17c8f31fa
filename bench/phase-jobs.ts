// Jobs added and done a second: the TypeScript client's queue on three replicas, beside BullMQ on a redis-server with
// `appendfsync always`. Also the time of `run`. The phase `worker` weighs a worker over a million jobs.

import { execFile } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Queue } from '../src/client/index.ts'
import { type Context, ourContender, startCluster } from './bench-context.ts'
import { redisContender } from './beside-redis.ts'
import { BATCH_JOBS, bullmqDrives, IN_FLIGHT, type JobKind } from './bullmq.ts'
import type { Cluster, Leader } from './cluster.ts'
import { type Contender, compete, cpuOf, type Driven, perSecond } from './contender.ts'
import { add, QUEUE, run, withQueue, work } from './job-loads.ts'
import { ask, hasRedis, RedisServer } from './redis.ts'
import { least, makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

const MILLION = 1_000_000
const MIB = 2 ** 20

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
    for (const kind of Object.keys(RACES) as JobKind[]) await race(context, cluster, server, kind)
    const times = await withQueue(await emptied(cluster), queue => run(queue, context.plan.seconds))
    const [what, ours] = ['median of run, one at a time', [medianOf(times)]]
    context.row(makeRow({ phase: 'jobs', what, unit: 'ms', ours, judged: ours }))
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
