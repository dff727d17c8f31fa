// The problems that no survey of a group shows: a queue that has no group, and a handler that ignores its cancellation.

import { getOrMake } from '../../base/get-or-make.ts'
import { partitionOfKey } from '../../base/partitions.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { latin1Of } from '../jobs/settings.ts'
import { isFolded } from './partition-keys.ts'
import type { HungHandler } from './queues.ts'
import type { PartContext } from './report.ts'
import type { Finding } from './reports.ts'
import { listOf, NAME, recordOf, type ShapeValue, WHOLE } from './shape.ts'
import type { ShareKind, Shares } from './shares.ts'
import type { Sliced } from './slices.ts'
import { noWorkerWords, overrunWords } from './wording.ts'

/** Cancelled handlers that one report looks at. */
const OVERRUNS_MAX = 10_000
const CASE_UNITS = 20

/** @returns whether the slice is spent */
type Offer = (finding: Finding) => boolean

const UNWORKED = recordOf({ key: NAME, count: WHOLE, waitedMs: WHOLE })
type Unworked = ShapeValue<typeof UNWORKED>
export const UNWORKED_SHARES = listOf(UNWORKED)

export const UNWORKED_KIND: ShareKind<Unworked> = {
  idOf: ({ key }) => key,
  add: (a, b) => ({
    key: a.key,
    count: a.count + b.count,
    waitedMs: Math.max(a.waitedMs, b.waitedMs),
  }),
}

export function noWorker({ key, count, waitedMs }: Unworked): Finding {
  const names = { key, group: WORKERS, consumer: null, entryId: null }
  return {
    ...names,
    ...noWorkerWords(count, waitedMs),
    count,
    severity: 'warning',
    cause: 'no-worker',
  }
}

/** Partitions go to `shares`. @returns the number of the others */
export function* findUnworked(
  partContext: PartContext,
  offer: Offer,
  shares: Shares<Unworked>,
): Sliced<number> {
  const { trackers, visibility, slicer, now, context } = partContext
  let found = 0
  for (const { unworked } of trackers)
    for (const key of [...unworked.keys]) {
      if (slicer.spend(CASE_UNITS + visibility.cost(key))) yield
      const waiting = unworked.waitingAt(key, now, context.settings.stuckAfter)
      if (waiting === null || !visibility.sees(key)) continue
      const jobs = { key, count: waiting.count, waitedMs: now - waiting.since }
      const partition = partitionOfKey(key)
      if (partition?.rest === '' && isFolded(partition, visibility)) {
        shares.add({ ...jobs, key: partition.queue })
        continue
      }
      found += 1
      if (offer(noWorker(jobs))) yield
    }
  return found
}

/** One finding for each queue of each worker that is connected to this node. */
export function* findOverruns(partContext: PartContext, offer: Offer): Sliced {
  const { database, visibility, slicer, context } = partContext
  const byWorker = new Map<string, { first: HungHandler; count: number }>()
  let left = OVERRUNS_MAX
  for (const overrun of context.queues.overruns()) {
    if (left === 0) break
    left -= 1
    const { queue, group, worker, overMs } = overrun
    if (slicer.spend(CASE_UNITS + visibility.cost(queue))) yield
    if (overrun.database !== database || overMs < context.settings.stuckAfter) continue
    if (!visibility.sees(latin1Of(queue))) continue
    const name = JSON.stringify([queue, group, worker])
    getOrMake(byWorker, name, () => ({ first: overrun, count: 0 })).count += 1
  }
  for (const { first, count } of byWorker.values()) {
    const finding: Finding = {
      ...overrunWords(first, count),
      key: latin1Of(first.queue),
      group: latin1Of(first.group),
      consumer: latin1Of(first.worker),
      entryId: first.entry,
      count,
      severity: 'warning',
      cause: 'hung-handler',
    }
    if (offer(finding) || slicer.spend(CASE_UNITS)) yield
  }
}
