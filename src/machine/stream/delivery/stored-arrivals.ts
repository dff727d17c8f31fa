// Chooses, on the leader, the next arrivals from streams of delayed entries that have extents. It changes no state.
//
// Such an arrival reads the disk and takes memory, so steps are small, and wait for closing as writers do. Their
// command names its entries, so no replica comes upon a block that the leader has not checked.

import type { Argv } from '../../../base/argv.ts'
import { type Level, STORED_DELAYS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { arriveCommand } from '../commands/due.ts'
import { rewriteCommand } from '../extents/closing.ts'
import type { Extent } from '../extents/extent.ts'
import type { ExtentTable } from '../extents/extent-table.ts'
import { Fetch } from '../extents/fetch.ts'
import { foreseeAlone, Removals } from '../extents/removals.ts'
import { StoredRun } from '../extents/stored-run.ts'
import type { Stream } from '../stream.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import { targetKeysOf } from './companions.ts'
import type { Arrival } from './due-entries.ts'

const KiB = 1024
/** What the arrivals of one log entry may read. The shard's other writes wait for that. */
const STEP_BYTES = 1024 * KiB
/** A shorter read takes as long. */
const READ_BYTES_MIN = 16 * KiB
/** While its index is not loaded, a block is taken to be at least this part of its extent. */
const UNKNOWN_SHARE = 1 / 64
/** On a full node: a step for a group that has had all entries, and the tail that it may have left behind. */
const FULL_STEP_BYTES = 64 * KiB
const FULL_TAIL_BYTES = { closing: 8192 * KiB, withoutDisk: 256 * KiB }
/** A stream that must wait is looked at again after this time, or later if there are many. */
const HOLD_MS_MIN: Ms = 10
const HOLD_MS_PER_STREAM: Ms = 1 / 2
const HOLD_MS_MAX: Ms = 1_000
/** How long an entry in a lost block is put off, by whether a replica that is down may have it. */
const LOST_MS = { forNow: 5_000, forGood: 60_000 }

export interface ArrivalEnv {
  /** Whether memory or disk is full. Then recurring entries wait. */
  readonly isFull: () => boolean
  readonly lacksDisk: () => boolean
  /** How fast streams may grow while closing lags. */
  readonly bytesPerMs: () => number
  readonly clusterLevel: () => Level
}

export type DueStream = {
  readonly keyspace: Keyspace
  readonly key: string
  readonly stream: Stream
}

export class StoredArrivals {
  readonly #machine: ArrivalEnv
  #now: Ms = 0
  /** What this step may still read. */
  #left = 0
  /** What the steps so far have brought into memory, and time has not made up for. */
  #debt = 0

  constructor(machine: ArrivalEnv) {
    this.#machine = machine
  }

  covers({ key, stream }: DueStream): boolean {
    if (stream.storedBytes === 0 || targetKeysOf(key).length === 0) return false
    return this.#machine.clusterLevel() >= STORED_DELAYS_LEVEL
  }

  beginStep(now: Ms): void {
    if (this.#debt > 0) {
      const paid = this.#machine.bytesPerMs() * Math.max(1, now - this.#now)
      this.#debt = Math.max(0, this.#debt - paid)
    }
    this.#now = now
    this.#left = STEP_BYTES
  }

  /** @returns none: the stream has to wait, and its alarm is set */
  commandsFor(due: DueStream, tasks: number): Argv[] {
    const { keyspace, key, stream } = due
    const isFull = this.#machine.isFull()
    const isPaced = this.#debt > STEP_BYTES
    const room = isFull ? this.#roomWhenFull(due) : isPaced ? 0 : STEP_BYTES
    const step = new Step(due, Math.min(room, this.#left))
    const ends = stream.delivery?.ends
    const ids = ends?.inTurn(this.#now, tasks) ?? ends?.until(this.#now, tasks) ?? []
    for (const id of ids) if (!step.take(id)) break
    this.#left -= step.readBytes
    if (!isFull) this.#debt += step.movedBytes
    if (step.thawed !== null)
      return [rewriteCommand(key, step.thawed.name), arriveCommand(key, 0, isFull, [])]
    // Tasks bound the bytes too.
    const needed = Math.ceil((step.movedBytes / limits.deliveryBytesMax) * limits.deliveryTasksMax)
    if (step.arrivals.length > 0 || ids.length === 0)
      return [arriveCommand(key, Math.max(tasks, needed), isFull, step.arrivals)]
    const hold = HOLD_MS_MIN + keyspace.table.longStreams.stored.size * HOLD_MS_PER_STREAM
    keyspace.alarms.set(key, this.#now + (room > 0 ? 0 : Math.min(hold, HOLD_MS_MAX)))
    return []
  }

  /** Entries leave the disk only for consumers that have nothing else to do, so that a full node can be drained. */
  #roomWhenFull({ keyspace, key }: DueStream): number {
    const targets = targetKeysOf(key).map(each => keyspace.inspect(each))
    const target = targets.find(value => value?.type === 'stream')
    if (target === undefined) return 1
    if (target.groups.size === 0) return Number(target.length === 0)
    const most = FULL_TAIL_BYTES[this.#machine.lacksDisk() ? 'withoutDisk' : 'closing']
    if (target.runs.tail.sealedBytes > most) return 0
    for (const { lastId } of target.groups.values())
      if (compareIds(lastId, target.topId()) >= 0) return FULL_STEP_BYTES
    return 0
  }
}

/** The entries of one command. */
class Step {
  readonly arrivals: Arrival[] = []
  readBytes = 0
  /** Approximate. */
  movedBytes = 0
  /** The extent of a recurring entry, which has to return to memory first. Only a load leaves one there. */
  thawed: Extent | null = null
  readonly #stream: Stream
  readonly #table: ExtentTable
  readonly #room: number
  readonly #removals: Removals
  readonly #blocks = new Set<string>()

  /** @param room the last entry may exceed it */
  constructor({ keyspace, stream }: DueStream, room: number) {
    this.#stream = stream
    this.#table = keyspace.shared.extents
    this.#room = room
    this.#removals = new Removals(stream.runs)
  }

  /** @returns whether another entry may follow */
  take(id: StreamId): boolean {
    const { runs, delivery } = this.#stream
    const run = runs.at(runs.find(id))
    const recurs = delivery?.ends.isRecurring(id) === true
    if (run instanceof StoredRun && compareIds(id, run.first) >= 0) {
      const { extent } = run
      if (extent.isLost && (recurs || this.#meetsLost(() => foreseeAlone(runs, id)))) {
        this.arrivals.push({ id, how: LOST_MS[extent.isLostForGood ? 'forGood' : 'forNow'] })
        return true
      }
      if (this.readBytes >= this.#room) return false
      if (recurs) return this.#thaw(run)
      this.#count(run, id)
    }
    const stays = !recurs && this.#meetsLost(() => this.#removals.add(id))
    this.arrivals.push({ id, how: stays ? 'copy' : 'move' })
    return !stays
  }

  #thaw({ extent, bytes }: StoredRun): false {
    if (this.arrivals.length > 0) return false
    this.thawed = extent
    this.readBytes += extent.size
    this.movedBytes += bytes
    return false
  }

  #count(run: StoredRun, { ms, seq }: StreamId): void {
    const { name, size, blocks } = run.extent
    const index = this.#table.orElse(() => this.#table.index(run.extent), null)
    this.movedBytes += run.bytes / run.length
    if (index === null) {
      this.readBytes += Math.max(READ_BYTES_MIN, size / blocks, size * UNKNOWN_SHARE)
      return
    }
    const i = index.find(ms, seq)
    if (this.#blocks.size < this.#blocks.add(`${name} ${i}`).size)
      this.readBytes += Math.max(READ_BYTES_MIN, index.offsetAt(i + 1) - index.offsetAt(i))
  }

  #meetsLost(forecast: () => void): boolean {
    const table = this.#table
    if (table.damaged.size === 0) return false
    const probe = new Fetch(table.cache, true)
    table.attempt(probe, forecast)
    const { lost } = probe
    probe.release()
    return lost !== null
  }
}
