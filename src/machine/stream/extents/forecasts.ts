// What writes will read of extents. A replica loads that before it applies the command (`CommandFunctions.forecast`).
//
// A forecast changes nothing and decides nothing. If it misses a block, the command reads it at once, which costs time.

import type { Argv } from '../../../base/argv.ts'
import { getOrMake } from '../../../base/get-or-make.ts'
import { type IdSeries, idIn } from '../../../base/id-series.ts'
import { NAMESAKES_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import type { Forecasting } from '../../command.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { afterFence, hasSeries, parseSeries } from '../commands/ack-series.ts'
import type { ReadArgs } from '../commands/read-options.ts'
import { deadLetterKeyOf, laterKeyOf, targetKeysOf } from '../delivery/companions.ts'
import type { Arrival } from '../delivery/due-entries.ts'
import { lettersIn } from '../delivery/redrive.ts'
import { foreseeStandingTrim } from '../delivery/standing-trim.ts'
import type { Group } from '../groups/group.ts'
import { pendingIds } from '../groups/stand-in.ts'
import { parseId } from '../id-text.ts'
import { WORKERS } from '../jobs/format.ts'
import {
  foreseeEndedLeases,
  foreseePendingJobs,
  foreseeReturningJobs,
  isOnWorkers,
  storedTableOf,
} from '../jobs/table/forecasts.ts'
import type { Rows } from '../rows.ts'
import type { Stream } from '../stream.ts'
import { compareIds, equalIds, MIN_ID, nextId, type StreamId } from '../stream-id.ts'
import { foreseeLastJobs } from '../tenants/arrivals.ts'
import { LINED_BYTES_MAX, LINED_MAX } from '../tenants/lining.ts'
import { foreseeAlone, Removals } from './removals.ts'
import { StoredRun } from './stored-run.ts'

/** Single entries that one forecast looks up in a list. */
const IDS_MAX = 10_000

/** The stream at `key`, if it has extents. */
export function storedAt(state: Keyspace, key: string): Stream | null {
  const value = state.table.longStreams.hasExtents(key) ? state.inspect(key) : null
  return value?.type === 'stream' && value.storedBytes > 0 ? value : null
}

function foreseeEntry(stream: Stream, id: StreamId): void {
  stream.foresee({ from: id, to: id, count: 1 })
}

/** A run that loses its first entry needs the ID of the next, and with deletions that is only in its block. */
function foreseeRemoval(stream: Stream, id: StreamId): void {
  const { runs } = stream
  const { first, limit } = runs.at(runs.find(id))
  // The block before returns if the tail is emptied.
  if (runs.tail.count === 1 && equalIds(runs.tail.first, id))
    new Removals(runs).foreseeLast(runs.at(runs.size - 2))
  if (equalIds(first, id)) stream.foresee({ from: id, to: limit, count: 2 })
  else foreseeEntry(stream, id)
}

/** The highest ID that needs no other block than `id`, which was foreseen. */
function lastForeseenWith({ runs }: Stream, id: StreamId): StreamId {
  const run = runs.at(runs.find(id))
  if (compareIds(id, run.first) < 0) return id
  if (!(run instanceof StoredRun)) return run.limit
  const index = run.table.foreseeIndex(run.extent, false)
  // Without the index no block can be asked for. The next attempt has it.
  if (index === null) return run.limit
  const i = index.find(id.ms, id.seq)
  return i < run.end && compareIds(index.first(i), id) <= 0 ? index.last(i) : id
}

function isAfterUpTo(id: StreamId, [after, last]: readonly [StreamId, StreamId]): boolean {
  return compareIds(after, id) < 0 && compareIds(id, last) <= 0
}

function removalsOf(stream: Stream, { removals = new Map() }: Forecasting): Removals {
  return getOrMake(removals, stream, () => new Removals(stream.runs))
}

/** For entries that leave the stream of delayed entries at `key`. */
export function foreseeArrivals(
  state: Keyspace,
  key: string,
  arrivals: readonly Arrival[],
  at: Forecasting,
): void {
  const stream = storedAt(state, key)
  if (stream === null) return
  const removals = removalsOf(stream, at)
  for (const { id, how } of arrivals) {
    if (typeof how === 'number') continue
    if (how === 'copy' || stream.delivery?.ends.isRecurring(id)) foreseeAlone(stream.runs, id)
    else removals.add(id)
  }
}

/** For the jobs of entries that leave the stream of delayed entries at `key`. */
function foreseeArrivingJobs(
  state: Keyspace,
  key: string,
  entryIds: (later: Stream) => Iterable<StreamId>,
): void {
  for (const queue of targetKeysOf(key)) {
    foreseeReturningJobs(state, queue, laterKeyOf(queue), entryIds)
    foreseeLastJobs(state, queue, entryIds)
  }
}

/** For the records of the jobs among `arrivals`. */
export function foreseeArrivedJobs(
  state: Keyspace,
  key: string,
  arrivals: readonly Arrival[],
): void {
  foreseeArrivingJobs(state, key, () =>
    arrivals.flatMap(({ id, how }) => (typeof how === 'number' ? [] : id)),
  )
}

/** For a delayed or recurring entry that a client removes, replaces or lets arrive. */
export function foreseeCancel(state: Keyspace, key: string, id: StreamId, at: Forecasting): void {
  const stream = storedAt(state, key)
  if (stream === null) return
  removalsOf(stream, at).add(id)
  foreseeStandingTrim(stream, at.now)
}

/** Where a command's list of IDs begins. */
function firstIdWord(argv: Argv): number {
  if (argv.is(0, 'XDEL')) return 2
  if (argv.is(0, 'XACK')) return afterFence(argv)
  if (argv.is(0, 'XCLAIM')) return 5
  let i = 2
  while (i < argv.count && !argv.is(i, 'IDS')) i += 1
  return i + 2
}

/** For a command on the stream in word 1 that reads the entries that it names. */
export function forecastIds(state: Keyspace, argv: Argv, at: Forecasting): void {
  const stream = storedAt(state, argv.key(1))
  if (stream === null) return
  const first = firstIdWord(argv)
  const scattered = targetKeysOf(argv.key(1)).length > 0 ? removalsOf(stream, at) : null
  let isInList = false
  /** The IDs after the first of these, up to the second, need nothing more. */
  let covered: readonly [StreamId, StreamId] | null = null
  for (let i = 2; i < Math.min(argv.count, IDS_MAX); i += 1) {
    // Outside the list, counts and times would pass for IDs too.
    const id: StreamId | null =
      isInList || i === first || argv.bytes(i).includes('-') ? parseId(argv, i) : null
    isInList = id !== null && i >= first
    if (id === null) continue
    if (scattered !== null) scattered.add(id)
    else if (covered === null || !isAfterUpTo(id, covered)) {
      foreseeRemoval(stream, id)
      covered = [id, lastForeseenWith(stream, id)]
    }
  }
  foreseeStandingTrim(stream, at.now)
}

/** An acknowledgement reads its entry only to remove it, or to find the record of a job. */
function readsOnAck({ delivery, groups }: Stream): boolean {
  return delivery?.retention.policy === 'acked' || groups.has(WORKERS)
}

export function forecastAck(state: Keyspace, argv: Argv, at: Forecasting): void {
  const stream = storedAt(state, argv.key(1))
  if (stream !== null && readsOnAck(stream)) {
    if (hasSeries(argv)) foreseeSeries(stream, argv, at)
    else forecastIds(state, argv, at)
  }
  foreseeNamedJobs(state, argv)
}

/** Like `forecastIds`, for a command that may move the jobs that it names. */
export function forecastJobs(state: Keyspace, argv: Argv, at: Forecasting): void {
  forecastIds(state, argv, at)
  foreseeNamedJobs(state, argv)
}

function foreseeNamedJobs(state: Keyspace, argv: Argv): void {
  const areDone = argv.is(0, 'XACK')
  if (isOnWorkers(argv) || (!areDone && argv.count > 2))
    foreseePendingJobs(state, argv.key(1), () => namedIds(argv), areDone, argv.key(2))
}

/** The entries that a command names. Of those that it renews, only the ones with progress have a record to change. */
function* namedIds(argv: Argv): Generator<StreamId> {
  const series = argv.is(0, 'XACK') && hasSeries(argv) ? parseSeries(argv) : null
  if (Array.isArray(series)) yield* series
  const isRenewal = argv.is(0, 'XCLAIM') && argv.is(4, 'RENEW')
  const first = firstIdWord(argv)
  const hasResults = argv.is(0, 'XACK') && first < argv.count && argv.is(first, 'RESULTS')
  const step = isRenewal || hasResults ? 3 : 1
  for (let i = first + Number(hasResults); series === null && i < argv.count; i += step) {
    const id =
      isRenewal && (i + 2 >= argv.count || argv.length(i + 2) === 0) ? null : parseId(argv, i)
    if (id !== null) yield id
  }
}

/** Asks for what `forecastIds` would for the single IDs, but takes one step for each block. */
function foreseeSeries(stream: Stream, argv: Argv, at: Forecasting): void {
  const all = parseSeries(argv)
  const scattered = targetKeysOf(argv.key(1)).length > 0 ? removalsOf(stream, at) : null
  for (const ids of Array.isArray(all) ? all : [])
    for (let i = 0; i < ids.count; i += 1) {
      const id = i === 0 ? { ms: ids.ms, seq: ids.seq } : idIn(ids as IdSeries, i)
      if (scattered !== null) scattered.add(id)
      else {
        foreseeRemoval(stream, id)
        const last = lastForeseenWith(stream, id)
        if (last.ms !== id.ms) break
        i += Math.max(0, Number(last.seq) - Number(id.seq))
      }
    }
  foreseeStandingTrim(stream, at.now)
}

/** The same for one that comes with another command. */
export function foreseeAck(state: Keyspace, key: string, id: StreamId, now: Ms): void {
  const stream = storedAt(state, key)
  if (stream !== null) foreseeDeletion(state, key, readsOnAck(stream) ? id : null, now)
  foreseePendingJobs(state, key, () => [id])
}

/** An entry is read and removed, if one is named, and the standing trim follows. */
export function foreseeDeletion(state: Keyspace, key: string, id: StreamId | null, now: Ms): void {
  const stream = storedAt(state, key)
  if (stream === null) return
  if (id !== null) foreseeRemoval(stream, id)
  foreseeStandingTrim(stream, now)
}

/** The entries of `rows` from `from` on. */
export function foreseeRows(stream: Stream, rows: Rows, from: StreamId, count: number): void {
  rows.seek(from)
  for (let left = Math.min(count, IDS_MAX); left > 0 && rows.valid; left -= 1, rows.next())
    foreseeEntry(stream, rows.id())
}

/** The entries whose leases have ended. */
function foreseeLeases(stream: Stream, group: Group, now: Ms, tasks: number): void {
  const lease = group.management?.settings.lease ?? 0
  if (lease === 0) return
  for (const { id } of group.order.leases(0, now - lease, tasks)) foreseeEntry(stream, id)
}

/** The tasks of the stream itself. */
function foreseeTasks(stream: Stream, now: Ms, tasks: number): void {
  for (const id of stream.delivery?.ends.until(now, tasks) ?? []) foreseeEntry(stream, id)
  foreseeStandingTrim(stream, now)
}

/** For the commands of alarms. @param most how many of each they may end */
export function foreseeDue(
  state: Keyspace,
  key: string,
  most: { readonly leases: number; readonly ends: number },
  now: Ms,
): void {
  for (const target of targetKeysOf(key)) foreseeDeletion(state, target, null, now)
  const stream = storedAt(state, key)
  if (stream !== null) {
    for (const [, group] of stream.groups.managed) foreseeLeases(stream, group, now, most.leases)
    foreseeTasks(stream, now, most.ends)
  }
  foreseeEndedLeases(state, key, now, most.leases)
  foreseeArrivingJobs(state, key, later => later.delivery?.ends.until(now, most.ends) ?? [])
}

/** For a change of groups or settings, after which a standing trim may begin again at the front. */
export function forecastChange(state: Keyspace, argv: Argv, { now }: Forecasting): void {
  const isOfGroup = argv.is(0, 'XGROUP')
  const key = argv.key(isOfGroup ? 2 : 1)
  if (!isOfGroup || storedAt(state, key)?.delivery?.hasLimit === true)
    forecastChangeOf(state, key, now)
}

/** For a command that may give the stream at `key` a limit. */
export function forecastChangeOf(state: Keyspace, key: string, now: Ms): void {
  const stream = storedAt(state, key)
  if (stream === null) return
  stream.foresee({ from: MIN_ID, count: IDS_MAX })
  foreseeStandingTrim(stream, now)
}

/** For a command that gives a group ORDERBY, which reads the pending entries of a plain one. */
export function forecastOrderOf(state: Keyspace, key: string, name: string): void {
  const stream = storedAt(state, key)
  const group = stream?.groups.get(name)
  if (stream !== null && group?.management === null)
    for (const id of pendingIds(group, true, limits.deliveryTasksMax)) foreseeEntry(stream, id)
}

/** @param after where its cursor goes on, if it has one */
export function forecastRedrive(
  state: Keyspace,
  argv: Argv,
  count: number,
  after?: StreamId,
): void {
  const [key, name] = [argv.key(2), argv.key(3)]
  const value = state.inspect(key)
  const group = value?.type === 'stream' ? value.groups.get(name) : undefined
  const deadKey = group === undefined ? null : deadLetterKeyOf(key, name, group)
  const from = after ?? group?.management?.searchedTo ?? MIN_ID
  if (deadKey !== null) storedAt(state, deadKey)?.foresee({ from, count: IDS_MAX })
  const { level } = state.shared
  if (name !== WORKERS && level < NAMESAKES_LEVEL) return
  const foreseeRecords = (most: number): void =>
    foreseeReturningJobs(state, key, deadKey, dead => {
      const ids: StreamId[] = []
      dead.after(from, ({ ms, seq }) => ids.push({ ms, seq }) < most)
      return ids
    })
  foreseeRecords(Math.min(count, IDS_MAX))
  const dead = storedTableOf(state, key) && state.inspect(deadKey ?? '')
  if (level < NAMESAKES_LEVEL || dead?.type !== 'stream') return
  // Superseded letters do not count, so the search may need the records of many more.
  const range = { after: from, last: dead.topId() }
  const wanted = { count, range, superseded: 0 }
  try {
    lettersIn({ state, key, at: { level } }, dead, name, wanted, range)
  } finally {
    if (wanted.superseded > 0) foreseeRecords(IDS_MAX)
  }
}

/** For XREADGROUP. */
export function forecastGroupRead(
  state: Keyspace,
  args: Readonly<ReadArgs<StreamId | 'new'>>,
  { now, taking, asked }: Forecasting,
): void {
  const count = Math.min(args.count, args.maxCount)
  for (const [i, key] of args.keys.entries()) {
    const stream = storedAt(state, key)
    const group = stream?.groups.get(args.group)
    const after = args.after[i]
    if (stream === null || group === undefined || after === undefined) continue
    if (after === 'new') {
      foreseeKnown(stream, group, count, args, now)
      foreseeNew(stream, group, count, Math.min(args.maxSize, taking.left), asked)
      continue
    }
    const consumer = group.consumer(args.consumer)
    if (consumer !== null && !('kind' in after))
      foreseeRows(stream, group.idsOf(consumer), after, count + 1)
  }
  for (const key of args.keys)
    foreseeEndedLeases(state, key, now, limits.deliveryTasksMax, args.group)
}

/** The entries that the group has come to before. */
function foreseeKnown(
  stream: Stream,
  group: Group,
  count: number,
  { minIdle, noAck }: Pick<ReadArgs<unknown>, 'minIdle' | 'noAck'>,
  now: Ms,
): void {
  if (minIdle !== null) foreseeRows(stream, group.pending, MIN_ID, count)
  // Readers leave arrivals to the alarm.
  const arrives = stream.delivery?.ends.first()?.kind === 'arrives'
  foreseeTasks(stream, now, arrives ? 0 : limits.deliveryTasksMax)
  if (group.management === null) return
  foreseeLeases(stream, group, now, limits.deliveryTasksMax)
  const { lanes } = group.management
  const most = Math.min(count, IDS_MAX)
  const foresee = noAck ? foreseeRemoval : foreseeEntry
  if (minIdle !== null)
    for (const { id } of group.order.leases(0, now - minIdle, most)) foresee(stream, id)
  // Backoffs end in any order, and so do turns.
  for (const id of group.turns?.upcoming(now, most) ?? group.order.ready(now, most))
    if (noAck) foreseeRemoval(stream, id)
    else foreseeAlone(stream.runs, id)
  for (const id of lanes?.ready(most) ?? []) foresee(stream, id)
  // Each delivery settles its entry, which frees the next one of its lane.
  if (noAck) for (const id of lanes?.unblocked(most, IDS_MAX) ?? []) foresee(stream, id)
}

function foreseeNew(
  stream: Stream,
  group: Group,
  count: number,
  bytesMax: number,
  asked: boolean,
): void {
  const { management, lastId } = group
  const from = nextId(lastId)
  // FILTER, ORDERBY and the skips of a restore pass over entries.
  const passes =
    management !== null && (management.lanes !== null || management.settings.filterField !== '')
  const more = passes || stream.lineage.skips.size > 0 ? limits.deliveryTasksMax : 0
  if (group.turns !== null && from !== null) {
    stream.foresee({ from, count: LINED_MAX + 1, bytesMax: LINED_BYTES_MAX })
    return
  }
  const takesOutlines = !asked && management === null && stream.delivery === null
  if (from !== null) stream.foresee({ from, count: count + more, bytesMax, takesOutlines })
}
