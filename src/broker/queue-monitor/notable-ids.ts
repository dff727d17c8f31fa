// The queues whose ids get metrics: a bounded number, those with the most memory first. Their streams may be gone.

import { bareKey, type Database, databaseOf } from '../../base/database.ts'
import { idsOf, type JobIds, notableIds } from '../../machine/queue-monitor/job-ids.ts'
import { IDS_UNITS } from './job-figures.ts'
import type { ShardTracker } from './shard-tracker.ts'
import type { ReportSlicer, Sliced } from './slices.ts'
import { byName, Top } from './top.ts'

export type QueueIds = { readonly database: Database; readonly key: string; readonly ids: JobIds }

function byMemory(a: QueueIds, b: QueueIds): number {
  return b.ids.memoryBytes - a.ids.memoryBytes || byName(a.key, b.key)
}

/** @param chosen the qualified keys that have other metrics. They compete too, however few ids they have */
export function* queuesWithIds(
  trackers: readonly ShardTracker[],
  chosen: readonly string[],
  count: number,
  slicer: ReportSlicer,
): Sliced<readonly QueueIds[]> {
  const top = new Top(count, byMemory)
  for (const { keyspace, streams, unworked } of trackers) {
    const database = keyspace.number
    const keys = new Set(Array.from(notableIds(keyspace), ([key]) => key))
    for (const qualified of chosen) {
      const key = bareKey(qualified)
      const isQueue = Boolean(streams.get(key)?.stream.queue) || unworked.isListed(key)
      if (isQueue && databaseOf(qualified) === database) keys.add(key)
    }
    if (slicer.spend(chosen.length)) yield
    for (const key of keys) {
      const ids = idsOf(keyspace, key)
      if (ids.count > 0) top.offer({ database, key, ids })
      if (slicer.spend(IDS_UNITS)) yield
    }
  }
  return top.first()
}
