// A handler that polls by a loop of steps and sleeps: how its round trips, commits and CPU time grow with the rounds.

import { join } from 'node:path'
import { mock } from 'node:test'
import { type Client, connect } from '../src/client/index.ts'
import { HeartbeatCall } from '../src/client/session/heartbeat-call.ts'
import type { JobServiceWorkRequest } from '../src/gen/slotcast/v1/work.ts'
import {
  earlierBuild,
  NO_EARLIER_BUILD,
  programIn,
  RELEASE_0_6,
} from '../test/support/earlier-build.ts'
import { PROGRAM } from '../test/support/program.ts'
import type { Context } from './bench-context.ts'
import { Cluster, NODES } from './cluster.ts'
import { expectCount } from './contender.ts'
import { cpuMs } from './processes.ts'
import { ask } from './redis.ts'
import { makeRow, most } from './report.ts'
import { ratios } from './statistics.ts'

const FULL = { few: 20, many: 200, repeats: 3 }
const QUICK = { few: 2, many: 20, repeats: 1 }
const QUEUE = 'polls'
const SLEEP_MS = 5
const WAIT_MS = 600_000
/** Ten times the rounds may take so many times the round trips and commits. */
const GROWTH_MAX = 13
/** Of the CPU time of release 0.6, which asks for each cell in each run. */
const CPU_SHARE_MAX = 1 / 5

type Cost = Readonly<Record<'frames' | 'commands' | 'commits' | 'cpuSeconds', number>>

const COUNTS = [
  ['frames', 'round trips from the worker to its node'],
  ['commands', 'round trips from the node to the shard'],
  ['commits', 'commits'],
] as const

export async function measureStepLoop(context: Context): Promise<void> {
  const { few, many, repeats } = context.isQuick ? QUICK : FULL
  const phase = 'growth'
  const rounds = Array.from({ length: repeats }, () => [few, many]).flat()
  const costs = await costsOf(join(context.directory, 'steps'), PROGRAM, [few, ...rounds])
  const [small, large] = [1, 0].map(rest => costs.filter((_, i) => i > 0 && i % 2 === rest)) as [
    Cost[],
    Cost[],
  ]
  for (const [key, name] of COUNTS) {
    const what = `a loop of steps and sleeps, ${name}, ${many} : ${few} rounds`
    const [ours, peer] = [large.map(cost => cost[key]), small.map(cost => cost[key])]
    const row = { what, ours, peer, judged: ratios(ours, peer), bound: most(GROWTH_MAX) }
    context.say(`${what}: ${ours.join(' ')} : ${peer.join(' ')}`)
    context.row(makeRow({ phase, unit: '', ...row }))
  }
  const root = earlierBuild(RELEASE_0_6)
  if (root === null) return context.skip(NO_EARLIER_BUILD)
  const [, before] = await costsOf(join(context.directory, 'steps-0.6'), programIn(root), [
    few,
    many,
  ])
  const what = `a loop of steps and sleeps, CPU of the busiest node, ${many} rounds : release 0.6`
  const [ours, peer] = [large.map(cost => cost.cpuSeconds), (before as Cost).cpuSeconds]
  const row = { what, ours, peer: [peer], judged: ours.map(each => each / peer) }
  context.say(`${what}: ${ours.map(each => each.toFixed(2)).join(' ')} : ${peer.toFixed(2)} s`)
  context.row(makeRow({ phase, unit: 's', ...row, bound: most(CPU_SHARE_MAX) }))
}

/** @param rounds of each loop. The first one warms the nodes up */
async function costsOf(
  directory: string,
  main: string,
  rounds: readonly number[],
): Promise<Cost[]> {
  await using programs = new AsyncDisposableStack()
  const cluster = programs.adopt(await Cluster.start(directory, { main }), each => each.stop())
  const { node } = await cluster.leaderOf(QUEUE)
  const client = programs.adopt(await connect(cluster.grpcAddress(node)), each => each.close())
  const costs: Cost[] = []
  for (const count of rounds) costs.push(await costOf(cluster, client, count))
  return costs
}

async function costOf(cluster: Cluster, client: Client, rounds: number): Promise<Cost> {
  const queue = client.queue(QUEUE)
  const writes = mock.method(HeartbeatCall.prototype, 'write')
  const worker = queue.work(async job => {
    let sum = 0
    for (let i = 0; i < rounds; i += 1) {
      sum += await job.step(`poll ${i}`, () => 1)
      await job.sleep(`pause ${i}`, SLEEP_MS)
    }
    return sum
  })
  const [commands, commits] = [await commandsOf(cluster), await commitsOf(cluster)]
  const before = cluster.pids().map(cpuMs)
  expectCount('steps', Number(await queue.run(null, { waitMs: WAIT_MS })), rounds)
  const cpu = cluster.pids().map((pid, i) => cpuMs(pid) - (before[i] as number))
  await worker.close()
  const frames = writes.mock.calls.map(call => call.arguments[0] as JobServiceWorkRequest)
  writes.mock.restore()
  return {
    frames: frames.filter(({ cells, outcomes }) => cells.length + outcomes.length > 0).length,
    commands: (await commandsOf(cluster)) - commands,
    commits: (await commitsOf(cluster)) - commits,
    cpuSeconds: Math.max(...cpu) / 1_000,
  }
}

/** The calls of `XJOB` that the nodes have served. */
async function commandsOf(cluster: Cluster): Promise<number> {
  let count = 0
  for (let node = 1; node <= NODES; node += 1) {
    const stats = await ask(cluster.respPort(node), ['INFO', 'commandstats'])
    for (const [, calls] of stats.matchAll(/^cmdstat_xjob\S*?:calls=(\d+)/gm))
      count += Number(calls)
  }
  return count
}

async function commitsOf(cluster: Cluster): Promise<number> {
  const [lines = []] = await cluster.metricLines()
  return lines
    .filter(line => line.startsWith('slotcast_shard_commit_index{'))
    .reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0)
}
