// XADD.
//
// The hottest path of all: all calls share one object for their arguments, because `apply` follows `parse`
// at once.

import { Argv } from '../../../base/argv.ts'
import {
  FIRST_LEVEL,
  JOBS_LEVEL,
  LEVELS,
  type Level,
  SHARED_QUEUES_LEVEL,
  TABLE_LEVEL,
  TENANTS_LEVEL,
} from '../../../base/level.ts'
import { isStreamQueue } from '../../blocking-queues.ts'
import { type ApplyContext, type Forecasting, isError } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  type ErrorReply,
  fail,
  invalidStreamId,
  NULL,
  type Reply,
  wrongType,
  ZERO,
} from '../../replies/reply.ts'
import { laterKeyOf, noCompanion } from '../delivery/companions.ts'
import { delay } from '../delivery/delaying.ts'
import { setEnd } from '../delivery/due-entries.ts'
import { type EntryFields, fieldsOf, findValue } from '../delivery/notes.ts'
import { trimAndReschedule } from '../delivery/reschedule.ts'
import { foreseeStandingTrim } from '../delivery/standing-trim.ts'
import { stepOn, TaskBudget } from '../delivery/step.ts'
import { idsExhausted, targetOf } from '../delivery/target.ts'
import { foreseeAck, storedAt } from '../extents/forecasts.ts'
import { hashFields } from '../field-hash.ts'
import { isStar, parseId, parseTimeWithStar } from '../id-text.ts'
import { Idempotence } from '../idempotence.ts'
import { addOnce } from '../jobs/add-once.ts'
import { JOB_FIELDS, jobIdOf } from '../jobs/format.ts'
import type { JobLocation } from '../jobs/job-record.ts'
import { locationReply } from '../jobs/location-text.ts'
import { idOptionsOf } from '../jobs/new-job.ts'
import { hasUnlistedPartitions } from '../jobs/partition-list.ts'
import { foreseeAdds } from '../jobs/table/adding.ts'
import { noteOrigin } from '../lineage.ts'
import { Stream } from '../stream.ts'
import {
  compareIds,
  equalIds,
  type Half,
  idAt,
  MAX_ID,
  MIN_ID,
  nextId,
  type StreamId,
} from '../stream-id.ts'
import { appendToBacklog, locationFor, noteEntered, tenantJobFault } from '../tenants/backlogs.ts'
import { scopedId, tenantOf } from '../tenants/names.ts'
import { tenantAt } from '../tenants/tenant-name.ts'
import { Trim } from './trim-options.ts'
import { acknowledgeAll, deliveryOptionAt, XaddDelivery } from './xadd-delivery.ts'

const arity = fail("ERR wrong number of arguments for 'xadd' command")
export const notAboveZero = fail('ERR The ID specified in XADD must be greater than 0-0')
const notAboveTop = fail(
  'ERR The ID specified in XADD is equal or smaller than the target stream top item',
)

const severalProducers = fail('ERR syntax error, IDMP/IDMPAUTO specified multiple times')
const onlyAutomatic = fail(
  'ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs',
)
const noProducerOfAuto = fail('ERR syntax error, IDMPAUTO requires a non-empty producer ID')
const noProducer = fail('ERR syntax error, IDMP requires a non-empty producer ID')
const noIid = fail('ERR syntax error, IDMP requires a non-empty idempotent ID')

export class XaddArgs {
  argv: Argv | null = null
  makeStream = true
  /** null: `*`, or `time` with a generated sequence. */
  id: StreamId | null = null
  time: Half | null = null
  firstField = 0
  /** Position of the idempotent producer's name; 0: there is none. */
  producer = 0
  /** IDMPAUTO: the idempotent ID is a hash of the fields. Otherwise it is the word after `producer`. */
  isAuto = false
  readonly trim = new Trim()
  /** null: it has only options that Redis has. */
  delivery: XaddDelivery | null = null
  /** False for the entries of a batch, which trims once at its end. */
  trims = true
}

const xaddArgs = new XaddArgs()
/** The idempotent ID of the current command. */
const iid: { bytes: Buffer; from: number; to: number } = { bytes: Buffer.alloc(0), from: 0, to: 0 }

/** Parses IDMP or IDMPAUTO at word i. */
function parseProducer(args: XaddArgs, argv: Argv, i: number, isAuto: boolean): ErrorReply | null {
  if (args.producer > 0) return severalProducers
  if (argv.length(i + 1) === 0) return isAuto ? noProducerOfAuto : noProducer
  if (!isAuto && argv.length(i + 2) === 0) return noIid
  args.producer = i + 1
  args.isAuto = isAuto
  return null
}

