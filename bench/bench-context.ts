// What a phase is given: how long to measure, where, and whom to tell.

import { join } from 'node:path'
import type { BacklogPlan } from './backlogs-plan.ts'
import { Cluster, type Leader } from './cluster.ts'
import type { Contender, Driven, Plan } from './contender.ts'
import type { FlowsPlan } from './flows/plan.ts'
import type { HistoryPlan } from './history-plan.ts'
import { ask, redisBenchmark, xadd } from './redis.ts'
import type { Row } from './report.ts'
import type { ScalePlan } from './scale-plan.ts'

export const VALUE_BYTES = 128

export type Context = {
  /** Empty at the start, removed at the end; on the filesystem that is measured. */
  readonly directory: string
  readonly plan: Plan
  /** Entries of the stream whose memory, snapshot and restart are measured. */
  readonly entries: number
  readonly flows: FlowsPlan
  readonly history: HistoryPlan
  readonly backlogs: BacklogPlan
  readonly scale: ScalePlan
  readonly kafka: {
    readonly rows: readonly string[]
    readonly plan: Plan
    /** Of Kafka's producer, and of our nodes. Kafka's share group gets half as much. */
    readonly warmUpSeconds: number
  }
  readonly ids: { readonly jobs: number; readonly parts: readonly string[] }
  readonly releaseRows: readonly string[]
  /** Only to see that it runs. */
  readonly isQuick: boolean
  say(text: string): void
  /** Tells what is left out, and why. */
  skip(reason: string): void
  row(row: Row): void
}

export async function startCluster(context: Context, name: string): Promise<Cluster> {
  return Cluster.start(join(context.directory, name))
}

/** Our nodes under a load of `key`, its leader told apart. Leaders may move between rounds. */
export async function ourContender(
  cluster: Cluster,
  key: string,
  drive: (seconds: number, leader: Leader) => Promise<Driven>,
): Promise<Contender> {
  let leader = await cluster.leaderOf(key)
  return {
    name: 'slotcast',
    prepare: async () => {
      leader = await cluster.leaderOf(key)
    },
    processes: () =>
      cluster
        .pids()
        .map((pid, i) => ({ name: i + 1 === leader.node ? 'leader' : 'follower', pid })),
    drive: seconds => drive(seconds, leader),
    hold: () => cluster.hold(),
    release: () => cluster.release(),
  }
}

/** Each round begins without the key, so that the faster contender does not pay for larger snapshots. */
export async function emptyKeyContender(
  cluster: Cluster,
  key: string,
  drive: (seconds: number, port: number) => Promise<Driven>,
): Promise<Contender> {
  const contender = await ourContender(cluster, key, (seconds, { resp }) => drive(seconds, resp))
  return {
    ...contender,
    // After a pause the nodes would reconnect and elect within the round. Idle, they take little from the others.
    hold: () => {},
    prepare: async seconds => {
      await contender.prepare?.(seconds)
      await ask((await cluster.leaderOf(key)).resp, ['DEL', key])
    },
  }
}

export function xaddContender(
  cluster: Cluster,
  key: string,
  clients: number,
  pipeline: number,
): Promise<Contender> {
  return emptyKeyContender(cluster, key, redisDrive(xadd(key, VALUE_BYTES), clients, pipeline))
}

const COUNT_FIRST = 2_000

/** Runs redis-benchmark for about so long: the speed of the run before says how many commands that is. */
export function redisDrive(
  command: readonly string[],
  clients: number,
  pipeline: number,
  numbers?: number,
): (seconds: number, port: number) => Promise<Driven> {
  let speed = 0
  return async (seconds, port) => {
    const load = { port, command, clients, pipeline, numbers }
    if (speed === 0) speed = (await redisBenchmark({ ...load, count: COUNT_FIRST })).perSecond
    const count = Math.max(COUNT_FIRST, Math.round(speed * seconds))
    const result = await redisBenchmark({ ...load, count })
    speed = result.perSecond
    return { commands: count, seconds: count / speed, p50Ms: result.p50Ms }
  }
}
