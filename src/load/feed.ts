// The PUTs of one shard: gathers frames, numbers the PUTs, and repeats each until the shard has applied it.

import { setTimeout as sleep } from 'node:timers/promises'
import { limits } from '../base/limits.ts'
import type { Ms } from '../base/types.ts'
import { SlotcastError } from '../client/errors.ts'
import type { Executor } from '../client/executor.ts'
import type { Position } from '../machine/load/frames.ts'
import { FrameWriter } from './frame-writer.ts'
import { asLoadError, isPassing, LoadError, PAUSE_MS, send, type TargetShard } from './target.ts'

/** What the feeds of one load share. */
export interface FeedHost {
  readonly target: Executor
  readonly id: number
  readonly attempt: number
  /** How far each source's stream was added to the feeds. */
  readonly positions: ReadonlyMap<string, Position>
  /** Nothing more is sent. */
  readonly isStopped: boolean
  /** A PUT of so many bytes was made, or is applied. */
  queued(bytes: number): void
  applied(bytes: number): void
  /** @param why null: the feed goes on */
  waits(feed: Feed, why: string | null): void
  failed(error: unknown): void
}

/** PUTs in flight: some 2,000 small keys for each round trip to the disks. More make the nodes' turns longer. */
const WINDOW = 4
/** Applying so much work takes a few milliseconds. A word counts 1. */
const WORK_MAX = 4_000
/** So many PUTs at the start are smaller and go one by one, if they have small keys. */
const COLD_PUTS = 64
const COLD_WORK_MAX = 500
/** The first is short, because a full target shows only at the deadline. It doubles for a slow network or disk. */
const FIRST_DEADLINE_MS: Ms = 2_500
const DEADLINE_MAX_MS: Ms = 80_000
const FULL_PAUSE_MS: Ms = 250
/** A shard that fails for less than this is having an election, which is not worth a word. */
const SILENT_MS: Ms = 3_000
const SILENT_MAX_MS: Ms = 600_000
/** Frames of one PUT. The rest of a command has far less than the difference. */
const PUT_BYTES_MAX = limits.commandBytesMax - 1024

const FULL: Readonly<Record<string, string>> = {
  OOM: 'the memory of the target is full',
  MISCONF: 'the disk of the target is full',
}

/** The client repeats a refused call by itself, and then reports the refusal as the cause of its end. */
function fullness({ code, cause }: SlotcastError): string | null {
  return FULL[cause instanceof SlotcastError ? cause.code : code] ?? null
}

export class Feed {
  readonly shard: TargetShard
  readonly frames = new FrameWriter()
  /** Of `frames`. */
  work = 0
  /** The positions that the shard has once all PUTs so far are applied. */
  readonly sealed: Map<string, Position>
  /** Those that it has now. */
  applied: ReadonlyMap<string, Position>
  readonly #host: FeedHost
  readonly #bytesMax: number
  #number = 0
  /** The PUTs that are not applied, in order. They never reject. */
  readonly #open: Promise<number>[] = []

  /** @param bytesMax size at which frames become a PUT */
  constructor(
    host: FeedHost,
    shard: TargetShard,
    positions: ReadonlyMap<string, Position>,
    bytesMax: number,
  ) {
    this.#host = host
    this.shard = shard
    this.sealed = new Map(positions)
    this.applied = positions
    this.#bytesMax = bytesMax
  }

  get isIdle(): boolean {
    return this.#open.length === 0
  }

  /** The oldest PUT, if more of them wait than should. */
  get backlog(): Promise<unknown> | undefined {
    return this.#open.length > 2 * WINDOW ? this.#open[0] : undefined
  }

  get oldest(): Promise<unknown> | undefined {
    return this.#open[0]
  }

  sealIfFull(): void {
    if (this.work >= WORK_MAX || this.frames.length >= this.#bytesMax) void this.seal()
  }

  /** Runs after each key. The nodes apply the first keys slowly, since their code is not optimized yet. */
  sealIfCold(): void {
    if (this.#number < COLD_PUTS && this.work >= COLD_WORK_MAX) void this.seal(1)
  }

  /**
   * Makes a PUT of the frames and of the positions that have advanced, if there are any.
   *
   * @param window it is sent once fewer than so many are in flight
   * @returns when all PUTs so far are applied, or the load has stopped: the keys that the last one has removed, or -1
   */
  seal(window = WINDOW): Promise<number> {
    for (const [source, position] of this.#host.positions) {
      const known = this.sealed.get(source)
      if (known === position || (known !== undefined && known.offset > position.offset)) continue
      this.frames.offset(source, position)
      this.sealed.set(source, position)
    }
    this.work = 0
    if (this.frames.length === 0) return this.#open.at(-1) ?? Promise.resolve(-1)
    this.#number += 1
    const put = this.#put(this.#number, this.frames.take(), new Map(this.sealed), window)
    this.#open.push(put)
    return put
  }

  async #put(
    number: number,
    bytes: Buffer,
    positions: Feed['applied'],
    window: number,
  ): Promise<number> {
    const before = this.#open.at(-1)
    this.#host.queued(bytes.length)
    let removed = -1
    try {
      await this.#open.at(-window)
      if (bytes.length > PUT_BYTES_MAX)
        throw new LoadError(`writes that belong together have more than ${PUT_BYTES_MAX} bytes`)
      removed = await this.#deliver(number, bytes, before)
    } catch (error) {
      this.#host.failed(asLoadError(error))
    }
    await before
    void this.#open.shift()
    if (this.#host.isStopped) return -1
    this.applied = positions
    this.#host.applied(bytes.length)
    return removed
  }

  async #deliver(number: number, bytes: Buffer, before: unknown): Promise<number> {
    const host = this.#host
    const { shard } = this
    const words: (string | number | Buffer)[] = ['SLOTCAST', 'LOAD', 'PUT']
    words.push(host.id, host.attempt, shard.id, number)
    for (let at = 0; at < bytes.length; at += limits.valueBytesMax)
      words.push(bytes.subarray(at, at + limits.valueBytesMax))
    let answeredAt = performance.now()
    let deadlineMs = FIRST_DEADLINE_MS
    for (let isFirst = true; !host.isStopped; isFirst = false) {
      const outcome = await send(host.target, words, shard.key, deadlineMs).catch(
        (error: unknown) => {
          if (isPassing(error) || (error instanceof SlotcastError && fullness(error))) return error
          throw error
        },
      )
      if (!(outcome instanceof SlotcastError)) {
        const [applied, removed] = outcome as readonly [number, number]
        if (applied < number && !isFirst)
          throw new LoadError(`shard ${shard.id} has lost a PUT that it had acknowledged`)
        if (applied >= number) {
          host.waits(this, null)
          return removed
        }
      } else if (fullness(outcome) !== null) {
        answeredAt = performance.now()
        host.waits(this, fullness(outcome))
        await sleep(FULL_PAUSE_MS)
      } else {
        deadlineMs = Math.min(2 * deadlineMs, DEADLINE_MAX_MS)
        await this.#bear(outcome, performance.now() - answeredAt)
      }
      // Only the next number is applied, so the earliest PUT is repeated first.
      if (isFirst) answeredAt = await Promise.resolve(before).then(() => performance.now())
    }
    return -1
  }

  async #bear(error: SlotcastError, silentMs: Ms): Promise<void> {
    const why = `shard ${this.shard.id} of the target does not answer: ${error.message}`
    if (silentMs > SILENT_MAX_MS) throw new LoadError(why)
    if (silentMs > SILENT_MS) this.#host.waits(this, why)
    await sleep(PAUSE_MS)
  }
}
