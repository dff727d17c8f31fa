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
import { catchUp, peaksMiB, restart, writtenBytes } from './history-nodes.ts'
import { dropPageCache, MIB, tenthOf } from './history-plan.ts'
import { replay } from './history-replay.ts'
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

type Site = {
  readonly context: Context
  readonly cluster: LocalCluster
  readonly key: string
  /** A key of another shard. */
  readonly otherKey: string
  readonly appender: Appender
}

export async function historyPhase(context: Context): Promise<void> {
  const { parts, valueBytes } = context.history
  const ours: number[] = []
  await LocalCluster.run({ ...NODES, parent: context.directory }, async cluster => {
    const [key = '', otherKey = ''] = await cluster.keyOfEachShard('history')
    const appender = new Appender(cluster, key, valueBytes)
    const site = { context, cluster, key, otherKey, appender }
    await appendAndRestart(site)
    if (parts.includes('replay')) ours.push(await replayBesideWriters(site))
    if (parts.includes('follower')) await missATenth(site)
  })
  if (!parts.includes('nats') || ours.length === 0) return
  if (!hasNats()) return context.say('NATS left out: nats-server is not installed')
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

/** @returns entries a second */
async function replayBesideWriters(site: Site): Promise<number> {
  const { context, cluster, key, otherKey, appender } = site
  const { plan, history } = context
  context.say('replay')
  await restart(cluster, key, appender.length)
  await cluster.awaitHome()
  const writers = [new Bystander(), new Bystander()] as const
  const p99s = (): Promise<number[]> => Promise.all(writers.map(writer => writer.p99()))
  try {
    await Promise.all([writers[0].start(cluster, key), writers[1].start(cluster, otherKey)])
    await pause(plan.warmUpSeconds * 1000)
    await p99s()
    await pause(3 * plan.seconds * 1000)
    const alone = await p99s()
    await dropPageCache(cluster.directory)
    const port = cluster.respPort(await cluster.leaderOf(key))
    await p99s()
    const rate = await replay(port, key, appender.length, history.valueBytes)
    const beside = await p99s()
    report(context, { what: 'replay with a cold cache', unit: '/s', ours: [rate] })
    for (const [i, shard] of ['the same', 'another'].entries()) {
      report(context, {
        ...{ what: `p99 in ${shard} shard, replay : alone`, unit: 'ms', bound: most(2) },
        ...{ ours: beside.slice(i, i + 1), peer: alone.slice(i, i + 1) },
      })
    }
    reportPeaks(context, 'replay', peaksMiB(cluster))
    return rate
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
