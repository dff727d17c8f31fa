// One call of a gRPC client on its HTTP/2 stream: messages in both directions, and the status at the end.
//
// The call counts the memory of what its client has sent and its handler has not finished with
// (broker/sessions/byte-budget.ts). Once the handler has ended the call, it also counts what the client has not read.
// A message is read only with a permit (broker/sessions/intake.ts).

import { EventEmitter } from 'node:events'
import { constants, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { Writable } from 'node:stream'
import { status as codes } from '@grpc/grpc-js'
import { assert } from '../../base/assert.ts'
import type { Database } from '../../base/database.ts'
import type { Faults } from '../../base/faults.ts'
import type { ListenerName } from '../../base/listener.ts'
import { traceparentOf } from '../../base/tracing.ts'
import type { Account } from '../../broker/acl/account.ts'
import { crowded } from '../../broker/refusals.ts'
import type { BudgetShare } from '../../broker/sessions/byte-budget.ts'
import { type Intake, type Permit, SHORT_COMMAND_BYTES } from '../../broker/sessions/intake.ts'
import {
  type GrpcFailure,
  MessageReader,
  prefixed,
  statusHeaders,
} from '../../grpc/grpc-message.ts'
import { internalError } from '../../machine/replies/reply.ts'
import { type ClientLiveness, PING_BYTES } from '../client-liveness.ts'
import { refuse, stopRequest } from '../grpc-connections.ts'
import { MessagePermit } from '../message-permit.ts'
import { type UploadWindow, WINDOW_BYTES } from '../upload-window.ts'
import { TooManyParts } from './field-limit.ts'
import { inflate } from './inflate.ts'
import { inPieces } from './pieces.ts'
import { invalid, statusOf } from './status.ts'
import { timeoutMs } from './timeout.ts'

/** A message keeps alive all that was read from its connection at once. */
const READ_BYTES = 64 * 1024
/** Memory of a call without messages and long headers, as measured. */
const CALL_BYTES = 8 * 1024
/** Headers that this call, a late refusal of its login, or Node.js keeps. Each may have nearly 64 KiB. */
const KEPT_HEADERS = [':authority', ':scheme', 'grpc-encoding', 'authorization']

/** Deflate makes a message at most about so many times smaller. */
const INFLATION_MAX = 1024

const ENCODINGS = 'identity,deflate,gzip'
const ANSWER = {
  ':status': 200,
  'content-type': 'application/grpc',
  'grpc-accept-encoding': ENCODINGS,
}
const ANSWER_OPTIONS = { waitForTrailers: true, sendDate: false }
const OK = { 'grpc-status': '0' }

/** Longest delay of a timer in Node.js. */
const TIMER_MS_MAX = 2 ** 31 - 1

/** The part of a method in the generated code that a call needs. */
export type ServerMethod<Q, A> = {
  readonly path: string
  readonly requestStream?: boolean
  requestDeserialize(bytes: Buffer): Q
  responseSerialize(answer: A): Buffer
}

/** What calls of one client share. */
export type CallClient = {
  readonly address: string
  readonly listener?: ListenerName
  /** For the options of the broker's sessions. */
  readonly certificateUser: string | null
  readonly share: Pick<BudgetShare, 'take'>
  /** Absent: messages need no permit. */
  readonly intake?: Intake
  /** Absent: the windows of HTTP/2 keep their size. */
  readonly window?: UploadWindow
  readonly messageBytesMax: number
  readonly faults: Pick<Faults, 'survive'>
  /** Paces large output. Null: it is written at once. */
  readonly liveness: ClientLiveness | null
  /** The calls that count in `share`. Absent: the budget cuts none of them off. */
  readonly calls?: Set<CountedCall>
  /** A call was reset with `bytes` of output, which a write that has begun may still keep. */
  dropped?(bytes: number): void
  /** Closes the connection at once, with all of its calls. */
  end(): void
}

export type CountedCall = Pick<ServerCall<unknown, unknown>, 'heldBytes' | 'cut'>

type Events<Q> = {
  /** A message, which the handler may keep until it calls `resume`. */
  data: [Q]
  /** The client sends no more messages. */
  end: []
  /** There is room for messages again. */
  drain: []
  /** The client has left, its deadline has passed, or everything was sent to it. */
  close: []
}

export class ServerCall<Q, A> extends EventEmitter<Events<Q>> {
  readonly #stream: ServerHttp2Stream
  /** The stream itself, until its output has to be paced. */
  #output: Writable
  readonly #method: ServerMethod<Q, A>
  readonly #client: CallClient
  #account: Account | null = null
  readonly #encoding: string | undefined
  /** Memory of the call without messages. */
  readonly #ownBytes: number
  #messageBytesMax: number
  readonly #reader: MessageReader
  readonly #deadline: NodeJS.Timeout | undefined
  /** For the message that is being read. Null: none has needed one. */
  #permit: MessagePermit | null = null
  /** Of the last message that was handed on, until the next one begins or the call ends. */
  #lastPermit: Permit | null = null
  /** Its messages free memory, so they are read before those of others. */
  isUrgent = false
  #isPaused = false
  #isInflating = false
  /** An inflated message that was not handed on yet. */
  #inflated: Buffer | null = null
  #isReading = false
  /** The client has closed its side, and the handler was not told yet. */
  #isHalfClosed = false
  /** The status is sent, or is sent after the last message. */
  #isEnded = false
  /** The call counts nothing any more. */
  #isUncounted = false
  /** Bytes of messages that the handler may still keep. */
  #keptBytes = 0
  /** Bytes of messages that the client had not read when the call ended. */
  #unreadBytes = 0
  /** Bytes that are counted now. */
  #countedBytes = 0
  /** The header of that name, or ''. */
  readonly traceparent: string
  /** Whether the caller is a `slotcast ctl` before 0.5. Later ones add a version to their name. */
  readonly isEarlierCtl: boolean
  /** The database that the call's metadata names. The server sets it before a handler gets the call. */
  database: Database = 0
  /** `close` was emitted, perhaps before there was a listener. */
  isOver = false

  constructor(
    stream: ServerHttp2Stream,
    headers: IncomingHttpHeaders,
    method: ServerMethod<Q, A>,
    client: CallClient,
  ) {
    super()
    this.#stream = stream
    this.#output = stream
    this.#method = method
    this.#client = client
    this.#encoding = headers['grpc-encoding'] as string | undefined
    const { traceparent } = headers
    this.traceparent = traceparentOf(traceparent)
    this.isEarlierCtl = headers['user-agent'] === 'slotcast-ctl'
    this.#ownBytes = CALL_BYTES
    for (const name of KEPT_HEADERS) this.#ownBytes += headers[name]?.length ?? 0
    const inflates = this.#encoding === 'gzip' || this.#encoding === 'deflate'
    this.#messageBytesMax = client.messageBytesMax
    this.#reader = new MessageReader(client.messageBytesMax, this.#encoding, inflates)
    stream.on('data', (bytes: Buffer) => {
      if (this.#isEnded) return
      this.#reader.add(bytes)
      this.#read()
      if (this.#account !== null) client.window?.arrived(bytes.length)
    })
    stream.on('end', () => {
      this.#isHalfClosed = true
      this.#read()
    })
    stream.on('drain', () => this.isFull || this.#emitSafely('drain'))
    // A stream that is paused would not close.
    stream.on('aborted', () => this.#close())
    stream.on('close', () => {
      this.#close()
      this.#uncount()
    })
    client.calls?.add(this)
    this.#count()
    const timeout = headers['grpc-timeout'] as string | undefined
    if (timeout !== undefined) this.#deadline = this.#endAfter(timeout)
  }

  /** The user of the client. */
  get account(): Account {
    assert(this.#account !== null, 'this call needs no login')
    return this.#account
  }

  /** The client has logged in. */
  set account(account: Account) {
    this.#account = account
  }

  get listener(): ListenerName {
    return this.#client.listener
  }

  /** Address of the client. */
  get address(): string {
    return this.#client.address
  }

  /** The user that the client's certificate names, or null. */
  get certificateUser(): string | null {
    return this.#client.certificateUser
  }

  /** Closes the client's connection at once, with all of its calls. */
  closeConnection(): void {
    this.#client.end()
  }

  /** The memory that `cut` gives back to the budget. */
  get heldBytes(): number {
    return this.#countedBytes + Math.max(0, this.#stream.readableLength - WINDOW_BYTES)
  }

  /** Resets the call and drops its messages. The connection stays, since a proxy may share it among clients. */
  cut(): void {
    if (this.#isUncounted) return
    this.#isEnded = true
    this.#uncount()
    // The broker or HTTP/2 may be in the middle of this call, or of another one.
    setImmediate(() => {
      const unsent = this.#unsentBytes
      // ENHANCE_YOUR_CALM would tell the client that the call has not begun.
      this.#stream.close(constants.NGHTTP2_INTERNAL_ERROR)
      this.#stream.destroy()
      if (unsent > 0) this.#client.dropped?.(unsent)
    })
  }

  #uncount(): void {
    if (this.#isUncounted) return
    this.#isUncounted = true
    const { calls, share, window } = this.#client
    calls?.delete(this)
    share.take(-this.#countedBytes)
    window?.forget(this.#stream)
  }

  get #unsentBytes(): number {
    return Math.max(this.#stream.writableLength, this.#output.writableLength)
  }

  /** Sends the headers of the answer, unless they are sent. */
  respond(): void {
    if (!this.#isEnded && !this.isOver && !this.#stream.headersSent)
      this.#stream.respond(ANSWER, ANSWER_OPTIONS)
  }

  /** There is no room for messages until `drain`. */
  get isFull(): boolean {
    return this.#output.writableNeedDrain
  }

  /** @param written the connection has taken the message. @returns false: there is no room until `drain` */
  write(message: A, written?: () => void): boolean {
    if (this.#isEnded || this.isOver) return false
    return this.writePrefixed(prefixed(this.#method.responseSerialize(message)), written)
  }

  /** Writes encoded messages, each with its prefix. They are not copied, and must not change until `written`. */
  writePrefixed(bytes: Buffer, written?: () => void): boolean {
    const stream = this.#stream
    if (this.#isEnded || this.isOver) return false
    this.respond()
    const { liveness } = this.#client
    if (liveness !== null && this.#output === stream) {
      if (liveness.isFull || stream.writableLength + bytes.length > PING_BYTES)
        this.#output = inPieces(stream, liveness).on('drain', () => this.#emitSafely('drain'))
      else liveness.sending(bytes.length)
    }
    return this.#output.write(bytes, written)
  }

  /** Ends the call with one message. The caller counts a large one until `close`. */
  answer(message: A): void {
    this.write(message)
    this.end(undefined, true)
  }

  /**
   * Ends the call after all messages.
   *
   * @param refusal absent: the status is OK
   * @param isCounted the caller goes on to count what the client has not read
   */
  end(refusal?: GrpcFailure, isCounted = false): void {
    if (this.#isEnded || this.isOver) return
    this.#isEnded = true
    this.#endPermits()
    clearTimeout(this.#deadline)
    const stream = this.#stream
    if (refusal !== undefined && !stream.headersSent) refuse(stream, refusal, ENCODINGS)
    else {
      if (!stream.headersSent) stream.respond(ANSWER, ANSWER_OPTIONS)
      const trailers = refusal === undefined ? OK : statusHeaders(refusal)
      stream.once('wantTrailers', () => {
        stream.sendTrailers(trailers)
        stopRequest(stream)
      })
      this.#output.end()
    }
    // What the client still sends is dropped.
    stream.resume()
    const unread = this.#unsentBytes
    if (isCounted || unread === 0) return
    this.#unreadBytes = unread
    this.#count()
  }

  /** Ends the call because of a bug. */
  failOnBug(error: unknown): void {
    this.#client.faults.survive(error, this.#method.path)
    this.#giveUp(statusOf(internalError, null))
  }

  /** HTTP/2 holds the client back until `resume`. */
  pause(): void {
    if (this.#isPaused) return
    this.#isPaused = true
    this.#stopReading()
    this.#count()
  }

  /** Reads on. The handler has finished with the messages that it was given. */
  resume(): void {
    if (!this.#isInflating && this.#inflated === null) this.#keptBytes = 0
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#readOn()
  }

  /** The permit of the last message, if it has one. The handler releases it. */
  takePermit(): Permit | null {
    const permit = this.#lastPermit
    this.#lastPermit = null
    return permit
  }

  /** The handler keeps nothing of the last message. */
  releasePermit(): void {
    const permit = this.takePermit()
    if (permit !== null) this.#client.intake?.release(permit)
  }

  #stopReading(): void {
    if (this.#isUncounted) return
    this.#stream.pause()
    this.#client.window?.watch(this.#stream)
  }

  /** Lets the further messages of this call be larger than those of its client's other calls. */
  allowMessages(bytesMax: number): void {
    this.#messageBytesMax = Math.max(this.#messageBytesMax, bytesMax)
    this.#reader.allow(this.#messageBytesMax)
  }

  #endPermits(): void {
    this.#permit?.close()
    this.releasePermit()
  }

  /** Whether a message of `length` may be read now. If not, HTTP/2 holds the client back, or the call is refused. */
  #mayRead(length: number): boolean {
    const { intake } = this.#client
    const bytes = this.#reader.isCompressed
      ? Math.min(length * INFLATION_MAX, this.#messageBytesMax)
      : length
    this.releasePermit()
    // Without a login nobody may make others wait.
    if (bytes < SHORT_COMMAND_BYTES || this.#account === null || intake === undefined) return true
    this.#permit ??= new MessagePermit(intake, () => this.#readOn())
    if (this.#permit.allows(bytes, this.isUrgent)) return true
    // The end of a stream would leave its earlier messages in doubt.
    if (this.#method.requestStream || !intake.isCrowded) this.#stopReading()
    else this.#giveUp(statusOf(crowded, null))
    return false
  }

  get #isStill(): boolean {
    const isWaiting = this.#permit?.isWaiting === true
    return this.#isPaused || this.#isInflating || isWaiting || this.#isEnded || this.isOver
  }

  #readOn(): void {
    this.#read()
    if (!this.#isStill) this.#stream.resume()
  }

  /** Hands on the messages that are there, until the call is paused. */
  #read(): void {
    if (this.#isReading) return
    this.#isReading = true
    const reader = this.#reader
    while (!this.#isStill) {
      const inflated = this.#inflated
      if (inflated !== null) {
        this.#inflated = null
        this.#receive(inflated)
        continue
      }
      const length = reader.nextLength()
      const message = length >= 0 && this.#mayRead(length) ? reader.next() : null
      if (message === null) break
      this.#keptBytes += message.length
      if (reader.isCompressed) this.#inflate(message)
      else this.#receive(message)
    }
    this.#isReading = false
    if (reader.refusal !== null) this.#giveUp(reader.refusal)
    this.#count()
    if (!this.#isHalfClosed || this.#isStill) return
    this.#isHalfClosed = false
    if (!reader.isInMessage) this.#emitSafely('end')
    else this.#giveUp({ code: codes.INTERNAL, details: 'the call ends inside a message' })
  }

  #receive(bytes: Buffer): void {
    this.#lastPermit = this.#permit?.arrived(bytes.length) ?? null
    let message: Q
    try {
      message = this.#method.requestDeserialize(bytes)
    } catch (error) {
      const isLong = error instanceof TooManyParts
      const details = 'the message is malformed'
      this.#giveUp(isLong ? invalid(error.message) : { code: codes.INTERNAL, details })
      return
    }
    try {
      this.emit('data', message)
    } catch (error) {
      this.failOnBug(error)
    }
  }

  #inflate(message: Buffer): void {
    this.#isInflating = true
    this.#stopReading()
    const grow = (bytes: number): boolean => {
      this.#keptBytes += bytes
      return !this.isOver && this.#count()
    }
    inflate(
      message,
      this.#encoding === 'gzip',
      this.#messageBytesMax,
      grow,
      (refusal, inflated) => {
        this.#isInflating = false
        if (refusal === null) this.#inflated = inflated
        else this.#giveUp(refusal)
        // The call may have been paused meanwhile. Then the message waits for `resume`.
        this.#readOn()
      },
    )
  }

  #emitSafely(event: 'end' | 'drain' | 'close'): void {
    try {
      this.emit(event as 'end')
    } catch (error) {
      this.failOnBug(error)
    }
  }

  /** Ends the call before its handler does. */
  #giveUp(refusal: GrpcFailure): void {
    this.end(refusal)
    this.#close()
  }

  #close(): void {
    if (this.isOver) return
    this.isOver = true
    this.#endPermits()
    clearTimeout(this.#deadline)
    this.#stream.resume()
    this.#emitSafely('close')
  }

  /** @param timeout the header `grpc-timeout` */
  #endAfter(timeout: string): NodeJS.Timeout | undefined {
    const ms = timeoutMs(timeout)
    if (ms === null)
      this.#giveUp({ code: codes.INTERNAL, details: `invalid grpc-timeout: ${timeout}` })
    if (ms === null || ms > TIMER_MS_MAX) return undefined
    const refusal = { code: codes.DEADLINE_EXCEEDED, details: 'Deadline exceeded' }
    return setTimeout(() => this.#giveUp(refusal), ms)
  }

  /** Counts the memory of this call. @returns false: it was cut off */
  #count(): boolean {
    // The count was given back, or is when the stream closes.
    if (this.#isUncounted || this.#stream.destroyed) return false
    const read = this.#keptBytes > 0 ? READ_BYTES : 0
    const waiting = this.#isPaused || this.#isInflating ? WINDOW_BYTES + read : 0
    const held = this.#reader.heldBytes + this.#keptBytes + this.#unreadBytes
    const ahead = this.#permit?.isWaiting ? Math.min(this.#reader.nextLength(), WINDOW_BYTES) : 0
    const bytes = this.#ownBytes + held + waiting + ahead
    const more = bytes - this.#countedBytes
    this.#countedBytes = bytes
    return more === 0 || (this.#client.share.take(more) && !this.#isUncounted)
  }
}

export type Handler<Q, A> = (call: ServerCall<Q, A>) => void

/** The handler of a call with one request. `handle` runs when the client has closed its side. */
export function oneRequest<Q, A>(
  handle: (call: ServerCall<Q, A>, request: Q) => void,
): Handler<Q, A> {
  return call => {
    let request: Q | undefined
    call.on('data', message => {
      if (request === undefined) request = message
      else call.end({ code: codes.UNIMPLEMENTED, details: 'the call has more than one request' })
    })
    call.on('end', () => {
      if (request !== undefined) handle(call, request)
      else call.end({ code: codes.UNIMPLEMENTED, details: 'the call has no request' })
    })
  }
}
