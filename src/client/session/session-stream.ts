// One CommandService.Session: calls are gathered for a turn of the event loop, sent in frames, and answered by tag.
//
// When a node has calls to answer and is silent, it is sent a PING. It counts as down if it does not answer that
// either. So a call that blocks for an hour differs from a node that hangs. Bytes of large calls and answers also count
// as a sign of life.

import type { ClientDuplexStream } from '@grpc/grpc-js'
import { CommandServiceService } from '../../gen/slotcast/v1/command_service.ts'
import type { Error as ErrorMessage, Redirect } from '../../gen/slotcast/v1/reply.ts'
import {
  type As,
  bytesHint,
  Call,
  isTooOldToRepeat,
  type Moment,
  momentNow,
  NO_SLOT,
  unproven,
} from './call.ts'
import type { CallEvents, Connection } from './connection.ts'
import { atEndOfTurn } from './end-of-turn.ts'
import { Fifo } from './fifo.ts'
import { type AnswerListener, FrameReader } from './frame-reader.ts'
import { FRAME_BYTES_SOFT_MAX, FrameWriter } from './frame-writer.ts'
import { refusedBy } from './refused.ts'
import type { Value } from './value.ts'

/** Most calls of a frame. More are not faster, and make the node's turns uneven. */
const FRAME_CALLS_MAX = 64
/**
 * Most bytes that are buffered for the socket. Further calls wait here, since a call that was not sent was not done.
 */
const UNSENT_BYTES_MAX = 1024 * 1024
/** How often the node is checked within `silenceMs`. */
const LOOKS = 8

const same = (bytes: Buffer): Buffer => bytes
/** CommandService.Session without codecs: its frames are written and read by hand. */
const SESSION = {
  path: CommandServiceService.session.path,
  requestSerialize: same,
  responseDeserialize: same,
}

/** Gets the answers. */
export interface SessionHost {
  /** Name and epoch of the producer session that the call is numbered in. */
  producerOf(call: Call): string
  readonly producerEpoch: number
  answered(call: Call, value: Value): void
  redirected(call: Call, redirect: Redirect): void
  failed(call: Call, error: ErrorMessage): void
  /** Gives a call up. */
  fail(call: Call, error: Error): void
  /** The config epoch of the node's map. */
  onEpoch(epoch: number): void
  /** Gets the cluster version of each frame before its answers, for as long as it needs one. */
  readonly lanes: { readonly needsVersion: boolean; onVersion(version: number): void }
}

export type SessionLimits = { readonly maxInFlight: number; readonly silenceMs: number }

/** What a session needs to know of its node. */
export interface SilenceBackoff {
  /** Factor for `silenceMs`, for a node that may be overloaded. */
  readonly factor: number
  /** The node answered. */
  onAnswer(): void
  /** The node was silent for too long. */
  onSilence(): void
}

export class SessionStream implements AnswerListener, CallEvents<Buffer> {
  readonly #host: SessionHost
  readonly #limits: SessionLimits
  readonly #connection: Connection
  readonly #call: ClientDuplexStream<Buffer, Buffer>
  readonly #backoff: SilenceBackoff
  readonly #broke: (reason: Error) => void
  readonly #writer = new FrameWriter()
  readonly #reader = new FrameReader()
  readonly #waiting = new Fifo<Call>()
  /** Unanswered calls, by tag. Tags start at 1, since protobuf omits a zero. */
  readonly #sent: (Call | null)[] = [null]
  readonly #freeTags: number[] = []
  #inFlight = 0
  #isScheduled = false
  #unsent = 0
  /** Nothing can be written now. */
  #isFull = true
  #isOpen = false
  /** The node has sent the headers of an answer, so it did not refuse the session. */
  #isAccepted = false
  #isOver = false
  /** Since when there are calls without an answer. */
  #owedSince = performance.now()
  #ping: Call | null = null
  readonly #watch: NodeJS.Timeout

