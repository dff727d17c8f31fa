// Jobs that wait: what a step and a child cost the nodes, how soon a parent goes on, and what parked jobs take.

import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect, type Queue } from '../src/client/index.ts'
import { flagsFor } from '../src/config/memory-plan.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import { type Context, ourContender } from './bench-context.ts'
import { Cluster } from './cluster.ts'
import { type Contender, compete, cpuOfNodes, type Driven, expectCount } from './contender.ts'
import { peaksMiB, until } from './history-nodes.ts'
import { MIB } from './history-plan.ts'
import { IdsLoad } from './ids-load.ts'
import { DATA } from './job-loads.ts'
import { whenCalm } from './phase-kafka.ts'
import { untilCalm } from './processes.ts'
import { type Bound, makeRow, most } from './report.ts'
import { medianOf, ratios } from './statistics.ts'

const FULL = { parked: 1_000_000, wakes: 100, unitsPerSecond: 20_000 }
const QUICK = { parked: 2_000, wakes: 5, unitsPerSecond: 2_000 }
const MEMORY_MIB = 1_024
const NODES = { flags: flagsFor(MEMORY_MIB * MIB, null), node: { memory_bytes: MEMORY_MIB * MIB } }
const CONCURRENCY = 1_000
const STEPS = 20
const CHILDREN = 200
const RESULT = { rows: 1_234 }
const PARKED_STEPS = ['one', 'two', 'three']
const PARKED_VALUE = 'x'.repeat(1_022)
const WAIT_MS = 30 * 60_000

type Size = typeof FULL
type Handler = Parameters<Queue['work']>[0]

export async function waitingPhase(context: Context): Promise<void> {
  const size = context.isQuick ? QUICK : FULL
  {
    await using programs = new AsyncDisposableStack()
    const started = await Cluster.start(join(context.directory, 'waiting'))
    const cluster = programs.adopt(started, each => each.stop())
    const client = programs.adopt(await connect(cluster.grpcAddress(1)), each => each.close())
    await costs(context, cluster, client, size)
    await wakes(context, client, size)
  }
  await LocalCluster.run({ ...NODES, parent: context.directory }, async cluster => {
    const client = await connect([1, 2, 3].map(node => cluster.grpcAddress(node)).join())
    await using _ = { [Symbol.asyncDispose]: () => client.close() }
    await parked(context, cluster, client.queue('parked'), size.parked)
  })
}

function report(context: Context, what: string, value: number, unit: string, bound: Bound): void {
  context.say(`${what}: ${value.toFixed(2)} ${unit}`)
  context.row(makeRow({ phase: 'waiting', what, unit, ours: [value], judged: [value], bound }))
}

async function addAll(
  queue: Queue,
  count: number,
  idOf = (_: number): string => randomUUID(),
): Promise<void> {
  function* jobs() {
    for (let n = 0; n < count; n += 1) yield { data: DATA, id: idOf(n), keepResult: true }
  }
  await queue.addMany(jobs())
}

function untilCounted(queue: Queue, state: 'done' | 'delayed', count: number): Promise<unknown> {
  return until(`${count} jobs are ${state}`, WAIT_MS, async () => {
    const { counts } = await queue.describe()
    expectCount('dead jobs', counts.dead, 0)
    return counts[state] >= count
  })
}

/** A round has the whole life of its jobs: their adds, their work, and the sweep of their cells. */
async function costs(
  context: Context,
  cluster: Cluster,
  client: Client,
  size: Size,
): Promise<void> {
  const [queue, parts] = [client.queue('jobs'), client.queue('children')]
  const side = async (unitsPerJob: number, handle: Handler): Promise<Contender> => {
    const drive = async (seconds: number): Promise<Driven> => {
      const since = performance.now()
      const count = Math.ceil((seconds * size.unitsPerSecond) / unitsPerJob)
      await addAll(queue, count)
      const concurrency = CONCURRENCY
      const workers = [
        queue.work(handle, { concurrency }),
        parts.work(() => RESULT, { concurrency }),
      ]
      await untilCounted(queue, 'done', count)
      for (const { name } of [queue, parts])
        await until(
          'the cells are gone',
          WAIT_MS,
          async () => !Number(await client.command('EXISTS', `{${name}}:@cells`)),
        )
      await Promise.all(workers.map(worker => worker.close()))
      return { commands: count * unitsPerJob, seconds: (performance.now() - since) / 1_000 }
    }
    const finish = async (): Promise<void> =>
      void (await Promise.all([queue.delete(), parts.delete()]))
    return { ...(await ourContender(cluster, queue.name, drive)), hold: () => {}, finish }
  }
  const items = Array.from({ length: CHILDREN }, () => DATA)
  const sides = [
    await side(1, () => RESULT),
    await side(STEPS, async job => {
      for (let i = 0; i < STEPS; i += 1) await job.step(`step ${i}`, () => RESULT)
    }),
    await side(CHILDREN, async job => {
      expectCount('results', (await job.children('parts', parts, items)).length, CHILDREN)
    }),
  ]
  const calm = sides.map(each => whenCalm(each, cluster.pids()))
  const [peer = [], ...others] = (await compete(calm, context.plan)).map(all => all.map(cpuOfNodes))
  for (const [i, ours] of others.entries()) {
    const what = `CPU of the nodes, ${i === 0 ? 'a step' : 'a child'} : a job with an id and a result`
    const row = { what, ours, peer, judged: ratios(ours, peer), bound: most(i === 0 ? 1 : 3) }
    context.say(
      `${what}: ${ours.map(us => us.toFixed(0)).join(' ')} : ${peer.map(us => us.toFixed(0)).join(' ')}`,
    )
    context.row(makeRow({ phase: 'waiting', unit: 'us', ...row }))
  }
}

