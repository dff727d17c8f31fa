// One shard's part of the write-ahead log, as Raft and its host see it.
//
// Everything here is durable: the storage changes a ShardLog when a batch is on disk, not before. Raft gets
// any term at once. It gets data for entries in memory only (stored-entries.ts). For others the answer is
// 'not-now': the host calls `fetch`, then Raft asks again.

import { assert } from '../base/assert.ts'
import { nodeOf, type ReplicaId } from '../base/replica-id.ts'
import type { Index, NodeId, ShardId, Term } from '../base/types.ts'
import type {
  ConfState,
  Entry,
  HardState,
  LogStorage,
  Missing,
  SnapshotMeta,
} from '../raft/message.ts'
import type { DiskFile } from './disk.ts'
import type { SnapshotNote } from './record.ts'
import { type Damage, EMPTY_STATE, type StoredShardState, worse } from './shard-state.ts'
import { StoredEntries } from './stored-entries.ts'

/** What a shard's log needs of the write-ahead log that it is part of. */
export interface ShardHost {
  /** The open file of a segment, or null if it was removed. */
  segmentFile(segment: number): DiskFile | null
  /** The shard's state changed without a write. The next batch must contain it. */
  stateChanged(shard: ShardId): void
}

export class ShardLog implements LogStorage {
  readonly shard: ShardId
  /** The entries. Only recovery and the storage's own writes change them. */
  readonly stored: StoredEntries
  readonly #host: ShardHost
  /** For the newest replica of each node: the highest committed entry that it is known to have acknowledged. */
  readonly #acknowledged = new Map<ReplicaId, Index>()
  /** Whether #acknowledged has something that no batch contains yet. */
  #hasNewAcknowledged = false
  /**
   * Everything but the entries. Its `last` is out of date: `stored.last` counts.
   *
   * Invariant: start.index + 1 = stored.first; snapshot index >= start.index, unless damaged.
   */
  #state: StoredShardState = EMPTY_STATE

  constructor(shard: ShardId, cacheBytes: number, host: ShardHost) {
    this.shard = shard
    this.#host = host
    this.stored = new StoredEntries(shard, cacheBytes, segment => host.segmentFile(segment))
  }

  // LogStorage: what Raft reads.

