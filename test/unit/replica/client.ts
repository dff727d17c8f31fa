// A requester that writes down what it hears: `tag=reply`, or `tag!reason`.

import type { Reply } from '../../../src/machine/replies/reply.ts'
import type { FailureReason, Requester } from '../../../src/replica/ports.ts'
import { plain } from '../machine/run.ts'

export class Client<R = string> implements Requester<R> {
  closed = false
  readonly heard: string[] = []
  /** Runs after each failure. */
  onFail: (() => void) | null = null

  answer(tag: number, reply: R): void {
    this.heard.push(`${tag}=${this.show(reply)}`)
  }

  fail(tag: number, why: FailureReason): void {
    this.heard.push(`${tag}!${why}`)
    this.onFail?.()
  }

  show(reply: R): string {
    return String(reply)
  }
}

/** The same for replies of the machine. */
export class ReplyClient extends Client<Reply> {
  override show(reply: Reply): string {
    return JSON.stringify(plain(reply))
  }
}
