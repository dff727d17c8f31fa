// XCFGSET and XIDMPRECORD: the settings of a stream, and records of its idempotent producers.

import type { Argv } from '../../../base/argv.ts'
import {
  DELIVERY_LEVEL,
  FIRST_LEVEL,
  JOBS_LEVEL,
  type Level,
  PARTITIONS_LEVEL,
} from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  type ErrorReply,
  fail,
  integer,
  invalidStreamId,
  noSuchKey,
  notInteger,
  OK,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { noteUnannounced } from '../../unannounced-change.ts'
import { deliveryOf } from '../delivery/due-entries.ts'
import { HOLDER_BYTES } from '../delivery/growth.ts'
import { groupsChanged } from '../delivery/reschedule.ts'
import { retentionWith } from '../delivery/retention.ts'
import { stepOn } from '../delivery/step.ts'
import { NO_LIMIT, RETAINED_MAX, type Retention } from '../delivery/stream-delivery.ts'
import { forecastChange, forecastIds } from '../extents/forecasts.ts'
import { parseId } from '../id-text.ts'
import { DURATION_MAX, Idempotence, MAXSIZE_MAX } from '../idempotence.ts'
import { WORKERS } from '../jobs/format.ts'
import { queueStateOf } from '../jobs/queue-state.ts'
import { Stream } from '../stream.ts'
import { equalIds } from '../stream-id.ts'
import { parseBetween } from './delivery-options.ts'
import { refPolicyAt } from './trim-options.ts'

const noParameter = fail('ERR At least one parameter must be specified')
const badDuration = fail(`ERR IDMP-DURATION must be between 1 and ${DURATION_MAX} seconds`)
const badMaxSize = fail(`ERR IDMP-MAXSIZE must be between 1 and ${MAXSIZE_MAX} entries`)
const durationTwice = fail('ERR IDMP-DURATION specified multiple times')
const maxSizeTwice = fail('ERR IDMP-MAXSIZE specified multiple times')

const LIMITS = [
  ['MAXLEN', 'maxLength', NO_LIMIT, RETAINED_MAX],
  ['MAXAGE', 'maxAge', NO_LIMIT, limits.durationMsMax],
  ['MAXBYTES', 'maxBytes', NO_LIMIT, RETAINED_MAX],
] as const

/** With DEFAULTS, a pinned MAXLEN keeps the whole retention. WITHDELETED returns how many entries went at once. */
const QUEUE_FLAGS = ['PIN', 'DEFAULTS', 'WITHDELETED', 'NX'] as const

/** null or absent: unchanged. */
type Settings = {
  duration: number | null
  maxSize: number | null
  readonly retention: { -readonly [K in keyof Retention]?: Retention[K] }
  /** Position of the dead-letter key; 0: none is named. */
  deadLetterAt: number
  timeout: Ms | null
  readonly flags: Set<(typeof QUEUE_FLAGS)[number]>
}

/** Parses IDMP-DURATION or IDMP-MAXSIZE at word i. @returns the position after it */
function parseIdempotence(argv: Argv, i: number, settings: Settings): number | ErrorReply {
  const isDuration = argv.is(i, 'IDMP-DURATION')
  if ((!isDuration && !argv.is(i, 'IDMP-MAXSIZE')) || i + 1 >= argv.count) return syntaxError
  if ((isDuration ? settings.duration : settings.maxSize) !== null)
    return isDuration ? durationTwice : maxSizeTwice
  const value = parseInteger(argv, i + 1)
  if (value === null) return notInteger
  if (value < 1 || value > (isDuration ? DURATION_MAX : MAXSIZE_MAX))
    return isDuration ? badDuration : badMaxSize
  if (isDuration) settings.duration = Number(value)
  else settings.maxSize = Number(value)
  return i + 2
}

/** Parses an option that Redis does not have. @returns the position after it; null: another word, or a repetition */
function parseRetention(argv: Argv, i: number, settings: Settings): number | ErrorReply | null {
  const { retention } = settings
  const policy = refPolicyAt(argv, i)
  if (policy !== null && retention.policy === undefined) {
    retention.policy = policy
    return i + 1
  }
  if (i + 1 >= argv.count) return null
  if (argv.is(i, 'DEADLETTER') && retention.deadLetter === undefined) {
    retention.deadLetter = argv.latin1(i + 1)
    if (retention.deadLetter !== '') settings.deadLetterAt = i + 1
    return i + 2
  }
  const limit = LIMITS.find(([name, field]) => argv.is(i, name) && retention[field] === undefined)
  if (limit === undefined) return null
  const [name, field, min, max] = limit
  const value = parseBetween(argv, i + 1, name, min, max)
  if (isError(value)) return value
  if (value === 0 && field !== 'maxLength')
    return fail(`ERR ${name} must be positive, or -1 for no limit`)
  retention[field] = value
  return i + 2
}

