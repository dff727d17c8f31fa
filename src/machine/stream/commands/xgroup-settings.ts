// XGROUP CFGSET and XGROUP REDRIVE (docs/delivery.md).

import type { Argv } from '../../../base/argv.ts'
import {
  DELIVERY_LEVEL,
  JOBS_LEVEL,
  LATE_ORDER_LEVEL,
  type Level,
  PARTITIONS_LEVEL,
} from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, type CommandSpec, isError } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import { globBytes } from '../../glob.ts'
import { UNLIMITED } from '../../glob-piece.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { type ErrorReply, fail, integer, OK, type Reply, syntaxError } from '../../replies/reply.ts'
import { companionOf, noCompanion, ownDeadLetter } from '../delivery/companions.ts'
import { hashOf } from '../delivery/delivery-filter.ts'
import { NO_DEBT } from '../delivery/delivery-rate.ts'
import {
  conflictOf,
  DEFAULT_SETTINGS,
  type GroupSettings,
  NUMBER_MAX,
  type NumberSetting,
  TEXT_MAX,
  type TextSetting,
} from '../delivery/group-settings.ts'
import { HOLDER_BYTES, INDEXED_BYTES } from '../delivery/growth.ts'
import { Lanes } from '../delivery/lanes.ts'
import { FOR_EVER, Management } from '../delivery/management.ts'
import { redrive } from '../delivery/redrive.ts'
import { ROW_WORK, stepOn } from '../delivery/step.ts'
import { forecastOrder, forecastRedrive } from '../extents/forecasts.ts'
import { type Group, INDEXED_MIN } from '../groups/group.ts'
import { WORKERS } from '../jobs/format.ts'
import { queueStateOf } from '../jobs/queue-state.ts'
import { MIN_ID } from '../stream-id.ts'
import { isUpgraded, notUpgraded, parseBetween } from './delivery-options.ts'
import { type FoundGroup, locatedGroup, shown } from './group-lookup.ts'

const FIRST_OPTION = 4
const REDRIVE_COUNT_DEFAULT = 100
/** An error repeats so much of an unknown word. */
const ECHO_MAX = 128

