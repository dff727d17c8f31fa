// The user of a session, and what proved it. All sessions that logged in alike share one object.

import type { ProducerMark } from '../../base/producer-mark.ts'
import { hasAny } from './quotas.ts'
import { Usage } from './usage.ts'
import type { User } from './user.ts'

export class Account {
  /** What its sessions showed (`User.proofOf`). */
  readonly proof: string
  /** Null: nobody has logged in, or the login does not hold any more. */
  user: User | null = null
  /** The user may run everything. Most commands need no other check. */
  isUnrestricted = false
  /** Commands have to ask for its quotas. */
  hasQuotas = false
  /** What all clients of the user use. */
  readonly usage: Usage
  /** Stands before the ids of its producers in the log; '': nothing does. */
  readonly #owner: string
  /** The last id of a producer, as its client sent it and as the log has it. Most commands have the same. */
  #sentId = ''
  #loggedId = ''
  /** The user was removed, or would not be let in any more. Its sessions are closed. */
  isRemoved = false

  constructor(proof: string, usage = new Usage(), owner = '') {
    this.proof = proof
    this.usage = usage
    this.#owner = owner
  }

  /**
   * The mark of a command for the log. A producer belongs to its user: others who use the same id neither get its
   * replies nor take its numbers.
   */
  owned(producer: ProducerMark | null): ProducerMark | null {
    if (producer === null || this.#owner === '') return producer
    const { id, epoch, sequence } = producer
    if (id !== this.#sentId) {
      this.#sentId = id
      this.#loggedId = this.#owner + id
    }
    return { id: this.#loggedId, epoch, sequence }
  }

  /** The login would be refused now. Calls without a session end then, because CLIENT KILL does not find them. */
  get isGone(): boolean {
    return this.user?.admits(this.proof) !== true
  }

  become(user: User | null): void {
    this.user = user
    this.isUnrestricted = user?.isUnrestricted === true
    this.hasQuotas = user !== null && hasAny(user.quotas)
  }

  end(): void {
    this.become(null)
    this.isRemoved = true
  }
}
