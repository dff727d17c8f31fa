// Decides when the rest of a long command may be read from its client.
//
// On its way into a shard a command is copied several times, and one that is refused takes memory too. So while memory
// is short, long commands come in one after the other, and the others wait in their sockets.

import type { Clock, Timer } from '../../base/clock.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms } from '../../base/types.ts'
import { GARBAGE_SHARE_MAX, usedBytes } from '../memory/memory-limit.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'

/** Shorter commands never wait. */
export const LONG_COMMAND_BYTES = 32 * 1024
/** The socket's chunks, the input buffer, the log entry, the value, and the copy of a delayed entry. */
const COPIES = 6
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
}

/** Memory that is set aside for one command. */
export type Permit = { readonly bytes: number; readonly until: Ms }

type PermitRequest = { readonly bytes: number; readonly until: Ms }
type Taker = (permit: Permit) => void

export class Intake {
  readonly #ports: Ports
  readonly #settings: Pick<RuntimeSettings, 'memoryBytesMax'>
  /** Both have the oldest first. */
  readonly #permits = new Set<Permit>()
  readonly #waiting = new Map<Taker, PermitRequest>()
  #bytes = 0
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
  request(bytes: number, before: Permit | null, take: Taker): Permit | null {
    const hasTurn = (before !== null && this.release(before)) || this.#waiting.size === 0
    if (hasTurn && this.#fits(bytes)) return this.#permit(bytes)
    this.#waiting.set(take, { bytes, until: this.#ports.clock.monotonic() + COLLECTION_MS_MAX })
    this.#retrySoon()
    return null
  }

  /** A long command is whole, and is about to run. Whether memory is full must be known by then. */
  arrived(bytes: number): void {
    if (bytes >= CHECKED_BYTES_MIN) this.#ports.expectMemory?.(bytes * COPIES)
  }

  /** The command is answered, or its client is gone. @returns false: the permit had ended */
  release(permit: Permit): boolean {
    if (!this.#permits.delete(permit)) return false
    this.#bytes -= permit.bytes
    return true
  }

  /** The client of `take` is gone. */
  forget(take: Taker): void {
    this.#waiting.delete(take)
  }

  #fits(bytes: number): boolean {
    const { clock, process, expectMemory } = this.#ports
    const now = clock.monotonic()
    for (const permit of this.#permits) {
      if (permit.until > now) break
      this.release(permit)
    }
    const limit = this.#settings.memoryBytesMax
    if (limit === 0) return true
    const most = usedBytes(process) + (this.#bytes + bytes) * COPIES
    if (most <= limit * (1 + GARBAGE_SHARE_MAX)) return true
    return this.#permits.size === 0 && expectMemory?.(0) !== true
  }

  #permit(bytes: number): Permit {
    const permit = { bytes, until: this.#ports.clock.monotonic() + PERMIT_MS }
    this.#permits.add(permit)
    this.#bytes += bytes
    return permit
  }

  #retrySoon(): void {
    this.#timer ??= this.#ports.clock.after(RETRY_MS, () => {
      this.#timer = null
      for (const [take, { bytes, until }] of [...this.#waiting]) {
        const isLate = this.#permits.size === 0 && until <= this.#ports.clock.monotonic()
        if (!isLate && !this.#fits(bytes)) break
        if (this.#waiting.delete(take)) take(this.#permit(bytes))
      }
      if (this.#waiting.size > 0) this.#retrySoon()
    })
  }
}
