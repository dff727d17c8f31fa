// Measures how long commands take to execute, without the wait for disks and the majority.
//
// Reading the clock costs a tenth of a cheap command. So commands of the log are timed in runs (entry-meter.ts), and of
// commands with Redis' flag `fast` that come singly, one in SAMPLE_EVERY is timed. After a slow run the next ALONE_MAX
// commands are timed alone, so that the slow log names the next slow one exactly. If its limit is below a millisecond,
// every command is always timed alone.

import type { Clock } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { CommandInfo } from '../../machine/command.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import { type CommandStats, StatsTable } from './command-stats.ts'
import { LatencyMonitor } from './latency-monitor.ts'
import { loggedWords, type SlowEntry, SlowLog } from './slow-log.ts'

const SAMPLE_EVERY = 16
const ALONE_BELOW_MICROS = 1_000
/** How long commands are timed alone after a slow run. */
const ALONE_FOR_MS: Ms = 10_000
/** How many commands are timed alone in that time. A busy node has most slow runs, and no CPU to spare. */
const ALONE_MAX = 10_000
const NS_PER_MS = 1e6
const MICROS_PER_MS = 1e3

/** The client of a command, for the slow log. */
export type Sender = {
  readonly options: { readonly address: string }
  readonly name: string
}

export class WorkMeter {
  readonly stats = new StatsTable()
  readonly slowLog: SlowLog
  readonly monitor = new LatencyMonitor()
  readonly #clock: Clock
  readonly #settings: RuntimeSettings
  #aloneUntil: Ms = 0
  /** Commands that may still be timed alone until then. Below 0: the last entry had more. */
  #aloneLeft = 0

  constructor(clock: Clock, settings: RuntimeSettings) {
    this.#clock = clock
    this.#settings = settings
    this.slowLog = new SlowLog(settings.slowLogLengthMax)
  }

  // ── reads, and commands of the node ────────────────────────────

  /** Whether the slow log is on, so that arguments have to be kept. */
  get logs(): boolean {
    return this.#settings.slowerThanMicros >= 0
  }

  /** Begins a call. @returns the time for `stop`; below 0: this call is not timed */
  start(command: CommandInfo): Ms {
    const stats = this.stats.of(command)
    if (!stats.fast || stats.calls % SAMPLE_EVERY === 0) return this.#clock.monotonic()
    const { slowerThanMicros: bound } = this.#settings
    return bound >= 0 && bound < ALONE_BELOW_MICROS ? this.#clock.monotonic() : -1
  }

  /** Ends a call. @returns its time if that is too long and has to be noted, else -1 */
  stop(command: CommandInfo, since: Ms, outcome: Reply | null): Ms {
    const stats = this.stats.of(command)
    stats.calls += 1
    if (outcome !== null && outcome.kind === 'error') stats.failed += 1
    if (since < 0) return -1
    const elapsed = this.#clock.monotonic() - since
    this.addTime(stats, elapsed, 1)
    return this.isSlow(elapsed) ? elapsed : -1
  }

  /** @param args the first arguments of the command, which has `count` in all */
  note(
    command: CommandInfo,
    elapsed: Ms,
    args: readonly string[],
    count: number,
    sender: Sender,
  ): void {
    const entry = this.logSlow(this.stats.of(command), elapsed, args, count)
    if (entry !== null) nameClient(entry, sender)
  }

  /** A command was refused before it ran. */
  rejected(command: CommandInfo): void {
    this.stats.of(command).rejected += 1
  }

  /** The arguments of a command were wrong, so it did not run. */
  badArguments(command: CommandInfo): void {
    const stats = this.stats.of(command)
    stats.calls += 1
    stats.failed += 1
  }

  // ── also for the meters of shards ──────────────────────────────

  /** `calls` calls have taken `each`. */
  addTime(stats: CommandStats, each: Ms, calls: number): void {
    stats.time(each * NS_PER_MS, calls, this.#settings.latencyTracking)
  }

  /** A run of several commands was slow. @returns whether commands are timed alone because of it */
  beginTimingAlone(now: Ms): boolean {
    if (now < this.#aloneUntil) return false
    this.#aloneUntil = now + ALONE_FOR_MS
    this.#aloneLeft = ALONE_MAX
    return true
  }

  countTimedAlone(): void {
    this.#aloneLeft -= 1
  }

  timesAlone(now: Ms): boolean {
    const { slowerThanMicros: bound } = this.#settings
    return (
      (bound >= 0 && bound < ALONE_BELOW_MICROS) || (now < this.#aloneUntil && this.#aloneLeft > 0)
    )
  }

  isSlow(elapsed: Ms): boolean {
    const { slowerThanMicros, latencyThreshold } = this.#settings
    if (latencyThreshold > 0 && elapsed >= latencyThreshold) return true
    return slowerThanMicros >= 0 && elapsed * MICROS_PER_MS >= slowerThanMicros
  }

  /** @returns the entry of the slow log, without its client; null: there is none */
  logSlow(
    stats: CommandStats,
    elapsed: Ms,
    args: readonly string[],
    count: number,
  ): SlowEntry | null {
    const { slowerThanMicros, latencyThreshold } = this.#settings
    const now = this.#clock.now()
    if (latencyThreshold > 0 && elapsed >= latencyThreshold)
      this.monitor.add(stats.fast ? 'fast-command' : 'command', now, elapsed)
    const micros = elapsed * MICROS_PER_MS
    if (slowerThanMicros < 0 || micros < slowerThanMicros || stats.unlogged) return null
    return this.slowLog.add(now, micros, loggedWords(stats, args, count))
  }
}

/** A requester that is no session, such as a fan-out, has no name. */
export function nameClient(entry: SlowEntry, { options, name }: Partial<Sender>): void {
  entry.client = options?.address ?? ''
  entry.clientName = name ?? ''
}