/**
 * The last options with the ID `*`, from the end of the key on, in wire format. Clients repeat them, and `xaddArgs`
 * has their meaning.
 */
const options = Buffer.alloc(128)
/** 0: `xaddArgs` belongs to other words. */
let optionsBytes = 0

/** Whether the words between the key and the first field are those of `options`. */
function hasSameOptions(argv: Argv): boolean {
  const first = xaddArgs.firstField
  if (optionsBytes === 0 || argv.count < first + 2) return false
  const { buffer } = argv
  const from = argv.to(1)
  if (argv.to(first - 1) - from !== optionsBytes) return false
  for (let i = 0; i < optionsBytes; i += 1) if (buffer[from + i] !== options[i]) return false
  return true
}

function keepOptions(argv: Argv): void {
  const from = argv.to(1)
  const bytes = argv.to(xaddArgs.firstField - 1) - from
  if (bytes > options.length) return
  argv.buffer.copy(options, 0, from, from + bytes)
  optionsBytes = bytes
}

/** For a load. Redis replicates an XADD with IDMP or IDMPAUTO with the ID that it has generated. */
export function parseReplicatedXadd(argv: Argv): XaddArgs | ErrorReply {
  return parseXadd(argv, true)
}

function parseXadd(
  argv: Argv,
  isReplicated = false,
  level: Level = LEVELS.max,
): XaddArgs | ErrorReply {
  const args = xaddArgs
  args.argv = argv
  if (hasSameOptions(argv)) return (argv.count - args.firstField) % 2 === 1 ? arity : args
  optionsBytes = 0
  const fault = parseHead(args, argv, 2, isReplicated, level)
  if (fault !== null) return fault
  const words = argv.count - args.firstField
  if (words < 2 || words % 2 === 1) return arity
  if (args.id !== null && equalIds(args.id, MIN_ID)) return notAboveZero
  if (args.id === null && args.time === null && args.producer === 0) keepOptions(argv)
  return args
}

/** Parses the options and the ID, which begin at word `from`, into `args`. */
export function parseHead(
  args: XaddArgs,
  argv: Argv,
  from: number,
  isReplicated = false,
  level: Level = LEVELS.max,
): ErrorReply | null {
  args.makeStream = true
  args.id = null
  args.time = null
  args.producer = 0
  args.delivery = null
  args.trim.reset()
  let i = from
  while (i < argv.count && !isStar(argv, i)) {
    const next = args.trim.parse(argv, i)
    if (typeof next !== 'number') return next
    if (next > 0) {
      i = next
    } else if (argv.is(i, 'NOMKSTREAM')) {
      args.makeStream = false
      i += 1
    } else if (argv.is(i, 'IDMPAUTO') && i + 1 < argv.count) {
      const fault = parseProducer(args, argv, i, true)
      if (fault !== null) return fault
      i += 2
    } else if (argv.is(i, 'IDMP') && i + 2 < argv.count) {
      const fault = parseProducer(args, argv, i, false)
      if (fault !== null) return fault
      i += 3
    } else {
      const option = deliveryOptionAt(argv, i, level)
      if (option !== undefined) {
        args.delivery ??= new XaddDelivery()
        const fault = args.delivery.parse(argv, i, option)
        if (fault !== null) return fault
        i += option[1]
        continue
      }
      // The first word that is not an option is the ID.
      args.firstField = i + 1
      args.time = parseTimeWithStar(argv, i)
      if (args.time !== null) break
      args.id = parseId(argv, i)
      if (args.id === null) return invalidStreamId
      break
    }
  }
  const isAutomatic = args.id === null && args.time === null
  const fault =
    args.trim.finish(null) ??
    args.delivery?.finish(isAutomatic && !args.trim.isGiven, args.producer > 0) ??
    null
  if (fault !== null) return fault
  if (args.producer > 0 && !isAutomatic && !isReplicated) return onlyAutomatic
  args.firstField = i + 1
  return null
}

/** The ID of the new entry, or null if the given one is not above the last one. */
function idFor(stream: Stream, args: XaddArgs, now: number): StreamId | null {
  const last = stream.lastId
  if (args.id !== null) return compareIds(args.id, last) > 0 ? args.id : null
  if (args.time !== null) {
    if (args.time === last.ms) {
      const next = nextId(last)
      return next !== null && next.ms === last.ms ? next : null
    }
    return args.time > last.ms ? { ms: args.time, seq: 0 } : null
  }
  return idAt(last, now)
}

