// Writes beside a durable Redis: a primary and two replicas, all with `appendfsync always`.
//
// Its replies do not wait for a replica. With WAITAOF after each pipeline they do, which is nearest to our promise.

import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Context,
  emptyKeyContender,
  redisDrive,
  startCluster,
  VALUE_BYTES,
} from './bench-context.ts'
import type { Drive } from './beside-redis.ts'
import type { Cluster } from './cluster.ts'
import { type Contender, compete, cpuOf, perSecond } from './contender.ts'
import { command, Pipe } from './pipe.ts'
import { ask, hasRedis, RANDOM, RedisServer, xadd } from './redis.ts'
import { least, makeRow } from './report.ts'
import { ratios } from './statistics.ts'

const KEY = 'bench-durable'
const VALUE = 'x'.repeat(VALUE_BYTES)
const XADD = xadd(KEY, VALUE_BYTES)
const STREAMS = 50_000
const REPLICAS = 2
const SYNC_SECONDS = 30

/** The command, connections, commands in flight on each, and the target for the ratio of the rates. */
const LOADS = [
  [XADD, 1, 1, 0.6],
  [XADD, 50, 1, 0.85],
  [XADD, 256, 1, 1],
  [XADD, 50, 16, 1.3],
  [XADD, 50, 64, 1.5],
  [['SET', KEY, VALUE], 50, 16, 1.2],
  [['LPUSH', KEY, VALUE], 50, 16, 1.2],
] as const
/** Redis makes a lone client wait up to a second for each WAITAOF. */
const WAITING_SHAPES = [
  [50, 1],
  [50, 16],
] as const

type Race = {
  readonly what: string
  readonly ours: Drive
  readonly theirs: Drive
  readonly bound?: number
}

export async function durablePhase(context: Context): Promise<void> {
  if (!hasRedis()) {
    context.skip('redis-server and redis-benchmark are not installed')
    return
  }
  const cluster = await startCluster(context, 'durable')
  const servers = await startDurableRedis(context.directory)
  const races: Race[] = LOADS.map(([words, clients, pipeline, bound]) => ({
    what: `${words[0]} ${clients} x ${pipeline}`,
    ours: redisDrive(words, clients, pipeline),
    theirs: redisDrive(words, clients, pipeline),
    bound,
  }))
  if ((await ask(servers[0].port, ['WAITAOF', '0', '0', '0'])).startsWith('-'))
    context.skip('WAITAOF: it needs Redis 7.2')
  else
    for (const [clients, pipeline] of WAITING_SHAPES)
      races.push({
        what: `XADD ${clients} x ${pipeline}, with WAITAOF`,
        ours: pipelines(clients, pipeline, []),
        theirs: pipelines(clients, pipeline, [command('WAITAOF', 1, 1, 0)]),
      })
  // Last, because its streams stay.
  races.push({
    what: `XADD 50 x 16, over ${STREAMS.toLocaleString('en')} streams`,
    ours: manyStreams(KEY, 50, 16),
    theirs: manyStreams(KEY, 50, 16),
    bound: 1,
  })
  for (const each of races) await race(context, cluster, servers, each)
  await Promise.all([cluster, ...servers].map(each => each.stop()))
}

/** XADD to one of many streams in the slot of `key`. They grow from round to round. */
export function manyStreams(key: string, clients: number, pipeline: number): Drive {
  return redisDrive(xadd(`{${key}}${RANDOM}`, VALUE_BYTES), clients, pipeline, STREAMS)
}

/** The primary is the first. */
export type DurableRedis = readonly [RedisServer, ...RedisServer[]]

export async function startDurableRedis(directory: string): Promise<DurableRedis> {
  const start = (...more: string[]): Promise<RedisServer> =>
    RedisServer.start([
      ...['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0'],
      ...['--dir', mkdtempSync(join(directory, 'redis-')), ...more],
    ])
  const primary = await start()
  const replicas: RedisServer[] = []
  for (let i = 0; i < REPLICAS; i += 1)
    replicas.push(await start('--replicaof', '127.0.0.1', String(primary.port)))
  for (const replica of replicas) await replica.untilInfoHas('master_link_status:up', SYNC_SECONDS)
  return [primary, ...replicas]
}

async function race(
  context: Context,
  cluster: Cluster,
  servers: DurableRedis,
  { what, ours, theirs, bound }: Race,
): Promise<void> {
  context.say(what)
  const contenders = [
    await emptyKeyContender(cluster, KEY, ours),
    durableContender(servers, theirs),
  ]
  const [own = [], other = []] = await compete(contenders, context.plan)
  context.row(
    makeRow({
      phase: 'durable',
      what,
      unit: '/s',
      ours: perSecond(own),
      peer: perSecond(other),
      judged: ratios(perSecond(own), perSecond(other)),
      ...(bound === undefined ? {} : { bound: least(bound) }),
      cpu: { ...cpuOf(own), ...cpuOf(other, 'redis ') },
    }),
  )
}

function durableContender(servers: DurableRedis, drive: Drive): Contender {
  const [{ port }] = servers
  const signal = (name: NodeJS.Signals) => (): void => {
    for (const { pid } of servers) process.kill(pid, name)
  }
  return {
    name: 'durable Redis',
    processes: () => servers.map(({ pid }, i) => ({ name: i === 0 ? 'primary' : 'replica', pid })),
    prepare: async () => {
      await ask(port, ['DEL', KEY])
    },
    drive: seconds => drive(seconds, port),
    hold: signal('SIGSTOP'),
    release: signal('SIGCONT'),
  }
}

/** redis-benchmark repeats only one command. @param after ends each pipeline, and does not count */
function pipelines(clients: number, pipeline: number, after: readonly Buffer[]): Drive {
  const bytes = Buffer.concat([...Array<Buffer>(pipeline).fill(command(...XADD)), ...after])
  return async (seconds, port) => {
    const pipes = await Promise.all(Array.from({ length: clients }, () => Pipe.open(port)))
    const since = performance.now()
    let commands = 0
    const load = async (pipe: Pipe): Promise<void> => {
      while (performance.now() - since < seconds * 1000) {
        await pipe.exchange(bytes, pipeline + after.length)
        commands += pipeline
      }
    }
    try {
      await Promise.all(pipes.map(load))
      return { commands, seconds: (performance.now() - since) / 1000 }
    } finally {
      for (const pipe of pipes) pipe.close()
    }
  }
}
