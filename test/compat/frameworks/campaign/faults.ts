// The faults of a campaign, and their times.

import { setTimeout as sleep } from 'node:timers/promises'
import { type Deployment, SERVERS } from './deployment.ts'
import type { Span } from './journal.ts'

export type FaultKind = 'kill' | 'cut' | 'pause' | 'restart'

/** It lasts until all servers serve again. */
export type Fault = Span & { readonly kind: FaultKind }

const ROUND: readonly FaultKind[] = ['kill', 'cut', 'pause', 'kill']
const EVERY_MS = 15_000
const LASTS_MS_MAX = 5_000

/** One fault each 15 s, and every kind at least once. One in the middle restarts all servers. */
export function planFaults(ms: number): FaultKind[] {
  const count = Math.max(ROUND.length, Math.floor(ms / EVERY_MS) - 1)
  const restart = Math.max(ROUND.length - 1, Math.floor(count / 2))
  return Array.from({ length: count }, (_, i) =>
    i === restart ? 'restart' : (ROUND[i % ROUND.length] ?? 'kill'),
  )
}

/** Breaks the leader again and again for `ms`. It takes longer if the servers are slow to recover. */
export async function runFaults(
  deployment: Deployment,
  ms: number,
  tell: (text: string) => void,
): Promise<Fault[]> {
  const plan = planFaults(ms)
  const everyMs = ms / (plan.length + 1)
  const start = Date.now()
  const faults: Fault[] = []
  for (const [i, kind] of plan.entries()) {
    // The random part keeps faults from meeting the timers of a framework always in the same phase.
    const due = start + (i + 1 - Math.random() / 10) * everyMs
    await sleep(Math.max(due - Date.now(), everyMs / 5))
    const leader = await deployment.awaitLeader()
    const from = Date.now()
    tell(`${Math.round((from - start) / 1000)} s: ${kind}, server ${leader} leads`)
    await inflict(deployment, kind, leader, Math.min(LASTS_MS_MAX, everyMs * 0.6))
    await deployment.awaitLeader()
    faults.push({ kind, from, to: Date.now() })
  }
  await sleep(Math.max(start + ms - Date.now(), everyMs / 5))
  return faults
}

async function inflict(deployment: Deployment, kind: FaultKind, leader: number, ms: number) {
  switch (kind) {
    case 'kill':
      await deployment.kill(leader)
      await sleep(ms)
      return deployment.start(leader)
    case 'cut':
      deployment.cutOff(leader)
      await sleep(ms)
      return deployment.heal()
    case 'pause':
      deployment.signal(leader, 'SIGSTOP')
      await sleep(ms)
      return deployment.signal(leader, 'SIGCONT')
    case 'restart':
      await Promise.all(SERVERS.map(server => deployment.kill(server)))
      for (const server of SERVERS) deployment.start(server)
  }
}
