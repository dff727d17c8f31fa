// Renews the leases of the entries that a consumer has. All entries of a stream are renewed together, at each third of
// the lease, so an entry that is finished within that time usually costs nothing.

import { ReplyError } from '../errors.ts'
import type { Ledger, Renewed } from './ledger.ts'
import type { LossReason } from './options.ts'
import type { Held, Stream } from './stream.ts'

const RENEWALS_A_LEASE = 3
/** The default of `maxHoldMs`, in leases. */
const LEASES_A_HOLD = 10
/** Most IDs in `Stream.lapsing`. The leases of older ones have usually ended. */
const LAPSING_MAX = 4_096

export interface LeaseHost {
  /** The consumer does not have these entries any more. */
  drop(stream: Stream, entries: readonly Held[], reason: LossReason): void
  /** The application has not finished an entry, or has not taken one, for `maxHoldMs`. */
  stalled(): void
  /** The user may not renew leases. */
  fail(error: Error): void
}

export class Leases {
  readonly #ledger: Ledger
  readonly #host: LeaseHost
  readonly #maxHoldMs: number | null

  /** @param maxHoldMs null: ten leases */
  constructor(ledger: Ledger, host: LeaseHost, maxHoldMs: number | null) {
    this.#ledger = ledger
    this.#host = host
    this.#maxHoldMs = maxHoldMs
  }

  /** Called before an entry is added to `stream.held`. @param leaseMs null: the group is plain */
  arrived(stream: Stream, leaseMs: number | null, now: number): void {
    if (stream.held.size === 0) stream.renewAt = Infinity
    this.#learn(stream, leaseMs, now)
  }

  /** Renews the leases of a stream if that is due. */
  check(stream: Stream, now: number): void {
    const { leaseMs, held } = stream
    if (!leaseMs || held.size === 0 || now < stream.renewAt || stream.isRenewing) return
    stream.renewAt = now + leaseMs / RENEWALS_A_LEASE
    const limit = now - (this.#maxHoldMs ?? leaseMs * LEASES_A_HOLD)
    const overdue = held.values().filter(({ since }) => since <= limit)
    if (overdue.length > 0) this.#giveUp(stream, overdue)
    if (held.size === 0) return
    stream.isRenewing = true
    stream.renewals += 1
    this.#ledger.renew(stream, held.ids(), result => this.#renewed(stream, result, now))
  }

  #giveUp(stream: Stream, overdue: readonly Held[]): void {
    const { lapsing } = stream
    const handed = overdue.filter(({ isHanded }) => isHanded)
    for (const { delivery } of handed) lapsing.set(delivery.id, delivery.deliveriesBefore ?? 0)
    for (const id of lapsing.keys()) {
      if (lapsing.size <= LAPSING_MAX) break
      lapsing.delete(id)
    }
    this.#host.drop(stream, handed, 'hold')
    this.#host.stalled()
  }

  #renewed(stream: Stream, result: Renewed | Error, sentAt: number): void {
    stream.isRenewing = false
    if (result instanceof ReplyError && result.code === 'NOPERM') this.#host.fail(result)
    if (result instanceof Error) return
    this.#learn(stream, result.leaseMs, sentAt)
    const lost: Held[] = []
    for (const id of result.lostIds) {
      const held = stream.held.get(id)
      // An entry that has arrived again since has a new lease.
      if (held !== undefined && held.renewal < stream.renewals && held.forwards === 0)
        lost.push(held)
    }
    if (lost.length > 0) this.#host.drop(stream, lost, 'lease')
  }

  /** A lease that was shortened holds at once, so the next renewal comes earlier. */
  #learn(stream: Stream, leaseMs: number | null, beganAt: number): void {
    stream.leaseMs = leaseMs
    if (leaseMs) stream.renewAt = Math.min(stream.renewAt, beganAt + leaseMs / RENEWALS_A_LEASE)
  }
}
