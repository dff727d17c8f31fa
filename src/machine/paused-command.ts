// A command of an entry that has not ended yet, and what has to follow it.

import type { Wait } from '../base/wait.ts'
import type { Reply } from './replies/reply.ts'

export abstract class PausedCommand<T extends Reply | Wait = Reply | Wait> {
  readonly #followers: ((outcome: never) => void)[] = []

  /** Calls `follower` with the outcome, after those that were added before. */
  onEnd(follower: (outcome: T) => void): this {
    this.#followers.push(follower)
    return this
  }

  /** @param isUrgent it does not wait for anything @returns whether it has ended */
  abstract resume(isUrgent: boolean): boolean

  /** Nobody will call `resume` any more. */
  abstract abandon(): void

  protected end(outcome: T): true {
    for (const follower of this.#followers) follower(outcome as never)
    return true
  }
}
