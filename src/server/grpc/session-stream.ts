// One CommandService.Session: frames of calls in, frames of answers out.
//
// Calls go to the broker as they are read. Answers are written into one frame, which is sent at the end of the turn.
// When the broker takes no more commands or the client takes no more answers, the request stream is not read, and
// HTTP/2 flow control holds the client back.

import { status as codes } from '@grpc/grpc-js'
import { ProtobufError } from '../../base/protobuf-reader.ts'
import { ProtobufWriter } from '../../base/protobuf-writer.ts'
import type { SessionClient } from '../../broker/sessions/session-client.ts'
import { CallResult } from '../../gen/slotcast/v1/command_service.ts'
import { type ErrorReply, fail, internalError, type Reply } from '../../machine/replies/reply.ts'
import { replyTooLarge } from '../../machine/replies/reply-room.ts'
import type { ArgvBuilder } from './argv-builder.ts'
import type { ServerCall } from './call.ts'
import type { ClientStream, StreamTools } from './client-stream.ts'
import { failureOf } from './failure.ts'
import { FramePermits } from './frame-permits.ts'
import { lengthGuess, writeReply } from './reply-writer.ts'
import { SessionReader } from './session-reader.ts'

// Tags (number << 3 | wire type) of SessionResponse and CallResult.
const FRAME_CONFIG_EPOCH = 0x10
const FRAME_CLUSTER_VERSION = 0x18
const RESULT_TAG = 0x08

/** More than tags, lengths and numbers around a reply or an error take. */
const AROUND_BYTES = 64
/** Tag and number of a call, and tag and length of its reply. */
const AROUND_REPLY_BYTES = 8
/** Calls of a frame that are handed on without a pause. A frame may have millions, and other clients would wait. */
const CALLS_AT_ONCE = 4096
/** A frame of this size is sent before the end of the turn. Clients accept 4 MiB by default. */
const FRAME_BYTES_SOFT_MAX = 1024 * 1024

export type SessionTools = Pick<StreamTools, 'broker' | 'args' | 'gathered'>

export class SessionStream implements SessionClient, ClientStream {
  readonly #call: ServerCall<Buffer, Buffer>
  readonly #tools: SessionTools
  readonly #session: unknown
  readonly #reader: SessionReader
  readonly #frame: ProtobufWriter
  readonly #permits: FramePermits
  /** Calls that are not answered yet. */
  #unanswered = 0
  /** The broker takes no more commands for now. */
  #held = false
  /** The rest of a large frame is handed on after a pause, so that other clients are served. */
  #isYielding = false
  /** The client takes no more answers for now. */
  #full = false
  #unsent = 0
  /** The client has sent its last frame. */
  #halfClosed = false
  /** The server is closing. */
  #finishing = false
  /** The broker has ended the session, or a frame was malformed. */
  #closing = false
  #isBroken = false
  #ended = false

