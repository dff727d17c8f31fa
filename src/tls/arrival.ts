// A connection whose first message has not come, or waits for its turn.
//
// The first byte tells whether the client speaks TLS. A client of TLS is judged when its whole ClientHello has come,
// since that is the expensive part of a handshake.

import type { Socket } from 'node:net'
import type { Ms } from '../base/types.ts'

/** The first byte of a TLS connection. */
export const HANDSHAKE = 0x16
/** Header of a TLS record (RFC 8446, 5.1). Its last two bytes are the length of the rest. */
const HEAD_BYTES = 5
/** Until the server answers, a client has no reason to send more. */
const HELLO_BYTES_MAX = 16 * 1024 + HEAD_BYTES
const NOTHING: Buffer = Buffer.alloc(0)

export class Arrival {
  readonly socket: Socket
  readonly address: string
  readonly #judge: (first: number | null) => void
  readonly #onReadable = () => this.#read()
  readonly #onEnd = () => this.socket.destroy()
  #timer: NodeJS.Timeout | null = null
  #bytes = NOTHING
  #isJudged = false

  /** @param judge gets the first byte of the client, or null if its first message does not come in time */
  constructor(socket: Socket, address: string, judge: (first: number | null) => void) {
    this.socket = socket
    this.address = address
    this.#judge = judge
    // The event `close` follows.
    socket.on('error', () => {})
  }

  listen(limitMs: Ms): void {
    // The socket's own timeout begins anew with each byte.
    this.#timer = setTimeout(() => this.giveUp(), limitMs)
    this.socket.on('end', this.#onEnd).on('readable', this.#onReadable)
  }

  /** Stops waiting: the time is over, or other connections need the place. */
  giveUp(): void {
    if (this.#isJudged || this.#bytes.length > 0) this.socket.destroy()
    else this.#judge(null)
  }

  /** Lets others read the socket, from the first byte on. */
  release(): void {
    this.stop()
    if (this.#bytes.length > 0) this.socket.unshift(this.#bytes)
    this.#bytes = NOTHING
  }

  /** Reads no more. */
  stop(): void {
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.socket.off('end', this.#onEnd).off('readable', this.#onReadable)
  }

  #read(): void {
    const more = this.socket.read() as Buffer | null
    if (more === null) return
    this.#bytes = this.#bytes.length === 0 ? more : Buffer.concat([this.#bytes, more])
    const isTls = this.#bytes[0] === HANDSHAKE
    if (isTls && this.#bytes.length > HELLO_BYTES_MAX) this.socket.destroy()
    else if (!this.#isJudged && (!isTls || this.#hasRecord)) {
      this.#isJudged = true
      this.#judge(this.#bytes[0] as number)
    }
  }

  /** Whether the first record is complete. */
  get #hasRecord(): boolean {
    const { length } = this.#bytes
    return length >= HEAD_BYTES && length >= HEAD_BYTES + this.#bytes.readUInt16BE(HEAD_BYTES - 2)
  }
}
