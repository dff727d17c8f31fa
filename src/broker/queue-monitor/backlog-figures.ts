// The backlogs of a queue's tenants. The reports show them as a part of their queue.

import { slotOfKey } from '../../base/slot.ts'
import { usedBytesOf } from '../../machine/keys/commands/memory.ts'
import type { Keyspace } from '../../machine/keys/keyspace.ts'
import { backlogIn } from '../../machine/stream/tenants/backlogs.ts'
import { NEVER } from './survey.ts'

const BACKLOG_UNITS = 6

export class BacklogFigures {
  count = 0
  jobs = 0
  bytes = 0
  diskBytes = 0
  /** When their oldest job was added, Unix ms. */
  oldestAt = NEVER
}

/** The work of `backlogsOf`, in the units of slices.ts. */
export function backlogsCost(keyspace: Keyspace, queue: string): number {
  return BACKLOG_UNITS * keyspace.table.backlogs.of(queue).size
}

export function backlogsOf(keyspace: Keyspace, queue: string): BacklogFigures {
  const figures = new BacklogFigures()
  for (const [tenant, key] of keyspace.table.backlogs.of(queue)) {
    const backlog = backlogIn(keyspace, queue, tenant)
    if (backlog === null) continue
    figures.count += 1
    figures.jobs += backlog.length
    figures.bytes += usedBytesOf(key, backlog)
    figures.diskBytes += backlog.storedBytes
    figures.oldestAt = Math.min(figures.oldestAt, Number(backlog.firstId().ms))
  }
  return figures
}

/** Whether the backlogs of `queue` have no stream to feed. */
export function isGone(keyspace: Keyspace, queue: string): boolean {
  return !keyspace.states.hides(slotOfKey(queue)) && keyspace.inspect(queue)?.type !== 'stream'
}
