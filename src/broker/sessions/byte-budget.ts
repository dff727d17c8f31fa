// Limits on the bytes that the node holds for all its clients.
//
// There are two budgets: bytes that clients sent and the node keeps, and bytes that clients have not read yet. Each
// client has a share of both. When a budget is exceeded, the client with the largest share is cut off, then the next.
// So clients with small shares are safe. A share that stands for several clients gives up only one of them at a time.

import type { Counter } from '../../base/metrics.ts'

/** Counters of clients that were cut off for either budget. INFO reads them too. */
export const RECEIVED_CUTS = 'clients_received_cut_total'
export const UNREAD_CUTS = 'clients_unread_cut_total'

/** One client's part of a budget. */
export class BudgetShare {
  readonly #budget: ByteBudget
  readonly #cut: (reason: string) => void
  /** Cuts off a part of the share and gives its bytes back. @returns false: no part is left, so the whole must go */
  shed: ((reason: string) => boolean) | null = null
  bytes = 0
  /** The client is gone. Its share is 0 from now on, whatever is still counted for it. */
  closed = false

  /** @param cut ends the client at once. It may be called from within any call that makes the budget too small */
  constructor(budget: ByteBudget, cut: (reason: string) => void) {
    this.#budget = budget
    this.#cut = cut
  }

  /** Adds `bytes`, which may be negative. @returns false: this client was cut off */
  take(bytes: number): boolean {
    if (this.closed) return false
    this.bytes += bytes
    this.#budget.change(bytes)
    return !this.closed
  }

  /** Sets the share to `bytes`. @returns false: this client was cut off */
  hold(bytes: number): boolean {
    return bytes === this.bytes ? !this.closed : this.take(bytes - this.bytes)
  }

  close(): void {
    if (this.closed) return
    this.closed = true
    this.#budget.leave(this)
  }

  /** Cuts the client off. Called by the budget. */
  cut(reason: string): void {
    if (this.shed?.(reason) === true) return
    this.#cut(reason)
    this.close()
  }
}

export class ByteBudget {
  readonly #what: string
  readonly #cuts: Counter | null
  /** Bytes of all clients together. */
  max: number
  readonly #shares = new Set<BudgetShare>()
  /** Bytes of all shares. */
  bytes = 0

  /**
   * @param what why clients are cut off, for the log
   * @param cuts counts clients that are cut off
   */
  constructor(what: string, max: number, cuts: Counter | null = null) {
    this.#what = what
    this.#cuts = cuts
    this.max = max
  }

  /** Bytes left in the budget. */
  get free(): number {
    return Math.max(0, this.max - this.bytes)
  }

  open(cut: (reason: string) => void): BudgetShare {
    const share = new BudgetShare(this, cut)
    this.#shares.add(share)
    return share
  }

  /** For shares: one of them grew by `bytes`. */
  change(bytes: number): void {
    this.bytes += bytes
    if (bytes > 0 && this.bytes > this.max) this.#cutLargest()
  }

  /** For shares: `share` is closed. */
  leave(share: BudgetShare): void {
    if (this.#shares.delete(share)) this.bytes -= share.bytes
    share.bytes = 0
  }

  #cutLargest(): void {
    while (this.bytes > this.max) {
      let largest: BudgetShare | null = null
      for (const share of this.#shares) if (share.bytes > (largest?.bytes ?? 0)) largest = share
      if (largest === null) return
      this.#cuts?.add()
      largest.cut(
        `${this.#what}: ${this.bytes} bytes in all, the limit is ${this.max}, and this client has the most, ${largest.bytes}`,
      )
    }
  }
}