/** A wait runs from the end of the child's handler until the parent's has the result. */
async function wakes(context: Context, client: Client, size: Size): Promise<void> {
  const [imports, parts] = [client.queue('imports'), client.queue('parts')]
  const waits: number[] = []
  const workers = [
    imports.work(async job => {
      const [endedAt] = await job.children('parts', parts, [DATA])
      waits.push(performance.now() - Number(endedAt))
    }),
    parts.work(() => sleep(100).then(() => performance.now())),
  ]
  for (let i = 0; i < size.wakes; i += 1) await imports.run(DATA)
  await Promise.all(workers.map(worker => worker.close()))
  report(
    context,
    'a parent goes on after its last child, at the median',
    medianOf(waits),
    'ms',
    most(50),
  )
}

async function usedMiB(context: Context, cluster: LocalCluster): Promise<number> {
  const node = new IdsLoad(cluster)
  await untilCalm(cluster.nodes.map(({ pid }) => pid))
  await node.ask('MEMORY', 'PURGE')
  const info = await node.ask('INFO', 'memory')
  const mibOf = (name: string): number => Number(new RegExp(`${name}:(\\d+)`).exec(info)?.[1]) / MIB
  const parts = ['entries', 'pending', 'cache', 'rest']
  context.say(
    parts.map(part => `${part} ${mibOf(`used_memory_${part}`).toFixed(1)} MiB`).join(', '),
  )
  return mibOf('used_memory')
}

/** Jobs with three steps of 1 KiB are parked, all nodes are killed, and each job gets its signal. */
async function parked(
  context: Context,
  cluster: LocalCluster,
  queue: Queue,
  count: number,
): Promise<void> {
  let runs = 0
  const run = (): string => {
    runs += 1
    return PARKED_VALUE
  }
  const handle: Handler = async job => {
    for (const name of PARKED_STEPS) await job.step(name, run)
    await job.waitFor('go')
  }
  const emptyMiB = await usedMiB(context, cluster)
  await addAll(queue, count, n => `job-${n}`)
  const first = queue.work(handle, { concurrency: CONCURRENCY })
  await untilCounted(queue, 'delayed', count)
  await first.close()
  const runsBefore = runs
  report(
    context,
    `memory for ${count} parked jobs`,
    (await usedMiB(context, cluster)) - emptyMiB,
    'MiB',
    most(200),
  )
  const peaks = peaksMiB(cluster)
  await Promise.all(cluster.nodes.map(node => node.kill()))
  for (const node of cluster.nodes) node.start()
  await cluster.awaitReady()
  const second = queue.work(handle, { concurrency: CONCURRENCY })
  let next = 0
  const signal = async (): Promise<void> => {
    while (next < count) await queue.signal(`job-${next++}`, 'go')
  }
  await Promise.all(Array.from({ length: 256 }, signal))
  await untilCounted(queue, 'done', count)
  await second.close()
  expectCount('steps that ran again', runs - runsBefore, 0)
  await until('the table of cells is gone', WAIT_MS, async () => {
    const leader = await cluster.leaderOf(queue.name)
    return (await new IdsLoad(cluster, leader).ask('EXISTS', `{${queue.name}}:@cells`)).startsWith(
      ':0',
    )
  })
  const peak = [...peaks, ...peaksMiB(cluster)].reduce((a, b) => Math.max(a, b))
  report(context, 'peak resident memory', peak, 'MiB', most(MEMORY_MIB))
}
