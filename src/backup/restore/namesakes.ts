// Keeps a schedule of the backup out if the live queue has a newer one with its name in another partition.
//
// A join settles this only within one partition, and a schedule's `order` may have changed since the backup.

import { partitionKeysOf, partitionOfKey } from '../../base/partitions.ts'
import { scheduleEntry, streamFacts } from '../../load/target.ts'
import { laterKeyOf } from '../../machine/stream/delivery/companions.ts'
import { deliveryOf } from '../../machine/stream/delivery/due-entries.ts'
import { Stream } from '../../machine/stream/stream.ts'
import { compareIds, type StreamId } from '../../machine/stream/stream-id.ts'
import { inOrder } from '../store/in-order.ts'
import { detached } from './past-keys.ts'
import type { Placed, Target } from './placed.ts'
import { QUESTIONS_AT_ONCE } from './placement.ts'

/** @param later the stream of a queue's delayed jobs */
export function dropSchedule(later: Stream, id: StreamId): void {
  deliveryOf(later).ends.remove(id)
  later.delete(id)
}

/** @returns `key`, or a copy of it without the schedules that the live queue has replaced */
export async function withoutNamesakes(key: Placed, target: Target): Promise<Placed> {
  const { database, name, record } = key
  const ends = record.value instanceof Stream ? record.value.delivery?.ends : undefined
  const home = ends?.recurringCount ? partitionOfKey(name) : null
  if (ends === undefined || home?.rest !== ':later') return key
  const executor = await target.database(database)
  const ids = ends.recurringIds()
  const replaced = new Set<StreamId>()
  const compareWith = async (partition: string): Promise<void> => {
    const later = laterKeyOf(partition) as string
    if (later === name || !(await streamFacts(executor, target, database, later))?.length) return
    const compare = async (id: StreamId): Promise<void> => {
      // The name of a schedule begins with the length of its queue's key.
      const schedule = (ends.nameOf(id) as string).replace(/^\d+ /, '')
      const live = await scheduleEntry(executor, partition, schedule)
      if (live !== null && compareIds(live, id) > 0) replaced.add(id)
    }
    for await (const _ of inOrder(ids, QUESTIONS_AT_ONCE, compare));
  }
  for (const partition of partitionKeysOf(home.queue, home.count)) await compareWith(partition)
  if (replaced.size === 0) return key
  const copy = detached(key)
  for (const id of replaced) dropSchedule(copy.record.value as Stream, id)
  return copy
}
