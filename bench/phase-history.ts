// One stream that is far larger than the memory of its three nodes: appending, restarts, a replay, and catching up.
//
// All parts use the same stream, since filling it takes most of the time. NATS gets the disk after the nodes.

import { join } from 'node:path'
import { flagsFor } from '../src/config/memory-plan.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import type { Context } from './bench-context.ts'
import { Appender } from './history-append.ts'
import { Bystander } from './history-bystander.ts'
import { natsReplay } from './history-nats.ts'
import { catchUp, peaksMiB, restart, until, writtenBytes } from './history-nodes.ts'
import { batchOf, dropPageCache, MIB, type Reader, STALL_MS, tenthOf } from './history-plan.ts'
import { type History, replay } from './history-replay.ts'
import { hasNats } from './nats.ts'
import { pause } from './processes.ts'
import { ask } from './redis.ts'
import { least, makeRow, most, type RowFacts } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

const MEMORY_MIB = 512
const NODES = {
  flags: flagsFor(MEMORY_MIB * MIB, null),
  node: { memory_bytes: MEMORY_MIB * MIB },
  // The default, which tests lower. It bears on the bytes that are written.
  settings: { storage: { segment_bytes: '64mb' } },
}
const RESTARTS = 3
const WARM_UP_MIB = 64
const NEIGHBOURS_GIB_MAX = 0.5

type Site = {
  readonly context: Context
  readonly cluster: LocalCluster
  readonly key: string
  /** A key of another shard. */
  readonly otherKey: string
  readonly appender: Appender
}

export function historyPhase(context: Context): Promise<void> {
  return runParts(context, appendAndRestart)
}

/** Only the replay, of a short stream. */
export function neighboursPhase(context: Context): Promise<void> {
  const gib = Math.min(context.history.gib, NEIGHBOURS_GIB_MAX)
  const parts = context.history.parts.filter(part => part !== 'follower')
  const history = { ...context.history, gib, parts }
  const row: Context['row'] = each => context.row({ ...each, phase: 'neighbours' })
  return runParts({ ...context, history, row }, ({ appender }) =>
    appender.growTo(10 * tenthOf(history)),
  )
}

async function runParts(context: Context, fill: (site: Site) => Promise<unknown>): Promise<void> {
  const { parts, valueBytes } = context.history
  const ours: number[] = []
  await LocalCluster.run({ ...NODES, parent: context.directory }, async cluster => {
    const [key = '', otherKey = ''] = await cluster.keyOfEachShard('history')
    const appender = new Appender(cluster, key, valueBytes)
    const site = { context, cluster, key, otherKey, appender }
    await fill(site)
    if (parts.includes('replay')) ours.push(await replays(site))
    if (parts.includes('follower')) await missATenth(site)
  })
  if (!parts.includes('nats') || ours.length === 0) return
  if (!hasNats()) return context.skip('NATS: nats-server is not installed')
  context.say('NATS')
  const peer = [await natsReplay(join(context.directory, 'history-nats'), context.history)]
  report(context, { what: 'replay : NATS R3', unit: '/s', ours, peer, bound: least(1) })
}

function report(context: Context, figure: Omit<RowFacts, 'phase' | 'judged'>): void {
  const { ours, peer } = figure
  const judged = peer === undefined ? ours : ratios(ours, peer)
  context.row(makeRow({ phase: 'history', judged, ...figure }))
}

/** The worst node is judged. */
function reportNodes(
  context: Context,
  what: string,
  unit: string,
  values: readonly number[],
  limit: number,
): void {
  const note = `the nodes have ${values.map(value => value.toFixed(2)).join(', ')}`
  report(context, { what, unit, ours: [Math.max(...values)], bound: most(limit), note })
}

function reportPeaks(context: Context, during: string, peaks: readonly number[]): void {
  reportNodes(context, `peak resident memory, ${during}`, 'MiB', peaks, MEMORY_MIB)
}

async function appendAndRestart(site: Site): Promise<void> {
  const { context, cluster, appender } = site
  const { valueBytes } = context.history
  const rates: number[] = []
  let peaks = cluster.nodes.map(() => 0)
  let written = cluster.nodes.map(() => 0)
  // A restart resets the counters of a process, and what it writes itself is no cost of appending.
  const appendUpTo = async (tenths: number): Promise<void> => {
    await cluster.awaitHome()
    const before = await writtenBytes(cluster)
    while (rates.length < tenths) {
      const rate = await appender.growTo((rates.length + 1) * tenthOf(context.history))
      rates.push(rate)
      const memory = peaksMiB(cluster).map(Math.round).join(', ')
      context.say(`tenth ${rates.length}: ${Math.round(rate)} a second, peaks of ${memory} MiB`)
    }
    const after = await writtenBytes(cluster)
    written = written.map((sum, i) => sum + (after[i] ?? 0) - (before[i] ?? 0))
    peaks = peaksMiB(cluster).map((peak, i) => Math.max(peak, peaks[i] ?? 0))
  }
  await warmUp(site)
  await appendUpTo(1)
  const short = await restarts(site)
  await appendUpTo(10)

  reportErrors(site, 'append')
  reportPeaks(context, 'append', peaks)
  report(context, {
    ...{ what: 'XADD, last tenth : first', unit: '/s', bound: least(0.9) },
    ...{ ours: rates.slice(-1), peer: rates.slice(0, 1) },
    note: `the tenths have ${rates.map(Math.round).join(', ')}`,
  })
  const perByte = written.map(bytes => bytes / (appender.length * valueBytes))
  reportNodes(context, 'bytes written for a byte of values', 'B', perByte, 2.3)

  const long = await restarts(site)
  if (long.length === 0) return
  report(context, { what: 'restart with all', unit: 's', ours: long, bound: most(5) })
  report(context, {
    ...{ what: 'restart with all : with a tenth', unit: 's', bound: most(1.5) },
    ...{ ours: [medianOf(long)], peer: [medianOf(short)] },
  })
}

