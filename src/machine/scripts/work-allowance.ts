// The work that a script may use beyond the usual bound at BACKLOG_LEVEL, where a stopped script keeps its writes.
//
// Job queues move all due jobs in one script: they read them, remove them, and add them elsewhere. A stop between the
// last two steps would lose jobs. So the bound of such a run grows with the data that it finds.

import type { AnyValue } from '../keys/value-types.ts'
import { RUN_WORK_MAX } from '../lua/limits.ts'
import type { Meter } from '../lua/port.ts'

const MIB = 1024 * 1024

/** Work for each element of a collection. To move a job takes 3,000 to 10,000, and 50,000 if its JSON is changed. */
const ELEMENT_WORK = 100_000
/** Smaller collections do not count, so most runs need not remember their keys. */
const ELEMENTS_MIN = 64
/** Work for a byte of a long reply. The work for an element covers shorter ones. */
const REPLY_BYTE_WORK = 12
export const LONG_REPLY_BYTES = 2048
/** The least room that an element takes in a reply. */
const ELEMENT_BYTES_MIN = 24
const REPLIES_BYTES_MAX = 64 * MIB
/** A reply of this size raises the bound also before a write. Otherwise no large backlog could be read. */
const LARGE_REPLY_BYTES = MIB
/** With the work for removals (script-calls.ts), a run has 20 times the usual bound at most. */
const ALLOWANCE_MAX = 16 * RUN_WORK_MAX
/** The most work that is handed out ahead. The meter has 31 bits, and removals may add 750 million. */
const AHEAD_MAX = 5 * RUN_WORK_MAX
/** The run loses its allowance when its writes and messages may hold more memory. */
const HELD_BYTES_MAX = 128 * MIB

function lengthOf(value: AnyValue | null): number {
  if (value === null || value.type === 'string') return 0
  return value.type === 'list' || value.type === 'stream' ? value.length : value.size
}

export class WorkAllowance {
  /** The keys whose collections have counted. */
  #keys: Set<string> | null = null
  #elements = 0
  #replyBytes = 0
  #heldBytes = 0
  /** The work that the meter has got, and the part of it that was taken back. */
  #granted = 0
  #withdrawn = 0

  /** A command is about to use `value`. A key counts once, so a loop cannot earn work by growing it. */
  meet(key: string, value: AnyValue | null): void {
    const length = lengthOf(value)
    if (length < ELEMENTS_MIN || this.#elements * ELEMENT_WORK >= ALLOWANCE_MAX) return
    this.#keys ??= new Set()
    if (this.#keys.has(key)) return
    this.#keys.add(key)
    this.#elements += length
  }

  /** A write has made a long reply. Its elements may be gone from their key, so they count here. */
  took(bytes: number, meter: Meter): void {
    this.#elements += Math.floor(bytes / ELEMENT_BYTES_MIN)
    this.read(bytes, meter)
  }

  /** The script is about to get a long reply of `bytes`. */
  read(bytes: number, meter: Meter): void {
    this.#replyBytes = Math.min(this.#replyBytes + bytes, REPLIES_BYTES_MAX)
    if (bytes >= LARGE_REPLY_BYTES) this.#grant(this.#replyBytes * REPLY_BYTE_WORK, meter)
  }

  /** Raises the bound of a run that writes. */
  refill(meter: Meter): void {
    this.#grant(this.#elements * ELEMENT_WORK + this.#replyBytes * REPLY_BYTE_WORK, meter)
  }

  /** A write or a message takes about `bytes` of memory. */
  hold(bytes: number, meter: Meter): void {
    this.#heldBytes += bytes
    if (this.#heldBytes > HELD_BYTES_MAX) this.withdraw(this.#granted, meter)
  }

  /** Counts `work` only as far as the allowance has raised the bound. */
  withdraw(work: number, meter: Meter): void {
    const part = Math.min(work, this.#granted - this.#withdrawn)
    this.#withdrawn += part
    meter.add(part)
  }

  /** @param earned in all, since the run began */
  #grant(earned: number, meter: Meter): void {
    const work = Math.min(AHEAD_MAX - meter.left, Math.min(earned, ALLOWANCE_MAX) - this.#granted)
    if (work <= 0 || this.#heldBytes > HELD_BYTES_MAX) return
    this.#granted += work
    meter.extend(work)
  }
}
