// The row of a partitioned queue in SLOTCAST QUEUES, from the rows of its keys (shares.ts).

import { entryIn } from '../../base/partitions.ts'
import { byEntry, worse } from './group-summary.ts'
import { addJobFigures } from './job-figures.ts'
import type { Member } from './partition-keys.ts'
import { largest, sumOf } from './report.ts'
import { type GroupSummary, QUEUE, type Queue } from './reports.ts'
import { FLAG, listOf, recordOf, rounded, type ShapeValue, WHOLE } from './shape.ts'
import { addUp, type ShareKind } from './shares.ts'
import { NEVER } from './survey.ts'

const QUEUE_SHARE = recordOf({
  /** Its figures of groups mean nothing. */
  row: QUEUE,
  /** Partitions of the queue, and those in this share. */
  count: WHOLE,
  seen: WHOLE,
  hasList: FLAG,
  /** False: it does not know the job that is looked for. */
  isMatch: FLAG,
})
export type QueueShare = ShapeValue<typeof QUEUE_SHARE>
export const QUEUE_SHARES = listOf(QUEUE_SHARE)

export const ONLY_SIZE = {
  type: 'stream',
  length: 0,
  writeRate: 0,
  oldestAt: null,
  firstId: null,
  lastId: null,
} as const

export function shareOfList(row: Queue, count: number, isMatch: boolean): QueueShare {
  return { row: { ...row, ...ONLY_SIZE }, count, seen: 0, hasList: true, isMatch }
}

export function shareOfMember(
  own: Queue,
  { queue, index, count, rest }: Member,
  isMatch: boolean,
  isUnlisted: boolean,
): QueueShare {
  const firstId = own.firstId && entryIn(index, own.firstId)
  const lastId = own.lastId && entryIn(index, own.lastId)
  const row = { ...own, key: queue, ...(rest === '' ? { firstId, lastId } : ONLY_SIZE) }
  return {
    row: isUnlisted ? { ...row, unlisted: true } : row,
    count,
    seen: Number(rest === ''),
    hasList: false,
    isMatch,
  }
}

function addRows(a: Queue, b: Queue): Queue {
  const ids = [a.firstId, a.lastId, b.firstId, b.lastId].filter(id => id !== null).sort(byEntry)
  const { firstId } = ids[0] === a.firstId ? a : b
  // The oldest job may be in a backlog.
  const { oldestAt } = (a.oldestAt ?? NEVER) <= (b.oldestAt ?? NEVER) ? a : b
  return {
    ...{ ...a, firstId, oldestAt },
    ...(b.unlisted && { unlisted: true }),
    ...(b.jobs && { jobs: a.jobs ? addJobFigures(a.jobs, b.jobs) : b.jobs }),
    lastId: ids.at(-1) ?? null,
    length: a.length + b.length,
    bytes: a.bytes + b.bytes,
    diskBytes: (a.diskBytes ?? 0) + (b.diskBytes ?? 0),
    writeRate:
      a.writeRate === null || b.writeRate === null ? null : rounded(a.writeRate + b.writeRate),
  }
}

export const QUEUE_KIND: ShareKind<QueueShare> = {
  idOf: ({ row, count }) => `${count} ${row.key}`,
  add: (a, b) => ({
    row: b.hasList ? addRows(b.row, a.row) : addRows(a.row, b.row),
    count: a.count,
    seen: a.seen + b.seen,
    hasList: a.hasList || b.hasList,
    isMatch: a.isMatch || b.isMatch,
  }),
}

export function deadLettersOf(counts: readonly number[]): Pick<Queue, 'deadLetters'> {
  const deadLetters = sumOf(counts, count => count)
  return deadLetters > 0 ? { deadLetters } : {}
}

/** Partitions that have lost their list may share their name with another queue. */
export function wholeQueues(
  shares: readonly QueueShare[],
  allGroups: readonly GroupSummary[],
): Queue[] {
  const byQueue = Map.groupBy(allGroups, ({ key, partitions }) => `${partitions} ${key}`)
  const wholes = addUp(QUEUE_KIND, shares).filter(({ isMatch }) => isMatch)
  return wholes.map(share => {
    const groups = byQueue.get(QUEUE_KIND.idOf(share)) ?? []
    const { deadLetters: _, ...row } = share.row
    return {
      ...row,
      ...deadLettersOf(groups.map(({ deadLetters }) => deadLetters)),
      partitions: share.count,
      missingPartitions: Math.max(0, share.count - share.seen),
      groupCount: groups.length,
      lag: largest(groups.map(({ lag }) => lag)) ?? 0,
      pending: sumOf(groups, ({ pending }) => pending),
      state: groups.length === 0 ? null : groups.map(({ state }) => state).reduce(worse),
      deliveryRate: groups.length === 0 ? null : sumOf(groups, group => group.deliveryRate ?? 0),
    }
  })
}
