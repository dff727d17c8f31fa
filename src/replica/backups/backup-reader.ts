// Reads the logs and snapshots of this node for the backup agent (docs/internals/backup.md). It changes nothing.

import type { Clock, Timer } from '../../base/clock.ts'
import { COMPACTED, NO_SNAPSHOT, NOT_LEADER } from '../../base/error-texts.ts'
import type { ExtentName, FilesRead } from '../../base/extent.ts'
import type { Index, Ms, ShardId, Term } from '../../base/types.ts'
import type { Entry, SnapshotMeta } from '../../raft/message.ts'
import { asDiskError } from '../../storage/disk.ts'
import type { SnapshotFile } from '../../storage/snapshot-file.ts'
import type { Storage } from '../../storage/storage.ts'
import type { Replica } from '../replica.ts'
import { BaseExtents } from './base-bytes.ts'
import { entryHead } from './log-bytes.ts'

/** So much is copied in one turn. */
const READ_BYTES = 1024 * 1024
/** Reads of the disk at a time. An agent has one for the log, and one for a snapshot. */
const READS_MAX = 4
const FILES_MAX = 4
/** A snapshot stays readable for so long after each read, even if a newer one replaces it. */
const KEPT_MS: Ms = 60_000
/** A replaced snapshot takes disk space while it is open. */
const KEPT_AT_END_MS: Ms = 5_000
const RATE_PAUSE_MS: Ms = 20
const EXTENT_PAUSE_MS: Ms = 1
/** Less than the agent waits for an answer. */
const RATE_WAIT_MS_MAX: Ms = 2_000
const TERM_BYTES = 8

const BUSY = 'TRYAGAIN this node has too many reads for backups'

export type ShardEnd = {
  readonly index: Index
  readonly term: Term
  readonly digest: number
  readonly time: Ms
}

/** Index 0: the shard has no snapshot, so its log is whole. */
export type SnapshotFacts = { readonly index: Index; readonly term: Term; readonly bytes: number }

/** A result, or the text of an error reply. Null: `done` gets one of them later. */
export type Outcome<T> = T | string | null
type Done<T> = (outcome: T | string) => void

type ReaderPorts = {
  readonly clock: Clock
  readonly storage: Storage
  readonly replicas: ReadonlyMap<ShardId, Replica<unknown>>
  readonly wantSnapshot: (shard: ShardId) => void
  readonly readExtents: (extents: readonly ExtentName[]) => FilesRead
  /** Takes bytes from the rate that copies share. @returns false: they must wait */
  readonly spend: (bytes: number) => boolean
}

type OpenFile = {
  readonly file: SnapshotFile
  readonly extents: BaseExtents
  timer: Timer | null
  reads: number
}

export class BackupReader {
  readonly #ports: ReaderPorts
  /** By `shard/index`, the longest unused first. */
  readonly #files = new Map<string, OpenFile>()
  #reads = 0

  constructor(ports: ReaderPorts) {
    this.#ports = ports
  }

