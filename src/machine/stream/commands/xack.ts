// XACK: removes entries from the pending ones. With RESULTS each ID is followed by the result of its job, and with
// SERIES by the number of consecutive entries that begin with it.

import type { Argv } from '../../../base/argv.ts'
import { type IdSeries, SERIES_MIN } from '../../../base/id-series.ts'
import { FIRST_LEVEL, JOBS_LEVEL, SERIES_LEVEL } from '../../../base/level.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  fail,
  integer,
  invalidStreamId,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { PENDING_BYTES } from '../delivery/growth.ts'
import { SeriesAcks } from '../delivery/series-acks.ts'
import { acknowledge } from '../delivery/settle.ts'
import { type DeliveryStep, ROW_WORK, stepOn } from '../delivery/step.ts'
import { EntryPass } from '../entry-pass.ts'
import { forecastAck } from '../extents/forecasts.ts'
import type { Group } from '../groups/group.ts'
import { parseId, parseIds } from '../id-text.ts'
import { RESULT_BYTES_MAX } from '../jobs/format.ts'
import type { StreamId } from '../stream-id.ts'
import { hasSeries, parseFolded, parseSeries } from './ack-series.ts'

const resultTooLarge = fail(`ERR the result of a job has at most ${RESULT_BYTES_MAX} bytes`)

/**
 * The IDs are parsed here, because a missing key or group comes before a malformed ID. One malformed
 * ID acknowledges nothing.
 */
function applyXack(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const stream = state.stream(argv.key(1))
  state.noteReadInWrite(argv.key(1))
  if (isError(stream)) return stream
  const group = stream?.groups.get(argv.key(2))
  if (stream === null || group === undefined) return ZERO
  if (at.level >= JOBS_LEVEL && hasResults(argv))
    return ackWithResults(stepOn(state, argv.key(1), stream, at), group, argv)
  const isSeries = at.level >= SERIES_LEVEL && hasSeries(argv)
  if (!isSeries && stream.isPlain && argv.count - 3 < SERIES_MIN)
    return ackFew(state, group, argv, at)
  const all = isSeries ? parseSeries(argv) : parseFolded(argv)
  if (isError(all)) return all
  const acks = new SeriesAcks(stepOn(state, argv.key(1), stream, at), group)
  for (const ids of all) {
    if (ids.count === 1) acks.addOne({ ms: ids.ms, seq: ids.seq })
    else acks.add(ids as IdSeries)
    // A log entry can hold thousands of such short commands.
    if (isSeries) state.shared.strain += ids.count * ROW_WORK
  }
  return integer(acks.end())
}

/** The usual ack of a Redis client needs none of the objects for a series. */
function ackFew(state: Keyspace, group: Group, argv: Argv, at: ApplyContext): Reply {
  const ids = parseIds(argv, 3)
  if (ids === null) return invalidStreamId
  let count = 0
  for (const id of ids) if (group.settle(id, at.now)) count += 1
  state.shared.growth.take(-count * PENDING_BYTES)
  return integer(count)
}

/** Whether `argv` is an XACK of as many entries as their consumer has, in a stream where no delivery waits for one. */
export function isLastAck(state: Keyspace, argv: Argv): boolean {
  if (argv.count < 4 || !argv.is(0, 'XACK')) return false
  const stream = state.inspect(argv.key(1))
  if (stream?.type !== 'stream' || !stream.isPlain) return false
  const group = stream.groups.get(argv.key(2))
  const id = parseId(argv, 3)
  if (group === undefined || id === null || !group.pending.seek(id)) return false
  return group.ownerHere()?.pendingCount === argv.count - 3
}

function hasResults(argv: Argv): boolean {
  return argv.is(3, 'RESULTS')
}

/** `id VALUE result` or `id ERROR why`, repeated. */
function ackWithResults(step: DeliveryStep, group: Group, argv: Argv): Reply {
  if (argv.count === 4 || (argv.count - 4) % 3 !== 0) return syntaxError
  for (let i = 4; i < argv.count; i += 3) {
    if (parseId(argv, i) === null) return invalidStreamId
    if (!argv.is(i + 1, 'VALUE') && !argv.is(i + 1, 'ERROR')) return syntaxError
    if (argv.length(i + 2) > RESULT_BYTES_MAX) return resultTooLarge
  }
  const pass = new EntryPass(step.stream)
  let count = 0
  for (let i = 4; i < argv.count; i += 3) {
    const text = argv.latin1(i + 2)
    const sent = argv.is(i + 1, 'VALUE') ? { result: text, error: '' } : { result: '', error: text }
    if (acknowledge(step, group, parseId(argv, i) as StreamId, sent, pass)) count += 1
  }
  pass.end()
  return integer(count)
}

export const xack = command('xack', {
  parse: asIs,
  level: argv => (hasSeries(argv) ? SERIES_LEVEL : hasResults(argv) ? JOBS_LEVEL : FIRST_LEVEL),
  forecast: forecastAck,
  apply: applyXack,
})
