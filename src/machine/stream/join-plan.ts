// Decides whether an old copy of a stream is joined with the live one (join.ts). The shard and the tool both ask.

import { limits } from '../../base/limits.ts'
import type { Ms } from '../../base/types.ts'
import { NO_LIMIT, NO_RETENTION, type Retention } from './delivery/stream-delivery.ts'
import { finishedTo } from './groups/finished.ts'
import type { Lineage } from './lineage.ts'
import { type MergeObstacle, trimObstacle } from './merge.ts'
import { Runs } from './runs.ts'
import { Stream } from './stream.ts'
import { compareIds, earlierId, equalIds, MIN_ID, previousId, type StreamId } from './stream-id.ts'

/** Most old entries that get new IDs, and their bytes. These decide the state, so they change only with a level. */
const RENUMBERED_MAX = 10_000
const RENUMBERED_BYTES_MAX = 2 * limits.commandBytesMax

const IDS_REUSED: MergeObstacle = {
  why: 'it was made again, and has given some of the old IDs to new entries',
  options: [],
}

/** What decides a join on the side of the live stream. */
export type JoinFacts = Omit<Lineage, 'skips' | 'births'> &
  Pick<Stream, 'length' | 'bytes' | 'lastId'> & {
    readonly isBlank: boolean
    /** It has every entry that was ever added to it. */
    readonly isWhole: boolean
    readonly firstId: StreamId
    readonly groupCount: number
    /** The tenants with settings of their own. */
    readonly configuredCount: number
    readonly retention: Retention
  }

export type JoinPlan = {
  /** True: the live stream was made after the old one was lost. False: it is the same one, and was trimmed. */
  readonly isAnew: boolean
  /** The old entries up to this ID go in front. */
  readonly edge: StreamId
  /** Those, as a stream that shares their blocks. */
  readonly front: Stream
}

/** Whether `value` is a stream that has never had an entry, as a worker makes it at its start. */
export function isBlank(value: unknown): boolean {
  return value instanceof Stream && value.entriesAdded === 0 && equalIds(value.lastId, MIN_ID)
}

export function joinFactsOf(stream: Stream): JoinFacts {
  const { length, bytes, lastId } = stream
  const { origin, isTimed, trimmedTo } = stream.lineage
  return {
    ...{ length, bytes, lastId, origin, isTimed, trimmedTo },
    isBlank: isBlank(stream),
    isWhole: stream.entriesAdded === length,
    firstId: stream.firstId(),
    groupCount: stream.groups.size,
    configuredCount: stream.queue?.tenants?.own.size ?? 0,
    retention: stream.delivery?.retention ?? NO_RETENTION,
  }
}

/**
 * @param undoesTrim the user has asked for trimmed entries too
 * @returns null: as far as the live stream knows, it has lost nothing
 */
export function planJoin(
  live: JoinFacts,
  old: Stream,
  undoesTrim: boolean,
  now: Ms,
): JoinPlan | MergeObstacle | null {
  const lostTo = edgeOfLoss(live, old)
  const isAnew = lostTo !== null
  const isTrimmed = undoesTrim && compareIds(live.trimmedTo, old.lineage.trimmedTo) > 0
  if (!isAnew && !isTrimmed) return null
  const free = live.length === 0 ? old.lastId : previousId(live.firstId)
  if (free === null) return null
  const edge = earlierId(earlierId(lostTo ?? live.trimmedTo, old.lastId), free)
  const front = Stream.of(old, Runs.of(old.runs.upTo(edge)), [], null)
  if (!isAnew && front.length === 0) return null
  if (isAnew && front.length < old.length && !mayRenumber(live, old, front)) return IDS_REUSED
  const plan = { isAnew, edge, front }
  if (live.isBlank || live.retention.policy === 'acked' || old.length === 0) return plan
  const obstacle = undoesTrim
    ? trimObstacle(live, live.retention, isAnew ? old : front, now)
    : obstacleToWork(live, live.retention, old)
  return obstacle ?? plan
}

/** Puts the jobs that a backlog has lost in front of those that it has. */
export function planBacklogJoin(live: JoinFacts, lost: Stream): JoinPlan | MergeObstacle {
  const free = live.length === 0 ? lost.lastId : (previousId(live.firstId) ?? MIN_ID)
  const edge = earlierId(lost.lastId, free)
  const front = Stream.of(lost, Runs.of(lost.runs.upTo(edge)), [], null)
  const fits = front.length === lost.length || mayRenumber({ ...live, isTimed: true }, lost, front)
  return fits ? { isAnew: true, edge, front } : IDS_REUSED
}

/** The highest old ID that is below all that the live stream has had; null: it was not made anew. */
function edgeOfLoss(live: JoinFacts, old: Stream): StreamId | null {
  if (live.isBlank) return old.lastId
  // It may be the live stream before its first entry.
  if (old.entriesAdded === 0) {
    const { groupCount, configuredCount } = joinFactsOf(old)
    return groupCount > live.groupCount || configuredCount > live.configuredCount ? MIN_ID : null
  }
  if (!equalIds(live.origin, MIN_ID))
    return compareIds(old.lineage.origin, live.origin) < 0 ? previousId(live.origin) : null
  return live.isWhole && compareIds(old.lastId, live.firstId) < 0 ? old.lastId : null
}

/** IDs that are times meet if the stream was made again in the same millisecond, or by a clock that is behind. */
function mayRenumber(live: JoinFacts, old: Stream, front: Stream): boolean {
  return (
    live.isTimed &&
    typeof live.lastId.ms === 'number' &&
    old.length - front.length <= RENUMBERED_MAX &&
    old.bytes - front.bytes <= RENUMBERED_BYTES_MAX
  )
}

/** Why `retention` would remove entries from the joined stream that a group has not finished, or null. */
export function obstacleToWork(
  live: JoinFacts,
  retention: Retention,
  old: Stream,
): MergeObstacle | null {
  if (retention.policy === 'acked') return null
  let edge = live.groupCount > old.groups.size ? MIN_ID : old.lastId
  for (const group of old.groups.values()) edge = earlierId(edge, finishedTo(group))
  const length = old.countAfter(edge)
  const bytes = length === 0 ? 0 : old.bytes - Runs.of(old.runs.upTo(edge)).bytes
  // MAXAGE would have removed them without the loss, too.
  const limit = { ...retention, maxAge: NO_LIMIT }
  const isOwn = length === 0 && retention === live.retention
  return isOwn ? null : trimObstacle(live, limit, { length, bytes, firstId: () => MIN_ID }, 0)
}
