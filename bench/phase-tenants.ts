// Tenants: how long the others wait behind one's flood, how slow and fast jobs share the workers, and what turns cost.

import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, type Queue } from '../src/client/index.ts'
import { flagsFor } from '../src/config/memory-plan.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import { earlierBuild, LAST_RELEASE, programIn } from '../test/support/earlier-build.ts'
import type { Context } from './bench-context.ts'
import { Cluster } from './cluster.ts'
import { type Contender, compete, cpuOfNodes, expectCount, type Round } from './contender.ts'
import { peaksMiB } from './history-nodes.ts'
import { MIB } from './history-plan.ts'
import { DATA } from './job-loads.ts'
import { workerOn } from './kafka/our-loads.ts'
import { whenCalm } from './phase-kafka.ts'
import { clientOf } from './phase-release.ts'
import { type Bound, least, makeRow, most } from './report.ts'
import { ratios } from './statistics.ts'

const MEMORY_MIB = 1_024
const NODES = { flags: flagsFor(MEMORY_MIB * MIB, null), node: { memory_bytes: MEMORY_MIB * MIB } }
const FULL = { flood: 5_000_000, seconds: 30, slowMs: 10_000, tenants: 10_000 }
const QUICK = { flood: 20_000, seconds: 2, slowMs: 500, tenants: 200 }
const PLACES = 50
const JOB_MS = 100
const QUIET_TENANTS = 200
const QUIET_PER_SECOND = 50
const FEW_TENANTS = 10
const ADDED_A_CALL = 100_000
/** Rounds are so many times as long as usual, so that most jobs of each tenant pass through its backlog. */
const ROUND_FACTOR = 3

type Size = typeof FULL

export async function tenantsPhase(context: Context): Promise<void> {
  const size = context.isQuick ? QUICK : FULL
  await LocalCluster.run({ ...NODES, parent: context.directory }, async cluster => {
    const client = await connect(cluster.grpcAddress(1))
    await using _ = { [Symbol.asyncDispose]: () => client.close() }
    await flood(context, client.queue('flood'), size)
    report(
      context,
      'peak resident memory',
      peaksMiB(cluster).reduce((a, b) => Math.max(a, b)),
      'MiB',
      most(MEMORY_MIB),
    )
    await shares(context, client.queue('shares'), size)
  })
  await costs(context, size)
}

function report(context: Context, what: string, value: number, unit: string, bound: Bound): void {
  context.say(`${what}: ${value.toFixed(2)} ${unit}`)
  context.row(makeRow({ phase: 'tenants', what, unit, ours: [value], judged: [value], bound }))
}

async function addFor(queue: Queue, tenant: string, count: number): Promise<void> {
  for (let left = count; left > 0; left -= ADDED_A_CALL) {
    const length = Math.min(left, ADDED_A_CALL)
    await queue.addMany(Array.from({ length }, () => ({ data: DATA, id: randomUUID(), tenant })))
  }
}

/** The time that handlers have taken between two moments, by tenant. */
class WorkTimes {
  readonly ms = new Map<string, number>()
  readonly from: number
  readonly to: number

  constructor(warmUpMs: number, seconds: number) {
    this.from = performance.now() + warmUpMs
    this.to = this.from + seconds * 1_000
  }

  /** A job ends early when the time is over. */
  async work(tenant: string, ms: number): Promise<void> {
    const since = performance.now()
    await sleep(Math.min(ms, Math.max(JOB_MS, this.to - since)))
    const counted = Math.min(performance.now(), this.to) - Math.max(since, this.from)
    this.ms.set(tenant, (this.ms.get(tenant) ?? 0) + Math.max(0, counted))
  }

  /** The percentage of all places that these tenants had. */
  percentOf(tenants: Iterable<string>): number {
    const ms = [...tenants].reduce((sum, tenant) => sum + (this.ms.get(tenant) ?? 0), 0)
    return (100 * ms) / PLACES / (this.to - this.from)
  }
}

