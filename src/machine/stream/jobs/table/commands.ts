// The commands that look after a table, and the leader's choice of them.
//
//   slotcast.sweep-ids key ID            a step of the sweep, if the table begins at that entry
//   slotcast.lost-ids  key first last    no replica can read these records, so their jobs go on without them
//
// Each may come late or twice. Logs contain these names, so they cannot change.

import { Argv } from '../../../../base/argv.ts'
import type { Ms } from '../../../../base/types.ts'
import type { CommandSpec } from '../../../command.ts'
import { asIs, command } from '../../../commands/command-info.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { type ErrorReply, fail, OK, type Reply } from '../../../replies/reply.ts'
import type { IdRange } from '../../extents/extent.ts'
import { INDEX } from '../../extents/extent-file.ts'
import { foreseeTrim } from '../../extents/look-ahead.ts'
import { parseId } from '../../id-text.ts'
import type { Stream } from '../../stream.ts'
import { equalIds, formatId, type StreamId } from '../../stream-id.ts'
import { foreseeRecord } from './forecasts.ts'
import type { JobIndex } from './job-index.ts'
import { JobTable } from './job-table.ts'
import { frontOf, STEP_BYTES, sweep, sweepLimits, sweepsAt } from './sweep.ts'
import { queueOfTable } from './table-key.ts'

export const SWEEP_IDS = 'slotcast.sweep-ids'
const LOST_IDS = 'slotcast.lost-ids'
/** A sweep that is behind takes this many steps in one log entry, to keep up with the fastest producers. */
const STEPS_MAX = 4
/** These bounds decide the state, so they change only with a level. */
const LOST_MAX = 256
const SHORTENINGS_MAX = 8

const stillShortening = fail(
  'TRYAGAIN the queue is still going through its ids for earlier calls of SHORTEN',
)

/** What a table needs at `now`. @returns the commands, or else when to ask again */
export function tasksOfTable(key: string, stream: Stream, now: Ms): Argv[] | Ms {
  if (queueOfTable(key) === null) return Number.POSITIVE_INFINITY
  const name = Buffer.from(key, 'latin1')
  const index = stream.jobIndex as JobIndex
  const lost = index.lost.length < LOST_MAX ? unnotedLoss(stream, index) : null
  if (lost !== null) return [Argv.of(LOST_IDS, name, formatId(lost[0]), formatId(lost[1]))]
  const dueAt = sweepsAt(stream, now)
  if (dueAt > now) return dueAt
  const { ms, seq } = stream.firstId()
  const { stepRecords } = sweepLimits
  const steps = index.looksAt > 0 ? 1 : Math.min(STEPS_MAX, Math.ceil(stream.length / stepRecords))
  return Array.from({ length: steps }, (_, i) =>
    Argv.of(SWEEP_IDS, name, formatId({ ms, seq: Number(seq) + i * stepRecords })),
  )
}

/** The first stretch of records that is lost for good, and that the state does not know to be. */
function unnotedLoss({ runs }: Stream, index: JobIndex): IdRange | null {
  if ((runs.table?.damaged.size ?? 0) === 0) return null
  const isNoted = ({ ms, seq }: StreamId): boolean => index.isLost(ms as number, seq as number)
  for (const { extent, first, limit, head, end } of runs.stored()) {
    const { flaws, keptIndex, isLostForGood } = extent
    if (flaws === null || !isLostForGood) continue
    if (flaws.has(INDEX) || keptIndex === null) {
      if (!isNoted(first) || !isNoted(limit)) return [first, limit]
      continue
    }
    for (let i = head; i < end; i += 1) {
      if (!flaws.has(i) || isNoted(keptIndex.last(i))) continue
      let last = i
      while (flaws.has(last + 1)) last += 1
      return [keptIndex.first(i), keptIndex.last(last)]
    }
  }
  return null
}

function tableAt(state: Keyspace, argv: Argv): { table: JobTable; queue: string } | null {
  const key = argv.latin1(1)
  const queue = queueOfTable(key)
  const table = queue === null ? null : JobTable.of(state, queue, key)
  return queue === null || table === null ? null : { table, queue }
}

function foreseeSweep(state: Keyspace, argv: Argv): void {
  const table = tableAt(state, argv)?.table
  const from = parseId(argv, 2)
  if (table === undefined || from === null || table.stream.storedBytes === 0) return
  const { stream, index } = table
  // The trim needs the first record that stays, which may be in the next block.
  stream.foresee({ from, count: sweepLimits.stepRecords + 1, bytesMax: 3 * STEP_BYTES })
  foreseeTrim(stream.runs, { max: stream.length - 1, minId: null, approximate: false, limit: 0 })
  if (index.generations.length === 1) return
  for (const record of frontOf(stream, from))
    if (index.isCurrent(record)) foreseeRecord(table, record.id)
}

function tableCommand(
  name: string,
  run: (table: JobTable, queue: string, argv: Argv, now: Ms) => void,
  forecast?: (state: Keyspace, argv: Argv) => void,
): CommandSpec {
  return command(name, {
    parse: asIs,
    ...(forecast && { forecast }),
    apply(state, argv, { now }): Reply {
      const found = tableAt(state, argv)
      if (found === null) return OK
      const { table, queue } = found
      run(table, queue, argv, now)
      if (table.stream.length > 0) state.alarms.set(table.key, now)
      return OK
    },
  })
}

function sweepFrom(table: JobTable, queue: string, argv: Argv, now: Ms): void {
  const from = parseId(argv, 2)
  if (from !== null && equalIds(from, table.stream.firstId())) sweep(table, queue, now)
}

function noteLoss(table: JobTable, _queue: string, argv: Argv, now: Ms): void {
  const [first, last] = [parseId(argv, 2), parseId(argv, 3)]
  if (first === null || last === null || table.index.lost.length >= LOST_MAX) return
  table.beforeChange(now)
  table.index.lost = [...table.index.lost, [first, last]]
}

/** Lets the present records count as if their jobs had been added with a time of at most `ms`. */
export function shortenTable(state: Keyspace, queue: string, ms: Ms, now: Ms): ErrorReply | null {
  const table = JobTable.of(state, queue)
  if (table === null) return null
  const { index, stream } = table
  const shorter = index.shortenings.filter(each => each.ms < ms)
  if (shorter.length >= SHORTENINGS_MAX) return stillShortening
  table.beforeChange(now)
  index.shortenings = [...shorter, { last: stream.topId(), ms }]
  state.alarms.advance(table.key, now)
  return null
}

export const tableCommands: readonly CommandSpec[] = [
  tableCommand(SWEEP_IDS, sweepFrom, foreseeSweep),
  tableCommand(LOST_IDS, noteLoss),
]
