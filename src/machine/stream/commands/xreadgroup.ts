// XREADGROUP: delivers entries that are new to a group, or the consumer's own pending ones.
//
// It is a write: it advances the group, records the deliveries, and creates the consumer even if it
// finds nothing. A waiting XREADGROUP is applied again when one of its keys is touched, or with CLAIM when
// a pending entry has become old enough. Then it returns entries, or NOGROUP if the group or key is gone,
// or waits again. Groups and streams with settings are read by managed-reading.ts.

import type { Argv } from '../../../base/argv.ts'
import { DELIVERY_LEVEL, FIRST_LEVEL, JOBS_LEVEL, PARTITIONS_LEVEL } from '../../../base/level.ts'
import { optionAt } from '../../../base/read-options.ts'
import type { Ms } from '../../../base/types.ts'
import { Wait } from '../../../base/wait.ts'
import { groupQueue, peekQueue } from '../../blocking-queues.ts'
import { type ApplyContext, isError } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { outOfMemory } from '../../replies/refusals.ts'
import {
  array,
  type ErrorReply,
  fail,
  integer,
  invalidStreamId,
  lengthOf,
  NULL,
  NULL_ARRAY,
  type Reply,
  syntaxError,
} from '../../replies/reply.ts'
import { goesAlone } from '../delivery/last-attempt.ts'
import { trimAndReschedule } from '../delivery/reschedule.ts'
import { ROW_WORK, stepOn, TaskBudget } from '../delivery/step.ts'
import { forecastGroupRead } from '../extents/forecasts.ts'
import { readReplay } from '../extents/replays.ts'
import type { Consumer, Group } from '../groups/group.ts'
import { parseId } from '../id-text.ts'
import type { Stream } from '../stream.ts'
import { equalIds, MAX_ID, type StreamId } from '../stream-id.ts'
import { isUpgraded } from './delivery-options.ts'
import { callingConsumer, consumerBytes, nameReply, shown, spareIndex } from './group-lookup.ts'
import { claimIdle, history, nextDue } from './group-reading.ts'
import { idleReader } from './idle-reader.ts'
import { deliverableOf, withLeases } from './job-leases.ts'
import { claimsNothing, ManagedRead, nextIdle } from './managed-reading.ts'
import { deliverNew } from './new-entries.ts'
import { withOrigins } from './origin-marks.ts'
import { bounded, mayShorten } from './read-bounds.ts'
import { ReadBudget } from './read-budget.ts'
import { parseRead, ReadArgs } from './read-options.ts'
import { replyOfParts } from './sliced-reply.ts'

const unbalanced = fail(
  "ERR Unbalanced 'xreadgroup' list of streams: for each stream key an ID or '>' must be specified.",
)

function meaningless(word: string): ErrorReply {
  return fail(
    `ERR The ${word} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by specifying a proper ID, or use the > ID to get new messages. The ${word} ID would just return an empty result set.`,
  )
}

/** A blocked read that got no memory tries again after this time. */
const NEXT_GRANT_MS = 100

const dollarMeaningless = meaningless('$')
const plusMeaningless = meaningless('+')

/** `new`: entries that are new to the group (`>`). An ID: the consumer's pending entries after it. */
type After = StreamId | 'new'

type XreadgroupArgs = Readonly<ReadArgs<After>>

function parseAfter(argv: Argv, i: number): After | ErrorReply {
  if (argv.is(i, '>')) return 'new'
  if (argv.is(i, '$')) return dollarMeaningless
  if (argv.is(i, '+')) return plusMeaningless
  const id = parseId(argv, i)
  if (id === null) return invalidStreamId
  // Redis represents `>` by this ID, so both mean the same.
  return equalIds(id, MAX_ID) ? 'new' : id
}

const FORM = { isGroup: true, unbalanced, parseAfter }
/** Reused by each call, because `apply` follows at once. */
const readArgs = new ReadArgs<After>()

type Source = {
  readonly key: string
  readonly stream: Stream
  readonly group: Group
  readonly after: After
  /** The read stopped at the bound for its work, and goes on at once if it has to wait. */
  isCut: boolean
}

/** Finds all streams and groups. Errors are found before anything changes. */
function findSources(state: Keyspace, args: XreadgroupArgs): Source[] | ErrorReply {
  const sources: Source[] = []
  for (let i = 0; i < args.keys.length; i += 1) {
    const key = args.keys[i] as string
    const stream = state.stream(key)
    state.noteReadInWrite(key)
    if (isError(stream)) return stream
    const group = stream?.groups.get(args.group)
    if (stream === null || group === undefined)
      return fail(
        `NOGROUP No such key '${shown(key)}' or consumer group '${shown(args.group)}' in XREADGROUP with GROUP option`,
      )
    const after = args.after[i] as After | ErrorReply
    if (typeof after === 'object' && 'kind' in after) return after
    sources.push({ key, stream, group, after, isCut: false })
  }
  return sources
}

