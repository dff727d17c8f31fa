// Statistics of each command: calls, time of execution, errors.

import type { CommandInfo } from '../../machine/command.ts'
import { xadd } from '../../machine/stream/commands/xadd.ts'
import { xaddmany } from '../../machine/stream/commands/xaddmany.ts'
import { LatencyHistogram } from './latency-histogram.ts'

export class CommandStats {
  readonly name: string
  /** Has Redis' flag `fast`: its work does not grow with the data. */
  readonly fast: boolean
  /** Need not be timed alone when it is applied. SET is as cheap as `fast` commands, but Redis does not flag it. */
  readonly brief: boolean
  /** Never in the slow log. */
  readonly unlogged: boolean
  readonly hides: CommandInfo['hides']
  calls = 0
  /** Sum for the `timed` calls. */
  nanoseconds = 0
  timed = 0
  /** Refused before it ran. */
  rejected = 0
  /** Ran and was answered with an error. */
  failed = 0
  #latency: LatencyHistogram | null = null

  constructor(command: CommandInfo) {
    this.name = command.name
    this.fast = command.flags.includes('fast')
    this.brief = this.fast || command.name === 'set'
    this.unlogged = command.flags.includes('skip_slowlog')
    this.hides = command.hides
  }

  /** Null: no call was timed. */
  get latency(): LatencyHistogram | null {
    return this.#latency
  }

  /** Adds `calls` calls that took `ns` each. */
  time(ns: number, calls: number, keepsLatency: boolean): void {
    this.nanoseconds += ns * calls
    this.timed += calls
    if (!keepsLatency) return
    this.#latency ??= new LatencyHistogram()
    this.#latency.record(ns, calls)
  }

  /** Microseconds of all calls. Calls without a time count with the mean of the others. */
  get micros(): number {
    return this.timed === 0 ? 0 : (this.nanoseconds / 1000 / this.timed) * this.calls
  }
}

/** The stats of all commands that were called since the start or CONFIG RESETSTAT. */
export class StatsTable {
  #stats = new Map<CommandInfo, CommandStats>()
  #last: CommandInfo | null = null
  #lastStats: CommandStats | null = null

  of(command: CommandInfo): CommandStats {
    // Clients often repeat a command.
    if (this.#lastStats !== null && this.#last === command) return this.#lastStats
    // A batch counts as its XADDs, so that figures do not depend on how a library sends them.
    const counted = command === xaddmany ? xadd : command
    let stats = this.#stats.get(counted)
    if (stats === undefined) {
      stats = new CommandStats(counted)
      this.#stats.set(counted, stats)
    }
    this.#last = command
    this.#lastStats = stats
    return stats
  }

  /** By name. */
  all(): readonly CommandStats[] {
    return [...this.#stats.values()].sort((a, b) => (a.name < b.name ? -1 : 1))
  }

  reset(): void {
    this.#stats = new Map()
    this.#last = null
    this.#lastStats = null
  }
}
