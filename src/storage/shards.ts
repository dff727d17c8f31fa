// The logs of all shards of a node, and what a batch must say about them besides their writes.
//
// A change without a write, such as a compaction, marks its shard as changed. The next batch then contains a
// state record of that shard.

import type { ShardId } from '../base/types.ts'
import type { BatchItem } from './batch-encoder.ts'
import type { DiskFile } from './disk.ts'
import type { Doubt } from './identity.ts'
import { ShardLog } from './shard-log.ts'
import { stageCarried } from './staged-write.ts'

/** A log whose entries begin so many segments back is copied into the new segment, if it is small. */
export const CARRY_SEGMENTS_MIN = 4
/** The part of a segment that one copied log may take. */
const CARRY_PART = 1 / 16

export type ShardsOptions = {
  readonly cacheBytesPerShard: number
  readonly segmentBytes: number
}

export class Shards {
  readonly #options: ShardsOptions
  readonly #segmentFile: (segment: number) => DiskFile | null
  #logs = new Map<ShardId, ShardLog>()
  /** Shards whose state the next batch must contain. */
  readonly #changed = new Set<ShardId>()
  /** Shards whose removal the next batch must contain. */
  #dropped: ShardId[] = []
  /** Why shards that the log does not name are damaged. Null: they are new. */
  #doubt: Doubt | null = null
  /** Whether the next batch must contain #doubt. */
  #tellsDoubt = false

  /** @param segmentFile gives the open file of a segment, or null if it was removed */
  constructor(options: ShardsOptions, segmentFile: (segment: number) => DiskFile | null) {
    this.#options = options
    this.#segmentFile = segmentFile
  }

  /** Makes an empty log, which is not one of the node's shards yet. For recovery. */
  make(shard: ShardId): ShardLog {
    return new ShardLog(shard, this.#options.cacheBytesPerShard, {
      segmentFile: this.#segmentFile,
      stateChanged: changed => {
        this.#changed.add(changed)
      },
    })
  }

  /**
   * Takes what recovery found.
   *
   * The first batch contains the state of every shard. Each segment must begin with these states, and those
   * of the current segment may be torn. That would show only after older segments are removed.
   */
  adopt(logs: Map<ShardId, ShardLog>, doubt: Doubt | null): void {
    this.#logs = logs
    this.#doubt = doubt
    this.#tellsDoubt = doubt !== null
    for (const shard of logs.keys()) this.#changed.add(shard)
  }

  /** All logs, in no particular order. */
  get all(): Iterable<ShardLog> {
    return this.#logs.values()
  }

  /** Shards with a log, in order. */
  get ids(): readonly ShardId[] {
    return [...this.#logs.keys()].sort((a, b) => a - b)
  }

  /** A shard's log, if it has one. */
  find(shard: ShardId): ShardLog | undefined {
    return this.#logs.get(shard)
  }

  /** A shard's log. It is made on first use. */
  get(shard: ShardId): ShardLog {
    let log = this.#logs.get(shard)
    if (log === undefined) {
      log = this.make(shard)
      this.#logs.set(shard, log)
      // The lost part of the log may have named this shard. Assume that it did: a needless repair is safe,
      // a second vote in a term is not.
      if (this.#doubt !== null) log.setDamaged(this.#doubt.reason, this.#doubt.damage)
    }
    return log
  }

  /** Removes a shard. Durable with the next batch. */
  drop(shard: ShardId): void {
    if (!this.#logs.delete(shard)) return
    this.#changed.delete(shard)
    this.#dropped.push(shard)
  }

  /** Marks all shards as damaged, also those that the log does not name. Durable with the next batch. */
  doubt(doubt: Doubt): void {
    this.#doubt ??= doubt
    this.#tellsDoubt = true
    for (const log of this.#logs.values()) log.setDamaged(log.damaged ?? doubt.reason, doubt.damage)
  }

  /** Whether something changed without a write. */
  get hasChanges(): boolean {
    return this.#changed.size > 0 || this.#dropped.length > 0
  }

  /** What the next batch must contain besides the shards' writes. */
  changes(): BatchItem[] {
    const items: BatchItem[] = this.#dropped.map(shard => ({ kind: 'drop', shard }))
    if (this.#tellsDoubt && this.#doubt !== null) items.push({ kind: 'node', ...this.#doubt })
    for (const shard of this.#changed) {
      const log = this.#logs.get(shard)
      if (log !== undefined) items.push({ kind: 'state', shard, state: log.state })
    }
    return items
  }

  /** What a new segment begins with: everything but entries, and the entries of small old logs. */
  segmentHead(currentSegment: number): BatchItem[] {
    const items: BatchItem[] = []
    if (this.#doubt !== null) items.push({ kind: 'node', ...this.#doubt })
    for (const log of this.#logs.values()) {
      items.push({ kind: 'state', shard: log.shard, state: log.state })
    }
    for (const item of this.acknowledgements(true)) items.push(item)
    for (const log of this.#logs.values()) {
      // Without this copy one idle shard would keep all segments since its last write.
      const oldest = log.stored.oldestSegment
      if (oldest === null || oldest > currentSegment - CARRY_SEGMENTS_MIN + 1) continue
      const entries = log.stored.whole(this.#options.segmentBytes * CARRY_PART)
      if (entries !== null) items.push(stageCarried(log, entries))
    }
    return items
  }

  /** What is known of other nodes' acknowledgements: what no batch contains yet, or `all`. */
  acknowledgements(all: boolean): BatchItem[] {
    const items: BatchItem[] = []
    for (const log of this.#logs.values()) {
      const acknowledged = log.takeAcknowledged(all)
      if (acknowledged !== null)
        items.push({ kind: 'acknowledged', shard: log.shard, acknowledged })
    }
    return items
  }

  /**
   * The changes are on their way to the disk. What changes from now on goes into the next batch.
   *
   * @returns the shards that were dropped
   */
  takeDropped(): readonly ShardId[] {
    const dropped = this.#dropped
    if (dropped.length > 0) this.#dropped = []
    this.#tellsDoubt = false
    if (this.#changed.size > 0) this.#changed.clear()
    return dropped
  }

  /**
   * The oldest segment that holds an entry of some log, or `currentSegment`. Null: no log was shortened and
   * no shard dropped since the last batch, so it is the same as before.
   */
  oldestNeeded(currentSegment: number): number | null {
    if (this.#changed.size === 0 && this.#dropped.length === 0) return null
    return this.oldestInUse(currentSegment)
  }

  /** The oldest segment that holds an entry of some log, or `currentSegment`. */
  oldestInUse(currentSegment: number): number {
    let needed = currentSegment
    for (const log of this.#logs.values()) {
      needed = Math.min(needed, log.stored.oldestSegment ?? needed)
    }
    return needed
  }
}
