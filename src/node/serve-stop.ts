// How the process of a node ends: on a signal, on SHUTDOWN, or because the cluster has no place for it.

import { EXIT_REMOVED } from '../base/roster.ts'
import type { Ms } from '../base/types.ts'
import { exitWith } from '../system/exit.ts'
import type { SystemLog } from '../system/log.ts'
import { systemClock } from '../system/ports.ts'
import { onceRunnerIsGone } from '../system/runner.ts'
import type { SystemTracer } from '../system/tracer.ts'
import type { Node } from './node.ts'
import { closeServers, type NodeServer } from './servers.ts'

/** Longest time for a stop. Container engines and the supervisor kill a node after five seconds. */
const STOP_MS_MAX = 4_500
/** How long a removed node still answers. `redis-cli --cluster del-node` sends it a last command. */
const DISMISSED_MS = 2_000

/**
 * Runs at the first SIGTERM, before the node tells its peers that it is to stop. It counts against
 * `node.stop_wait_ms`, so with 0 it does not run. A failure is only logged.
 *
 * @param signal aborts when the node stops without waiting for the result
 */
export type BeforeStop = (node: Node, signal: AbortSignal) => Promise<void>

export type StopParts = {
  readonly node: Node
  readonly servers: readonly NodeServer[]
  readonly log: SystemLog
  readonly tracer: SystemTracer | null
  /** The option `node.stop_wait_ms`. */
  readonly waitMs: Ms
  readonly beforeStop: BeforeStop | undefined
}

export class ProcessStop {
  readonly #parts: StopParts
  /** Aborts when the stop begins. */
  readonly #stopping = new AbortController()
  #isTold = false
  #isDismissed = false

  /** Listens for signals, and for the end of the supervisor or the package manager that runs this process. */
  constructor(parts: StopParts) {
    this.#parts = parts
    process.on('SIGTERM', () => {
      if (parts.waitMs === 0 || this.#isTold) this.stop('SIGTERM')
      else void this.#stopWhenSpared()
    })
    process.on('SIGINT', () => this.stop('SIGINT'))
    process.on('SIGHUP', () => this.stop('SIGHUP'))
    onceRunnerIsGone(why => this.stop(why))
  }

  /**
   * Stops the node in order, without a wait: leaderships are handed over, and servers close.
   *
   * @param code exit code; unless it is 0, `why` is the last line on standard error
   */
  stop(why: string, code = 0): void {
    const { node, servers, log, tracer } = this.#parts
    if (this.#stopping.signal.aborted) return
    this.#stopping.abort()
    log.logger.info({ why }, 'stopping')
    const leave = (): never => {
      if (code !== 0) exitWith(log, code, why)
      log.logger.info({}, 'stopped')
      log.flush()
      process.exit(0)
    }
    setTimeout(leave, STOP_MS_MAX)
    tracer?.flush()
    node.stop(() => closeServers(servers, leave))
  }

  /** The cluster has no place for this node. A removal is no failure of a node that was told to stop. */
  dismiss(code: number, reason: string): void {
    this.#isDismissed = true
    const stop = (): void => this.stop(reason, this.#isTold && code === EXIT_REMOVED ? 0 : code)
    setTimeout(stop, DISMISSED_MS)
  }

  async #stopWhenSpared(): Promise<void> {
    const { node, log, waitMs, beforeStop } = this.#parts
    const { signal } = this.#stopping
    if (signal.aborted) return
    this.#isTold = true
    log.logger.info({ waitMs }, 'told to stop: serving until the cluster can do without this node')
    const deadline = systemClock.monotonic() + waitMs
    const limit = setTimeout(() => this.stop('node.stop_wait_ms is over'), waitMs)
    try {
      await beforeStop?.(node, signal)
    } catch (error) {
      if (!signal.aborted)
        log.logger.warn({ error: String(error) }, 'the step before the stop failed')
    }
    clearTimeout(limit)
    if (signal.aborted) return
    node.stopWait.begin(deadline - systemClock.monotonic(), () => {
      if (!this.#isDismissed) this.stop('SIGTERM')
    })
  }
}
