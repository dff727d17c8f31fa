// Lets a plain queue without jobs and ids give its name to a partitioned one, which takes its groups and settings.

import { isUtf8 } from 'node:buffer'
import { KEEPING_LEVEL, type Level, TENANTS_LEVEL } from '../../../base/level.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { KeyspaceShared } from '../../keys/keyspace-shared.ts'
import type { ErrorReply } from '../../replies/reply.ts'
import { companionOf, deadLetterKeysOf, laterKeyOf } from '../delivery/companions.ts'
import { FOR_EVER } from '../delivery/group-settings.ts'
import { NO_RETENTION } from '../delivery/stream-delivery.ts'
import type { Group } from '../groups/group.ts'
import type { Stream } from '../stream.ts'
import { backlogCountOf } from '../tenants/backlogs.ts'
import { settingsFor } from '../tenants/limits.ts'
import { isConfigured, optionIn, QUEUE_GROUP } from './definition.ts'
import { GROUPS_MAX, WORKERS } from './format.ts'
import { givenKeepFinished } from './keeping.ts'
import { mayHaveStringIds } from './legacy/string-figures.ts'
import { hasEntries, staysPlain } from './partition-list.ts'
import { GROUP_OPTIONS, groupFault, type QueueSettings, utf8Of } from './queue-settings.ts'
import { idFiguresOf } from './table/figures.ts'

/** Only commands can give a group these settings, and `configure` cannot. */
const FOREIGN_SETTINGS = [
  'maxInFlight',
  'prefetch',
  'history',
  'deadLetter',
  'filterField',
] as const
const DELETE_IT = 'or delete the queue'

function groupObstacle(name: string, group: Group, { now, level }: KeyspaceShared): string | null {
  const { management } = group
  const shown = utf8Of(name)
  if (group.referenceCount > 0) return `still has a job of the group ${shown}. Wait for it`
  if (management?.settings.rateCount) return 'has a rate. Lift that'
  if (name === WORKERS && management?.settings.maxInFlight && level >= TENANTS_LEVEL)
    return 'has maxRunning. Lift that'
  // The stored settings can only pause `workers`, and only until it is resumed.
  const pausedUntil = management?.pausedUntil ?? 0
  if (pausedUntil > now && (name !== WORKERS || pausedUntil !== FOR_EVER))
    return `has paused the group ${shown}. Resume it`
  if (management === null && name === WORKERS) return null
  const isOfQueue =
    management !== null &&
    isUtf8(Buffer.from(name, 'latin1')) &&
    groupFault(shown) === null &&
    FOREIGN_SETTINGS.every(setting => management.settings[setting] === QUEUE_GROUP[setting])
  return isOfQueue ? null : `has the group ${shown}, which partitions cannot take over. Delete that`
}

function obstacleIn(state: Keyspace, key: string, stream: Stream | null): string | null {
  if (hasEntries(state, laterKeyOf(key)))
    return 'has delayed jobs or schedules. Wait for them or remove them'
  if (backlogCountOf(state, key) > 0)
    return 'has jobs in the backlogs of tenants. Wait for them or remove them'
  if (stream?.queue?.tenants?.own.size) return 'has tenants with settings of their own. Reset those'
  const dead = [
    companionOf(key, `dead:${WORKERS}`),
    ...(stream ? deadLetterKeysOf(key, stream) : []),
  ]
  if (stream !== null && stream.length > 0)
    return 'has entries. Let its workers finish them with keepFinished 0'
  if (dead.some(each => hasEntries(state, each))) return 'has dead jobs. Retry or remove them'
  if (stream === null) return null
  if (stream.queue?.letters?.size)
    return 'has yet to tell the parents or children of its jobs. Wait for that'
  if (stream.groups.size - Number(stream.groups.has(WORKERS)) > GROUPS_MAX)
    return `has over ${GROUPS_MAX} further groups. Delete some`
  for (const [name, group] of stream.groups) {
    const obstacle = groupObstacle(name, group, state.shared)
    if (obstacle !== null) return obstacle
  }
  return null
}

/** Partitions cannot take ids over, since most of them are in other shards. */
function idObstacle(state: Keyspace, key: string, stream: Stream | null): string | null {
  if (state.shared.level < KEEPING_LEVEL) return null
  const hasIds =
    idFiguresOf(state, key).count > 0 || (mayHaveStringIds(state, key) ?? stream !== null)
  return hasIds
    ? 'remembers the ids and results of jobs, which partitions cannot take over. Wait until they expire, shorten their time with `slotcast ctl shorten-ids`'
    : null
}

/** Why the queue must stay plain, or null. @param stream null: only its companions may exist */
export function conversionFault(
  state: Keyspace,
  key: string,
  stream: Stream | null,
): ErrorReply | null {
  const obstacle = obstacleIn(state, key, stream) ?? idObstacle(state, key, stream)
  return obstacle === null ? null : staysPlain(`${utf8Of(key)} ${obstacle}, ${DELETE_IT}`)
}

/** The settings that outlast workers. Running workers give their own options again when they join the partitions. */
export function lastingSettingsOf(stream: Stream | null, level: Level): QueueSettings {
  if (stream === null) return {}
  const { queue, groups } = stream
  const management = groups.get(WORKERS)?.management
  const { maxAge } = stream.delivery?.retention ?? NO_RETENTION
  const settings: QueueSettings = {
    keepFinished: queue?.isPinned('maxLength') ? givenKeepFinished(stream, level) : undefined,
    retentionMs: maxAge > 0 ? maxAge : undefined,
    timeoutMs: queue?.timeout || undefined,
    paused: management?.pausedUntil === FOR_EVER || undefined,
    tenants: settingsFor(queue?.tenants?.defaults ?? {}),
    groups: groups.managed.flatMap(([name]) => (name === WORKERS ? [] : utf8Of(name))),
  }
  for (const option of GROUP_OPTIONS)
    if (management && isConfigured(stream, option))
      Object.assign(settings, optionIn(management.settings, option))
  return settings
}

/** Deletes the queue's stream, and its empty companions, since no later deletion would find them. */
export function removePlainQueue(state: Keyspace, key: string, stream: Stream | null): void {
  const names = [WORKERS, ...(stream?.groups.managed.map(([name]) => name) ?? [])]
  const companions = [laterKeyOf(key), ...names.map(name => companionOf(key, `dead:${name}`))]
  const empty = companions.filter(each => {
    const value = each === null ? null : state.peek(each)
    return value?.type === 'stream' && value.length === 0 && value.groups.size === 0
  }) as string[]
  for (const each of [key, ...empty])
    if (state.delete(each)) state.notify(EVENT.GENERIC, 'del', each)
}
