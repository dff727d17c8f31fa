// XGROUP, and the list of all commands on consumer groups.
//
// As in Redis, options are checked before the key, and key and group before the ID.

import type { Argv } from '../../../base/argv.ts'
import { JOBS_LEVEL, type Level } from '../../../base/level.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { container } from '../../commands/containers.ts'
import { parseInteger } from '../../integers.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  type ErrorReply,
  fail,
  integer,
  invalidStreamId,
  notInteger,
  OK,
  ONE,
  type Reply,
  ZERO,
} from '../../replies/reply.ts'
import { HOLDER_BYTES } from '../delivery/growth.ts'
import { groupsChanged, trimAndReschedule } from '../delivery/reschedule.ts'
import { endSupersededOf, seek } from '../delivery/seeking.ts'
import { ROW_WORK, stepOn } from '../delivery/step.ts'
import { forecastChange } from '../extents/forecasts.ts'
import { Group } from '../groups/group.ts'
import { parseId, parseOpenId } from '../id-text.ts'
import { skipsOfNewGroup, skipsOfSeek } from '../jobs/replay.ts'
import { beginReplay, endReplays } from '../jobs/replaying.ts'
import { addSkips, forgetSkips } from '../lineage.ts'
import { Stream } from '../stream.ts'
import type { Half } from '../stream-id.ts'
import { badSubcommand, keyRequired, locatedGroup, spareIndex } from './group-lookup.ts'
import { xack } from './xack.ts'
import { xackdel } from './xdelex.ts'
import { groupSettingsCommands } from './xgroup-settings.ts'
import { xnack } from './xnack.ts'
import { xreadgroup } from './xreadgroup.ts'

const busyGroup = fail('BUSYGROUP Consumer Group name already exists')
const negativeEntriesRead = fail('ERR value for ENTRIESREAD must be positive or -1')

/** Most words of CREATE and SETID. */
const CREATE_WORDS_MAX = 8
const SETID_WORDS_MAX = 7

type XgroupArgs = {
  readonly argv: Argv
  readonly makeStream: boolean
  /** null: unknown. */
  readonly entriesRead: Half | null
}

/** Parses the options after the ID. @param mayMake whether MKSTREAM is allowed */
function parseOptions(argv: Argv, mayMake: boolean): XgroupArgs | ErrorReply {
  let makeStream = false
  let entriesRead: Half | null = null
  let i = 5
  while (i < argv.count) {
    if (mayMake && argv.is(i, 'MKSTREAM')) {
      makeStream = true
      i += 1
    } else if (argv.is(i, 'ENTRIESREAD') && i + 1 < argv.count) {
      const value = parseInteger(argv, i + 1)
      if (value === null) return notInteger
      if (value < -1) return negativeEntriesRead
      entriesRead = value < 0 ? null : value
      i += 2
    } else {
      return badSubcommand('XGROUP', argv.latin1(1))
    }
  }
  return { argv, makeStream, entriesRead }
}

/** A group cannot have read more entries than were ever added. */
function capped(entriesRead: Half | null, stream: Stream): Half | null {
  return entriesRead !== null && entriesRead > stream.entriesAdded
    ? stream.entriesAdded
    : entriesRead
}

/** Without a group nothing could drain these entries, so the first one is made from the reserve of a full node. */
export function isFirstToDrain(value: unknown, level: Level): boolean {
  return (
    level >= JOBS_LEVEL && value instanceof Stream && value.length > 0 && value.groups.size === 0
  )
}

function applyCreate(
  state: Keyspace,
  { argv, makeStream, entriesRead }: XgroupArgs,
  at: ApplyContext,
): Reply {
  const key = argv.latin1(2)
  const name = argv.latin1(3)
  let stream = state.stream(key)
  if (isError(stream)) return stream
  if (stream === null && !makeStream) return keyRequired
  if (argv.count > CREATE_WORDS_MAX) return badSubcommand('XGROUP', argv.latin1(1))
  const given = argv.is(4, '$') ? null : parseId(argv, 4)
  if (given === null && !argv.is(4, '$')) return invalidStreamId
  if (stream === null) {
    stream = new Stream()
    state.put(key, stream)
  }
  if (stream.groups.has(name)) return busyGroup
  const full = isFirstToDrain(stream, at.level)
    ? state.shared.growth.tryTake(HOLDER_BYTES + name.length)
    : null
  if (full !== null) return full
  const from = given ?? stream.lastId
  stream.groups.add(name, new Group(from, capped(entriesRead, stream)))
  addSkips(stream, name, from, skipsOfNewGroup({ state, stream }, name, from))
  state.queues?.change(key)
  groupsChanged(stepOn(state, key, stream, at))
  state.notify(EVENT.STREAM, 'xgroup-create', key)
  return OK
}

