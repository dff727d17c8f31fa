// The reply to EXEC if the node answers some of the commands itself: the shard's replies and the node's, in order.
//
// The node's commands run after the shard's. The session takes no other command until then.

import type { ShardId } from '../../base/types.ts'
import { array, type Reply } from '../../machine/replies/reply.ts'
import { replyBytes } from '../../machine/replies/reply-room.ts'
import type { FailureReason, Requester } from '../../replica/ports.ts'
import { nodeCursor } from '../dispatch/scan-cursor.ts'
import { notRun } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'
import type { TransactionStep } from './transaction.ts'

/** Bytes of the replies that the node gives itself. The rest of its commands do not run. */
const HERE_BYTES_MAX = 32 * 1024 * 1024

export class TransactionReply implements Requester<Reply> {
  readonly #session: Session
  readonly #steps: readonly TransactionStep[]
  readonly #shard: ShardId

  constructor(session: Session, steps: readonly TransactionStep[], shard: ShardId) {
    this.#session = session
    this.#steps = steps
    this.#shard = shard
  }

  get closed(): boolean {
    return this.#session.closed
  }

  /** The reply to EXEC. @param reply the shard's: an array, or why nothing was done */
  complete(reply: Reply): Reply {
    if (reply.kind !== 'array') return reply
    let next = 0
    let left = HERE_BYTES_MAX
    return array(
      this.#steps.map(step => {
        if (step.runHere !== null) {
          if (left < 0) return notRun
          const answer = step.runHere()
          left -= replyBytes(answer)
          return answer
        }
        next += 1
        const item = reply.items[next - 1] as Reply
        // Only a standalone node has SCAN in a transaction, and it has one shard.
        return step.spec.name === 'scan' ? nodeCursor(item, this.#shard, 0) : item
      }),
    )
  }

  answer(position: number, reply: Reply): void {
    const session = this.#session
    // The session still counts what the transaction added.
    if (session.closed) {
      session.answer(position, reply)
      return
    }
    session.answer(
      position,
      session.replyOf(() => this.complete(reply)),
    )
    if (session.holdsMessages) session.releaseMessages()
    // CLIENT KILL of itself: closed after its own reply.
    if (session.closing !== null) session.close(session.closing)
  }

  fail(position: number, why: FailureReason): void {
    this.#session.fail(position, why)
  }
}
