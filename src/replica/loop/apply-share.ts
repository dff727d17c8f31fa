// Shares the time of one turn among the replicas that apply entries.
//
// Each replica has a slice of its own, but a single script may take ten times as long. With such a script in every
// shard, one turn would outlast the election timeout. So a turn that has taken long leaves the other replicas to the
// next one, which begins with them.

import type { Ms } from '../../base/types.ts'

/** After this time a turn applies no more entries. It is one slice, or the slices of busy shards would add up. */
const TURN_MS_MAX: Ms = 10

/** The part of a `Replica` that applies entries and answers reads. */
type Applying = { apply(): boolean; serveReads(): void; serveFollowerReads(): void }

export class ApplyShare {
  readonly #now: () => Ms
  #until: Ms = 0
  /** The replica that applies first; null: the first of the list. */
  #first: Applying | null = null
  /** Whether the time of this turn is over. Another turn has to follow. */
  isOver = false

  /** @param now monotonic */
  constructor(now: () => Ms) {
    this.#now = now
  }

  /** A turn begins. */
  begin(): void {
    this.#until = this.#now() + TURN_MS_MAX
    this.isOver = false
  }

  /** Lets the replicas apply entries and answer reads. @returns whether one has applied all that it had */
  run(replicas: readonly Applying[]): boolean {
    const from = this.#first === null ? 0 : Math.max(0, replicas.indexOf(this.#first))
    if (!this.isOver) this.#first = null
    let worked = false
    for (let i = 0; i < replicas.length; i += 1) {
      const replica = replicas[(from + i) % replicas.length] as Applying
      if (!this.isOver) {
        worked = replica.apply() || worked
        // These may be scripts, too.
        replica.serveFollowerReads()
        this.isOver = this.#now() > this.#until
        if (this.isOver) this.#first = replicas[(from + i + 1) % replicas.length] as Applying
      }
      replica.serveReads()
    }
    return worked
  }
}
