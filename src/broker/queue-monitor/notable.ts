// The streams, lists and groups that get metrics and a history of their own: a bounded number, chosen without a walk.
// notable-partitions.ts chooses among partitioned queues.

import type { Database } from '../../base/database.ts'
import type { Ms } from '../../base/types.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import type { QueueChanges } from '../../machine/queue-monitor/queue-changes.ts'
import { queueAt } from './census.ts'
import { isOfPartitioned } from './partition-keys.ts'
import { CAUSES } from './reports.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { byName, Top } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'
import type { TrackedStream } from './tracked-stream.ts'

/** Keys that each step of the history chooses, and as many groups. */
export const CHOSEN_EACH = 100
const KEY_UNITS = 6

export type RankedKey = {
  readonly database: Database
  readonly key: string
  readonly rate: number
  readonly length: number
}

/** The most written first, then the longest. */
export function byActivity(a: RankedKey, b: RankedKey): number {
  return b.rate - a.rate || b.length - a.length || byName(a.key, b.key)
}

/** The notable streams and lists of one shard. A key competes when a walk finds it and when it is written to. */
export class Notable {
  /** The keys of the last choice, best first. */
  chosen: readonly RankedKey[] = []
  readonly #keyspace: Keyspace
  readonly #changes: QueueChanges

  constructor(keyspace: Keyspace, changes: QueueChanges) {
    this.#keyspace = keyspace
    this.#changes = changes
  }

  *choose(count: number, now: Ms, slicer: ReportSlicer): Sliced {
    const top = new Top(Math.max(count, CHOSEN_EACH), byActivity)
    const { writesByKey } = this.#changes
    const database = this.#keyspace.number
    const offer = (key: string, rate: number): boolean => {
      const queue = queueAt(this.#keyspace, key)
      const isSpent =
        queue !== null &&
        !isOfPartitioned({ key, value: queue }) &&
        top.offer({ database, key, rate, length: queue.length }, slicer)
      return isSpent || slicer.spend(KEY_UNITS)
    }
    for (const { key } of this.chosen) if (!writesByKey.has(key) && offer(key, 0)) yield
    for (const [key, flow] of writesByKey) if (offer(key, flow.rate(now))) yield
    this.chosen = top.first()
  }
}

type RankedGroup = { readonly row: TrackedGroup; readonly rank: number; readonly rate: number }

function byNeed(a: RankedGroup, b: RankedGroup): number {
  return (
    a.rank - b.rank ||
    b.rate - a.rate ||
    b.row.lag - a.row.lag ||
    byName(a.row.key, b.row.key) ||
    byName(a.row.name, b.row.name)
  )
}

/** Groups with the worst findings first, then those that deliver most, then those with the largest lag. */
export function* notableGroups(
  shards: readonly { readonly streams: ReadonlyMap<string, TrackedStream> }[],
  count: number,
  now: Ms,
  slicer: ReportSlicer,
): Sliced<readonly TrackedGroup[]> {
  const top = new Top(count, byNeed)
  for (const { streams } of shards)
    for (const { groups, partition } of streams.values())
      for (const row of partition === null ? groups : []) {
        const rank = row.problems[0]?.rank ?? CAUSES.length
        if (top.offer({ row, rank, rate: row.rate(now) }, slicer)) yield
      }
  return top.first().map(({ row }) => row)
}
