// What ids cost: millions of jobs pass through one node of 2 GiB, which is killed on the way, or wait in it.

import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { flagsFor } from '../src/config/memory-plan.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import type { Context } from './bench-context.ts'
import { expectCount } from './contender.ts'
import { peaksMiB, series, until } from './history-nodes.ts'
import { MIB } from './history-plan.ts'
import { IDS_QUEUE, IdsLoad } from './ids-load.ts'
import { untilCalm } from './processes.ts'
import { makeRow, most } from './report.ts'

export const IDS_PARTS = ['done', 'backlog']
const MEMORY_MIB = 2_048
const NODE = {
  nodes: 1,
  flags: flagsFor(MEMORY_MIB * MIB, null),
  node: { memory_bytes: MEMORY_MIB * MIB },
  settings: { storage: { segment_bytes: '64mb' } },
}
const SAMPLES = 2_000
/** The node is killed after each of these tenths of the jobs. */
const KILLS = [3, 7]
/** This share of the jobs is added at the end, to count its reads. */
const NEW_SHARE = 1 / 20
const WAIT_MS = 30 * 60_000

type Site = { readonly context: Context; readonly cluster: LocalCluster; readonly load: IdsLoad }

export async function idsPhase(context: Context): Promise<void> {
  for (const part of context.ids.parts)
    await LocalCluster.run({ ...NODE, parent: context.directory }, async cluster => {
      const load = new IdsLoad(cluster)
      await load.ask('XJOB', 'DEFINE', IDS_QUEUE, '{}')
      await (part === 'done' ? passThrough : backlog)({ context, cluster, load })
    })
}

function report(
  { context }: Site,
  what: string,
  value: number,
  unit: string,
  limit?: number,
): void {
  const bound = limit === undefined ? {} : { bound: most(limit) }
  context.say(`${what}: ${value.toFixed(2)} ${unit}`)
  context.row(makeRow({ phase: 'ids', what, unit, ours: [value], judged: [value], ...bound }))
}

async function metric({ cluster }: Site, name: string): Promise<number> {
  return [...(await series(cluster, 1, name)).values()].reduce((sum, each) => sum + each)
}

/** All that the node uses, with its caches. */
async function usedBytes({ context, cluster, load }: Site): Promise<number> {
  await untilCalm([cluster.node(1).pid])
  await load.ask('MEMORY', 'PURGE')
  const info = await load.ask('INFO', 'memory')
  const parts = info.matchAll(/used_memory_(entries|cache|clients|rest):(\d+)/g)
  const shown = Array.from(parts, ([, name, bytes]) => `${name} ${Math.round(Number(bytes) / MIB)}`)
  context.say(`MiB in use: ${shown.join(', ')}`)
  return Number(/used_memory:(\d+)/.exec(info)?.[1])
}

/** Kills the node. @returns the seconds from its start until it has applied its log, and takes a write */
async function restart({ cluster, load }: Site): Promise<number> {
  await cluster.node(1).kill()
  const since = performance.now()
  cluster.node(1).start()
  await until('the node is back', WAIT_MS, async () => {
    await load.ask('XACK', IDS_QUEUE, 'workers', '0-1')
    return true
  })
  return (performance.now() - since) / 1_000
}

/** The batch that is on its way is sent again afterwards, and must be added once. @returns see `restart` */
async function killDuringAdd(site: Site): Promise<number> {
  const { load } = site
  const adding = load.addUpTo(load.added + 5_000).catch(() => {})
  await sleep(5)
  const seconds = await restart(site)
  site.context.say(`killed, and back after ${seconds.toFixed(1)} s`)
  await adding
  return seconds
}

/** What the node has written for the snapshots that its log reports, over all its starts. */
function snapshotBytes({ cluster }: Site): number {
  const log = readFileSync(cluster.node(1).logPath, 'latin1')
  const taken = log.matchAll(/"writtenBytes":(\d+),"msg":"snapshot taken"/g)
  return Array.from(taken, ([, bytes]) => Number(bytes)).reduce((sum, each) => sum + each, 0)
}

