// XACK: removes entries from the pending ones. With RESULTS each ID is followed by the result of its job.

import type { Argv } from '../../../base/argv.ts'
import { FIRST_LEVEL, JOBS_LEVEL } from '../../../base/level.ts'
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
import { acknowledge } from '../delivery/settle.ts'
import { type DeliveryStep, stepOn } from '../delivery/step.ts'
import { EntryPass } from '../entry-pass.ts'
import { forecastAck } from '../extents/forecasts.ts'
import type { Group } from '../groups/group.ts'
import { parseId, parseIds } from '../id-text.ts'
import { RESULT_BYTES_MAX } from '../jobs/format.ts'
import type { StreamId } from '../stream-id.ts'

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
  const ids = parseIds(argv, 3)
  if (ids === null) return invalidStreamId
  let count = 0
  if (stream.isPlain) {
    for (const id of ids) if (group.settle(id, at.now)) count += 1
    state.shared.growth.take(-count * PENDING_BYTES)
  } else {
    const step = stepOn(state, argv.key(1), stream, at)
    const pass = new EntryPass(stream)
    for (const id of ids) if (acknowledge(step, group, id, null, pass)) count += 1
    pass.end()
  }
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
  level: argv => (hasResults(argv) ? JOBS_LEVEL : FIRST_LEVEL),
  forecast: forecastAck,
  apply: applyXack,
})
