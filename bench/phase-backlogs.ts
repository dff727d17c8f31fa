// Many small streams, or delayed entries, that exceed the memory of three nodes. The kernel enforces that memory.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { flagsFor } from '../src/config/memory-plan.ts'
import { LocalCluster } from '../test/chaos/cluster.ts'
import { PROGRAM } from '../test/support/program.ts'
import { ARRIVALS_A_SECOND, Backlogs } from './backlogs-load.ts'
import { SHAPES, type Shape } from './backlogs-plan.ts'
import type { Context } from './bench-context.ts'
import { Cgroup, memoryLimit } from './cgroup.ts'
import { NODES } from './cluster.ts'
import { peaksMiB, series, until } from './history-nodes.ts'
import { MIB, STALL_MS } from './history-plan.ts'
import { cpuMs, pause, peakMiBOf, residentMiB, run, Service } from './processes.ts'
import { makeRow, most } from './report.ts'
import { SlotRouter } from './slot-router.ts'
import { medianOf } from './statistics.ts'

const COPY_SECONDS_MAX = 600
const RESTART_SECONDS_MAX = 15
const DAY_MS = 86_400_000
/** Those of the first of three shards. */
const MOVED_SLOTS = '0-5460'
const APPEND_CPU = 'CPU time of an append'
const IDLE_CPU = 'CPU time of an idle node'

type Site = { readonly cluster: LocalCluster; readonly router: SlotRouter }

export async function backlogsPhase(context: Context): Promise<void> {
  // Compiles the program, which would count as a node's memory.
  await run(process.execPath, [PROGRAM, '--version'])
  const figures = new Map<string, ReadonlyMap<string, number>>()
  for (const name of context.backlogs.rows) figures.set(name, await new Trial(context, name).run())
  for (const [figure, unit] of Object.entries({ [APPEND_CPU]: 'us', [IDLE_CPU]: '%' })) {
    const [many, few] = ['10000', '1000'].map(name => figures.get(name)?.get(figure))
    if (many === undefined || few === undefined) continue
    const what = `${figure}, 10,000 streams : 1,000`
    const values = { ours: [many], peer: [few], judged: [many / few] }
    context.row(makeRow({ phase: 'backlogs', what, unit, ...values, bound: most(2) }))
  }
}

/** One row with all its steps. */
class Trial {
  readonly #context: Context
  readonly #name: string
  readonly #shape: Shape
  readonly #load: Backlogs
  readonly #store: string
  readonly #figures = new Map<string, number>()
  #peakMiB = 0
  #fillSeconds = 0

  constructor(context: Context, name: string) {
    this.#context = context
    this.#name = name
    this.#shape = SHAPES[name] as Shape
    this.#load = new Backlogs(this.#shape, context.backlogs)
    this.#store = join(context.directory, 'backlogs-store')
  }

