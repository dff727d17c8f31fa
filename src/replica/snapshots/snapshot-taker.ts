// Takes snapshots: writes the state of a shard to a file, a chunk a turn, while the shard goes on serving.
//
// The reader shows the state as of the moment when it was made. Once the file is durable, the log before it can be
// dropped. A node takes one snapshot at a time, so that the event loop and the disk have time for other work.

import type { Clock } from '../../base/clock.ts'
import { limits } from '../../base/limits.ts'
import type { Logger } from '../../base/log.ts'
import type { Hole } from '../../base/tile.ts'
import type { Index, Ms, ShardId } from '../../base/types.ts'
import type { ConfState, SnapshotMeta } from '../../raft/message.ts'
import { DiskError } from '../../storage/disk.ts'
import type { SnapshotDraft } from '../../storage/snapshot-draft.ts'
import type { Storage } from '../../storage/storage.ts'
import type { PersistWork } from '../loop/host.ts'
import type { SnapshotReader } from '../ports.ts'
import type { Replica } from '../replica.ts'

export type SnapshotOptions = {
  /** A snapshot is taken when a restart would replay more bytes of log than this, and than the last one has cost. */
  readonly logBytes: number
  /** Bytes of log before a snapshot that are kept, for followers that are a little late. */
  readonly tailBytes: number
}

/** What the taker needs of a replica. */
export type Subject = Pick<
  Replica<unknown>,
  | 'shard'
  | 'isDamaged'
  | 'machine'
  | 'raft'
  | 'applied'
  | 'isApplying'
  | 'isRecovering'
  | 'bytesSinceSnapshot'
  | 'msSinceSnapshot'
  | 'installed'
  | 'snapshotBegun'
  | 'isLeader'
  | 'isStopped'
>

/** How long to wait after a failure. */
const RETRY_MS: Ms = 1_000
/** A snapshot is also taken when a restart would replay for longer than this. A few bytes of script can take long. */
const REPLAY_MS_MAX: Ms = 2_000
/** REPLAY_MS_MAX counts only once the log has taken so many times the cost of the last snapshot. */
const REPLAY_PER_SNAPSHOT = 5
/** A shard without writes for so long needs only this share of `logBytes`. No writer waits, and a restart is faster. */
const REST_MS: Ms = 1_000
const RESTING_SHARE = 1 / 4

/**
 * Once a snapshot has LARGE_BYTES, a turn makes chunks for STEP_MS, or until it has STEP_BYTES to write. With one
 * chunk a turn, a busy node would take so long that a restart had much log to replay.
 */
const LARGE_BYTES = 16 * 1024 * 1024
const STEP_BYTES = 4 * 1024 * 1024
const STEP_MS: Ms = 3
/** A snapshot costs at least the time that a disk of this speed needs for it. */
const DISK_BYTES_PER_MS = 256 * 1024

/** What each further snapshot would cost again. Tiles do not count, since they are written once. */
type Cost = {
  readonly bytes: number
  /** The time of the processor or of the disk. The time that has passed would mostly measure the node's load. */
  readonly ms: Ms
  /** How long the entries took that were applied while it was written. */
  readonly lagMs: Ms
}
const NO_COST: Cost = { bytes: 0, ms: 0, lagMs: 0 }

/** The snapshot that is being taken. */
type Taking = {
  readonly subject: Subject
  readonly meta: SnapshotMeta
  readonly reader: SnapshotReader
  readonly draft: SnapshotDraft
  /** How long the turns have worked on it. */
  spentMs: Ms
}

/** `index` is the last entry that the snapshot on disk covers. Null: the snapshot could not be written. */
type EndListener = (shard: ShardId, index: Index | null) => void

