// One stream of a million entries: what it takes of memory, and how soon the cluster is back after all its processes
// were killed, beside a Redis that loads its append-only file.

import { mkdtempSync } from 'node:fs'
import { join } from 'node:path'
import { type Context, startCluster, VALUE_BYTES } from './bench-context.ts'
import type { Cluster } from './cluster.ts'
import { settledMiB } from './processes.ts'
import { ask, hasRedis, RedisServer, redisBenchmark, xadd } from './redis.ts'
import { makeRow, most } from './report.ts'
import { ratios } from './statistics.ts'

const KEY = 'bench-million'
const MOST_MEMORY = 1.2
const MOST_RESTART = 1
const SETTLE_SECONDS = 30

export const MILLION_PHASES = ['memory', 'restart'] as const

export async function millionPhase(context: Context, wanted: ReadonlySet<string>): Promise<void> {
  if (!hasRedis()) {
    context.skip('redis-server and redis-benchmark are not installed')
    return
  }
  const cluster = await startCluster(context, 'million')
  try {
    const ours = await fill(context, cluster)
    if (wanted.has('memory')) await memory(context, cluster, ours)
    if (wanted.has('restart')) await restart(context, cluster)
  } finally {
    await cluster.stop()
  }
}

async function load(port: number, count: number): Promise<void> {
  const command = xadd(KEY, VALUE_BYTES)
  await redisBenchmark({ port, command, clients: 50, pipeline: 16, count })
}

/** @returns growth of each node's resident memory, n1 first, in MiB */
async function fill(context: Context, cluster: Cluster): Promise<number[]> {
  const leader = await cluster.leaderOf(KEY)
  const before = await settledMiB(cluster.pids(), SETTLE_SECONDS)
  context.say(`the empty nodes use ${before.map(each => each.toFixed(0)).join('/')} MiB`)
  context.say(`${context.entries} entries`)
  await load(leader.resp, context.entries)
  const after = await settledMiB(cluster.pids(), SETTLE_SECONDS)
  return after.map((mib, i) => mib - (before[i] ?? 0))
}

async function memory(context: Context, cluster: Cluster, ours: readonly number[]): Promise<void> {
  const leader = await cluster.leaderOf(KEY)
  const heaps = await cluster.metric('nodejs_heap_size_used_bytes')
  const buffers = await cluster.metric('nodejs_array_buffers_bytes')
  const server = await RedisServer.start()
  try {
    const [before = 0] = await settledMiB([server.pid], SETTLE_SECONDS)
    await load(server.port, context.entries)
    const [after = 0] = await settledMiB([server.pid], SETTLE_SECONDS)
    const mib = (bytes: readonly number[]): string =>
      bytes.map(each => (each / 2 ** 20).toFixed(0)).join('/')
    context.row(
      makeRow({
        phase: 'memory',
        what: 'growth, worst node : redis',
        unit: 'MiB',
        ours: [Math.max(...ours)],
        peer: [after - before],
        judged: [Math.max(...ours) / (after - before)],
        bound: most(MOST_MEMORY),
        note: `n1/n2/n3 grew by ${ours.map(each => each.toFixed(0)).join('/')} MiB, n${leader.node} leads; heap ${mib(heaps)}, buffers ${mib(buffers)} MiB`,
      }),
    )
  } finally {
    await server.stop()
  }
}

async function restart(context: Context, cluster: Cluster): Promise<void> {
  const before = await entries(cluster)
  const flags = ['--appendonly', 'yes', '--dir', mkdtempSync(join(context.directory, 'redis-'))]
  const filled = await RedisServer.start(flags)
  await load(filled.port, before)
  await filled.stop()
  const [ours, peer]: [number[], number[]] = [[], []]
  for (let round = 0; round < context.plan.rounds; round += 1) {
    await cluster.kill()
    peer.push(await redisStartSeconds(flags, before))
    ours.push(await cluster.startAgain())
    const after = await entries(cluster)
    if (after !== before) throw new Error(`${before} entries before the restart, ${after} after it`)
  }
  context.row(
    makeRow({
      phase: 'restart',
      what: `all killed, ${before.toLocaleString('en')} entries, to ready`,
      unit: 's',
      ours,
      peer,
      judged: ratios(ours, peer),
      bound: most(MOST_RESTART),
    }),
  )
}

async function redisStartSeconds(flags: readonly string[], count: number): Promise<number> {
  const from = performance.now()
  const server = await RedisServer.start(flags)
  const seconds = (performance.now() - from) / 1000
  const loaded = Number((await ask(server.port, ['XLEN', KEY])).slice(1))
  await server.stop()
  if (loaded < count) throw new Error(`Redis has loaded ${loaded} of ${count} entries`)
  return seconds
}

async function entries(cluster: Cluster): Promise<number> {
  const { resp } = await cluster.leaderOf(KEY)
  return Number((await ask(resp, ['XLEN', KEY])).slice(1))
}
