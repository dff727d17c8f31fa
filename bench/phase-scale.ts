// Whether more nodes carry more. It is an emulation: all nodes run on this machine, each with the same small CPU
// quota. They share one disk, and have no network between them.

import { cpus } from 'node:os'
import { PARTITIONS_MAX } from '../src/base/partitions.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import type { Context } from './bench-context.ts'
import { Cgroup, cpuLimit } from './cgroup.ts'
import { AS_STARTED } from './cluster.ts'
import { cpuMs, pause } from './processes.ts'
import { hasRedis } from './redis.ts'
import { withRedisCluster } from './redis-cluster.ts'
import { least, makeRow } from './report.ts'
import { jobLoad, type Load, xaddLoad } from './scale-loads.ts'
import type { ScaleRow } from './scale-plan.ts'
import { medianOf } from './statistics.ts'

/** Four times the nodes must do three times the jobs. */
const EFFICIENCY_MIN = 0.75
/** A node's partitions are equally busy at each size. With more of them, a small cluster would look worse. */
const PARTITIONS_PER_NODE = 16 / 3
const REPLICAS = 3
/**
 * The quota stretches a node's pauses to seconds. Under a load of jobs, the default timeouts would cause elections,
 * and the rounds would measure those.
 */
const SLOW_ELECTIONS = { raft: { election_ticks: 200 } }
const SILENCE_MS = 20_000

const TITLES: Readonly<Record<ScaleRow, string>> = {
  partitioned: 'jobs added and done, partitioned queue',
  plain: 'jobs added and done, plain queue',
  xadd: 'XADD over all shards',
  redis: 'the same on Redis Cluster, appendfsync always',
  idle: 'CPU time of an idle node',
}

/** A metric, and how many nodes count the same event. */
const COUNTERS: Readonly<Record<string, readonly [string, number]>> = {
  commits: ['shard_commit_index', REPLICAS],
  'Raft messages': ['peer_messages_total', 1],
  flushes: ['wal_sync_seconds_count', 1],
  turns: ['turns_total', 1],
  'forwarded commands': ['forwarded_commands_total', 1],
}

type Nodes = {
  /** The processes of each. */
  readonly pids: readonly (readonly number[])[]
  readonly warmUpSeconds: number
  /** Waits until each leads its shard. A node that was slow during the warm-up has handed it over. */
  awaitHome?(): Promise<void>
  /** In the order of `COUNTERS`. */
  counters(): Promise<number[]>
}

type Result = {
  readonly ours: number[]
  readonly cpu?: Record<string, number>
  readonly note?: string
}

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0)
const minus = (after: readonly number[], before: readonly number[]): number[] =>
  after.map((value, i) => value - (before[i] ?? 0))

export async function scalePhase(context: Context): Promise<void> {
  const obstacle = Cgroup.obstacle(cpuLimit(context.scale.percent))
  if (obstacle !== null) return context.skip(`cannot set a CPU quota: ${obstacle}`)
  const { rows, sizes } = context.scale
  for (const row of rows) {
    if (row === 'redis' && !hasRedis()) {
      context.skip('Redis Cluster: redis-server is not installed')
      continue
    }
    let first: { size: number; ours: number[] } | undefined
    for (const size of sizes) {
      await run(context, row, size, result => {
        first ??= { size, ours: result.ours }
        const base = medianOf(first.ours)
        const isJudged = row === 'partitioned' && size > first.size
        context.say(`${row}, ${size} nodes: ${result.ours.map(each => each.toFixed(1)).join(' ')}`)
        context.row(
          makeRow({
            ...result,
            phase: 'scale',
            what: `${TITLES[row]}, ${size} nodes : ${first.size}`,
            unit: row === 'idle' ? '% of a core' : '/s',
            peer: first.ours,
            judged: result.ours.map(each => each / base),
            ...(isJudged && { bound: least((EFFICIENCY_MIN * size) / first.size) }),
          }),
        )
      })
    }
  }
}

