// SLOTCAST GROUPS: how the groups of one stream stand.

import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import { fail, noSuchKey, wrongType } from '../../machine/replies/reply.ts'
import { formatId } from '../../machine/stream/stream-id.ts'
import type { GroupProblem } from './group-problems.ts'
import { NameRoom, type PartContext, type Report } from './report.ts'
import { GROUP_STATES, GROUPS, type GroupSummary } from './reports.ts'
import type { ShapeValue } from './shape.ts'
import type { Sliced } from './slices.ts'
import { NEVER } from './survey.ts'
import { byName, Top } from './top.ts'
import type { TrackedGroup } from './tracked-group.ts'
import { findingOf } from './wording.ts'

const COUNT_DEFAULT = 1_000
const COUNT_MAX = 10_000
const ROW_UNITS = 60
/** In place of `total` in a part. */
const NO_KEY = -1
const NO_STREAM = -2
const FLOWING = GROUP_STATES.indexOf('flowing')

const noLeader = fail('TRYAGAIN the leader of the stream did not answer')

type Groups = ShapeValue<typeof GROUPS>
type Ranked = { readonly row: TrackedGroup; readonly rank: number }

function summaryOf(row: TrackedGroup, now: Ms): GroupSummary {
  const { key, name, group, lag, pending, survey } = row
  return {
    ...{ key, lag, pending },
    group: name,
    state: row.state(now),
    managed: group.management !== null,
    consumers: group.consumerCount,
    lastDeliveredId: formatId(group.lastId),
    oldestPendingMs: survey.oldestAt === NEVER ? null : Math.max(0, now - survey.oldestAt),
    maxDeliveries: survey.maxDeliveries,
    deliveryRate: row.rate(now),
    deadLetters: row.dead,
    findings: row.troubles.map(trouble => findingOf(row, trouble, now)),
  }
}

function* partOf(
  key: string,
  name: string | null,
  count: number,
  scene: PartContext,
): Sliced<Groups> {
  const {
    trackers: [tracker],
    pace,
    now,
  } = scene
  const record = tracker?.keyspace.recordOf(key) ?? null
  if (record === null || (record.expiry !== 0 && record.expiry <= now))
    return { groups: [], total: NO_KEY }
  if (record.value.type !== 'stream') return { groups: [], total: NO_STREAM }
  const stream = tracker?.streams.get(key)
  const all = stream?.groups ?? []
  const top = new Top<Ranked>(count, (a, b) => b.rank - a.rank || byName(a.row.name, b.row.name))
  for (const row of name === null ? all : [stream?.find(name)]) {
    if (row === undefined) continue
    // Healthy groups keep their places whether they are idle or not.
    const rank = Math.max(FLOWING, GROUP_STATES.indexOf(row.state(now)))
    if (top.offer({ row, rank }, pace)) yield
  }
  const groups: GroupSummary[] = []
  const room = new NameRoom()
  for (const { row } of top.first()) {
    const fits = ({ consumer }: GroupProblem): boolean => room.take(key, row.name, consumer)
    const isFirst = groups.length === 0
    if (!(room.take(key, row.name) && row.troubles.every(fits)) && !isFirst) break
    groups.push(summaryOf(row, now))
    if (pace.spend(ROW_UNITS)) yield
  }
  return { groups, total: all.length }
}

export const GROUPS_REPORT: Report<Groups> = {
  name: 'groups',
  first: 3,
  optionNames: ['GROUP', 'COUNT'],
  shape: GROUPS,
  parse(options, _viewer, argv) {
    const isKey = argv.length(2) <= limits.keyBytesMax
    if (!isKey) options.refuse('the key is too long')
    const key = isKey ? argv.latin1(2) : ''
    const name = options.text('GROUP')
    const count = options.number('COUNT', COUNT_DEFAULT, 1, COUNT_MAX)
    return {
      keys: [key],
      part: scene => partOf(key, name, count, scene),
      merge([part], missing) {
        if (part === undefined || missing.length > 0) return noLeader
        if (part.total === NO_KEY) return noSuchKey
        return part.total === NO_STREAM ? wrongType : part
      },
    }
  },
}
