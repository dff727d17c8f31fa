// XSETID: sets the last ID of a stream, and its counters.

import { command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import {
  fail,
  invalidStreamId,
  noSuchKey,
  notInteger,
  OK,
  syntaxError,
} from '../../replies/reply.ts'
import { parseId } from '../id-text.ts'
import { forgetSkips } from '../lineage.ts'
import { Stream } from '../stream.ts'
import { compareIds, equalIds, type Half, MIN_ID } from '../stream-id.ts'

const addedNegative = fail('ERR entries_added must be positive')
const belowGivenDeleted = fail(
  'ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id',
)
const belowDeleted = fail(
  'ERR The ID specified in XSETID is smaller than current max_deleted_entry_id',
)
const belowTop = fail('ERR The ID specified in XSETID is smaller than the target stream top item')
const addedBelowLength = fail(
  'ERR The entries_added specified in XSETID is smaller than the target stream length',
)

export const xsetid = command('xsetid', {
  parse(argv) {
    const id = parseId(argv, 2)
    if (id === null) return invalidStreamId
    let entriesAdded: Half | null = null
    let maxDeletedId = MIN_ID
    for (let i = 3; i < argv.count; i += 2) {
      if (i + 1 >= argv.count) return syntaxError
      if (argv.is(i, 'ENTRIESADDED')) {
        entriesAdded = parseInteger(argv, i + 1)
        if (entriesAdded === null) return notInteger
        if (entriesAdded < 0) return addedNegative
      } else if (argv.is(i, 'MAXDELETEDID')) {
        const given = parseId(argv, i + 1)
        if (given === null) return invalidStreamId
        if (compareIds(id, given) < 0) return belowGivenDeleted
        maxDeletedId = given
      } else {
        return syntaxError
      }
    }
    return { key: argv.key(1), id, entriesAdded, maxDeletedId }
  },
  apply(state, args) {
    const stream = state.stream(args.key)
    if (!(stream instanceof Stream)) return stream ?? noSuchKey
    if (compareIds(args.id, stream.maxDeletedId) < 0) return belowDeleted
    if (stream.length > 0) {
      if (compareIds(args.id, stream.topId()) < 0) return belowTop
      if (args.entriesAdded !== null && args.entriesAdded < stream.length) return addedBelowLength
    }
    if (compareIds(args.id, stream.lastId) < 0) {
      stream.setBacks += 1
      stream.delivery?.setBack(args.id)
      stream.trail?.retries.dropAfter(args.id)
      forgetSkips(stream, null)
      if (!stream.isPlain) state.alarms.advance(args.key, 0)
    }
    stream.lastId = args.id
    if (args.entriesAdded !== null) stream.entriesAdded = args.entriesAdded
    if (!equalIds(args.maxDeletedId, MIN_ID)) stream.maxDeletedId = args.maxDeletedId
    state.notify(EVENT.STREAM, 'xsetid', args.key)
    return OK
  },
})
