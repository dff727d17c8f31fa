// XDELEX and XACKDEL: remove entries by ID, with a policy for consumer groups that reference them.
//
// Errors are checked in Redis' order: options, key (XACKDEL: the key's type first), then IDs. One malformed
// ID removes nothing.

import type { Argv } from '../../../base/argv.ts'
import { GONE_ENTRIES_LEVEL, type Level } from '../../../base/level.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  fail,
  integer,
  invalidStreamId,
  ONE,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { entriesRemoved } from '../delivery/reschedule.ts'
import { acknowledge } from '../delivery/settle.ts'
import { stepOn } from '../delivery/step.ts'
import { forecastIds, forecastJobs } from '../extents/forecasts.ts'
import type { RefPolicy } from '../groups/references.ts'
import { parseIds } from '../id-text.ts'
import { Stream } from '../stream.ts'
import type { StreamId } from '../stream-id.ts'
import { refPolicyAt } from './trim-options.ts'

const countNotPositive = fail('ERR Number of IDs must be a positive integer')
const countMismatch = fail('ERR The `numids` parameter must match the number of arguments')
const idsRequired = fail('ERR IDS option is required')

const GONE = integer(-1)
/** Still referenced. */
const KEPT = integer(2)

type Removal = {
  readonly argv: Argv
  readonly policy: RefPolicy
  /** Position of the first ID, and number of IDs. */
  readonly first: number
  readonly count: number
}

/** Parses the options from word `from` on: a policy and the IDs, in any order. */
function parseRemoval(argv: Argv, from: number): Removal | ErrorReply {
  let policy: RefPolicy | null = null
  let first = 0
  let count = 0
  for (let i = from; i < argv.count; i += 1) {
    const given = refPolicyAt(argv, i)
    if (given !== null && policy === null) {
      policy = given
    } else if (argv.is(i, 'IDS') && first === 0 && i + 1 < argv.count) {
      const value = parseInteger(argv, i + 1)
      if (value === null || value < 1) return countNotPositive
      first = i + 2
      if (value > argv.count - first) return countMismatch
      count = Number(value)
      i += 1 + count
    } else {
      return syntaxError
    }
  }
  return first === 0 ? idsRequired : { argv, policy: policy ?? 'keep', first, count }
}

function idsOf({ argv, first, count }: Removal): StreamId[] | null {
  return parseIds(argv, first, first + count)
}

function allGone(count: number): Reply {
  return array(new Array<Reply>(count).fill(GONE))
}

/** Removes an entry if the policy allows it. @returns its item of the reply */
function remove(stream: Stream, id: StreamId, policy: RefPolicy, level: Level): Reply {
  if (policy === 'acked' && stream.groups.references.has(id))
    return level < GONE_ENTRIES_LEVEL || stream.has(id) ? KEPT : GONE
  if (policy === 'drop') stream.groups.references.drop(id)
  return stream.delete(id) ? ONE : GONE
}

function noteDeleted(state: Keyspace, key: string): void {
  state.noteChange(key)
  state.notify(EVENT.STREAM, 'xdel', key)
}

function applyXdelex(state: Keyspace, removal: Removal, at: ApplyContext): Reply {
  const stream = state.stream(removal.argv.latin1(1))
  if (!(stream instanceof Stream)) return stream ?? allGone(removal.count)
  const ids = idsOf(removal)
  if (ids === null) return invalidStreamId
  const before = stream.length
  const step = stepOn(state, removal.argv.latin1(1), stream, at)
  const items = ids.map(id => remove(stream, id, removal.policy, at.level))
  if (stream.length < before) noteDeleted(state, removal.argv.latin1(1))
  entriesRemoved(step)
  return array(items)
}

export const xdelex = command('xdelex', {
  parse: argv => parseRemoval(argv, 2),
  forecast: forecastIds,
  apply: applyXdelex,
})

function applyXackdel(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const stream = state.stream(argv.latin1(1))
  if (isError(stream)) return stream
  const removal = parseRemoval(argv, 3)
  if (isError(removal)) return removal
  const group = stream?.groups.get(argv.latin1(2))
  if (stream === null || group === undefined) return allGone(removal.count)
  const ids = idsOf(removal)
  if (ids === null) return invalidStreamId
  const before = stream.length
  const step = stepOn(state, argv.latin1(1), stream, at)
  const items = ids.map(id => {
    if (!acknowledge(step, group, id)) return GONE
    // An acknowledged entry counts as removed even if the stream did not have it any more.
    return remove(stream, id, removal.policy, at.level) === KEPT ? KEPT : ONE
  })
  // For WATCH, acknowledging alone is no change.
  if (stream.length < before) noteDeleted(state, argv.latin1(1))
  entriesRemoved(step)
  return array(items)
}

export const xackdel = command('xackdel', {
  parse: asIs,
  forecast: forecastJobs,
  apply: applyXackdel,
})
