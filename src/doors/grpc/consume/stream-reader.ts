// One stream of a Consume call. It creates the group if the client asks for that, then sends the entries that are
// pending for the consumer again, then waits for new ones.
//
// It has its own session at the broker, so that its wait can be cancelled alone. `answer` must not call the broker: the
// next read is sent at the end of the turn.

import type { Client, SessionOptions } from '../../../broker/session.ts'
import type { ConsumedEntries, ConsumedEntry } from '../../../gen/slotcast/v1/consume.ts'
import { type ErrorReply, internalError, type Reply } from '../../../machine/reply.ts'
import type { BrokerPort } from '../../broker-port.ts'
import type { ArgvBuilder } from '../argv-builder.ts'
import * as read from '../mapping/reading.ts'
import { errorWord } from '../status.ts'
import { NO_SHARE, type Share } from './credit.ts'

/** How all streams of a call are consumed. */
export type Manner = {
  readonly group: Uint8Array
  readonly consumer: Uint8Array
  /** Milliseconds; null: entries of other consumers are not claimed. */
  readonly claimMinIdle: bigint | null
  readonly noAck: boolean
  /** null: a missing group is an error. */
  readonly createFrom: string | null
}

/** What a reader reports to its call. */
export interface ReaderHost {
  /** A read is done, and the reader is idle until `ask`. `found` is empty if there was nothing. */
  brought(reader: StreamReader, found: ConsumedEntries, bytes: number): void
  failed(reader: StreamReader, reply: ErrorReply): void
  /** The broker ends the session. */
  closed(reason: string): void
}

type Step = 'create' | 'replay' | 'live'

/** Bytes of credit that an entry costs in addition to its fields. */
const ENTRY_BYTES = 32
const BUSY_GROUP = 'BUSYGROUP'

export class StreamReader implements Client {
  readonly key: Buffer
  /** Its share of the credit while it reads. */
  share: Share = NO_SHARE
  readonly #host: ReaderHost
  readonly #broker: BrokerPort
  readonly #manner: Manner
  readonly #session: unknown
  #step: Step
  /** The client has all delivered entries up to this ID. The replay continues after it. */
  #token: string

  constructor(
    host: ReaderHost,
    broker: BrokerPort,
    options: SessionOptions,
    manner: Manner,
    key: Uint8Array,
    from: { readonly token: string; readonly onlyNew: boolean },
  ) {
    this.#host = host
    this.#broker = broker
    this.#manner = manner
    this.key = Buffer.from(key)
    this.#token = from.token
    // A consumer that never acknowledges has nothing pending.
    this.#afterCreate = from.onlyNew || manner.noAck ? 'live' : 'replay'
    this.#step = manner.createFrom === null ? this.#afterCreate : 'create'
    this.#session = broker.connect(this, options)
  }

  readonly #afterCreate: Step

  /** Whether its next command may return entries. */
  get needsCredit(): boolean {
    return this.#step !== 'create'
  }

  /**
   * Sends the next command, for at most `share`.
   *
   * @param rotateMs how long to wait for new entries; 0: without a limit
   */
  ask(args: ArgvBuilder, share: Share, rotateMs: number): void {
    this.share = share
    args.begin()
    const { group, createFrom } = this.#manner
    if (this.#step !== 'create') this.#writeRead(args, rotateMs)
    else args.add('XGROUP', 'CREATE', this.key, group, createFrom ?? '$', 'MKSTREAM')
    const fault = args.finish()
    if (fault !== null) this.answer(0, { kind: 'error', text: `ERR ${fault}` })
    else this.#broker.execute(this.#session, args.argv, 0, null)
  }

  #writeRead(args: ArgvBuilder, rotateMs: number): void {
    const { group, consumer, claimMinIdle, noAck } = this.#manner
    const { entries, bytes } = this.share
    args.add('XREADGROUP', 'GROUP', group, consumer, 'COUNT', entries, 'MAXSIZE', bytes)
    if (this.#step === 'live') {
      args.add('BLOCK', rotateMs)
      if (claimMinIdle !== null) args.add('CLAIM', claimMinIdle)
      if (noAck) args.text('NOACK')
      args.add('STREAMS', this.key, '>')
    } else args.add('STREAMS', this.key, this.#token || '0')
  }

  /** Ends the reader and cancels its wait. */
  end(): void {
    this.#broker.disconnect(this.#session)
  }

  answer(_tag: number, reply: Reply): void {
    if (reply.kind === 'error') {
      if (this.#step !== 'create' || errorWord(reply.text) !== BUSY_GROUP) {
        this.#host.failed(this, reply)
        return
      }
    }
    if (this.#step === 'create') {
      this.#step = this.#afterCreate
      this.#host.brought(this, this.#found([]), 0)
      return
    }
    const entries = read.items(streamOf(reply)).map(item => this.#entry(item))
    const last = entries.at(-1)?.entry?.id
    if (this.#step === 'replay') {
      if (last === undefined) this.#step = 'live'
      else this.#token = last
    } else {
      const newest = entries.findLast(({ redelivered }) => !redelivered)
      if (newest?.entry !== undefined) this.#token = newest.entry.id
    }
    this.#host.brought(this, this.#found(entries), entries.reduce(addBytes, 0))
  }

  broken(): void {
    this.#host.closed(internalError.text)
  }

  resume(): void {}

  close(reason: string): void {
    this.#host.closed(reason)
  }

  #found(entries: ConsumedEntry[]): ConsumedEntries {
    return { key: this.key, entries, resumeToken: Buffer.from(this.#token) }
  }

  /** `[id, fields]`; with CLAIM also the idle time and the number of deliveries. */
  #entry(item: Reply): ConsumedEntry {
    const entry = read.entry(item)
    const [, , idle, deliveries] = read.items(item)
    if (idle === undefined || deliveries === undefined) {
      const redelivered = this.#step === 'replay'
      return {
        entry,
        redelivered,
        deliveriesBefore: undefined,
        idleBefore: undefined,
        lease: undefined,
      }
    }
    const idleMs = read.integer(idle)
    const deliveriesBefore = read.count(deliveries)
    const redelivered = deliveriesBefore > 0n || idleMs > 0n
    return {
      entry,
      redelivered,
      deliveriesBefore,
      idleBefore: read.durationOf(idleMs),
      lease: undefined,
    }
  }
}

/** The entries of the stream in an answer; none if the answer is null. */
function streamOf(reply: Reply): Reply | undefined {
  if (read.isNull(reply)) return undefined
  const [first, second] = read.items(reply)
  // Pairs are flat. An array of arrays is not.
  return reply.kind === 'pairs' || reply.kind === 'map' ? second : read.items(first)[1]
}

function addBytes(sum: number, { entry }: ConsumedEntry): number {
  let bytes = sum + ENTRY_BYTES
  for (const { name, value } of entry?.fields ?? []) bytes += name.length + value.length
  return bytes
}
