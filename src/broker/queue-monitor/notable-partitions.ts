// The partitioned queues and their groups that get metrics and a history.
//
// A sum needs all partitions, so the nodes must choose alike. They go by name, since each sees other activity.

import type { Database } from '../../base/database.ts'
import { getOrMake } from '../../base/get-or-make.ts'
import { ALL_KEYS } from './key-visibility.ts'
import { eachMember, groupsOf, type Located } from './members.ts'
import type { ShardTracker } from './shard-tracker.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { byName, Top } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'

const ITEM_UNITS = 10

/** All that this node has of one stream or group, in the order of the names. */
export type Bundles<T> = {
  readonly first: readonly (readonly T[])[]
  /** The items of all bundles, also of those that are not among the first. */
  readonly total: number
}

type Notable = {
  readonly streams: Bundles<Located>
  readonly groups: Bundles<TrackedGroup>
  /** Groups that are stuck in a partition on this node. */
  readonly stuck: number
}

function idOf(database: Database, queue: string, rest: string): string {
  return `${database} ${queue}{}${rest}`
}

function* firstOf<T>(
  byId: Map<string, T[]>,
  count: number,
  slicer: ReportSlicer,
): Sliced<Bundles<T>> {
  const top = new Top<string>(count, byName)
  let total = 0
  for (const [id, items] of byId) {
    total += items.length
    if (top.offer(id, slicer)) yield
  }
  return { first: top.first().map(id => byId.get(id) ?? []), total }
}

/** @param count bundles of each kind */
export function* notablePartitions(
  trackers: readonly ShardTracker[],
  count: number,
  slicer: ReportSlicer,
): Sliced<Notable> {
  const streams = new Map<string, Located[]>()
  const groups = new Map<string, TrackedGroup[]>()
  const stuck = new Set<string>()
  yield* eachMember({ trackers, slicer, visibility: ALL_KEYS }, {}, function* (member) {
    const { tracker, queue, rest } = member
    getOrMake(streams, idOf(tracker.keyspace.number, queue, rest), () => []).push(member)
    if (slicer.spend(ITEM_UNITS)) yield
    for (const row of groupsOf(member)) {
      const id = idOf(row.database, queue, row.name)
      getOrMake(groups, id, () => []).push(row)
      if (row.isStuck) stuck.add(id)
      if (slicer.spend(ITEM_UNITS)) yield
    }
  })
  return {
    streams: yield* firstOf(streams, count, slicer),
    groups: yield* firstOf(groups, count, slicer),
    stuck: stuck.size,
  }
}

/** The items of whole bundles, until there are `count`. */
export function itemsUpTo<T>({ first }: Bundles<T>, count: number): T[] {
  let left = count
  return first.flatMap(bundle => {
    if (left <= 0) return []
    left -= bundle.length
    return bundle
  })
}
