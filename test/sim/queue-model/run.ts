// One seed of the queue model. It has two halves, each on a cluster of its own: services that share queues
// (services-run.ts), and jobs with steps, sleeps, signals and children (journals/run.ts).

import type { RunOptions, RunResult } from '../run.ts'
import { runJournals } from './journals/run.ts'
import { runServices } from './services-run.ts'

export function runSeed(seed: number, options: RunOptions = {}): RunResult {
  const first = runServices(seed, options)
  if (first.failure !== null) return first
  const second = runJournals(seed, options)
  const counts = new Map(first.counts)
  for (const [what, count] of second.counts) counts.set(what, (counts.get(what) ?? 0) + count)
  return {
    ...second,
    digest: `${first.digest} ${second.digest}`,
    events: first.events + second.events,
    virtualMs: first.virtualMs + second.virtualMs,
    operations: first.operations + second.operations,
    succeeded: first.succeeded + second.succeeded,
    counts,
  }
}
