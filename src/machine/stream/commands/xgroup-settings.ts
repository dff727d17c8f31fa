// XGROUP CFGSET and XGROUP REDRIVE (docs/reference/delivery.md).

import { Argv } from '../../../base/argv.ts'
import {
  DELIVERY_LEVEL,
  JOBS_LEVEL,
  type Level,
  NAMESAKES_LEVEL,
  PARTITIONS_LEVEL,
  SHARED_QUEUES_LEVEL,
} from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  fail,
  integer,
  OK,
  type Reply,
  syntaxError,
  text,
} from '../../replies/reply.ts'
import { deadLetterKeyOf } from '../delivery/companions.ts'
import {
  conflictOf,
  DEFAULT_SETTINGS,
  type GroupSettings,
  NUMBER_MAX,
  type NumberSetting,
  TEXT_MAX,
  type TextSetting,
} from '../delivery/group-settings.ts'
import { addedBytes, manageGroup, refusalOf } from '../delivery/managing.ts'
import { type LetterRange, redrive } from '../delivery/redrive.ts'
import { stepOn } from '../delivery/step.ts'
import { forecastOrderOf, forecastRedrive } from '../extents/forecasts.ts'
import { parseId } from '../id-text.ts'
import { WORKERS } from '../jobs/format.ts'
import { queueStateOf } from '../jobs/queue-state.ts'
import { compareIds, formatId, MIN_ID } from '../stream-id.ts'
import { isUpgraded, notUpgraded, parseBetween } from './delivery-options.ts'
import { type FoundGroup, locatedGroup, shown } from './group-lookup.ts'

const FIRST_OPTION = 4
const REDRIVE_COUNT_DEFAULT = 100
/** An error repeats so much of an unknown word. */
const ECHO_MAX = 128

const notManaged = fail('ERR XX needs a group with settings')

/** What the words after each option set. */
const OPTIONS: ReadonlyMap<string, readonly (keyof GroupSettings | 'pause')[]> = new Map([
  ['LEASE', ['lease']],
  ['MAXDELIVERIES', ['maxDeliveries']],
  ['BACKOFF', ['backoffMin', 'backoffMax']],
  ['DEADLETTER', ['deadLetter']],
  ['ORDERBY', ['orderBy']],
  ['FILTER', ['filterField', 'filterPattern']],
  ['MAXINFLIGHT', ['maxInFlight']],
  ['PREFETCH', ['prefetch']],
  ['RATE', ['rateCount', 'rateMs']],
  ['PAUSE', ['pause']],
  ['CONSUMERTTL', ['consumerTtl']],
  ['HISTORY', ['history']],
  ['PIN', []],
  ['DEFAULTS', []],
  ['NX', []],
  ['XX', []],
])
const UNMARKED_OPTIONS = new Map([...OPTIONS].filter(([, names]) => names.length > 0))

type Change = {
  readonly argv: Argv
  readonly resets: boolean
  readonly given: { -readonly [K in keyof GroupSettings]?: GroupSettings[K] }
  /** -1: until told; null: not given. */
  pause: Ms | null
  /** Position of the dead-letter key; 0: none is named. */
  deadLetterAt: number
  /** The settings after the word PIN, and those after DEFAULTS, which yield to pinned ones. */
  readonly marked: Map<string, 'PIN' | 'DEFAULTS'>
  /** The options. With NX a group that has settings stays as it is, and with XX it must have some. */
  readonly seen: Set<string>
  level: Level
}

/** Parses word i, a value of `option`, into `change`. */
function parseValue(
  change: Change,
  option: string,
  name: keyof GroupSettings | 'pause',
  i: number,
): ErrorReply | null {
  const { argv, given } = change
  if (name in TEXT_MAX) {
    const max = TEXT_MAX[name as TextSetting]
    if (argv.length(i) > max) return fail(`ERR ${option} takes at most ${max} bytes`)
    given[name as TextSetting] = argv.latin1(i)
    if (name === 'deadLetter' && argv.length(i) > 0) change.deadLetterAt = i
    return null
  }
  const isPause = name === 'pause'
  const max = isPause ? limits.durationMsMax : NUMBER_MAX[name as NumberSetting]
  const value = parseBetween(argv, i, option, isPause ? -1 : 0, max)
  if (isError(value)) return value
  if (isPause) change.pause = value
  else given[name as NumberSetting] = value
  return null
}