/** Sets `iid`. */
function readIid(args: XaddArgs): void {
  const argv = args.argv as Argv
  if (args.isAuto) {
    iid.bytes = hashFields(argv, args.firstField)
    iid.from = 0
    iid.to = iid.bytes.length
  } else {
    iid.bytes = argv.buffer
    iid.from = argv.from(args.producer + 1)
    iid.to = argv.to(args.producer + 1)
  }
}

/** The ID of the entry that this producer has already added with this idempotent ID, or null. */
function firstOf(stream: Stream | null, args: XaddArgs, now: number): StreamId | null {
  readIid(args)
  const idempotence = stream?.idempotence ?? null
  if (idempotence === null) return null
  const producer = (args.argv as Argv).latin1(args.producer)
  const first = idempotence.find(producer, iid.bytes, iid.from, iid.to, now)
  if (first !== null) idempotence.noteDuplicate()
  return first
}

/** Remembers the idempotent ID that `firstOf` set. */
function remember(
  state: Keyspace,
  key: string,
  stream: Stream,
  args: XaddArgs,
  id: StreamId,
  now: number,
): void {
  stream.idempotence ??= new Idempotence()
  const { idempotence } = stream
  const producer = (args.argv as Argv).latin1(args.producer)
  const isFirst = idempotence.producerCount === 0
  idempotence.remember(producer, iid.bytes, iid.from, iid.to, id, now)
  if (isFirst) state.alarms.advance(key, idempotence.dropsAt)
}

/** Whether no worker would get this job, because its queue has partitions and only their list is gone. */
function missesPartitions(state: Keyspace, args: XaddArgs, at: ApplyContext): boolean {
  const argv = args.argv as Argv
  const isJob = findValue(fieldsOf(argv, args.firstField), JOB_FIELDS.data) >= 0
  return isJob && hasUnlistedPartitions(state, argv.key(1), at)
}

function append(state: Keyspace, args: XaddArgs, at: ApplyContext): Reply {
  const argv = args.argv as Argv
  const key = argv.key(1)
  let stream = state.stream(key)
  if (stream instanceof Stream) {
    if (stream.entriesAdded === 0 && missesPartitions(state, args, at)) return wrongType
  } else {
    if (stream !== null) return stream
    if (!args.makeStream) return NULL
    if (missesPartitions(state, args, at)) return wrongType
    stream = new Stream()
    state.put(key, stream)
  }
  const first = args.producer > 0 ? firstOf(stream, args, at.now) : null
  // With an ID, the source of a load has found no duplicate by its own clock.
  if (first !== null && args.id === null && args.time === null) return { kind: 'id', id: first }
  if (equalIds(stream.lastId, MAX_ID)) return idsExhausted
  const id = idFor(stream, args, at.now)
  if (id === null) return notAboveTop
  noteOrigin(stream, id, at, argv, args.firstField)
  if (stream.append(id, argv, args.firstField, state.shared.blockEntries))
    state.table.longStreams.note(key, stream)
  state.queues?.wrote(key, stream, 1, at)
  if (args.producer > 0 && first === null) remember(state, key, stream, args, id, at.now)
  const ttl = args.delivery?.ttl ?? null
  if (ttl !== null) setEnd(stream, id, at.now + ttl, 'expires')
  if (state.shared.listener !== null) state.notify(EVENT.STREAM, 'xadd', key)
  if (args.trims) finishAppends(state, key, stream, args.trim, at)
  return { kind: 'id', id }
}

/** Trims a stream that has got up to `count` entries, and notes the change. */
export function finishAppends(
  state: Keyspace,
  key: string,
  stream: Stream,
  trim: Trim,
  at: ApplyContext,
  count = 1,
): void {
  const trimmed = trim.apply(stream, at.level, state.shared.blockEntries, count)
  state.touch(key)
  if (trimmed > 0) state.notify(EVENT.STREAM, 'xtrim', key)
  if (stream.delivery !== null) trimAndReschedule(stepOn(state, key, stream, at))
}

