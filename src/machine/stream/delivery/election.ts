// When the shard's present leader began. Leases from before get more time, because nobody could renew them meanwhile.
//
// It is replicated state from DELIVERY_LEVEL on: every replica sees the same term and time in an entry.

import { limits } from '../../../base/limits.ts'
import type { Stall } from '../../../base/stall.ts'
import type { Ms, Term } from '../../../base/types.ts'

export type Election = {
  /** Term of the last entry; 0: the shard has applied no entry of that level. */
  readonly term: Term
  /** Time of the first entry of that term, Unix ms. */
  readonly at: Ms
  /** The last stall of that term, if any. */
  readonly stall?: Stall | undefined
}

/** The times in which nobody could renew a lease. */
export type Outages = {
  /** When the shard's leader began, Unix ms. */
  readonly electedAt: Ms
  readonly stall?: Stall | undefined
}

export function outagesOf({ at, stall }: Election): Outages {
  return { electedAt: at, stall }
}

export const NO_ELECTION: Election = { term: 0, at: 0 }

/** Whether an entry replaces `election`: it has another term, or shows that a wrong clock has stamped the election. */
export function isOutdated(election: Election, term: Term, now: Ms): boolean {
  return term !== election.term || election.at > now + limits.futureMsMax
}