  constructor(call: ServerCall<Buffer, Buffer>, tools: SessionTools, localAddress: string) {
    this.#call = call
    this.#tools = tools
    this.#reader = new SessionReader(tools.args)
    this.#permits = new FramePermits(tools.broker.intake)
    this.#frame = new ProtobufWriter()
    const { address, listener, account, certificateUser, database } = call
    const client = { address, listener, localAddress, account, certificateUser, database }
    this.#session = tools.broker.connect(this, { server: 'grpc', ordered: false, ...client })
    call.on('data', frame => this.#receive(frame))
    call.on('drain', () => this.#drained())
    call.on('end', () => {
      this.#halfClosed = true
      this.#endIfDone()
    })
    call.on('close', () => this.#leave())
  }

  answer(tag: number, reply: Reply): void {
    if (this.#ended) return
    this.#unanswered -= 1
    this.#permits.answered(tag)
    this.#write(tag, reply)
  }

  /** The frame may hold a part of an answer, so nothing more of it can be sent. */
  broken(): void {
    this.#isBroken = true
    this.fail(codes.INTERNAL, internalError.text)
  }

  resume(): void {
    this.#held = false
    this.#read()
  }

  close(): void {
    this.#closing = true
    this.flush()
  }

  cut(): void {
    this.#leave()
    this.#call.cut()
  }

  /** Ends the session once all calls are answered. For a server that closes. */
  finish(): void {
    this.#finishing = true
    this.flush()
  }

  /** Sends the frame. */
  flush(): void {
    if (this.#ended || this.#isBroken) return
    if (this.#frame.length > 0) this.#send()
    this.#endIfDone()
  }

  /** Ends the session with a status. */
  fail(code: codes, details: string): void {
    if (this.#ended) return
    this.#leave()
    this.#call.end({ code, details })
  }

  #receive(frame: Buffer): void {
    if (this.#ended || this.#closing) return
    this.#permits.begin(this.#call.takePermit())
    this.#reader.begin(frame)
    this.#read()
  }

  /** Hands calls to the broker until it takes no more. */
  #read(): void {
    const { broker, args } = this.#tools
    const reader = this.#reader
    let left = CALLS_AT_ONCE
    try {
      while (!this.#isStill && reader.next()) {
        left -= 1
        if (left === 0) this.#rest()
        this.#unanswered += 1
        this.#permits.runs(reader.tag, args.argv.end - args.argv.start)
        const fault = reader.fault ?? sessionFault(args)
        if (fault !== null) this.answer(reader.tag, fail(`ERR ${fault}`))
        else if (!broker.execute(this.#session, args.argv, reader.tag, reader.producer)) {
          this.#held = true
        }
      }
    } catch (fault) {
      if (!(fault instanceof ProtobufError)) throw fault
      this.fail(codes.INVALID_ARGUMENT, `malformed SessionRequest: ${fault.message}`)
      return
    }
    if (!reader.hasMore) this.#permits.end()
    // Immediate answers, such as redirects, need not wait for the end of the turn.
    this.flush()
    this.#applyBackpressure()
  }

  /** No calls are handed on now. */
  get #isStill(): boolean {
    return this.#held || this.#full || this.#isYielding || this.#ended || this.#closing
  }

  #rest(): void {
    this.#isYielding = true
    setImmediate(() => {
      this.#isYielding = false
      this.#read()
    })
  }

  /** Reads on, or stops reading, so that HTTP/2 holds the client back. */
  #applyBackpressure(): void {
    if (this.#ended) return
    if (this.#held || this.#full || this.#isYielding) this.#call.pause()
    else this.#call.resume()
  }

  #drained(): void {
    this.#full = false
    this.#read()
  }

  #write(tag: number, reply: Reply): void {
    const frame = this.#frame
    if (frame.length === 0) this.#tools.gathered(this)
    if (reply.kind === 'error') this.#writeError(tag, reply)
    else {
      const before = frame.length
      frame.reserve(AROUND_BYTES)
      const result = frame.open(1, lengthGuess(reply) + AROUND_REPLY_BYTES)
      frame.byte(RESULT_TAG)
      frame.varint(tag)
      writeReply(frame, 2, reply)
      frame.close(result)
      const bytes = frame.length - before
      if (bytes > this.#tools.broker.settings.unreadMax) {
        frame.position -= bytes
        this.#writeError(tag, replyTooLarge)
      }
    }
    if (frame.length >= FRAME_BYTES_SOFT_MAX) this.#send()
  }

  /** Errors are rare, so the generated code writes them. */
  #writeError(tag: number, reply: ErrorReply): void {
    const outcome = failureOf(this.#tools.broker, this.#call.listener, reply)
    const result = CallResult.encode({ tag: BigInt(tag), outcome }).finish()
    this.#frame.reserve(result.length + AROUND_BYTES)
    this.#frame.bytes(1, result)
  }

  #send(): void {
    const frame = this.#frame
    frame.reserve(AROUND_BYTES)
    const { epoch, level } = this.#tools.broker.map()
    frame.byte(FRAME_CONFIG_EPOCH)
    frame.varint(epoch)
    frame.byte(FRAME_CLUSTER_VERSION)
    frame.varint(level)
    const bytes = frame.take()
    this.#leaveUnread(bytes.length)
    const room = this.#call.write(bytes, () => this.#leaveUnread(-bytes.length))
    if (!room) {
      this.#full = true
      this.#call.pause()
    }
  }

  #leaveUnread(bytes: number): void {
    this.#unsent += bytes
    this.#tools.broker.setUnreadBytes(this.#session, this.#unsent)
  }

  #endIfDone(): void {
    if (this.#ended || this.#frame.length > 0) return
    const idle = this.#unanswered <= 0 && !this.#held && !this.#reader.hasMore
    const done = idle && (this.#halfClosed || this.#finishing)
    if (!done && !this.#closing) return
    this.#leave()
    this.#call.end()
  }

  #leave(): void {
    if (this.#ended) return
    this.#ended = true
    this.#permits.close()
    this.#tools.broker.disconnect(this.#session)
  }
}

const CLIENT = 'CLIENT'
const REPLY = 'REPLY'

/** CLIENT REPLY is refused, since every call is answered under its tag. */
export function sessionFault(args: ArgvBuilder): string | null {
  const { argv } = args
  if (argv.length(0) !== CLIENT.length || argv.count < 2) return null
  if (!argv.is(0, CLIENT) || !argv.is(1, REPLY)) return null
  return 'CLIENT REPLY is not for gRPC: every call is answered'
}
