// XINFO SETTINGS and XINFO ENTRY (docs/reference/delivery.md). The other replies of XINFO gain no field, because some
// clients fail on one that they do not know.

import { DELIVERY_LEVEL } from '../../../base/level.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext, CommandSpec } from '../../command.ts'
import { command } from '../../commands/command-info.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import {
  array,
  integer,
  invalidStreamId,
  mapOf,
  NULL,
  noSuchKey,
  type Reply,
  syntaxError,
  text,
} from '../../replies/reply.ts'
import { deadLetterKeyOf } from '../delivery/companions.ts'
import { UNPLANNED } from '../delivery/deadlines.ts'
import { figuresOf, oldestAgeOf } from '../delivery/figures.ts'
import { DEFAULT_SETTINGS, FOR_EVER } from '../delivery/group-settings.ts'
import { leaseEnd } from '../delivery/leases.ts'
import { groupChangesAt } from '../delivery/reschedule.ts'
import { NO_RETENTION } from '../delivery/stream-delivery.ts'
import type { Group } from '../groups/group.ts'
import { PENDING_COUNT } from '../groups/pending.ts'
import { parseId } from '../id-text.ts'
import { ownLengthOf } from '../jobs/own-counts.ts'
import { isSkipped } from '../lineage.ts'
import { Stream } from '../stream.ts'
import { compareIds, type Half, type StreamId } from '../stream-id.ts'
import { nameReply, noSuchGroup } from './group-lookup.ts'

/** Approximate size in a reply of what one group knows of an entry, and of one attempt. */
const GROUP_BYTES = 1024
const ATTEMPT_BYTES = 768
const POLICY_NAMES = { keep: 'KEEPREF', drop: 'DELREF', acked: 'ACKED' } as const
const PLAIN_SETTINGS = { ...DEFAULT_SETTINGS, backoffMin: 0, backoffMax: 0 }

const nameOrNull = (name: string | null): Reply =>
  name === null || name === '' ? NULL : nameReply(name)
const flag = (value: boolean): Reply => integer(value ? 1 : 0)
/** -1 for a time that never comes. */
const timeReply = (at: Ms, from: Ms = 0): Reply =>
  integer(at >= UNPLANNED ? -1 : Math.max(0, at - from))

function streamSettings({ delivery }: Stream): Reply {
  const { maxLength, maxAge, maxBytes, policy, deadLetter } = delivery?.retention ?? NO_RETENTION
  return mapOf({
    maxlen: integer(maxLength),
    maxage: integer(maxAge),
    maxbytes: integer(maxBytes),
    references: text(POLICY_NAMES[policy]),
    deadletter: nameOrNull(deadLetter),
    ends: integer(delivery?.ends.size ?? 0),
    'trimmed-unread': integer(delivery?.trimmedUnread ?? 0),
  })
}

function groupSettings(
  state: Keyspace,
  key: string,
  stream: Stream,
  name: string,
  { now, electedAt, stall }: ApplyContext,
): Reply {
  const group = stream.groups.get(name)
  if (group === undefined) return noSuchGroup(key, name)
  const settings = group.management?.settings ?? PLAIN_SETTINGS
  const { filterField, filterPattern, rateCount, rateMs } = settings
  const pausedUntil = group.management?.pausedUntil ?? 0
  const figures = figuresOf(state, key, name, group, now)
  const deadKey = deadLetterKeyOf(key, name, group)
  const dead = deadKey === null ? null : state.inspect(deadKey)
  return mapOf({
    lease: integer(settings.lease),
    maxdeliveries: integer(settings.maxDeliveries),
    backoff: array([integer(settings.backoffMin), integer(settings.backoffMax)]),
    deadletter: nameOrNull(deadKey),
    orderby: nameOrNull(settings.orderBy),
    filter: filterField === '' ? NULL : array([nameReply(filterField), nameReply(filterPattern)]),
    maxinflight: integer(settings.maxInFlight),
    prefetch: integer(settings.prefetch),
    rate: rateCount === 0 ? NULL : array([integer(rateCount), integer(rateMs)]),
    pause: timeReply(pausedUntil, now),
    consumerttl: integer(settings.consumerTtl),
    history: integer(settings.history),
    ready: integer(figures.ready),
    waiting: integer(figures.waiting),
    leased: integer(figures.leased),
    held: integer(figures.held),
    dead: integer(figures.dead && ownLengthOf(state, key, dead?.type === 'stream' ? dead : null)),
    'oldest-ms': integer(oldestAgeOf({ stream, group }, now, stream.idAfter(group.lastId))),
    'next-ms': timeReply(groupChangesAt(group, now, { electedAt, stall }), now),
    paused: flag(pausedUntil > now),
    managed: flag(group.management !== null),
  })
}

