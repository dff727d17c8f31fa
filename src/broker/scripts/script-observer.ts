// What the scripts of this node's clients do beside changing keys: their messages, and what statistics, MONITOR,
// ACL LOG and the node's log show of them.
//
// Only the node that a client asked observes its script. So each message is published at most once, like that of
// PUBLISH.

import type { Argv } from '../../base/argv.ts'
import type { Faults } from '../../base/faults.ts'
import type { Counter } from '../../base/metrics.ts'
import type { Ms } from '../../base/types.ts'
import type { CommandInfo } from '../../machine/command.ts'
import type { CommandTable } from '../../machine/commands/table.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { Denied, ScriptObserver } from '../../machine/scripts/ports.ts'
import type { Rights } from '../acl/rights.ts'
import type { BrokerPorts } from '../ports.ts'
import type { PubSub } from '../pubsub/pubsub.ts'
import type { Monitors } from '../stats/monitors.ts'
import type { WorkMeter } from '../stats/work-meter.ts'

/** Commands of one run that MONITOR shows. */
const SHOWN_MAX = 1_000
/**
 * Below UNDO_LEVEL, a run with so many commands may block its node for seconds. Followers are told then that it is
 * committed, so that they run it at the same time. Otherwise they would wait, miss their leader, and elect another.
 */
const LONG_RUN_COMMANDS = 1_000
/** Lines of `redis.log` in a second, and the characters of one. The rest is dropped. */
const LINES_MAX = 10
const LINE_LENGTH_MAX = 1_024
const SECOND: Ms = 1_000
/** By the levels of `redis.log`. */
const LOG_LEVELS = ['debug', 'debug', 'info', 'warn'] as const

/** The part of `BrokerContext` that the observer reports to. */
export type ScriptObserverContext = {
  readonly ports: BrokerPorts
  readonly commands: CommandTable
  readonly faults: Faults
  readonly meter: WorkMeter
  readonly monitors: Monitors
  readonly rights: Rights
  readonly pubsub: PubSub
}

export class ClientScriptObserver implements ScriptObserver {
  readonly #context: ScriptObserverContext
  readonly #runs: Counter
  readonly #work: Counter
  readonly #stopped: Counter
  /** The broker's own commands by those that scripts call. Statistics belong to the former. */
  readonly #commands = new Map<CommandInfo, CommandInfo>()
  #messages: { readonly argv: Argv; readonly isSharded: boolean }[] = []
  #linesLeft = LINES_MAX
  #linesUntil: Ms = 0

  constructor(context: ScriptObserverContext) {
    const { metrics } = context.ports
    this.#context = context
    this.#runs = metrics.counter('script_runs_total', 'Scripts that ran for clients of this node.')
    this.#work = metrics.counter(
      'script_work_total',
      'The work of these runs, in units of about a nanosecond.',
    )
    this.#stopped = metrics.counter(
      'script_stops_total',
      'Runs that were stopped because they reached a limit.',
    )
  }

  ran(work: number, isStopped: boolean): void {
    this.#runs.add()
    this.#work.add(work)
    if (isStopped) this.#stopped.add()
  }

  called(command: CommandInfo, argv: Argv, reply: Reply, count: number): void {
    const { meter, monitors, ports, faults } = this.#context
    if (count === LONG_RUN_COMMANDS) ports.tellCommits?.()
    try {
      const own = this.#own(command)
      meter.stop(own, -1, reply)
      if (monitors.isWatched && count <= SHOWN_MAX) monitors.showOfScript(own, argv)
    } catch (error) {
      faults.survive(error, 'the meter of scripts')
    }
  }

  refused(command: CommandInfo, denied: Denied | null): void {
    const { meter, rights, faults } = this.#context
    try {
      meter.rejected(this.#own(command))
      if (denied !== null) rights.noteOfScript(denied, denied.username)
    } catch (error) {
      faults.survive(error, 'the meter of scripts')
    }
  }

  #own(command: CommandInfo): CommandInfo {
    let own = this.#commands.get(command)
    if (own === undefined) {
      own = this.#context.commands.named(command.name) ?? command
      this.#commands.set(command, own)
    }
    return own
  }

  published(argv: Argv, isSharded: boolean): void {
    this.#messages.push({ argv: argv.copy(), isSharded })
  }

  /** Publishes the messages of the scripts that have run. */
  flush(): void {
    if (this.#messages.length === 0) return
    const { pubsub } = this.#context
    const messages = this.#messages
    this.#messages = []
    for (const { argv, isSharded } of messages) {
      if (isSharded) pubsub.publishSharded(argv)
      else pubsub.publish(argv)
    }
  }

  logged(level: number, text: string): void {
    const { clock, logger } = this.#context.ports
    const now = clock.monotonic()
    if (now >= this.#linesUntil) {
      this.#linesUntil = now + SECOND
      this.#linesLeft = LINES_MAX
    }
    if (this.#linesLeft === 0) return
    this.#linesLeft -= 1
    logger[LOG_LEVELS[level] ?? 'warn']({ text: text.slice(0, LINE_LENGTH_MAX) }, 'a script logs')
  }
}