function hasSettings({ stream, group }: Source): boolean {
  return group.management !== null || stream.delivery !== null
}

const NO_ENTRIES: readonly Reply[] = []

/**
 * Reads one stream.
 *
 * @param tasks shared by all streams; null: none of them has settings
 * @returns null: nothing. The history of a consumer is never null, but may be empty
 */
function read(
  state: Keyspace,
  source: Source,
  args: XreadgroupArgs,
  budget: ReadBudget,
  tasks: TaskBudget | null,
  at: ApplyContext,
): Reply | null {
  const { stream, group, after } = source
  const consumer = callingConsumer(state, source.key, group, args.consumer, at.now)
  budget.beginStream(source.key)
  const { growth } = state.shared
  const reading = { stream, group, consumer, count: args.count, budget, growth, at }
  const step =
    tasks !== null && hasSettings(source) ? stepOn(state, source.key, stream, at, tasks) : null
  if (after !== 'new') {
    const entries = history(reading, after, !args.resumes || group.management === null)
    // A lease from before an election ends earlier once it is renewed.
    if (step !== null) trimAndReschedule(step, group)
    return array(entries)
  }
  if (step !== null) {
    const { lastId } = group
    const managed = new ManagedRead(step, reading, args)
    managed.run()
    source.isCut = managed.isCut
    if (managed.isAlone) budget.entriesLeft = 0
    if (managed.entries.length > 0) return replyOfParts(managed.entries)
    // The node of a worker backs off after empty reads, but must not after those that have lined entries up.
    const hasLinedUp = group.turns !== null && !equalIds(lastId, group.lastId)
    return hasLinedUp && args.withLease && args.timeout === null ? array([]) : null
  }
  const { minIdle } = args
  const claimed =
    minIdle === null
      ? NO_ENTRIES
      : claimIdle(stepOn(state, source.key, stream, at), reading, minIdle)
  reading.count -= claimed.length
  const entries = deliverNew(reading, args.noAck, minIdle !== null)
  if (claimed.length + entries.length === 0) return null
  return replyOfParts(claimed.length === 0 ? entries : [...claimed, ...entries])
}

/** Waits for the keys, and with CLAIM for the next pending entry that becomes old enough. */
function waitFor(
  state: Keyspace,
  sources: readonly Source[],
  args: XreadgroupArgs,
  timeout: number,
  at: ApplyContext,
): Wait {
  const { minIdle } = args
  const keys = args.keys.slice()
  const isCut = sources.some(source => source.isCut)
  if (minIdle === null || sources.every(({ group }) => claimsNothing(group, minIdle)))
    return new Wait(keys, timeout, groupQueue(args.group), isCut ? at.now : 0)
  let first = isCut ? at.now : Number.POSITIVE_INFINITY
  for (const source of sources) {
    const { group } = source
    const due =
      group.management === null
        ? nextDue(source, minIdle, at)
        : nextIdle(source, group.consumer(args.consumer), minIdle, at)
    spareIndex(state, group)
    if (due === null) source.group.isAwaited = true
    else first = Math.min(first, due)
  }
  return new Wait(keys, timeout, '', first === Number.POSITIVE_INFINITY ? 0 : first)
}

/** The last key that was returned, and its reply: many commands in a row read the same stream. */
let lastKey = ''
let lastKeyReply = nameReply(lastKey)

function keyReply(key: string): Reply {
  if (key !== lastKey) {
    lastKeyReply = nameReply(key)
    lastKey = key
  }
  return lastKeyReply
}

/** The answer if nothing fits. Unless memory is short, other commands have used up the grant of this log entry. */
function withoutMemory(state: Keyspace, args: XreadgroupArgs, at: ApplyContext): Reply | Wait {
  if (args.timeout === null || !at.blocks || state.shared.growth.isShort) return outOfMemory
  const queue = args.minIdle === null ? groupQueue(args.group) : ''
  return new Wait(args.keys.slice(), args.timeout, queue, at.now + NEXT_GRANT_MS)
}

/** A stream with a last attempt for the reader comes first, or busy streams before it would starve it. */
function inTurn(sources: Source[], args: XreadgroupArgs, at: ApplyContext): Source[] {
  if (sources.length === 1 || args.noAck || sources.some(({ after }) => after !== 'new'))
    return sources
  const first = sources.find(source => goesAlone(source, at))
  return first === undefined ? sources : [first, ...sources.filter(other => other !== first)]
}

function applyXreadgroup(state: Keyspace, args: XreadgroupArgs, at: ApplyContext): Reply | Wait {
  if (args.resumes && !isUpgraded(at)) return syntaxError
  if ((args.peeks || args.withLease) && at.level < JOBS_LEVEL) return syntaxError
  const sources = findSources(state, args)
  if (!Array.isArray(sources)) return sources
  return args.peeks ? peek(state, sources, args, at) : readAll(state, sources, args, at)
}

