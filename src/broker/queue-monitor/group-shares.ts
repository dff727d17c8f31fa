// What a node tells about a group of a partitioned queue (shares.ts). whole-group.ts judges the sum.

import { entryIn } from '../../base/partitions.ts'
import type { GroupProblem } from './group-problems.ts'
import { addSummaries, summaryOf } from './group-summary.ts'
import { eachMember, groupsOf, type Located, type Selection } from './members.ts'
import type { PartContext } from './report.ts'
import { GROUP_SUMMARY } from './reports.ts'
import { DECIMAL, FLAG, listOf, recordOf, type ShapeValue, WHOLE } from './shape.ts'
import { addUp, SHARE_UNITS, type ShareKind, Shares } from './shares.ts'
import type { Sliced } from './slices.ts'
import { NEVER, OWNERS_MAX } from './survey.ts'
import type { TrackedGroup } from './tracked-group.ts'
import { FACTS, type Facts, factsOf } from './wording.ts'

/** The sum of a figure, and the partition where its lasting part is largest. */
const SPREAD = recordOf({ sum: DECIMAL, peak: DECIMAL, index: WHOLE })
export type Spread = ShapeValue<typeof SPREAD>

const GROUP_SHARE = recordOf({
  summary: GROUP_SUMMARY,
  /** Partitions of the queue, those in this share, and the paused ones among them. */
  count: WHOLE,
  seen: WHOLE,
  paused: WHOLE,
  /** Problems of single partitions, which the whole group may not have. */
  suspicions: listOf(FACTS),
  isAttended: FLAG,
  slowJobMs: WHOLE,
  lagChanges: listOf(WHOLE),
  lag: SPREAD,
  writes: SPREAD,
})
export type GroupShare = ShapeValue<typeof GROUP_SHARE>
export const GROUP_SHARES = listOf(GROUP_SHARE)

/** Of two cases of one problem, the one with the larger value is named. */
function weightOf({ cause, deliveries, silentMs, waitedMs }: Facts): number {
  if (cause === 'poison-entry') return deliveries ?? NEVER
  return cause === 'no-consumer' ? -(silentMs ?? NEVER) : waitedMs
}

const SUSPICION: ShareKind<Facts> = {
  idOf: ({ cause, consumer }) =>
    cause === 'silent-consumer' || cause === 'unacknowledged' ? `${cause} ${consumer}` : cause,
  add: (a, b) => ({ ...(weightOf(a) < weightOf(b) ? b : a), count: a.count + b.count }),
}

function addSuspicions(all: readonly Facts[]): Facts[] {
  const sums = addUp(SUSPICION, all).sort((a, b) => b.count - a.count)
  return [...Map.groupBy(sums, ({ cause }) => cause).values()].flatMap(own =>
    own.slice(0, OWNERS_MAX),
  )
}

function addSpreads(a: Spread, b: Spread): Spread {
  return { ...(a.peak < b.peak ? b : a), sum: a.sum + b.sum }
}

export const GROUP_KIND: ShareKind<GroupShare> = {
  // The name of a partitioned queue has no braces.
  idOf: ({ summary, count }) => `${summary.key}{${count}}${summary.group}`,
  namesOf: ({ suspicions }) => suspicions.map(({ consumer }) => consumer),
  add: (a, b) => ({
    summary: addSummaries(a.summary, b.summary),
    count: a.count,
    seen: a.seen + b.seen,
    paused: a.paused + b.paused,
    suspicions: addSuspicions([...a.suspicions, ...b.suspicions]),
    isAttended: a.isAttended || b.isAttended,
    slowJobMs: Math.max(a.slowJobMs, b.slowJobMs),
    lagChanges: a.lagChanges.map((change, i) => change + (b.lagChanges[i] ?? 0)),
    lag: addSpreads(a.lag, b.lag),
    writes: addSpreads(a.writes, b.writes),
  }),
}

function shareOf(row: TrackedGroup, member: Located, { now, context }: PartContext): GroupShare {
  const { queue, index, count, key, tracker } = member
  const { lag, openLag, startableLag, lagChanges, group, unattended, waitingSince } = row
  const summary = summaryOf(row, now)
  const isBehind = summary.state === 'behind'
  const problems: Omit<GroupProblem, 'rank'>[] = row.problems.filter(
    ({ cause }) => cause !== 'growing-lag',
  )
  if (unattended !== null) problems.push(unattended)
  if (isBehind)
    problems.push({ cause: 'growing-lag', count: lag, since: Math.min(now, waitingSince) })
  const flow = tracker.changes.writesByKey.get(key)
  const rate = flow?.rate(now) ?? 0
  return {
    ...{ count, lagChanges, seen: 1 },
    summary: { ...summary, key: queue, lastDeliveredId: entryIn(index, summary.lastDeliveredId) },
    paused: Number(problems.some(({ cause }) => cause === 'paused')),
    suspicions: problems.map(problem => {
      const facts = factsOf(row, problem, now)
      return { ...facts, entryId: facts.entryId && entryIn(index, facts.entryId) }
    }),
    isAttended: row.isAttended(now, context.settings.stuckAfter),
    slowJobMs: group.slowJobMs,
    // Jobs that wait for an earlier one with their key do not make a group behind.
    lag: {
      index,
      sum: openLag,
      peak: isBehind ? startableLag : Math.min(startableLag, group.passedCount),
    },
    writes: { index, sum: rate, peak: Math.min(rate, flow?.stepRate ?? 0) },
  }
}

export function* groupSharesOf(
  partContext: PartContext,
  selection: Selection,
): Sliced<GroupShare[]> {
  const shares = new Shares(GROUP_KIND, partContext)
  yield* eachMember(partContext, selection, function* (member) {
    for (const row of groupsOf(member)) {
      shares.add(shareOf(row, member, partContext))
      if (partContext.slicer.spend(SHARE_UNITS)) yield
    }
  })
  return shares.all()
}
