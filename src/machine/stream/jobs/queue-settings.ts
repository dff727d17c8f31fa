// The settings of a queue as callers give them, and their checks. Commands and the stored settings of a partitioned
// queue have them as JSON, so the checks change only with a level.

import { FENCE_LEVEL, LEVELS, type Level, TENANTS_LEVEL } from '../../../base/level.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { isError } from '../../command.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { ATTEMPT_TEXT_MAX } from '../delivery/attempts.ts'
import { conflictOf, DEFAULT_SETTINGS, NUMBER_MAX } from '../delivery/group-settings.ts'
import { NO_LIMIT, RETAINED_MAX } from '../delivery/stream-delivery.ts'
import { type TenantSettings, tenantSettingsFault } from '../tenants/limits.ts'
import { GROUPS_MAX, OPTION_BITS } from './format.ts'
import { afterRetention } from './keeping.ts'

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
  readonly maxRunning?: number | undefined
  readonly tenants?: TenantSettings | undefined
}

/** A group has these settings until somebody gives others. */
export const WORKER_DEFAULTS = {
  leaseMs: 30_000,
  maxDeliveries: 5,
  backoffMs: [1_000, 60_000],
  rate: [0, 0],
} as const satisfies QueueSettings
/** Each run of a worker is a new consumer, so its group must forget old ones. Only workers set this. */
export const CONSUMER_TTL_MS: Ms = 3_600_000

export type GroupOption = keyof typeof WORKER_DEFAULTS
/** A worker that omits one of these resets it, unless another that gave it is running. */
export const GROUP_OPTIONS = Object.keys(WORKER_DEFAULTS) as readonly GroupOption[]

/** The bits of those GROUP_OPTIONS that `settings` gives. */
export function givenGroupOptions(settings: QueueSettings): number {
  return GROUP_OPTIONS.reduce(
    (bits, option) => bits | (settings[option] === undefined ? 0 : OPTION_BITS[option]),
    0,
  )
}

const noRate = fail(
  'ERR a partitioned queue cannot have a rate, because no shard sees all its deliveries',
)
const noMaxRunning = fail(
  'ERR a partitioned queue cannot have maxRunning, because no shard sees all its running jobs',
)
const limitsOfWorker = fail(
  'ERR a worker cannot set maxRunning or the limits of tenants: configure the queue',
)
const pauseOfDefaults = fail('ERR only a single tenant can be paused for a time')
const notOfWorkers = fail(
  'ERR a worker cannot set the retention or the groups: configure the queue',
)

export function rangeFault(
  name: string,
  value: number | undefined,
  min: number,
  max: number = limits.durationMsMax,
): ErrorReply | null {
  const fits = value === undefined || (Number.isInteger(value) && value >= min && value <= max)
  return fits ? null : fail(`ERR ${name} must be a whole number from ${min} to ${max}`)
}

export function groupFault(group: string): ErrorReply | null {
  const fits = group !== '' && Buffer.byteLength(group) <= ATTEMPT_TEXT_MAX
  return fits ? null : fail(`ERR the name of a group has 1 to ${ATTEMPT_TEXT_MAX} bytes`)
}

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
    rangeFault('the limit of running jobs', settings.maxRunning, 0, NUMBER_MAX.maxInFlight) ??
    (settings.tenants === undefined ? null : tenantSettingsFault(settings.tenants)) ??
    (settings.tenants?.pausedForMs === undefined ? null : pauseOfDefaults) ??
    settings.groups?.map(groupFault).find(fault => fault !== null) ??
    (conflict === null ? null : fail(`ERR ${conflict}`))
  )
}

export function partitionedFault({ rate, maxRunning }: QueueSettings): ErrorReply | null {
  return rate?.[0] ? noRate : maxRunning ? noMaxRunning : null
}

export function workerFault(settings: QueueSettings): ErrorReply | null {
  if (settings.retentionMs !== undefined || settings.groups?.length) return notOfWorkers
  return needsTenantsLevel(settings) ? limitsOfWorker : null
}

/** Whether builds below TENANTS_LEVEL would refuse these settings. */
export function needsTenantsLevel({ maxRunning, tenants }: QueueSettings): boolean {
  return maxRunning !== undefined || tenants !== undefined
}

/** The stored settings after a change. */
export function merged(stored: QueueSettings, change: QueueSettings, level: Level): QueueSettings {
  const given = Object.entries(change).filter(([, value]) => value !== undefined)
  const groups = [...new Set([...(stored.groups ?? []), ...(change.groups ?? [])])]
  const { retentionMs } = change
  const before = level < FENCE_LEVEL ? undefined : stored.keepFinished
  const replaced =
    retentionMs === undefined ? {} : { keepFinished: afterRetention(before, retentionMs) }
  const tenants = change.tenants && { tenants: mergedTenants(stored.tenants, change.tenants) }
  return { ...stored, ...replaced, ...Object.fromEntries(given), groups, ...tenants }
}

/** The result is whole, so it replaces whatever a partition has. */
function mergedTenants(stored: TenantSettings | undefined, change: TenantSettings): TenantSettings {
  const given = Object.entries(change).filter(([, value]) => value !== undefined)
  return { ...(change.reset ? {} : stored), ...Object.fromEntries(given), reset: true }
}

const isNumber = (value: unknown): boolean => typeof value === 'number'
const isPair = (value: unknown): boolean => Array.isArray(value) && value.length === 2
const SHAPES: Readonly<Record<keyof QueueSettings, (value: unknown) => boolean>> = {
  leaseMs: isNumber,
  maxDeliveries: isNumber,
  backoffMs: isPair,
  rate: isPair,
  keepFinished: isNumber,
  timeoutMs: isNumber,
  paused: value => typeof value === 'boolean',
  retentionMs: isNumber,
  groups: value =>
    Array.isArray(value) && value.every(name => typeof name === 'string' && name.isWellFormed()),
  maxRunning: isNumber,
  tenants: value => typeof value === 'object',
}
const badSettings = fail(
  `ERR the settings of a queue are a JSON object with some of ${Object.keys(SHAPES).join(', ')}`,
)

export function parseSettings(json: string): QueueSettings | ErrorReply {
  let settings: unknown
  try {
    settings = JSON.parse(json)
  } catch {
    return badSettings
  }
  if (typeof settings !== 'object' || settings === null || Array.isArray(settings))
    return badSettings
  for (const [name, value] of Object.entries(settings))
    if (!Object.hasOwn(SHAPES, name) || !SHAPES[name as keyof QueueSettings](value))
      return badSettings
  return settingsFault(settings) ?? settings
}

/** Any client can write their key, so anything else counts as no settings. */
export function storedSettingsIn(json: string, level: Level = LEVELS.max): QueueSettings {
  const settings = parseSettings(json || '{}')
  if (isError(settings) || (level < TENANTS_LEVEL && needsTenantsLevel(settings))) return {}
  return partitionedFault(settings) === null ? settings : {}
}

/** Keys and the names of groups are latin1 text in the machine, and UTF-8 to callers. */
export function latin1Of(text: string): string {
  return Buffer.from(text).latin1Slice()
}

export function utf8Of(latin1: string): string {
  return Buffer.from(latin1, 'latin1').toString()
}
