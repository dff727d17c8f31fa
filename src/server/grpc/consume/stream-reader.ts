// One stream of a Consume call. It creates the group if the client asks for that, then sends the entries that are
// pending for the consumer again, then waits for new ones.
//
// It has its own session at the broker, so that its wait can be cancelled alone. `answer` must not call the broker: the
// next read is sent at the end of the turn.

import type { Database } from '../../../base/database.ts'
import type { ProtobufWriter } from '../../../base/protobuf-writer.ts'
import type { ManagedGroup } from '../../../broker/managed-group.ts'
import type { SessionClient } from '../../../broker/sessions/session-client.ts'
import type { SessionOptions } from '../../../broker/sessions/session-options.ts'
import type { ConsumeStream } from '../../../gen/slotcast/v1/consume.ts'
import { type ErrorReply, lengthOf, type Reply } from '../../../machine/replies/reply.ts'
import { partsOf } from '../../../machine/stream/commands/sliced-reply.ts'
import type { BrokerPort } from '../../broker-port.ts'
import type { ArgvBuilder } from '../argv-builder.ts'
import * as read from '../mapping/reading.ts'
import { errorWord } from '../status.ts'
import { ConsumedEntries } from './consumed-entries.ts'
import { type CreditShare, NO_SHARE } from './credit.ts'
import type { PrioritizedStream } from './priorities.ts'

/** How all streams of a call are consumed. */
export type ConsumeSettings = {
  readonly group: Uint8Array
  /** The group's name in latin1. */
  readonly groupName: string
  readonly consumer: Uint8Array
  /** Milliseconds; null: entries of other consumers are not claimed. */
  readonly claimMinIdle: bigint | null
  readonly noAck: boolean
  readonly takesSeries: boolean
  /** null: a missing group is an error. */
  readonly createFrom: string | null
}

/** What a reader reports to its call. */
export interface ReaderHost {
  /** The entries and tokens of the next frame. */
  readonly entries: ProtobufWriter
  /** A read is done, and the reader is idle until `requestEntries`. @param bytes what the entries cost of the credit */
  onEntries(reader: StreamReader, count: number, bytes: number): void
  failed(reader: StreamReader, reply: ErrorReply): void
  /** The broker ends the session. */
  closed(reason: string): void
  /** A bug may have left a part of an entry in the frame. */
  broken(): void
}

/** `probe` reads nothing. Its answer proves that this node leads the stream, and that the client may read it. */
type Step = 'create' | 'probe' | 'replay' | 'live'

/** Bytes of credit that an entry costs in addition to its fields. */
const ENTRY_BYTES = 32
const ENTRY_BYTES_GUESS = 200
/** Upper bound of what MAXSIZE counts for a field beyond its name and value. An entry's own frame is below two. */
const FRAME_BYTES = 32
/** The end of a backlog costs a read that finds nothing, which only large reads make up for. */
const BACKLOG_ENTRIES_MIN = 16
const BUSY_GROUP = 'BUSYGROUP'
/** No entry is idle for so long. The reply has the delivery counts all the same. */
const CLAIM_NOTHING = Number.MAX_SAFE_INTEGER
const FIRST_TOKEN = '0-0'
/** The highest ID after which a consumer's pending entries can be read. */
const LAST_ID = '18446744073709551615-18446744073709551614'

export class StreamReader implements SessionClient, PrioritizedStream {
  readonly key: Buffer
  /** The key in latin1. */
  readonly name: string
  readonly priority: number
  isDrained = false
  /** Its last read was large, and took its whole share. */
  hasBacklog = false
  /** The reader's share of the credit while it reads. */
  share: CreditShare = NO_SHARE
  readonly #host: ReaderHost
  readonly #database: Database
  readonly #broker: BrokerPort
  readonly #settings: ConsumeSettings
  readonly #session: unknown
  readonly #replays: boolean
  #step: Step
  /** The client has all delivered entries up to this ID. Empty: it has received nothing of this stream. */
  #token: string
  /** The replay continues after this ID. */
  #replayed = ''

  constructor(
    host: ReaderHost,
    broker: BrokerPort,
    options: SessionOptions,
    settings: ConsumeSettings,
    { key, onlyNew, priority }: ConsumeStream,
    token: string,
  ) {
    this.#host = host
    this.#broker = broker
    this.#settings = settings
    this.key = Buffer.from(key)
    this.name = this.key.toString('latin1')
    this.priority = priority
    this.#token = token
    // A consumer that never acknowledges has nothing pending.
    this.#replays = !onlyNew && !settings.noAck
    this.#step = 'create'
    this.#database = options.database ?? 0
    this.#session = broker.connect(this, options)
    if (settings.createFrom !== null) return
    if (token === '' && this.#managed !== null) this.#step = 'probe'
    else this.#begin()
  }

  /** Whether its next command may return entries. */
  get needsCredit(): boolean {
    return this.#step === 'replay' || this.#step === 'live'
  }

  /** Whether its next command asks for entries that the consumer does not have yet. */
  get isLive(): boolean {
    return this.#step === 'live'
  }

  get #managed(): ManagedGroup | null {
    const { noAck, groupName } = this.#settings
    return noAck ? null : this.#broker.managedGroup(this.name, groupName, this.#database)
  }

