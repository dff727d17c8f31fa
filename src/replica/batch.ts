// The commands that are gathered for one shard until they become one Raft entry.
//
// Commands are copied twice. `add` copies them out of the buffer of their connection into a scratch buffer, which
// every batch uses again. Those of one pipeline are copied together, when another command comes or the batch ends.
// `seal` copies the batch into memory of exactly its size, because entries stay in the log's cache for long.

import type { Argv } from '../base/argv.ts'
import { assert } from '../base/assert.ts'
import { DATABASE_MARK_BYTES, writeDatabaseMark } from '../base/database.ts'
import type { OpenGrant } from '../base/grant.ts'
import { limits } from '../base/limits.ts'
import {
  AGAIN_MARK,
  PAYLOAD_HEADER_BYTES,
  PRODUCER_MARK,
  payloadNow,
  rewritePayloadHeader,
  writePayloadHeader,
} from '../base/payload.ts'
import type { ProducerMark } from '../base/producer-mark.ts'
import type { Ms } from '../base/types.ts'
import type { Requester } from './ports.ts'

const SCRATCH_BYTES = 64 * 1024
/** Bytes of a producer's mark without its id: mark, length, epoch, sequence. */
const PRODUCER_FIXED_BYTES = 1 + 1 + 4 + 8
const TWO_32 = 0x1_0000_0000

/** The data of one entry, and who waits for the reply to each of its commands. The lists are of equal length. */
export type SealedBatch<R> = {
  readonly payload: Buffer
  readonly requesters: readonly Requester<R>[]
  readonly tags: readonly number[]
  /** Where each command begins in `payload`: at the mark of its database, or else at its wire form. */
  readonly starts: readonly number[]
  /** Where each command's other marks begin (base/payload.ts); equal to its start if it has none. */
  readonly marks: readonly number[]
  /** null: its memory has no bound. */
  readonly grant: OpenGrant | null
  /** The requesters are being told the outcome. */
  isClosed: boolean
}

/** To be called before the requesters of `batch` are told. Each request gets one answer, so a batch is closed once. */
export function closeBatch(batch: SealedBatch<unknown>): void {
  assert(!batch.isClosed, 'a batch is answered once')
  batch.isClosed = true
  batch.grant?.close()
}

/** Tells the requesters of `batch` that it has reached `stage`. */
export function reached<R>({ requesters, tags }: SealedBatch<R>, stage: 'commit' | 'apply'): void {
  for (let i = 0; i < tags.length; i += 1) requesters[i]?.reaches?.(tags[i] as number, stage)
}

/** What is left of `batch` without the commands at the positions `gone`. It takes over the grant. */
export function batchWithout<R>(
  batch: SealedBatch<R>,
  gone: ReadonlyMap<number, unknown>,
): SealedBatch<R> {
  const isKept = (_: unknown, i: number): boolean => !gone.has(i)
  const parts = [batch.payload.subarray(0, PAYLOAD_HEADER_BYTES)]
  const marks: number[] = []
  const starts: number[] = []
  let used = PAYLOAD_HEADER_BYTES
  for (const [i, from] of batch.marks.entries()) {
    if (gone.has(i)) continue
    const part = batch.payload.subarray(from, batch.marks[i + 1])
    parts.push(part)
    marks.push(used)
    starts.push(used + (batch.starts[i] as number) - from)
    used += part.length
  }
  const payload = Buffer.concat(parts)
  rewritePayloadHeader(payload, payloadNow(payload), marks.length)
  const [requesters, tags] = [batch.requesters.filter(isKept), batch.tags.filter(isKept)]
  return { ...batch, payload, marks, starts, requesters, tags }
}

export class ProposalBatch<R> {
  #scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES)
  /** Bytes of the scratch buffer that are taken, the header's included. */
  #used = PAYLOAD_HEADER_BYTES
  /** The last commands, if they are not copied yet: from `#runStart` to `#runEnd` of this buffer. */
  #run: Buffer | null = null
  #runStart = 0
  #runEnd = 0
  #requesters: Requester<R>[] = []
  #tags: number[] = []
  #starts: number[] = []
  #marks: number[] = []
  /** Positions of the commands that waited before, rising. */
  #again: number[] = []

  get count(): number {
    return this.#requesters.length
  }

  /** Bytes of the entry so far, with its header. */
  get bytes(): number {
    return this.#used
  }

  /** Whether the entry is large enough: the next command begins another one. */
  get full(): boolean {
    return (
      this.#used >= limits.entryBytesSoftMax || this.#requesters.length >= limits.entryCommandsMax
    )
  }

  add(requester: Requester<R>, tag: number, argv: Argv, producer: ProducerMark | null): void {
    this.#begin(argv, producer)
    this.#append(requester, tag, argv)
  }

  /** Adds a command that waited, to be run again. */
  addAgain(requester: Requester<R>, tag: number, argv: Argv, producer: ProducerMark | null): void {
    this.#begin(argv, producer)
    this.#copyRun()
    this.#scratch[this.#used] = AGAIN_MARK
    this.#again.push(this.#requesters.length)
    this.#used += 1
    this.#append(requester, tag, argv)
  }

