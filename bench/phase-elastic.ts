// The latency of writes while a cluster goes from three nodes to five and back, beside that of before.
//
// The timed writers have a process of their own. This one runs the steps, and further writers with their consumers and
// subscribers. Nodes and `ctl` run compiled, as for users.

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { LocalCluster } from '../test/chaos/cluster.ts'
import { elasticSteps, running, spreadTags, startLoad } from '../test/chaos/elastic-steps.ts'
import type { Context } from './bench-context.ts'
import { AS_STARTED } from './cluster.ts'
import type { Task, Writes } from './paced-writers.ts'
import { pause } from './processes.ts'
import { makeRow, most } from './report.ts'
import { medianOf, quantileOf, ratios } from './statistics.ts'

/** Five new nodes and their clients must not fill two cores. */
const PER_SECOND = 200
/** Between two writes of each of the 18 writers whose entries are consumed. */
const PAUSE_MS = 250
const BEFORE = 'before'
const ALL = 'all steps'

type Sample = {
  readonly writes: readonly Writes[]
  /** Time of all cores, in ms. */
  readonly busyMs: number
  readonly allMs: number
}

export async function elasticPhase(context: Context): Promise<void> {
  const rounds: Map<string, Sample>[] = []
  for (let round = 0; round < context.plan.rounds; round += 1) {
    const options = { ...AS_STARTED, parent: context.directory }
    await LocalCluster.run(options, async cluster => {
      const writers = fork(join(import.meta.dirname, 'paced-writers.ts'))
      try {
        rounds.push(await measure(context, cluster, writers))
      } finally {
        writers.kill()
      }
    })
  }
  const samples = (what: string) => rounds.map(round => round.get(what) as Sample)
  const before = samples(BEFORE).map(sample => latency(sample, 0.99))
  for (const what of rounds[0]?.keys() ?? []) {
    const ours = samples(what).map(sample => latency(sample, 0.99))
    context.row(
      makeRow({
        phase: 'elastic',
        what: `p99 of XADD, ${what}`,
        unit: 'ms',
        ours,
        peer: before,
        judged: ratios(ours, before),
        ...(what === ALL && { bound: most(3) }),
        note: describe(samples(what)),
      }),
    )
  }
}

async function measure(
  { plan }: Context,
  cluster: LocalCluster,
  writers: ChildProcess,
): Promise<Map<string, Sample>> {
  const ask = async (message: Task | 'writes'): Promise<Writes> => {
    writers.send(message)
    const [writes] = (await once(writers, 'message', { signal: AbortSignal.timeout(60_000) })) as [
      Writes,
    ]
    if (writes.errors.length > 0) throw new Error(writes.errors[0])
    return writes
  }
  const load = await startLoad(cluster, PAUSE_MS)
  const during = async (work: () => Promise<unknown>): Promise<Sample> => {
    const from = coreTimes()
    await work()
    await load.goesOn()
    const to = coreTimes()
    return { writes: [await ask('writes')], busyMs: to.busy - from.busy, allMs: to.all - from.all }
  }
  try {
    await ask({
      seeds: running(cluster).map(number => cluster.grpcAddress(number)),
      respPorts: running(cluster).map(number => cluster.respPort(number)),
      tags: spreadTags(),
      perSecond: PER_SECOND,
    })
    await during(() => pause(2 * plan.warmUpSeconds * 1000))
    const before = await during(() => pause(3 * plan.seconds * 1000))
    const steps = new Map<string, Sample>()
    for (const [what, work] of elasticSteps(cluster, load)) steps.set(what, await during(work))
    await load.verify()
    return new Map([[BEFORE, before], ...steps, [ALL, [...steps.values()].reduce(sum)]])
  } finally {
    await load.close()
  }
}

function sum(a: Sample, b: Sample): Sample {
  return {
    writes: [...a.writes, ...b.writes],
    busyMs: a.busyMs + b.busyMs,
    allMs: a.allMs + b.allMs,
  }
}

function coreTimes(): { readonly busy: number; readonly all: number } {
  const times = cpus().map(({ times }) => times)
  const busy = times.reduce((ms, { user, nice, sys, irq }) => ms + user + nice + sys + irq, 0)
  return { busy, all: times.reduce((ms, { idle }) => ms + idle, busy) }
}

function latency({ writes }: Sample, part: number): number {
  return quantileOf(
    writes.flatMap(({ client, ioredis }) => [...client, ...ioredis]),
    part,
  )
}

/** Medians of the rounds. */
function describe(samples: readonly Sample[]): string {
  const median = (of: (sample: Sample) => number): string => medianOf(samples.map(of)).toFixed(1)
  const p99 = (field: 'client' | 'ioredis' | 'late'): string =>
    median(({ writes }) =>
      quantileOf(
        writes.flatMap(each => each[field]),
        0.99,
      ),
    )
  return [
    `p50 ${median(sample => latency(sample, 0.5))}, longest ${median(sample => latency(sample, 1))}`,
    `p99 of the client ${p99('client')}, of ioredis ${p99('ioredis')}, of the writers' own delay ${p99('late')}`,
    `cores ${median(({ busyMs, allMs }) => (100 * busyMs) / allMs)} % busy`,
  ].join('; ')
}