export class SnapshotTaker {
  readonly #storage: Storage
  readonly #options: SnapshotOptions
  readonly #logger: Logger
  readonly #clock: Clock
  readonly #schedule: () => void
  readonly #persist: (work: PersistWork) => void
  #taking: Taking | null = null
  /** A write of the file is in flight. */
  #writing = false
  /** Snapshots whose records in the log are not durable yet. */
  readonly #recording = new Set<Taking>()
  /** Shards whose snapshot was asked for. */
  readonly #wanted = new Set<ShardId>()
  /** No snapshot begins before this time: the last one failed, most often because the disk is full. Monotonic. */
  #notBefore: Ms = 0
  /** The last snapshot of each replica that has filled the disk, and its bytes until then. */
  readonly #tooLarge = new WeakMap<Subject, { readonly index: Index; readonly bytes: number }>()
  /** The cost of the last snapshot of each shard. */
  readonly #lastCosts = new Map<ShardId, Cost>()
  /** Since when shards with a long log have applied nothing. Monotonic. */
  readonly #rests = new Map<ShardId, { readonly applied: Index; readonly since: Ms }>()
  /** Configurations with which a snapshot was begun. A new member takes only a snapshot that names it. */
  readonly #confs = new WeakSet<ConfState>()
  /** The segment of the log in which `#freeSegments` ran last. */
  #segment = 0
  #onEnd: EndListener = () => {}

  constructor(
    storage: Storage,
    options: SnapshotOptions,
    logger: Logger,
    host: { readonly clock: Clock; schedule(): void; persist(work: PersistWork): void },
  ) {
    this.#clock = host.clock
    this.#storage = storage
    this.#options = options
    this.#logger = logger
    this.#schedule = () => host.schedule()
    this.#persist = work => host.persist(work)
  }

  get isTaking(): boolean {
    return this.#taking !== null
  }

  /** Whether a snapshot is being written, or the log has yet to record it. */
  get isBusy(): boolean {
    return this.#taking !== null || this.#recording.size > 0
  }

