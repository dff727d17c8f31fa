// One GroupService.Consume: a consumer of a group on one node, over any number of streams.
//
// Each stream has its own StreamReader. Entries and the results of acks are gathered and sent at the end of the turn,
// in one frame. The node sends no more than the client's credit, and reads no frames while the broker takes no commands
// or the client takes no answers.

import { status as codes } from '@grpc/grpc-js'
import type { Database } from '../../../base/database.ts'
import { SERIES_LEVEL } from '../../../base/level.ts'
import { ProtobufWriter } from '../../../base/protobuf-writer.ts'
import type { Consuming } from '../../../broker/jobs/running-workers.ts'
import type { ManagedGroup } from '../../../broker/managed-group.ts'
import type { SessionClient } from '../../../broker/sessions/session-client.ts'
import type { SessionOptions } from '../../../broker/sessions/session-options.ts'
import {
  type ConsumeRequest,
  ConsumeResponse,
  type ConsumeSettled,
  type ConsumeStream,
} from '../../../gen/slotcast/v1/consume.ts'
import { type ErrorReply, internalError, type Reply } from '../../../machine/replies/reply.ts'
import type { ServerCall } from '../call.ts'
import type { ClientStream, StreamTools } from '../client-stream.ts'
import { failureOf } from '../failure.ts'
import * as read from '../mapping/reading.ts'
import { keyFault } from '../mapping/writing.ts'
import { Credit, NO_SHARE } from './credit.ts'
import { Priorities } from './priorities.ts'
import {
  type GroupCommand,
  groupCommandsOf,
  lostIds,
  type Opened,
  openedBy,
  tokenOf,
  writeGroupCommand,
} from './request.ts'
import { type ReaderHost, StreamReader } from './stream-reader.ts'

/** The most streams that one call may read. */
const STREAMS_MAX = 1_024
/** How long a stream waits for new entries when there is less credit than streams. Then another one has its turn. */
const ROTATE_MS = 500
/** How long the next read of a backlog waits for the acks of the last one, to share their log entry and credit. */
const LINGER_MS = 5
/** A frame of this size is sent before the end of the turn. Many clients accept at most 4 MiB. */
const FRAME_BYTES_SOFT_MAX = 1024 * 1024
/** Delay before a read or an ack in doubt is repeated. An election is over by then. */
const IN_DOUBT_DELAY = { seconds: 0n, nanos: 100_000_000 }
/** An empty frame. */
const HEARTBEAT = Buffer.alloc(0)

export type ConsumeTools = Pick<StreamTools, 'broker' | 'args' | 'nodeName' | 'gathered'>

type Unsettled = {
  readonly tag: bigint
  readonly kind: GroupCommand['kind']
  /** For a claim with `renew`: the key in latin1, and the IDs. */
  readonly renews: { readonly name: string; readonly ids: readonly string[] } | null
}

export class ConsumeCall implements SessionClient, ClientStream, ReaderHost, Consuming {
  readonly entries = new ProtobufWriter()
  readonly #channel: ServerCall<ConsumeRequest, Buffer>
  readonly #tools: ConsumeTools
  readonly #options: SessionOptions
  /** The session for acks, nacks and claims. Each reader has its own. */
  readonly #session: unknown
  readonly #credit = new Credit()
  readonly #readers = new Map<string, StreamReader>()
  readonly #priorities = new Priorities()
  /** Readers without a command in flight, the one that has waited longest first. */
  #idle: StreamReader[] = []
  #opened: Opened | null = null
  #heartbeat: NodeJS.Timeout | null = null
  /** Readers with a backlog wait for it, or for more credit. */
  #linger: NodeJS.Timeout | null = null
  /** Frames were sent since the last beat. */
  #sent = false
  /** Commands that the broker has not taken yet, in order. */
  #commands: GroupCommand[] = []
  readonly #replies = new Map<number, Unsettled>()
  #position = 0
  #held = false
  #full = false
  /** About how many bytes the client has not read. 0 again when it has read everything. */
  #unread = 0
  /** The rest of the next frame. */
  #out: ConsumeResponse = emptyFrame()
  #isGathered = false
  /** The broker has ended the session. */
  #isClosed = false
  /** Why the call ends once all commands are answered; null: it goes on. */
  #leaving: string | null = null
  #ended = false

