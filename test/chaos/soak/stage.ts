// What the workloads and faults of a soak share: the cluster, loops with a time limit, and the first failure.

import { appendFileSync, cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { availableParallelism, loadavg, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, connect } from '../../../src/client/index.ts'
import { flagsFor } from '../../../src/config/memory-plan.ts'
import { until } from '../../support/until.ts'
import { LocalCluster } from '../cluster.ts'
import { LoopDisk } from '../loop-disk.ts'
import { slotcast } from '../operator.ts'

export const KiB = 1024
export const MiB = 1024 * KiB
export const NODE_MEMORY_BYTES = 512 * MiB
/** The longest wait for a write, whatever happens to one node. */
export const WRITE_MS = 10_000
/** The limit for what may wait until a fault is over. */
export const PATIENCE_MS = 120_000
/** The node whose data is on `Stage.disk`. */
export const SICK_NODE = 3
const DISK_MIB = 768
const POLL_MS = 100

export type StageOptions = {
  /** Under `cluster:`. */
  readonly settings: Record<string, unknown>
  readonly hasSwitchboard: boolean
  readonly hasLoopDisk: boolean
  readonly say: (line: string) => void
  readonly signal?: AbortSignal | undefined
}

type Pace = { readonly restMs: number; readonly limitMs: number }
type Loop = Pace & { readonly name: string; lastBegunAt: number }

export class Stage {
  readonly cluster: LocalCluster
  /** For files of the test. It stays after a failure. */
  readonly directory: string
  /** Or why there is none. */
  readonly disk: LoopDisk | string
  readonly #say: (line: string) => void
  readonly #failure = Promise.withResolvers<never>()
  readonly #loops: Loop[] = []
  readonly #running: Promise<void>[] = []
  readonly #cleanups: (() => unknown)[] = []
  #slowestWrite = { name: '', ms: 0 }
  #isStopping = false
  #isOver = false
  /** The last line of the timeline that is not indented, and those after it. */
  #lastEvents = 'the start'

  private constructor(
    cluster: LocalCluster,
    directory: string,
    disk: LoopDisk | string,
    say: (line: string) => void,
  ) {
    this.cluster = cluster
    this.directory = directory
    this.disk = disk
    this.#say = say
  }

  /** Runs `story` on three nodes, until it ends or anything fails. */
  static async run(options: StageOptions, story: (stage: Stage) => Promise<void>): Promise<void> {
    const { settings, hasSwitchboard, hasLoopDisk, say, signal } = options
    // After a change of the sources this compiles them once. Otherwise all nodes would, side by side.
    await slotcast('--version')
    const parent = mkdtempSync(join(tmpdir(), 'slotcast-soak-'))
    const disk = hasLoopDisk ? LoopDisk.mount(parent, DISK_MIB) : 'it was not asked for'
    const mounted = typeof disk === 'string' ? null : disk
    const slowDisk = `--import=${import.meta.resolve('../slow-disk.ts')}?${encodeURIComponent(parent)}`
    const form = {
      parent,
      settings,
      hasSwitchboard,
      flags: [...flagsFor(NODE_MEMORY_BYTES, null), slowDisk],
      node: { memory_bytes: NODE_MEMORY_BYTES, enable_debug_command: 'local' },
      dataDirs: mounted ? { [SICK_NODE]: join(mounted.directory, 'data') } : {},
    }
    let played: Promise<void> | undefined
    try {
      await LocalCluster.run(form, cluster => {
        played = new Stage(cluster, parent, disk, say).#play(story, signal)
        return played
      })
    } catch (error) {
      await mounted?.empty()
      if (mounted) cpSync(mounted.directory, join(parent, `n${SICK_NODE}`), { recursive: true })
      // Its error also says when it happened.
      await played
      throw error
    } finally {
      mounted?.unmount()
      rmSync(join(parent, 'image'), { force: true })
    }
    rmSync(parent, { recursive: true })
  }

  async #play(story: (stage: Stage) => Promise<void>, signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted()
    signal?.addEventListener('abort', () => this.#failure.reject(signal.reason))
    try {
      await Promise.race([this.cluster.crash, this.#failure.promise, story(this)])
    } catch (cause) {
      const load = `${loadavg()[0]?.toFixed(1)} on ${availableParallelism()} cores`
      const what = `${(cause as Error).message}\n  after: ${this.#lastEvents}\n  load average: ${load}`
      this.note(`FAILED: ${what}`)
      throw new Error(`${what}\n  timeline.log, logs and data are in ${this.directory}`, { cause })
    } finally {
      this.#isStopping = this.#isOver = true
      if (typeof this.disk !== 'string') await this.disk.thaw()
      for (const cleanup of this.#cleanups) cleanup()
    }
  }

  get seeds(): string[] {
    return this.cluster.nodes.map(({ number }) => this.cluster.grpcAddress(number))
  }

  /** Adds a line to the timeline, with the time as the nodes' logs have it. */
  note(event: string): void {
    if (this.#isOver) return
    const line = `${new Date().toISOString().slice(11, 23)} ${event}`
    appendFileSync(join(this.directory, 'timeline.log'), `${line}\n`)
    this.#lastEvents = event.startsWith(' ') ? `${this.#lastEvents}\n         ${line}` : line
    this.#say(line)
  }

  /** The run fails if `work` does. */
  watch(name: string, work: Promise<unknown>): Promise<void> {
    const fail = (cause: Error): void =>
      this.#failure.reject(new Error(`${name}: ${cause.message}`, { cause }))
    return work.then(() => {}, fail)
  }

  /** `cleanup` runs at the end, also after a failure. */
  defer(cleanup: () => unknown): void {
    if (this.#isOver) cleanup()
    else this.#cleanups.push(cleanup)
  }

  /** A client that outlasts every fault, so each of its writes happens exactly once. */
  async connect(): Promise<Client> {
    const { seeds } = this
    const client = await connect({ seeds, connectMs: PATIENCE_MS, deadlineMs: PATIENCE_MS })
    this.defer(() => client.close().catch(() => {}))
    return client
  }

  /** Each write of the node to its disk takes so much longer. */
  delayDisk(node: number, ms: number): void {
    const path = join(this.directory, `${this.cluster.node(node).pid}`)
    if (ms > 0) writeFileSync(path, `${ms}`)
    else rmSync(path)
  }

  /** Repeats `step` until `stopLoops`. The run fails if a step throws, or takes longer than `limitMs`. */
  repeat(name: string, pace: Pace, step: () => Promise<unknown>): void {
    const loop = { ...pace, name, lastBegunAt: 0 }
    this.#loops.push(loop)
    this.#running.push(this.watch(name, this.#loop(loop, step)))
  }

  async #loop(loop: Loop, step: () => Promise<unknown>): Promise<void> {
    const { name, restMs, limitMs } = loop
    const late = (): void =>
      this.#failure.reject(new Error(`${name}: no success for ${limitMs / 1000} s`))
    while (!this.#isStopping) {
      const since = performance.now()
      const timer = setTimeout(late, limitMs).unref()
      await step()
      clearTimeout(timer)
      loop.lastBegunAt = since
      const ms = Math.round(performance.now() - since)
      if (limitMs === WRITE_MS && ms > this.#slowestWrite.ms) this.#slowestWrite = { name, ms }
      await this.rest(restMs)
    }
  }

  /** Sleeps, but not beyond `stopLoops`. */
  async rest(ms: number): Promise<void> {
    for (let left = ms; left > 0 && !this.#isStopping; left -= POLL_MS)
      await sleep(Math.min(left, POLL_MS))
  }

  /** Waits until `holds`. Throws once the run has failed, which ends what is left of the story. */
  until(holds: () => boolean | Promise<boolean>, what: string): Promise<void> {
    const look = (): boolean | Promise<boolean> => {
      if (this.#isOver) throw new Error('the run is over')
      return holds()
    }
    return until(look, what, PATIENCE_MS, POLL_MS)
  }

  /** Waits until each loop with the limit `WRITE_MS` has begun and finished another step. */
  awaitWrites(): Promise<void> {
    const now = performance.now()
    const writers = this.#loops.filter(({ limitMs }) => limitMs === WRITE_MS)
    return this.until(() => writers.every(loop => loop.lastBegunAt > now), 'writes go on')
  }

  /** The longest step of those loops since the last call. */
  takeSlowestWrite(): { name: string; ms: number } {
    const slowest = this.#slowestWrite
    this.#slowestWrite = { name: '', ms: 0 }
    return slowest
  }

  async stopLoops(): Promise<void> {
    this.#isStopping = true
    await Promise.all(this.#running)
  }
}