  /** @returns the figures that it has reported */
  async run(): Promise<ReadonlyMap<string, number>> {
    const steps = new Set(this.#context.backlogs.steps)
    // Nodes at their limit have no room for a second copy of anything.
    if (this.#shape.kind === 'excess') steps.delete('move')
    await this.#onNodes('peak resident memory', async site => {
      await this.#fill(site)
      if (steps.has('idle')) await this.#idle(site)
      if (steps.has('read')) await this.#timed('reading all', () => this.#load.verify(site.router))
      if (steps.has('kill')) await this.#kill(site)
      if (steps.has('copy')) await this.#copy(site)
      if (steps.has('move'))
        await this.#tool(site, 'move of a third', ['ctl', 'move-slots', MOVED_SLOTS, '--to', '2'])
      if (steps.has('export'))
        await this.#tool(site, 'export', [
          'export',
          '--lossy',
          '--out',
          join(site.cluster.directory, 'all.rdb'),
        ])
      if (steps.has('backup') || steps.has('restore'))
        await this.#tool(site, 'backup', ['backup', 'now', this.#store])
      if (steps.has('drain')) await this.#drain(site)
      else if (steps.has('copy') || steps.has('move')) await this.#load.verify(site.router)
    })
    if (steps.has('restore'))
      await this.#onNodes('peak resident memory, restored', async site => {
        await this.#tool(site, 'restore', ['restore', this.#store])
        await this.#timed('reading all, restored', () => this.#load.verify(site.router))
      })
    rmSync(this.#store, { recursive: true, force: true })
    return this.#figures
  }

  async #onNodes(peak: string, work: (site: Site) => Promise<void>): Promise<void> {
    const { memoryMiB } = this.#shape
    const limit = memoryLimit(memoryMiB * MIB)
    const obstacle = Cgroup.obstacle(limit)
    const groups = Array.from({ length: obstacle ? 0 : NODES }, () => new Cgroup([], limit))
    const options = {
      parent: this.#context.directory,
      flags: flagsFor(memoryMiB * MIB, null),
      node: { memory_bytes: memoryMiB * MIB },
      // The default, which tests lower.
      settings: { storage: { segment_bytes: '64mb' } },
      started: (node: number, pid: number) => groups[node - 1]?.add(pid),
    }
    this.#peakMiB = 0
    let router: SlotRouter | undefined
    try {
      await LocalCluster.run(options, async cluster => {
        await cluster.awaitHome()
        router = new SlotRouter(cluster.respPort(1))
        await work({ cluster, router })
        const note = obstacle === null ? '' : `no cgroup enforces the limit: ${obstacle}`
        this.#report(peak, this.#notePeak(cluster), 'MiB', memoryMiB, note)
      })
    } finally {
      router?.close()
      for (const group of groups) group.end()
    }
  }

  async #fill({ cluster, router }: Site): Promise<void> {
    const load = this.#load
    const before = cpuMsOf(cluster)
    this.#fillSeconds = await secondsOf(() => load.fill(router, Date.now() + DAY_MS))
    this.#report(APPEND_CPU, (1000 * (cpuMsOf(cluster) - before)) / load.length, 'us')
    const mib = (load.length * this.#context.backlogs.valueBytes) / MIB
    const files = await largest(cluster, 'extents')
    const note = `${Math.round(mib)} MiB, ${files} extents, a peak of ${this.#notePeak(cluster)} MiB`
    this.#report('writing', mib / this.#fillSeconds, 'MiB/s', undefined, note)
    if (this.#shape.kind !== 'excess') return this.#reportErrors('writing')
    const refusals = load.errors.splice(0).filter(({ text }) => text.startsWith('OOM'))
    const text = refusals.at(-1)?.text ?? 'the limit was not reached'
    this.#report('time of a refusal', medianOf(refusals.map(({ ms }) => ms)), 'ms', 100, text)
  }

  /** A median, since the snapshots and collections that follow the writes take their time. */
  async #idle({ cluster }: Site): Promise<void> {
    const { warmUpSeconds, seconds, rounds } = this.#context.plan
    await pause(2 * warmUpSeconds * 1000)
    const percents: number[] = []
    while (percents.length < rounds) {
      const before = cpuMsOf(cluster)
      const ms = 1000 * (await secondsOf(() => pause(3 * seconds * 1000)))
      percents.push((100 * (cpuMsOf(cluster) - before)) / NODES / ms)
    }
    this.#report(IDLE_CPU, medianOf(percents), '%')
  }

  async #kill({ cluster, router }: Site): Promise<void> {
    const caughtUp = await commitsOf(cluster)
    this.#notePeak(cluster)
    await Promise.all(cluster.nodes.map(node => node.kill()))
    for (const node of cluster.nodes) node.start()
    const restart = async (): Promise<void> => {
      for (const { number } of cluster.nodes) await caughtUp(number)
    }
    await this.#timed('restart', restart, RESTART_SECONDS_MAX)
    await this.#timed('reading all, restarted', () => this.#load.verify(router))
  }

  /** A node loses its disk, and copies all shards. */
  async #copy({ cluster }: Site): Promise<void> {
    const caughtUp = await commitsOf(cluster)
    const node = cluster.node(NODES)
    this.#notePeak(cluster)
    await node.kill()
    await run('rm', ['-r', node.dataDir])
    node.start()
    const readmit = [PROGRAM, 'ctl', 'readmit', `n${NODES}`, '--address', cluster.grpcAddress(1)]
    await until('the node is readmitted', STALL_MS, async () => {
      await pause(2_000)
      return (await run(process.execPath, readmit)).includes('is readmitted')
    })
    await this.#timed('copy of all replicas', () => caughtUp(NODES), COPY_SECONDS_MAX)
    await cluster.awaitHome()
  }

  async #tool({ cluster }: Site, what: string, words: readonly string[]): Promise<void> {
    const from = performance.now()
    const args = [PROGRAM, ...words, '--address', cluster.grpcAddress(1)]
    const tool = new Service(what, process.execPath, args)
    const peak = await peakMiBOf(tool)
    if ((await tool.ended) !== 0) throw new Error(`the ${what} has failed:\n${tool.output}`)
    const waited = tool.output.includes('is full') ? ', and has found the nodes full' : ''
    const note = `the tool takes ${Math.round(peak)} MiB${waited}`
    this.#report(what, (performance.now() - from) / 1000, 's', COPY_SECONDS_MAX, note)
  }

  async #drain({ cluster, router }: Site): Promise<void> {
    const load = this.#load
    const before = await usageOf(cluster)
    load.errors.length = 0
    if (this.#shape.kind === 'delayed') {
      // Nobody could know how long the other steps take, so entries that arrive soon replace those.
      await load.cancelDelayed(router)
      const firstDueAt = Math.ceil(Date.now() + 1_100 * this.#fillSeconds)
      await load.fill(router, firstDueAt)
      await load.drain(router)
      const late = (Date.now() - firstDueAt) / 1000 - load.length / ARRIVALS_A_SECOND
      this.#report('lateness of the last arrival', late, 's', 1)
    } else await this.#timed('drain', () => load.drain(router))
    this.#reportErrors('drain')
    await pause(5 * this.#context.plan.warmUpSeconds * 1000)
    for (const [what, mib] of Object.entries(await usageOf(cluster))) {
      const note = `${Math.round(before[what] as number)} MiB before`
      this.#report(`${what} after the drain`, mib, 'MiB', undefined, note)
    }
  }

  /** A restart resets the peak of a process. */
  #notePeak(cluster: LocalCluster): number {
    this.#peakMiB = Math.ceil(Math.max(this.#peakMiB, ...peaksMiB(cluster)))
    return this.#peakMiB
  }

  #reportErrors(during: string): void {
    const texts = this.#load.errors.splice(0).map(({ text }) => text)
    const kinds = Map.groupBy(texts, text => text.split(' ')[0])
    const note = [...kinds.values()].map(all => `${all.length} x ${all[0]}`).join('; ')
    this.#report(`OOM replies, ${during}`, kinds.get('OOM')?.length ?? 0, '', 0, note)
  }

  async #timed(what: string, work: () => Promise<void>, secondsMax?: number): Promise<void> {
    this.#report(what, await secondsOf(work), 's', secondsMax)
  }

  #report(figure: string, value: number, unit: string, limit?: number, note = ''): void {
    const what = `${this.#name}: ${figure}`
    const values = { ours: [value], judged: [value] }
    const bound = limit === undefined ? {} : { bound: most(limit) }
    this.#figures.set(figure, value)
    this.#context.say(`${what}: ${value.toFixed(1)} ${unit} ${note && `(${note})`}`)
    this.#context.row(makeRow({ phase: 'backlogs', what, unit, note, ...values, ...bound }))
  }
}