/** Parses an option for queues of jobs, like `parseRetention`. */
function parseOfQueue(
  argv: Argv,
  i: number,
  settings: Settings,
  level: Level,
): number | ErrorReply | null {
  const flag = QUEUE_FLAGS.find(name => argv.is(i, name))
  if (flag !== undefined && (flag !== 'NX' || level >= PARTITIONS_LEVEL)) {
    settings.flags.add(flag)
    return i + 1
  }
  if (!argv.is(i, 'JOBTIMEOUT') || i + 1 >= argv.count) return null
  const timeout = parseBetween(argv, i + 1, 'JOBTIMEOUT', 0, limits.durationMsMax)
  if (isError(timeout)) return timeout
  settings.timeout = timeout
  return i + 2
}

/** As the builds of `level` do. */
function parseSettings(argv: Argv, level: Level): Settings | ErrorReply {
  if (argv.count === 2) return noParameter
  const settings: Settings = {
    duration: null,
    maxSize: null,
    retention: {},
    deadLetterAt: 0,
    timeout: null,
    flags: new Set(),
  }
  for (let i = 2; i < argv.count;) {
    const next =
      (level >= JOBS_LEVEL ? parseOfQueue(argv, i, settings, level) : null) ??
      (level >= DELIVERY_LEVEL ? parseRetention(argv, i, settings) : null) ??
      parseIdempotence(argv, i, settings)
    if (isError(next)) return next
    i = next
  }
  return settings
}

function hasRetention(settings: Settings | ErrorReply): boolean {
  return !isError(settings) && Object.keys(settings.retention).length > 0
}

/** The arguments are parsed here, because a missing key comes first. */
function applyXcfgset(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const key = argv.latin1(1)
  const stream = state.stream(key)
  if (!(stream instanceof Stream)) return stream ?? noSuchKey
  const settings = parseSettings(argv, at.level)
  if (isError(settings)) return settings
  const { flags, timeout } = settings
  if (flags.has('NX') && stream.groups.get(WORKERS)?.management) return OK
  const { length } = stream
  if (hasRetention(settings) && !(flags.has('DEFAULTS') && stream.queue?.isPinned('maxLength'))) {
    const retention = retentionWith(stream, key, settings.retention, at.now)
    if (isError(retention)) return retention
    const own = stream.delivery === null ? HOLDER_BYTES : 0
    const full = state.shared.growth.tryTake(own + (settings.retention.deadLetter?.length ?? 0))
    // A limit frees memory, so it may always be set.
    if (full !== null && settings.deadLetterAt !== 0) return full
    deliveryOf(stream).retention = retention
    groupsChanged(stepOn(state, key, stream, at))
  }
  if (flags.has('PIN') && 'maxLength' in settings.retention) queueStateOf(stream).pin('maxLength')
  if (timeout !== null) queueStateOf(stream).storeTimeout(timeout)
  const { duration, maxSize } = settings
  if (duration !== null || maxSize !== null) {
    const idempotence = stream.idempotence ?? new Idempotence()
    idempotence.configure(duration ?? idempotence.duration, maxSize ?? idempotence.maxSize)
    stream.idempotence = idempotence
  }
  noteUnannounced(state, key)
  return flags.has('WITHDELETED') ? integer(length - stream.length) : OK
}

export const xcfgset = command('xcfgset', {
  parse: asIs,
  forecast: forecastChange,
  level(argv) {
    const settings = parseSettings(argv, PARTITIONS_LEVEL)
    if (!isError(settings) && settings.flags.has('NX')) return PARTITIONS_LEVEL
    if (!isError(settings) && (settings.timeout !== null || settings.flags.size > 0))
      return JOBS_LEVEL
    return hasRetention(settings) ? DELIVERY_LEVEL : FIRST_LEVEL
  },
  moreKeys(argv) {
    const settings = parseSettings(argv, PARTITIONS_LEVEL)
    return isError(settings) || settings.deadLetterAt === 0 ? [] : [settings.deadLetterAt]
  },
  apply: applyXcfgset,
})

const emptyProducer = fail('ERR producer ID must be non-empty')
const emptyIid = fail('ERR idempotent ID must be non-empty')
const noSuchEntry = fail('ERR No such message in stream')
const otherEntry = fail('ERR IID already exists for this producer with a different stream ID')

export const xidmprecord = command('xidmprecord', {
  forecast: forecastIds,
  parse(argv) {
    const id = parseId(argv, 4)
    if (id === null) return invalidStreamId
    if (argv.length(2) === 0) return emptyProducer
    return argv.length(3) === 0 ? emptyIid : { argv, id }
  },
  apply(state, { argv, id }, at) {
    const stream = state.stream(argv.latin1(1))
    if (!(stream instanceof Stream)) return stream ?? noSuchKey
    if (!stream.has(id)) return noSuchEntry
    const idempotence = stream.idempotence ?? new Idempotence()
    const producer = argv.latin1(2)
    const known = idempotence.find(producer, argv.buffer, argv.from(3), argv.to(3), at.now)
    if (known !== null) return equalIds(known, id) ? OK : otherEntry
    idempotence.remember(producer, argv.buffer, argv.from(3), argv.to(3), id, at.now)
    stream.idempotence = idempotence
    state.alarms.advance(argv.latin1(1), idempotence.dropsAt)
    noteUnannounced(state, argv.latin1(1))
    return OK
  },
})
