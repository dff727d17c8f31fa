// Ends the subscriptions to sharded channels whose slot this node does not lead any more.
//
// Subscribers ask for the new leader at once. So during an election they are told only when it is known, or after a
// second.

import type { Timer } from '../../base/clock.ts'
import { type Ms, NO_NODE, type Slot } from '../../base/types.ts'
import type { Router } from '../dispatch/router.ts'
import type { BrokerPorts } from '../ports.ts'
import type { PubSub } from './pubsub.ts'

const ELECTION_MS: Ms = 1_000

export class ChannelOwners {
  readonly #ports: BrokerPorts
  readonly #router: Router
  readonly #pubsub: PubSub
  /** Slots whose subscribers are not told yet. They are told also if this node wins: another may have led between. */
  #leaderless = new Set<Slot>()
  #timer: Timer | null = null

  constructor(ports: BrokerPorts, router: Router, pubsub: PubSub) {
    this.#ports = ports
    this.#router = router
    this.#pubsub = pubsub
  }

  /** The map or a leader has changed. */
  changed(mayWait = true): void {
    const { directory, clock } = this.#ports
    const before = this.#leaderless
    const waiting = new Set<Slot>()
    this.#leaderless = waiting
    this.#pubsub.moveShards(slot => {
      if (this.#router.leads(slot)) return !before.has(slot)
      if (mayWait && directory.leaderOf(directory.map().ownerOf(slot)) === NO_NODE)
        waiting.add(slot)
      return waiting.has(slot)
    })
    if (waiting.size > 0) this.#timer ??= clock.after(ELECTION_MS, () => this.changed(false))
    else {
      this.#timer?.cancel()
      this.#timer = null
    }
  }
}
