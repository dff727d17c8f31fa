// Jobs added and done a second: the TypeScript client's queue on three replicas, beside BullMQ on a redis-server with
// `appendfsync always`. Then the memory of a worker over a million jobs.

import { execFile } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { connect } from '../src/client/index.ts'
import { type Context, ourContender, startCluster, VALUE_BYTES } from './bench-context.ts'
import { redisContender } from './beside-redis.ts'
import { bullmqDrives, IN_FLIGHT } from './bullmq.ts'
import type { Leader } from './cluster.ts'
import { compete, cpuOf, type Driven, perSecond } from './contender.ts'
import { hasRedis, RedisServer } from './redis.ts'
import { least, makeRow, most } from './report.ts'
import { ratios } from './statistics.ts'

const QUEUE = 'jobs'
const DATA = { payload: 'x'.repeat(VALUE_BYTES) }
const MILLION = 1_000_000
const MIB = 2 ** 20

export async function jobsPhase(context: Context): Promise<void> {
  if (!hasRedis()) {
    context.say('skipped: redis-server is not installed')
    return
  }
  const bullmq = await bullmqDrives()
  const directory = join(context.directory, 'jobs-redis')
  mkdirSync(directory)
  const durability = ['--appendonly', 'yes', '--appendfsync', 'always', '--dir', directory]
  const cluster = await startCluster(context, 'jobs')
  let server: RedisServer | null = null
  try {
    server = await RedisServer.start(durability)
    const contenders = [
      await ourContender(cluster, QUEUE, add),
      await ourContender(cluster, QUEUE, (_, leader) => work(leader)),
      redisContender(server, bullmq.add),
      redisContender(server, bullmq.work),
    ]
    const rounds = await compete(contenders, context.plan)
    for (const [load, what] of ['added', 'done'].entries()) {
      const [own = [], other = []] = [rounds[load], rounds[load + 2]]
      context.row(
        makeRow({
          phase: 'jobs',
          what: `jobs ${what}, ${IN_FLIGHT} at a time : BullMQ, appendfsync always`,
          unit: '/s',
          ours: perSecond(own),
          peer: perSecond(other),
          judged: ratios(perSecond(own), perSecond(other)),
          bound: least(1),
          cpu: { ...cpuOf(own), ...cpuOf(other, 'peer ') },
        }),
      )
    }
    await weighWorker(context, await cluster.leaderOf(QUEUE))
  } finally {
    await Promise.all([cluster.stop(), server?.stop()])
  }
}

async function add(seconds: number, { grpc }: Leader): Promise<Driven> {
  const client = await connect(`127.0.0.1:${grpc}`)
  const queue = client.queue(QUEUE)
  const since = performance.now()
  let commands = 0
  const adder = async (): Promise<void> => {
    for (; performance.now() - since < seconds * 1_000; commands += 1) await queue.add(DATA)
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, adder)).finally(() => client.close())
  return { commands, seconds: (performance.now() - since) / 1_000 }
}

/** Runs all waiting jobs, which do nothing. The time includes the worker's start, and its last acks. */
async function work({ grpc }: Leader): Promise<Driven> {
  const client = await connect(`127.0.0.1:${grpc}`)
  const commands = await client.streams.length(QUEUE)
  const since = performance.now()
  let left = commands
  const handle = async (): Promise<void> => {
    left -= 1
    if (left === 0) void worker.close()
  }
  const worker = client.queue(QUEUE).work(handle, { concurrency: IN_FLIGHT })
  if (commands === 0) void worker.close()
  await worker.done.finally(() => client.close())
  return { commands, seconds: (performance.now() - since) / 1_000 }
}

async function weighWorker(context: Context, { grpc }: Leader): Promise<void> {
  const count = context.plan.rounds < 5 ? MILLION / 20 : MILLION
  const args = ['--expose-gc', join(import.meta.dirname, 'worker-memory.ts'), `127.0.0.1:${grpc}`]
  const { stdout } = await promisify(execFile)(process.execPath, [...args, String(count)])
  const samples: NodeJS.MemoryUsage[] = JSON.parse(stdout)
  for (const kind of ['rss', 'heapUsed'] as const) {
    const sizes = samples.map(sample => sample[kind] / MIB)
    const [first, last] = [sizes.slice(0, 1), sizes.slice(-1)]
    context.row(
      makeRow({
        phase: 'jobs',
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