async function passThrough(site: Site): Promise<void> {
  const { context, cluster, load } = site
  const { jobs } = context.ids
  const emptySeconds = await restart(site)
  const emptyBytes = await usedBytes(site)
  let peak = 0
  const busySeconds: number[] = []
  for (let tenth = 1; tenth <= 10; tenth += 1) {
    const [since, before] = [performance.now(), load.done]
    await load.passUpTo(Math.max(load.added, Math.ceil((jobs * tenth) / 10)))
    const rate = ((load.done - before) / (performance.now() - since)) * 1_000
    peak = Math.max(peak, peaksMiB(cluster)[0] as number)
    context.say(
      `${load.done} jobs done, ${Math.round(rate)} a second, peak of ${Math.round(peak)} MiB`,
    )
    if (KILLS.includes(tenth)) busySeconds.push(await killDuringAdd(site))
  }
  expectCount('done jobs', await load.figure('done'), load.added)
  expectCount('ids', await load.figure('ids'), load.added)
  report(site, 'memory for an id', ((await usedBytes(site)) - emptyBytes) / jobs, 'bytes', 12)
  report(site, 'disk for a job with a result', (await load.figure('ids-disk')) / jobs, 'bytes')
  report(site, 'peak resident memory', peak, 'MiB', MEMORY_MIB)
  report(site, 'snapshots written for a job', snapshotBytes(site) / jobs, 'bytes')
  const slowest = Math.max(...busySeconds) - emptySeconds
  report(site, 'the slowest restart under load is slower by', slowest, 's', 5)
  report(site, 'a restart is slower by', (await restart(site)) - emptySeconds, 's', 5)
  await countReads(site)
  await load.checkSamples(SAMPLES)
  await load.workUpTo(load.added)
  await timeSweep(site, 'dropping records', async () => (await load.figure('ids-disk')) === 0)
}

/** After a restart the cache is empty, so each look at an old record is a miss. */
async function countReads(site: Site): Promise<void> {
  const { load } = site
  const count = Math.ceil(load.added * NEW_SHARE)
  const reads = async (): Promise<number> =>
    (await metric(site, 'extent_cache_misses_total')) +
    (await metric(site, 'extent_unforeseen_reads_total'))
  const before = await reads()
  await load.addUpTo(load.added + count)
  const rate = (((await reads()) - before) / count) * 10_000
  report(site, 'reads from disk for 10,000 new ids', rate, 'reads', 1)
}

async function backlog(site: Site): Promise<void> {
  const { context, cluster, load } = site
  const emptyBytes = await usedBytes(site)
  await load.addUpTo(context.ids.jobs)
  report(site, 'memory for the backlog', ((await usedBytes(site)) - emptyBytes) / MIB, 'MiB', 250)
  await restart(site)
  await load.checkSamples(SAMPLES)
  const hasCopiedAll = async (): Promise<boolean> => (await firstNumber(load)) >= load.added
  await timeSweep(site, 'copying records', hasCopiedAll, 86_000_000)
  await load.workUpTo(Math.floor(load.added / 2))
  await load.checkSamples(SAMPLES)
  await load.workUpTo(load.added)
  await load.checkSamples(SAMPLES)
  expectCount('done jobs', await load.figure('done'), load.added)
  const unforeseen = await metric(site, 'extent_unforeseen_reads_total')
  report(site, 'reads that have blocked the node', unforeseen, 'reads')
  report(
    site,
    'peak resident memory while working',
    peaksMiB(cluster)[0] as number,
    'MiB',
    MEMORY_MIB,
  )
}

/** The number of the oldest record in the table. */
async function firstNumber(load: IdsLoad): Promise<number> {
  const reply = await load.ask('XRANGE', `{${IDS_QUEUE}}:@jobs`, '-', '+', 'COUNT', 1)
  return Number(/\n\d{13}-(\d+)\r/.exec(reply)?.[1])
}

/** Shortens the ids, which makes the sweep go through the whole table. The slow log times its steps. */
async function timeSweep(
  site: Site,
  what: string,
  isOver: () => Promise<boolean>,
  ms = 1,
): Promise<void> {
  const { load } = site
  await load.ask('CONFIG', 'SET', 'slowlog-log-slower-than', 1_000)
  await load.ask('CONFIG', 'SET', 'slowlog-max-len', 1_024)
  await load.ask('XJOB', 'SHORTEN', IDS_QUEUE, ms)
  const since = performance.now()
  const steps = new Map<string, number>()
  await until('the sweep has ended', WAIT_MS, async () => {
    await sleep(200)
    const isLast = await isOver()
    const log = await load.ask('SLOWLOG', 'GET', 256)
    for (const [, id = '', us] of log.matchAll(
      /:(\d+)\r\n:\d+\r\n:(\d+)\r\n\*3\r\n\$18\r\nslotcast/g,
    ))
      steps.set(id, Number(us) / 1_000)
    return isLast
  })
  const times = [...steps.values()].sort((a, b) => a - b)
  if (times.length === 0) throw new Error('the slow log has no step of the sweep')
  const seconds = ((performance.now() - since) / 1_000).toFixed(0)
  site.context.say(
    `${times.length} steps of over 1 ms in ${seconds} s, with a median of ${times[times.length >> 1]} ms`,
  )
  report(site, `the longest step of the sweep, ${what}`, times.at(-1) as number, 'ms', 25)
}
