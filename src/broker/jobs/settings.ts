// The settings of a queue, and the checks of what callers send.

import { NOT_UPGRADED } from '../../base/error-texts.ts'
import { type Level, PARTITIONS_LEVEL } from '../../base/level.ts'
import { limits } from '../../base/limits.ts'
import { canHavePartitions, PARTITIONS_MAX } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import { ATTEMPT_TEXT_MAX } from '../../machine/stream/delivery/attempts.ts'
import { companionOf } from '../../machine/stream/delivery/companions.ts'
import {
  conflictOf,
  DEFAULT_SETTINGS,
  NUMBER_MAX,
} from '../../machine/stream/delivery/group-settings.ts'
import { NO_LIMIT, RETAINED_MAX } from '../../machine/stream/delivery/stream-delivery.ts'
import { GROUPS_MAX, WORKERS } from '../../machine/stream/jobs/format.ts'
import { badPartitionedName } from '../../machine/stream/jobs/partition-list.ts'

export const LEASE_MS_DEFAULT: Ms = 30_000

/** See `QueueSettings` in job.proto. */
export type QueueSettings = {
  readonly leaseMs?: Ms | undefined
  readonly maxDeliveries?: number | undefined
  readonly backoffMs?: readonly [min: Ms, max: Ms] | undefined
  readonly rate?: readonly [count: number, perMs: Ms] | undefined
  readonly keepFinished?: number | undefined
  readonly timeoutMs?: Ms | undefined
  readonly paused?: boolean | undefined
  readonly retentionMs?: Ms | undefined
  readonly groups?: readonly string[] | undefined
}

const noRate = fail(
  'ERR a partitioned queue cannot have a rate, because no shard sees all its deliveries',
)
const badName = fail(
  'ERR the name of a queue must not be empty or over 64 KiB, and may have a } only with a hash tag',
)

export function latin1Of(text: string): string {
  return Buffer.from(text).latin1Slice()
}

export function nameFault(queue: string): ErrorReply | null {
  const isValid =
    queue.length <= limits.keyBytesMax && companionOf(latin1Of(queue), `dead:${WORKERS}`) !== null
  return isValid ? null : badName
}

export function rangeFault(
  name: string,
  value: number | undefined,
  min: number,
  max: number = limits.durationMsMax,
): ErrorReply | null {
  const fits = value === undefined || (Number.isInteger(value) && value >= min && value <= max)
  return fits ? null : fail(`ERR ${name} must be a whole number from ${min} to ${max}`)
}

export function levelFault(level: Level, needed: Level): ErrorReply | null {
  if (level >= needed) return null
  return fail(
    `${NOT_UPGRADED.text()}: this needs cluster version ${needed}. See \`slotcast ctl upgrade\``,
  )
}

export function countFault(
  queue: string,
  partitions: number | undefined,
  level: Level,
): ErrorReply | null {
  if (partitions === undefined) return null
  return (
    rangeFault('the number of partitions', partitions, 1, PARTITIONS_MAX) ??
    (canHavePartitions(latin1Of(queue)) ? levelFault(level, PARTITIONS_LEVEL) : badPartitionedName)
  )
}

export function groupFault(group: string): ErrorReply | null {
  const fits = group !== '' && Buffer.byteLength(group) <= ATTEMPT_TEXT_MAX
  return fits ? null : fail(`ERR the name of a group has 1 to ${ATTEMPT_TEXT_MAX} bytes`)
}

/** Checked beforehand, because it takes several commands to set them. */
export function settingsFault(settings: QueueSettings): ErrorReply | null {
  const { backoffMs: [backoffMin, backoffMax] = [0, 0], rate: [rateCount, rateMs] = [0, 0] } =
    settings
  const conflict = conflictOf({ ...DEFAULT_SETTINGS, backoffMin, backoffMax, rateCount, rateMs })
  return (
    rangeFault('the lease in ms', settings.leaseMs, 1) ??
    rangeFault('the limit of deliveries', settings.maxDeliveries, 0, NUMBER_MAX.maxDeliveries) ??
    rangeFault('the backoff in ms', backoffMin, 0) ??
    rangeFault('the backoff in ms', backoffMax, 0) ??
    rangeFault('the count of the rate', rateCount, 0, NUMBER_MAX.rateCount) ??
    rangeFault('the period of the rate in ms', rateMs, 0, NUMBER_MAX.rateMs) ??
    rangeFault('the number of kept jobs', settings.keepFinished, NO_LIMIT, RETAINED_MAX) ??
    rangeFault('the time limit in ms', settings.timeoutMs, 0) ??
    rangeFault('the retention in ms', settings.retentionMs, 0) ??
    rangeFault('the number of groups', settings.groups?.length, 0, GROUPS_MAX) ??
    settings.groups?.map(groupFault).find(fault => fault !== null) ??
    (conflict === null ? null : fail(`ERR ${conflict}`))
  )
}

export function partitionedFault({ rate }: QueueSettings): ErrorReply | null {
  return rate?.[0] ? noRate : null
}

/** The stored settings after a change. */
export function merged(stored: QueueSettings, change: QueueSettings): QueueSettings {
  const given = Object.entries(change).filter(([, value]) => value !== undefined)
  const groups = [...new Set([...(stored.groups ?? []), ...(change.groups ?? [])])]
  const replaced = change.retentionMs === undefined ? {} : { keepFinished: undefined }
  return { ...stored, ...replaced, ...Object.fromEntries(given), groups }
}

/** Any client can write their key, so anything else counts as no settings. */
export function storedSettingsIn(text: string): QueueSettings {
  try {
    const settings: QueueSettings = JSON.parse(text || '{}')
    const { backoffMs = [0, 0], rate = [0, 0], groups = [] } = settings
    const hasShape = backoffMs.length === 2 && rate.length === 2 && Array.isArray(groups)
    return hasShape && (settingsFault(settings) ?? partitionedFault(settings)) === null
      ? settings
      : {}
  } catch {
    return {}
  }
}