async function secondsOf(work: () => Promise<void>): Promise<number> {
  const from = performance.now()
  await work()
  return (performance.now() - from) / 1000
}

const cpuMsOf = ({ nodes }: LocalCluster): number =>
  nodes.reduce((sum, { pid }) => sum + cpuMs(pid), 0)

async function largest(cluster: LocalCluster, metric: string): Promise<number> {
  const all = await Promise.all(cluster.nodes.map(({ number }) => series(cluster, number, metric)))
  return Math.max(...all.flatMap(values => [...values.values()]))
}

/** In MiB, of the node that has most. */
async function usageOf(cluster: LocalCluster): Promise<Record<string, number>> {
  const diskOf = async (directory: string): Promise<number> => {
    const sizes = await run('find', [directory, '-ignore_readdir_race', '-printf', '%k '])
    return sizes.split(' ').reduce((sum, kiB) => sum + Number(kiB), 0) / 1024
  }
  return {
    'used memory': (await largest(cluster, 'memory_used_bytes')) / MIB,
    'resident memory': Math.max(...cluster.nodes.map(({ pid }) => residentMiB(pid))),
    disk: Math.max(...(await Promise.all(cluster.nodes.map(({ dataDir }) => diskOf(dataDir))))),
  }
}

/** @returns what waits until a node serves, and has applied all that is committed now */
async function commitsOf(cluster: LocalCluster): Promise<(node: number) => Promise<void>> {
  const committed = [...(await series(cluster, 1, 'shard_commit_index'))]
  return node =>
    until(`n${node} has caught up`, 2 * COPY_SECONDS_MAX * 1000, async () => {
      await pause(200)
      if (cluster.isOver) return true
      if ((await cluster.readiness(node)) !== null) return false
      const applied = await series(cluster, node, 'shard_applied_index')
      return committed.every(([shard, index]) => (applied.get(shard) ?? -1) >= index)
    })
}