function parseChange(argv: Argv, options = OPTIONS): Change | ErrorReply {
  const resets = argv.is(FIRST_OPTION, 'RESET')
  const change: Change = {
    argv,
    resets,
    given: {},
    pause: null,
    deadLetterAt: 0,
    marked: new Map(),
    seen: new Set(),
    level: DELIVERY_LEVEL,
  }
  let mark: 'PIN' | 'DEFAULTS' | null = null
  const { seen } = change
  for (let i = resets ? FIRST_OPTION + 1 : FIRST_OPTION; i < argv.count;) {
    const option = argv.length(i) > ECHO_MAX ? '' : argv.upper(i)
    const names = options.get(option)
    if (names === undefined)
      return fail(
        `ERR Unrecognized XGROUP CFGSET option '${shown(argv.latin1(i).slice(0, ECHO_MAX))}'`,
      )
    if (i + names.length >= argv.count) return syntaxError
    if (seen.has(option)) return fail(`ERR ${option} specified multiple times`)
    seen.add(option)
    if (option === 'PIN' || option === 'DEFAULTS') [mark, change.level] = [option, JOBS_LEVEL]
    for (const [k, name] of names.entries()) {
      const error = parseValue(change, option, name, i + 1 + k)
      if (error !== null) return error
      if (mark !== null) change.marked.set(name, mark)
    }
    i += 1 + names.length
  }
  if (seen.has('NX') || seen.has('XX')) change.level = PARTITIONS_LEVEL
  // Values that belong together are always given together.
  const conflict = conflictOf({ ...DEFAULT_SETTINGS, ...change.given })
  return conflict === null ? change : fail(`ERR ${conflict}`)
}

/** The given settings, without defaults for pinned ones. */
function unpinned({ stream, group }: FoundGroup, name: string, change: Change): Change['given'] {
  const { given, marked, resets } = change
  if (name !== WORKERS || resets || group.management === null) return given
  const yields = (setting: string): boolean =>
    marked.get(setting) === 'DEFAULTS' && stream.queue?.isPinned(setting) === true
  return Object.fromEntries(Object.entries(given).filter(([setting]) => !yields(setting)))
}

/** To be called before the group gets its settings. */
function notePins({ stream, group }: FoundGroup, { marked, resets }: Change): void {
  if (resets || group.management === null) stream.queue?.unpinGroup()
  for (const [setting, mark] of marked) if (mark === 'PIN') queueStateOf(stream).pin(setting)
}

function applyChange(state: Keyspace, change: Change, at: ApplyContext): Reply {
  if (at.level < change.level) return notUpgraded
  const found = locatedGroup(state, change.argv)
  if (isError(found)) return found
  if (found.group.management === null && change.seen.has('XX')) return notManaged
  if (found.group.management !== null && change.seen.has('NX')) return OK
  return applyTo(state, found, change, at)
}

function applyTo(state: Keyspace, found: FoundGroup, change: Change, at: ApplyContext): Reply {
  const { argv, resets, given } = change
  const { stream, group } = found
  const key = argv.latin1(2)
  const name = argv.latin1(3)
  const base = (resets ? null : group.management?.settings) ?? DEFAULT_SETTINGS
  const settings =
    resets && argv.count === FIRST_OPTION + 1 ? null : { ...base, ...unpinned(found, name, change) }
  const step = stepOn(state, key, stream, at)
  const groupChange = { name, group, settings, given, pause: change.pause ?? (resets ? 0 : null) }
  const refusal = refusalOf(step, groupChange)
  if (refusal !== null) return refusal
  if (settings === null && group.management === null) return OK
  const full = state.shared.growth.tryTake(addedBytes(groupChange))
  if (full !== null) return full
  if (name === WORKERS) notePins(found, change)
  manageGroup(step, groupChange)
  return OK
}

type RedriveArgs = {
  readonly argv: Argv
  readonly count: number
  /** `first`: the cursor 0. Null: there is no cursor. */
  readonly cursor: Readonly<LetterRange> | 'first' | null
  readonly withSuperseded: boolean
}

const REDRIVE_CURSOR_BYTES_MAX = 96

/** Libraries of release 0.6 expect two items in the reply, so the third must be asked for. */
function asksForSuperseded(argv: Argv): boolean {
  return (
    argv.count >= FIRST_OPTION + 3 &&
    argv.is(argv.count - 1, 'WITHSUPERSEDED') &&
    argv.is(argv.count - 3, 'CURSOR')
  )
}

/** The word of the cursor, which is the last option with a value; 0: there is none. */
function cursorWordOf(argv: Argv): number {
  if (asksForSuperseded(argv)) return argv.count - 2
  return argv.count >= FIRST_OPTION + 2 && argv.is(argv.count - 2, 'CURSOR') ? argv.count - 1 : 0
}

