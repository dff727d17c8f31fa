// Measures how long commands take to execute, without the wait for disks and the majority.
//
// Reading the clock costs a tenth of a cheap command. So `brief` commands are applied in runs of up to RUN_MAX that
// share one reading, and all others are timed alone. Of commands with Redis' flag `fast` that come singly, one in
// SAMPLE_EVERY is timed. If a run takes longer than the slow log's limit, its longest command is logged. Then the next
// ALONE_MAX commands are timed alone, so that the log names the next slow one exactly. If the limit is below a
// millisecond, every command is always timed alone.

import { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import { parseMultibulk } from '../../base/multibulk.ts'
import type { Ms } from '../../base/types.ts'
import { Wait } from '../../base/wait.ts'
import type { CommandInfo } from '../../machine/command.ts'
import type { Observer } from '../../machine/observer.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { askedWords } from '../../machine/scripts/script-run.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import { type CommandStats, StatsTable } from './command-stats.ts'
import { LatencyMonitor } from './latency-monitor.ts'
import { loggedWords, type SlowEntry, SlowLog, textsOf } from './slow-log.ts'

const RUN_MAX = 64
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

export class WorkMeter implements Observer {
  readonly stats = new StatsTable()
  readonly slowLog: SlowLog
  readonly monitor = new LatencyMonitor()
  readonly #clock: Clock
  readonly #settings: RuntimeSettings
  /** The stats of the run's commands. Its length never changes, so it is not allocated again. */
  readonly #run: (CommandStats | null)[] = new Array<CommandStats | null>(RUN_MAX).fill(null)
  /** Commands in the run. Range: 0 to RUN_MAX - 1 between commands. */
  #runLength = 0
  /** Offsets of the run's commands in `#bytes`, and their places in the entry. */
  readonly #starts = new Int32Array(RUN_MAX)
  readonly #positions = new Int32Array(RUN_MAX)
  #bytes: Buffer = EMPTY
  #since: Ms = 0
  #aloneUntil: Ms = 0
  /** Commands that may still be timed alone until then. Below 0: the last entry had more. */
  #aloneLeft = 0
  #current: CommandStats | null = null
  #position = 0
  #isAlone = false
  /** Slow commands of the entry whose clients are not known yet. */
  #withoutClient: { readonly position: number; readonly entry: SlowEntry }[] = []

  constructor(clock: Clock, settings: RuntimeSettings) {
    this.#clock = clock
    this.#settings = settings
    this.slowLog = new SlowLog(settings.slowLogLengthMax)
  }

  // ── commands that a shard applies ──────────────────────────────

  entry(): void {
    this.#since = this.#clock.monotonic()
    this.#isAlone = this.#timesAlone(this.#since)
    this.#withoutClient = []
  }

  begin(facts: CommandInfo, position: number): void {
    const stats = this.stats.of(facts)
    this.#current = stats
    this.#position = position
    if (this.#runLength > 0 && (this.#isAlone || !stats.brief)) this.#endRun()
  }

  end(argv: Argv, outcome: Reply | Wait): void {
    const stats = this.#current
    if (stats === null) return
    this.#current = null
    // A command that waits is counted when it is served.
    if (outcome instanceof Wait) return
    stats.calls += 1
    if (outcome.kind === 'error') stats.failed += 1
    this.#bytes = argv.buffer
    const at = this.#runLength
    this.#starts[at] = argv.start
    this.#positions[at] = this.#position
    this.#run[at] = stats
    this.#runLength = at + 1
    if (this.#isAlone || !stats.brief || at + 1 === RUN_MAX) this.#endRun()
  }

  paused(): Ms {
    if (this.#runLength > 0) this.#endRun()
    const spent = this.#current === null ? 0 : this.#clock.monotonic() - this.#since
    this.#current = null
    return spent
  }

  resumed(spent: Ms): void {
    this.#since = this.#clock.monotonic() - spent
  }

  entryDone(): void {
    if (this.#runLength > 0) this.#endRun()
    this.#bytes = EMPTY
  }

  /** Names the clients of the entry that was just applied, by their places in the entry. */
  settling(senders: readonly unknown[]): void {
    if (this.#withoutClient.length === 0) return
    for (const { position, entry } of this.#withoutClient) name(entry, senders[position])
    this.#withoutClient = []
  }

  #endRun(): void {
    const now = this.#clock.monotonic()
    const elapsed = now - this.#since
    this.#since = now
    if (this.#isAlone) this.#aloneLeft -= 1
    const run = this.#run
    const length = this.#runLength
    const share = (elapsed * NS_PER_MS) / length
    const { latencyTracking } = this.#settings
    let from = 0
    for (let i = 1; i <= length; i += 1) {
      if (i < length && run[i] === run[from]) continue
      run[from]?.time(share, i - from, latencyTracking)
      from = i
    }
    if (this.#isSlow(elapsed)) this.#noteRun(now, elapsed)
    this.#runLength = 0
  }

  /** In a slow run, the command with the most bytes is taken for the slow one. */
  #noteRun(now: Ms, elapsed: Ms): void {
    const length = this.#runLength
    if (length > 1 && now >= this.#aloneUntil) {
      this.#aloneUntil = now + ALONE_FOR_MS
      this.#aloneLeft = ALONE_MAX
      this.#isAlone = true
    }
    const argv = new Argv()
    let longest = 0
    let bytes = -1
    for (let i = 0; i < length; i += 1) {
      const from = this.#starts[i] as number
      const end = parseMultibulk(argv, this.#bytes, from, this.#bytes.length)
      if (end - from <= bytes) continue
      bytes = end - from
      longest = i
    }
    const from = this.#starts[longest] as number
    parseMultibulk(argv, this.#bytes, from, this.#bytes.length)
    const words = askedWords(argv)
    const stats = this.#run[longest] as CommandStats
    const entry = this.#note(stats, elapsed, textsOf(words), words.count)
    if (entry !== null)
      this.#withoutClient.push({ position: this.#positions[longest] as number, entry })
  }

  // ── reads, and commands of the node ────────────────────────────

  /** Whether the slow log is on, so that arguments have to be kept. */
  get logs(): boolean {
    return this.#settings.slowerThanMicros >= 0
  }

  /** Begins a call. @returns the time for `stop`; below 0: this call is not timed */
  start(facts: CommandInfo): Ms {
    const stats = this.stats.of(facts)
    if (!stats.fast || stats.calls % SAMPLE_EVERY === 0) return this.#clock.monotonic()
    const { slowerThanMicros: bound } = this.#settings
    return bound >= 0 && bound < ALONE_BELOW_MICROS ? this.#clock.monotonic() : -1
  }

  /** Ends a call. @returns its time if that is too long and has to be noted, else -1 */
  stop(facts: CommandInfo, since: Ms, outcome: Reply | null): Ms {
    const stats = this.stats.of(facts)
    stats.calls += 1
    if (outcome !== null && outcome.kind === 'error') stats.failed += 1
    if (since < 0) return -1
    const elapsed = this.#clock.monotonic() - since
    stats.time(elapsed * NS_PER_MS, 1, this.#settings.latencyTracking)
    return this.#isSlow(elapsed) ? elapsed : -1
  }

  /** @param args the first arguments of the command, which has `count` in all */
  note(
    facts: CommandInfo,
    elapsed: Ms,
    args: readonly string[],
    count: number,
    sender: Sender,
  ): void {
    const entry = this.#note(this.stats.of(facts), elapsed, args, count)
    if (entry !== null) name(entry, sender)
  }

  /** A command was refused before it ran. */
  rejected(facts: CommandInfo): void {
    this.stats.of(facts).rejected += 1
  }

  /** The arguments of a command were wrong, so it did not run. */
  badArguments(facts: CommandInfo): void {
    const stats = this.stats.of(facts)
    stats.calls += 1
    stats.failed += 1
  }

  #timesAlone(now: Ms): boolean {
    const { slowerThanMicros: bound } = this.#settings
    return (
      (bound >= 0 && bound < ALONE_BELOW_MICROS) || (now < this.#aloneUntil && this.#aloneLeft > 0)
    )
  }

  #isSlow(elapsed: Ms): boolean {
    const { slowerThanMicros, latencyThreshold } = this.#settings
    if (latencyThreshold > 0 && elapsed >= latencyThreshold) return true
    return slowerThanMicros >= 0 && elapsed * MICROS_PER_MS >= slowerThanMicros
  }

  #note(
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

const EMPTY = Buffer.alloc(0)

/** A requester that is no session, such as a fan-out, has no name. */
function name(entry: SlowEntry, sender: unknown): void {
  const { options, name: clientName } = sender as Partial<Sender>
  entry.client = options?.address ?? ''
  entry.clientName = clientName ?? ''
}
