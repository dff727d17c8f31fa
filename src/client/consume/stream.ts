// One stream of a consumer: its node, its position, and the entries that the consumer has of it.

import { slotOfKey } from '../key-slot.ts'
import type { Delivery } from './delivery.ts'
import { HeldEntries, type Linked } from './held-entries.ts'

/** What a stream needs of the call that serves it. */
export interface StreamCall {
  readonly address: string
  /** Streams whose acks are sent on this call. */
  readonly streams: Set<Stream>
  add(stream: Stream): void
  remove(stream: Stream): void
  schedule(): void
}

/** An entry that is queued, or that the application has. */
export interface Held extends Linked<Held> {
  readonly stream: Stream
  readonly delivery: Delivery
  /** When it arrived, or when the application got or touched it. Milliseconds of `performance.now()`. */
  since: number
  isHanded: boolean
  /** Calls of `forward` without a result. One of them may have acknowledged the entry. */
  forwards: number
  /** The number of the stream's last renewal before the entry arrived, or arrived again. */
  renewal: number
}

export class Stream {
  readonly name: string
  readonly key: Buffer
  readonly slot: number
  readonly priority: number
  readonly held = new HeldEntries<Held>()
  /** What `held` costs of the credit in bytes, if bytes are counted. */
  heldBytes = 0
  /**
   * Entries that the application had for too long: their earlier deliveries by ID. Their leases must end, so that the
   * failures count.
   */
  readonly lapsing = new Map<string, number>()
  /** In a managed group: IDs with an ack or nack that has no result. It also applies to a delivery that arrives now. */
  readonly ending = new Set<string>()
  token: Buffer = Buffer.alloc(0)
  call: StreamCall | null = null
  /** The stream's call reads it. Otherwise the call only carries its acks. */
  isRead = false
  wasServed = false
  /** When it may get another call. */
  dueAt = 0
  failures = 0
  /** The lease of a managed group; 0: for ever. null: a plain group. undefined: no entry has come yet. */
  leaseMs: number | null | undefined
  /** When the leases of `held` are renewed next. */
  renewAt = 0
  renewals = 0
  isRenewing = false

  constructor(name: string, priority: number) {
    this.name = name
    this.key = Buffer.from(name)
    this.slot = slotOfKey(name)
    this.priority = priority
  }

  get isManaged(): boolean {
    return typeof this.leaseMs === 'number'
  }

  /** Notes that the stream's call delivers no more entries. */
  endReading(): void {
    if (this.isRead) this.call?.remove(this)
    this.isRead = false
  }
}
