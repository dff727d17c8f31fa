// What a leader counts for the metrics of delivery. Not part of the state.

import type { Ms } from '../../../base/types.ts'

export type FailureCause = 'lease' | 'nack' | 'rejected'

export class DeliveryCounters {
  readonly deliveries = { first: 0, again: 0 }
  readonly failures: Record<FailureCause, number> = { lease: 0, nack: 0, rejected: 0 }
  readonly ends = { deleted: 0, moved: 0, recurred: 0 }
  deadLetters = 0
  redriven = 0
  /** Entries that stayed because their target is no stream or has no ID left, or because memory is short. */
  refused = 0
  /** Is told how long after its time a lease or an entry has ended. */
  readonly late: (delay: Ms) => void

  constructor(late: (delay: Ms) => void) {
    this.late = late
  }
}
