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
export type GrpcFailure = {
  readonly code: status
  readonly details: string
  /** Further trailers. */
  readonly trailers?: Readonly<Record<string, string>>
}

/** Longest text of a status, in characters and percent-encoded. It is in up to four headers. */
const TEXT_CHARACTERS_MAX = 1024
const TEXT_BYTES_MAX = 2048
/** A text of this length always fits, since a UTF-16 unit takes at most 9 bytes. */
const SHORT_TEXT = TEXT_BYTES_MAX / 9
/** Room for a status. Clients accept 8 KiB of headers, and the other headers of an answer take less than the rest. */
const STATUS_BYTES_MAX = 8192 - 512
/** What HTTP/2 counts for a header in addition to its name and value (RFC 9113, 6.5.2). */
const HEADER_BYTES = 32
const LONE_SURROGATE = /\p{Surrogate}/u

/** As many characters of `text` as a status has room for. Lone surrogates, which UTF-8 lacks, become U+FFFD. */
export function statusText(text: string): string {
  if (text.length <= SHORT_TEXT && !LONE_SURROGATE.test(text)) return text
  let kept = ''
  let bytes = 0
  for (const each of text) {
    const character = LONE_SURROGATE.test(each) ? '\ufffd' : each
    bytes += encodeURI(character).length
    if (bytes > TEXT_BYTES_MAX || kept.length + character.length > TEXT_CHARACTERS_MAX) break
    kept += character
  }
  return kept
}

/** The status of a call in its headers or trailers. A trailer for which there is no room is left out. */
export function statusHeaders({ code, details, trailers }: GrpcFailure): Record<string, string> {
  const all = {
    'grpc-status': String(code),
    'grpc-message': encodeURI(statusText(details)),
    ...trailers,
  }
  const headers: Record<string, string> = {}
  let room = STATUS_BYTES_MAX
  for (const [name, value] of Object.entries(all)) {
    const bytes = name.length + value.length + HEADER_BYTES
    if (bytes > room) continue
    room -= bytes
    // HTTP/2 allows no space at either end of a value (RFC 9113, 8.2.1).
    headers[name] = value.trim()
  }
  return headers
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
  refusal: GrpcFailure | null = null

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

  /** A message has begun and is not whole. It holds once `next` has returned null. */
  get isInMessage(): boolean {
    return this.#length >= 0 || this.#partial !== null
  }

  /** Memory of an incomplete message. */
  get heldBytes(): number {
    return this.#partial?.length ?? 0
  }

  allow(bytesMax: number): void {
    this.#bytesMax = bytesMax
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
    const message = this.nextLength() < 0 ? null : this.#take(this.#length)
    if (message !== null) this.#length = -1
    return message
  }

  /** The length of the next message, before it gets memory. -1: it needs more bytes, or there is a refusal. */
  nextLength(): number {
    if (this.#length < 0) {
      const prefix = this.#take(PREFIX_BYTES)
      if (prefix === null) return -1
      this.#flag = prefix[0] as number
      this.#length = prefix.readUInt32BE(1)
      this.refusal = this.#refusal()
    }
    return this.refusal === null ? this.#length : -1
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

  #refusal(): GrpcFailure | null {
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
