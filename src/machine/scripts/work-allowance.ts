// The work that a script may use beyond the usual bound (docs/decisions/0031).
//
// Job queues move all due jobs in one script: they read them, remove them, and add them elsewhere. A stop between the
// last two steps would lose jobs. So the bound of such a run grows with the data that it works on. An endless loop over
// little data still ends at the usual bound.

import { RUN_WORK_MAX } from '../lua/limits.ts'
import type { Meter } from '../lua/port.ts'
import type { AnyValue } from '../types/value-types.ts'

const MIB = 1024 * 1024

/** Work for each element of the largest collection. A job takes 3,000 to 10,000 in the scripts of known queues. */
const ELEMENT_WORK = 25_000
/** Only the collections of the first commands count, so that a script cannot grow its own allowance by a loop. */
const SIZED_COMMANDS = 1000
/** Work for a byte that was read. To read it and write it again takes about as much. */
const READ_BYTE_WORK = 6
/** The work for an element covers smaller replies. */
const READ_BYTES_MIN = 2048
const READ_BYTES_MAX = 256 * MIB
/** A reply of this size raises the bound at once, also before a write. Otherwise no large backlog could be read. */
const LARGE_REPLY_BYTES = MIB
const LARGE_REPLY_BYTE_WORK = 12
const LARGE_REPLIES_WORK_MAX = 3 * RUN_WORK_MAX
/** With the work for large replies and for removals (script-calls.ts), a run has 40 times the usual bound at most. */
const ALLOWANCE_MAX = 33 * RUN_WORK_MAX
/** The work that is left is filled up when it falls below this. One command may count for three quarters. */
const REFILL_BELOW = 0.8 * RUN_WORK_MAX

/** The allowance ends when the writes and messages of the run may hold so much memory. */
const HELD_BYTES_MAX = 256 * MIB
/** Approximate memory beside the words: of any write, and of a key, group, consumer or message that it creates. */
const WRITE_BYTES = 100
const OBJECT_BYTES = 1024

function lengthOf(value: AnyValue | null): number {
  if (value === null || value.type === 'string') return 0
  return value.type === 'list' || value.type === 'stream' ? value.length : value.size
}

export class WorkAllowance {
  #commands = 0
  #elements = 0
  #readBytes = 0
  #heldBytes = 0
  #used = 0
  #forLargeReplies = 0

  /** Whether `meet` wants the value of the next command. */
  get isSizing(): boolean {
    return this.#commands < SIZED_COMMANDS
  }

  /** A command is about to use `value`. */
  meet(value: AnyValue | null): void {
    this.#commands += 1
    this.#elements = Math.max(this.#elements, lengthOf(value))
  }

  /** A read has made a reply of `bytes`, which the script is about to get. */
  read(bytes: number, meter: Meter): void {
    if (bytes < READ_BYTES_MIN) return
    this.#readBytes = Math.min(this.#readBytes + bytes, READ_BYTES_MAX)
    if (bytes < LARGE_REPLY_BYTES) return
    const work = Math.min(
      bytes * LARGE_REPLY_BYTE_WORK,
      LARGE_REPLIES_WORK_MAX - this.#forLargeReplies,
    )
    this.#forLargeReplies += work
    meter.extend(work)
  }

  /** A write or a message has added `bytes`, and may have created so many `objects`. */
  hold(bytes: number, objects: number): void {
    this.#heldBytes += bytes + WRITE_BYTES + objects * OBJECT_BYTES
  }

  /** A command may take `work` more than the meter has counted. */
  reduce(work: number): void {
    this.#used += work
  }

  /** Raises the bound of the run. It never gets more than the usual bound for the time until its next command. */
  refill(meter: Meter): void {
    if (meter.left >= REFILL_BELOW || this.#heldBytes > HELD_BYTES_MAX) return
    const earned = this.#elements * ELEMENT_WORK + this.#readBytes * READ_BYTE_WORK
    const work = Math.min(RUN_WORK_MAX - meter.left, Math.min(earned, ALLOWANCE_MAX) - this.#used)
    if (work <= 0) return
    this.#used += work
    meter.extend(work)
  }
}