  /** The group exists: chooses what to send again. */
  #begin(): void {
    const managed = this.#managed
    this.#step = this.#replays ? 'replay' : 'live'
    // A managed group does not deliver in the order of IDs, so a token does not tell what has arrived.
    this.#replayed = managed === null ? this.#token : ''
    if (managed === null || this.#token !== '') return
    // The consumer starts anew. An entry may have ended its last run, so those leases have to end and count.
    if (managed.leaseMs > 0) this.#step = 'live'
    // With a token the client gets the first entries again, if they are lost with the call.
    this.#token = FIRST_TOKEN
    new ConsumedEntries(this.#host.entries, this.key, 0).close(this.#token)
  }

  /**
   * Sends the next command, for at most `share`.
   *
   * @param waitMs how long to wait for new entries; 0: without a limit; null: not at all
   */
  requestEntries(args: ArgvBuilder, share: CreditShare, waitMs: number | null): void {
    this.share = share
    args.begin()
    const { group, consumer, createFrom } = this.#settings
    if (this.needsCredit) this.#writeRead(args, waitMs)
    else if (this.#step === 'probe')
      args.add('XREADGROUP', 'GROUP', group, consumer, 'STREAMS', this.key, LAST_ID)
    else args.add('XGROUP', 'CREATE', this.key, group, createFrom ?? '$', 'MKSTREAM')
    const fault = args.finish()
    if (fault !== null) this.answer(0, { kind: 'error', text: `ERR ${fault}` })
    else this.#broker.execute(this.#session, args.argv, 0, null)
  }

  #writeRead(args: ArgvBuilder, waitMs: number | null): void {
    const { group, consumer, claimMinIdle, noAck } = this.#settings
    const { entries, bytes } = this.share
    const isManaged = this.#managed !== null
    args.add('XREADGROUP', 'GROUP', group, consumer, 'COUNT', entries, 'MAXSIZE', bytes)
    if (this.#step === 'replay') {
      if (isManaged) args.text('RESUME')
      args.add('STREAMS', this.key, this.#replayed || '0')
      return
    }
    if (waitMs !== null) {
      args.add('BLOCK', waitMs)
      this.isDrained = true
    }
    if (claimMinIdle !== null || isManaged) args.add('CLAIM', claimMinIdle ?? CLAIM_NOTHING)
    if (noAck) args.text('NOACK')
    args.add('STREAMS', this.key, '>')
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
    if (!this.needsCredit) {
      this.#begin()
      this.#host.onEntries(this, 0, 0)
      return
    }
    const found = streamOf(reply)
    if (found !== undefined && lengthOf(found) > 0) {
      this.#write(found)
      return
    }
    if (this.isLive) this.isDrained = true
    this.hasBacklog = false
    this.#step = 'live'
    this.#host.onEntries(this, 0, 0)
  }

  #write(found: Reply): void {
    // The settings may have changed while the read waited.
    const managed = this.#managed
    const { claimMinIdle, takesSeries } = this.#settings
    const how = { managed, isReplay: !this.isLive, claims: claimMinIdle !== null, takesSeries }
    const entries = new ConsumedEntries(
      this.#host.entries,
      this.key,
      lengthOf(found) * ENTRY_BYTES_GUESS,
    )
    for (const part of partsOf(found)) {
      if (part.kind === 'slice') entries.addSlice(part, how)
      else entries.add(part, how)
    }
    if (entries.lastId !== undefined) this.#token = read.text(entries.lastId)
    entries.close(this.#token)
    const { count, fields } = entries
    const bytes = entries.bytes + count * ENTRY_BYTES
    if (this.isLive) {
      // The read has stopped before it can have reached a limit of its share.
      const frames = this.key.length + FRAME_BYTES * (1 + 2 * count + fields)
      this.isDrained = count < this.share.entries && bytes + frames < this.share.bytes
      this.hasBacklog = !this.isDrained && count >= BACKLOG_ENTRIES_MIN
    } else this.#replayed = this.#token
    this.#host.onEntries(this, count, bytes)
  }

  broken(): void {
    this.#host.broken()
  }

  resume(): void {}

  close(reason: string): void {
    this.#host.closed(reason)
  }
}

/** The entries of the stream in an answer; none if the answer is null. */
function streamOf(reply: Reply): Reply | undefined {
  if (read.isNull(reply)) return undefined
  const [first, second] = read.items(reply)
  // Pairs are flat. An array of arrays is not.
  return reply.kind === 'pairs' || reply.kind === 'map' ? second : read.items(first)[1]
}
