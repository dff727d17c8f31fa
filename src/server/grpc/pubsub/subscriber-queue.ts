// The output queue of one subscriber. It is sent in frames, one at a time.
//
// Streams share the encoded messages, so a message that is queued for a thousand slow clients is in memory once. Only
// the frame that is being sent belongs to the stream. HTTP/2 takes it when the client has room; meanwhile more messages
// queue up.

/** About the size of a frame. A larger message has a frame of its own. */
const FRAME_BYTES_MAX = 256 * 1024
const EMPTY = Buffer.alloc(0)

/** The part of a call that takes frames. */
export interface FrameSink {
  write(frame: Buffer, written: () => void): unknown
}

export class SubscriberQueue {
  readonly #sink: FrameSink
  readonly #onWritten: () => void
  /** From `#first` on, oldest first. */
  #pieces: Buffer[] = []
  #first = 0
  #waitingBytes = 0
  #writingBytes = 0
  #pushedBytes = 0
  /** `#pushedBytes` at each hold, oldest first. Nothing behind a hold is sent. */
  readonly #holds: number[] = []
  /** A frame is being sent, perhaps an empty one. */
  isWriting = false

  /** @param onWritten a frame was sent; the next `flush` sends another */
  constructor(sink: FrameSink, onWritten: () => void) {
    this.#sink = sink
    this.#onWritten = () => {
      this.isWriting = false
      this.#writingBytes = 0
      onWritten()
    }
  }

  /** Bytes that the client has not taken yet. */
  get bytes(): number {
    return this.#waitingBytes + this.#writingBytes
  }

  get isEmpty(): boolean {
    return this.#waitingBytes === 0 && !this.isWriting
  }

  /** Adds an encoded message, which must not change any more. */
  push(piece: Buffer): void {
    this.#pieces.push(piece)
    this.#waitingBytes += piece.length
    this.#pushedBytes += piece.length
  }

  /** What is pushed from now on waits for `release`. */
  hold(): void {
    this.#holds.push(this.#pushedBytes)
  }

  /** Ends the oldest hold. */
  release(): void {
    this.#holds.shift()
  }

  get #freeBytes(): number {
    return this.#waitingBytes - (this.#pushedBytes - (this.#holds[0] ?? this.#pushedBytes))
  }

  /** Sends the next frame, unless one is being sent. @returns whether it did */
  flush(): boolean {
    if (this.isWriting || this.#freeBytes <= 0) return false
    this.#write(this.#takeFrame())
    return true
  }

  /** Sends an empty frame, unless one is being sent. */
  sendHeartbeat(): void {
    if (!this.isWriting) this.#write(EMPTY)
  }

  /** Drops the queue. */
  clear(): void {
    this.#pieces = []
    this.#first = 0
    this.#waitingBytes = 0
  }

  #write(frame: Buffer): void {
    this.isWriting = true
    this.#writingBytes = frame.length
    this.#sink.write(frame, this.#onWritten)
  }

  #takeFrame(): Buffer {
    const pieces = this.#pieces
    const from = this.#first
    const most = Math.min(FRAME_BYTES_MAX, this.#freeBytes)
    let bytes = 0
    let to = from
    for (let piece = pieces[to]; piece !== undefined; piece = pieces[to]) {
      if (to > from && bytes + piece.length > most) break
      bytes += piece.length
      to += 1
    }
    this.#waitingBytes -= bytes
    const frame = to === from + 1 ? (pieces[from] as Buffer) : concat(pieces, from, to, bytes)
    if (to === pieces.length) this.clear()
    else {
      // Frees the message at once. The array is shortened from time to time.
      pieces.fill(EMPTY, from, to)
      this.#first = to
      if (to > pieces.length / 2) {
        pieces.splice(0, to)
        this.#first = 0
      }
    }
    return frame
  }
}

function concat(pieces: readonly Buffer[], from: number, to: number, bytes: number): Buffer {
  const frame = Buffer.allocUnsafe(bytes)
  let at = 0
  for (let i = from; i < to; i += 1) at += (pieces[i] as Buffer).copy(frame, at)
  return frame
}