function peek(
  state: Keyspace,
  sources: readonly Source[],
  args: XreadgroupArgs,
  at: ApplyContext,
): Reply | Wait {
  // The alarm that woke it may have gone by a clock that is ahead of this entry's time.
  const tasks = new TaskBudget()
  for (const { key, stream, group } of sources)
    trimAndReschedule(stepOn(state, key, stream, at, tasks), group)
  const items = sources.flatMap(source => {
    const count = deliverableOf(source, source.group.consumer(args.consumer), at)
    const told = at.level < PARTITIONS_LEVEL ? [] : [integer(count)]
    return count === 0 ? [] : [keyReply(source.key), array(told)]
  })
  return items.length > 0 ? { kind: 'pairs', items } : (peekWait(args) ?? NULL_ARRAY)
}

function peekWait({ keys, timeout, group }: XreadgroupArgs): Wait | null {
  return timeout === null ? null : new Wait(keys.slice(), timeout, peekQueue(group))
}

function waits(state: Keyspace, args: XreadgroupArgs, now: Ms): Wait | null {
  const { keys, timeout } = args
  if (timeout === null) return null
  const consumers: Consumer[] = []
  for (const [i, key] of keys.entries()) {
    const stream = state.inspect(key)
    if (args.after[i] !== 'new' || stream?.type !== 'stream') return null
    const group = stream.groups.get(args.group)
    if (group === undefined) return null
    // PEEK makes no consumer, and waits for its turn even if there are entries.
    if (args.peeks) return keys.length === 1 ? peekWait(args) : null
    const consumer = idleReader({ stream, group }, args, now)
    if (consumer === null) return null
    consumers.push(consumer)
  }
  for (const consumer of consumers) consumer.askedAt = now
  return new Wait(keys.slice(), timeout, groupQueue(args.group))
}

/** The reply to a PEEK that has waited. @param count infinite if the group is gone, which the next read tells */
export function peekHint(key: string, count: number): Reply {
  return {
    kind: 'pairs',
    items: [keyReply(key), array([integer(Number.isFinite(count) ? count : 1)])],
  }
}

function readAll(
  state: Keyspace,
  sources: Source[],
  args: XreadgroupArgs,
  at: ApplyContext,
): Reply | Wait {
  let bytes = 0
  for (const { group } of sources) bytes += consumerBytes(group, args.consumer)
  if (state.shared.growth.tryTake(bytes) !== null) return withoutMemory(state, args, at)
  const items: Reply[] = []
  const budget = new ReadBudget(args, at.taking)
  const tasks = sources.some(hasSettings) ? new TaskBudget() : null
  for (const source of tasks === null ? sources : inTurn(sources, args, at)) {
    if (budget.isSpent) break
    const entries = read(state, source, args, budget, tasks, at)
    spareIndex(state, source.group)
    if (entries === null) continue
    state.queues?.delivered(source.group, lengthOf(entries), at)
    items.push(
      at.asked ? keyReply(source.key) : NULL,
      args.withLease
        ? withOrigins(source, args.group, withLeases(source, args.group, entries, at), at.level)
        : entries,
    )
    if (source.group.isAwaited) {
      // Another reader waits for entries to claim. Now there are some.
      source.group.isAwaited = false
      state.wake(source.key)
    }
  }
  state.shared.strain += budget.entries * ROW_WORK
  if (items.length > 0) return { kind: 'pairs', items }
  if (budget.lacksMemory) return withoutMemory(state, args, at)
  return args.timeout === null ? NULL_ARRAY : waitFor(state, sources, args, args.timeout, at)
}

/** Group and consumer, valid until the next command is parsed. @returns null: `argv` is no valid XREADGROUP */
export function readerOf(argv: Argv): Pick<XreadgroupArgs, 'group' | 'consumer' | 'peeks'> | null {
  const args = argv.is(0, 'XREADGROUP') ? parseRead(argv, FORM, readArgs) : null
  return isError(args) ? null : args
}

export const xreadgroup = command<XreadgroupArgs>('xreadgroup', {
  parse: argv => parseRead(argv, FORM, readArgs),
  parseBeforeJobs(argv) {
    const args = parseRead(argv, FORM, readArgs)
    return readArgs.peeks || readArgs.withLease ? syntaxError : args
  },
  level(argv) {
    const streams = optionAt(argv, 'STREAMS', argv.count)
    if (optionAt(argv, 'PEEK', streams) + optionAt(argv, 'WITHLEASE', streams) > 0)
      return JOBS_LEVEL
    return optionAt(argv, 'RESUME', streams) > 0 ? DELIVERY_LEVEL : FIRST_LEVEL
  },
  bounded,
  waits,
  forecast: (state, _argv, at, args) => forecastGroupRead(state, args, at),
  replays: (state, args) => readReplay(state, args, mayShorten(args)),
  apply: applyXreadgroup,
})
