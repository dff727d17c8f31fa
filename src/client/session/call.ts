// One command on its way: its arguments, its promise and its state.

import type { Value } from './value.ts'

/** An argument of a command. Text is sent in UTF-8, numbers in decimal. */
export type Word = string | Uint8Array | number | bigint

/** Form of the byte strings in the answer. */
export type As = 'text' | 'bytes'

/** No key: any node answers. */
export const NO_SLOT = -1

/** A limit on how far later calls may run ahead of this one (window.ts). */
type CallWindow = { readonly isIdle: boolean; settled(): void }

export class Call {
  readonly args: readonly Word[]
  readonly as: As
  readonly slot: number
  /** The command changes nothing, so it can be repeated. */
  readonly reads: boolean
  /** The command may block at the leader, so it has a session of its own. */
  readonly blocks: boolean
  resolve: (value: Value) => void = none
  reject: (error: Error) => void = none
  signal: AbortSignal | null = null
  /** Incremented with each call of the client, to keep their order. */
  order = 0
  /** The command gets a number in the producer session. */
  isMarked = false
  /** Number in the producer session; 0: it has none. */
  sequence = 0
  /** The reply may be large, so the call is numbered in a second producer session, apart from small replies. */
  isBulky = false
  /** The call was sent to a node, and has no answer yet. */
  isSent = false
  /** An attempt ended without an answer, so it may have been done. */
  isDoubtful = false
  isSettled = false
  /** Failed attempts, without redirects. */
  failures = 0
  redirects = 0
  /** The next attempt needs a token of the retry budget. */
  isRetry = false
  /** The error of the last attempt. */
  lastError: Error | null = null
  onAbort: (() => void) | null = null
  /** The windows that it has entered or waits for. */
  shardWindow: CallWindow | null = null
  keyWindow: CallWindow | null = null
  /** The stream whose idempotent IDs limit how far later calls may run ahead; empty: none. */
  windowKey = ''
  /** Counts it among the unanswered calls of its slot (in-flight.ts). */
  inFlight: { calls: number } | null = null
  /** The slot that the last redirect has named. A call without a key goes to its leader. */
  redirectSlot = NO_SLOT
  /** The session of a blocking call. */
  node: { settled(call: Call): void } | null = null
  /** The time until the call's deadline, in milliseconds; Infinity: it has none. */
  lifetime = Number.POSITIVE_INFINITY
  // Links of the list of calls with the same lifetime, oldest first.
  deadlineAt = Number.POSITIVE_INFINITY
  earlier: Call | null = null
  later: Call | null = null

  constructor(args: readonly Word[], as: As, slot: number, reads: boolean, blocks: boolean) {
    this.args = args
    this.as = as
    this.slot = slot
    this.reads = reads
    this.blocks = blocks
  }

  /** Whether the call can be sent again without being done twice. */
  get isRepeatable(): boolean {
    return this.reads || this.sequence > 0
  }
}

function none(): void {}

/** About how many bytes the arguments of a call have. */
export function bytesHint(call: Call): number {
  let bytes = 0
  for (const word of call.args)
    bytes += typeof word === 'object' || typeof word === 'string' ? word.length : 8
  return bytes
}
