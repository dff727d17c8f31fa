// Group commit: one write at a time takes along what all shards of this node have for the log.
//
// Work that comes while the disk is busy waits for the next write. Messages that rest on a write leave once it is
// durable, and in the order in which the work was queued.

import type { Ms } from '../../base/types.ts'
import type { DiskError } from '../../storage/disk.ts'
import type { ShardWrite, Storage } from '../../storage/storage.ts'
import type { Conditions } from '../conditions.ts'
import type { PersistWork } from './host.ts'

const EXIT_DISK = 74
/** Most ticks that the log is left alone after a write. */
const REST_TICKS_MAX = 200
/** How often the space on the disk is looked at. */
const SPACE_EVERY_MS: Ms = 1_000

export type GroupCommitPorts = {
  readonly storage: Pick<
    Storage,
    'busy' | 'failed' | 'isBlocked' | 'hasChanges' | 'write' | 'checkSpace'
  >
  readonly conditions: Pick<Conditions, 'wasSlow'>
  /** There is work for a turn. */
  readonly schedule: () => void
  /** A write is durable, and the messages that rest on it are released. The disk is free. */
  readonly ended: () => void
  /** Ends the process: the disk cannot be trusted any more. */
  readonly exit: (code: number, reason: string) => void
}

export class GroupCommit {
  readonly #ports: GroupCommitPorts
  /** Work for the next write, in order. */
  #queued: PersistWork[] = []
  /** Once the log is idle, one more write is due. It says that the last batch is durable (raft.md 4.2). */
  #isMarkDue = false
  /**
   * Ticks for which the log is left alone after a write: as many as it took, and one more. So on a slow disk a vote
   * seldom waits for a write that could wait itself.
   */
  #restTicks = 0
  #spaceCheckedAt: Ms
  #isStopped = false

  /** @param now monotonic, as in `tick` */
  constructor(ports: GroupCommitPorts, now: Ms) {
    this.#ports = ports
    this.#spaceCheckedAt = now
  }

  add(work: PersistWork): void {
    this.#queued.push(work)
  }

  /** Whether there is work for the next write. */
  get isWaiting(): boolean {
    return this.#queued.length > 0
  }

  /** Storage changed without a batch, so a write must follow although no shard has one. */
  markDue(): void {
    this.#isMarkDue = true
  }

  /**
   * Begins a write of all that is queued, unless one is in flight.
   *
   * @returns whether messages were released at once, because nothing had to be written for them
   */
  write(): boolean {
    const { storage } = this.#ports
    if (this.#queued.length === 0 || storage.busy) return false
    const works = this.#queued
    this.#queued = []
    const batch: ShardWrite[] = []
    for (const { write } of works) if (write !== null) batch.push(write)
    this.#isMarkDue = false
    if (batch.length === 0) {
      release(works)
      return true
    }
    this.#restTicks = 1
    storage.write(batch, error => this.#written(works, error))
    return false
  }

  #written(works: readonly PersistWork[], error: DiskError | null): void {
    const { storage, exit, ended } = this.#ports
    if (error !== null && storage.failed) {
      // After a failed sync it is unknown which pages the disk holds. Only a
      // new process that reads what is really there may go on.
      exit(EXIT_DISK, `the log cannot be written: ${error.message}`)
      return
    }
    if (this.#isStopped) return
    // The disk is full. Nothing was written and no message left, so the next tick tries again.
    if (error !== null) this.#queued = [...works, ...this.#queued]
    else {
      this.#isMarkDue = true
      release(works)
      ended()
    }
  }

  /**
   * Looks at the space on the disk. If the log has rested (`#restTicks`), writes what needs no write of its own.
   *
   * @param commits commit indexes that no write has carried yet
   */
  tick(now: Ms, commits: () => readonly ShardWrite[]): void {
    const { storage, conditions, schedule, ended } = this.#ports
    if (now - this.#spaceCheckedAt >= SPACE_EVERY_MS) {
      this.#spaceCheckedAt = now
      storage.checkSpace()
    }
    if (storage.busy) {
      this.#restTicks = Math.min(this.#restTicks + 1, REST_TICKS_MAX)
      return
    }
    if (this.#queued.length > 0) {
      // The disk was full. The turn tries the batch again.
      schedule()
      return
    }
    if (this.#restTicks > 0) {
      this.#restTicks -= 1
      // A change of storage may be the mark of a damaged shard. After a crash without it this node would vote for it.
      if (!storage.hasChanges) return
    }
    // A slow or full disk is tried at most once a second, and not while the log rests. Without writes this node would
    // never see that it is well again.
    const isTrial = this.#spaceCheckedAt === now && (conditions.wasSlow || storage.isBlocked)
    const batch = commits()
    if (batch.length === 0 && !this.#isMarkDue && !storage.hasChanges && !isTrial) return
    // This write carries the mark of the batch before it. It needs none itself if it only has commit indexes and what
    // other nodes acknowledged, because those may be lost.
    this.#isMarkDue = batch.length > 0 && storage.hasChanges
    storage.write(batch, error => {
      if (error !== null && storage.failed) this.#written([], error)
      else if (!this.#isStopped) {
        if (storage.hasChanges) this.#isMarkDue = true
        ended()
      }
    })
  }

  /** Nothing is released any more. */
  stop(): void {
    this.#isStopped = true
  }
}

function release(works: readonly PersistWork[]): void {
  for (const { done } of works) done()
}
