// The leader of a move's source: closes the slots, waits for the commands in flight, and proposes the fence.
//
// It never lifts a fence. If one stands for too long, it asks the meta shard to abort the move.

import type { Index, Ms } from '../../base/types.ts'
import { OK } from '../../machine/replies/reply.ts'
import type { Move } from '../../topology/slot-map.ts'
import type { MoveContext, MovingShard } from './ports.ts'
import { hasApplied, requesterOf, type StepProposer } from './step-proposer.ts'

/** How long a fence may stand if no target has said otherwise. */
const FENCE_TIMEOUT_MS: Ms = 1_000

export class MoveSource {
  readonly move: Move
  readonly #context: MoveContext
  readonly #shard: MovingShard
  readonly #steps: StepProposer
  /** The last entry that an earlier leader may have proposed. It may be the fence. */
  readonly #inherited: Index
  /** `closed`: the slots are opened once the log is applied up to there. A fence then holds commands by itself. */
  #state: 'closed' | 'open' | 'draining' | 'drained' | 'fencing' = 'closed'
  #isAsked = false
  #fenceTimeoutMs: Ms = FENCE_TIMEOUT_MS
  /** When this leader closed the slots for the fence, or found it. Monotonic; null: it has not. */
  #pausedAt: Ms | null = null

  constructor(
    context: MoveContext,
    shard: MovingShard,
    steps: StepProposer,
    move: Move,
    inherited: Index,
  ) {
    this.move = move
    this.#context = context
    this.#shard = shard
    this.#steps = steps
    this.#inherited = inherited
    shard.replica.requests.slots.close(move.ranges)
  }

  /** Whether the fence is proposed and not applied. The slots stay closed until then, also after an abort. */
  get isFencing(): boolean {
    return this.#state === 'fencing'
  }

  /** The target asks for the fence, and gives up after `patience`. */
  onFenceRequest(targetTimeoutMs: Ms): void {
    this.#isAsked = true
    this.#fenceTimeoutMs = Math.max(FENCE_TIMEOUT_MS, 2 * targetTimeoutMs)
  }

  reconcile(now: Ms): void {
    const { id: move, ranges } = this.move
    const { replica, machine } = this.#shard
    const { fence, lastMove } = machine.ownership
    if (this.#state === 'closed' && hasApplied(replica, this.#inherited)) this.#open()
    if (this.#state === 'open' && this.#isAsked && lastMove < move) this.#drain(now)
    if (this.#state === 'drained' && this.#steps.isFree) {
      this.#state = 'fencing'
      this.#steps.propose({ kind: 'fence', move, ranges }, () => {
        this.#state = 'closed'
        this.#isAsked = false
      })
    }
    if (fence?.move !== move) return
    this.#pausedAt ??= now
    if (now - this.#pausedAt > this.#fenceTimeoutMs)
      this.#context.ask({ kind: 'ABORT', move, reason: 'the slots were fenced for too long' })
  }

  /** The move is decided, or this replica does not lead any more. */
  end(now: Ms): void {
    this.#open()
    if (this.#pausedAt === null) return
    const help = 'How long commands waited at the source of a slot move.'
    this.#context.metrics
      .histogram('move_pause_seconds', help)
      .observe((now - this.#pausedAt) / 1000)
  }

  /** A read is served after all reads and writes before it, and after their put-backs are proposed. */
  #drain(now: Ms): void {
    const { replica } = this.#shard
    const { requests } = replica
    requests.slots.close(this.move.ranges)
    this.#pausedAt = now
    this.#state = replica.open === 0 ? 'drained' : 'draining'
    if (this.#state === 'drained') return
    const requester = requesterOf(isOk => {
      this.#state = isOk ? 'drained' : 'closed'
    })
    if (requests.read(requester, 0, { run: () => OK }, true) === null) requests.sealNow()
    else {
      this.#isAsked = false
      this.#open()
    }
  }

  #open(): void {
    this.#state = 'open'
    this.#shard.replica.requests.openSlots()
  }
}