  initialState(): { readonly hardState: HardState; readonly conf: ConfState } {
    return { hardState: this.#state.hardState, conf: this.#state.conf }
  }

  entries(low: Index, high: Index, bytesMax: number): readonly Entry[] | Missing {
    if (low < this.stored.first) return 'compacted'
    if (low > this.stored.last || high > this.stored.last + 1) return 'unavailable'
    return this.stored.cached(low, high, bytesMax) ?? 'not-now'
  }

  term(index: Index): Term | Missing {
    if (this.stored.has(index)) return this.stored.term(index)
    const { start } = this.#state
    if (index === start.index) return start.term
    return index < start.index ? 'compacted' : 'unavailable'
  }

  firstIndex(): Index {
    return this.stored.first
  }

  lastIndex(): Index {
    return this.stored.last
  }

  snapshot(): SnapshotMeta | Missing {
    return this.#state.snapshot?.meta ?? 'not-now'
  }

  // What the host reads.

  /** The hard state on disk. Raft's own commit index may be higher (raft.md 3.6). */
  get hardState(): HardState {
    return this.#state.hardState
  }

  /** Index of the last configuration change that initialState() includes. */
  get confIndex(): Index {
    return this.#state.confIndex
  }

  /** Why this replica must not vote or acknowledge until it is repaired (raft.md 8). Null: it is sound. */
  get damaged(): string | null {
    return this.#state.damaged
  }

  /** The kind of damage. Null: the replica is sound. */
  get damage(): Damage | null {
    return this.#state.damage
  }

  /** Generation of the replica that this log belongs to. */
  get generation(): number {
    return this.#state.generation
  }

  /** Durable with the next batch, before its writes. */
  setGeneration(generation: number): void {
    this.#state = { ...this.#state, generation }
    this.#host.stateChanged(this.shard)
  }

  get state(): StoredShardState {
    return { ...this.#state, last: this.stored.last }
  }

  /** The highest committed entry that `replica` is known to have acknowledged. 0: none is known. */
  acknowledgedBy(replica: ReplicaId): Index {
    return this.#acknowledged.get(replica) ?? 0
  }

  /** The newest replica on `node` that is known to have acknowledged anything, or else its first one. */
  newestOn(node: NodeId): ReplicaId {
    for (const replica of this.#acknowledged.keys()) if (nodeOf(replica) === node) return replica
    return node
  }

  /** @param acknowledged replica, index, replica, index, ... */
  noteAcknowledged(acknowledged: readonly number[]): void {
    for (let i = 0; i < acknowledged.length; i += 2) {
      const [replica = 0, index = 0] = acknowledged.slice(i, i + 2)
      if (index <= this.acknowledgedBy(replica)) continue
      const known = this.newestOn(nodeOf(replica))
      if (known > replica) continue
      if (known < replica) this.#acknowledged.delete(known)
      this.#acknowledged.set(replica, index)
      this.#hasNewAcknowledged = true
    }
  }

  /**
   * What a batch must say about acknowledgements of other nodes, in the form of `noteAcknowledged`.
   *
   * @param all also if earlier batches contain all of it, as at the beginning of a segment
   * @returns null if there is nothing to say
   */
  takeAcknowledged(all: boolean): readonly number[] | null {
    if (this.#acknowledged.size === 0 || !(all || this.#hasNewAcknowledged)) return null
    this.#hasNewAcknowledged = false
    return [...this.#acknowledged].flat()
  }

  /** Notes the configuration after the entry `applied` was applied. Durable with the next batch. */
  setConf(conf: ConfState, applied: Index): void {
    assert(applied <= this.stored.last, 'only durable entries are applied')
    this.#state = { ...this.#state, conf, confIndex: applied }
    this.#host.stateChanged(this.shard)
  }

  // What the storage changes once it is durable.

  setHardState(hardState: HardState): void {
    this.#state = { ...this.#state, hardState }
  }

  /**
   * Records a snapshot.
   *
   * @param replacesLog whether the log starts anew after the snapshot, because it did not have the snapshot's
   *   last entry. The record says so: recovery may begin at a later segment and could not find out.
   */
  setSnapshot(snapshot: SnapshotNote, replacesLog: boolean): void {
    const { index, term, conf } = snapshot.meta
    const confIndex = Math.max(index, this.#state.confIndex)
    this.#state = {
      ...this.#state,
      snapshot,
      confIndex,
      conf: index >= this.#state.confIndex ? conf : this.#state.conf,
    }
    if (replacesLog) this.#restartAfter(index, term)
  }

  /** Removes the entries up to and including `index`. The term of that entry is kept (raft.md 4.4). */
  compact(index: Index): void {
    if (index <= this.#state.start.index) return
    const term = this.term(index)
    assert(typeof term === 'number', () => `shard ${this.shard}: compacting to ${index}: ${term}`)
    this.#state = { ...this.#state, start: { index, term } }
    this.stored.dropUpTo(index)
    assert(this.stored.first === index + 1, 'a log begins after its start index')
    this.#host.stateChanged(this.shard)
  }

  /**
   * @param reason null: the replica is repaired
   * @param kind an earlier, worse kind of damage stays
   */
  setDamaged(reason: string | null, kind: Damage = 'lost'): void {
    const damage = reason === null ? null : worse(this.#state.damage, kind)
    this.#state = { ...this.#state, damaged: reason, damage }
    this.#host.stateChanged(this.shard)
  }

  // What only recovery does, and the reload of a replica.

  /** Takes the shard's state from a state record. */
  restore(state: StoredShardState): void {
    const { index, term } = state.start
    const isInside = index === this.#state.start.index || this.stored.has(index)
    if (isInside) this.stored.dropUpTo(index)
    else this.#restartAfter(index, term)
    this.stored.resizeTo(state.last)
    this.#state = state
  }

  /** Moves the commit index into the log, and up to the snapshot at least (raft.md 3.8). */
  clampCommit(): void {
    const { hardState, snapshot, start } = this.#state
    const lowest = Math.max(start.index, snapshot?.meta.index ?? 0)
    const inside = Math.max(lowest, Math.min(hardState.commit, this.stored.last))
    if (inside !== hardState.commit) this.setHardState({ ...hardState, commit: inside })
  }

  /** Removes all entries and the snapshot. The term, the vote and the configuration stay. */
  clear(): void {
    const { hardState } = this.#state
    this.#state = { ...this.#state, snapshot: null, hardState: { ...hardState, commit: 0 } }
    this.#restartAfter(0, 0)
  }

  /** Removes all entries. The next one will be `index + 1`. */
  #restartAfter(index: Index, term: Term): void {
    this.#state = { ...this.#state, start: { index, term } }
    this.stored.restartAt(index + 1)
  }
}
