// A campaign: frameworks work side by side on three servers while their leader is killed, cut off and paused.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { Connection } from '../../../chaos/connection.ts'
import { environmentOf } from '../targets.ts'
import { Crew } from './crew.ts'
import { type Deploy, type Deployment, QUEUE, SERVERS } from './deployment.ts'
import { type Fault, runFaults } from './faults.ts'
import type { Participant } from './participants.ts'
import { DELAY_MS, DELAYED_EVERY, judge, type Verdict } from './verdict.ts'

/** Keys expire meanwhile, so the servers are asked until they agree. */
const CHECKSUMS_MS_MAX = 60_000

export type Plan = {
  readonly deploy: Deploy
  /** They are installed. */
  readonly participants: readonly Participant[]
  readonly seconds: number
  /** Jobs a second, for each framework. */
  readonly rate: number
  /** How long the workers get afterwards for jobs that have not run. */
  readonly drainSeconds: number
  /** Gets the journals, the output of the programs, and the times of the faults. */
  readonly directory: string
  tell(text: string): void
}

export type Outcome = {
  readonly faults: readonly Fault[]
  readonly rows: readonly { name: string; restarts: number; verdict: Verdict }[]
  /** Of each server's data at the end. */
  readonly checksums: readonly string[]
}

export async function runCampaign(plan: Plan): Promise<Outcome> {
  // The handlers of `exit` end the programs.
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(130))
  let outcome: Outcome = { faults: [], rows: [], checksums: [] }
  await plan.deploy(async deployment => {
    const crews = plan.participants.map((participant, i) =>
      crewOf(plan, deployment, participant, i),
    )
    const kill = () => {
      for (const crew of crews) crew.kill()
    }
    process.once('exit', kill)
    try {
      outcome = await conduct(plan, deployment, crews)
    } finally {
      await Promise.all(crews.map(crew => crew.stop()))
      process.off('exit', kill)
    }
  })
  return outcome
}

function crewOf(plan: Plan, { mode, ports }: Deployment, participant: Participant, index: number) {
  const database = mode === 'cluster' ? 0 : index
  return new Crew(participant, plan.directory, {
    ...environmentOf({ mode, ports, database }, QUEUE.prefix),
    CAMPAIGN_RATE: String(Math.min(plan.rate, participant.rateMax ?? plan.rate)),
    CAMPAIGN_DELAYED_EVERY: String(DELAYED_EVERY),
    CAMPAIGN_DELAY_MS: String(DELAY_MS),
  })
}

async function conduct(plan: Plan, deployment: Deployment, crews: Crew[]): Promise<Outcome> {
  await deployment.awaitLeader()
  await Promise.all(crews.map(crew => crew.start()))
  const faults = await runFaults(deployment, plan.seconds * 1000, plan.tell)
  writeFileSync(join(plan.directory, 'faults.json'), JSON.stringify(faults))

  await Promise.all(
    crews.map(async crew => {
      // The verdict tells if there is none.
      await crew.awaitProgress(faults.at(-1)?.to ?? 0).catch(() => {})
      await crew.stopProducer()
    }),
  )
  plan.tell(`the workers get up to ${plan.drainSeconds} s for the remaining jobs`)
  const end = Date.now() + plan.drainSeconds * 1000
  const isBusy = ({ journal }: Crew) => journal.jobs.some(({ runs }) => runs.length === 0)
  while (Date.now() < end && crews.some(isBusy)) await sleep(500)
  await Promise.all(crews.map(crew => crew.finish()))

  const rows = crews.map(({ participant: { name, habits }, journal, restarts }) => ({
    name,
    restarts,
    verdict: judge(journal, faults, habits),
  }))
  return { faults, rows, checksums: await checksumsOf(deployment) }
}

async function checksumsOf(deployment: Deployment): Promise<string[]> {
  const end = Date.now() + CHECKSUMS_MS_MAX
  for (;;) {
    const checksums = await Promise.all(
      SERVERS.map(server => checksumAt(deployment.portOf(server))),
    )
    if (new Set(checksums).size === 1 || Date.now() > end) return checksums
    await sleep(200)
  }
}

async function checksumAt(port: number): Promise<string> {
  const connection = await Connection.open(port)
  try {
    // A node with slots then includes the shards that it follows. Other servers refuse it, and need none.
    await connection.ask(['READONLY'])
    const checksum = await connection.ask(['DEBUG', 'DIGEST'], CHECKSUMS_MS_MAX)
    if (typeof checksum === 'string' && /[^0]/.test(checksum)) return checksum
    throw new Error(`port ${port} has no checksum: ${JSON.stringify(checksum)}`)
  } finally {
    connection.close()
  }
}
