// A handler that polls by a loop of steps and sleeps: how its round trips, commits and CPU time grow with the rounds.

import { join } from 'node:path'
import { mock } from 'node:test'
import { type Client, connect } from '../src/client/index.ts'
import { HeartbeatCall } from '../src/client/session/heartbeat-call.ts'
import type { JobServiceWorkRequest } from '../src/gen/slotcast/v1/work.ts'
import type { Context } from './bench-context.ts'
import { Cluster, NODES } from './cluster.ts'
import { expectCount } from './contender.ts'
import { cpuMs } from './processes.ts'
import { ask } from './redis.ts'
import { makeRow, most } from './report.ts'

const FULL = { few: 20, many: 200, repeats: 3 }
const QUICK = { few: 2, many: 20, repeats: 1 }
const SLEEP_MS = 5
const WAIT_MS = 600_000
/** Ten times the rounds may take so many times the round trips and commits. */
const GROWTH_MAX = 13
/** A fifth of the CPU time that release 0.6 takes for 200 rounds on the machine of docs/reference/measurements.md. */
const CPU_SECONDS_MAX = 4

type Cost = Readonly<Record<'frames' | 'commands' | 'commits' | 'cpuSeconds', number>>

const COUNTS = [
  ['frames', 'round trips from the worker to its node'],
  ['commands', 'round trips from the node to the shard'],
  ['commits', 'commits'],
] as const

export async function measureStepLoop(context: Context): Promise<void> {
  const { few, many, repeats } = context.isQuick ? QUICK : FULL
  await using programs = new AsyncDisposableStack()
  const started = await Cluster.start(join(context.directory, 'growth-steps'))
  const cluster = programs.adopt(started, each => each.stop())
  const client = programs.adopt(await connect(cluster.grpcAddress(1)), each => each.close())
  const pairs: (readonly [few: Cost, many: Cost])[] = []
  await costOf(cluster, client, few)
  for (let i = 0; i < repeats; i += 1)
    pairs.push([await costOf(cluster, client, few), await costOf(cluster, client, many)])
  const phase = 'growth'
  for (const [key, name] of COUNTS) {
    const what = `a loop of steps and sleeps, ${name}, ${many} : ${few} rounds`
    const [peer, ours] = [pairs.map(([cost]) => cost[key]), pairs.map(([, cost]) => cost[key])]
    const judged = pairs.map(([small, large]) => large[key] / small[key])
    context.say(`${what}: ${ours.join(' ')} : ${peer.join(' ')}`)
    context.row(makeRow({ phase, what, unit: '', ours, peer, judged, bound: most(GROWTH_MAX) }))
  }
  const what = `a loop of steps and sleeps, CPU of the busiest node, ${many} rounds`
  const ours = pairs.map(([, cost]) => cost.cpuSeconds)
  context.say(`${what}: ${ours.map(seconds => seconds.toFixed(2)).join(' ')} s`)
  context.row(makeRow({ phase, what, unit: 's', ours, judged: ours, bound: most(CPU_SECONDS_MAX) }))
}

async function costOf(cluster: Cluster, client: Client, rounds: number): Promise<Cost> {
  const queue = client.queue('polls')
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