function applySetid(state: Keyspace, { argv, entriesRead }: XgroupArgs, at: ApplyContext): Reply {
  const found = locatedGroup(state, argv)
  if ('kind' in found) return found
  if (argv.count > SETID_WORDS_MAX) return badSubcommand('XGROUP', argv.latin1(1))
  const id = argv.is(4, '$') ? found.stream.lastId : parseOpenId(argv, 4)
  if (id === null) return invalidStreamId
  const step = stepOn(state, argv.latin1(2), found.stream, at)
  const name = argv.latin1(3)
  const skips = skipsOfSeek(step, name, found.group, id)
  beginReplay(step, name, found.group, id)
  forgetSkips(found.stream, name)
  seek(step, found.group, id)
  addSkips(found.stream, name, id, skips)
  found.group.entriesRead = capped(entriesRead, found.stream)
  groupsChanged(step)
  state.notify(EVENT.STREAM, 'xgroup-setid', argv.latin1(2))
  return OK
}

function applyDestroy(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const key = argv.latin1(2)
  const stream = state.stream(key)
  if (!(stream instanceof Stream)) return stream ?? keyRequired
  const group = stream.groups.get(argv.latin1(3))
  if (group === undefined) return ZERO
  endReplays(stepOn(state, key, stream, at), argv.latin1(3), group)
  stream.groups.delete(argv.latin1(3))
  forgetSkips(stream, argv.latin1(3))
  stream.queue?.forgetGroup(argv.latin1(3))
  // Waiting readers run again and get an error. For WATCH this is no change.
  state.wake(key)
  groupsChanged(stepOn(state, key, stream, at))
  state.notify(EVENT.STREAM, 'xgroup-destroy', key)
  return ONE
}

function applyCreateConsumer(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const found = locatedGroup(state, argv)
  if ('kind' in found) return found
  const name = argv.latin1(4)
  if (found.group.consumer(name) !== null) return ZERO
  found.group.createConsumer(name, at.now)
  trimAndReschedule(stepOn(state, argv.latin1(2), found.stream, at), found.group)
  state.notify(EVENT.STREAM, 'xgroup-createconsumer', argv.latin1(2))
  return ONE
}

function applyDeleteConsumer(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const found = locatedGroup(state, argv)
  if ('kind' in found) return found
  const name = argv.latin1(4)
  const { stream, group } = found
  const consumer = group.consumer(name)
  if (consumer === null) return ZERO
  const pending = consumer.pendingCount
  const step = stepOn(state, argv.latin1(2), stream, at)
  if (group.management !== null && pending > 0) {
    endSupersededOf(step, group, consumer)
    group.releaseAllOf(consumer)
    state.wake(step.key)
  }
  state.shared.strain += pending * ROW_WORK
  if (group.deleteConsumer(name) > 0) groupsChanged(step)
  spareIndex(state, group)
  state.notify(EVENT.STREAM, 'xgroup-delconsumer', argv.latin1(2))
  return integer(pending)
}

/** The group that words 2 and 3 name. The caller must not change it. */
function groupThere(state: Keyspace, argv: Argv): Group | undefined {
  const value = state.peek(argv.latin1(2))
  return value instanceof Stream ? value.groups.get(argv.latin1(3)) : undefined
}

const create = command('xgroup|create', {
  parse: argv => parseOptions(argv, true),
  forecast: forecastChange,
  apply: applyCreate,
  // Workers call it when they start, also when memory is full.
  isThere: (state, argv, level) =>
    groupThere(state, argv) !== undefined || isFirstToDrain(state.peek(argv.latin1(2)), level),
})

const xgroup = container(
  'xgroup',
  [
    create,
    ...groupSettingsCommands,
    command('xgroup|createconsumer', {
      parse: asIs,
      apply: applyCreateConsumer,
      isThere: (state, argv) =>
        (groupThere(state, argv)?.consumer(argv.latin1(4)) ?? null) !== null,
    }),
    command('xgroup|delconsumer', {
      parse: asIs,
      forecast: forecastChange,
      apply: applyDeleteConsumer,
    }),
    command('xgroup|destroy', { parse: asIs, forecast: forecastChange, apply: applyDestroy }),
    command('xgroup|setid', {
      parse: argv => parseOptions(argv, false),
      forecast: forecastChange,
      apply: applySetid,
    }),
  ],
  [
    'CREATE <key> <groupname> <id|$> [option]',
    '    Create a new consumer group. Options are:',
    '    * MKSTREAM',
    '      Create the empty stream if it does not exist.',
    '    * ENTRIESREAD entries_read',
    "      Set the group's entries_read counter (internal use).",
    'CREATECONSUMER <key> <groupname> <consumer>',
    '    Create a new consumer in the specified group.',
    'DELCONSUMER <key> <groupname> <consumer>',
    '    Remove the specified consumer.',
    'DESTROY <key> <groupname>',
    '    Remove the specified group.',
    'SETID <key> <groupname> <id|$> [ENTRIESREAD entries_read]',
    '    Set the current group ID and entries_read counter.',
    'CFGSET <key> <groupname> [RESET] [<setting> <value> ...]',
    '    Set how the group hands out entries. Settings are LEASE, MAXDELIVERIES, BACKOFF, DEADLETTER,',
    '    ORDERBY, FILTER, MAXINFLIGHT, PREFETCH, RATE, PAUSE, CONSUMERTTL and HISTORY.',
    'REDRIVE <key> <groupname> [COUNT <count>]',
    '    Give dead letters back to the group.',
  ],
)

/** XGROUP, XREADGROUP, XACK, XACKDEL and XNACK. */
export const groupCommands: readonly CommandSpec[] = [xgroup, xreadgroup, xack, xackdel, xnack]
