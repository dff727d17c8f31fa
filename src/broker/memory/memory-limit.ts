// Decides whether memory is full, so that commands which add data are refused (OOM).
//
// The process' memory is read ten times a second, or a hundred times near the limit, and not for each command. The
// engine's figure includes garbage. So before commands are refused, the garbage is collected, but for no more than a
// fiftieth of the time, unless much was added.

import type { Clock } from '../../base/clock.ts'
import type { ProcessPort } from '../../base/process.ts'
import type { Ms } from '../../base/types.ts'
import type { RuntimeSettings } from '../runtime-settings.ts'
import { GarbageRoom } from './garbage-room.ts'
import { HEAP_SHARE_MAX, type LimitUse, nearestLimit, shareOf } from './nearest-limit.ts'

const CHECK_EVERY_MS: Ms = 100
const NEAR_CHECK_EVERY_MS: Ms = 10
/** Part of `maxmemory` from which memory is near the limit. */
const NEAR_SHARE = 3 / 4
/** More than a node can take between two checks. */
const FAR_BYTES = 1024 * 1024 * 1024
/** What a busy node may take between two of the rarer checks. */
const BURST_BYTES = 64 * 1024 * 1024
/** Near the limit, young objects are collected after so much growth. */
const YOUNG_BYTES_MAX = 8 * 1024 * 1024
const COLLECT_EVERY_MS: Ms = 1_000
/** After a collection that took t, the next one waits for this many times t. */
const COLLECT_REST = 50
/**
 * Part of `maxmemory`. Memory that grew by more since the last collection is probably data, so the next one comes
 * sooner.
 */
const GROWTH_SHARE_MAX = 1 / 16
/**
 * A heap up to this size is collected at once, which takes 100 ms at most. A larger one is collected in the background.
 */
const HEAP_AT_ONCE_MAX = 48 * 1024 * 1024
/** Less growth may be young objects alone, which the engine collects at once. */
const URGENT_BYTES_MIN = 16 * 1024 * 1024
/** Times `maxmemory`. So much data is there only after the limit was lowered, and no collection will help. */
const HOPELESS_SHARE = 2
/** Time that a background collection takes from the event loop. */
const COLLECTED_SOON_MS: Ms = 200
/** Part of `maxmemory` that garbage may use beyond it until a background collection has ended. */
export const GARBAGE_SHARE_MAX = 1 / 8
/** Times `maxmemory`: what a full node may hold, with the room for garbage and the reserve for deliveries. */
const FULL_SHARE = 1 + 3 / 16
/** A restore goes on up to these parts of `maxmemory` and of the heap, so that it can bring back all of a full node. */
const RESTORE_SHARE_MAX = 1 + 1 / 4
const RESTORE_HEAP_SHARE_MAX = 0.9
/** Part of the node's memory. A process that is larger after a collection gives back what is free. */
const RELEASE_SHARE = 0.8
/** That blocks the node for about 150 ms a GiB, and must not cost it its leaderships. */
export const RELEASE_BYTES_MAX = 2 * 1024 * 1024 * 1024

/** Bytes that count for `maxmemory`: objects and buffers, as `used_memory` reports them. */
export function usedBytes(process: ProcessPort): number {
  const { heap, buffers } = process.memory()
  return heap + buffers
}

export function releaseMemory(process: ProcessPort): void {
  if (process.memory().resident - usedBytes(process) <= RELEASE_BYTES_MAX) process.release()
}

export class MemoryLimit {
  readonly #clock: Clock
  readonly #process: ProcessPort
  readonly #settings: RuntimeSettings
  /** Bytes until memory is near the limit, as of the last check. */
  spareBytes = Number.POSITIVE_INFINITY
  readonly #garbageRoom = new GarbageRoom()
  #full = false
  /** The limit that was exceeded at the last check; null: memory is not full. */
  reached: LimitUse | null = null
  /** When the memory is checked next. */
  #checkAt: Ms = 0
  /** `maxmemory` as of the last check. */
  #bound = 0
  #collectNotBefore: Ms = 0
  #collectSoonest: Ms = 0
  #collecting = false
  /** Bytes in use after the last collection. */
  #collectedTo = 0
  /** The least bytes in use since a collection of young objects was last asked for here. */
  #youngFrom = 0
  readonly #changed: (full: boolean) => void

  /** @param changed told when memory becomes full, and when it no longer is */
  constructor(
    clock: Clock,
    process: ProcessPort,
    settings: RuntimeSettings,
    changed: (full: boolean) => void = () => {},
  ) {
    this.#changed = changed
    this.#clock = clock
    this.#process = process
    this.#settings = settings
    settings.onChange(() => {
      // A new limit holds for the next command.
      if (settings.memoryBytesMax !== this.#bound) {
        this.#collectNotBefore = 0
        this.#collectSoonest = 0
      }
      this.#check()
    })
    this.#check()
  }

  /** Whether memory is full, as of the last check. */
  get full(): boolean {
    return this.#full
  }

  /** Bytes in use. Far from the limit they are those of the last check, which saves asking the engine. */
  get usedBytes(): number {
    const { spareBytes } = this
    const isFar = this.#bound > 0 && spareBytes > FAR_BYTES
    return isFar ? this.#bound * NEAR_SHARE - spareBytes : usedBytes(this.#process)
  }

  /** The part of `maxmemory` that was in use at the last check, garbage included; 0 without a limit. */
  get usedShare(): number {
    return this.#bound === 0 ? 0 : NEAR_SHARE - this.spareBytes / this.#bound
  }

