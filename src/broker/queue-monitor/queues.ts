// The streams, lists and groups of the shards that this node leads (docs/reference/findings.md).

import type { Timer } from '../../base/clock.ts'
import type { Database } from '../../base/database.ts'
import type { Faults } from '../../base/faults.ts'
import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { Shard } from '../ports.ts'
import { HistoryCopies } from './history-copies.ts'
import { KeptWalks } from './kept-walks.ts'
import { type MeterPorts, NodeMeter } from './node-meter.ts'
import { Recorder } from './recorder.ts'
import { ReportLimiter } from './report-limiter.ts'
import { ShardTracker, type TrackerPorts } from './shard-tracker.ts'
import { ReportSlicer, type Sliced, Slices } from './slices.ts'
import { STEP_MS } from './timeline.ts'

export type WorkerJob = Readonly<Record<'queue' | 'group' | 'worker' | 'entry', string>> & {
  readonly database: Database
}
/** A handler that still runs `overMs` after it was cancelled. */
export type HungHandler = WorkerJob & {
  readonly reason: 'timeout' | 'removed' | 'lost'
  readonly overMs: Ms
}
/** A last attempt that waits until the worker has no other job. */
export type WaitingAttempt = WorkerJob & { readonly waitedMs: Ms }

export type QueuesPorts = MeterPorts & {
  readonly settings: TrackerPorts['settings']
  readonly faults: Faults
  ledShards(): readonly Shard[]
  overruns(): Iterable<HungHandler>
  lastAttemptWaits(): Iterable<WaitingAttempt>
}

export class Queues {
  readonly slices: Slices
  /** For reports that walk all keys. The others do not wait behind them. */
  readonly walks: Slices
  readonly keptWalks: KeptWalks
  readonly slicer = new ReportSlicer()
  readonly limiter = new ReportLimiter()
  readonly meter: NodeMeter
  readonly recorder: Recorder
  readonly copies: HistoryCopies
  readonly #context: QueuesPorts
  readonly #trackerPorts: TrackerPorts
  readonly #trackers = new Map<Keyspace, ShardTracker>()
  #timer: Timer | null = null
  #step = 0
  #isRecording = false

  constructor(context: QueuesPorts) {
    const { clock, directory } = context.ports
    this.#context = context
    this.slices = new Slices(clock)
    this.walks = new Slices(clock)
    this.keptWalks = new KeptWalks(clock)
    this.meter = new NodeMeter(context)
    this.#trackerPorts = { clock, settings: context.settings, slicer: this.slicer }
    this.recorder = new Recorder(this.#trackerPorts, this.meter, () => directory.map())
    this.copies = new HistoryCopies(context.ports)
  }

  /**
   * Begins and ends trackers as this node gains and loses leaderships.
   *
   * @returns one for each database in use of the shards that it leads
   */
  trackers(): readonly ShardTracker[] {
    const { ports, ledShards } = this.#context
    for (const [keyspace, tracker] of this.#trackers) {
      if (
        tracker.shard.replica.isLeader &&
        ports.shard(tracker.id)?.machine === tracker.shard.machine
      )
        continue
      tracker.close()
      this.keptWalks.clear()
      this.#trackers.delete(keyspace)
    }
    for (const shard of ledShards())
      for (const keyspace of shard.machine.keyspace.databases)
        if (!this.#trackers.has(keyspace))
          this.#trackers.set(keyspace, new ShardTracker(shard, keyspace, this.#trackerPorts))
    return [...this.#trackers.values()]
  }

  /** See `JobService.overruns`. */
  overruns(): Iterable<HungHandler> {
    return this.#context.overruns()
  }

  /** See `JobService.lastAttemptWaits`. */
  lastAttemptWaits(): Iterable<WaitingAttempt> {
    return this.#context.lastAttemptWaits()
  }

  /** Runs `work` in slices, for no client. `done` is called also after a bug in it. */
  run(work: Sliced, done: () => void): void {
    this.slices.add(() => {
      try {
        if (work.next().done !== true) return true
      } catch (error) {
        this.#context.faults.survive(error, 'queues')
      }
      done()
      return false
    })
  }

  /** Records the history from now on. */
  start(): void {
    const { clock } = this.#context.ports
    this.#timer = clock.after(STEP_MS - (clock.now() % STEP_MS), () => {
      // A timer may be a little early by the wall clock.
      const step = Math.round(clock.now() / STEP_MS)
      this.start()
      if (step === this.#step || this.#isRecording) return
      this.#step = step
      this.#isRecording = true
      this.run(this.#record(step, this.trackers()), () => {
        this.#isRecording = false
      })
    })
  }

  *#record(step: number, trackers: readonly ShardTracker[]): Sliced {
    yield* this.recorder.record(step, trackers)
    this.copies.endStep(step, this.recorder.timelines())
  }

  stop(): void {
    this.#timer?.cancel()
    this.keptWalks.clear()
  }
}
