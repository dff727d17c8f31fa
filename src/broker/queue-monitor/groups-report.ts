// SLOTCAST GROUPS: how the groups of one stream or partitioned queue stand.

import { limits } from '../../base/limits.ts'
import { partitionKeysOf } from '../../base/partitions.ts'
import { fail, noSuchKey, wrongType } from '../../machine/replies/reply.ts'
import { queueAt } from './census.ts'
import type { GroupProblem } from './group-problems.ts'
import { GROUP_SHARES, groupSharesOf } from './group-shares.ts'
import { summaryOf } from './group-summary.ts'
import { listedCount } from './partition-keys.ts'
import { NameRoom, type PartContext, type Report } from './report.ts'
import { GROUP_STATES, GROUPS, type GroupState, type GroupSummary } from './reports.ts'
import { type ShapeValue, WHOLE, withOptional } from './shape.ts'
import type { Sliced } from './slices.ts'
import { byName, Top } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'
import { wholeGroups } from './whole-group.ts'
import { findingOf } from './wording.ts'

const COUNT_DEFAULT = 1_000
const COUNT_MAX = 10_000
const ROW_UNITS = 60
/** In place of `total` in a part. */
const NO_KEY = -1
const NO_STREAM = -2
const FLOWING = GROUP_STATES.indexOf('flowing')

const noPartition = fail('NOPERM No permissions to access the partitions of the queue')
const noLeader = fail('TRYAGAIN the leader of the stream did not answer')

/** `listed`: the key is the list of so many partitions. */
const SHAPE = withOptional(GROUPS, { groupShares: GROUP_SHARES, listed: WHOLE })

type Groups = ShapeValue<typeof SHAPE>
type Ranked = { readonly row: TrackedGroup; readonly rank: number }

/** Healthy groups keep their places whether they are idle or not. */
function rankOf(state: GroupState): number {
  return Math.max(FLOWING, GROUP_STATES.indexOf(state))
}

function* partOf(
  key: string,
  name: string | null,
  count: number,
  partContext: PartContext,
): Sliced<Groups> {
  const { trackers, slicer, now } = partContext
  const tracker = trackers.find(({ keyspace }) => {
    const found = keyspace.recordOf(key)
    return (
      found !== null &&
      (found.expiry === 0 || found.expiry > now) &&
      !keyspace.states.hides(found.slot)
    )
  })
  const value = tracker === undefined ? null : queueAt(tracker.keyspace, key)
  if (value?.type !== 'stream')
    return {
      groups: [],
      total: tracker === undefined ? NO_KEY : NO_STREAM,
      listed: value === null ? 0 : listedCount({ key, value }),
      groupShares: yield* groupSharesOf(partContext, { names: [key] }),
    }
  const stream = tracker?.streams.get(key)
  const all = stream?.groups ?? []
  const top = new Top<Ranked>(count, (a, b) => b.rank - a.rank || byName(a.row.name, b.row.name))
  for (const row of name === null ? all : [stream?.find(name)]) {
    if (row === undefined) continue
    if (top.offer({ row, rank: rankOf(row.state(now)) }, slicer)) yield
  }
  const groups: GroupSummary[] = []
  const room = new NameRoom()
  for (const { row } of top.first()) {
    const fits = ({ consumer }: GroupProblem): boolean => room.take(key, row.name, consumer)
    const isFirst = groups.length === 0
    if (!(room.take(key, row.name) && row.problems.every(fits)) && !isFirst) break
    const findings = row.problems.map(problem => findingOf(row, problem, now))
    groups.push({ ...summaryOf(row, now), findings })
    if (slicer.spend(ROW_UNITS)) yield
  }
  return { groups, total: all.length }
}

export const GROUPS_REPORT: Report<Groups> = {
  name: 'groups',
  first: 3,
  optionNames: ['GROUP', 'COUNT'],
  shape: SHAPE,
  parse(options, { visibility }, argv) {
    const isKey = argv.length(2) <= limits.keyBytesMax
    if (!isKey) options.refuse('the key is too long')
    const key = isKey ? argv.latin1(2) : ''
    const name = options.text('GROUP')
    const count = options.number('COUNT', COUNT_DEFAULT, 1, COUNT_MAX)
    return {
      keys: [key],
      part: partContext => partOf(key, name, count, partContext),
      isSpread: ({ listed = 0 }) => listed > 0,
      merge(parts, missing) {
        const home = parts.find(({ total }) => total !== NO_KEY)
        const listed = home?.listed ?? 0
        if (home === undefined && missing.length === 0) return noSuchKey
        if (home !== undefined && listed === 0) return home.total === NO_STREAM ? wrongType : home
        if (listed > 0 && !partitionKeysOf(key, listed).some(visibility.sees)) return noPartition
        const all = wholeGroups(parts, missing, visibility).filter(
          ({ partitions }) => listed === 0 || partitions === listed,
        )
        if (all.length === 0 && missing.length > 0) return noLeader
        const groups = all
          .filter(({ group }) => name === null || group === name)
          .sort((a, b) => rankOf(b.state) - rankOf(a.state) || byName(a.group, b.group))
        return { groups: groups.slice(0, count), total: all.length }
      },
    }
  },
}
