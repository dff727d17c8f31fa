// SLOTCAST FINDINGS: what is wrong with the groups of the cluster, worst first.

import type { GroupProblem } from './group-problems.ts'
import { NameRoom, type PartContext, type Report, sumOf } from './report.ts'
import { CAUSES, FINDINGS, type Finding, type Findings } from './reports.ts'
import type { Sliced } from './slices.ts'
import { byName, Top } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'
import { findingOf } from './wording.ts'

const COUNT_DEFAULT = 100
const COUNT_MAX = 1_000
const FINDING_UNITS = 40

type Case = {
  readonly row: Pick<TrackedGroup, 'key' | 'name'>
  readonly trouble: Pick<GroupProblem, 'rank' | 'count'>
}

function worstFirst(a: Case, b: Case): number {
  return (
    a.trouble.rank - b.trouble.rank ||
    b.trouble.count - a.trouble.count ||
    byName(a.row.key, b.row.key) ||
    byName(a.row.name, b.row.name)
  )
}

function caseOf({ key, group, cause, count }: Finding): Case {
  return { row: { key, name: group }, trouble: { rank: CAUSES.indexOf(cause), count } }
}

function* partOf(count: number, { trackers, sight, pace, now }: PartContext): Sliced<Findings> {
  const top = new Top<{ row: TrackedGroup; trouble: GroupProblem }>(count, worstFirst)
  const groups = { stuck: 0, warnings: 0 }
  for (const tracker of trackers)
    for (const { key, troubled } of tracker.troubled.values()) {
      if (pace.spend(sight.cost(key))) yield
      for (const row of sight.sees(key) ? troubled : []) {
        groups[row.isStuck ? 'stuck' : 'warnings'] += 1
        for (const trouble of row.troubles) if (top.offer({ row, trouble }, pace)) yield
      }
    }
  const findings: Finding[] = []
  const room = new NameRoom()
  for (const { row, trouble } of top.first()) {
    if (!room.take(row.key, row.name, trouble.consumer)) break
    findings.push(findingOf(row, trouble, now))
    if (pace.spend(FINDING_UNITS)) yield
  }
  return { findings, ...groups, missing: [] }
}

export const FINDINGS_REPORT: Report<Findings> = {
  name: 'findings',
  first: 2,
  optionNames: ['COUNT'],
  shape: FINDINGS,
  parse(options) {
    const count = options.number('COUNT', COUNT_DEFAULT, 1, COUNT_MAX)
    return {
      part: scene => partOf(count, scene),
      merge: (parts, missing) => ({
        findings: parts
          .flatMap(({ findings }) => findings)
          .sort((a, b) => worstFirst(caseOf(a), caseOf(b)))
          .slice(0, count),
        stuck: sumOf(parts, ({ stuck }) => stuck),
        warnings: sumOf(parts, ({ warnings }) => warnings),
        missing,
      }),
    }
  },
}
