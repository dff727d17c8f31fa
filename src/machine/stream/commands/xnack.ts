// XNACK: releases pending entries, so that any consumer can claim them. In a managed group their delivery has failed
// (delivery/failing.ts), and the options DELAY, REASON, FAILURE, OWNER and DELIVERY are allowed.
//
// The arguments are parsed in `apply`, because a missing group comes first.

import { Argv } from '../../../base/argv.ts'
import {
  DELIVERY_LEVEL,
  FAILURES_LEVEL,
  FIRST_LEVEL,
  JOBS_LEVEL,
  type Level,
} from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ApplyContext, isError, type Shortage } from '../../command.ts'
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
} from '../../replies/reply.ts'
import { attemptBytes } from '../delivery/attempts.ts'
import {
  attemptAt,
  deadLettersBytes,
  deadLettersOf,
  failEntry,
  giveBack,
  isFinal,
  letterBytes,
  type Managed,
  managedOf,
} from '../delivery/failing.ts'
import { storedFailure } from '../delivery/failure.ts'
import { type Fence, fenceOf, isOwnAttempt } from '../delivery/fence.ts'
import { PENDING_BYTES } from '../delivery/growth.ts'
import { trimAndReschedule } from '../delivery/reschedule.ts'
import { settle } from '../delivery/settle.ts'
import { type DeliveryStep, stepOn } from '../delivery/step.ts'
import { lacksMemory } from '../delivery/target.ts'
import { forecastJobs } from '../extents/forecasts.ts'
import type { Group } from '../groups/group.ts'
import { decrement } from '../groups/lag.ts'
import { DELIVERIES_MAX, PENDING_COUNT } from '../groups/pending.ts'
import { parseIds } from '../id-text.ts'
import { hasJobs } from '../jobs/transitions.ts'
import { formatId, type Half, type StreamId } from '../stream-id.ts'
import { parseBetween } from './delivery-options.ts'
import { findGroup, forcedBytes, shown } from './group-lookup.ts'

const badMode = fail('ERR mode must be SILENT, FAIL, or FATAL')
const countNotPositive = fail('ERR numids must be a positive integer')
const countMismatch = fail("ERR number of IDs doesn't match numids")
const negativeRetries = fail('ERR Invalid RETRYCOUNT value, must be >= 0')
const idsRequired = fail('ERR syntax error, expected IDS keyword')
const needsSettings = fail('ERR DELAY and REASON need a group with settings')
const failureNeedsSettings = fail('ERR FAILURE needs a group with settings')
const ownerNeedsSettings = fail('ERR OWNER needs a group with settings')

/** Each may become a dead letter, which takes some 10 µs. */
const FAILURES_MAX = 10_000
/** Each dead letter repeats the names of its stream and its group. */
const NAMES_BYTES_MAX = 64 * 1024 * 1024
const transactionFull = fail('ERR this transaction has no room for more dead letters')

/** The second option keeps the failure only in a dead letter. */
const FAILURE_OPTIONS: readonly string[] = ['FAILURE', 'FINALFAILURE']

const FIRST_OPTION = 4
const MODES = ['SILENT', 'FAIL', 'FATAL'] as const
type Mode = (typeof MODES)[number]

type XnackArgs = {
  readonly mode: Mode
  readonly ids: readonly StreamId[]
  /** null: depends on the mode. */
  readonly retryCount: Half | null
  readonly force: boolean
  readonly more: More
}

/** The options for managed groups; null: not given. */
type More = {
  delay: Ms | null
  reason: string | null
  owner: string | null
  delivery: Half | null
  /** The words that name a failure. The last one counts. */
  failures: number[]
}

/** Parses the option at word i, which has a value. @returns false: it is another word */
function parseMore(argv: Argv, i: number, more: More, level: Level): boolean | ErrorReply {
  if (argv.is(i, 'REASON')) more.reason = argv.latin1(i + 1)
  else if (argv.is(i, 'OWNER')) more.owner = argv.latin1(i + 1)
  else if (argv.is(i, 'DELAY')) {
    const delay = parseBetween(argv, i + 1, 'DELAY', 0, limits.durationMsMax)
    if (isError(delay)) return delay
    more.delay = delay
  } else if (level >= JOBS_LEVEL && argv.is(i, 'DELIVERY')) {
    more.delivery = parseInteger(argv, i + 1)
    if (more.delivery === null) return notInteger
  } else if (level >= FAILURES_LEVEL && FAILURE_OPTIONS.some(name => argv.is(i, name)))
    more.failures.push(i)
  else return false
  return true
}

