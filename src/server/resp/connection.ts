// One connection of the RESP server: passes commands to the broker and writes replies.
//
// Replies and messages are collected in buffers and written once a turn (`flush`). The socket is not read while the
// session is paused, while too much waits to be written, while a long command waits for memory, or when the connection
// ends. A client that reads too slowly is cut off: when the limit of its class is reached, or when it takes nothing for
// long.

import type { Socket } from 'node:net'
import type { ListenerName } from '../../base/listener.ts'
import type { Broker } from '../../broker/broker.ts'
import type { Publication } from '../../broker/pubsub/publication.ts'
import { LONG_COMMAND_BYTES, SHORT_COMMAND_BYTES } from '../../broker/sessions/intake.ts'
import { OutputGauge, type OutputLimit } from '../../broker/sessions/output-limits.ts'
import type { Session } from '../../broker/sessions/session.ts'
import type { SessionClient } from '../../broker/sessions/session-client.ts'
import type { SessionOptions } from '../../broker/sessions/session-options.ts'
import { fail, type Reply } from '../../machine/replies/reply.ts'
import { COMMAND, Decoder, FAULT, HTTP2, MORE } from './decoder.ts'
import { DirectOutput, readDirectly } from './direct-io.ts'
import { Encoder, SHARED_BYTES_MIN } from './encoder.ts'
import { Permits } from './permits.ts'
import { encodePublication } from './publications.ts'

export type ConnectionLimits = {
  /**
   * Bytes that may always wait to be written. Beyond, further commands wait if all clients together have no room left.
   */
  readonly outputPauseBytes: number
  /** Bytes that may wait to be written. Beyond, the connection is cut. */
  readonly outputBytesMax: number
  /** Input kept for a paused session. Beyond, the socket is not read. */
  readonly inputPauseBytes: number
  /** Input kept after a command that waits for others. Beyond, the connection is cut. */
  readonly inputWaitBytesMax: number
  /** How long one write may take before the connection is cut. */
  readonly writeStallMs: number
}

/** Which of the node's RESP ports a client came to. */
export type RespPort = Pick<SessionOptions, 'listener' | 'isReplicaPort' | 'isSentinel'>

/** What a connection needs of its server. */
export interface ConnectionHost {
  readonly broker: Broker
  readonly limits: ConnectionLimits
  /** Bytes that may wait for any client, whatever its class. */
  readonly quietBytes: number
  /** What a connection may keep as an empty buffer for replies, and as the input of a paused session. */
  readonly keptBytes: number
  /** The error for clients that speak gRPC. */
  signpost(listener: ListenerName): string
  /** The user that the certificate of a client logs in, or null. */
  userOf(socket: Socket): string | null
  portOf(socket: Socket): RespPort
  /** `connection` has replies to write at the end of the turn. */
  dirty(connection: RespConnection): void
  closed(connection: RespConnection, reason: string): void
  /** `connection` is cut because too much waits for its client. */
  slow(connection: RespConnection, reason: string): void
}

/** The expected size of a reply before the first one: a new client's pipeline begins slowly. */
const FIRST_REPLY_BYTES = 256 * 1024
/** How long a connection that we ended may stay half open. */
const LINGER_MS = 1_000

/** Bytes given to the socket at once if much waits. */
const WRITTEN_AT_ONCE_BYTES = 1024 * 1024
/** Part of `maxmemory`. With so many bytes of commands under way, the node is busy. */
const BUSY_SHARE = 1 / 128
const NOTHING = Buffer.alloc(0)

const now = (): number => performance.now()

