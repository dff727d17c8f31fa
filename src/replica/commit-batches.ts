// Tells the followers that commits wait for of several commits at once.
//
// A follower applies entries when it hears of their commit, which is with the next append. It then takes longer to
// acknowledge that append, and small entries cost much less together. Raft allows an older commit index in an append,
// and sends the newest one when the entries of that append are committed.

import type { Clock } from '../base/clock.ts'
import type { ReplicaId } from '../base/replica-id.ts'
import type { Index, Ms } from '../base/types.ts'
import { payloadBytes } from '../raft/entry-size.ts'
import type { Message } from '../raft/message.ts'
import { BUSY_DELAY_MS } from './loop/delayed-appends.ts'

/** With larger batches, commits would wait for the follower to apply them. */
const BATCH_BYTES_MAX = 8 * 1024

/** The commit index that a follower was told last, and the bytes sent to it since. `until` is monotonic. */
type Told = { readonly commit: Index; readonly until: Ms; bytes: number }

export class CommitBatches {
  readonly #clock: Pick<Clock, 'monotonic'>
  readonly #told = new Map<ReplicaId, Told>()

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock
  }

  /** @returns `append`, with the commit index of an earlier one while the batch has room */
  withhold(append: Message): Message {
    const { to, entries, commit } = append
    if (entries.length === 0) return append
    const at = this.#clock.monotonic()
    const bytes = payloadBytes(entries)
    const told = this.#told.get(to)
    if (told !== undefined && at < told.until && told.bytes + bytes <= BATCH_BYTES_MAX) {
      told.bytes += bytes
      return { ...append, commit: told.commit }
    }
    for (const [id, { until }] of this.#told) if (id !== to && at >= until) this.#told.delete(id)
    this.#told.set(to, { commit, until: at + BUSY_DELAY_MS, bytes })
    return append
  }
}