const notManaged = fail('ERR XX needs a group with settings')
const orderInUse = fail('ERR ORDERBY can only change while nothing is pending')
const nameTooLong = fail(
  `ERR the name of a group with settings has at most ${limits.keyBytesMax} bytes`,
)
const tooManyManaged = fail(
  `ERR a stream has at most ${limits.managedGroupsMax} groups with settings`,
)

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
  for (let i = resets ? FIRST_OPTION + 1 : FIRST_OPTION; i < argv.count; ) {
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

/** While one worker makes a deleted queue again, another may take jobs from its group before that has settings. */
function mayChangeOrder({ management, referenceCount }: Group, level: Level): boolean {
  const isLate = management === null && level >= LATE_ORDER_LEVEL
  return referenceCount <= (isLate ? limits.deliveryTasksMax : 0)
}

/** Lets later entries wait for those that were delivered before the group had an order. */
function orderPending(
  { stream, group: { pending } }: FoundGroup,
  { lanes, settings }: Management,
): void {
  if (lanes === null) return
  for (pending.first(); pending.valid; pending.next()) {
    const entry = stream.get(pending.id())
    const hash = entry === null ? null : hashOf(lanes, entry, settings.orderBy)
    if (hash !== null) lanes.add(pending.id(), hash, 'taken')
  }
}

/** Why the group cannot get `settings`, or null. @param settings null: it becomes plain */
function refusalOf(
  { stream, group }: FoundGroup,
  key: string,
  name: string,
  settings: GroupSettings | null,
  level: Level,
): ErrorReply | null {
  const orderBy = group.management?.settings.orderBy ?? ''
  if ((settings?.orderBy ?? '') !== orderBy && !mayChangeOrder(group, level)) return orderInUse
  if (settings === null) return null
  if (name.length > limits.keyBytesMax) return nameTooLong
  const { deadLetter, maxDeliveries } = settings
  if (deadLetter !== '' && deadLetter === key) return ownDeadLetter
  if (deadLetter === '' && maxDeliveries > 0 && companionOf(key, `dead:${name}`) === null)
    return noCompanion
  const isFull = stream.groups.managed.length >= limits.managedGroupsMax
  return isFull && group.management === null ? tooManyManaged : null
}

/** The group's management with `settings`. What the old settings have caused stays unless they change. */
function managementWith(group: Group, settings: GroupSettings, at: ApplyContext): Management {
  const before = group.management?.settings ?? DEFAULT_SETTINGS
  const management = group.management ?? new Management(settings)
  management.settings = settings
  if (settings.orderBy !== before.orderBy)
    management.lanes =
      settings.orderBy === '' ? null : new Lanes([at.prng.next() >>> 0, at.prng.next() >>> 0])
  if (settings.rateCount !== before.rateCount || settings.rateMs !== before.rateMs)
    management.debt = NO_DEBT
  if (settings.deadLetter !== before.deadLetter) management.searchedTo = MIN_ID
  management.attempts.finished.keep(settings.history)
  management.forgetsAt = 0
  return management
}

/** The memory that a change takes. One of numbers in a managed group takes none, so it works when memory is full. */
function addedBytes({ management, pending }: Group, name: string, { given }: Change): number {
  const { deadLetter = '', orderBy = '', filterField = '', filterPattern = '' } = given
  // A managed group has an index of its pending entries.
  const own =
    management === null
      ? HOLDER_BYTES + name.length + Math.min(pending.size, INDEXED_MIN) * INDEXED_BYTES
      : 0
  const texts = deadLetter.length + orderBy.length + filterField.length
  return own + texts + (filterPattern === '' ? 0 : globBytes(filterPattern))
}

function pauseEnd(management: Management, pause: Ms, now: Ms): Ms {
  if (pause !== 0) return pause < 0 ? FOR_EVER : now + pause
  return Math.min(management.pausedUntil, now)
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
  const refusal = refusalOf(found, key, name, settings, at.level)
  if (refusal !== null) return refusal
  if (settings === null && group.management === null) return OK
  const full = state.shared.growth.tryTake(settings === null ? 0 : addedBytes(group, name, change))
  if (full !== null) return full
  if (name === WORKERS) notePins(found, change)
  const management = settings === null ? null : managementWith(group, settings, at)
  if (management !== null && group.management === null) orderPending(found, management)
  const pause = change.pause ?? (resets ? 0 : null)
  if (management !== null && pause !== null)
    management.pausedUntil = pauseEnd(management, pause, at.now)
  // The filter is read now, and not by a read whose memory has no room for it.
  if (given.filterPattern !== undefined) management?.matches('', UNLIMITED)
  state.shared.strain += management === null ? group.releasedCount * ROW_WORK : 0
  stream.groups.manage(name, group, management)
  state.alarms.advance(key, at.now)
  state.wake(key)
  state.notify(EVENT.STREAM, 'xgroup-cfgset', key)
  return OK
}

function parseRedrive(argv: Argv): { readonly argv: Argv; readonly count: number } | ErrorReply {
  if (argv.count === FIRST_OPTION) return { argv, count: REDRIVE_COUNT_DEFAULT }
  if (argv.count !== FIRST_OPTION + 2 || !argv.is(FIRST_OPTION, 'COUNT')) return syntaxError
  const count = parseBetween(argv, FIRST_OPTION + 1, 'COUNT', 1, limits.deliveryTasksMax)
  return isError(count) ? count : { argv, count }
}

export const groupSettingsCommands: readonly CommandSpec[] = [
  command('xgroup|cfgset', {
    parse: parseChange,
    parseBeforeJobs: argv => parseChange(argv, UNMARKED_OPTIONS),
    forecast(state, argv, _at, { given }) {
      if (given.orderBy) forecastOrder(state, argv)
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
    forecast: forecastRedrive,
    level: () => DELIVERY_LEVEL,
    apply(state, { argv, count }, at) {
      if (!isUpgraded(at)) return notUpgraded
      const found = locatedGroup(state, argv)
      if (isError(found)) return found
      const step = stepOn(state, argv.latin1(2), found.stream, at)
      const moved = redrive(step, argv.latin1(3), found.group, count)
      return isError(moved) ? moved : integer(moved)
    },
  }),
]
