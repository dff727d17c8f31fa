// Finds the commands in a replication stream, and the offset at which each ends.
//
// It takes more than Slotcast's own parser, because a command above its limits may be for a key that is skipped.

import { Argv } from '../../base/argv.ts'
import { OperationalError } from '../../base/errors.ts'
import { parseWhole } from '../../base/multibulk.ts'

/** Redis' default for `client-query-buffer-limit`. */
const COMMAND_BYTES_MAX = 1024 * 1024 * 1024
/** A mark, ten digits and CRLF. */
const LINE_BYTES_MAX = 13
/** `$0`, and twice CRLF. */
const WORD_BYTES_MIN = 6

export class StreamReader {
  /** Where the last command ends. */
  offset: number
  #bytes: Buffer = Buffer.alloc(0)
  #at = 0
  /** Bytes after `#bytes`. They are joined once there are `#wanted` in all. */
  #chunks: Buffer[] = []
  #buffered = 0
  #wanted = 1
  /** Where the line that `#count` has read ends. */
  #lineEnd = 0

  constructor(offset: number) {
    this.offset = offset
  }

  /** @param chunk must never change */
  push(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#buffered += chunk.length
    if (this.#buffered < this.#wanted) return
    const rest = this.#bytes.subarray(this.#at)
    this.#bytes =
      rest.length === 0 && this.#buffered === chunk.length
        ? chunk
        : Buffer.concat([rest, ...this.#chunks])
    this.#at = 0
    this.#chunks = []
    this.#wanted = 1
  }

  /** @returns the next command, which stays valid; null: more bytes are needed */
  next(): Argv | null {
    if (this.#buffered < this.#wanted) return null
    const argv = new Argv()
    const end = parseWhole(argv, this.#bytes, this.#at, this.#bytes.length) || this.#parse(argv)
    if (end === 0) return null
    this.offset += end - this.#at
    this.#buffered -= end - this.#at
    this.#at = end
    return argv
  }

  /** @returns where the command ends; 0: it is incomplete */
  #parse(argv: Argv): number {
    const { length } = this.#bytes
    const count = this.#count(this.#at, '*')
    if (count === null) return this.#want(length + 1)
    if (count === 0) throw this.#malformed()
    let at = this.#lineEnd
    if (at + count * WORD_BYTES_MIN > length) return this.#want(at + count * WORD_BYTES_MIN)
    argv.reset(count)
    for (let left = count; left > 0; left -= 1) {
      const size = this.#count(at, '$')
      if (size === null) return this.#want(Math.max(length + 1, at + left * WORD_BYTES_MIN))
      at = this.#lineEnd + size + 2
      if (at > length) return this.#want(at + (left - 1) * WORD_BYTES_MIN)
      argv.push(this.#lineEnd, at - 2)
    }
    argv.buffer = this.#bytes
    argv.start = this.#at
    argv.end = at
    return at
  }

  /** The number in the line at `at`, or null if the line is incomplete. */
  #count(at: number, mark: string): number | null {
    const start = this.#bytes.latin1Slice(at, Math.min(at + LINE_BYTES_MAX, this.#bytes.length))
    const line = /^.(\d+)\r\n/.exec(start)
    if (line === null && start.length < LINE_BYTES_MAX && /^(.\d*\r?)?$/.test(start)) return null
    if (line === null || start[0] !== mark) throw this.#malformed()
    this.#lineEnd = at + line[0].length
    return Number(line[1])
  }

  #want(end: number): 0 {
    this.#wanted = end - this.#at
    if (this.#wanted > COMMAND_BYTES_MAX) throw this.#malformed()
    return 0
  }

  #malformed(): OperationalError {
    return new OperationalError(
      'PEER',
      `the source's stream has no command at offset ${this.offset}`,
    )
  }
}