export class RespConnection implements SessionClient {
  readonly #socket: Socket
  readonly #direct: DirectOutput
  readonly #server: ConnectionHost
  readonly #session: Session
  readonly #decoder: Decoder
  readonly #permits: Permits
  /** If a write has to wait, replies are collected in the other buffer meanwhile. */
  #output = new Encoder()
  #spare = new Encoder()
  /** Bytes of the current write that the socket has not taken. */
  #writingBytes = 0
  /** Parts of the current write that the socket was not given yet, the oldest last. The end of `#spare` follows. */
  #parts: Buffer[] = []
  readonly #gauge = new OutputGauge()
  /** Messages that come after the reply that is given now. */
  #heldMessages: Encoder | null = null
  readonly #onWritten: () => void
  readonly #onPartsWritten: () => void
  readonly #onFlush = () => this.#flush()
  /** See `sendRaw`. */
  #onAllWritten: (() => void) | null = null
  #tag = 0
  /** The connection ends after the reply with this tag; -1: it goes on. */
  #lastTag = -1
  #isDirty = false
  #writing = false
  #writingSince = 0
  /** Bytes of `#writingBytes` that the socket was given. */
  #givenBytes = 0
  /** The session takes no commands. */
  #paused = false
  /** Commands wait because too much waits to be written. */
  #isOutputFull = false
  /** The client closed its side. It still gets its replies. */
  #inputEnded = false
  /** No more commands are read. When all is written, the socket ends. */
  #ending = false
  /** We ended the socket. It is destroyed soon. */
  #lingering: NodeJS.Timeout | null = null
  #closed = false
  #reason = 'the client closed the connection'

