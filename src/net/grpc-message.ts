// Messages on a gRPC stream: a flag that tells whether the message is compressed, its length in four bytes, and it.

import type { status } from '@grpc/grpc-js'
import { STATUS } from './grpc-status.ts'

export const PREFIX_BYTES = 5
/** The trailer with the text of an error reply. */
export const CODE_TRAILER = 'slotcast-code'

/** Writes what stands before a message of `length` bytes. */
export function writePrefix(buffer: Buffer, at: number, length: number): void {
  buffer[at] = 0
  buffer.writeUInt32BE(length, at + 1)
}

export function prefixed(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(PREFIX_BYTES + message.length)
  writePrefix(bytes, 0, message.length)
  bytes.set(message, PREFIX_BYTES)
  return bytes
}

/** Why a call ends. */
export type Refusal = {
  readonly code: status
  readonly details: string
  /** Further trailers. */
  readonly trailers?: Readonly<Record<string, string>>
}

/** The status of a call in its headers or trailers. */
export function statusHeaders({ code, details, trailers }: Refusal): Record<string, string> {
  return { 'grpc-status': String(code), 'grpc-message': encodeURI(details), ...trailers }
}

/** Memory that a message gets because of its length alone. A longer one gets more as its bytes arrive. */
const TRUSTED_BYTES = 1024 * 1024
const NOTHING: Buffer = Buffer.alloc(0)

/** Cuts the bytes of one stream into messages. */
export class MessageReader {
  #bytesMax: number
  #trustedBytes = TRUSTED_BYTES
  readonly #encoding: string
  readonly #inflates: boolean
  /** The bytes that came last, and how many of them were read. */
  #bytes = NOTHING
  #at = 0
  #flag = 0
  /** Length of the next message; -1: its prefix was not read. */
  #length = -1
  /** A prefix or a message that comes in several pieces, and how many of its bytes are there. */
  #partial: Buffer | null = null
  #filled = 0
  /** Why the stream must end, or null. No memory is reserved for a refused message. */
  refusal: Refusal | null = null

  /**
   * @param encoding the header `grpc-encoding`
   * @param inflates the caller can inflate messages of this encoding
   */
  constructor(bytesMax: number, encoding = 'identity', inflates = false) {
    this.#bytesMax = bytesMax
    this.#encoding = encoding
    this.#inflates = inflates
  }

  /** The message that `next` returned is compressed. */
  get isCompressed(): boolean {
    return this.#flag === 1
  }

  /** Memory of an incomplete message. */
  get heldBytes(): number {
    return this.#partial?.length ?? 0
  }

  /** The sender has proved who it is. Its messages may have `bytesMax`, and get all their memory at once. */
  trust(bytesMax: number): void {
    this.#bytesMax = bytesMax
    this.#trustedBytes = bytesMax
  }

  /** The next bytes of the stream. `next` must have returned null for those before. */
  add(bytes: Buffer): void {
    this.#bytes = bytes
    this.#at = 0
  }

  /**
   * @returns the next message: a view of the bytes that were added, or a buffer of its own. Null: it needs more bytes,
   * or there is a refusal.
   */
  next(): Buffer | null {
    if (this.#length < 0) {
      const prefix = this.#take(PREFIX_BYTES)
      if (prefix === null) return null
      this.#flag = prefix[0] as number
      this.#length = prefix.readUInt32BE(1)
      this.refusal = this.#refusal()
    }
    const message = this.refusal === null ? this.#take(this.#length) : null
    if (message !== null) this.#length = -1
    return message
  }

  /** The next `length` bytes, or null while some are missing. */
  #take(length: number): Buffer | null {
    const bytes = this.#bytes
    const from = this.#at
    if (from === bytes.length && length > 0) {
      this.add(NOTHING)
      return null
    }
    const filled = Math.min(length, this.#filled + bytes.length - from)
    this.#at = from + filled - this.#filled
    if (this.#partial === null && filled === length) return bytes.subarray(from, this.#at)
    let partial = this.#partial ?? Buffer.allocUnsafe(Math.min(length, this.#trustedBytes))
    if (filled > partial.length) {
      const grown = Buffer.allocUnsafe(Math.min(length, Math.max(filled, partial.length * 2)))
      partial.copy(grown, 0, 0, this.#filled)
      partial = grown
    }
    bytes.copy(partial, this.#filled, from, this.#at)
    const isWhole = filled === length
    this.#partial = isWhole ? null : partial
    this.#filled = isWhole ? 0 : filled
    return isWhole ? partial : null
  }

  #refusal(): Refusal | null {
    if (this.#flag !== 0 && !(this.#flag === 1 && this.#inflates)) {
      const isDeclared = this.#flag === 1 && this.#encoding !== 'identity'
      return isDeclared
        ? {
            code: STATUS.UNIMPLEMENTED,
            details: `messages compressed by ${this.#encoding} are not read here`,
          }
        : {
            code: STATUS.INTERNAL,
            details: `a message with the flag ${this.#flag}, but no grpc-encoding`,
          }
    }
    if (this.#length <= this.#bytesMax) return null
    const details = `received message larger than max (${this.#length} vs. ${this.#bytesMax})`
    return { code: STATUS.RESOURCE_EXHAUSTED, details }
  }
}
