// The time of the cluster: the median of the nodes' wall clocks.
//
// A leader stamps the time into entries, and keys expire by it. If leaders used their own clocks, a failover to a node
// with a wrong clock could delete keys that have an hour to live. So each node tells the others its wall clock a few
// times a second, and all of them stamp the median.
//
// Of two clocks the earlier one counts, because a key that expires too late can still be deleted. The exception is a
// clock that is behind the log: a key that is set by it would expire as soon as the right time is known again.
//
// A peer's clock is kept as its difference to the monotonic clock of this node. The difference stays right while the
// peer is down, and that is when it is needed.

import type { Clock, Timer } from '../base/clock.ts'
import type { Logger } from '../base/log.ts'
import type { Metrics } from '../base/metrics.ts'
import type { Ms, NodeId } from '../base/types.ts'

/** A clock that is off by less counts as right, because messages take time. */
const TOLERANCE_MS: Ms = 250
/** A right clock may seem behind the log by this much: stamps include the tolerance, and messages can be slow. */
const BEHIND_MS: Ms = 2_000
/** Readings that are kept of a peer's clock. The latest time of them counts, because that message was the fastest. */
const READINGS = 8
/** A clock that is off by more is logged. */
const WARN_MS: Ms = 1_000

/** Wall clocks of other nodes, as the turn exchanges them. */
export interface PeerClocks {
  /** The wall clock of this machine, which peers are told. */
  wall(): Ms
  /** @param wall the wall clock of `peer` when it sent its message */
  onPeerClock(peer: NodeId, wall: Ms): void
}

export class ClusterClock implements Clock, PeerClocks {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #logTime: () => Ms
  /** By peer: its wall clock minus the monotonic clock of this node. The newest of at most READINGS comes last. */
  readonly #readings = new Map<NodeId, Ms[]>()
  /** The median is within these two, which are relative to the monotonic clock. */
  #earliest = Number.NEGATIVE_INFINITY
  #latest = Number.POSITIVE_INFINITY
  /** The last thing that was logged is that this machine's clock is wrong. */
  #warned = false

  /** @param logTime the time in the newest entry that this node has applied; 0: none */
  constructor(clock: Clock, logger: Logger, metrics: Metrics, logTime: () => Ms) {
    this.#clock = clock
    this.#logger = logger
    this.#logTime = logTime
    metrics.gauge({
      name: 'clock_offset_seconds',
      help: 'Wall clock of this machine minus the time that the cluster agrees on.',
      read: () => this.offset() / 1000,
    })
  }

  /** The time of the cluster. Unix ms. */
  now(): Ms {
    const wall = this.#clock.now()
    if (this.#readings.size === 0) return wall
    const monotonic = this.#clock.monotonic()
    if (this.#readings.size === 1) return this.#ofTwo(wall, monotonic + this.#latest - TOLERANCE_MS)
    if (wall < monotonic + this.#earliest) return Math.floor(monotonic + this.#earliest)
    if (wall > monotonic + this.#latest) return Math.floor(monotonic + this.#latest)
    return wall
  }

  /** How far the wall clock of this machine is ahead of the time of the cluster; negative: behind. */
  offset(): Ms {
    return this.#clock.now() - this.now()
  }

  monotonic(): Ms {
    return this.#clock.monotonic()
  }

  after(delay: Ms, callback: () => void): Timer {
    return this.#clock.after(delay, callback)
  }

  soon(callback: () => void): void {
    this.#clock.soon(callback)
  }

  wall(): Ms {
    return this.#clock.now()
  }

  onPeerClock(peer: NodeId, wall: Ms): void {
    const readings = this.#readings.get(peer) ?? []
    this.#readings.set(peer, readings)
    readings.push(wall - this.#clock.monotonic())
    if (readings.length > READINGS) readings.shift()
    const peers = [...this.#readings.values()].map(latestOf).sort((a, b) => a - b)
    // The median of all clocks is this node's own, limited to the range between two neighbours in the middle.
    // Of an even number of clocks it is the lower median.
    const middle = Math.floor(peers.length / 2)
    this.#earliest = (peers[middle - 1] ?? Number.NEGATIVE_INFINITY) - TOLERANCE_MS
    this.#latest = (peers[middle] ?? Number.POSITIVE_INFINITY) + TOLERANCE_MS
    this.#warn()
  }

  /** The earlier of two clocks, or the later one if only the earlier is behind the log. */
  #ofTwo(own: Ms, peer: Ms): Ms {
    const floor = this.#logTime() - BEHIND_MS
    const isBehind = own < floor !== peer < floor
    // The peer's clock counts only as far as it differs by more than the tolerance.
    const other = Math.min(Math.max(own, peer - TOLERANCE_MS), peer + TOLERANCE_MS)
    return Math.floor(isBehind ? Math.max(own, other) : Math.min(own, other))
  }

  #warn(): void {
    const offsetMs = this.offset()
    const isOff = Math.abs(offsetMs) > WARN_MS
    if (isOff === this.#warned) return
    this.#warned = isOff
    if (isOff)
      this.#logger.warn(
        { offsetMs },
        'the clock of this machine is wrong; the time of the cluster is used',
      )
    else this.#logger.info({ offsetMs }, 'the clock of this machine is right again')
  }
}

function latestOf(readings: readonly Ms[]): Ms {
  let latest = Number.NEGATIVE_INFINITY
  for (const reading of readings) if (reading > latest) latest = reading
  return latest
}