/** Where an entry stands in one group. Times are Unix ms, and FOR_EVER if there is none. */
type DeliveryState = {
  readonly state: 'new' | 'held' | 'ready' | 'waiting' | 'leased' | 'done'
  readonly consumer?: string
  readonly deliveries?: Half
  readonly since?: Ms
  readonly until?: Ms
}

/** The entry is under the cursor of the group's pending entries. */
function pendingStateOf(
  group: Group,
  id: StreamId,
  { now, electedAt, stall }: ApplyContext,
): DeliveryState {
  const { management } = group
  const owner = group.ownerHere()
  const deliveries = group.pending.wide(PENDING_COUNT)
  if (owner !== null) {
    const since = group.timeHere()
    const until = management === null ? FOR_EVER : leaseEnd(management, since, { electedAt, stall })
    return { state: 'leased', consumer: owner.name, deliveries, since, until }
  }
  const since = management?.attempts.failing.of(id).at(-1)?.at ?? FOR_EVER
  const until = group.retryAtHere()
  return until > now
    ? { state: 'waiting', deliveries, since, until }
    : { state: 'ready', deliveries, since }
}

function deliveryStateOf(
  stream: Stream,
  name: string,
  group: Group,
  id: StreamId,
  at: ApplyContext,
): DeliveryState {
  if (group.pending.seek(id)) return pendingStateOf(group, id, at)
  const inLane = group.management?.lanes?.stateOf(id)
  if (inLane === 'held' || inLane === 'ready') return { state: inLane }
  if (compareIds(id, group.lastId) > 0 && !isSkipped(stream.lineage, name, id)) {
    const mayCome = stream.has(id) || compareIds(id, stream.lastId) > 0
    if (mayCome && stream.delivery?.redrives.isForOther(id, name) !== true) return { state: 'new' }
  }
  const history = group.management?.attempts.finished.get(id)
  const last = history?.attempts.at(-1)
  if (history === undefined || last === undefined) return { state: 'done' }
  return { state: 'done', consumer: last.consumer, deliveries: history.deliveries, since: last.at }
}

function entryInGroup(
  stream: Stream,
  name: string,
  group: Group,
  id: StreamId,
  at: ApplyContext,
): Reply {
  const delivery = deliveryStateOf(stream, name, group, id, at)
  const attempts = group.management?.attempts
  const history = (delivery.state === 'done' ? attempts?.finished : attempts?.failing)?.of(id) ?? []
  at.room.item(GROUP_BYTES + name.length + history.length * ATTEMPT_BYTES)
  return mapOf({
    name: nameReply(name),
    state: text(delivery.state),
    consumer: delivery.consumer === undefined ? NULL : nameReply(delivery.consumer),
    deliveries: integer(delivery.deliveries ?? 0),
    since: timeReply(delivery.since ?? FOR_EVER),
    until: timeReply(delivery.until ?? FOR_EVER),
    history: array(
      history.map(({ consumer, at: time, reason }) =>
        array([nameReply(consumer), integer(time), nameReply(reason)]),
      ),
    ),
  })
}

export const deliveryInfoCommands: readonly CommandSpec[] = [
  command('xinfo|settings', {
    parse(argv) {
      if (argv.count > 4) return syntaxError
      return { key: argv.latin1(2), group: argv.count === 4 ? argv.latin1(3) : null }
    },
    level: () => DELIVERY_LEVEL,
    query(state, { key, group }, at) {
      const stream = state.stream(key)
      if (!(stream instanceof Stream)) return stream ?? noSuchKey
      return group === null ? streamSettings(stream) : groupSettings(state, key, stream, group, at)
    },
  }),
  command('xinfo|entry', {
    parse(argv) {
      const id = parseId(argv, 3)
      return id === null ? invalidStreamId : { key: argv.latin1(2), id }
    },
    level: () => DELIVERY_LEVEL,
    query(state, { key, id }, at) {
      const stream = state.stream(key)
      if (!(stream instanceof Stream)) return stream ?? noSuchKey
      const isPresent = stream.has(id)
      const groups: Reply[] = []
      for (const [name, group] of stream.groups) {
        if (at.room.isSpent) break
        groups.push(entryInGroup(stream, name, group, id, at))
      }
      return mapOf({
        id: { kind: 'id', id },
        present: flag(isPresent),
        'ends-at': timeReply((isPresent ? stream.delivery?.ends.of(id)?.at : null) ?? FOR_EVER),
        groups: array(groups),
      })
    },
  }),
]
