// The totals of the keys that a user sees in some shards.

import { getOrMake } from '../../base/get-or-make.ts'
import type { Ms } from '../../base/types.ts'
import type { RateMeter } from '../../machine/queue-monitor/rate-meter.ts'
import { type Counts, eachQueue } from './census.ts'
import { ALL_KEYS, type KeyVisibility } from './key-visibility.ts'
import { isCounted, listedCount, memberOf } from './partition-keys.ts'
import type { ShardTracker } from './shard-tracker.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { NEVER } from './survey.ts'

/** Key visibilities for which a shard keeps figures. */
const VISIBILITIES_MAX = 64
/** In a shard with more keys, the streams and lists that a user sees are not counted at every request. */
const COUNTED_ALWAYS_MAX = 2_000
/** The next count waits this long for each key, which is some thousand times the work. */
const COUNT_PAUSE_MS: Ms = 0.5

export class GroupSums {
  groups = 0
  /** Without the groups of partitions. */
  stuck = 0
  lag = 0
  pending = 0
  deadLetters = 0
  /** The earliest last delivery of an entry that a consumer has. */
  oldestAt: Ms = NEVER

  add(other: GroupSums): void {
    this.groups += other.groups
    this.stuck += other.stuck
    this.lag += other.lag
    this.pending += other.pending
    this.deadLetters += other.deadLetters
    this.oldestAt = Math.min(this.oldestAt, other.oldestAt)
  }

  oldestPendingMs(now: Ms): Ms | null {
    return this.oldestAt === NEVER ? null : Math.max(0, now - this.oldestAt)
  }
}

/** The figures of one key visibility in one shard, each with the revision that it was made of. */
type Kept = {
  groups?: { readonly revision: number; readonly sums: GroupSums }
  counts?: Counts & { readonly revision: number; readonly at: Ms }
}

const kept = new WeakMap<ShardTracker, Map<string, Kept>>()

function keptFor(tracker: ShardTracker, { id }: KeyVisibility): Kept {
  const byVisibility = getOrMake(kept, tracker, () => new Map<string, Kept>())
  if (byVisibility.size >= VISIBILITIES_MAX && !byVisibility.has(id)) byVisibility.clear()
  return getOrMake(byVisibility, id, () => ({}))
}

function* groupSumsOf(
  tracker: ShardTracker,
  visibility: KeyVisibility,
  slicer: ReportSlicer,
): Sliced<GroupSums> {
  const own = keptFor(tracker, visibility)
  const { revision } = tracker
  if (own.groups?.revision === revision) return own.groups.sums
  const sums = new GroupSums()
  // Groups may share a dead-letter stream.
  const deadKeys = new Set<string | null>()
  for (const { key, groups, partition } of tracker.streams.values()) {
    if (slicer.spend(visibility.cost(key) + groups.length)) yield
    if (!visibility.sees(key)) continue
    if (isCounted(partition, visibility)) sums.groups += groups.length
    for (const row of groups) {
      sums.stuck += Number(row.isStuck && partition === null)
      sums.lag += row.lag
      sums.pending += row.pending
      sums.oldestAt = Math.min(sums.oldestAt, row.survey.oldestAt)
      if (row.dead === 0 || deadKeys.has(row.deadKey)) continue
      deadKeys.add(row.deadKey)
      sums.deadLetters += row.dead
    }
  }
  own.groups = { revision, sums }
  return sums
}

export function* sumGroups(
  trackers: readonly ShardTracker[],
  visibility: KeyVisibility,
  slicer: ReportSlicer,
): Sliced<GroupSums> {
  const sums = new GroupSums()
  for (const tracker of trackers) sums.add(yield* groupSumsOf(tracker, visibility, slicer))
  return sums
}

export function* countQueues(
  tracker: ShardTracker,
  visibility: KeyVisibility,
  now: Ms,
  slicer: ReportSlicer,
): Sliced<Counts> {
  if (!tracker.census.isWhole) yield* tracker.settle()
  if (visibility === ALL_KEYS) return tracker.census
  const own = keptFor(tracker, visibility)
  const { revision } = tracker.census
  const { stored } = tracker.keyspace
  const pause = stored <= COUNTED_ALWAYS_MAX ? 0 : stored * COUNT_PAUSE_MS
  const known = own.counts
  if (known !== undefined && (known.revision === revision || Math.abs(now - known.at) < pause))
    return known
  const counts = { streams: 0, lists: 0, revision, at: now }
  yield* eachQueue(tracker.keyspace, slicer, record => {
    const { key, value } = record
    if (
      visibility.sees(key) &&
      listedCount(record) === 0 &&
      isCounted(memberOf(record), visibility)
    )
      counts[value.type === 'stream' ? 'streams' : 'lists'] += 1
    return visibility.cost(key)
  })
  own.counts = counts
  return counts
}

export type Rates = { writeRate: number; deliveryRate: number }

/** Entries per second: now, or in the last step. */
type RateOf = (flow: RateMeter) => number

function* writesOf(
  { changes }: ShardTracker,
  visibility: KeyVisibility,
  rateOf: RateOf,
  slicer: ReportSlicer,
): Sliced<number> {
  if (visibility === ALL_KEYS) return rateOf(changes.writes)
  let sum = 0
  for (const [key, flow] of changes.writesByKey) {
    if (visibility.sees(key)) sum += rateOf(flow)
    if (slicer.spend(visibility.cost(key))) yield
  }
  return sum
}

function* deliveriesOf(
  tracker: ShardTracker,
  visibility: KeyVisibility,
  rateOf: RateOf,
  slicer: ReportSlicer,
): Sliced<number> {
  const all = rateOf(tracker.changes.deliveries)
  if (visibility === ALL_KEYS || all === 0) return all
  let sum = 0
  for (const { key, groups } of tracker.streams.values()) {
    if (visibility.sees(key))
      for (const { group } of groups)
        sum += group.deliveries === null ? 0 : rateOf(group.deliveries)
    if (slicer.spend(visibility.cost(key) + groups.length)) yield
  }
  return sum
}

export function* sumRates(
  trackers: readonly ShardTracker[],
  visibility: KeyVisibility,
  rateOf: RateOf,
  slicer: ReportSlicer,
): Sliced<Rates> {
  const rates = { writeRate: 0, deliveryRate: 0 }
  for (const tracker of trackers) {
    rates.writeRate += yield* writesOf(tracker, visibility, rateOf, slicer)
    rates.deliveryRate += yield* deliveriesOf(tracker, visibility, rateOf, slicer)
  }
  return rates
}
