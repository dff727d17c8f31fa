// The list of stream commands, and the short ones: XLEN, XDEL, XTRIM, XSETID. The others have their own files.

import type { CommandSpec } from '../../command.ts'
import { command, firstKey } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import {
  fail,
  integer,
  invalidStreamId,
  noSuchKey,
  notInteger,
  OK,
  syntaxError,
  ZERO,
} from '../../replies/reply.ts'
import { entriesRemoved } from '../delivery/reschedule.ts'
import { stepOn } from '../delivery/step.ts'
import { parseId, parseIds } from '../id-text.ts'
import { Stream } from '../stream.ts'
import { compareIds, equalIds, type Half, MIN_ID } from '../stream-id.ts'
import { Trim } from './trimming.ts'
import { xadd } from './xadd.ts'
import { xcfgset, xidmprecord } from './xcfgset.ts'
import { xdelex } from './xdelex.ts'
import { xrange, xrevrange } from './xrange.ts'
import { xread } from './xread.ts'

const trimRequired = fail('ERR syntax error, XTRIM must be called with a trimming strategy')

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

const xsetid = command('xsetid', {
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
      if (!stream.isPlain) state.alarms.advance(args.key, 0)
    }
    stream.lastId = args.id
    if (args.entriesAdded !== null) stream.entriesAdded = args.entriesAdded
    if (!equalIds(args.maxDeletedId, MIN_ID)) stream.maxDeletedId = args.maxDeletedId
    state.notify(EVENT.STREAM, 'xsetid', args.key)
    return OK
  },
})

export const streamCommands: readonly CommandSpec[] = [
  xadd,
  xcfgset,
  command('xdel', {
    // A malformed ID is an error only if the key exists.
    parse: argv => ({ key: argv.key(1), ids: parseIds(argv, 2) }),
    apply(state, args) {
      const stream = state.stream(args.key)
      if (!(stream instanceof Stream)) return stream ?? ZERO
      if (args.ids === null) return invalidStreamId
      let deleted = 0
      for (const id of args.ids) if (stream.delete(id)) deleted += 1
      if (deleted > 0) {
        state.noteChange(args.key)
        state.notify(EVENT.STREAM, 'xdel', args.key)
      }
      return integer(deleted)
    },
  }),
  xdelex,
  xidmprecord,
  command('xlen', {
    parse: firstKey,
    query(state, key) {
      const stream = state.stream(key)
      return stream instanceof Stream ? integer(stream.length) : (stream ?? ZERO)
    },
  }),
  xrange,
  xread,
  xrevrange,
  xsetid,
  command('xtrim', {
    parse(argv) {
      const trim = new Trim()
      let i = 2
      while (i < argv.count) {
        const next = trim.parse(argv, i)
        if (typeof next !== 'number') return next
        if (next === 0) return syntaxError
        i = next
      }
      return trim.finish(trimRequired) ?? { key: argv.key(1), trim }
    },
    apply(state, args, at) {
      const stream = state.stream(args.key)
      if (!(stream instanceof Stream)) return stream ?? ZERO
      const removed = args.trim.apply(stream, state.shared.blockEntries)
      if (removed > 0) {
        state.noteChange(args.key)
        state.notify(EVENT.STREAM, 'xtrim', args.key)
        entriesRemoved(stepOn(state, args.key, stream, at))
      }
      return integer(removed)
    },
  }),
]