  /** Bytes left below `maxmemory`, where garbage counts as used. 0 only while memory is full. */
  get freeBytes(): number {
    if (this.#bound === 0) return Number.POSITIVE_INFINITY
    return this.#full ? 0 : Math.max(1, this.#bound - usedBytes(this.#process))
  }

  /** Like `freeBytes`, for the data of a restore. */
  get restoreBytes(): number {
    if (this.#bound === 0) return Number.POSITIVE_INFINITY
    return Math.max(0, Math.floor(this.#bound * FULL_SHARE) - usedBytes(this.#process))
  }

  /** Whether memory is near its limit or beyond, but not too far for a restore. */
  get stretches(): boolean {
    return this.spareBytes <= 0 && !this.#exceeds(RESTORE_SHARE_MAX, RESTORE_HEAP_SHARE_MAX)
  }

  /** Whether a collection is under way that may bring memory back within the room for garbage. */
  get isFlooded(): boolean {
    return this.#collecting && this.#isUrgent(usedBytes(this.#process) - this.#collectedTo)
  }

  /** Whether memory is full, and the room for garbage is used up too. */
  get isFarOver(): boolean {
    return this.#full && usedBytes(this.#process) > this.#bound * (1 + GARBAGE_SHARE_MAX)
  }

  /** Checks the memory if it is time. Runs at the end of every turn, so that it wakes no process at rest. */
  checkIfDue(): void {
    if (this.#bound > 0 && this.#clock.monotonic() >= this.#checkAt) this.#check()
  }

  /** Checks the memory now, because `bytes` are about to be taken. If they need the room for garbage, it is cleared. */
  expect(bytes: number): void {
    if (this.#bound === 0) return
    if (!this.#full && bytes > Math.max(URGENT_BYTES_MIN, this.#bound * GARBAGE_SHARE_MAX)) {
      this.#collectNotBefore = 0
      this.#collectSoonest = 0
    }
    this.#check()
  }

  #check(): void {
    this.#bound = this.#settings.memoryBytesMax
    const isBound = this.#bound > 0
    const used = isBound ? this.#measure() : 0
    this.spareBytes = isBound ? this.#bound * NEAR_SHARE - used : Number.POSITIVE_INFINITY
    const now = this.#clock.monotonic()
    this.#checkAt = now + (this.spareBytes <= BURST_BYTES ? NEAR_CHECK_EVERY_MS : CHECK_EVERY_MS)
    this.#process.allowGrowth(this.#garbageRoom.percent(now, used, this.#bound * NEAR_SHARE))
    this.#become(isBound && this.#isOver())
  }

  /** The bytes in use. Replies and refused commands leave buffers that no write of the log has collected. */
  #measure(): number {
    const used = usedBytes(this.#process)
    this.#youngFrom = Math.min(this.#youngFrom, used)
    if (used < this.#bound * NEAR_SHARE || used - this.#youngFrom < YOUNG_BYTES_MAX) return used
    this.#process.collectYoung()
    this.#youngFrom = used
    return used
  }

  #become(full: boolean): void {
    this.reached = full ? nearestLimit(this.#process, this.#bound) : null
    if (full === this.#full) return
    this.#full = full
    this.#changed(full)
  }

  #isOver(): boolean {
    if (!this.#exceeds(1)) return false
    const began = this.#clock.monotonic()
    const grown = usedBytes(this.#process) - this.#collectedTo
    const hasGrown = !this.#full && grown > this.#settings.memoryBytesMax * GROWTH_SHARE_MAX
    const isDue =
      this.#isUrgent(grown) || began >= (hasGrown ? this.#collectSoonest : this.#collectNotBefore)
    if (this.#process.memory().heap > HEAP_AT_ONCE_MAX) {
      if (isDue && !this.#collecting) this.#collectSoon()
      return this.#full || this.#exceeds(1 + GARBAGE_SHARE_MAX)
    }
    if (!isDue) return this.#full
    this.#process.collect()
    this.#noteCollection(began, this.#clock.monotonic() - began)
    return this.#exceeds(1)
  }

  /** Whether memory is about to leave the room for garbage, although a collection may keep it there. */
  #isUrgent(grown: number): boolean {
    const bound = this.#bound
    const step = Math.max(URGENT_BYTES_MIN, bound * GROWTH_SHARE_MAX)
    const mayHelp = this.#collectedTo <= bound * HOPELESS_SHARE
    if (!mayHelp || grown <= step / 2) return false
    if (grown > step && this.#collectedTo + grown > bound + step) return true
    // Resident memory has less room beyond its limit.
    const nearest = nearestLimit(this.#process, bound * HOPELESS_SHARE, 1, bound / 2)
    return nearest.name === 'resident' && shareOf(nearest) > 1
  }

  /** Collecting a large heap at once would block the node for seconds and cost it all leaderships. */
  #collectSoon(): void {
    this.#collecting = true
    this.#process.collectSoon(() => {
      this.#collecting = false
      this.#noteCollection(this.#clock.monotonic(), COLLECTED_SOON_MS)
      this.#become(this.#settings.memoryBytesMax > 0 && this.#exceeds(1))
    })
  }

  #noteCollection(began: Ms, took: Ms): void {
    this.#collectSoonest = began + COLLECT_EVERY_MS
    this.#collectNotBefore = began + Math.max(COLLECT_EVERY_MS, took * COLLECT_REST)
    const process = this.#process
    this.#collectedTo = usedBytes(process)
    if (process.memory().resident > process.memoryBytes * RELEASE_SHARE) releaseMemory(process)
  }

  /** @param times factor for the limits */
  #exceeds(times: number, heapShare: number = HEAP_SHARE_MAX * times): boolean {
    const { memoryBytesMax } = this.#settings
    return (
      shareOf(nearestLimit(this.#process, memoryBytesMax * times, heapShare, memoryBytesMax / 2)) >
      1
    )
  }
}
