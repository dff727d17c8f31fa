// Commands that a leader proposes by itself, such as the removal of expired keys. The machine says what is due.
//
// One command is in flight at a time. The machine is asked once a tick, and again as soon as the command before is
// applied. A command that is lost with the leadership is found again by the next leader.

import type { Host } from './loop/host.ts'
import type { Requester } from './ports.ts'

export class LeaderTasks<R> implements Requester<R> {
  readonly closed = false
  readonly #host: Pick<Host, 'schedule'>
  /** A command is in flight. */
  #open = false
  /** The machine may have something due. */
  #mayBeDue = false
  /** A task was done, so the next one may be due. It does not wait for a tick. */
  hasMore = false

  constructor(host: Pick<Host, 'schedule'>) {
    this.#host = host
  }

  /** Whether it is time to ask the machine. */
  get mayAsk(): boolean {
    return this.#mayBeDue && !this.#open
  }

  tick(): void {
    this.#mayBeDue = true
  }

  /** Nothing is due before the next tick. */
  rest(): void {
    this.#mayBeDue = false
    this.hasMore = false
  }

  /** A command is proposed. @returns its requester */
  begin(): Requester<R> {
    this.#open = true
    this.#mayBeDue = false
    this.hasMore = false
    return this
  }

  answer(): void {
    this.#open = false
    this.#mayBeDue = true
    this.hasMore = true
    this.#host.schedule()
  }

  fail(): void {
    this.#open = false
  }
}
