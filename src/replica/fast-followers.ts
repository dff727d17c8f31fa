// Which followers a leader's commits wait for: as many as a majority needs, of those that have answered first lately.
//
// The others are spare. Their appends gather in the outbox for a few milliseconds (docs/internals/decisions/0035).
// If a fast follower stalls, a spare one then answers first, and takes its place.

import type { Clock } from '../base/clock.ts'
import type { ReplicaId } from '../base/replica-id.ts'
import type { Ms } from '../base/types.ts'
import type { ConfState, Message } from '../raft/message.ts'
import type { Raft } from '../raft/raft.ts'

/** How long a follower is not spare after a read. Its reads would have to wait for the delayed entries. */
const READER_MS: Ms = 10_000

/** What waits for a follower: commits, reads of its own, or nothing. */
export type Pace = 'fast' | 'reader' | 'spare'

type Leader = Pick<Raft, 'id' | 'conf' | 'matchOf' | 'isWindowFull'>

export class FastFollowers {
  readonly #raft: Leader
  readonly #clock: Pick<Clock, 'monotonic'>
  /** When followers last asked for a read index. Monotonic. */
  readonly #readAt = new Map<ReplicaId, Ms>()
  #conf: ConfState | null = null
  /** The other voters of `#conf`, the fastest first. */
  #ranking: ReplicaId[] = []
  /** Followers that make a majority with the leader. */
  #needed = 0

  constructor(raft: Leader, clock: Pick<Clock, 'monotonic'>) {
    this.#raft = raft
    this.#clock = clock
  }

  paceOf(follower: ReplicaId): Pace {
    if (this.isSpare(follower)) return 'spare'
    return this.#reads(follower) ? 'reader' : 'fast'
  }

  /** Whether `follower` keeps up and serves no reads, and enough faster ones keep up. */
  isSpare(follower: ReplicaId): boolean {
    if (this.#raft.matchOf(follower) === null || this.#reads(follower)) return false
    // No append could join a delayed one, so the delay would only slow a follower that is catching up.
    if (this.#raft.isWindowFull(follower)) return false
    let faster = 0
    for (const id of this.#voters()) {
      if (id === follower) return false
      if (this.#raft.matchOf(id) !== null) faster += 1
      if (faster === this.#needed) return true
    }
    return false
  }

  /** Takes a message from another replica, before Raft does. */
  note({ type, from, index, reject }: Message): void {
    if (type === 'read-index') this.#readAt.set(from, this.#clock.monotonic())
    if (type !== 'append-response') return
    const ranking = this.#voters()
    const place = ranking.indexOf(from)
    if (reject || place < 1) return
    let earlier = 0
    for (const id of ranking) if ((this.#raft.matchOf(id) ?? 0) >= index) earlier += 1
    if (earlier < this.#needed) this.#ranking = [from, ...ranking.toSpliced(place, 1)]
  }

  #reads(follower: ReplicaId): boolean {
    const at = this.#readAt.get(follower)
    return at !== undefined && this.#clock.monotonic() < at + READER_MS
  }

  #voters(): ReplicaId[] {
    const { conf, id } = this.#raft
    if (conf !== this.#conf) {
      this.#conf = conf
      this.#readAt.clear()
      // A joint configuration needs two majorities, and is brief. Nobody is spare in it.
      this.#ranking = conf.votersOutgoing.length > 0 ? [] : conf.voters.filter(each => each !== id)
      this.#needed = conf.voters.length >> 1
    }
    return this.#ranking
  }
}
