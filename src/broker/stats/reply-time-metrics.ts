// Measures how long clients wait for the commands of shards: from the shard's taking a command to its reply, with the
// disk and the majority.
//
// Reading the clock twice costs a tenth of a cheap command. So the first few commands of each turn are timed, and of
// the rest one in STRIDE, which counts for as many. A quiet node times every command.

import type { Clock } from '../../base/clock.ts'
import type { Histogram, Metrics } from '../../base/metrics.ts'
import type { ReplyQueue, Stopwatch } from '../sessions/reply-queue.ts'

const EXACT_MAX = 2
/** A prime, so that a client's repeating pattern does not always show the same command. */
const STRIDE = 127
const MS_PER_SECOND = 1e3

/** The times of one kind of command. */
export class ReplyTimeMetrics {
  readonly #clock: Clock
  readonly histogram: Histogram
  /** Commands that are still timed one by one in this turn. */
  #exactLeft = EXACT_MAX
  /** Further commands until the next one that is timed. It carries over to the next turn. */
  #strideLeft = STRIDE

  constructor(ports: { readonly clock: Clock; readonly metrics: Metrics }, kind: 'read' | 'write') {
    this.#clock = ports.clock
    this.histogram = ports.metrics.histogram(
      'command_duration_seconds',
      'Time until a shard answers a command, including disk and replication. Commands that wait for data are left out.',
      { kind },
    )
  }

  /** The command at `position` goes to its shard now. */
  begin(replies: ReplyQueue, position: number): void {
    if (this.#exactLeft > 0) {
      this.#exactLeft -= 1
      replies.time(position, this.#stopwatch(1))
      return
    }
    this.#strideLeft -= 1
    if (this.#strideLeft > 0) return
    this.#strideLeft = STRIDE
    replies.time(position, this.#stopwatch(STRIDE))
  }

  /** Runs at the end of every turn. */
  flush(): void {
    this.#exactLeft = EXACT_MAX
  }

  #stopwatch(commands: number): Stopwatch {
    const since = this.#clock.monotonic()
    return () => this.histogram.observe((this.#clock.monotonic() - since) / MS_PER_SECOND, commands)
  }
}
