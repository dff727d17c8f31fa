// The commands by which a leader sends the letters of a queue (broker/jobs/journal/courier.ts):
//
//   XJOB LETTERS key route     the first that are due: for each its key, its words as JSON, and its text
//   XJOB SENT key letter ...   they have arrived

import type { Argv } from '../../../../base/argv.ts'
import { SLOT_COUNT } from '../../../../base/slot.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../../command.ts'
import { command } from '../../../commands/command-info.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { array, type ErrorReply, integer, type Reply, ZERO } from '../../../replies/reply.ts'
import { parseBetween } from '../../commands/delivery-options.ts'
import { nameReply } from '../../commands/group-lookup.ts'
import type { DeliveryStep } from '../../delivery/step.ts'
import { parseId } from '../../id-text.ts'
import { foreseeRecord } from '../../jobs/table/forecasts.ts'
import type { StreamId } from '../../stream-id.ts'
import { cellTableOf, noteOrphans, storedCellsOf } from '../cell-table.ts'
import { BATCH_MAX } from '../format.ts'
import { isBeingRestored } from '../journal.ts'
import { letterIdOf } from '../letters.ts'
import type { Route } from '../unsent-letters.ts'
import {
  badJobs,
  GETS_JOBS,
  level,
  needsRightsOf,
  onQueue,
  parseEach,
  REMOVES_JOBS,
} from './leased.ts'

/** A page ends after the letter that reaches this size. */
const PAGE_BYTES = 1024 * 1024

type Asked = { readonly key: string; readonly route: Route }
type Sent = { readonly key: string; readonly letters: readonly StreamId[] }

function parseAsked(argv: Argv): Asked | ErrorReply {
  const route = parseBetween(argv, 3, 'the route', 0, 2 * SLOT_COUNT - 1)
  return isError(route) ? route : { key: argv.latin1(2), route }
}

/** A letter whose record is lost has no words. */
function readLetters(state: Keyspace, { key, route }: Asked, at: ApplyContext): Reply {
  // A letter that came before its record or its addressee would be dropped.
  if (isBeingRestored(state, key)) return array([])
  const queue = state.peek(key)
  const unsent = queue?.type === 'stream' ? queue.queue?.letters : null
  const [table, stored] = [cellTableOf(state, key), storedCellsOf(state, key)]
  const fitting = stored ? (4 * PAGE_BYTES * stored.stream.length) / stored.stream.bytes : BATCH_MAX
  const keys = unsent?.due(route, at.now, Math.min(BATCH_MAX, Math.ceil(fitting))) ?? []
  if (stored !== null) for (const each of keys) foreseeRecord(stored, letterIdOf(each), true)
  const items: Reply[] = []
  let bytes = 0
  for (const id of keys) {
    const { progress = '', result = '' } = table?.find(letterIdOf(id), false, true) ?? {}
    items.push({ kind: 'id', id }, nameReply(progress), nameReply(result))
    bytes += progress.length + result.length
    if (bytes >= PAGE_BYTES) break
  }
  at.room.item(bytes)
  return array(items)
}

function parseSent(argv: Argv): Sent | ErrorReply {
  const letters = parseEach(argv, 3, 1, i => parseId(argv, i) ?? badJobs)
  return isError(letters) ? letters : { key: argv.latin1(2), letters }
}

function forgetLetters({ state, key, stream, at }: DeliveryStep, { letters }: Sent): Reply {
  const { length } = letters.filter(each => stream.queue?.letters?.remove(each))
  noteOrphans(cellTableOf(state, key), length, at.now)
  if (length > 0) state.noteChange(key)
  return integer(length)
}

export const sendingCommands: readonly CommandSpec[] = [
  command<Asked>('xjob|letters', {
    parse: parseAsked,
    level,
    standsFor: needsRightsOf(GETS_JOBS),
    query: readLetters,
  }),
  command<Sent>('xjob|sent', {
    parse: parseSent,
    level,
    standsFor: needsRightsOf(REMOVES_JOBS),
    apply: onQueue(() => ZERO, forgetLetters),
  }),
]
