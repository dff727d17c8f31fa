// Tells operators of peers' names that are slow to look up: in the log, as a warning, and as a metric.

import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import type { Ms } from '../base/types.ts'
import { resolver } from './resolver.ts'

const CHECK_MS: Ms = 2_000
const CURE = 'check the name servers in /etc/resolv.conf, or list the peers in /etc/hosts'

export class SlowLookups {
  readonly #hosts: () => readonly string[]
  readonly #logger: Logger
  readonly #timer = setInterval(() => this.#check(), CHECK_MS).unref()
  #logged: ReadonlyMap<string, Ms> = new Map()

  constructor(hosts: () => readonly string[], logger: Logger, metrics: Metrics) {
    this.#hosts = hosts
    this.#logger = logger
    metrics.gauge({
      name: 'peer_lookups_slow',
      help: 'Host names of peers that take more than a second to look up.',
      read: () => resolver.slowOf(hosts()).size,
    })
  }

  get warnings(): readonly string[] {
    const slow = resolver.slowOf(this.#hosts())
    if (slow.size === 0) return []
    const seconds = Math.round([...slow.values()].reduce((a, b) => Math.max(a, b)) / 1000)
    return [`looking up ${[...slow.keys()].join(' and ')} takes ${seconds} s: ${CURE}`]
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  #check(): void {
    const slow = resolver.slowOf(this.#hosts())
    for (const host of slow.keys()) {
      if (!this.#logged.has(host))
        this.#logger.warn({ host }, `a peer's name is slow to look up: ${CURE}`)
      resolver.recheck(host)
    }
    this.#logged = slow
  }
}