  /** Makes room for a command and its marks, and writes the mark of its producer. */
  #begin(argv: Argv, producer: ProducerMark | null): void {
    const marks = producer === null ? 1 : 1 + PRODUCER_FIXED_BYTES + producer.id.length * 4
    this.#reserve(argv.end - argv.start + marks + DATABASE_MARK_BYTES)
    this.#marks.push(this.#used)
    if (producer !== null) this.#addProducer(producer)
  }

  #append(requester: Requester<R>, tag: number, argv: Argv): void {
    this.#starts.push(this.#used)
    if (argv.database !== 0) {
      this.#copyRun()
      this.#used = writeDatabaseMark(this.#scratch, this.#used, argv.database)
    }
    if (argv.buffer !== this.#run || argv.start !== this.#runEnd) {
      this.#copyRun()
      this.#run = argv.buffer
      this.#runStart = argv.start
    }
    this.#runEnd = argv.end
    this.#used += argv.end - argv.start
    if (!argv.isLasting) this.#copyRun()
    this.#requesters.push(requester)
    this.#tags.push(tag)
  }

  /** Copies the last commands to their place, unless that is done. */
  #copyRun(): void {
    const at = this.#used - (this.#runEnd - this.#runStart)
    this.#run?.copy(this.#scratch, at, this.#runStart, this.#runEnd)
    this.#run = null
  }

  /**
   * Ends the batch and begins the next one.
   *
   * @param now        the leader's clock, for all replicas
   * @param replyBytes most bytes of a reply that takes something out; 0: the machine's own bound
   * @param level      the cluster's level
   * @param stamp      the ownership for which all commands were checked; 0: none
   */
  seal(
    now: Ms,
    replyBytes = 0,
    level = 1,
    stamp = 0,
    grant: OpenGrant | null = null,
  ): SealedBatch<R> {
    this.#copyRun()
    if (this.#again.length > 0) this.#dropGone()
    writePayloadHeader(
      this.#scratch,
      now,
      this.#requesters.length,
      replyBytes,
      level,
      stamp,
      grant ?? undefined,
    )
    // A buffer that was made for one large command is not kept, so it becomes the entry.
    const isLarge = this.#scratch.length > 2 * limits.entryBytesSoftMax
    const payload = isLarge
      ? this.#scratch.subarray(0, this.#used)
      : Buffer.allocUnsafeSlow(this.#used)
    if (isLarge) this.#scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES)
    else this.#scratch.copy(payload, 0, 0, this.#used)
    const sealed = {
      payload,
      requesters: this.#requesters,
      tags: this.#tags,
      starts: this.#starts,
      marks: this.#marks,
      grant,
      isClosed: false,
    }
    this.#requesters = []
    this.#tags = []
    this.#starts = []
    this.#marks = []
    this.#used = PAYLOAD_HEADER_BYTES
    return sealed
  }

  /** Removes commands that waited and whose clients are gone: what they take would be lost. */
  #dropGone(): void {
    const closed = this.#again.filter(i => this.#requesters[i]?.closed)
    this.#again = []
    if (closed.length === 0) return
    const gone = new Set(closed)
    const count = this.#requesters.length
    let kept = 0
    let used = PAYLOAD_HEADER_BYTES
    for (let i = 0; i < count; i += 1) {
      const from = this.#marks[i] as number
      const to = this.#marks[i + 1] ?? this.#used
      if (gone.has(i)) continue
      if (kept < i) {
        this.#scratch.copyWithin(used, from, to)
        this.#requesters[kept] = this.#requesters[i] as Requester<R>
        this.#tags[kept] = this.#tags[i] as number
        this.#starts[kept] = (this.#starts[i] as number) - from + used
        this.#marks[kept] = used
      }
      used += to - from
      kept += 1
    }
    for (const list of [this.#requesters, this.#tags, this.#starts, this.#marks]) list.length = kept
    this.#used = used
  }

  #addProducer(producer: ProducerMark): void {
    this.#copyRun()
    const scratch = this.#scratch
    let at = this.#used
    scratch[at] = PRODUCER_MARK
    const idBytes = scratch.write(producer.id, at + 2, 'utf8')
    scratch[at + 1] = idBytes
    at += 2 + idBytes
    scratch.writeUInt32LE(producer.epoch, at)
    scratch.writeUInt32LE(producer.sequence >>> 0, at + 4)
    scratch.writeUInt32LE(Math.floor(producer.sequence / TWO_32), at + 8)
    this.#used = at + 12
  }

  #reserve(bytes: number): void {
    const wanted = this.#used + bytes
    if (wanted <= this.#scratch.length) return
    let capacity = this.#scratch.length * 2
    while (capacity < wanted) capacity *= 2
    // A batch of this size takes no further command.
    if (wanted > 2 * limits.entryBytesSoftMax) capacity = wanted
    const grown = Buffer.allocUnsafeSlow(capacity)
    this.#scratch.copy(grown, 0, 0, this.#used)
    this.#scratch = grown
  }
}