/** Reports the errors since the last call. */
function reportErrors({ context, appender }: Site, during: string): void {
  const errors = appender.errors.splice(0)
  const note = [...new Set(errors)].join('; ')
  report(context, {
    what: `errors, ${during}`,
    unit: '',
    ours: [errors.length],
    bound: most(0),
    note,
  })
}

/** Code that is not compiled yet would slow the first tenth, and so flatter the last. */
async function warmUp({ context, cluster, key }: Site): Promise<void> {
  const { valueBytes } = context.history
  const length = Math.min(tenthOf(context.history), Math.ceil((WARM_UP_MIB * MIB) / valueBytes))
  const scratch = `{${key}}:warm-up`
  await new Appender(cluster, scratch, valueBytes).growTo(length)
  await ask(cluster.respPort(await cluster.leaderOf(scratch)), ['DEL', scratch])
}

/** @returns the seconds of each; none if that part is left out */
async function restarts({ context, cluster, key, appender }: Site): Promise<number[]> {
  const seconds: number[] = []
  if (!context.history.parts.includes('restart')) return seconds
  while (seconds.length < RESTARTS) seconds.push(await restart(cluster, key, appender.length))
  context.say(`restarts: ${seconds.map(each => each.toFixed(2)).join(', ')} s`)
  return seconds
}

/** @returns entries a second on the idle cluster */
async function replays(site: Site): Promise<number> {
  const { context, cluster, key, appender } = site
  const { valueBytes, readers } = context.history
  context.say('replay')
  await cluster.awaitHome()
  const leader = await cluster.leaderOf(key)
  await restart(cluster, key, appender.length)
  // Each node may lead a shard that is not its own at first.
  await until('the leader is back', STALL_MS, async () => (await cluster.leaderOf(key)) === leader)
  await cluster.awaitHome()
  const [port, grpcAddress] = [cluster.respPort(leader), cluster.grpcAddress(leader)]
  const history = { port, grpcAddress, key, length: appender.length, valueBytes }
  const group = { through: 'group', count: batchOf(valueBytes), clients: 1 }
  await replay(history, group, context.plan.seconds)
  await dropPageCache(cluster.directory)
  const rate = await replay(history, group)
  report(context, { what: 'replay with a cold cache', unit: '/s', ours: [rate] })
  await besideWriters(site, history, readers.length === 0 ? [group] : readers)
  reportPeaks(context, 'replay', peaksMiB(cluster))
  return rate
}

async function besideWriters(
  site: Site,
  history: History,
  readers: readonly Reader[],
): Promise<void> {
  const { context, cluster, key, otherKey } = site
  const { plan } = context
  const writers = [new Bystander(), new Bystander()] as const
  const p99s = (): Promise<number[]> => Promise.all(writers.map(writer => writer.p99()))
  try {
    await Promise.all([writers[0].start(cluster, key), writers[1].start(cluster, otherKey)])
    await pause(plan.warmUpSeconds * 1000)
    for (const reader of readers) {
      const name = `${reader.through}:${reader.count}x${reader.clients}`
      // The reader shares the cores, and so does the compiler of its code.
      await replay(history, reader, plan.warmUpSeconds)
      const rounds: { alone: number[]; rate: number; beside: number[] }[] = []
      while (rounds.length < plan.rounds) {
        await dropPageCache(cluster.directory)
        await p99s()
        await pause(2 * plan.seconds * 1000)
        const alone = await p99s()
        const rate = await replay(history, reader, 2 * plan.seconds)
        rounds.push({ alone, rate, beside: await p99s() })
      }
      report(context, {
        what: `${name} beside writers`,
        unit: '/s',
        ours: rounds.map(({ rate }) => rate),
      })
      for (const [i, shard] of ['the same', 'another'].entries()) {
        report(context, {
          ...{ what: `p99 in ${shard} shard, ${name} : alone`, unit: 'ms', bound: most(2) },
          ours: rounds.map(({ beside }) => beside[i] as number),
          peer: rounds.map(({ alone }) => alone[i] as number),
        })
      }
    }
  } finally {
    for (const writer of writers) writer.stop()
  }
}

async function missATenth(site: Site): Promise<void> {
  const { context, cluster, key, appender } = site
  context.say('follower')
  await cluster.awaitHome()
  const tenth = tenthOf(context.history)
  const { bytes, seconds } = await catchUp(cluster, key, () =>
    appender.growTo(appender.length + tenth),
  )
  report(context, {
    ...{ what: 'a follower receives : has missed', unit: 'MiB', bound: most(1.2) },
    ...{ ours: [bytes / MIB], peer: [(tenth * context.history.valueBytes) / MIB] },
    note: `it has caught up ${seconds.toFixed(1)} s after its start`,
  })
  reportErrors(site, 'without a follower')
  reportPeaks(context, 'catching up', peaksMiB(cluster))
}
