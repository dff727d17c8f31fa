// Backups of three nodes: what the agent costs their writes, how old its newest point gets, and the time of a restore.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { PROGRAM } from '../test/support/program.ts'
import { type Context, startCluster } from './bench-context.ts'
import type { Cluster } from './cluster.ts'
import { cpuSeconds, pause, peakMiBOf, Service } from './processes.ts'
import { least, makeRow, most, type RowFacts } from './report.ts'
import { quantileOf, ratios } from './statistics.ts'
import { HEX_BYTES, StreamWriter } from './stream-writer.ts'

const MIB = 1024 * 1024
/** `intervalMs` is the agent's default. */
const FULL = { intervalMs: 10_000, baseMiB: 1024, logMiB: 256 }
const QUICK = { intervalMs: 1_000, baseMiB: 32, logMiB: 8 }
/** An interval, and a share of the time that the last round of the agent needs to end. */
const WITH_ROUND = 1.1
const STREAMS = 12
const CONNECTIONS = 48
const PIPELINE = 16
const FILL_PIPELINE = 500
/** So that later rounds do not pay for larger snapshots. */
const TRIM = ['MAXLEN', '~', '10000']
const WRITES_A_SECOND = 20_000
const TICK_MS = 10
const SAMPLE_MS = 200
const START_SECONDS = 60

type Sizes = typeof FULL
type Site = { readonly cluster: Cluster; readonly store: string }
type Writes = { readonly perSecond: number; readonly p99Ms: number }
type Figure = Omit<RowFacts, 'phase' | 'judged'>

export async function backupPhase(context: Context): Promise<void> {
  const sizes = context.isQuick ? QUICK : FULL
  const store = join(context.directory, 'backup-store')
  const onCluster = async <T>(name: string, work: (site: Site) => Promise<T>): Promise<T> => {
    context.say(name)
    const cluster = await startCluster(context, `backup-${name}`)
    try {
      return await work({ cluster, store })
    } finally {
      await cluster.stop()
      rmSync(cluster.dataDir, { recursive: true, force: true })
    }
  }
  const report = (figures: readonly Figure[]): void => {
    for (const { ours, peer, ...rest } of figures) {
      const judged = peer === undefined ? ours : ratios(ours, peer)
      context.row(makeRow({ phase: 'backup', ours, ...(peer && { peer }), judged, ...rest }))
    }
    rmSync(store, { recursive: true, force: true })
  }
  report(
    await onCluster('writes', async site => [
      ...(await costOfAgent(site, sizes, context)),
      ...(await underSteadyWrites(site, sizes)),
    ]),
  )
  const lengths = await onCluster('source', site => fillAndBackUp(site, sizes))
  report(await onCluster('target', site => restore(site, sizes, lengths)))
}

function startTool({ cluster, store }: Site, words: string, ...flags: string[]): Service {
  const args = [PROGRAM, ...words.split(' '), store, '--address', cluster.grpcAddress(1), ...flags]
  return new Service(`slotcast ${words}`, process.execPath, args)
}

async function succeeded(tool: Service): Promise<void> {
  if ((await tool.ended) !== 0) throw new Error(`${tool.name} has failed:\n${tool.output}`)
}

/** Runs `work` from just after a round of an agent that has nothing to catch up on. */
async function withAgent<T>(
  site: Site,
  sizes: Sizes,
  work: (agent: Service) => Promise<T>,
): Promise<T> {
  // This also drops the pins, which would otherwise burden the rounds without an agent.
  const catchUp = () => succeeded(startTool(site, 'backup now', '--sparse'))
  await catchUp()
  const flags = ['--every', `${sizes.intervalMs}ms`, '--verify-every', '0']
  const agent = startTool(site, 'backup run', ...flags)
  await agent.until(() => agent.output.includes('can restore'), START_SECONDS)
  const result = await work(agent)
  await agent.stop()
  // An agent that does not do its work costs little.
  if (/failed|gap|could not/.test(agent.output)) throw new Error(`the agent says:\n${agent.output}`)
  await succeeded(agent)
  await catchUp()
  return result
}

/** Runs `work` on each of `count` connections, which share the streams evenly. */
function onWriters<T>(
  cluster: Cluster,
  count: number,
  trim: readonly string[],
  work: (writer: StreamWriter) => Promise<T>,
): Promise<T[]> {
  return Promise.all(
    Array.from({ length: count }, (_, i) => {
      const writer = new StreamWriter(cluster, `stream:${i % STREAMS}`, trim)
      return work(writer).finally(() => writer.close())
    }),
  )
}

