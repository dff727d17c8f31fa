// The reply to the last XREAD of one stream that a write has woken, for all who waited at the same ID. It holds until
// the next write. Not part of the state.

import type { Reply } from '../replies/reply.ts'
import type { ReadArgs } from './commands/read-options.ts'
import type { Stream } from './stream.ts'
import { equalIds, type StreamId } from './stream-id.ts'

/** A larger reply is not kept. */
const BYTES_MAX = 64 * 1024

/** Of a read that has waited, so its bound is an ID. */
type Args = ReadArgs<unknown>
type Pairs = Extract<Reply, { readonly kind: 'pairs' }>

export class WokenRead {
  #last: { readonly stream: Stream; readonly args: Args; reply: Pairs } | null = null

  keep(stream: Stream, args: Args, reply: Reply, bytes: number): void {
    if (reply.kind === 'pairs' && bytes <= BYTES_MAX) this.#last = { stream, args, reply }
  }

  replyFor(stream: Stream, args: Args): Reply | null {
    const last = this.#last
    if (last?.stream !== stream || !isSame(last.args, args)) return null
    // Only now, so that a lone reader pays nothing.
    if (last.reply.resp === undefined) last.reply = { ...last.reply, resp: {} }
    return last.reply
  }

  forget(): void {
    this.#last = null
  }
}

function isSame(a: Args, b: Args): boolean {
  if (a.count !== b.count || a.maxCount !== b.maxCount || a.maxSize !== b.maxSize) return false
  return equalIds(a.after[0] as StreamId, b.after[0] as StreamId)
}
