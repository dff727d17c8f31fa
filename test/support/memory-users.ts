// Users in memory, for a broker without a cluster behind it.

import type { UserStore } from '../../src/broker/ports.ts'
import {
  type ChangeOutcome,
  NO_USERS,
  OUTDATED,
  type UserEdits,
  UserTable,
} from '../../src/topology/user-table.ts'

export class MemoryUsers implements UserStore {
  #table = NO_USERS
  /** The node is starting. */
  isLoading = false
  /** The next changes come late, from other nodes. */
  isLate = false
  /** Called before the next change of the broker takes effect: another node is faster. */
  before: (() => void) | null = null

  table(): UserTable {
    return this.#table
  }

  isKnown(): boolean {
    return !this.isLoading
  }

  takeLate(): boolean {
    return this.isLate
  }

  settle(): void {}

  /** Another node changes users. */
  elsewhere(...edits: UserEdits): void {
    const next = this.#table.change({ id: '', base: this.#table.version, edits })
    if (next instanceof UserTable) this.#table = next
  }

  change(base: number, edits: UserEdits, done: (outcome: ChangeOutcome) => void): void {
    const { before } = this
    this.before = null
    before?.()
    const next = this.#table.change({ id: '', base, edits })
    if (next instanceof UserTable) this.#table = next
    if (typeof next !== 'string') done({ kind: 'done' })
    else done(next === OUTDATED ? { kind: 'outdated' } : { kind: 'refused', reason: next })
  }
}
