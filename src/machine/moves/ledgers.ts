// The producer sessions that came with moved slots.
//
// They stay apart from the shard's own for some time. Else a command that waited for the move could be below the floor
// of the target, and its client would get INDOUBT. Merging is always safe, because the higher floor holds.
//
// After Lee et al., "Implementing Linearizability at Large Scale and Low Latency" (RIFL).

import type { Index, Ms, Slot } from '../../base/types.ts'
import { ALL_REPLY_BYTES_MAX, PRODUCER_KEPT_MS, ProducerSessions } from '../producers/sessions.ts'

/** With more ledgers the oldest is merged early. */
export const LEDGERS_MAX = 64
/** A client may have its commands in flight at the source and at the target. */
const WINDOWS = 2
/** What a producer without replies counts for, until the leader has set a budget. */
const PRODUCER_BYTES = 512

export class Ledger {
  /** Rising. */
  readonly slots: Set<Slot>
  readonly sessions = new ProducerSessions(WINDOWS)
  /** The entry by which the shard took the slots, and its time; 0: it has not yet. */
  takenBy: Index = 0
  takenAt: Ms = 0

  constructor(slots: readonly Slot[]) {
    this.slots = new Set(slots)
  }
}

export class Ledgers {
  /** Oldest first. */
  readonly all: Ledger[] = []
  readonly #bySlot = new Map<Slot, Ledger>()

  of(slot: Slot): Ledger | undefined {
    return this.#bySlot.get(slot)
  }

  /** No other ledger may have its slots. */
  add(ledger: Ledger): void {
    this.all.push(ledger)
    for (const slot of ledger.slots) this.#bySlot.set(slot, ledger)
  }

  /** Takes `slots` out of their ledgers. A ledger ends with its last slot. */
  remove(slots: Iterable<Slot>): void {
    for (const slot of slots) {
      const ledger = this.#bySlot.get(slot)
      if (ledger === undefined) continue
      this.#bySlot.delete(slot)
      ledger.slots.delete(slot)
      if (ledger.slots.size === 0) this.all.splice(this.all.indexOf(ledger), 1)
    }
  }

  /** The ledger that is to be merged now, or null. */
  due(now: Ms): Ledger | null {
    const [oldest] = this.all
    if (oldest === undefined) return null
    if (now - oldest.takenAt >= PRODUCER_KEPT_MS || this.all.length > LEDGERS_MAX) return oldest
    const { budget } = oldest.sessions
    let bytes = 0
    for (const { sessions } of this.all)
      bytes += budget > 0 ? sessions.memoryBytes : sessions.bytes + sessions.size * PRODUCER_BYTES
    // A single ledger has the limits of its sessions.
    return bytes > (budget || ALL_REPLY_BYTES_MAX) && this.all.length > 1 ? oldest : null
  }
}
