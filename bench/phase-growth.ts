// Work grows no faster than the job: lists and counts at two sizes, a loop of steps, and a delayed job behind a flood.

import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect } from '../src/client/index.ts'
import { flagsFor } from '../src/config/memory-plan.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import type { Context } from './bench-context.ts'
import { expectCount } from './contender.ts'
import { LISTS } from './growth-lists.ts'
import { measureStepLoop } from './growth-steps.ts'
import { MIB } from './history-plan.ts'
import { DATA } from './job-loads.ts'
import { cpuMs, untilCalm } from './processes.ts'
import { makeRow, most } from './report.ts'
import { ratios } from './statistics.ts'

const MEMORY_MIB = 1_024
const NODES = { flags: flagsFor(MEMORY_MIB * MIB, null), node: { memory_bytes: MEMORY_MIB * MIB } }
const FULL = { size: 10_000, flood: 300_000 }
const QUICK = { size: 100, flood: 5_000 }
const FACTOR = 10
const COST_FACTOR_MAX = 13
/** The time for adding one job of a flood, which has to be there before it is due. */
const ADD_MS = 0.25
/** A short call is repeated for this part of a round, so that one pause does not decide its cost. */
const ROUND_SHARE = 1 / 6

export async function growthPhase(context: Context): Promise<void> {
  const { size, flood } = context.isQuick ? QUICK : FULL
  for (const fill of LISTS) {
    const small = await costsOf(context, fill, size)
    for (const [name, ours] of await costsOf(context, fill, FACTOR * size)) {
      const peer = small.get(name) as number[]
      const what = `CPU of the nodes at ${FACTOR} times the size: ${name}`
      const row = { what, unit: 'ms', ours, peer, judged: ratios(ours, peer) }
      context.row(makeRow({ phase: 'growth', bound: most(COST_FACTOR_MAX), ...row }))
    }
  }
  await onCluster(context, (_, client) => delayedBehindFlood(context, client, flood))
  await measureStepLoop(context)
}

function onCluster(
  context: Context,
  use: (cluster: LocalCluster, client: Client) => Promise<void>,
): Promise<void> {
  return LocalCluster.run({ ...NODES, parent: context.directory }, async cluster => {
    await cluster.awaitHome()
    const client = await connect(cluster.grpcAddress(1))
    await using _ = { [Symbol.asyncDispose]: () => client.close() }
    await use(cluster, client)
  })
}

/** @returns the CPU milliseconds of all nodes for each call, in each round */
async function costsOf(
  context: Context,
  fill: (typeof LISTS)[number],
  size: number,
): Promise<Map<string, number[]>> {
  const costs = new Map<string, number[]>()
  await onCluster(context, async (cluster, client) => {
    await using cleanup = new AsyncDisposableStack()
    const calls = await fill({ cluster, client, size, cleanup })
    const pids = cluster.nodes.map(({ pid }) => pid)
    const spentMs = (): number => pids.reduce((ms, pid) => ms + cpuMs(pid), 0)
    const elections = (): number =>
      cluster.nodes.flatMap(({ log }) => log.match(/the shard has a new leader/g) ?? []).length
    const electionsBefore = elections()
    for (const [name, call] of Object.entries(calls)) {
      await untilCalm(pids)
      const rounds: number[] = []
      // The first round lets the code be compiled.
      while (rounds.length <= context.plan.rounds) {
        const [before, end] = [
          spentMs(),
          performance.now() + 1_000 * ROUND_SHARE * context.plan.seconds,
        ]
        let count = 0
        for (; count === 0 || performance.now() < end; count += 1) await call()
        rounds.push((spentMs() - before) / count)
      }
      costs.set(name, rounds.slice(1))
      context.say(`${name}, size ${size}: ${rounds.map(ms => ms.toFixed(1)).join(', ')} ms`)
    }
    expectCount('new leaders while the nodes were read', elections() - electionsBefore, 0)
  })
  return costs
}

async function delayedBehindFlood(context: Context, client: Client, flood: number): Promise<void> {
  const queue = client.queue('delayed')
  const at = Date.now() + 2_000 + ADD_MS * flood
  await queue.addMany(
    Array.from({ length: flood }, (_, n) => ({ data: DATA, id: `job-${n}`, tenant: 'flood', at })),
  )
  await queue.add(DATA, { tenant: 'small', at: at + 1 })
  const started = Promise.withResolvers<number>()
  const worker = queue.work(
    ({ tenant }) => (tenant === 'small' ? started.resolve(Date.now()) : sleep(100)),
    { concurrency: 10 },
  )
  if (Date.now() >= at) throw new Error('the flood was due before it was added')
  const ours = [(await started.promise) - at]
  await worker.close()
  const what = `lateness of a delayed job behind ${flood} of another tenant`
  context.row(
    makeRow({ phase: 'growth', what, unit: 'ms', ours, judged: ours, bound: most(1_000) }),
  )
}