function parseRedriveCursor(argv: Argv, i: number): RedriveArgs['cursor'] | ErrorReply {
  if (argv.is(i, '0')) return 'first'
  const halves = argv.length(i) > REDRIVE_CURSOR_BYTES_MAX ? [] : argv.latin1(i).split('.')
  const [after, last] = halves.map(half => parseId(Argv.of(half), 0))
  return halves.length === 2 && after && last ? { after, last } : syntaxError
}

/** To builds below SHARED_QUEUES_LEVEL any cursor is a syntax error, so a bad one is no other error here. */
function parseRedrive(argv: Argv): RedriveArgs | ErrorReply {
  const at = cursorWordOf(argv)
  const cursor = at === 0 ? null : parseRedriveCursor(argv, at)
  const words = at === 0 ? argv.count : at - 1
  if (isError(cursor)) return cursor
  const args = { argv, cursor, withSuperseded: asksForSuperseded(argv) }
  if (words === FIRST_OPTION) return { ...args, count: REDRIVE_COUNT_DEFAULT }
  if (words !== FIRST_OPTION + 2 || !argv.is(FIRST_OPTION, 'COUNT')) return syntaxError
  const count = parseBetween(argv, FIRST_OPTION + 1, 'COUNT', 1, limits.deliveryTasksMax)
  if (isError(count)) return cursor === null ? count : syntaxError
  return { ...args, count }
}

/** The first cursor notes the last dead letter, so a caller comes to an end although entries die again. */
function applyRedrive(
  state: Keyspace,
  { argv, count, cursor, withSuperseded }: RedriveArgs,
  at: ApplyContext,
): Reply {
  if (withSuperseded && at.level < NAMESAKES_LEVEL) return syntaxError
  if (cursor !== null && at.level < SHARED_QUEUES_LEVEL) return syntaxError
  if (!isUpgraded(at)) return notUpgraded
  const found = locatedGroup(state, argv)
  if (isError(found)) return found
  const [key, name] = [argv.latin1(2), argv.latin1(3)]
  const step = stepOn(state, key, found.stream, at)
  if (cursor === null) {
    const moved = redrive(step, name, found.group, { count, range: null, superseded: 0 })
    return isError(moved) ? moved : integer(moved)
  }
  const dead = state.stream(deadLetterKeyOf(key, name, found.group) ?? key)
  if (isError(dead)) return dead
  const page = (next: string, moved: number, superseded: number): Reply =>
    array([text(next), integer(moved), ...(withSuperseded ? [integer(superseded)] : [])])
  if (dead === null || dead === found.stream) return page('0', 0, 0)
  const range = cursor === 'first' ? { after: MIN_ID, last: dead.topId() } : { ...cursor }
  const wanted = { count, range, superseded: 0 }
  const moved = redrive(step, name, found.group, wanted)
  if (isError(moved)) return moved
  const isOver = compareIds(range.after, range.last) >= 0
  const next = isOver ? '0' : `${formatId(range.after)}.${formatId(range.last)}`
  return page(next, moved, wanted.superseded)
}

export const groupSettingsCommands: readonly CommandSpec[] = [
  command('xgroup|cfgset', {
    parse: parseChange,
    parseBeforeJobs: argv => parseChange(argv, UNMARKED_OPTIONS),
    forecast(state, argv, _at, { given }) {
      if (given.orderBy) forecastOrderOf(state, argv.key(2), argv.key(3))
    },
    level(argv) {
      const change = parseChange(argv)
      return isError(change) ? DELIVERY_LEVEL : change.level
    },
    moreKeys(argv) {
      const change = parseChange(argv)
      return isError(change) || change.deadLetterAt === 0 ? [] : [change.deadLetterAt]
    },
    apply: applyChange,
  }),
  command('xgroup|redrive', {
    parse: parseRedrive,
    parseBeforeSharedQueues: argv => (cursorWordOf(argv) === 0 ? parseRedrive(argv) : syntaxError),
    forecast: (state, argv, _at, { cursor, count }) =>
      forecastRedrive(state, argv, count, cursor === 'first' ? MIN_ID : cursor?.after),
    level(argv) {
      if (asksForSuperseded(argv)) return NAMESAKES_LEVEL
      return cursorWordOf(argv) === 0 ? DELIVERY_LEVEL : SHARED_QUEUES_LEVEL
    },
    apply: applyRedrive,
  }),
]
