// Measures the commands of one shard's entries. Each shard has its own meter, because entries pause and interleave.
//
// `brief` commands are applied in runs of up to RUN_MAX that share one reading of the clock, and all others are timed
// alone. If a run takes longer than the slow log's limit, its longest command is logged.

import { Argv } from '../../base/argv.ts'
import type { Clock } from '../../base/clock.ts'
import { parseMultibulk } from '../../base/multibulk.ts'
import type { Ms } from '../../base/types.ts'
import { Wait } from '../../base/wait.ts'
import type { CommandInfo } from '../../machine/command.ts'
import type { Observer } from '../../machine/observer.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import { askedWords } from '../../machine/scripts/script-run.ts'
import { countOf, xaddmany } from '../../machine/stream/commands/xaddmany.ts'
import type { CommandStats } from './command-stats.ts'
import { type SlowEntry, textsOf } from './slow-log.ts'
import { nameClient, type Sender, type WorkMeter } from './work-meter.ts'

const RUN_MAX = 64
const EMPTY = Buffer.alloc(0)

export class EntryMeter implements Observer {
  readonly #clock: Clock
  readonly #meter: WorkMeter
  /** The stats of the run's commands. Its length never changes, so it is not allocated again. */
  readonly #run: (CommandStats | null)[] = new Array<CommandStats | null>(RUN_MAX).fill(null)
  /** Commands in the run. Range: 0 to RUN_MAX - 1 between commands. */
  #runLength = 0
  /** Offsets of the run's commands in `#bytes`, and their places in the entry. */
  readonly #starts = new Int32Array(RUN_MAX)
  readonly #positions = new Int32Array(RUN_MAX)
  #bytes: Buffer = EMPTY
  #since: Ms = 0
  #current: CommandStats | null = null
  /** Whether the current command is a batch, which is timed alone and counts as its XADDs. */
  #isBatch = false
  #position = 0
  #isAlone = false
  /** Slow commands of the entry whose clients are not known yet. */
  #withoutClient: { readonly position: number; readonly entry: SlowEntry }[] = []

  constructor(clock: Clock, meter: WorkMeter) {
    this.#clock = clock
    this.#meter = meter
  }

  entry(): void {
    this.#since = this.#clock.monotonic()
    this.#isAlone = this.#meter.timesAlone(this.#since)
    this.#withoutClient = []
  }

  begin(command: CommandInfo, position: number): void {
    const stats = this.#meter.stats.of(command)
    this.#current = stats
    this.#isBatch = command === xaddmany
    this.#position = position
    if (this.#runLength > 0 && this.#endsRuns(stats)) this.#endRun()
  }

  #endsRuns({ brief }: CommandStats): boolean {
    return this.#isAlone || !brief || this.#isBatch
  }

  end(argv: Argv, outcome: Reply | Wait): void {
    const stats = this.#current
    if (stats === null) return
    this.#current = null
    // A command that waits is counted when it is served.
    if (outcome instanceof Wait) return
    const calls = this.#isBatch ? countOf(argv) || 1 : 1
    stats.calls += calls
    if (outcome.kind === 'error') stats.failed += calls
    this.#bytes = argv.buffer
    const at = this.#runLength
    this.#starts[at] = argv.start
    this.#positions[at] = this.#position
    this.#run[at] = stats
    this.#runLength = at + 1
    if (this.#endsRuns(stats) || at + 1 === RUN_MAX) this.#endRun(calls)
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

  settling(senders: readonly unknown[]): void {
    if (this.#withoutClient.length === 0) return
    for (const { position, entry } of this.#withoutClient)
      nameClient(entry, senders[position] as Partial<Sender>)
    this.#withoutClient = []
  }

  /** @param calls for how many calls each command of the run counts */
  #endRun(calls = 1): void {
    const now = this.#clock.monotonic()
    const elapsed = now - this.#since
    this.#since = now
    if (this.#isAlone) this.#meter.countTimedAlone()
    const run = this.#run
    const length = this.#runLength
    this.#runLength = 0
    let from = 0
    for (let i = 1; i <= length; i += 1) {
      if (i < length && run[i] === run[from]) continue
      this.#meter.addTime(run[from] as CommandStats, elapsed / length / calls, (i - from) * calls)
      from = i
    }
    if (this.#meter.isSlow(elapsed)) this.#noteRun(now, elapsed, length)
  }

  /** In a slow run, the command with the most bytes is taken for the slow one. */
  #noteRun(now: Ms, elapsed: Ms, length: number): void {
    if (length > 1 && this.#meter.beginTimingAlone(now)) this.#isAlone = true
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
    if (longest < length - 1) parseMultibulk(argv, this.#bytes, from, this.#bytes.length)
    const words = askedWords(argv)
    const stats = this.#run[longest] as CommandStats
    const entry = this.#meter.logSlow(stats, elapsed, textsOf(words), words.count)
    if (entry !== null)
      this.#withoutClient.push({ position: this.#positions[longest] as number, entry })
  }
}
