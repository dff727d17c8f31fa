// The soak: all workloads and a backup at once, under one fault after another, and then a compared restore.
//
// The seed decides the faults, their nodes and their lengths. Real time decides the rest, so no run repeats exactly.

import { Prng } from '../../sim/prng.ts'
import { Backup } from './backup.ts'
import { FAULTS, type Fault, type FaultName } from './faults.ts'
import { awaitCaughtUp, checkReplicas } from './replicas.ts'
import { KiB, MiB, Stage, type StageOptions } from './stage.ts'
import { Usage } from './usage.ts'
import type { Tags, Workload } from './workload.ts'
import { backlogs } from './workloads/backlogs.ts'
import { batches } from './workloads/batches.ts'
import { counters } from './workloads/counters.ts'
import { delays } from './workloads/delays.ts'
import { extents } from './workloads/extents.ts'
import { histories } from './workloads/histories.ts'
import { jobs } from './workloads/jobs.ts'
import { journals } from './workloads/journals.ts'
import { lateOutcomes } from './workloads/late-outcomes.ts'
import { moves } from './workloads/moves.ts'
import { pubsub } from './workloads/pubsub.ts'
import { scripts } from './workloads/scripts.ts'
import { tenants } from './workloads/tenants.ts'

const WORKLOADS: Readonly<Record<string, Workload>> = {
  backlogs,
  scripts,
  extents,
  delays,
  counters,
  batches,
  jobs,
  tenants,
  journals,
  lateOutcomes,
  pubsub,
  histories,
  moves,
}

/** Small files, so that a modest load makes snapshots, extents and compactions all the time. */
const SETTINGS = {
  shards: 6,
  storage: {
    segment_bytes: 2 * MiB,
    snapshot_log_bytes: MiB,
    log_tail_bytes: 64 * KiB,
    extent_bytes: 128 * KiB,
    extent_cache_bytes: 512 * KiB,
    scrub_ms: 10_000,
  },
}
const FAULT_MS_MIN = 1_500
const FAULT_MS_MAX = 25_000

export type SoakOptions = Pick<StageOptions, 'say' | 'signal'> & {
  readonly minutes: number
  readonly seed: number
  /** Faults to leave out. */
  readonly without?: readonly string[] | undefined
}

export function soak(options: SoakOptions): Promise<void> {
  const { minutes, seed } = options
  const form = { ...options, settings: SETTINGS, hasSwitchboard: true, hasLoopDisk: true }
  return Stage.run(form, async stage => {
    stage.note(`a soak of ${minutes} min with seed ${seed}, in ${stage.directory}`)
    const random = new Prng(`${seed}`)
    const tags = await tagsOf(stage)
    stage.note(`the shards have ${tags.fixed.join(' ')}, and ${tags.moving} moves`)
    const [backup, usage] = [new Backup(stage), new Usage(stage)]
    await backup.start()
    const checks = new Map<string, () => Promise<string>>()
    for (const [name, start] of Object.entries(WORKLOADS))
      checks.set(name, await start(stage, tags, random.fork(name)))

    await usage.sample()
    stage.note(`faults: ${await runFaults(stage, tags, usage, options)}`)
    stage.note(`usage between faults:\n${usage.table}`)
    await stage.stopLoops()

    for (const [name, check] of checks) stage.note(`${name}: ${await check()}`)
    stage.note(`replicas: ${await checkReplicas(stage)}`)
    stage.note(`restore: ${await backup.compareRestore()}`)
    stage.note(`usage: ${usage.check(minutes)}`)
    stage.note(
      `passed; the test itself took ${Math.round(process.resourceUsage().maxRSS / KiB)} MiB`,
    )
  })
}

async function tagsOf({ cluster }: Stage): Promise<Tags> {
  const fixed = (await cluster.keyOfEachShard('t')).map(key => `{${key}}`)
  const [moving] = await cluster.keyOfEachShard('moving')
  return { fixed, moving: `{${moving}}` }
}

/** Each possible fault once, in a random order, and then again. */
function* dealFaults(stage: Stage, without: readonly string[], random: Prng): Generator<FaultName> {
  const names = (Object.keys(FAULTS) as FaultName[]).filter(name => {
    const { needsLoopDisk }: Fault = FAULTS[name]
    const why = without.includes(name) ? '--without names it' : needsLoopDisk && stage.disk
    if (typeof why === 'string') stage.note(`${name} is left out: ${why}`)
    return typeof why !== 'string'
  })
  if (names.length === 0) throw new Error('no fault is left')
  for (;;) yield* random.shuffle(names)
}

async function runFaults(
  stage: Stage,
  tags: Tags,
  usage: Usage,
  options: SoakOptions,
): Promise<string> {
  const { minutes, seed, without = [] } = options
  const end = performance.now() + minutes * 60_000
  // A short run has short faults, so that it has several.
  const longestMs = Math.max(FAULT_MS_MIN, Math.min(FAULT_MS_MAX, minutes * 6_000))
  let [count, slowestMs] = [0, 0]
  for (const name of dealFaults(stage, without, new Prng(`${seed}/faults`))) {
    count += 1
    const random = new Prng(`${seed}/fault ${count}`)
    const node = stage.cluster.node(random.pick(FAULTS[name].nodes))
    const [ms, calmMs] = [random.logBetween(FAULT_MS_MIN, longestMs), random.below(longestMs / 5)]
    stage.note(`fault ${count}: ${name} of n${node.number} for ${ms} ms`)
    const hold = (): Promise<void> => stage.rest(ms).then(() => stage.awaitWrites())
    await FAULTS[name].run({ stage, node, random, hold })
    const healedAt = performance.now()
    await awaitCaughtUp(stage, tags.fixed)
    const behindMs = Math.round(performance.now() - healedAt)
    await stage.rest(calmMs)
    await stage.awaitWrites()
    const write = stage.takeSlowestWrite()
    slowestMs = Math.max(slowestMs, write.ms)
    stage.note(`  over: slowest write ${write.ms} ms (${write.name}), caught up in ${behindMs} ms`)
    await usage.sample()
    if (performance.now() > end) break
  }
  return `${count}, and the slowest write took ${slowestMs} ms`
}
