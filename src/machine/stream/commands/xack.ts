// XACK: removes entries from the pending ones. With RESULTS each ID is followed by the result of its job, and with
// SERIES by the number of consecutive entries that begin with it. OWNER and DELIVERY name the attempt that has ended
// (delivery/fence.ts).

import type { Argv } from '../../../base/argv.ts'
import { type IdSeries, SERIES_MIN } from '../../../base/id-series.ts'
import {
  FENCE_LEVEL,
  FIRST_LEVEL,
  JOBS_LEVEL,
  KEPT_RESULTS_LEVEL,
  type Level,
  SERIES_LEVEL,
} from '../../../base/level.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  type ErrorReply,
  fail,
  integer,
  invalidStreamId,
  notInteger,
  type Reply,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { type Fence, fenceOf } from '../delivery/fence.ts'
import { PENDING_BYTES } from '../delivery/growth.ts'
import { SeriesAcks } from '../delivery/series-acks.ts'
import { acknowledge } from '../delivery/settle.ts'
import { type DeliveryStep, ROW_WORK, stepOn } from '../delivery/step.ts'
import { EntryPass } from '../entry-pass.ts'
import { forecastAck } from '../extents/forecasts.ts'
import type { Group } from '../groups/group.ts'
import { parseId, parseIds } from '../id-text.ts'
import { RESULT_BYTES_MAX } from '../jobs/format.ts'
import { hasRoomFor } from '../jobs/result-room.ts'
import { hasJobs } from '../jobs/transitions.ts'
import { Reports } from '../journal/letters.ts'
import type { Half, StreamId } from '../stream-id.ts'
import { afterFence, FIRST_ACK_WORD, hasSeries, parseFolded, parseSeries } from './ack-series.ts'

const resultTooLarge = fail(`ERR the result of a job has at most ${RESULT_BYTES_MAX} bytes`)
const noIds = fail('ERR syntax error, OWNER and DELIVERY need a value each, and then IDs')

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
  const from = at.level >= FENCE_LEVEL ? afterFence(argv) : FIRST_ACK_WORD
  const fence = from === FIRST_ACK_WORD ? null : parseFence(group, argv, from)
  if (isError(fence)) return fence
  if (at.level >= JOBS_LEVEL && argv.is(from, 'RESULTS'))
    return ackWithResults(stepOn(state, argv.key(1), stream, at), group, fence, argv, from + 1)
  const isSeries = at.level >= SERIES_LEVEL && hasSeries(argv, from)
  if (!isSeries && fence === null && stream.isPlain && argv.count - from < SERIES_MIN)
    return ackFew(state, group, argv, at)
  const all = isSeries ? parseSeries(argv, from) : parseFolded(argv, from)
  if (isError(all)) return all
  const acks = new SeriesAcks(stepOn(state, argv.key(1), stream, at), group, fence)
  for (const ids of all) {
    if (ids.count === 1) acks.addOne({ ms: ids.ms, seq: ids.seq })
    else acks.add(ids as IdSeries)
    // A log entry can hold thousands of such short commands.
    if (isSeries) state.shared.strain += ids.count * ROW_WORK
  }
  return integer(acks.end())
}

/** @param end the word after the options */
function parseFence(group: Group, argv: Argv, end: number): Fence | ErrorReply {
  if (end >= argv.count) return noIds
  let owner: string | null = null
  let delivery: Half | null = null
  for (let i = FIRST_ACK_WORD; i < end; i += 2)
    if (argv.is(i, 'OWNER')) owner = argv.key(i + 1)
    else {
      delivery = parseInteger(argv, i + 1)
      if (delivery === null) return notInteger
    }
  return fenceOf(group, owner, delivery)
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

/** `id VALUE result` or `id ERROR why`, repeated from the word `first` on. */
function ackWithResults(
  step: DeliveryStep,
  group: Group,
  fence: Fence | null,
  argv: Argv,
  first: number,
): Reply {
  if (argv.count === first || (argv.count - first) % 3 !== 0) return syntaxError
  const sizes: { id: StreamId; bytes: number }[] = []
  for (let i = first; i < argv.count; i += 3) {
    const id = parseId(argv, i)
    if (id === null) return invalidStreamId
    if (!argv.is(i + 1, 'VALUE') && !argv.is(i + 1, 'ERROR')) return syntaxError
    if (argv.length(i + 2) > RESULT_BYTES_MAX) return resultTooLarge
    sizes.push({ id, bytes: argv.length(i + 2) })
  }
  const mayWait = step.at.level >= KEPT_RESULTS_LEVEL && hasJobs(step, group)
  if (mayWait && !hasRoomFor(step, group, sizes)) return step.state.shared.growth.refuse()
  const pass = new EntryPass(step.stream)
  const { state, key, stream, at, budget } = step
  const batch = { state, key, stream, at, budget, reports: new Reports(step) }
  let count = 0
  for (let i = first; i < argv.count; i += 3) {
    const text = argv.latin1(i + 2)
    const sent = argv.is(i + 1, 'VALUE') ? { result: text, error: '' } : { result: '', error: text }
    if (acknowledge(batch, group, parseId(argv, i) as StreamId, sent, pass, fence)) count += 1
  }
  pass.end()
  batch.reports.post()
  return integer(count)
}

/** The size of the results, unless the ack deletes jobs that take more of the disk than these will in log and table. */
function storedBytesOf(state: Keyspace, argv: Argv): number {
  const from = afterFence(argv)
  const stream = state.inspect(argv.key(1))
  if (from >= argv.count || !argv.is(from, 'RESULTS') || stream?.type !== 'stream') return 0
  let [count, bytes] = [0, 0]
  for (let i = from + 3; i < argv.count; i += 3) {
    count += 1
    bytes += argv.length(i)
  }
  const deletes = stream.delivery?.retention.maxLength === 0 && stream.groups.size === 1
  const freed = deletes ? (count * stream.runs.bytes) / Math.max(1, stream.length) : 0
  return 2 * bytes <= freed ? 0 : bytes
}

function levelOf(argv: Argv): Level {
  if (afterFence(argv) > FIRST_ACK_WORD) return FENCE_LEVEL
  if (hasSeries(argv, FIRST_ACK_WORD)) return SERIES_LEVEL
  return argv.is(FIRST_ACK_WORD, 'RESULTS') ? JOBS_LEVEL : FIRST_LEVEL
}

export const xack = command('xack', {
  parse: asIs,
  level: levelOf,
  stores: storedBytesOf,
  forecast: forecastAck,
  apply: applyXack,
})
