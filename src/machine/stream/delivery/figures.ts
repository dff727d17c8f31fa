// How a group stands, for XINFO and for metrics.

import type { Ms } from '../../../base/types.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { Group } from '../groups/group.ts'
import { lagOf } from '../groups/lag.ts'
import { journalsIn, oldestIn } from '../journal/ages.ts'
import type { InGroup } from '../journal/attempts.ts'
import { type IdRange, skipsWithin } from '../lineage.ts'
import type { Stream } from '../stream.ts'
import { equalIds, MIN_ID, previousId, type StreamId } from '../stream-id.ts'
import { dueCountOf } from './allowance.ts'
import { deadLetterKeyOf } from './companions.ts'

const NEVER = Number.POSITIVE_INFINITY

export type Lag = (name: string, group: Group) => number | bigint

/** A replay skips single entries all over the stream, and a count must not load the blocks of them all. */
function countIn(
  stream: Stream,
  { after, last }: IdRange,
  countAfter: (id: StreamId) => number,
): number {
  const count = (): number => countAfter(after) - countAfter(last)
  if (!equalIds(previousId(last) ?? MIN_ID, after)) return count()
  return stream.certainlyHas(last) ? 1 : stream.orElse(count, 1)
}

/** Counts the entries that groups have yet to receive, before anything changes. Held ones are among them. */
export function lagCounter(stream: Stream): Lag {
  const countAfter = stream.counter()
  const forOthers = stream.delivery?.redrives.counter(countAfter)
  return (name, group) => {
    const lag = lagOf(stream, group, countAfter)
    let more = group.passedCount - (forOthers?.(name, group.lastId) ?? 0)
    if (stream.lineage.skips.has(name)) {
      const unread = { after: group.lastId, last: stream.lastId }
      for (const range of skipsWithin(stream.lineage, name, unread))
        more -= countIn(stream, range, countAfter)
    }
    if (more === 0) return lag
    return typeof lag === 'number' ? Math.max(0, lag + more) : lag + BigInt(more)
  }
}

export type GroupFigures = {
  readonly ready: number
  readonly waiting: number
  readonly leased: number
  readonly held: number
  /** Length of its dead-letter stream. */
  readonly dead: number
}

/** The next entry for `group`. If that is in an extent and not in memory, the last one that it got stands for it. */
export function roughNextId(stream: Stream, { lastId }: Group): StreamId | null {
  return stream.orElse(() => stream.idAfter(lastId), lastId)
}

/**
 * Age of the oldest entry that the group has not settled, by its ID or as in journal/ages.ts; -1: there is none.
 *
 * @param next the next entry for the group
 */
export function oldestAgeOf(inGroup: InGroup, now: Ms, next: StreamId | null): Ms {
  const { pending, management } = inGroup.group
  const journals = journalsIn(inGroup)
  const oldest = journals && oldestIn(inGroup, journals, now)
  pending.first()
  const ids = oldest ? [oldest.id] : [management?.lanes?.firstId(), pending.valid && pending.id()]
  const times = [next, ...ids].flatMap(id => (id ? Number(id.ms) : []))
  const since = times.reduce((a, b) => Math.min(a, b), oldest?.wokeAt ?? NEVER)
  return since === NEVER ? -1 : Math.max(0, now - since)
}

export function figuresOf(
  state: Keyspace,
  key: string,
  name: string,
  group: Group,
  now: Ms,
): GroupFigures {
  const ready = dueCountOf(group, now)
  const readyInLanes = group.management?.lanes?.readyCount ?? 0
  const deadKey = deadLetterKeyOf(key, name, group)
  const dead = deadKey === null ? null : state.peek(deadKey)
  return {
    ready,
    waiting: group.releasedCount - (ready - readyInLanes),
    leased: group.leasedCount,
    held: group.passedCount - readyInLanes,
    dead: dead?.type === 'stream' ? dead.length : 0,
  }
}
