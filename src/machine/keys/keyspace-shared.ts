// What all databases of a shard share: the time and the entry of the commands that run, and who is told of changes.
//
// Only `blockEntries`, `scriptTime`, `stopsTime` and `load` are replicated state.

import type { Database } from '../../base/database.ts'
import type { Grant } from '../../base/grant.ts'
import { FIRST_LEVEL, type Level, SHARED_QUEUES_LEVEL } from '../../base/level.ts'
import type { Index, Ms } from '../../base/types.ts'
import type { Micros } from '../replies/time-reply.ts'
import { Growth } from '../stream/delivery/growth.ts'
import { ExtentTable } from '../stream/extents/extent-table.ts'
import { BLOCK_ENTRIES } from '../stream/stream.ts'
import { WokenRead } from '../stream/woken-read.ts'
import { TouchedKeys } from '../touched-keys.ts'
import type { HeldEvents, KeyListener } from './key-events.ts'

/** Reads that found their key, and those that did not. */
export type Lookups = { keyHits: number; keyMisses: number }

/** See undo/savepoint.ts. */
type Savepoint = { addDatabase(number: Database): void; release(): void }

/** Nanoseconds. */
const STRAIN_MAX = 5_000_000

export class KeyspaceShared {
  /** The time of the entry or the query. */
  now: Ms = 0
  /**
   * Since when this node knows about accesses: the first `begin` after its state was created or
   * restored; 0: not yet.
   */
  since: Ms = 0
  /** Ms from `since` to the last `begin`. For 24 days it is a small integer, which V8 stores in place. */
  age: Ms = 0
  /** Whether an entry is being applied: only then dead keys may be removed. */
  applies = false
  /** Index of the entry that is being applied. */
  index: Index = 0
  /** Level of the entry that is being applied. */
  level: Level = FIRST_LEVEL
  /** The level by which a query goes. After a restart it is known before any entry is applied. */
  readLevel: Level = FIRST_LEVEL
  /** CLIENT NO-TOUCH: reads do not update the key's last-access time. */
  quiet = false
  /** Whether this node has so much free memory that keys which are used often stay open (busy-keys.ts). */
  hasRoom = false
  /** Whether a write on imported keys runs. */
  isAsSource = false
  /** The level that the source of that write had. */
  #sourceLevel: Level = FIRST_LEVEL
  /** Most entries of a new stream block; 0: only its bytes are limited. */
  blockEntries = BLOCK_ENTRIES
  /** What TIME has answered last in a script; 0: nothing, or below level 6. */
  scriptTime: Micros = 0
  /** An exclusive load is open: nothing expires, and no alarm rings. Its source may have renewed a lock already. */
  stopsTime = false
  /** The load that is open beside clients; 0: none. */
  load = 0
  /** The qualified keys (base/database.ts) that changed in a way that may end a wait. */
  readonly touched = new TouchedKeys()
  readonly wokenRead = new WokenRead()
  /** Number of writes that this node's machine has run. Orders changes and waits. */
  changeNumber = 0
  /** Gets keyspace events; null: none. */
  listener: KeyListener | null = null
  /** Takes them in its place while a script runs that may be undone. */
  heldEvents: HeldEvents | null = null
  /** Null: no script has run lately. */
  savepoint: Savepoint | null = null
  /** Number of keys that this node has removed because they expired. */
  expired = 0
  /** Number of times that a lookup has put off the expiry of a job's record. */
  prolonged = 0
  /** Whether XJOB WAIT has ever waited here. Until then, jobs that end need not wake anybody. */
  awaitsJobs = false
  /** The node's counts for INFO. */
  lookups: Lookups = { keyHits: 0, keyMisses: 0 }
  /** False while an entry is applied whose clients are at another node, or gone: its reads are not counted. */
  isAsked = true
  /** The way to the files that hold old entries of streams. */
  extents = new ExtentTable()
  /** The memory that delivery may still take in this entry. */
  readonly growth = new Growth()
  /** Nanoseconds of long work since the entry has paused. It only decides when the entry pauses next. */
  strain = 0
  /** The work that the command of a script may still `spend`. Other commands have no such bound. */
  workLeft = Number.POSITIVE_INFINITY

  /** The time up to which keys and fields have expired. */
  get expiryNow(): Ms {
    return this.stopsTime ? 0 : this.now
  }

  /** Whether the records of unfinished jobs outlive their expiry (stream/jobs/record-expiry.ts). */
  get keepsRecords(): boolean {
    const level = this.applies ? this.level : this.readLevel
    return (this.isAsSource ? this.#sourceLevel : level) >= SHARED_QUEUES_LEVEL
  }

  /**
   * Counts work for a script that neither the words of its command, the reply nor an estimate (work.ts) show. The
   * amount must be the same on all replicas.
   *
   * @param work in the units of lua/limits.ts
   * @returns false: the script is stopped and sees no reply, so a read may leave out the rest
   */
  spend(work: number): boolean {
    this.workLeft -= work
    return this.workLeft >= 0
  }

  /** Whether commands have worked so long that their entry should pause. That begins the count anew. */
  takeStrain(): boolean {
    if (this.strain < STRAIN_MAX) return false
    this.strain = 0
    return true
  }

  /**
   * Sets the time for the commands that follow.
   *
   * @param entry index of their log entry; null: they only read
   * @param quiet reads do not update the key's last-access time (CLIENT NO-TOUCH)
   */
  begin(now: Ms, entry: Index | null, quiet = false): void {
    this.now = now
    if (this.since === 0) this.since = now
    const age = now - this.since
    this.age = (age | 0) === age ? age | 0 : age
    this.quiet = quiet
    this.applies = entry !== null
    if (entry === null) return
    this.index = entry
    this.wokenRead.forget()
  }

  /** Ends the entry. Lookups from now on remove nothing, because they do not happen on all replicas. */
  rest(): void {
    this.applies = false
    this.extents.isInEntry = false
    this.isAsked = true
  }

  /** Runs a write on imported keys with the time and the setting that their source had, and without events. */
  asSource(
    { now, level }: { now: Ms; level: Level },
    blockEntries: number,
    write: () => void,
  ): void {
    const own = [this.now, this.blockEntries, this.listener, this.expired] as const
    this.now = now
    this.blockEntries = blockEntries
    this.listener = null
    this.isAsSource = true
    this.#sourceLevel = level
    write()
    this.isAsSource = false
    ;[this.now, this.blockEntries, this.listener, this.expired] = own
  }

  /** Runs a write again, as part of an earlier entry. It causes no events, and its reads are not counted. */
  asBefore(entry: { now: Ms; index: Index; level: Level } & Grant, write: () => void): void {
    const own = [this.now, this.index, this.level, this.listener, this.isAsked] as const
    this.now = entry.now
    this.index = entry.index
    this.level = entry.level
    this.listener = null
    this.isAsked = false
    const { bytes, isShort, extraBytes } = this.growth
    this.growth.begin(entry)
    write()
    this.growth.begin({ bytes, isShort, extraBytes })
    ;[this.now, this.index, this.level, this.listener, this.isAsked] = own
  }

  /** Lets all commands that wait run again, in every database. */
  wakeAll(): void {
    this.touched.addAll(this.changeNumber)
  }
}
