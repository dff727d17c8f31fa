// Callers at the port for peers that are no peers: counted, and logged with a bound.

import type { Logger } from '../base/log.ts'
import type { Counter, Metrics } from '../base/metrics.ts'

/** They share a line of the log for this long. */
const LOG_MS = 10_000

export class Rejections {
  readonly #logger: Logger
  readonly #count: Counter
  #loggedAt = Number.NEGATIVE_INFINITY

  constructor(logger: Logger, metrics: Metrics) {
    this.#logger = logger
    this.#count = metrics.counter(
      'peer_rejected_total',
      'Connections to the port for peers that were not those of a peer.',
    )
  }

  add(address: string, reason: string): void {
    this.#count.add()
    const now = performance.now()
    if (now - this.#loggedAt < LOG_MS) return
    this.#loggedAt = now
    const { value: count } = this.#count
    this.#logger.warn({ from: address, count, reason }, 'callers at the port for peers rejected')
  }
}
