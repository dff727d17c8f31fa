// The leader of a move's target: begins attempts until the slots have arrived whole, and asks for the decision.

import { moveCommand } from '../../base/move-steps.ts'
import { type Index, type Ms, NO_NODE, type NodeId } from '../../base/types.ts'
import type { Move } from '../../topology/slot-map.ts'
import { CopyAttempt } from './copy-attempt.ts'
import type { MoveMessage } from './message.ts'
import type { MoveContext, MovingShard } from './ports.ts'
import { requesterOf, type StepProposer } from './step-proposer.ts'

const ATTEMPTS_MAX = 3

export class MoveTarget {
  readonly move: Move
  readonly #context: MoveContext
  readonly #shard: MovingShard
  readonly #steps: StepProposer
  /** Null: this leader has none. It never continues the attempt of another. */
  #attempt: CopyAttempt | null = null
  /** The end of the log when this leader found the import complete. */
  #wholeAt: Index | null = null
  #isRepeating = false

  constructor(context: MoveContext, shard: MovingShard, steps: StepProposer, move: Move) {
    this.move = move
    this.#context = context
    this.#shard = shard
    this.#steps = steps
  }

  receive(from: NodeId, message: MoveMessage): void {
    this.#attempt?.receive(from, message)
  }

  reconcile(now: Ms): void {
    const { id: move } = this.move
    const { importing } = this.#shard.machine.ownership
    if (importing !== null && importing.move !== move) return
    if (importing?.phase === 'whole') {
      if (this.#spreadCommit(importing.attempt)) this.#context.ask({ kind: 'COMMIT', move })
      return
    }
    const attempt = this.#attempt
    attempt?.reconcile(now)
    if (attempt?.failure === null) return
    const made = importing?.attempt ?? 0
    const reason = attempt?.failure ?? 'the leader of the target changed'
    if (made >= ATTEMPTS_MAX || attempt?.isLast === true)
      this.#context.ask({ kind: 'ABORT', move, reason })
    else this.#begin(made + 1, reason, now)
  }

  /**
   * A follower writes the extents of a fill only once it knows that the fill is committed. So before the source drops
   * its files, a majority stores that with one more entry: a repeated step, which changes nothing.
   *
   * @returns whether that is done
   */
  #spreadCommit(attempt: number): boolean {
    const { machine, replica } = this.#shard
    this.#wholeAt ??= replica.raft.lastIndex
    if (machine.extents.known.size === 0 || replica.commit > this.#wholeAt) return true
    if (this.#isRepeating) return false
    const { id: move, ranges } = this.move
    const step = moveCommand({ kind: 'arrive', move, attempt, ranges })
    const requester = requesterOf(() => {
      this.#isRepeating = false
    })
    this.#isRepeating = replica.requests.propose(requester, 0, step, null, false) === null
    if (this.#isRepeating) replica.requests.sealNow()
    return false
  }

  #begin(number: number, reason: string, now: Ms): void {
    const context = this.#context
    const { id: move, ranges, from } = this.move
    if (!this.#steps.isFree || context.leaderOf(from) === NO_NODE) return
    this.#steps.propose({ kind: 'arrive', move, attempt: number, ranges }, isTaken => {
      if (!isTaken) return
      if (number > 1)
        context.logger.warn({ move, attempt: number, reason }, 'slots are copied again')
      this.#attempt = new CopyAttempt(context, this.#shard, this.move, number, now)
    })
  }
}
