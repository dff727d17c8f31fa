// Bounds the reports that are under way on a node, and the memory that their arguments take.
//
// One user gets half of the room, so that its flood does not keep the others from seeing the cluster.

import type { Account } from '../acl/account.ts'

const REPORTS_MAX = 1_024
/** The last report that is admitted may exceed it. */
const BYTES_MAX = 64 * 1024 * 1024

type Use = { reports: number; bytes: number }

function isFull({ reports, bytes }: Use, share: number): boolean {
  return reports >= REPORTS_MAX * share || bytes >= BYTES_MAX * share
}

export class ReportLimiter {
  readonly #all: Use = { reports: 0, bytes: 0 }
  readonly #byAccount = new WeakMap<Account, Use>()

  has(account: Account): boolean {
    const own = this.#byAccount.get(account)
    return !isFull(this.#all, 1) && (own === undefined || !isFull(own, 1 / 2))
  }

  /** @returns gives the room back; further calls do nothing */
  take(account: Account, bytes: number): () => void {
    const own = this.#byAccount.get(account) ?? { reports: 0, bytes: 0 }
    this.#byAccount.set(account, own)
    const uses = [this.#all, own]
    for (const use of uses) {
      use.reports += 1
      use.bytes += bytes
    }
    return () => {
      for (const use of uses.splice(0)) {
        use.reports -= 1
        use.bytes -= bytes
      }
    }
  }
}
