// Everyday flows: paced producers and waiting consumers, beside durable Redis, and a group also beside NATS JetStream.
//
// Latency counts from when a message was due, and CPU time is that of all three servers. Those that are not measured
// stay idle instead of being stopped, because they would reconnect and elect within their next round.

import { join } from 'node:path'
import { type Context, startCluster } from './bench-context.ts'
import { Cluster } from './cluster.ts'
import { inOrderOf } from './contender.ts'
import { FLOWS, type Flow } from './flows/plan.ts'
import { type FlowRound, runFlow, type System } from './flows/round.ts'
import { natsSystem, ourSystem, redisSystem } from './flows/systems.ts'
import { canNatsSync, hasNats, NatsCluster } from './nats.ts'
import { startDurableRedis } from './phase-durable.ts'
import { stopAll } from './processes.ts'
import { hasRedis } from './redis.ts'
import { makeRow, most, type RowFacts } from './report.ts'
import { medianOf, quantileOf, ratios } from './statistics.ts'

const OURS = 'Slotcast'
const REDIS = 'durable Redis'
const BASELINE = 'the baseline'
/** The warm-up of servers that compile nothing while they run. */
const NATIVE_WARM_UP_SECONDS = 1
const ATTEMPTS = 3

export async function flowsPhase(context: Context): Promise<void> {
  const { names, peers, baseline } = context.flows
  const systems = new Map([[OURS, ourSystem(await startCluster(context, 'flows'))]])
  if (baseline !== null) {
    const directory = join(context.directory, 'flows-baseline')
    systems.set(BASELINE, ourSystem(await Cluster.start(directory, { main: baseline })))
  }
  if (peers.includes('redis')) {
    if (hasRedis()) systems.set(REDIS, redisSystem(await startDurableRedis(context.directory)))
    else context.skip('Redis: redis-server is not installed')
  }
  for (const name of names) {
    const flow = FLOWS[name] as Flow
    context.say(flow.what)
    const nats = flow.kind === 'group' ? await startNats(context, name) : []
    const all = new Map(systems)
    for (const [peer, cluster] of nats) all.set(peer, natsSystem(cluster))
    report(context, flow, await alternate(context, flow, all))
    for (const [, cluster] of nats) await cluster.stop()
  }
  await stopAll()
}

async function startNats(context: Context, flow: string): Promise<[string, NatsCluster][]> {
  const clusters: [string, NatsCluster][] = []
  for (const peer of context.flows.peers.filter(each => each !== 'redis')) {
    const syncs = peer === 'nats-fsync'
    const name = syncs ? 'NATS with fsync' : 'NATS'
    if (hasNats() && (await canNatsSync()))
      clusters.push([name, await NatsCluster.start(join(context.directory, flow), syncs)])
    else context.skip(`${name}: it needs nats-server 2.10`)
  }
  return clusters
}

async function alternate(
  context: Context,
  flow: Flow,
  systems: ReadonlyMap<string, System>,
): Promise<Map<string, FlowRound[]>> {
  const { seconds, warmUpSeconds } = context.flows
  const rounds = new Map<string, FlowRound[]>()
  for (const [name, system] of systems) {
    const compiles = name === OURS || name === BASELINE
    await roundOf(system, flow, compiles ? warmUpSeconds : NATIVE_WARM_UP_SECONDS)
    rounds.set(name, [])
  }
  for (let i = 0; i < context.plan.rounds; i += 1)
    for (const [name, system] of inOrderOf(i, systems))
      rounds.get(name)?.push(await roundOf(system, flow, seconds))
  return rounds
}

/** A round begins again when its leader moves. */
async function roundOf(system: System, flow: Flow, seconds: number): Promise<FlowRound> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await runFlow(system, flow, seconds)
    } catch (error) {
      if (attempt === ATTEMPTS || !/MOVED|UNBLOCKED/.test((error as Error).message)) throw error
    }
  }
}

const FIGURES = [
  ['cpu', 'CPU', 'us', ({ cpu }: FlowRound) => Object.values(cpu).reduce((a, b) => a + b)],
  ['p50', 'p50', 'ms', ({ latenciesMs }: FlowRound) => quantileOf(latenciesMs, 0.5)],
  [null, 'p99', 'ms', ({ latenciesMs }: FlowRound) => quantileOf(latenciesMs, 0.99)],
] as const

function cpuByProcess(rounds: readonly FlowRound[]): Record<string, number> {
  const of = (role: string): number => medianOf(rounds.map(({ cpu }) => cpu[role] ?? Number.NaN))
  const driver = medianOf(rounds.map(({ driverCpu }) => driverCpu))
  return { leader: of('leader'), followers: of('followers'), driver }
}

function report(context: Context, flow: Flow, rounds: ReadonlyMap<string, FlowRound[]>): void {
  const own = rounds.get(OURS) ?? []
  const row = (facts: Omit<RowFacts, 'phase'>, target: number | undefined): void => {
    const bound = target === undefined ? {} : { bound: most(target) }
    context.row(
      makeRow({ ...facts, ...bound, phase: 'flows', what: `${flow.what}: ${facts.what}` }),
    )
  }
  const peers = [...rounds].filter(([name]) => name !== OURS)
  for (const [target, what, unit, figureOf] of FIGURES) {
    const ours = own.map(figureOf)
    const facts = { unit, ours, cpu: target === 'cpu' ? cpuByProcess(own) : {} }
    if (peers.length === 0) row({ ...facts, what, judged: ours }, undefined)
    for (const [name, theirs] of peers) {
      const peer = theirs.map(figureOf)
      const bound = name === REDIS && target !== null ? flow.targets[target] : undefined
      row({ ...facts, what: `${what} beside ${name}`, peer, judged: ratios(ours, peer) }, bound)
    }
  }
  for (const what of Object.keys(own[0]?.counts ?? {})) {
    // Rounded, because a few commits of a round belong to no message.
    const countOf = ({ counts }: FlowRound): number => Number(counts[what]?.toFixed(2))
    const ours = own.map(countOf)
    const peer = rounds.get(BASELINE)?.map(countOf)
    const bound = what === 'commits' ? flow.targets.commits : undefined
    row({ what, unit: 'a message', ours, judged: ours, ...(peer && { peer }) }, bound)
  }
}
