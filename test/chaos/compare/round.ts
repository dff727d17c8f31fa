// One round: a new cluster, the workload, one fault, and a count of what can be read back once it has healed.

import { setTimeout as sleep } from 'node:timers/promises'
import { Servers } from './servers.ts'
import type { Deployment, Roles, System } from './system.ts'
import { type Tally, tallyOf } from './tally.ts'
import { Writers } from './writers.ts'

export const FAULTS = {
  kill: 'Kill the primary',
  pause: 'Pause a replica, kill the primary',
  cut: 'Cut off the primary',
} as const

export type Fault = keyof typeof FAULTS

/** The times of a round, in their order. */
export type Plan = {
  /** Under load, before the primary fails. */
  readonly beforeMs: number
  /** The last part of that time, in which the fault `pause` pauses a replica. */
  readonly pauseMs: number
  /** The primary stays away so long, and at least until another server has taken over. */
  readonly faultMs: number
  readonly afterMs: number
}

/** NATS begins an election after up to 9 s. */
export const PLAN: Plan = { beforeMs: 3_000, pauseMs: 2_000, faultMs: 11_000, afterMs: 3_000 }

export type Outcome = Tally & {
  /** What happened, in order. */
  readonly events: readonly string[]
}

type Scene = Roles & {
  readonly servers: Servers
  readonly deployment: Deployment
  readonly writers: Writers
}

export function runRound(system: System, fault: Fault, plan: Plan): Promise<Outcome> {
  return Servers.run(system.serverCount, async servers => {
    const deployment = await system.deploy(servers)
    const roles = await servers.retry('the cluster to form', () => deployment.roles())
    const writers = new Writers(deployment, roles)
    const span = { from: 0, to: 0 }
    let events: string[]
    try {
      await servers.retry('a first write', async () => {
        if (writers.acknowledged.size === 0) throw new Error('none was acknowledged')
      })
      await sleep(plan.beforeMs - plan.pauseMs)
      // Leaders may move just after the start.
      const settled = await servers.retry('the cluster to settle', () => deployment.roles())
      span.from = performance.now()
      events = await inflict(fault, plan, { ...settled, servers, deployment, writers })
      await sleep(plan.afterMs)
      span.to = performance.now()
    } finally {
      await writers.stop()
    }
    const stored = await servers.retry('the cluster to heal', async () =>
      deployment.readAll((await deployment.roles()).primary),
    )
    return { ...tallyOf(writers.acknowledged, stored, span), events }
  })
}

async function inflict(fault: Fault, plan: Plan, scene: Scene): Promise<string[]> {
  const { servers, deployment, primary, replicas } = scene
  const events: string[] = []
  if (fault === 'pause') events.push(await pauseAndKill(plan.pauseMs, scene))
  else {
    await sleep(plan.pauseMs)
    if (fault === 'kill') await servers.kill(primary)
    else await servers.network.cutOff(primary)
  }
  events.push(`primary ${primary} was ${fault === 'cut' ? 'cut off' : 'killed'}`)
  await sleep(plan.faultMs)
  const successor = await servers.retry('another server to take over', async () => {
    const seen = await deployment.primarySeenBy(replicas.at(-1) ?? 0)
    if (seen === primary) throw new Error(`server ${primary} is still the primary`)
    return seen
  })
  if (fault === 'cut') servers.network.heal()
  else await servers.start(primary)
  return [...events, `server ${successor} took over`]
}

/** The replica goes on as soon as the primary is dead, so it can take part in the election. */
async function pauseAndKill(ms: number, scene: Scene): Promise<string> {
  const { servers, deployment, writers, primary, replicas } = scene
  const [replica = 0] = replicas
  // A signal alone holds nothing back: the kernel would keep the primary's bytes until the replica reads them.
  await servers.network.cutOff(replica)
  servers.signal(replica, 'SIGSTOP')
  const sentBefore = writers.attempts
  await sleep(ms)
  await servers.kill(primary)
  const { size } = writers.acknowledged
  servers.signal(replica, 'SIGCONT')
  const length = await servers.retry('the paused replica', () => deployment.lengthAt(replica))
  servers.network.heal()
  if (length > sentBefore)
    throw new Error(
      `the paused replica has ${length} writes; ${sentBefore} were sent before the pause`,
    )
  return `paused replica ${replica} had ${length} writes when ${size} were acknowledged`
}