/** DELAY, AT or EVERY. @param key of the stream in which the entry waits */
function appendLater(
  state: Keyspace,
  key: string,
  args: XaddArgs,
  delivery: XaddDelivery,
  at: ApplyContext,
): Reply {
  const later = targetOf({ state, at, budget: new TaskBudget() }, key)
  if (isError(later)) return later
  const id = delay(later, delivery.delayed(args.argv as Argv, args.firstField, at))
  if (isError(id)) return id
  if (args.producer > 0) remember(state, key, later.stream, args, id, at.now)
  trimAndReschedule(later)
  return { kind: 'id', id }
}

/** Everything is checked before the first change, so the entry is added and its inputs are acknowledged, or neither. */
function applyWithDelivery(
  state: Keyspace,
  args: XaddArgs,
  delivery: XaddDelivery,
  at: ApplyContext,
): Reply {
  const argv = args.argv as Argv
  const refusal = delivery.refusalOf(argv, args.firstField)
  if (refusal !== null) return refusal
  const own = state.stream(argv.key(1))
  if (isError(own)) return own
  if (own === null && !args.makeStream) return NULL
  if (delivery.isDelayed && missesPartitions(state, args, at)) return wrongType
  const key = delivery.isDelayed ? laterKeyOf(argv.key(1)) : argv.key(1)
  if (key === null) return noCompanion
  const stream = delivery.isDelayed ? state.stream(key) : own
  if (isError(stream)) return stream
  const first = args.producer > 0 ? firstOf(stream, args, at.now) : null
  const inputs = delivery.inputs(state, argv, at)
  if (first !== null) {
    // The result exists. An input that repeats an earlier one would otherwise stay pending, and fail.
    if (inputs !== null && !isError(inputs)) acknowledgeAll(inputs)
    return { kind: 'id', id: first }
  }
  if (inputs === null || isError(inputs)) return inputs ?? NULL
  const reply = delivery.isDelayed
    ? appendLater(state, key, args, delivery, at)
    : append(state, args, at)
  if (isError(reply)) return reply
  acknowledgeAll(inputs)
  state.alarms.noteAdded(Number(delivery.isDelayed) + Number(delivery.ttl !== null))
  return reply
}

/** Adds the entry to the stream that `locationFor` has chosen for its tenant. */
function appendForTenant(
  state: Keyspace,
  args: XaddArgs,
  { tenant, location }: Placement,
  at: ApplyContext,
): Reply {
  const argv = args.argv as Argv
  const key = argv.key(1)
  if (tenantAt(location) === null) {
    const reply = applyWithDelivery(state, args, args.delivery as XaddDelivery, at)
    if (reply.kind === 'id' && location === 'queue')
      noteEntered(state.stream(key) as Stream, tenant)
    return reply
  }
  if (!args.makeStream && !state.has(key)) return NULL
  if (hasUnlistedPartitions(state, key, at)) return wrongType
  const queue = targetOf({ state, at, budget: new TaskBudget() }, key)
  const id = isError(queue)
    ? queue
    : appendToBacklog(queue, tenant, fieldsOf(argv, args.firstField))
  return isError(id) ? id : { kind: 'id', id }
}

/** The tenant of an entry, which is empty without the option TENANTS, and the stream that gets it. */
type Placement = { readonly tenant: string; readonly location: JobLocation['location'] }

/** XADD with JOB or TENANTS, whose reply is a location and an outcome. */
function applyJob(
  state: Keyspace,
  args: XaddArgs,
  delivery: XaddDelivery,
  at: ApplyContext,
): Reply {
  const argv = args.argv as Argv
  const [key, fields] = [argv.key(1), fieldsOf(argv, args.firstField)]
  const fault = delivery.hasTenants ? tenantJobFault(key, fields) : null
  if (fault !== null) return fault
  const tenant = delivery.hasTenants ? tenantOf(fields) : ''
  const location = delivery.isDelayed ? 'later' : locationFor(state, key, tenant)
  const { rememberMs } = delivery
  if (rememberMs === null) {
    const added = appendForTenant(state, args, { tenant, location }, at)
    return added.kind === 'id'
      ? array([locationReply({ location, entryId: added.id }), ZERO])
      : added
  }
  const own = jobIdOf(fields)
  const id = at.level >= TENANTS_LEVEL ? scopedId(tenantOf(fields), own) : own
  const options = at.level >= TABLE_LEVEL ? idOptionsOf(fields) : null
  if (isError(options)) return options
  const dueAt = delivery.isDelayed ? delivery.dueAt(at) : null
  const usesTable = delivery.usesTable || id !== own
  const needsOrder = options?.replaces === true && findValue(fields, JOB_FIELDS.order) < 0
  return addOnce(state, { key, id, rememberMs, dueAt, location, usesTable, options }, at, () =>
    appendForTenant(state, needsOrder ? withOrder(args, own) : args, { tenant, location }, at),
  )
}

