// One entry on its way to a stream. Its fields are encoded at once, so the caller may reuse its buffers.

import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { Call, Word } from '../session/call.ts'
import type { Timed } from '../session/deadlines.ts'
import { wordBytesAtMost, writeWord } from '../session/frame-writer.ts'

/** More than the word with the number of pairs takes. */
const COUNT_BYTES = 16
/** An entry that may be larger gets a buffer of its own. */
const SHARED_BYTES_MAX = 16 * 1024

/** Entries that are made one after the other lie side by side, so a batch copies them in a few large pieces. */
const shared = new ProtobufWriter()

/** Gets the outcome of an append, once. */
export interface Receiver {
  /** @param id null: XADD has added nothing, because of NOMKSTREAM or ACK */
  stored(id: string | null, isDuplicate: boolean): void
  failed(error: Error): void
}

/** When one of the appends that share this was last stored, by `performance.now()`. */
export type Progress = { at: number }

export type AppendLimits = {
  readonly deadlineMs?: number | undefined
  readonly signal?: AbortSignal | undefined
  /** The deadline starts again at each progress of these appends, or of the lane. */
  readonly progress?: Progress | undefined
}

/** Takes the appends of a client. */
export interface Appender {
  /** The highest version that a node has told; 0: the nodes tell none; -1: none has answered yet. */
  readonly clusterVersion: number
  /**
   * Appends an entry. `receiver` may get an error before this returns.
   *
   * @param head the words of XADD between its key and its fields
   * @param order the `order` of a job
   * @returns null: it was refused
   */
  append(
    key: Word,
    head: readonly Word[],
    fields: readonly Word[],
    limits: AppendLimits,
    receiver: Receiver,
    order?: string,
  ): Append | null
  /** Fails an append with `error`, unless it may have been stored. @returns whether it did */
  withdraw(append: Append, error: Error): boolean
}

export class Append implements Timed<Append> {
  readonly laneName: string
  readonly head: readonly Word[]
  readonly receiver: Receiver
  /** The number of pairs and the fields, as arguments of a call, are in `buffer` from `from` to `to`. */
  readonly buffer: Buffer
  readonly from: number
  readonly to: number
  order: string | undefined = undefined
  /** The call of its batch; null: it waits in its lane. */
  call: Call | null = null
  isSettled = false
  /** Stops listening to the caller's signal. */
  unwatch: (() => void) | null = null
  /** null: its deadline is fixed. */
  progress: Progress | null = null
  /** The `lifetime` that it was given, once its deadline has started again. */
  givenMs: number | null = null
  /** When it was made, once its deadline has started again. */
  calledAt: number | null = null
  lifetime = 0
  deadlineAt = Number.POSITIVE_INFINITY
  earlier: Append | null = null
  later: Append | null = null

  constructor(
    laneName: string,
    head: readonly Word[],
    fields: readonly Word[],
    receiver: Receiver,
  ) {
    this.laneName = laneName
    this.head = head.some(isBytes) ? head.map(copyOf) : head
    this.receiver = receiver
    let bytes = COUNT_BYTES
    for (let i = 0; i < fields.length; i += 1) bytes += wordBytesAtMost(fields[i] as Word)
    const writer =
      bytes > SHARED_BYTES_MAX ? new ProtobufWriter(Buffer.allocUnsafeSlow(bytes)) : shared
    writer.begin(writer.buffer, writer.position)
    writer.reserve(bytes)
    this.buffer = writer.buffer
    this.from = writer.position
    writeWord(writer, fields.length / 2)
    for (let i = 0; i < fields.length; i += 1) writeWord(writer, fields[i] as Word)
    this.to = writer.position
  }

  /** Where the fields begin in `buffer`: after the tag, the length and the digits of the number of pairs. */
  get fieldsFrom(): number {
    return this.from + 2 + (this.buffer[this.from + 1] as number)
  }

  /** Whether both can be in one batch. */
  hasHeadOf({ head }: Append): boolean {
    if (head === this.head) return true
    if (head.length !== this.head.length) return false
    for (let i = 0; i < head.length; i += 1) if (head[i] !== this.head[i]) return false
    return true
  }
}

function isBytes(word: Word): word is Uint8Array {
  return typeof word === 'object'
}

function copyOf(word: Word): Word {
  return isBytes(word) ? Buffer.from(word) : word
}