function run(
  context: Context,
  row: ScaleRow,
  size: number,
  tell: (result: Result) => void,
): Promise<void> {
  const { directory, scale } = context
  if (row === 'redis')
    return withRedisCluster(directory, size, async servers => {
      const pids = servers.map(own => own.map(({ pid }) => pid))
      const load = xaddLoad(servers[0]?.[0]?.port ?? 0, size, scale.inFlight)
      tell(await throttled(context, { pids, warmUpSeconds: 0, counters: async () => [] }, load))
    })
  const settings = {
    shards: size,
    ...((row === 'partitioned' || row === 'plain') && SLOW_ELECTIONS),
  }
  const options = { ...AS_STARTED, parent: directory, nodes: size, settings }
  return LocalCluster.run(options, async cluster => {
    await cluster.awaitHome()
    const pids = cluster.nodes.map(({ pid }) => [pid])
    if (row === 'idle') return tell(await idle(context, pids.flat()))
    const addresses = cluster.nodes.map(({ number }) => cluster.grpcAddress(number))
    const partitions = Math.min(PARTITIONS_MAX, Math.round(size * PARTITIONS_PER_NODE))
    const load =
      row === 'xadd'
        ? xaddLoad(cluster.respPort(1), size, scale.inFlight)
        : await jobLoad(addresses, row === 'plain' ? 0 : partitions, scale.inFlight, SILENCE_MS)
    const warmUpSeconds = scale.warmUpSeconds * size
    tell(
      await throttled(
        context,
        {
          pids,
          warmUpSeconds,
          awaitHome: () => cluster.awaitHome(),
          counters: () => countersOf(cluster),
        },
        load,
      ),
    )
  })
}

async function countersOf(cluster: LocalCluster): Promise<number[]> {
  const texts = await Promise.all(cluster.nodes.map(({ number }) => cluster.metrics(number)))
  return Object.values(COUNTERS).map(([name, copies]) => {
    const lines = texts
      .join('\n')
      .matchAll(new RegExp(`^slotcast_${name}(?:\\{.*\\})? (\\S+)$`, 'gm'))
    return sum([...lines].map(([, value]) => Number(value))) / copies
  })
}

/** How much `read` rises in a second, for each round. */
async function rates({ plan, scale }: Context, read: () => number): Promise<number[]> {
  const all: number[] = []
  while (all.length < plan.rounds) {
    const [since, before] = [performance.now(), read()]
    await pause(scale.seconds * 1_000)
    all.push(((read() - before) * 1_000) / (performance.now() - since))
  }
  return all
}

async function idle(context: Context, pids: readonly number[]): Promise<Result> {
  await pause(context.plan.warmUpSeconds * 1_000)
  return { ours: await rates(context, () => sum(pids.map(cpuMs)) / pids.length / 10) }
}

async function throttled(context: Context, nodes: Nodes, load: Load): Promise<Result> {
  const quotas: Cgroup[] = []
  try {
    await pause(nodes.warmUpSeconds * 1_000)
    for (const pids of nodes.pids) quotas.push(new Cgroup(pids, cpuLimit(context.scale.percent)))
    await nodes.awaitHome?.()
    return await measure(context, nodes, load)
  } finally {
    for (const quota of quotas) quota.end()
    await load.stop()
  }
}

async function measure(context: Context, nodes: Nodes, load: Load): Promise<Result> {
  const { percent } = context.scale
  const counters = async (): Promise<number[]> => {
    const values = await nodes.counters()
    return [load.count(), ...values]
  }
  const sample = (): number[] => [
    performance.now(),
    load.count(),
    sum(cpus().map(({ times }) => times.idle)) / cpus().length,
    cpuMs(process.pid),
    ...nodes.pids.map(pids => sum(pids.map(cpuMs))),
  ]
  // Metrics take much of a small quota, so they are read outside the rounds.
  const countersBefore = await counters()
  // The quota changes the sizes of batches, so that some code is compiled again.
  await pause(4 * context.scale.warmUpSeconds * 1_000)
  const before = sample()
  const ours = await rates(context, load.count)
  const [ms = 0, count = 0, idleMs = 0, loadMs = 0, ...nodeMs] = minus(sample(), before)
  const [counted = 0, ...events] = minus(await counters(), countersBefore)
  const used = nodeMs.map(each => Math.round((each / ms / percent) * 10_000))
  const each = events.map(
    (value, i) => `${(value / counted).toFixed(3)} ${Object.keys(COUNTERS)[i]}`,
  )
  const notes = [
    `emulated with ${percent} % of a core for each node, of which they used ${used.join(' ')} %`,
    `the machine was ${Math.round(100 - (100 * idleMs) / ms)} % busy or waiting for the disk`,
    ...(each.length > 0 ? [`one took ${each.join(', ')}`] : []),
  ]
  const cpu = { nodes: (1_000 * sum(nodeMs)) / count, load: (1_000 * loadMs) / count }
  return { ours, cpu, note: notes.join('; ') }
}