  constructor(
    channel: ServerCall<ConsumeRequest, Buffer>,
    tools: ConsumeTools,
    localAddress: string,
  ) {
    this.#channel = channel
    this.#tools = tools
    const { address, listener, account, certificateUser, database } = channel
    const client = { address, listener, localAddress, account, certificateUser, database }
    this.#options = { server: 'grpc', ordered: false, ...client }
    this.#session = tools.broker.connect(this, this.#options)
    tools.broker.runningWorkers.consuming.add(this)
    channel.on('data', frame => this.#receive(frame))
    channel.on('drain', () => {
      this.#full = false
      this.#unread = 0
      this.#tools.broker.setUnreadBytes(this.#session, 0)
      this.#gather()
      this.flush()
    })
    channel.on('end', () => this.finish('the client ended its side'))
    channel.on('close', () => this.#leave())
  }

  reads(database: Database, key: string, group: string): boolean {
    const isOfGroup = this.#opened?.settings.groupName === group
    return isOfGroup && (this.#options.database ?? 0) === database && this.#readers.has(key)
  }

  cut(): void {
    this.#leave()
    this.#channel.cut()
  }

  /** Delivers no more entries, and ends the call when all acks are settled. */
  finish(reason: string): void {
    if (this.#leaving !== null || this.#ended) return
    this.#leaving = reason
    for (const reader of this.#readers.values()) this.#drop(reader)
    this.#out.goAway = { reason }
    this.flush()
  }

  /** Ends the call with a status. */
  fail(code: codes, details: string): void {
    if (this.#ended) return
    this.#leave()
    this.#channel.end({ code, details })
  }

  // What the client sends.

  #receive(frame: ConsumeRequest): void {
    if (this.#ended) return
    const fault = this.#open(frame) ?? this.#change(frame)
    if (fault !== null) {
      this.fail(codes.INVALID_ARGUMENT, fault)
      return
    }
    this.#gather()
    this.flush()
  }

  #open({ open }: ConsumeRequest): string | null {
    if (open === undefined) return this.#opened === null ? 'the first frame has no open' : null
    if (this.#opened !== null) return 'a frame that is not the first has open'
    const opened = openedBy(open)
    if (typeof opened === 'string') return opened
    this.#opened = opened
    const { heartbeatMs } = opened
    this.#heartbeat = setInterval(() => this.#beat(), heartbeatMs / 2)
    this.#heartbeat.unref()
    const heartbeat = read.durationOf(BigInt(heartbeatMs))
    const takesSeries = this.#tools.broker.map().level >= SERIES_LEVEL
    this.#out.opened = { nodeId: this.#tools.nodeName, heartbeat, takesSeries }
    return null
  }

  #change(frame: ConsumeRequest): string | null {
    if (this.#leaving === null) {
      for (const stream of frame.add) {
        const fault = this.#add(stream)
        if (fault !== null) return fault
      }
      for (const key of frame.remove) {
        const reader = this.#readers.get(Buffer.from(key).toString('latin1'))
        if (reader !== undefined) this.#drop(reader)
      }
    }
    const { credit } = frame
    if (credit !== undefined) {
      this.#credit.add(Number(credit.entries), Number(credit.bytes))
      this.#endLinger()
      // Entries may have come while they had no credit.
      for (const reader of this.#idle) reader.isDrained = false
    }
    const commands = groupCommandsOf(frame)
    if (typeof commands === 'string') return commands
    for (const command of commands) this.#commands.push(command)
    return null
  }

  #add(stream: ConsumeStream): string | null {
    const { key, resumeToken } = stream
    const opened = this.#opened
    const name = Buffer.from(key).toString('latin1')
    const fault = keyFault(key)
    if (opened === null || fault !== null) return `add: ${fault}`
    if (this.#readers.has(name)) return 'add: the stream is already being consumed'
    if (this.#readers.size >= STREAMS_MAX) return `add: over ${STREAMS_MAX} streams`
    const token = tokenOf(resumeToken)
    if (token === null) return 'add: the resume token is invalid'
    const { broker } = this.#tools
    const reader = new StreamReader(this, broker, this.#options, opened.settings, stream, token)
    this.#readers.set(name, reader)
    this.#priorities.add(reader)
    this.#idle.push(reader)
    return null
  }

  // Entries from the readers.

  onEntries(reader: StreamReader, count: number, bytes: number): void {
    this.#credit.settle(reader.share, count, bytes)
    reader.share = NO_SHARE
    this.#idle.push(reader)
    if (reader.hasBacklog && this.#credit.entries > 0 && this.#credit.isShort)
      this.#linger ??= setTimeout(() => {
        this.#endLinger()
        this.#gather()
        this.flush()
      }, LINGER_MS)
    if (this.entries.length >= FRAME_BYTES_SOFT_MAX) this.#send()
    this.#gather()
  }

  #endLinger(): void {
    if (this.#linger !== null) clearTimeout(this.#linger)
    this.#linger = null
  }

  failed(reader: StreamReader, reply: ErrorReply): void {
    this.#credit.settle(reader.share, 0, 0)
    reader.share = NO_SHARE
    this.#drop(reader)
    this.#out.ended.push({
      key: reader.key,
      reason: failureOf(this.#tools.broker, this.#channel.listener, reply, IN_DOUBT_DELAY),
    })
    this.#gather()
  }

  closed(reason: string): void {
    this.finish(reason)
  }

  /** Ends a reader. */
  #drop(reader: StreamReader): void {
    if (!this.#readers.delete(reader.name)) return
    this.#priorities.delete(reader)
    this.#credit.settle(reader.share, 0, 0)
    reader.share = NO_SHARE
    this.#idle = this.#idle.filter(other => other !== reader)
    reader.end()
  }

  // Acks, nacks and claims.

  answer(position: number, reply: Reply): void {
    const replies = this.#replies.get(position)
    this.#replies.delete(position)
    if (replies === undefined || this.#ended) return
    const renews = reply.kind === 'error' ? null : replies.renews
    const managed = renews && this.#managed(renews.name)
    this.#out.settled.push({
      tag: replies.tag,
      outcome: this.#outcomeOf(replies.kind, reply),
      lostIds: renews === null ? [] : lostIds(renews.ids, reply),
      lease: managed === null ? undefined : read.durationOf(BigInt(managed.leaseMs)),
    })
    this.#gather()
  }

  broken(): void {
    this.fail(codes.INTERNAL, internalError.text)
  }

  resume(): void {
    this.#held = false
    this.#gather()
    this.#operate()
  }

  /** Acks that the broker has not taken stay without a result. Clients repeat them in their next call. */
  close(reason: string): void {
    this.#isClosed = true
    this.finish(reason)
    this.flush()
  }

  #managed(name: string): ManagedGroup | null {
    return this.#tools.broker.managedGroup(
      name,
      this.#opened?.settings.groupName ?? '',
      this.#options.database ?? 0,
    )
  }

  #outcomeOf(kind: Unsettled['kind'], reply: Reply): ConsumeSettled['outcome'] {
    if (reply.kind === 'error')
      return failureOf(
        this.#tools.broker,
        this.#channel.listener,
        reply,
        kind === 'ack' ? IN_DOUBT_DELAY : undefined,
      )
    const count = kind === 'claim' ? BigInt(read.items(reply).length) : read.count(reply)
    return { $case: 'count', value: count }
  }

  /** Hands commands to the broker until it takes no more. */
  #operate(): void {
    const { broker, args } = this.#tools
    const { settings } = this.#opened ?? {}
    if (this.#isClosed) this.#commands = []
    if (settings === undefined) return
    let done = 0
    for (const command of this.#commands) {
      if (this.#held || this.#ended) break
      done += 1
      this.#position += 1
      const position = this.#position
      const { kind, message } = command
      const name = kind === 'ack' ? null : message.key.toString('latin1')
      const isRenewal = name !== null && kind === 'claim' && message.renew
      const renews = isRenewal ? { name, ids: message.ids } : null
      this.#replies.set(position, { tag: message.tag, kind, renews })
      const isManaged = name !== null && this.#managed(name) !== null
      const fault = writeGroupCommand(args, command, settings, isManaged)
      if (fault !== null) this.answer(position, { kind: 'error', text: `ERR ${fault}` })
      else if (!broker.execute(this.#session, args.argv, position, null)) this.#held = true
    }
    this.#commands.splice(0, done)
  }

  // Frames to the client.

  #gather(): void {
    if (this.#isGathered || this.#ended) return
    this.#isGathered = true
    this.#tools.gathered(this)
  }

  /** Sends the frame, and lets readers and commands go on. */
  flush(): void {
    this.#isGathered = false
    if (this.#ended) return
    this.#send()
    this.#operate()
    this.#requestEntries()
    // Immediate answers need not wait for the end of the turn.
    this.#send()
    this.#applyBackpressure()
    this.#endIfDone()
  }

  #requestEntries(): void {
    if (this.#leaving !== null || this.#full) return
    const { args } = this.#tools
    const { floor } = this.#priorities
    const waiting = this.#idle
    let passed: StreamReader[] = []
    this.#idle = []
    for (const [i, reader] of waiting.entries()) {
      // A replay does not wait for higher priorities, because its entries are leased already.
      if (
        (reader.isLive && reader.priority < floor) ||
        (reader.hasBacklog && this.#linger !== null)
      ) {
        passed.push(reader)
        continue
      }
      const { needsCredit, hasBacklog } = reader
      const share = needsCredit ? this.#credit.take(this.#readers.size, hasBacklog) : NO_SHARE
      if (share === null) {
        passed = passed.concat(waiting.slice(i))
        break
      }
      const rest = passed.length + waiting.length - i - 1
      const waitMs = rest > this.#credit.entries ? ROTATE_MS : 0
      const mayWait = !hasBacklog && this.#priorities.mayWait(reader)
      reader.requestEntries(args, share, mayWait ? waitMs : null)
    }
    if (passed.length > 0) this.#idle = passed.concat(this.#idle)
  }

  #send(): void {
    const { entries } = this
    const frame = this.#out
    const isEmpty =
      entries.length + frame.settled.length + frame.ended.length === 0 &&
      frame.opened === undefined &&
      frame.goAway === undefined
    if (isEmpty) return
    this.#out = emptyFrame()
    // Two encoded messages, one after the other, are read as one.
    const rest = ConsumeResponse.encode(frame).finish()
    entries.reserve(rest.length)
    entries.raw(rest)
    this.#write(entries.take())
  }

  #write(frame: Buffer): void {
    this.#sent = true
    if (this.#channel.write(frame)) return
    this.#full = true
    this.#unread += frame.length
    this.#tools.broker.setUnreadBytes(this.#session, this.#unread)
  }

  #beat(): void {
    if (!this.#sent && !this.#full) this.#write(HEARTBEAT)
    this.#sent = false
  }

  /** Reads on, or stops reading, so that HTTP/2 holds the client back. */
  #applyBackpressure(): void {
    if (this.#ended) return
    if (this.#held || this.#full) this.#channel.pause()
    else this.#channel.resume()
  }

  #endIfDone(): void {
    if (this.#leaving === null || this.#replies.size > 0 || this.#commands.length > 0) return
    this.#leave()
    this.#channel.end()
  }

  #leave(): void {
    if (this.#ended) return
    this.#ended = true
    this.#endLinger()
    if (this.#heartbeat !== null) clearInterval(this.#heartbeat)
    for (const reader of this.#readers.values()) reader.end()
    this.#readers.clear()
    this.#tools.broker.runningWorkers.consuming.delete(this)
    this.#tools.broker.disconnect(this.#session)
  }
}

function emptyFrame(): ConsumeResponse {
  return { opened: undefined, entries: [], settled: [], ended: [], goAway: undefined }
}