  constructor(socket: Socket, server: ConnectionHost) {
    this.#socket = socket
    this.#direct = new DirectOutput(socket)
    this.#server = server
    const written = (): void => this.#written(this.#spare)
    const partsWritten = (): void => this.#partsWritten()
    this.#onWritten = () => this.#try(written)
    this.#onPartsWritten = () => this.#try(partsWritten)
    this.#session = server.broker.connect(this, {
      server: 'resp',
      ordered: true,
      address: `${socket.remoteAddress ?? ''}:${socket.remotePort ?? 0}`,
      localAddress: `${socket.localAddress ?? ''}:${socket.localPort ?? 0}`,
      certificateUser: server.userOf(socket),
      ...server.portOf(socket),
    })
    this.#session.replyBytes = FIRST_REPLY_BYTES
    const isStranger = (): boolean =>
      this.#session.account.user === null && !server.broker.access.isLoading
    this.#decoder = new Decoder(this.#session.received, isStranger)
    this.#permits = new Permits(server.broker.intake, () => {
      if (!this.#paused && !this.#isOutputFull) this.#try(() => this.#drain())
      if (this.#inputEnded) this.#markDirty()
    })
    socket.setNoDelay(true)
    readDirectly(socket, chunk => this.#try(() => this.#onData(chunk)))
    socket.on('end', () => this.#try(() => this.#onEnd()))
    socket.on('error', error => {
      this.#reason = error.message
      // 'close' comes after the turn, which could still give data to a command that waits here.
      this.#onClose()
    })
    socket.on('close', () => this.#onClose())
  }

  /** The client's `host:port`. */
  get address(): string {
    return this.#session.options.address
  }

  answer(tag: number, reply: Reply): void {
    if (this.#closed) return
    this.#permits.answered(tag)
    if (reply.kind === 'error' && this.#server.broker.noSlots?.hangsUp(reply) === true) {
      // No later reply may follow, or the client would take it for this one.
      this.#server.broker.disconnect(this.#session)
      this.close('the leader has changed')
      return
    }
    if (!this.#isWithinLimits()) return
    const before = this.#output.length
    this.#output.max = this.#server.broker.unread.max
    this.#output.encode(reply, this.#session.protocol)
    if (!this.#countUnread(this.#output.length - before)) return
    if (tag === this.#lastTag) this.#ending = true
    this.#markDirty()
  }

  replySuppressed(): void {
    this.#permits.answered(this.#tag - 1)
    if (this.#inputEnded) this.#markDirty()
  }

  deliver(publication: Publication): void {
    if (this.#closed || this.#ending || !this.#isWithinLimits()) return
    encodePublication(publication)
    const { resp, respBytes } = publication
    const { protocol } = this.#session
    const target = this.#heldMessages ?? this.#output
    const isShared = respBytes >= SHARED_BYTES_MIN
    if (isShared) target.sharedMessage(resp, respBytes, protocol)
    else target.message(resp, respBytes, protocol)
    // Its bytes exist once for all subscribers.
    const own = isShared ? Math.ceil(respBytes / publication.receivers) : respBytes
    if (this.#session.unread.take(own)) this.#markDirty()
  }

  push(reply: Reply): void {
    if (this.#closed || this.#ending || !this.#isWithinLimits()) return
    const target = this.#heldMessages ?? this.#output
    const before = target.length
    target.encode(reply, this.#session.protocol)
    if (this.#session.unread.take(target.length - before)) this.#markDirty()
  }

  sendRaw(bytes: Buffer, written: () => void): void {
    if (this.#closed || this.#ending) return
    this.#output.share(bytes)
    this.#onAllWritten = written
    this.#markDirty()
  }

  holdMessages(): void {
    this.#heldMessages = new Encoder()
  }

  releaseMessages(): void {
    if (this.#heldMessages === null) return
    this.#output.append(this.#heldMessages)
    this.#heldMessages = null
    this.#markDirty()
  }

  /** A reply is encoded by half. The client could not read what follows. */
  broken(): void {
    this.cut('internal error')
  }

  /** A bug in work for this client ends its connection and nothing else. */
  #try(work: () => void): void {
    try {
      work()
    } catch (error) {
      this.#server.broker.faults.survive(error, 'a RESP connection')
      this.broken()
    }
  }

  resume(): void {
    this.#paused = false
    if (this.#closed) return
    this.#drain()
    // Nothing may be left to do, and nothing to write that would report it.
    if (this.#inputEnded) this.#markDirty()
  }

  close(reason: string): void {
    this.#reason = reason
    this.#ending = true
    this.#markDirty()
  }

  buffers(): { readonly input: number; readonly output: number } {
    return { input: this.#decoder.pending, output: this.#waitingBytes }
  }

  /** Ends the connection at once. What waits to be written is lost. */
  cut(reason: string): void {
    if (this.#closed) return
    this.#reason = reason
    this.#socket.destroy()
    this.#onClose()
  }

  /** Writes the collected replies. Called once a turn. */
  flush(): void {
    this.#try(this.#onFlush)
  }

  #flush(): void {
    this.#isDirty = false
    if (this.#closed || this.#writing) return
    if (this.#inputEnded && this.#isDone()) this.#ending = true
    const full = this.#output
    if (full.length === 0) {
      if (this.#ending) this.#endSocket()
      return
    }
    this.#session.bytesOut += full.length
    const hasParts = full.parts.length > 0
    const taken = hasParts ? 0 : this.#direct.write(full.buffer, full.length)
    if (taken === full.length) {
      this.#written(full)
      return
    }
    this.#output = this.#spare
    this.#spare = full
    this.#writing = true
    this.#writingBytes = full.length
    if (hasParts) {
      this.#parts = full.takeParts().reverse()
      this.#writeParts()
    } else this.#socket.write(full.last().subarray(taken), this.#onWritten)
  }

  /** Gives the socket a limited number of bytes at once. This shows whether a slow client reads at all. */
  #writeParts(): void {
    const parts = this.#parts
    this.#socket.cork()
    for (let left = WRITTEN_AT_ONCE_BYTES; left > 0 && parts.length > 0;) {
      let part = parts.pop() as Buffer
      if (part.length > left) {
        parts.push(part.subarray(left))
        part = part.subarray(0, left)
      }
      left -= part.length
      this.#givenBytes += part.length
      this.#socket.write(part)
    }
    // Empty buffers are written too: their callback says that all before them is written.
    if (parts.length === 0) this.#socket.write(this.#spare.last(), this.#onWritten)
    else this.#socket.write(NOTHING, this.#onPartsWritten)
    this.#socket.uncork()
  }

  #partsWritten(): void {
    this.#writingBytes -= this.#givenBytes
    this.#givenBytes = 0
    this.#writingSince = 0
    if (this.#closed) return
    this.#returnBudget()
    this.#writeParts()
  }

  /** Bytes that wait to be written, with those that the socket has not taken yet. */
  get #waitingBytes(): number {
    return this.#output.length + this.#writingBytes
  }

  /** Whether the client is within its limits. If not, it is cut. */
  #isWithinLimits(): boolean {
    const bytes = this.#waitingBytes
    if (bytes <= this.#server.quietBytes) {
      this.#gauge.clear()
      return true
    }
    const { normal, pubsub } = this.#server.broker.settings.outputLimits
    const subscribed = this.#session.subscribed || this.#session.isMonitor
    const reason = this.#excess(subscribed ? pubsub : normal, bytes)
    if (reason === null) return true
    const what = subscribed ? 'messages' : 'replies'
    this.#server.slow(this, `${what} piled up: ${bytes} bytes wait, ${reason}`)
    return false
  }

  /** Why `bytes` are too many, or null. */
  #excess(limit: OutputLimit, bytes: number): string | null {
    const { outputBytesMax } = this.#server.limits
    if (bytes > outputBytesMax) return `more than any client may have (${outputBytesMax})`
    return this.#gauge.excess(limit, bytes, now)
  }

  /**
   * Cuts a client whose write takes too long or that is above its soft limit for too long. Called from time to time.
   */
  checkStall(now: number): void {
    this.#try(() => this.#checkStall(now))
  }

  #checkStall(now: number): void {
    if (!this.#isWithinLimits()) return
    if (!this.#writing) this.#writingSince = 0
    else if (this.#writingSince === 0) this.#writingSince = now
    else if (now - this.#writingSince > this.#server.limits.writeStallMs)
      this.cut('a write took too long: the client does not read')
  }

  #markDirty(): void {
    if (this.#isDirty) return
    this.#isDirty = true
    this.#server.dirty(this)
  }

  #written(output: Encoder): void {
    this.#writing = false
    this.#writingBytes = 0
    this.#givenBytes = 0
    this.#writingSince = 0
    output.clear(this.#server.keptBytes)
    if (this.#closed) return
    this.#returnBudget()
    if (this.#onAllWritten !== null && this.#output.length === 0) {
      const written = this.#onAllWritten
      this.#onAllWritten = null
      written()
    }
    if (this.#output.length > 0 || this.#ending || this.#inputEnded) this.flush()
    if (this.#isOutputFull && !this.#exceedsBudget()) {
      this.#isOutputFull = false
      if (!this.#paused) this.#drain()
    }
  }

  #onData(chunk: Buffer): void {
    if (this.#ending || this.#closed || this.#lastTag >= 0) return
    this.#session.bytesIn += chunk.length
    // A client that sends is alive, and may read once it has sent everything.
    this.#writingSince = 0
    if (!this.#decoder.feed(chunk)) return
    const { pending } = this.#decoder
    if (!this.#paused && !this.#isOutputFull) {
      if (pending < SHORT_COMMAND_BYTES || this.#mayRun(pending)) this.#drain()
      else this.#socket.pause()
    } else if (this.#hasMuchInput) {
      // A client may send all its commands before it reads a reply.
      if (!this.#isOutputFull || pending > this.#server.broker.received.free) this.#limitInput()
    }
  }

  /** Whether a paused session has all the input that is kept for it. */
  get #hasMuchInput(): boolean {
    const { limits, keptBytes } = this.#server
    return (
      this.#decoder.pending >
      Math.min(limits.inputPauseBytes, Math.max(keptBytes, LONG_COMMAND_BYTES))
    )
  }

  /** Short commands need a permit only when many clients send them at once. */
  #mayRun(bytes: number): boolean {
    const { received, settings } = this.#server.broker
    return (
      received.bytes < settings.memoryBytesMax * BUSY_SHARE ||
      this.#permits.allowChunk(this.#tag, bytes)
    )
  }

  /**
   * More input came than is kept for a paused session. If the session waits for other clients, the socket is read on.
   * Otherwise the node would not notice that the client is gone, and would give data to nobody.
   */
  #limitInput(): void {
    if (!this.#session.waitsForOthers) this.#socket.pause()
    else if (this.#decoder.pending > this.#server.limits.inputWaitBytesMax)
      this.cut('too much input came after a command that waits')
  }

  /** Passes commands to the broker until there are none, or until the session is paused. */
  #drain(): void {
    const { broker, limits } = this.#server
    const decoder = this.#decoder
    while (!this.#ending && this.#lastTag < 0 && !this.#closed) {
      if (this.#output.length > limits.outputPauseBytes && this.#exceedsBudget()) {
        this.#isOutputFull = true
        this.#markDirty()
        if (this.#socket.isPaused()) this.#socket.resume()
        return
      }
      const found = decoder.next()
      if (found === COMMAND) {
        const tag = this.#tag
        this.#tag += 1
        this.#permits.runs(decoder.argv.end - decoder.argv.start)
        if (broker.execute(this.#session, decoder.argv, tag, null)) continue
        this.#paused = true
        this.#onPause()
        return
      }
      if (found === MORE) {
        if (!this.#permits.allow(this.#tag, decoder.awaited, this.#session.transaction)) {
          decoder.shrink()
          this.#socket.pause()
        } else if (this.#socket.isPaused()) this.#socket.resume()
        return
      }
      if (found === FAULT) this.#refuse(fail(`ERR ${decoder.fault}`))
      else if (found === HTTP2)
        this.#refuse(fail(`ERR ${this.#server.signpost(this.#session.listener)}`))
      else this.cut('possible cross-protocol attack')
    }
  }

  #onPause(): void {
    if (!this.#session.waitsForOthers) {
      if (this.#hasMuchInput) this.#socket.pause()
    } else if (this.#socket.isPaused()) this.#socket.resume()
  }

  /** The last reply of this connection. It comes after all others. */
  #refuse(reply: Reply): void {
    this.#lastTag = this.#tag
    this.#tag += 1
    this.#reason = 'protocol error'
    this.#server.broker.refuse(this.#session, this.#lastTag, reply)
  }

  #onEnd(): void {
    this.#inputEnded = true
    // A client that closed its side waits for nothing. The broker has to know before the turn, which could serve the
    // wait.
    if (this.#session.waitsForOthers) {
      this.#ending = true
      this.#server.broker.disconnect(this.#session)
    }
    this.#markDirty()
  }

  /** Whether all commands are answered. */
  #isDone(): boolean {
    const { waitsForOthers, queuedCount } = this.#session
    const isHeld = this.#paused || this.#isOutputFull || this.#permits.isWaiting
    return waitsForOthers || (queuedCount === 0 && !isHeld)
  }

  /** Everything is written: ends the socket, and destroys it if the other side does not end too. */
  #endSocket(): void {
    if (this.#lingering !== null) return
    this.#server.broker.disconnect(this.#session)
    this.#socket.end()
    // The socket's own timeout does not help: a client that goes on sending is never idle.
    this.#lingering = setTimeout(() => this.#socket.destroy(), LINGER_MS)
  }

  /**
   * Counts the bytes that wait among those of all clients. @returns false: there are too many, and this client is cut
   */
  #countUnread(bytes: number): boolean {
    const session = this.#session
    session.replyBytes = Math.max(bytes, session.replyBytes - (session.replyBytes >>> 3))
    return session.unread.take(bytes)
  }

  /** Everything was written. */
  #returnBudget(): void {
    const { earlyBytes, unread } = this.#session
    const bytes = unread.bytes - earlyBytes - this.#waitingBytes
    if (bytes > 0) unread.take(-bytes)
  }

  /** Whether the bytes that wait exceed what all clients together have left. So another client always finds room. */
  #exceedsBudget(): boolean {
    const { limits, broker } = this.#server
    const bytes = this.#waitingBytes
    return bytes > limits.outputPauseBytes && bytes > broker.unread.free
  }

  #onClose(): void {
    if (this.#closed) return
    this.#closed = true
    if (this.#lingering !== null) clearTimeout(this.#lingering)
    this.#parts = []
    this.#decoder.close()
    this.#permits.close()
    this.#server.broker.disconnect(this.#session)
    this.#server.closed(this, this.#reason)
  }
}
