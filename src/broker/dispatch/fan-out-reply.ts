// The reply to a command that asks several shards, made of the shards' replies.

import { isError } from '../../machine/command.ts'
import { array, integer, NULL, OK, type Reply } from '../../machine/replies/reply.ts'
import type { FailureReason, Requester } from '../../replica/ports.ts'
import { inDoubt, leaderChanged } from '../refusals.ts'
import type { Session } from '../sessions/session.ts'

/** How the replies of several shards become one; `scan` asks one shard after the other. */
export type FanOut = 'sum' | 'concat' | 'ok' | 'any' | 'scan'

const FAN_OUTS: ReadonlyMap<string, FanOut> = new Map([
  ['dbsize', 'sum'],
  ['keys', 'concat'],
  ['flushall', 'ok'],
  ['flushdb', 'ok'],
  ['randomkey', 'any'],
  ['scan', 'scan'],
  ['swapdb', 'ok'],
])

export function fanOutOf(name: string): FanOut | null {
  return FAN_OUTS.get(name) ?? null
}

/** Makes one reply of the shards' replies. */
export function merge(fanOut: Exclude<FanOut, 'scan'>, replies: readonly Reply[]): Reply {
  for (const reply of replies) if (isError(reply)) return reply
  switch (fanOut) {
    case 'sum': {
      let sum = 0
      for (const reply of replies) if (reply.kind === 'integer') sum += Number(reply.value)
      return integer(sum)
    }
    case 'concat':
      return array(replies.flatMap(reply => (reply.kind === 'array' ? reply.items : [])))
    case 'any':
      return replies.find(reply => reply.kind !== 'null') ?? NULL
    case 'ok':
      return OK
  }
}

/** Answers a command once all shards have answered it. */
export class FanOutReply implements Requester<Reply> {
  readonly #session: Session
  readonly #position: number
  readonly #replies: Reply[] = []
  #missing: number
  readonly #merge: (replies: readonly Reply[]) => Reply

  /** @param merge makes the reply of those of the shards */
  constructor(
    session: Session,
    position: number,
    shards: number,
    merge: (replies: readonly Reply[]) => Reply,
  ) {
    this.#session = session
    this.#position = position
    this.#missing = shards
    this.#merge = merge
  }

  get closed(): boolean {
    return this.#session.closed
  }

  answer(_tag: number, reply: Reply): void {
    this.#replies.push(reply)
    this.#missing -= 1
    if (this.#missing === 0) this.#done()
  }

  fail(tag: number, why: FailureReason): void {
    this.answer(tag, why === 'in-doubt' ? inDoubt : leaderChanged)
  }

  #done(): void {
    const reply = this.#session.replyOf(() => this.#merge(this.#replies))
    this.#session.answer(this.#position, reply)
  }
}
