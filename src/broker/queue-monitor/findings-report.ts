// SLOTCAST FINDINGS: what is wrong with the groups of the cluster, worst first.

import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { circleFindings, WAITS, waitsOf } from './circles.ts'
import type { GroupProblem } from './group-problems.ts'
import { GROUP_SHARES, groupSharesOf } from './group-shares.ts'
import { isFolded } from './partition-keys.ts'
import { NameRoom, type PartContext, type Report, sumOf } from './report.ts'
import { CAUSES, FINDINGS, type Finding } from './reports.ts'
import { type ShapeValue, withOptional } from './shape.ts'
import { addUp, Shares } from './shares.ts'
import type { Sliced } from './slices.ts'
import { byName, Top } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'
import { LIST_SHARES, listSharesOf, UnlistedQueues } from './unlisted-partitions.ts'
import { wholeGroups } from './whole-group.ts'
import { findingOf } from './wording.ts'
import {
  findAtWorkers,
  findLostBacklogs,
  findUnworked,
  noWorker,
  UNWORKED_KIND,
  UNWORKED_SHARES,
} from './worker-problems.ts'

const COUNT_DEFAULT = 100
const COUNT_MAX = 1_000
const FINDING_UNITS = 40

const SHAPE = withOptional(FINDINGS, {
  groupShares: GROUP_SHARES,
  unworked: UNWORKED_SHARES,
  listShares: LIST_SHARES,
  waits: WAITS,
})
type Findings = ShapeValue<typeof SHAPE>

type Case = {
  readonly row: Pick<TrackedGroup, 'key' | 'name'>
  readonly problem: Pick<GroupProblem, 'rank' | 'count'>
}

type Candidate =
  | { readonly row: TrackedGroup; readonly problem: GroupProblem }
  | (Case & { readonly finding: Finding })

function worstFirst(a: Case, b: Case): number {
  return (
    a.problem.rank - b.problem.rank ||
    b.problem.count - a.problem.count ||
    byName(a.row.key, b.row.key) ||
    byName(a.row.name, b.row.name)
  )
}

function caseOf({ key, group, cause, severity, count }: Finding): Case {
  // Empty partitions without a list are the least of all problems.
  const rank = cause === 'no-list' && severity === 'warning' ? CAUSES.length : CAUSES.indexOf(cause)
  return { row: { key, name: group }, problem: { rank, count } }
}

function* partOf(count: number, partContext: PartContext): Sliced<Findings> {
  const { trackers, visibility, slicer, now } = partContext
  const top = new Top<Candidate>(count, worstFirst)
  const offer = (finding: Finding): boolean => top.offer({ ...caseOf(finding), finding }, slicer)
  const unworked = new Shares(UNWORKED_KIND, partContext)
  const groups = { stuck: 0, warnings: yield* findUnworked(partContext, offer, unworked) }
  groups.warnings += yield* findLostBacklogs(partContext, offer)
  yield* findAtWorkers(partContext, offer)
  for (const tracker of trackers)
    for (const { key, withProblems, partition } of tracker.withProblems.values()) {
      if (slicer.spend(visibility.cost(key))) yield
      const isOwn = visibility.sees(key) && !isFolded(partition, visibility)
      for (const row of isOwn ? withProblems : []) {
        groups[row.isStuck ? 'stuck' : 'warnings'] += 1
        for (const problem of row.problems) if (top.offer({ row, problem }, slicer)) yield
      }
    }
  const findings: Finding[] = []
  const room = new NameRoom()
  for (const each of top.first()) {
    const finding = 'finding' in each ? each.finding : findingOf(each.row, each.problem, now)
    if (!room.take(finding.key, finding.group, finding.consumer)) break
    findings.push(finding)
    if (slicer.spend(FINDING_UNITS)) yield
  }
  const groupShares = yield* groupSharesOf(partContext, {})
  const lists = yield* listSharesOf(partContext)
  const waits = yield* waitsOf(partContext)
  return {
    findings,
    ...groups,
    ...lists,
    groupShares,
    waits,
    unworked: unworked.all(),
    missing: [],
  }
}

/** How the counts of groups change when `circles` join the `others`. A group counts once, by its worst finding. */
function countsOf(
  circles: readonly Finding[],
  others: readonly Finding[],
): Pick<Findings, 'stuck' | 'warnings'> {
  const counts = { stuck: 0, warnings: 0 }
  const byQueue = Map.groupBy(
    others.filter(({ group }) => group === WORKERS),
    ({ key }) => key,
  )
  for (const queue of new Set(circles.map(({ key }) => key))) {
    const own = byQueue.get(queue) ?? []
    if (own.some(({ severity }) => severity === 'stuck')) continue
    counts.stuck += 1
    counts.warnings -= Number(own.length > 0)
  }
  return counts
}

/** The groups whose only findings come from workers. No part counts them, since several nodes may report one group. */
function onlyAtWorkers(all: readonly Finding[]): number {
  const byGroup = Map.groupBy(all, ({ key, group }) => `${key.length} ${key}${group}`)
  return sumOf([...byGroup.values()], own =>
    Number(own.every(({ cause }) => cause === 'hung-handler' || cause === 'last-attempt')),
  )
}

export const FINDINGS_REPORT: Report<Findings> = {
  name: 'findings',
  first: 2,
  optionNames: ['COUNT'],
  shape: SHAPE,
  parse(options, { visibility }) {
    const count = options.number('COUNT', COUNT_DEFAULT, 1, COUNT_MAX)
    const unlistedQueues = new UnlistedQueues()
    let isFirstRound = true
    return {
      part: partContext => partOf(count, partContext),
      needsSecondRound(parts, missing) {
        const lacksEntries = isFirstRound && parts.some(({ waits }) => waits?.lacksEntries)
        isFirstRound = false
        return unlistedQueues.needsSecondRound(parts, missing) || lacksEntries
      },
      merge(parts, missing) {
        const unlisted = unlistedQueues.findings(parts, missing)
        const ids = new Set(unlisted.map(({ key, partitions }) => `${partitions} ${key}`))
        // The remedies for the groups of such a queue need its list.
        const troubled = [
          ...wholeGroups(parts, missing, visibility).filter(
            ({ key, partitions, findings }) =>
              findings.length > 0 && !ids.has(`${partitions} ${key}`),
          ),
          ...unlisted.map(finding => ({ state: finding.severity, findings: [finding] })),
        ]
        const stuck = sumOf(troubled, ({ state }) => Number(state === 'stuck'))
        const shares = parts.flatMap(part => part.unworked ?? [])
        const unworked = addUp(UNWORKED_KIND, shares).map(noWorker)
        const all = [...parts, ...troubled].flatMap(({ findings }) => findings).concat(unworked)
        const warnings = troubled.length - stuck + unworked.length + onlyAtWorkers(all)
        const circles = circleFindings(parts.flatMap(({ waits }) => waits ?? []))
        const inCircles = countsOf(circles, all)
        return {
          findings: [...all, ...circles]
            .sort((a, b) => worstFirst(caseOf(a), caseOf(b)))
            .slice(0, count),
          stuck: stuck + inCircles.stuck + sumOf(parts, part => part.stuck),
          warnings: warnings + inCircles.warnings + sumOf(parts, part => part.warnings),
          missing,
        }
      },
    }
  },
}
