// Delayed entries come due: how late they arrive, and what a large backlog costs other clients.

import { type Context, startCluster, VALUE_BYTES } from './bench-context.ts'
import type { Cluster } from './cluster.ts'
import { command, fillBy, Pipe } from './pipe.ts'
import { pause } from './processes.ts'
import { makeRow, most } from './report.ts'
import { ratios } from './statistics.ts'

const SPREAD_ENTRIES = 10_000
const SPREAD_MS = 1_000
const KEY = '{c}due'
/** One in each of the three shards. The second one is in the shard of KEY. */
const OTHER_KEYS = ['{b}other', '{c}other', '{a}other']
/** Each other client writes one entry at a time, and rests so long in between. */
const OTHER_REST_MS = 2
/** Entries that a slow machine adds in a millisecond. */
const FILLED_A_MS = 25
const BACKLOG_ROUNDS_MAX = 3
const VALUE = 'x'.repeat(VALUE_BYTES)

function p99Of(values: readonly number[]): number {
  return [...values].sort((a, b) => a - b)[Math.floor(values.length * 0.99)] ?? Number.NaN
}

async function lengthOf(pipe: Pipe, key: string): Promise<number> {
  return Number(String(await pipe.ask('XLEN', key)).slice(1))
}

async function allArrived(pipe: Pipe): Promise<void> {
  while ((await lengthOf(pipe, `${KEY}:later`)) > 0) await pause(100)
}

/** p99 of the time from an entry's `AT` to the time in its ID, in ms. */
async function spreadDelay(pipe: Pipe): Promise<number> {
  await pipe.ask('DEL', KEY)
  const from = Date.now() + 2 * SPREAD_MS
  await fillBy(pipe, 0, SPREAD_ENTRIES, i => {
    const at = from + Math.floor((i * SPREAD_MS) / SPREAD_ENTRIES)
    return command('XADD', KEY, 'AT', at, '*', 'at', at, 'v', VALUE)
  })
  await allArrived(pipe)
  const reply = String(await pipe.ask('XRANGE', KEY, '-', '+'))
  const found = [...reply.matchAll(/\n(\d+)-\d+\r\n\*4\r\n\$2\r\nat\r\n\$\d+\r\n(\d+)/g)]
  if (found.length !== SPREAD_ENTRIES) throw new Error(`${found.length} entries have arrived`)
  return p99Of(found.map(([, arrived, at]) => Number(arrived) - Number(at)))
}

/** p99 of the latency of other clients while `work` runs, in ms. */
async function othersDuring(cluster: Cluster, work: () => Promise<void>): Promise<number> {
  const latencies: number[] = []
  let isOn = true
  const write = async (key: string): Promise<void> => {
    const pipe = await Pipe.open((await cluster.leaderOf(key)).resp)
    for (; isOn; await pause(OTHER_REST_MS)) {
      const from = performance.now()
      await pipe.ask('XADD', key, 'MAXLEN', '~', 1_000, '*', 'v', VALUE)
      latencies.push(performance.now() - from)
    }
    pipe.close()
  }
  const end = (): void => {
    isOn = false
  }
  await Promise.all([work().finally(end), ...OTHER_KEYS.map(write)])
  return p99Of(latencies)
}

type Backlog = { readonly usual: number; readonly during: number; readonly seconds: number }

async function backlog({ entries, plan }: Context, cluster: Cluster, pipe: Pipe): Promise<Backlog> {
  await pipe.ask('DEL', KEY)
  const calmMs = plan.seconds * 1000
  const at = Date.now() + Math.ceil(entries / FILLED_A_MS) + calmMs
  const add = command('XADD', KEY, 'AT', at, '*', 'v', VALUE)
  await fillBy(pipe, 0, entries, () => add)
  if (Date.now() > at - calmMs) throw new Error('the entries were due before all were added')
  await pause(at - calmMs - Date.now())
  const usual = await othersDuring(cluster, () => pause(at - Date.now()))
  const during = await othersDuring(cluster, () => allArrived(pipe))
  const seconds = (Date.now() - at) / 1000
  const arrived = await lengthOf(pipe, KEY)
  if (arrived !== entries) throw new Error(`${arrived} entries have arrived`)
  return { usual, during, seconds }
}

export async function duePhase(context: Context): Promise<void> {
  const { plan, entries, row } = context
  const cluster = await startCluster(context, 'due')
  try {
    // Leaders go to their homes, and the code of the other clients is compiled.
    await pause(plan.warmUpSeconds * 1000)
    await othersDuring(cluster, () => pause(plan.warmUpSeconds * 1000))
    const pipe = await Pipe.open((await cluster.leaderOf(KEY)).resp)
    const delays: number[] = []
    for (let round = 0; round < plan.rounds; round += 1) delays.push(await spreadDelay(pipe))
    const rounds: Backlog[] = []
    for (let round = 0; round < Math.min(plan.rounds, BACKLOG_ROUNDS_MAX); round += 1)
      rounds.push(await backlog(context, cluster, pipe))
    pipe.close()
    const phase = 'due'
    const what = `p99 delay of ${SPREAD_ENTRIES} entries due within a second`
    row(makeRow({ phase, what, unit: 'ms', ours: delays, judged: delays, bound: most(50) }))
    const ours = rounds.map(({ during }) => during)
    const peer = rounds.map(({ usual }) => usual)
    row(
      makeRow({
        phase,
        what: `p99 of others while ${entries} entries are due at once`,
        unit: 'ms',
        ours,
        peer,
        judged: ratios(ours, peer),
        bound: most(3),
        note: 'peer: the seconds before',
      }),
    )
    const times = rounds.map(({ seconds }) => seconds)
    row(makeRow({ phase, what: 'until all have arrived', unit: 's', ours: times, judged: times }))
  } finally {
    await cluster.stop()
  }
}
