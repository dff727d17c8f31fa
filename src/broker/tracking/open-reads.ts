// The reads of tracking clients whose replies have not left yet.
//
// A reply may wait for earlier ones, for the rest of its log entry, or travel from the leader. If its key changes
// meanwhile, the invalidation has to follow it: a client that got them the other way round would keep the old value.

import { getOrMake } from '../../base/get-or-make.ts'
import type { Slot } from '../../base/types.ts'
import type { Reply } from '../../machine/replies/reply.ts'
import type { ShardWatch } from './shard-watch.ts'
import type { TrackedRead, Tracker } from './tracker.ts'

export class OpenRead implements TrackedRead {
  readonly tracker: Tracker
  readonly keys: ReadonlySet<string>
  readonly slot: Slot
  /** Null: this node has no replica that would show it changes. */
  readonly watch: ShardWatch | null
  readonly sent: () => void
  changed: Set<string> | null = null
  /** The reply is an error that says nothing about the keys. */
  isRefused = false
  /** The number of breaks of `watch` before the reply was made. */
  #breaks: number

  constructor(
    { tracker, keys, slot, watch }: Pick<OpenRead, 'tracker' | 'keys' | 'slot' | 'watch'>,
    sent: () => void,
  ) {
    this.tracker = tracker
    this.keys = keys
    this.slot = slot
    this.watch = watch
    this.sent = sent
    this.#breaks = watch?.inspect() ?? 0
  }

  answered(reply: Reply, isFresh: boolean): void {
    this.isRefused = reply.kind === 'error' && !reply.text.startsWith('WRONGTYPE')
    if (!isFresh) return
    this.changed = null
    this.#breaks = this.watch?.inspect() ?? 0
  }

  /** Whether this node has seen all changes of the keys since the reply was made, and will see the next ones. */
  get isCovered(): boolean {
    return this.watch?.inspect() === this.#breaks && this.watch.covers(this.slot)
  }
}

export class OpenReads {
  readonly #byKey = new Map<string, Set<TrackedRead>>()

  has(key: string): boolean {
    return this.#byKey.has(key)
  }

  add(position: number, read: TrackedRead): void {
    read.tracker.reads.set(position, read)
    for (const key of read.keys) getOrMake(this.#byKey, key, () => new Set()).add(read)
  }

  remove(tracker: Tracker, position: number): void {
    const read = tracker.reads.get(position)
    if (read === undefined) return
    tracker.reads.delete(position)
    for (const key of read.keys) {
      const reads = this.#byKey.get(key)
      reads?.delete(read)
      if (reads?.size === 0) this.#byKey.delete(key)
    }
  }

  /** `key` has changed. @param spared a client that does not want to know */
  change(key: string, spared: Tracker | null): void {
    const reads = this.#byKey.get(key)
    if (reads === undefined) return
    for (const read of reads) {
      if (read.tracker === spared) continue
      read.changed ??= new Set()
      read.changed.add(key)
    }
  }
}
