// One command's work on one stream, and the bound for what the command does beyond its arguments.

import { limits } from '../../../base/limits.ts'
import type { ApplyContext } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { ChildOutcome } from '../journal/format.ts'
import type { Stream } from '../stream.ts'

/** Approximate nanoseconds to change a pending entry (`KeyspaceShared.strain`). */
export const ROW_WORK = 500

/** A word counts as so many bytes more, because an entry may have a million empty ones. */
const WORD_BYTES = 16

/** Counts tasks: a failure, a moved entry, a deletion, an entry that a read passes over. */
export class TaskBudget {
  tasks: number
  #bytes: number

  constructor(tasks: number = limits.deliveryTasksMax) {
    this.tasks = tasks
    this.#bytes = (limits.deliveryBytesMax * tasks) / limits.deliveryTasksMax
  }

  get isSpent(): boolean {
    return this.tasks <= 0 || this.#bytes <= 0
  }

  spend(tasks = 1): void {
    this.tasks -= tasks
  }

  /** A task has copied or searched an entry whose words have these bounds. */
  spendOn(bounds: readonly number[]): void {
    for (let i = 0; i < bounds.length; i += 2)
      this.#bytes -= WORD_BYTES + (bounds[i + 1] as number) - (bounds[i] as number)
  }
}

export type DeliveryStep = {
  readonly state: Keyspace
  /** As latin1 text. */
  readonly key: string
  /** From `Keyspace.stream`, so it may be changed. */
  readonly stream: Stream
  readonly at: ApplyContext
  readonly budget: TaskBudget
  /** Joins the outcomes of children into letters (journal/letters.ts). Absent: each has its own. */
  readonly reports?: { add(link: string, id: string, outcome: ChildOutcome): void }
}

export function stepOn(
  state: Keyspace,
  key: string,
  stream: Stream,
  at: ApplyContext,
  budget = new TaskBudget(),
): DeliveryStep {
  stream.groups.memory = state.shared.growth.tally
  return { state, key, stream, at, budget }
}
