// XPENDING, XCLAIM and XAUTOCLAIM: list pending entries and give them to another consumer.
//
// Claiming an entry that was deleted from the stream removes it from the pending entries instead.

import type { Argv } from '../../../base/argv.ts'
import { FIRST_LEVEL, JOBS_LEVEL, UNDO_LEVEL } from '../../../base/level.ts'
import type { ApplyContext, CommandSpec } from '../../command.ts'
import { asIs, command } from '../../commands/command-info.ts'
import { clampToSafe, INT64_MAX, parseInteger } from '../../integers.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  EMPTY_ARRAY,
  type ErrorReply,
  fail,
  integer,
  invalidStreamId,
  NULL,
  NULL_ARRAY,
  notInteger,
  type Reply,
  syntaxError,
  text,
} from '../../replies/reply.ts'
import { groupsChanged, trimAndReschedule } from '../delivery/reschedule.ts'
import { settle } from '../delivery/settle.ts'
import { ROW_WORK, stepOn } from '../delivery/step.ts'
import { forecastJobs, foreseeRows, storedAt } from '../extents/forecasts.ts'
import type { Consumer, Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { parseId, parseRangeEnd, parseRangeStart } from '../id-text.ts'
import { moveJob } from '../jobs/transitions.ts'
import { entryReply, type Stream, type StreamEntry } from '../stream.ts'
import { compareIds, type Half, MIN_ID, type StreamId } from '../stream-id.ts'
import {
  callingConsumer,
  consumerBytes,
  type FoundGroup,
  findGroup,
  forcedBytes,
  nameReply,
  shown,
  spareIndex,
} from './group-lookup.ts'
import { isRenewal, renew } from './job-leases.ts'

/** A script's work for each consumer that the summary of XPENDING sorts. */
const CONSUMER_WORK = 100

const countNotPositive = fail('ERR COUNT must be > 0')

/** Approximate size of a pending entry in a reply. */
const ROW_BYTES = 256
/** XAUTOCLAIM visits at most this many entries for each one that it may return. */
const ATTEMPTS_FACTOR = 10
/** From UNDO_LEVEL on it visits at most so many in all, and its cursor leads to the rest. */
const ATTEMPTS_MAX = 100_000
const AUTOCLAIM_COUNT_DEFAULT = 100
/** As in Redis: the largest signed 64-bit number divided by the size of an ID. */
const AUTOCLAIM_COUNT_MAX = INT64_MAX / 16n

function invalid(word: string, command: string): ErrorReply {
  return fail(`ERR Invalid ${word} argument for ${command}`)
}

/** Ms since the last delivery of the entry under the cursor. */
function idleHere(group: Group, at: ApplyContext): number {
  return at.now - group.timeHere()
}

/**
 * Whether the entry under the cursor has been idle for `minIdle` ms or has no owner. 0 is always true:
 * time may go back.
 */
function isIdleHere(group: Group, minIdle: number | bigint, at: ApplyContext): boolean {
  return minIdle <= 0 || group.ownerHere() === null || idleHere(group, at) >= minIdle
}

/** Whether a claim may take the entry. One that awaits its retry needs `minIdle` 0, so old loops keep the backoff. */
function mayClaimHere(group: Group, minIdle: number | bigint, at: ApplyContext): boolean {
  return minIdle <= 0 || (group.retryAtHere() <= at.now && isIdleHere(group, minIdle, at))
}

// --- XPENDING

type PendingRange = {
  readonly minIdle: number
  readonly start: StreamId
  readonly end: StreamId
  readonly count: number
  readonly consumer: string | null
}

type XpendingArgs = {
  readonly key: string
  readonly group: string
  /** null: only the summary. */
  readonly range: PendingRange | null
}

function parseRange(argv: Argv): PendingRange | ErrorReply {
  let first = 3
  let minIdle: number | bigint = 0
  if (argv.is(3, 'IDLE')) {
    const value = parseInteger(argv, 4)
    if (value === null) return notInteger
    if (argv.count < 8) return syntaxError
    minIdle = value
    first = 5
  }
  const count = parseInteger(argv, first + 2)
  if (count === null) return notInteger
  const start = parseRangeStart(argv, first)
  if ('kind' in start) return start
  const end = parseRangeEnd(argv, first + 1)
  if ('kind' in end) return end
  const consumer = argv.count > first + 3 ? argv.latin1(first + 3) : null
  return { minIdle: clampToSafe(minIdle), start, end, count: clampToSafe(count), consumer }
}

function parseXpending(argv: Argv): XpendingArgs | ErrorReply {
  const summary = argv.count === 3
  if (!summary && (argv.count < 6 || argv.count > 9)) return syntaxError
  const range = summary ? null : parseRange(argv)
  if (range !== null && 'kind' in range) return range
  return { key: argv.latin1(1), group: argv.latin1(2), range }
}

function summary(group: Group): Reply {
  const { pending } = group
  if (pending.size === 0) return array([integer(0), NULL, NULL, NULL_ARRAY])
  pending.first()
  const first = pending.id()
  pending.last()
  const last = pending.id()
  const owners: Reply[] = []
  for (const { name, pendingCount } of group.consumersByName())
    if (pendingCount > 0) owners.push(array([nameReply(name), text(String(pendingCount))]))
  return array([
    integer(pending.size),
    { kind: 'id', id: first },
    { kind: 'id', id: last },
    array(owners),
  ])
}

/** An entry without an owner has no idle time: it was released, and can be claimed at once. */
function pendingReply(group: Group, id: StreamId, at: ApplyContext): Reply {
  const owner = group.ownerHere()
  return array([
    { kind: 'id', id },
    nameReply(owner?.name ?? ''),
    integer(owner === null ? -1 : Math.max(0, idleHere(group, at))),
    integer(group.pending.wide(PENDING_COUNT)),
  ])
}

function listPending(group: Group, range: PendingRange, at: ApplyContext): Reply {
  const { pending } = group
  const consumer = range.consumer === null ? null : group.consumer(range.consumer)
  if (range.consumer !== null && consumer === null) return EMPTY_ARRAY
  // If even the oldest delivery is too recent, there is nothing to find. Without IDLE the time does not
  // matter: this node's clock may be behind the time of the delivery.
  const oldest = range.minIdle > 0 ? group.oldestDelivery() : null
  if (oldest !== null && at.now - oldest < range.minIdle) return EMPTY_ARRAY
  // With a consumer, its own IDs are visited; without one, all pending entries of the group.
  const walked = consumer === null ? pending : group.idsOf(consumer)
  const items: Reply[] = []
  for (walked.seek(range.start); walked.valid && items.length < range.count; walked.next()) {
    const id = walked.id()
    if (compareIds(id, range.end) > 0) break
    if (consumer !== null) pending.seek(id)
    if (!isIdleHere(group, range.minIdle, at)) continue
    if (!at.room.item(ROW_BYTES)) break
    items.push(pendingReply(group, id, at))
  }
  return array(items)
}

function queryXpending(state: Keyspace, args: XpendingArgs, at: ApplyContext): Reply {
  const found = findGroup(state, args.key, args.group)
  if ('kind' in found) return found
  if (args.range !== null) {
    const reply = listPending(found.group, args.range, at)
    spareIndex(state, found.group)
    return reply
  }
  state.shared.spend(found.group.consumerCount * CONSUMER_WORK)
  return summary(found.group)
}

// --- XCLAIM

/** Whether a consumer that loses an entry may have waited for room. */
function limitsConsumers({ management }: Group): boolean {
  return management?.limitsConsumers === true
}

/** One XCLAIM or XAUTOCLAIM: its consumer, and the reply so far. */
class Claim {
  readonly items: Reply[] = []
  readonly stream: Stream
  readonly group: Group
  readonly consumer: Consumer
  readonly justId: boolean
  readonly at: ApplyContext
  /** The entry that `mayTake` checked last. */
  #entry: StreamEntry | null = null

  constructor(
    state: Keyspace,
    key: string,
    found: { stream: Stream; group: Group },
    name: string,
    justId: boolean,
    at: ApplyContext,
  ) {
    this.stream = found.stream
    this.group = found.group
    this.consumer = callingConsumer(state, key, found.group, name, at.now)
    this.justId = justId
    this.at = at
  }

  /**
   * Whether the reply has room for the entry `id`. If not, the entry keeps its owner, and no more are claimed. The last
   * entry may exceed the room: a large one could not be claimed otherwise.
   */
  mayTake(id: StreamId): boolean {
    if (this.justId) return true
    // Reading an entry with a million fields takes long.
    if (this.at.taking.isSpent) return false
    this.#entry = this.stream.get(id)
    if (this.#entry !== null) this.at.taking.entry(this.#entry.bounds)
    return true
  }

  /** Gives the pending entry under the cursor to the consumer. The stream still has the entry. */
  take(id: StreamId, time: number, retryCount: Half | null): void {
    const count = retryCount ?? (this.justId ? null : this.group.countHere())
    this.group.claim(id, this.consumer, time, count)
    this.consumer.activeTime = this.at.now
    this.consumer.backdatedAt = time < this.at.now ? this.at.now : -1
    if (!this.at.asked) return
    const entry = this.#entry
    this.items.push(entry === null ? { kind: 'id', id } : entryReply(id, entry.bytes, entry.bounds))
  }
}

type ClaimOptions = {
  force: boolean
  justId: boolean
  /** OWNED: only entries that the consumer has already, which renews their leases. */
  owned: boolean
  /** null: now. */
  time: number | null
  retryCount: Half | null
  lastId: StreamId
}

/** Parses the options from word `first` on, which is the first word that is not an ID. */
function parseClaimOptions(
  argv: Argv,
  first: number,
  group: Group,
  now: number,
): ClaimOptions | ErrorReply {
  const options: ClaimOptions = {
    force: false,
    justId: false,
    owned: false,
    time: null,
    retryCount: null,
    lastId: MIN_ID,
  }
  for (let i = first; i < argv.count; i += 1) {
    const more = i + 1 < argv.count
    if (argv.is(i, 'FORCE')) {
      options.force = true
    } else if (argv.is(i, 'JUSTID')) {
      options.justId = true
    } else if (group.management !== null && argv.is(i, 'OWNED')) {
      options.owned = true
    } else if (more && (argv.is(i, 'IDLE') || argv.is(i, 'TIME') || argv.is(i, 'RETRYCOUNT'))) {
      const word = argv.upper(i)
      i += 1
      const value = parseInteger(argv, i)
      if (value === null) return invalid(`${word} option`, 'XCLAIM')
      if (word === 'RETRYCOUNT') options.retryCount = value < 0 ? null : value
      else options.time = word === 'IDLE' ? now - clampToSafe(value) : clampToSafe(value)
    } else if (more && argv.is(i, 'LASTID')) {
      i += 1
      const id = parseId(argv, i)
      if (id === null) return invalidStreamId
      options.lastId = id
    } else {
      return fail(`ERR Unrecognized XCLAIM option '${shown(argv.latin1(i))}'`)
    }
  }
  return options
}

/** The arguments are parsed here, because Redis reports a missing group first. */
function applyXclaim(state: Keyspace, found: FoundGroup, argv: Argv, at: ApplyContext): Reply {
  const minIdle = parseInteger(argv, 4)
  if (minIdle === null) return invalid('min-idle-time', 'XCLAIM')
  const ids: StreamId[] = []
  let i = 5
  for (; i < argv.count; i += 1) {
    const id = parseId(argv, i)
    if (id === null) break
    ids.push(id)
  }
  const options = parseClaimOptions(argv, i, found.group, at.now)
  if ('kind' in options) return options
  const { group, stream } = found
  const forced = options.force ? forcedBytes(found, ids) : 0
  const refusal = state.shared.growth.tryTake(forced + consumerBytes(group, argv.latin1(3)))
  if (refusal !== null) return refusal
  const step = stepOn(state, argv.latin1(1), stream, at)
  const advances = compareIds(options.lastId, group.lastId) > 0
  if (advances) group.lastId = options.lastId
  // Clients use their own clocks: an impossible time counts as now.
  const isTime = options.time !== null && options.time >= 0 && options.time <= at.now
  const time = isTime ? (options.time as number) : at.now
  const claim = new Claim(state, argv.latin1(1), found, argv.latin1(3), options.justId, at)
  let taken = false
  for (const id of ids) {
    const isPending = group.pending.seek(id)
    if (options.owned && !(isPending && group.ownerHere() === claim.consumer)) continue
    // A consumer may finish an entry that has left the stream meanwhile.
    if (!stream.has(id) && !options.owned) {
      if (isPending) settle(step, group, id)
    } else if (isPending) {
      if (!mayClaimHere(group, minIdle, at)) continue
      if (!claim.mayTake(id)) break
      if (options.owned) moveJob(step, { kind: 'renewal', group, entryId: id, time })
      claim.take(id, time, options.retryCount)
      taken = true
    } else if (options.force) {
      if (!claim.mayTake(id)) break
      group.deliver(id, claim.consumer, at.now)
      claim.take(id, time, options.retryCount)
      taken = true
    }
  }
  // A waiting XREADGROUP CLAIM must learn of entries that become due earlier than it knows.
  if (taken && (time < at.now || group.isAwaited || (!options.owned && limitsConsumers(group))))
    state.wake(step.key)
  if (advances) groupsChanged(step)
  if (!options.justId) state.queues?.delivered(group, claim.items.length, at)
  trimAndReschedule(step, group)
  return array(claim.items)
}

// --- XAUTOCLAIM

const xautoclaim = command('xautoclaim', {
  parse(argv) {
    const minIdle = parseInteger(argv, 4)
    if (minIdle === null) return invalid('min-idle-time', 'XAUTOCLAIM')
    const start = parseRangeStart(argv, 5)
    if ('kind' in start) return start
    let count: number | bigint = AUTOCLAIM_COUNT_DEFAULT
    let justId = false
    for (let i = 6; i < argv.count; i += 1) {
      if (argv.is(i, 'COUNT') && i + 1 < argv.count) {
        i += 1
        const value = parseInteger(argv, i)
        if (value === null || value < 1 || value > AUTOCLAIM_COUNT_MAX) return countNotPositive
        count = value
      } else if (argv.is(i, 'JUSTID')) {
        justId = true
      } else {
        return syntaxError
      }
    }
    return {
      key: argv.latin1(1),
      group: argv.latin1(2),
      consumer: argv.latin1(3),
      minIdle: clampToSafe(minIdle),
      start,
      count: clampToSafe(count),
      justId,
    }
  },
  forecast(state, _argv, _at, { key, group, start, count }) {
    const stream = storedAt(state, key)
    const pending = stream?.groups.get(group)?.pending
    if (stream && pending) foreseeRows(stream, pending, start, count * ATTEMPTS_FACTOR)
  },
  apply(state, args, at) {
    const found = findGroup(state, args.key, args.group)
    if ('kind' in found) return found
    const { stream, group } = found
    const refusal = state.shared.growth.tryTake(consumerBytes(group, args.consumer))
    if (refusal !== null) return refusal
    const { pending } = group
    const claim = new Claim(state, args.key, found, args.consumer, args.justId, at)
    const step = stepOn(state, args.key, stream, at)
    const dropped: Reply[] = []
    let left = args.count
    let attempts = args.count * ATTEMPTS_FACTOR
    if (at.level >= UNDO_LEVEL) attempts = Math.min(attempts, ATTEMPTS_MAX)
    pending.seek(args.start)
    while (pending.valid && left > 0 && attempts > 0) {
      attempts -= 1
      state.shared.strain += ROW_WORK
      const id = pending.id()
      if (!stream.has(id)) {
        settle(step, group, id)
        pending.seek(id)
        dropped.push({ kind: 'id', id })
        left -= 1
        continue
      }
      if (mayClaimHere(group, args.minIdle, at)) {
        if (!claim.mayTake(id)) break
        claim.take(id, at.now, null)
        left -= 1
      }
      pending.next()
    }
    const next = pending.valid ? pending.id() : MIN_ID
    if (limitsConsumers(group)) state.wake(args.key)
    if (!args.justId) state.queues?.delivered(group, claim.items.length, at)
    trimAndReschedule(step, group)
    return array([{ kind: 'id', id: next }, array(claim.items), array(dropped)])
  },
})

export const claimCommands: readonly CommandSpec[] = [
  command('xpending', { parse: parseXpending, query: queryXpending }),
  command('xclaim', {
    parse: asIs,
    forecast: forecastJobs,
    level: argv => (isRenewal(argv) ? JOBS_LEVEL : FIRST_LEVEL),
    apply(state, argv, at) {
      const found = findGroup(state, argv.latin1(1), argv.latin1(2))
      if ('kind' in found) return found
      if (at.level < JOBS_LEVEL || !isRenewal(argv)) return applyXclaim(state, found, argv, at)
      return renew(stepOn(state, argv.latin1(1), found.stream, at), found.group, argv)
    },
  }),
  xautoclaim,
]