/** A quiet job's wait runs from the call of `add` to the start of its handler. */
async function flood(context: Context, queue: Queue, { flood, seconds }: Size): Promise<void> {
  await addFor(queue, 'big', flood)
  expectCount('waiting jobs', (await queue.describe()).counts.waiting, flood)
  const times = new WorkTimes(context.plan.warmUpSeconds * 1_000, seconds)
  const waits: number[] = []
  const worker = queue.work(
    async ({ tenant = '', data }) => {
      if (typeof data === 'number' && data >= times.from) waits.push(performance.now() - data)
      await times.work(tenant, JOB_MS)
    },
    { concurrency: PLACES },
  )
  const adds: Promise<unknown>[] = []
  let counted = 0
  for (let [n, start] = [0, performance.now()]; performance.now() < times.to; n += 1) {
    const now = performance.now()
    counted += Number(now >= times.from)
    adds.push(queue.add(now, { id: randomUUID(), tenant: `quiet-${n % QUIET_TENANTS}` }))
    await sleep(Math.max(0, start + ((n + 1) * 1_000) / QUIET_PER_SECOND - now))
  }
  await Promise.all(adds)
  await sleep(10 * JOB_MS)
  await worker.close()
  expectCount('quiet jobs that have started', waits.length, counted)
  const p99 = waits.sort((a, b) => a - b)[Math.floor(waits.length * 0.99)] as number
  report(context, 'p99 of the wait beside a flood', p99, 'ms', most(100))
  report(context, 'the workers are busy', times.percentOf(times.ms.keys()), '%', least(95))
}

async function shares(context: Context, queue: Queue, { seconds, slowMs }: Size): Promise<void> {
  const count = (2 * seconds * PLACES * 1_000) / JOB_MS
  for (const tenant of ['slow', 'fast']) await addFor(queue, tenant, count)
  const times = new WorkTimes(JOB_MS, seconds)
  const worker = queue.work(
    ({ tenant = '' }) => times.work(tenant, tenant === 'slow' ? slowMs : JOB_MS),
    {
      concurrency: PLACES,
    },
  )
  await sleep(times.to - performance.now())
  await worker.close()
  for (const tenant of ['slow', 'fast'])
    report(
      context,
      `the share of the tenant with ${tenant} jobs`,
      times.percentOf([tenant]),
      '%',
      least(40),
    )
}

/** Each side works off a backlog in which the tenants, or the ordering keys, come in turn. */
async function costs(context: Context, { tenants }: Size): Promise<void> {
  const release = earlierBuild(LAST_RELEASE)
  if (release === null) return context.skip('it needs the history of git')
  await using programs = new AsyncDisposableStack()
  const open = async (name: string, root: string) => {
    const started = await Cluster.start(join(context.directory, name), { main: programIn(root) })
    const cluster = programs.adopt(started, each => each.stop())
    return {
      cluster,
      client: programs.adopt(await clientOf(root, cluster.grpcAddress(1)), each => each.close()),
      programs,
    }
  }
  const [own, old] = [
    await open('tenants', join(import.meta.dirname, '..')),
    await open('ordered', release),
  ]
  const sides: Contender[] = [
    await workerOn(own, n => ({ data: DATA, tenant: `tenant-${n % tenants}` })),
    await workerOn(own, n => ({ data: DATA, tenant: `tenant-${n % FEW_TENANTS}` })),
    await workerOn(old, n => ({ data: DATA, order: `tenant-${n % tenants}` })),
  ]
  const pids = [...own.cluster.pids(), ...old.cluster.pids()]
  const plan = { ...context.plan, seconds: context.plan.seconds * ROUND_FACTOR }
  const [many = [], few = [], ordered = []] = await compete(
    sides.map(side => whenCalm(side, pids)),
    plan,
  )
  const compare = (what: string, other: Round[], bound: Bound): void => {
    const [ours, peer] = [many.map(cpuOfNodes), other.map(cpuOfNodes)]
    const row = {
      what: `CPU of the nodes, ${tenants} tenants : ${what}`,
      judged: ratios(ours, peer),
    }
    context.row(makeRow({ phase: 'tenants', unit: 'us', ours, peer, bound, ...row }))
  }
  compare(`${FEW_TENANTS} tenants`, few, most(2))
  compare(`ordered jobs on ${LAST_RELEASE.name}`, ordered, most(1.5))
}
