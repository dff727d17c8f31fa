// Parses the replies of a Redis server (RESP2) as their bytes arrive. No byte is parsed twice.

import { OperationalError } from '../../base/errors.ts'
import { limits } from '../../base/limits.ts'

/** An error reply. Its message begins with the code, such as `NOPERM`. */
export class ReplyError extends Error {}

/** A status is a string, and a bulk string is a Buffer. An integer above 2^53 is a string too. */
export type RespValue = string | number | Buffer | null | ReplyError | readonly RespValue[]

/** Redis' default for `proto-max-bulk-len`. */
const BULK_BYTES_MAX = 512 * 1024 * 1024
const DEPTH_MAX = 16
const NO_BYTES = Buffer.alloc(0)

export class ReplyParser {
  readonly #take: (reply: RespValue) => void
  readonly #open: { readonly items: RespValue[]; readonly count: number }[] = []
  #chunks: Buffer[] = []
  #buffered = 0
  /** Bytes without which parsing cannot go on. */
  #wanted = 0

  constructor(take: (reply: RespValue) => void) {
    this.#take = take
  }

  /** @throws OperationalError PEER if the bytes are not RESP2 */
  push(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#buffered += chunk.length
    if (this.#buffered < this.#wanted) return
    const bytes = this.#chunks.length === 1 ? chunk : Buffer.concat(this.#chunks)
    let at = 0
    this.#wanted = 0
    for (let end = 0; end >= 0 && at < bytes.length; at = Math.max(at, end))
      end = this.#parse(bytes, at)
    const rest = at < bytes.length ? bytes.subarray(at) : NO_BYTES
    this.#chunks = rest.length > 0 ? [rest] : []
    this.#buffered = rest.length
  }

  /** @returns the end of the item at `at`, or -1 if it is incomplete */
  #parse(bytes: Buffer, at: number): number {
    const type = String.fromCharCode(bytes[at] as number)
    // A primary sends bare line feeds to a replica that waits.
    if (type === '\n') return at + 1
    if (!'+-:$*'.includes(type)) throw notResp()
    const lineEnd = bytes.indexOf(0x0a, at)
    if (lineEnd < 0) {
      if (bytes.length - at > limits.inlineBytesMax) throw notResp()
      return -1
    }
    const text = bytes.latin1Slice(at + 1, lineEnd - 1)
    const count = Number(text)
    let end = lineEnd + 1
    if (type === '+') this.#add(text)
    else if (type === '-') this.#add(new ReplyError(text))
    else if (type === ':') this.#add(Number.isSafeInteger(count) ? count : text)
    else if (count === -1) this.#add(null)
    else if (!Number.isInteger(count) || count < 0 || count > BULK_BYTES_MAX) throw notResp()
    else if (type === '*') this.#begin(count)
    else if (end + count + 2 > bytes.length) {
      this.#wanted = end + count + 2 - at
      return -1
    } else {
      this.#add(bytes.subarray(end, end + count))
      end += count + 2
    }
    return end
  }

  #begin(count: number): void {
    if (count === 0) this.#add([])
    else if (this.#open.push({ items: [], count }) > DEPTH_MAX) throw notResp()
  }

  #add(value: RespValue): void {
    const array = this.#open.at(-1)
    if (array === undefined) this.#take(value)
    else if (array.items.push(value) === array.count) {
      this.#open.pop()
      this.#add(array.items)
    }
  }
}

function notResp(): OperationalError {
  return new OperationalError('PEER', 'the answer is not in the Redis protocol')
}

/** The items of an array reply. Any other reply has none. */
export function itemsOf(reply: RespValue | undefined): readonly RespValue[] {
  return Array.isArray(reply) ? reply : []
}

/** A reply of names and values in turn, such as that of CONFIG GET or XINFO. */
export function fieldsOf(reply: RespValue | undefined): Map<string, RespValue> {
  const items = itemsOf(reply)
  const fields = new Map<string, RespValue>()
  for (let i = 0; i + 1 < items.length; i += 2) fields.set(`${items[i]}`, items[i + 1] ?? null)
  return fields
}