  /** The end of the log, by a read of the leader. So it has every write that was acknowledged before. */
  end(shard: ShardId, done: Done<ShardEnd>): Outcome<ShardEnd> {
    const replica = this.#sound(shard)
    if (typeof replica === 'string') return replica
    const notLeader = NOT_LEADER.text(shard)
    const run = (time: Ms): ShardEnd => {
      const index = replica.applied
      const term = Number(this.#ports.storage.shard(shard).term(index))
      return { index, term, digest: replica.machine.digest(), time: Math.floor(time) }
    }
    const requester = {
      closed: false,
      answer: (_tag: number, end: unknown) => done(end as ShardEnd),
      fail: () => done(notLeader),
    }
    return replica.requests.read(requester, 0, { run }, false) === null ? null : notLeader
  }

  /**
   * The term of entry `from - 1` as u64, then applied entries up to `to` (log-bytes.ts). A large first one is cut.
   *
   * @param offset bytes of the first entry that are left out
   */
  log(shard: ShardId, from: Index, to: Index, offset: number, done: Done<Buffer>): Outcome<Buffer> {
    const replica = this.#sound(shard)
    if (typeof replica === 'string') return replica
    const log = this.#ports.storage.shard(shard)
    if (from < log.firstIndex()) return COMPACTED.text(log.firstIndex() - 1)
    // A snapshot of the leader is applied before it replaces the log, whose last entries may not be committed.
    const isInstalling = replica.installed > (log.state.snapshot?.meta.index ?? 0)
    const end = Math.min(to, replica.applied) + 1
    if (from >= end || isInstalling) return `TRYAGAIN entry ${from} is not applied here`
    const entries = log.entries(from, end, READ_BYTES)
    if (typeof entries !== 'string') return logBytes(Number(log.term(from - 1)), entries, offset)
    if (this.#reads >= READS_MAX) return BUSY
    this.#reads += 1
    log.stored.fetch(from, end, READ_BYTES, error => {
      this.#reads -= 1
      settle(
        error === null ? this.log(shard, from, to, offset, done) : `ERR ${error.message}`,
        done,
      )
    })
    return null
  }

  /** Opens the newest snapshot. If that is before `wanted`, it asks for another one, and refuses meanwhile. */
  base(shard: ShardId, wanted: Index): SnapshotFacts | string {
    const replica = this.#sound(shard)
    if (typeof replica === 'string') return replica
    const { storage, wantSnapshot } = this.#ports
    const newest = storage.shard(shard).snapshot()
    if ((typeof newest === 'string' ? 0 : newest.index) < wanted) {
      if (replica.applied >= wanted) wantSnapshot(shard)
      return NO_SNAPSHOT.text(shard, wanted)
    }
    if (typeof newest === 'string') return { index: 0, term: 0, bytes: 0 }
    const name = `${shard}/${newest.index}`
    const open = this.#files.get(name) ?? this.#open(replica, newest)
    if (typeof open === 'string') return open
    this.#closeAfter(KEPT_MS, name, open)
    return { index: newest.index, term: newest.term, bytes: open.file.size + open.extents.size }
  }

  /** Some bytes of a base (base-bytes.ts) that `base` has opened. */
  state(
    shard: ShardId,
    index: Index,
    offset: number,
    done: Done<Buffer>,
    waitedMs = 0,
  ): Outcome<Buffer> {
    const { clock, spend } = this.#ports
    const name = `${shard}/${index}`
    const open = this.#files.get(name)
    if (open === undefined) return `ERR snapshot ${name} is not open`
    const { file, extents } = open
    const size = file.size + extents.size
    if (offset >= size) return `ERR snapshot ${name} has ${size} bytes`
    this.#closeAfter(KEPT_MS, name, open)
    if (this.#reads >= READS_MAX || waitedMs > RATE_WAIT_MS_MAX) return BUSY
    const againAfter = (ms: Ms): null => {
      this.#reads += 1
      clock.after(ms, () => {
        this.#reads -= 1
        settle(this.state(shard, index, offset, done, waitedMs + ms), done)
      })
      return null
    }
    if (offset >= file.size) {
      if (!this.#ports.replicas.has(shard)) return `ERR shard ${shard} has left this node`
      const bytes = extents.poll(offset - file.size)
      if (bytes === null) return againAfter(EXTENT_PAUSE_MS)
      // After TRYAGAIN the agent would ask this node for ever.
      if (typeof bytes === 'string') return `ERR ${bytes.replace(/^TRYAGAIN /, '')}`
      if (!spend(bytes.length)) return againAfter(RATE_PAUSE_MS)
      if (offset + bytes.length === size) this.#closeAfter(KEPT_AT_END_MS, name, open)
      return bytes
    }
    const length = Math.min(READ_BYTES, file.size - offset)
    if (!spend(length)) return againAfter(RATE_PAUSE_MS)
    this.#reads += 1
    open.reads += 1
    file.read(offset, length, (error, bytes) => {
      this.#reads -= 1
      open.reads -= 1
      if (offset + length === size) this.#closeAfter(KEPT_AT_END_MS, name, open)
      done(error === null ? bytes : `ERR ${error.message}`)
    })
    return null
  }

  #open({ shard, machine }: Replica<unknown>, meta: SnapshotMeta): OpenFile | string {
    const [oldest] = this.#files
    if (this.#files.size >= FILES_MAX && oldest?.[1].reads === 0) this.#close(oldest[0], oldest[1])
    try {
      const { storage, readExtents } = this.#ports
      const file = this.#files.size < FILES_MAX ? storage.snapshots.open(shard, meta) : null
      if (file === null) return BUSY
      const held = machine.keeper?.holdRecorded() ?? null
      const extents = new BaseExtents(held, readExtents, READ_BYTES)
      return { file, extents, timer: null, reads: 0 }
    } catch (error) {
      return `ERR ${asDiskError(error).message}`
    }
  }

  #closeAfter(ms: Ms, name: string, open: OpenFile): void {
    this.#files.delete(name)
    this.#files.set(name, open)
    open.timer?.cancel()
    open.timer = this.#ports.clock.after(ms, () =>
      open.reads > 0 ? this.#closeAfter(KEPT_MS, name, open) : this.#close(name, open),
    )
  }

  #close(name: string, { timer, file, extents }: OpenFile): void {
    this.#files.delete(name)
    timer?.cancel()
    file.close()
    extents.close()
  }

  #sound(shard: ShardId): Replica<unknown> | string {
    const replica = this.#ports.replicas.get(shard)
    if (replica === undefined) return `TRYAGAIN this node has no replica of shard ${shard}`
    return replica.isDamaged ? `TRYAGAIN the replica of shard ${shard} here is damaged` : replica
  }
}

function settle<T>(outcome: Outcome<T>, done: Done<T>): void {
  if (outcome !== null) done(outcome)
}

function logBytes(termBefore: Term, entries: readonly Entry[], offset: number): Buffer {
  const term = Buffer.allocUnsafe(TERM_BYTES)
  term.writeBigUInt64LE(BigInt(termBefore))
  const parts: Uint8Array[] = [term]
  for (const entry of offset === 0 ? entries : entries.slice(0, 1)) {
    const head = entryHead(entry)
    const from = Math.max(0, offset - head.length)
    parts.push(head.subarray(offset), entry.data.subarray(from, from + READ_BYTES))
  }
  return Buffer.concat(parts)
}