/** As the builds of `level` do. */
function parseXnack(argv: Argv, level: Level): XnackArgs | ErrorReply {
  const mode = MODES.find(name => argv.is(3, name))
  if (mode === undefined) return badMode
  let first = 0
  let count = 0
  let retryCount: Half | null = null
  let force = false
  const options: More = { delay: null, reason: null, owner: null, delivery: null, failures: [] }
  for (let i = FIRST_OPTION; i < argv.count; i += 1) {
    const more = i + 1 < argv.count
    if (argv.is(i, 'IDS') && more && first === 0) {
      const value = parseInteger(argv, i + 1)
      if (value === null || value < 1) return countNotPositive
      first = i + 2
      if (value > argv.count - first) return countMismatch
      count = Number(value)
      i += 1 + count
    } else if (argv.is(i, 'RETRYCOUNT') && more) {
      i += 1
      const value = parseInteger(argv, i)
      if (value === null) return notInteger
      if (value < 0) return negativeRetries
      retryCount = value
    } else if (argv.is(i, 'FORCE')) {
      force = true
    } else {
      const isKnown = level >= DELIVERY_LEVEL && more && parseMore(argv, i, options, level)
      if (isKnown === false) return fail(`ERR Unrecognized XNACK option '${shown(argv.latin1(i))}'`)
      if (isKnown !== true) return isKnown
      i += 1
    }
  }
  if (first === 0) return idsRequired
  const ids = parseIds(argv, first, first + count)
  return ids === null ? invalidStreamId : { mode, ids, retryCount, force, more: options }
}

/** The delivery count of the entry under the cursor after its release. */
function countAfter(group: Group, mode: Mode): Half {
  if (mode === 'FATAL') return DELIVERIES_MAX
  const count = group.pending.wide(PENDING_COUNT)
  return mode === 'FAIL' ? count : decrement(count)
}

/** The arguments for a managed group, with the attempt that OWNER and DELIVERY name. */
type Nack = XnackArgs & Fence

function nackOf(group: Group, args: XnackArgs): Nack {
  const { owner, delivery } = args.more
  // With FORCE each repetition of an ID would make another dead letter.
  const repeats = args.force && args.mode !== 'SILENT' && args.ids.length <= FAILURES_MAX
  const ids = repeats ? [...new Map(args.ids.map(id => [formatId(id), id])).values()] : args.ids
  return { ...args, ids, ...fenceOf(group, owner, delivery) }
}

/** The deliveries that count for an entry of a managed group; null: the command does not apply to it. */
function deliveriesOf(
  { stream }: DeliveryStep,
  group: Group,
  args: Nack,
  id: StreamId,
): Half | null {
  if (!group.pending.seek(id))
    return args.force && args.owner === 'any' && stream.has(id) ? (args.retryCount ?? 0) : null
  if (!isOwnAttempt(group, args)) return null
  const holder = group.ownerHere()
  const count = group.pending.wide(PENDING_COUNT)
  return args.retryCount ?? (args.mode === 'SILENT' && holder !== null ? decrement(count) : count)
}

/** Why an entry that must become a dead letter cannot, or null. It is asked before anything changes. */
function refusalOf(
  step: DeliveryStep,
  managed: Managed,
  args: Nack,
  cause: 'nack' | 'rejected',
): ErrorReply | null {
  const namesBytes = step.key.length + managed.name.length
  const most = Math.min(FAILURES_MAX, Math.floor(NAMES_BYTES_MAX / namesBytes))
  if (args.ids.length > most)
    return fail(`ERR a group with settings takes at most ${most} failures at a time`)
  const ends = args.ids.some(id => {
    const deliveries = deliveriesOf(step, managed.group, args, id)
    return (
      deliveries !== null &&
      isFinal(step, managed, id, { cause, deliveries }) &&
      step.stream.has(id)
    )
  })
  if (ends && step.at.taking.isSpent) return transactionFull
  if (!ends) return null
  if (!step.state.shared.growth.spares(failuresBytes(step, managed, args, cause)))
    return lacksMemory(step)
  const target = deadLettersOf(step, managed)
  return isError(target) ? target : null
}

/** The most memory that the failures of the command take. */
function failuresBytes(
  step: DeliveryStep,
  managed: Managed,
  args: Nack,
  cause: 'nack' | 'rejected',
): number {
  const failure = { cause, at: step.at.now, reason: args.more.reason }
  let bytes = deadLettersBytes(step, managed)
  for (const id of args.ids) {
    const deliveries = deliveriesOf(step, managed.group, args, id)
    const entry = deliveries === null ? null : step.stream.get(id)
    if (deliveries === null || entry === null) continue
    const attempt = attemptAt(step, managed, id, failure)
    // It may become pending, and be noted among the failing and the finished entries.
    bytes += PENDING_BYTES + 2 * attemptBytes(attempt)
    if (isFinal(step, managed, id, { cause, deliveries }))
      bytes += letterBytes(step, managed, entry, attempt)
  }
  return bytes
}

