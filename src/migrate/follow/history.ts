// One unbroken run of a primary's replication: perhaps an RDB, and the stream after it. A FULLRESYNC begins another.

import type { Ms } from '../../base/types.ts'
import type { Position } from '../../machine/load/frames.ts'
import { Spool, type SpoolFile, type SpoolFolder } from './spool.ts'

/** Arrivals within this time count as one. The time grows with their number, which bounds that. */
const ARRIVAL_MS: Ms = 5
const ARRIVALS_PER_STEP = 500

export class History {
  /** Where the stream begins. */
  readonly start: Position
  /** It changes with a failover. All that was received belongs to the history of the new one too. */
  replid: string
  /** Of the history that this one has branched from before its RDB, as in a failover. */
  formerReplid = ''
  /** The offset up to which the stream is in `stream`. */
  received: number
  readonly stream: Spool
  /** Null: the target has it. */
  rdb: SpoolFile | null
  /** Whether all of the RDB has come. */
  isWhole: boolean
  isDropped = false
  /** When the bytes from each offset on have come, oldest first. */
  readonly #arrivals: { readonly offset: number; readonly at: Ms }[] = []

  constructor(folder: SpoolFolder, start: Position, rdb: SpoolFile | null) {
    this.start = start
    this.replid = start.replid
    this.received = start.offset
    this.stream = new Spool(folder)
    this.rdb = rdb
    this.isWhole = rdb === null
  }

  append(bytes: Buffer): void {
    const now = Date.now()
    const last = this.#arrivals.at(-1)
    const gap = ARRIVAL_MS * 2 ** Math.floor(this.#arrivals.length / ARRIVALS_PER_STEP)
    this.stream.append(bytes)
    if (last === undefined || now - last.at >= gap)
      this.#arrivals.push({ offset: this.received, at: now })
    this.received += bytes.length
  }

  /** Unix time at which the byte after `offset` has come; null: it has not. */
  arrivalOf(offset: number): Ms | null {
    if (offset >= this.received) return null
    return this.#arrivals.findLast(arrival => arrival.offset <= offset)?.at ?? null
  }

  /** Nobody asks for arrivals before `offset` any more. */
  release(offset: number): void {
    const first = this.#arrivals.findLastIndex(arrival => arrival.offset <= offset)
    this.#arrivals.splice(0, offset >= this.received ? first + 1 : Math.max(0, first))
  }

  drop(): void {
    this.isDropped = true
    this.rdb?.remove()
    this.stream.remove()
  }
}