  /** Whether a snapshot of `shard` was asked for or begun, and a restart would not use it yet. */
  isPending(shard: ShardId): boolean {
    const begun = [this.#taking, ...this.#recording]
    return this.#wanted.has(shard) || begun.some(each => each?.subject.shard === shard)
  }

  /** Of the snapshot that is being written. */
  get writtenBytes(): number {
    return this.#taking?.draft.writtenBytes ?? 0
  }

  /** Drops all of a shard's log that its snapshot covers, up to `neededFrom`. */
  dropTail({ shard, installed, isDamaged }: Subject, neededFrom: Index): void {
    const log = this.#storage.shard(shard)
    const meta = log.snapshot()
    if (typeof meta === 'string' || isDamaged || installed > meta.index) return
    const upTo = Math.min(meta.index, neededFrom)
    if (upTo >= log.firstIndex()) this.#storage.compact(shard, upTo)
  }

  /**
   * Writes the next chunk, or begins a snapshot that is due.
   *
   * @param busyUpTo the entries of a shard after this index must stay in the log
   */
  slice(subjects: ReadonlyMap<ShardId, Subject>, busyUpTo: (shard: ShardId) => Index): void {
    if (this.#writing) return
    if (this.#taking === null) {
      if (this.#segment !== this.#storage.currentSegment) this.#freeSegments(subjects, busyUpTo)
      // Files that the log cannot record would only pile up.
      if (this.#clock.monotonic() < this.#notBefore || (this.#storage.isBlocked && this.isBusy))
        return
      for (const subject of subjects.values()) {
        if (!this.#due(subject)) continue
        if (this.#wouldFailAgain(subject)) {
          this.#onEnd(subject.shard, null)
          continue
        }
        this.#begin(subject)
        break
      }
      return
    }
    if (!this.#taking.subject.isStopped) this.#step(this.#taking, busyUpTo)
  }

  /** The replica of `shard` was removed. @returns false: a file is being written, ask again */
  forget(shard: ShardId): boolean {
    const taking = this.#taking?.subject.shard === shard ? this.#taking : null
    if (taking !== null) {
      if (this.#writing) return false
      this.#taking = null
      taking.reader.close()
      taking.draft.abort()
    }
    this.#lastCosts.delete(shard)
    this.#rests.delete(shard)
    // A round of snapshots must not wait for it.
    if (this.#wanted.delete(shard) || taking !== null) this.#onEnd(shard, Infinity)
    return true
  }

  /** `listener` is told that a snapshot is on disk, or could not be written. */
  onEnd(listener: EndListener): void {
    this.#onEnd = listener
  }

  /** Asks for a snapshot of `shard`, however short its log is. One that is being written counts, though it is older. */
  want(shard: ShardId): void {
    if (this.#wanted.has(shard) || this.#taking?.subject.shard === shard) return
    this.#wanted.add(shard)
    this.#schedule()
  }

  /**
   * All shards share the segments, so the old entries of a quiet shard would keep all that the others write later. Once
   * that is more than its snapshot costs, the shard drops its tail, and takes a snapshot if that is not enough.
   */
  #freeSegments(
    subjects: ReadonlyMap<ShardId, Subject>,
    busyUpTo: (shard: ShardId) => Index,
  ): void {
    const storage = this.#storage
    this.#segment = storage.currentSegment
    // A start reads all segments, also those that it does not replay.
    let needed = this.#options.logBytes * RESTING_SHARE
    for (const subject of subjects.values()) needed += subject.bytesSinceSnapshot
    for (const { shard, applied, installed, isDamaged } of subjects.values()) {
      const log = storage.shard(shard)
      const meta = log.snapshot()
      const { index } = typeof meta === 'string' ? { index: 0 } : meta
      const allowed =
        2 * needed + (typeof meta === 'string' ? 0 : storage.snapshots.size(shard, meta))
      // A snapshot from the leader may be about to replace the log.
      if (isDamaged || installed > index || storage.heldBytes(shard) <= allowed) continue
      const upTo = Math.min(index, busyUpTo(shard))
      if (upTo >= log.firstIndex()) storage.compact(shard, upTo)
      // Another snapshot frees nothing while entries before this one are needed.
      if (upTo === index && applied > index && storage.heldBytes(shard) > allowed) this.want(shard)
    }
  }

  #begin(subject: Subject): void {
    const index = subject.applied
    const term = this.#storage.shard(subject.shard).term(index)
    if (typeof term !== 'number') return
    const meta: SnapshotMeta = { index, term, conf: subject.raft.status().conf }
    let draft: SnapshotDraft
    try {
      draft = this.#storage.snapshots.create(subject.shard, meta)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.#fail(subject.shard, error)
      return
    }
    this.#wanted.delete(subject.shard)
    this.#confs.add(meta.conf)
    const since = this.#clock.monotonic()
    const reader = subject.machine.snapshot()
    subject.machine.keeper?.beginSnapshot(index, reader.extents ?? [])
    this.#taking = { subject, meta, reader, draft, spentMs: this.#clock.monotonic() - since }
    subject.snapshotBegun()
    this.#schedule()
  }

  #due(subject: Subject): boolean {
    // The machine would apply the rest of the entry at once, which may take longer than an election timeout.
    if (subject.isDamaged || subject.isApplying) return false
    if (this.#wanted.has(subject.shard)) return true
    if (subject.raft.needsSnapshot && !this.#confs.has(subject.raft.conf)) return true
    // A snapshot keeps a copy of each key that changes before it is written, and a replay changes keys at full speed.
    if (subject.isRecovering) return false
    const last = this.#lastCosts.get(subject.shard) ?? NO_COST
    // The log goes on growing until the snapshot is on disk.
    const replayMsMax = subject.machine.wantsSnapshot === true ? 0 : REPLAY_MS_MAX - last.lagMs
    if (subject.msSinceSnapshot >= Math.max(replayMsMax, last.ms * REPLAY_PER_SNAPSHOT)) return true
    const bytes = subject.bytesSinceSnapshot
    const { logBytes } = this.#options
    if (bytes < Math.max(logBytes * RESTING_SHARE, last.bytes)) return false
    return bytes >= logBytes || this.#isResting(subject)
  }

  /** Each attempt would fill the disk to its last byte. */
  #wouldFailAgain(subject: Subject): boolean {
    const failed = this.#tooLarge.get(subject)
    const { full, space } = this.#storage
    return full && failed?.index === subject.applied && space.freeBytes < failed.bytes
  }

  #isResting({ shard, applied }: Subject): boolean {
    const now = this.#clock.monotonic()
    const rest = this.#rests.get(shard)
    if (rest?.applied === applied) return now - rest.since >= REST_MS
    this.#rests.set(shard, { applied, since: now })
    return false
  }

  #step(taking: Taking, busyUpTo: (shard: ShardId) => Index): void {
    const { reader, draft } = taking
    const since = this.#clock.monotonic()
    const bytesMax = draft.writtenBytes + STEP_BYTES
    this.#writing = true
    for (let isOver = false; !isOver;) {
      const holes: Hole[] = []
      const chunk = reader.next(limits.snapshotChunkBytes, holes)
      if (chunk === null) {
        taking.spentMs += this.#clock.monotonic() - since
        this.#commit(taking, error => this.#end(taking, error, busyUpTo))
        return
      }
      draft.add(chunk, holes)
      isOver =
        draft.size < LARGE_BYTES ||
        draft.writtenBytes >= bytesMax ||
        this.#clock.monotonic() - since >= STEP_MS
    }
    taking.spentMs += this.#clock.monotonic() - since
    draft.flush(error => {
      this.#writing = false
      if (error !== null) this.#end(taking, error, busyUpTo)
      this.#schedule()
    })
  }

  /** The log before the snapshot will go, so the extents that it names must be on disk first. */
  #commit(taking: Taking, done: (error: Error | null) => void): void {
    const { subject, reader, draft } = taking
    const { keeper } = subject.machine
    if (!keeper) draft.commit(done)
    else
      keeper.whenWritten(reader.extents ?? [], error => (error ? done(error) : draft.commit(done)))
  }

  #end(taking: Taking, error: Error | null, busyUpTo: (shard: ShardId) => Index): void {
    const { subject, meta, draft } = taking
    const { size: bytes, writtenBytes } = draft
    const { shard } = subject
    this.#writing = false
    this.#taking = null
    taking.reader.close()
    if (error !== null) {
      if (error instanceof DiskError && error.full)
        this.#tooLarge.set(subject, { index: meta.index, bytes: writtenBytes })
      draft.abort()
      this.#wanted.add(shard)
      this.#fail(shard, error)
      return
    }
    this.#lastCosts.set(shard, costOf(taking))
    // A newer snapshot from the leader may have replaced the log meanwhile, or be about to.
    // If this one were recorded after it, acknowledged entries would be lost.
    if (subject.installed >= meta.index) {
      this.#storage.snapshots.dropOlder(shard, subject.installed)
      this.#onEnd(shard, subject.installed)
      return
    }
    const write = { shard, hardState: null, entries: [], snapshot: meta }
    this.#recording.add(taking)
    this.#persist({
      write,
      done: () => {
        this.#recording.delete(taking)
        this.#logger.info({ shard, index: meta.index, bytes, writtenBytes }, 'snapshot taken')
        this.#compact(taking, busyUpTo(shard))
        this.#storage.snapshots.dropOlder(shard, meta.index)
        this.#onEnd(shard, meta.index)
      },
    })
    this.#schedule()
  }

  #fail(shard: ShardId, error: Error): void {
    this.#notBefore = this.#clock.monotonic() + RETRY_MS
    this.#logger.warn({ shard, error: error.message }, 'a snapshot could not be written')
    this.#onEnd(shard, null)
  }

  /** Drops the log before the snapshot, except its tail and what a transfer in progress will need. */
  #compact(taking: Taking, neededFrom: Index): void {
    const { subject, meta } = taking
    const log = this.#storage.shard(subject.shard)
    const tail = log.stored.tailFrom(meta.index, this.#options.tailBytes)
    const upTo = Math.min(meta.index, neededFrom, tail - 1)
    if (upTo >= log.firstIndex()) this.#storage.compact(subject.shard, upTo)
  }
}

function costOf({ draft, spentMs, subject }: Taking): Cost {
  const { ownBytes, writtenBytes } = draft
  const ownMs = ownBytes === writtenBytes ? spentMs : (spentMs * ownBytes) / writtenBytes
  const ms = Math.max(ownMs, ownBytes / DISK_BYTES_PER_MS)
  return { bytes: ownBytes, ms, lagMs: subject.msSinceSnapshot }
}
