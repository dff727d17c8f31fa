// Whether this node may go by its own copy of the libraries (docs/internals/decisions/0037).
//
// It may for LEASE_MS from the moment at which it asked the meta shard's leader how far the log is. FUNCTION shows no
// change before all leases that began without it have ended. So every call after its reply meets the change.

import type { Clock, Timer } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import type { LibraryStore } from '../ports.ts'

/** All nodes must agree on it, so it changes only with a level. */
export const LEASE_MS: Ms = 500
/** The clock of another node may be a tenth slower. */
export const OUTLAST_MS: Ms = LEASE_MS * 1.1
/** A lease that is in use is renewed at this age, so that calls do not wait. */
const RENEW_MS: Ms = LEASE_MS / 2
const RETRY_MS: Ms = 50
/** More than an election takes. */
export const WAIT_MS_MAX: Ms = 5_000

type Waiter = { readonly since: Ms; readonly done: (isCurrent: boolean) => void }

export class LibraryLease {
  readonly #clock: Clock
  readonly #store: Pick<LibraryStore, 'table' | 'catchUp'>
  /** When the last question that was answered was asked. Like all times here, monotonic. */
  #since: Ms = Number.NEGATIVE_INFINITY
  #isAsking = false
  /** The oldest first. A session has at most one for each command in flight. */
  #waiters: Waiter[] = []
  /** Those for which the open question came late enough. */
  #covered = new Set<Waiter>()
  /** The answer that waits for the end of the turn, so that no client's work is blamed on an entry. */
  #answer: { readonly askedAt: Ms; readonly isCurrent: boolean } | null = null
  #timer: Timer | null = null
  #seenVersion = 0
  #seenAt: Ms = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, store: Pick<LibraryStore, 'table' | 'catchUp'>) {
    this.#clock = clock
    this.#store = store
  }

  /** Whether the copy has every change that a client may know of. Renews the lease in time. */
  use(): boolean {
    const age = this.#clock.monotonic() - this.#since
    if (age >= RENEW_MS && age < LEASE_MS) this.#ask()
    return age < LEASE_MS
  }

  /** Calls `done` later, once the copy has every change that a client may know of now, or with false after a while. */
  wait(done: (isCurrent: boolean) => void): void {
    this.#waiters.push({ since: this.#clock.monotonic(), done })
    this.#ask()
    this.#checkLater()
  }

  /** For how long another node may still go by older libraries than this one has. */
  get unsettledMs(): Ms {
    this.#look()
    return Math.max(0, this.#seenAt + OUTLAST_MS - this.#clock.monotonic())
  }

  /** The end of a turn. */
  settle(): void {
    this.#look()
    if (this.#answer === null) return
    const { askedAt, isCurrent } = this.#answer
    const covered = this.#covered
    this.#answer = null
    this.#covered = new Set()
    this.#isAsking = false
    if (!isCurrent) return
    this.#since = askedAt
    // An answer that took longer than a lease still serves those who were there before the question.
    const isValid = this.#clock.monotonic() - askedAt < LEASE_MS
    this.#end(waiter => isValid || covered.has(waiter), true)
    if (this.#waiters.length > 0) this.#ask()
  }

  #look(): void {
    const { version } = this.#store.table()
    if (version === this.#seenVersion) return
    this.#seenVersion = version
    this.#seenAt = this.#clock.monotonic()
  }

  #ask(): void {
    if (this.#isAsking) return
    this.#isAsking = true
    this.#covered = new Set(this.#waiters)
    const askedAt = this.#clock.monotonic()
    this.#store.catchUp(isCurrent => {
      this.#answer = { askedAt, isCurrent }
    })
  }

  #end(isOver: (waiter: Waiter) => boolean, isCurrent: boolean): void {
    const ended = this.#waiters.filter(isOver)
    this.#waiters = this.#waiters.filter(waiter => !isOver(waiter))
    for (const { done } of ended) done(isCurrent)
  }

  #checkLater(): void {
    this.#timer ??= this.#clock.after(RETRY_MS, () => {
      this.#timer = null
      this.settle()
      const now = this.#clock.monotonic()
      this.#end(({ since }) => now - since >= WAIT_MS_MAX, false)
      if (this.#waiters.length === 0) return
      this.#ask()
      this.#checkLater()
    })
  }
}
