// Decides when a command may be read from its client, for all protocols. A transaction counts as one command.
//
// On its way into a shard a command is copied several times, and one that is refused takes memory too. So while memory
// is short, long commands come in one after the other, and the others wait in their sockets. Short ones have a queue
// and a little room of their own, so that acks do not wait for uploads. No wait depends on a client: permits expire.

import type { Clock, Timer } from '../../base/clock.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms } from '../../base/types.ts'
import { usedBytes } from '../memory/memory-limit.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'

/** Smaller commands never wait. */
export const SHORT_COMMAND_BYTES = 1024
export const LONG_COMMAND_BYTES = 32 * 1024
/** Bytes of short commands that may be under way, however full memory is. */
const SHORT_ROOM_BYTES = 512 * 1024
/** The socket's chunks, the input buffer, the log entry, the value, and the copy of a delayed entry. */
const COPIES = 6
/** What Node.js reads ahead for a request that waits, and the memory of the request itself. */
const READ_AHEAD_BYTES = 128 * 1024
const REQUEST_BYTES = 8 * 1024
/** Part of `maxmemory` that requests may always take while they wait. */
const WAITING_SHARE = 1 / 16
/** A command that takes longer to come or to be answered keeps no other one waiting. */
const PERMIT_MS: Ms = 2_000
/** No command waits longer for a collection of garbage. */
const COLLECTION_MS_MAX: Ms = 5_000
/** For shorter commands the periodic check of the memory is soon enough. */
const CHECKED_BYTES_MIN = 1024 * 1024
const RETRY_MS: Ms = 2

type Ports = {
  readonly clock: Clock
  readonly process: ProcessPort
  /** See `MemoryLimit.expect`. @returns whether garbage is being collected, which should end first */
  readonly expectMemory?: (bytes: number) => boolean
  memoryFull?(shard: null): boolean
}

/** Memory that is set aside for one command. */
export type Permit = { readonly bytes: number; readonly until: Ms }

type PermitRequest = { readonly bytes: number; readonly until: Ms }
type Taker = (permit: Permit) => void
/** The oldest first. */
type Queue = Map<Taker, PermitRequest>

function waitingBytes(bytes: number): number {
  return REQUEST_BYTES + Math.min(bytes, READ_AHEAD_BYTES)
}

export class Intake {
  readonly #ports: Ports
  readonly #settings: Pick<RuntimeSettings, 'memoryBytesMax'>
  /** The permits in use, the oldest first, and their bytes. */
  readonly #permits = new Set<Permit>()
  #shortBytes = 0
  #longBytes = 0
  readonly #short: Queue = new Map()
  /** Long commands whose end frees memory: those that are read by half, and outcomes of jobs. */
  readonly #urgent: Queue = new Map()
  readonly #long: Queue = new Map()
  #waitingBytes = 0
  #timer: Timer | null = null

  constructor(ports: Ports, settings: Pick<RuntimeSettings, 'memoryBytesMax'>) {
    this.#ports = ports
    this.#settings = settings
  }

  /**
   * Asks to read a command of `bytes`.
   *
   * @param before the permit that the command has outgrown. It keeps its turn
   * @returns null: `take` gets the permit later
   */
  request(bytes: number, before: Permit | null, take: Taker, isUrgent = false): Permit | null {
    const hasBegun = before !== null && this.release(before) && before.bytes >= LONG_COMMAND_BYTES
    let queue = hasBegun || isUrgent ? this.#urgent : this.#long
    if (bytes < LONG_COMMAND_BYTES) queue = this.#short
    const ahead = queue.size + (queue === this.#long ? this.#urgent.size : 0)
    if ((hasBegun || ahead === 0) && this.#fits(bytes)) return this.#permit(bytes)
    queue.set(take, { bytes, until: this.#ports.clock.monotonic() + COLLECTION_MS_MAX })
    this.#waitingBytes += waitingBytes(bytes)
    this.#retrySoon()
    return null
  }

  /** Whether the requests that wait take too much memory themselves. One that can be refused should be. */
  get isCrowded(): boolean {
    const limit = this.#settings.memoryBytesMax
    const bytes = this.#waitingBytes
    return bytes > limit * WAITING_SHARE && usedBytes(this.#ports.process) + bytes > limit
  }

  /** A long command is whole, and is about to run. Whether memory is full must be known by then. */
  arrived(bytes: number): void {
    if (bytes >= CHECKED_BYTES_MIN) this.#ports.expectMemory?.(bytes * COPIES)
  }

  /** @returns the permit in place of one whose command has turned out to have only `bytes` */
  shrink(permit: Permit, bytes: number): Permit {
    return this.release(permit) ? this.#permit(bytes) : permit
  }

  /** The command is answered, or its client is gone. @returns false: the permit had ended */
  release(permit: Permit): boolean {
    if (!this.#permits.delete(permit)) return false
    this.#count(permit, -1)
    return true
  }

  /** `take` waits no more. */
  forget(take: Taker): void {
    for (const queue of [this.#short, this.#urgent, this.#long]) {
      const request = queue.get(take)
      if (request === undefined) continue
      queue.delete(take)
      this.#waitingBytes -= waitingBytes(request.bytes)
    }
  }

  #fits(bytes: number): boolean {
    const isShort = bytes < LONG_COMMAND_BYTES
    if (isShort && this.#shortBytes + bytes <= SHORT_ROOM_BYTES) return true
    const { clock, process, expectMemory } = this.#ports
    const now = clock.monotonic()
    for (const permit of this.#permits) {
      if (permit.until > now) break
      this.release(permit)
    }
    const limit = this.#settings.memoryBytesMax
    if (limit === 0) return true
    const most = usedBytes(process) + (this.#shortBytes + this.#longBytes + bytes) * COPIES
    const isFull = this.#ports.memoryFull?.(null) === true
    if (!isFull && most <= limit) return true
    return !isShort && this.#longBytes === 0 && expectMemory?.(0) !== true
  }

  #permit(bytes: number): Permit {
    const permit = { bytes, until: this.#ports.clock.monotonic() + PERMIT_MS }
    this.#permits.add(permit)
    this.#count(permit, 1)
    return permit
  }

  #count({ bytes }: Permit, sign: number): void {
    if (bytes < LONG_COMMAND_BYTES) this.#shortBytes += sign * bytes
    else this.#longBytes += sign * bytes
  }

  #retrySoon(): void {
    this.#timer ??= this.#ports.clock.after(RETRY_MS, () => {
      this.#timer = null
      this.#serve(this.#short)
      this.#serve(this.#urgent)
      if (this.#urgent.size === 0) this.#serve(this.#long)
      if (this.#waitingBytes > 0) this.#retrySoon()
    })
  }

  #serve(queue: Queue): void {
    // A taker may ask again at once, and is then served the next time.
    let left = queue.size
    for (const [take, { bytes, until }] of queue) {
      const isLate =
        queue !== this.#short && this.#longBytes === 0 && until <= this.#ports.clock.monotonic()
      if (left === 0 || !(isLate || this.#fits(bytes))) return
      left -= 1
      this.forget(take)
      take(this.#permit(bytes))
    }
  }
}
