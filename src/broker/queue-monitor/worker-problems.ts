// The problems that no survey of a group shows: a queue that has no group, and a handler that ignores its cancellation.

import { getOrMake } from '../../base/get-or-make.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { latin1Of } from '../jobs/settings.ts'
import type { HungHandler } from './queues.ts'
import type { PartContext } from './report.ts'
import type { Finding } from './reports.ts'
import type { Sliced } from './slices.ts'
import { noWorkerWords, overrunWords } from './wording.ts'

/** Cancelled handlers that one report looks at. */
const OVERRUNS_MAX = 10_000
const CASE_UNITS = 20

/** @returns whether the slice is spent */
type Offer = (finding: Finding) => boolean

/** @returns their number */
export function* findUnworked(partContext: PartContext, offer: Offer): Sliced<number> {
  const { trackers, visibility, slicer, now, context } = partContext
  let found = 0
  for (const { unworked } of trackers)
    for (const key of [...unworked.keys]) {
      if (slicer.spend(CASE_UNITS + visibility.cost(key))) yield
      const waiting = unworked.waitingAt(key, now, context.settings.stuckAfter)
      if (waiting === null || !visibility.sees(key)) continue
      found += 1
      const { count, since } = waiting
      const names = { key, group: WORKERS, consumer: null, entryId: null }
      const words = noWorkerWords(count, now - since)
      if (offer({ ...names, ...words, count, severity: 'warning', cause: 'no-worker' })) yield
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
