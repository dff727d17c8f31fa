// Changes users for clients of this node, one change after the other.
//
// If another node was faster, the change is made again from what the users are now. Each time its author is asked for
// the right again (`Edit`), against the same version from which the change is made. So nobody who has lost the right
// changes anything, however long the change has waited.

import type { Clock } from '../../base/clock.ts'
import type { Ms } from '../../base/types.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import type { ChangeOutcome, UserEdits } from '../../topology/user-table.ts'
import type { UserStore } from '../ports.ts'
import { clusterDown, inDoubt, overloaded } from '../refusals.ts'
import type { Users } from './users.ts'

/** What a change makes of the users as they are, and its reply. A reply alone: there is nothing to change. */
export type Edit = () => { readonly edits: UserEdits; readonly reply: Reply } | Reply

type Waiting = {
  readonly edit: Edit
  readonly done: (reply: Reply) => void
  /** No attempt begins later. Monotonic. */
  readonly until: Ms
}

/** Changes that wait for earlier ones. */
const WAITING_MAX = 1_000
/** Clients give up sooner or later, and what they gave up must not take effect much later. */
const QUEUE_TIMEOUT_MS: Ms = 5_000

export type UserEditorPorts = {
  readonly clock: Pick<Clock, 'monotonic'>
  readonly store: UserStore
  readonly users: Users
  /** Takes the newest users, which this node may have learned in this turn. */
  readonly refresh: () => void
}

export class UserEditor {
  readonly #ports: UserEditorPorts
  readonly #waiting: Waiting[] = []
  #isBusy = false

  constructor(ports: UserEditorPorts) {
    this.#ports = ports
  }

  /** @param done gets the reply once the change holds on this node, or why it has no effect */
  edit(edit: Edit, done: (reply: Reply) => void): void {
    if (this.#waiting.length >= WAITING_MAX) {
      done(overloaded)
      return
    }
    this.#waiting.push({ edit, done, until: this.#ports.clock.monotonic() + QUEUE_TIMEOUT_MS })
    this.#runNext()
  }

  #runNext(): void {
    while (!this.#isBusy) {
      const next = this.#waiting.shift()
      if (next === undefined) return
      this.#try(next)
    }
  }

  #try(next: Waiting): void {
    const { clock, store, users, refresh } = this.#ports
    refresh()
    if (users.isLoading || clock.monotonic() > next.until) {
      next.done(users.isLoading ? users.refusal : clusterDown)
      return
    }
    const result = next.edit()
    if ('kind' in result) {
      next.done(result)
      return
    }
    this.#isBusy = true
    store.change(users.version, result.edits, outcome => {
      this.#isBusy = false
      refresh()
      if (outcome.kind === 'outdated') this.#waiting.unshift(next)
      else next.done(outcome.kind === 'done' ? result.reply : failureOf(outcome))
      this.#runNext()
    })
  }
}

function failureOf(outcome: Exclude<ChangeOutcome, { kind: 'done' | 'outdated' }>): ErrorReply {
  if (outcome.kind === 'refused') return fail(`ERR ${outcome.reason}`)
  return outcome.kind === 'no-leader' ? clusterDown : inDoubt
}