  /** @param broke called once, as the last callback of this session */
  constructor(
    connection: Connection,
    host: SessionHost,
    limits: SessionLimits,
    backoff: SilenceBackoff,
    broke: (reason: Error) => void,
  ) {
    this.#host = host
    this.#limits = limits
    this.#backoff = backoff
    this.#broke = broke
    this.#connection = connection
    this.#call = connection.open(SESSION, this)
    this.#call.once('metadata', () => {
      this.#isAccepted = true
    })
    this.#watch = setInterval(() => this.#listen(), limits.silenceMs / LOOKS)
    this.#watch.unref()
  }

  /** Calls without an answer, including those that were not sent yet. */
  get load(): number {
    return this.#inFlight + this.#waiting.length
  }

  /** Sends the call at the end of this turn, or as soon as there is room. */
  send(call: Call): void {
    this.#waiting.push(call)
    this.#schedule()
  }

  /** Ends the session. @returns the calls without an answer, in the order in which they were made */
  close(): Call[] {
    this.#isOver = true
    clearInterval(this.#watch)
    // The node cancels the calls that it has not answered.
    this.#call.cancel()
    const calls = this.#sent.filter(call => call !== null && call !== this.#ping) as Call[]
    // The session never got to the connection, for example because its call credentials failed.
    if (this.#call.getAuthContext() === null) for (const call of calls) call.isSent = false
    this.#sent.length = 0
    this.#inFlight = 0
    return calls.concat(this.#waiting.drain()).sort((a, b) => a.order - b.order)
  }

  opened(): void {
    this.#isOpen = true
    this.#isFull = false
    this.#schedule()
  }

  broke(reason: Error): void {
    if (this.#isOver) return
    this.#isOver = true
    this.#broke((this.#isAccepted ? null : refusedBy(reason)) ?? reason)
  }

  #schedule(): void {
    if (this.#isScheduled || this.#isFull) return
    this.#isScheduled = true
    atEndOfTurn(() => {
      this.#isScheduled = false
      this.#flush()
    })
  }

  #flush(): void {
    const { maxInFlight } = this.#limits
    const writer = this.#writer
    let calls = 0
    const now = momentNow()
    if (this.#inFlight === 0) this.#owedSince = now.steady
    while (this.#waiting.length > 0 && this.#inFlight < maxInFlight && !this.#isFull) {
      if (this.#isOver || this.#connection.isBroken) return
      const call = this.#waiting.peek() as Call
      const ahead = bytesHint(call)
      if (calls > 0 && (calls >= FRAME_CALLS_MAX || writer.length + ahead > FRAME_BYTES_SOFT_MAX)) {
        this.#write()
        calls = 0
        continue
      }
      this.#waiting.shift()
      if (call.isSettled) continue
      if (isTooOldToRepeat(call, now)) {
        this.#host.fail(call, unproven(call) as Error)
        continue
      }
      this.#add(call, now)
      calls += 1
    }
    if (calls > 0) this.#write()
  }

  #add(call: Call, now: Moment): void {
    if (!call.isDoubtful) call.undoneAt = now
    const tag = this.#freeTags.pop() ?? this.#sent.length
    this.#sent[tag] = call
    this.#inFlight += 1
    call.isSent = true
    call.batch?.beginAttempt()
    const host = this.#host
    const id = call.sequence > 0 ? host.producerOf(call) : ''
    this.#writer.add(call, tag, id, host.producerEpoch)
  }

  #write(): void {
    const frame = this.#writer.take()
    this.#unsent += frame.length
    this.#call.write(frame, () => this.#wrote(frame))
    this.#isFull = this.#unsent > UNSENT_BYTES_MAX
  }

  /** The socket has taken a frame, or never will. */
  #wrote(frame: Buffer): void {
    this.#writer.release(frame)
    this.#unsent -= frame.length
    if (!this.#isFull || this.#unsent > UNSENT_BYTES_MAX) return
    this.#isFull = false
    this.#schedule()
  }

  received(frame: Buffer): void {
    if (this.#isOver) return
    this.#backoff.onAnswer()
    try {
      const { lanes } = this.#host
      if (lanes.needsVersion) lanes.onVersion(this.#reader.versionOf(frame))
      const epoch = this.#reader.read(frame, this)
      this.#host.onEpoch(epoch)
    } catch (error) {
      this.broke(error as Error)
      return
    }
    if (this.#waiting.length > 0) this.#schedule()
  }

  formOf(tag: number): As | null {
    const call = this.#sent[tag]
    if (call === undefined || call === null) return null
    if (!call.isSettled && call !== this.#ping) return call.as
    this.#done(tag)
    return null
  }

  answered(tag: number, value: Value): void {
    const call = this.#done(tag)
    if (call !== null) this.#host.answered(call, value)
  }

  redirected(tag: number, redirect: Redirect): void {
    const call = this.#done(tag)
    if (call !== null) this.#host.redirected(call, redirect)
  }

  failed(tag: number, error: ErrorMessage): void {
    const call = this.#done(tag)
    if (call !== null) this.#host.failed(call, error)
  }

  /** The call under `tag` has an answer. @returns null: no call waits for it */
  #done(tag: number): Call | null {
    const call = this.#sent[tag] ?? null
    if (call === null) return null
    this.#sent[tag] = null
    this.#freeTags.push(tag)
    this.#inFlight -= 1
    if (call === this.#ping) {
      this.#ping = null
      // A call may block for hours. It was still waiting when the PING left, or its answer would have come first.
      for (const each of this.#sent)
        if (each?.blocks && !each.isDoubtful) each.undoneAt = call.undoneAt
      return null
    }
    return call.isSettled ? null : call
  }

  /** Milliseconds without bytes from a node that has calls to answer. */
  get #silence(): number {
    return performance.now() - Math.max(this.#owedSince, this.#connection.heardAt)
  }

  /** Checks whether the node is alive. */
  #listen(): void {
    if (this.#isOver || (this.#inFlight === 0 && this.#isOpen)) return
    const silent = this.#silence
    const limitMs = this.#limits.silenceMs * this.#backoff.factor
    // The socket is full, so a PING would not be sent.
    const isAsked = this.#ping !== null || this.#isFull
    if (silent > limitMs && isAsked) {
      // Bytes may have come while this process was busy: they are read first.
      setImmediate(() => {
        if (this.#isOver || this.#silence <= limitMs) return
        this.#backoff.onSilence()
        this.broke(new Error(`the node was silent for ${Math.round(silent)} ms`))
      })
    } else if (silent > limitMs / 2 && !isAsked) {
      this.#ping = new Call(['PING'], 'text', NO_SLOT, true, false)
      this.#add(this.#ping, momentNow())
      this.#write()
    }
  }
}