/** The field comes second, since nodes look for the trace context among the last ones. */
function withOrder(args: XaddArgs, order: string): XaddArgs {
  const argv = args.argv as Argv
  const words: Uint8Array[] = Array.from({ length: argv.count }, (_, i) => argv.bytes(i))
  words.splice(args.firstField + 2, 0, Buffer.from(JOB_FIELDS.order), Buffer.from(order, 'latin1'))
  return Object.assign(new XaddArgs(), args, { argv: Argv.from(words) })
}

export function applyXadd(state: Keyspace, args: XaddArgs, at: ApplyContext): Reply {
  const { delivery } = args
  if (delivery === null) return append(state, args, at)
  // Earlier builds take the first of these options for the ID.
  if (at.level < delivery.level) return invalidStreamId
  return delivery.rememberMs === null && !delivery.hasTenants
    ? applyWithDelivery(state, args, delivery, at)
    : applyJob(state, args, delivery, at)
}

/** `XADD key TENANTS * field value` */
const DELIVERY_WORDS_MIN = 6

/** The options of an XADD that Redis does not have; null: none, or the command is wrong. */
function deliveryOf(argv: Argv): XaddDelivery | null {
  if (argv.count < DELIVERY_WORDS_MIN || isStar(argv, 2)) return null
  const args = parseXadd(argv)
  return isError(args) ? null : args.delivery
}

export function appendMayRead(state: Keyspace, argv: Argv, { trim, delivery }: XaddArgs): boolean {
  return (
    trim.strategy !== 'none' ||
    (delivery !== null &&
      (delivery.acks.length > 0 || delivery.recurs || delivery.rememberMs !== null)) ||
    storedAt(state, argv.key(1))?.delivery?.hasLimit === true
  )
}

/** Asks for what `count` appends with the same options will read of extents. @param entries gives their fields */
export function foreseeAppends(
  state: Keyspace,
  argv: Argv,
  at: Forecasting,
  { trim, delivery }: XaddArgs,
  count: number,
  entries: () => Iterable<EntryFields>,
): void {
  for (const { keyAt, id } of delivery?.acks ?? []) foreseeAck(state, argv.key(keyAt), id, at.now)
  delivery?.foreseeNamesake(state, argv.key(1), at)
  const stream = storedAt(state, argv.key(1))
  if (stream !== null) {
    trim.foresee(stream, state.shared.blockEntries, count)
    foreseeStandingTrim(stream, at.now, count)
  }
  if (delivery !== null && delivery.rememberMs !== null)
    foreseeAdds(state, argv.key(1), entries(), at)
}

/** Parses as the builds below `level` do. */
function parseBefore(level: Level): (argv: Argv) => XaddArgs | ErrorReply {
  return argv => {
    if (xaddArgs.delivery !== null && xaddArgs.delivery.level >= level) optionsBytes = 0
    return parseXadd(argv, false, level - 1)
  }
}

const NO_KEYS: readonly number[] = []

export const xadd = command('xadd', {
  parse: parseXadd,
  parseBeforeJobs: parseBefore(JOBS_LEVEL),
  parseBeforeTables: parseBefore(TABLE_LEVEL),
  level(argv) {
    const delivery = deliveryOf(argv)
    return delivery?.hasUnit ? SHARED_QUEUES_LEVEL : (delivery?.level ?? FIRST_LEVEL)
  },
  moreKeys: argv => deliveryOf(argv)?.acks.map(({ keyAt }) => keyAt) ?? NO_KEYS,
  prepared: (args, argv, calendar, clock) =>
    args.delivery?.prepared(argv, calendar, clock.now()) ?? null,
  parsedWords: args => args.firstField,
  // Each group can give the entry to one waiter. The first waiter runs right after this command, the
  // others are retried when the entry is applied.
  feeds: argv =>
    deliveryOf(argv)?.isDelayed === true
      ? []
      : [{ key: argv.latin1(1), count: 1, queue: isStreamQueue }],
  mayRead: appendMayRead,
  forecast: (state, argv, at, args) =>
    foreseeAppends(state, argv, at, args, 1, () => [fieldsOf(argv, args.firstField)]),
  apply: applyXadd,
})