function nackManaged(step: DeliveryStep, managed: Managed, args: Nack, argv: Argv): Reply {
  const { group } = managed
  const { now } = step.at
  const { delay, reason, failures } = args.more
  const cause = args.mode === 'FATAL' ? 'rejected' : 'nack'
  const refusal = args.mode === 'SILENT' ? null : refusalOf(step, managed, args, cause)
  if (refusal !== null) return refusal
  const word = args.mode === 'SILENT' ? undefined : failures.at(-1)
  const finalError = word === undefined ? '' : storedFailure(argv.bytes(word + 1))
  const retryError = word !== undefined && argv.is(word, 'FAILURE') ? finalError : ''
  let count = 0
  for (const id of args.ids) {
    const deliveries = deliveriesOf(step, group, args, id)
    if (deliveries === null) continue
    const error = isFinal(step, managed, id, { cause, deliveries }) ? finalError : retryError
    if (!group.pending.seek(id)) {
      step.state.shared.growth.take(PENDING_BYTES)
      group.releaseNew(id, deliveries)
    }
    if (hasJobs(step, group) && !step.stream.has(id)) settle(step, group, id)
    else if (args.mode === 'SILENT') giveBack(step, group, id, deliveries, now, delay ?? 0)
    else if (
      failEntry(step, managed, id, { cause, at: now, deliveries, reason, delay, error }) !== null
    )
      continue
    count += 1
  }
  trimAndReschedule(step, group)
  return integer(count)
}

function hasMore({ delay, reason, owner, delivery }: More): boolean {
  return delay !== null || reason !== null || owner !== null || delivery !== null
}

function applyXnack(state: Keyspace, argv: Argv, at: ApplyContext): Reply {
  const key = argv.latin1(1)
  const found = findGroup(state, key, argv.latin1(2))
  if ('kind' in found) return found
  const args = parseXnack(argv, at.level)
  if (isError(args)) return args
  const { stream, group } = found
  const { growth } = state.shared
  const forced = args.force ? forcedBytes(found, args.ids) : 0
  if (!growth.has(forced)) return growth.refuse()
  const managed = managedOf(argv.latin1(2), group)
  if (managed !== null)
    return nackManaged(stepOn(state, key, stream, at), managed, nackOf(group, args), argv)
  const { delay, reason, failures } = args.more
  if (failures.length > 0) return failureNeedsSettings
  if (hasMore(args.more))
    return delay === null && reason === null ? ownerNeedsSettings : needsSettings
  growth.take(forced)
  let released = 0
  for (const id of args.ids) {
    if (group.pending.seek(id))
      group.releaseHere(id, args.retryCount ?? countAfter(group, args.mode))
    else if (args.force && stream.has(id))
      group.releaseNew(id, args.retryCount ?? (args.mode === 'FATAL' ? DELIVERIES_MAX : 0))
    else continue
    released += 1
  }
  // A waiting XREADGROUP CLAIM can take released entries at once. For WATCH this is no change.
  if (released > 0) state.wake(key)
  return integer(released)
}

/** A node without room drops the stack, never the failure. */
function lean(argv: Argv, shortage: () => Shortage | null): Argv | null {
  const args = parseXnack(argv, FAILURES_LEVEL)
  const options = new Set(isError(args) ? [] : args.more.failures)
  const lack = options.size === 0 ? null : shortage()
  if (lack === null) return null
  const words: (string | Buffer)[] = []
  for (let i = 0; i < argv.count; i += 1)
    if (!options.has(i)) words.push(argv.bytes(i))
    else if (lack === 'groups') words.push('FINALFAILURE')
    else i += 1
  const leaner = Argv.from(words)
  leaner.database = argv.database
  return leaner
}

export const xnack = command('xnack', {
  parse: asIs,
  forecast: forecastJobs,
  level(argv) {
    const args = parseXnack(argv, JOBS_LEVEL)
    if (isError(args) || !hasMore(args.more)) return FIRST_LEVEL
    return args.more.delivery === null ? DELIVERY_LEVEL : JOBS_LEVEL
  },
  lean,
  // A user who may monitor a node may have no right to read its queues.
  hides: words => i =>
    i > FIRST_OPTION && FAILURE_OPTIONS.includes(words[i - 1]?.toUpperCase() ?? ''),
  apply: applyXnack,
})
