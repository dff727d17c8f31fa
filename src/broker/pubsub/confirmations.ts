// Tells when the peers know the subscriptions of this node, so that no message of theirs passes a new subscriber by.

import type { Ms } from '../../base/types.ts'

/** A peer that takes longer is not waited for again until it has confirmed something. */
const WAIT_MS_MAX: Ms = 500

/** The version of the subscriptions here that a peer has confirmed. Null: nobody waits for it, as for release 0.6. */
type Confirming = { confirmed: number | null }

/** The wait for one version. Its `waiters` are called once, and after those of earlier versions. */
export type PeerWait = { readonly waiters: (() => void)[] }

export class Confirmations {
  readonly #peers: ReadonlyMap<unknown, Confirming>
  /** Oldest first. */
  readonly #waits: (PeerWait & { readonly version: number; readonly endsAt: Ms })[] = []

  constructor(peers: ReadonlyMap<unknown, Confirming>) {
    this.#peers = peers
  }

  /** @returns null: all peers know `version` */
  waitFor(version: number, now: Ms): PeerWait | null {
    const last = this.#waits.at(-1)
    if (last?.version === version) return last
    if (last === undefined && this.#lacking(version).length === 0) return null
    const wait = { version, endsAt: now + WAIT_MS_MAX, waiters: [] }
    this.#waits.push(wait)
    return wait
  }

  /** Ends the waits that are over. */
  settle(now: Ms): void {
    for (let wait = this.#waits[0]; wait !== undefined; wait = this.#waits[0]) {
      const lacking = this.#lacking(wait.version)
      if (lacking.length > 0 && now < wait.endsAt) return
      for (const peer of lacking) peer.confirmed = null
      this.#waits.shift()
      for (const waiter of wait.waiters) waiter()
    }
  }

  #lacking(version: number): Confirming[] {
    return [...this.#peers.values()].filter(({ confirmed }) => (confirmed ?? version) < version)
  }
}