async function saturate(cluster: Cluster, ms: number): Promise<Writes> {
  const from = performance.now()
  const latencies: number[] = []
  await onWriters(cluster, CONNECTIONS, TRIM, async writer => {
    // Connects, which is no part of a latency.
    await writer.length()
    for (let sent = performance.now(); sent < from + ms; sent = performance.now()) {
      await writer.add(PIPELINE)
      latencies.push(performance.now() - sent)
    }
  })
  const seconds = (performance.now() - from) / 1000
  return { perSecond: (latencies.length * PIPELINE) / seconds, p99Ms: quantileOf(latencies, 0.99) }
}

async function costOfAgent(site: Site, sizes: Sizes, { plan }: Context): Promise<Figure[]> {
  const round = () => saturate(site.cluster, 2 * sizes.intervalMs * WITH_ROUND)
  await saturate(site.cluster, plan.warmUpSeconds * 1000)
  const beside: Writes[] = []
  const alone: Writes[] = []
  for (let i = 0; i < plan.rounds; i += 1) {
    beside.push(await withAgent(site, sizes, round))
    alone.push(await round())
  }
  const both = (name: keyof Writes) => ({
    ours: beside.map(writes => writes[name]),
    peer: alone.map(writes => writes[name]),
  })
  return [
    { what: 'XADD with an agent : without', unit: '/s', ...both('perSecond'), bound: least(0.9) },
    { what: 'p99 with an agent : without', unit: 'ms', ...both('p99Ms'), bound: most(1.2) },
  ]
}

function underSteadyWrites(site: Site, sizes: Sizes): Promise<Figure[]> {
  return withAgent(site, sizes, async agent => {
    const cpuBefore = cpuSeconds(agent.pid)
    const from = performance.now()
    const elapsed = (): number => performance.now() - from
    const ms = 3 * sizes.intervalMs * WITH_ROUND
    let written = 0
    const writing = onWriters(site.cluster, STREAMS, TRIM, async writer => {
      for (let sent = 0; elapsed() < ms; await pause(TICK_MS)) {
        const due = Math.floor((elapsed() * WRITES_A_SECOND) / STREAMS / 1000) - sent
        if (due > 0) await writer.add(due)
        sent += due
        written += due
      }
    })
    const ages: number[] = []
    const sample = async (): Promise<void> => {
      for (; elapsed() < ms; await pause(SAMPLE_MS))
        ages.push(...(await site.cluster.metric('slotcast_backup_age_seconds')))
    }
    await Promise.all([writing, sample()])
    const percent = (100 * (cpuSeconds(agent.pid) - cpuBefore)) / (elapsed() / 1000)
    return [
      {
        what: `largest age at ${WRITES_A_SECOND} writes a second`,
        unit: 's',
        ours: [Math.max(...ages)],
        bound: most(15),
        note: `${Math.round((written * 1000) / elapsed())} a second were written`,
      },
      { what: 'CPU time of the agent at that rate', unit: '%', ours: [percent] },
    ]
  })
}

const lengthsIn = (cluster: Cluster): Promise<number[]> =>
  onWriters(cluster, STREAMS, [], writer => writer.length())

/** @returns the lengths of the streams */
async function fillAndBackUp(site: Site, { baseMiB, logMiB }: Sizes): Promise<number[]> {
  const fill = (mib: number): Promise<unknown> =>
    onWriters(site.cluster, STREAMS, [], async writer => {
      for (let left = Math.ceil((mib * MIB) / HEX_BYTES / STREAMS); left > 0; left -= FILL_PIPELINE)
        await writer.add(Math.min(left, FILL_PIPELINE))
    })
  await fill(baseMiB)
  await succeeded(startTool(site, 'backup now', '--full'))
  await fill(logMiB)
  await succeeded(startTool(site, 'backup now'))
  return lengthsIn(site.cluster)
}

async function restore(site: Site, sizes: Sizes, lengths: readonly number[]): Promise<Figure[]> {
  const from = performance.now()
  const tool = startTool(site, 'restore')
  const peakMiB = await peakMiBOf(tool)
  await succeeded(tool)
  const seconds = (performance.now() - from) / 1000
  const restored = await lengthsIn(site.cluster)
  if (restored.join() !== lengths.join())
    throw new Error(`the streams had the lengths ${lengths}, and now have ${restored}`)
  const what = `restore of ${sizes.baseMiB} MiB in bases and ${sizes.logMiB} MiB of log`
  return [
    { what, unit: 's', ours: [seconds], bound: most(120) },
    { what: 'restore: memory of the tool', unit: 'MiB', ours: [peakMiB] },
  ]
}
