// What a tenant may do, and the settings from which that follows. Commands have the settings as JSON.

import type { Reader, Writer } from '../../../base/bytes.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { FOR_EVER, NUMBER_MAX } from '../delivery/group-settings.ts'

export const WEIGHT_MAX = 1_000

/** A concurrency or a rate of 0 is no limit. */
export type TenantLimits = {
  readonly concurrency: number
  readonly rateCount: number
  readonly rateMs: Ms
  readonly weight: number
  /** Unix ms. */
  readonly pausedUntil: Ms
}

/** What a tenant has in place of the queue's defaults. */
export type OwnLimits = Partial<TenantLimits>

/** See `TenantSettings` in job.proto. What it leaves out stays as it is. */
export type TenantSettings = {
  readonly concurrency?: number | undefined
  readonly rate?: readonly [count: number, perMs: Ms] | undefined
  readonly weight?: number | undefined
  readonly paused?: boolean | undefined
  readonly pausedForMs?: Ms | undefined
  /** Forgets all earlier settings first. */
  readonly reset?: boolean | undefined
}

export const NO_LIMITS: TenantLimits = {
  concurrency: 0,
  rateCount: 0,
  rateMs: 0,
  weight: 1,
  pausedUntil: 0,
}

/** The largest values, in the order of snapshots. */
const LIMITS_MAX: TenantLimits = {
  concurrency: NUMBER_MAX.maxInFlight,
  rateCount: NUMBER_MAX.rateCount,
  rateMs: NUMBER_MAX.rateMs,
  weight: WEIGHT_MAX,
  pausedUntil: FOR_EVER,
}
const NAMES = Object.keys(LIMITS_MAX) as (keyof TenantLimits)[]
const SETTINGS = ['concurrency', 'rate', 'weight', 'paused', 'pausedForMs', 'reset']

const badSettings = fail(
  `ERR the settings of a tenant are a JSON object with some of ${SETTINGS.join(', ')}`,
)
const halfRate = fail('ERR the rate of a tenant needs a count and a period above 0, or 0 for both')
const twoPauses = fail(
  'ERR a tenant is either paused or paused for a time, so give only one of both',
)

function numberFault(name: string, value: unknown, min: number, max: number): ErrorReply | null {
  const fits =
    value === undefined || (Number.isInteger(value) && Number(value) >= min && Number(value) <= max)
  return fits
    ? null
    : fail(`ERR the ${name} of a tenant must be a whole number from ${min} to ${max}`)
}

/** @param settings may be anything that JSON can hold */
export function tenantSettingsFault(settings: unknown): ErrorReply | null {
  if (typeof settings !== 'object' || settings === null || Array.isArray(settings))
    return badSettings
  const {
    concurrency,
    rate = [0, 0],
    weight,
    paused,
    pausedForMs,
    reset,
  } = settings as TenantSettings
  const hasShape =
    Object.keys(settings).every(name => SETTINGS.includes(name)) &&
    [paused, reset].every(flag => flag === undefined || typeof flag === 'boolean') &&
    Array.isArray(rate) &&
    rate.length === 2
  if (!hasShape) return badSettings
  return (
    numberFault('concurrency', concurrency, 0, LIMITS_MAX.concurrency) ??
    numberFault('count of the rate', rate[0], 0, LIMITS_MAX.rateCount) ??
    numberFault('period of the rate in ms', rate[1], 0, LIMITS_MAX.rateMs) ??
    numberFault('weight', weight, 1, WEIGHT_MAX) ??
    numberFault('pause in ms', pausedForMs, 1, limits.durationMsMax) ??
    ((rate[0] === 0) === (rate[1] === 0) ? null : halfRate) ??
    (paused !== undefined && pausedForMs !== undefined ? twoPauses : null)
  )
}

/** The limits after `settings` were applied at `now`. */
export function changed(before: OwnLimits, settings: TenantSettings, now: Ms): OwnLimits {
  const { concurrency, rate, weight, paused, pausedForMs, reset } = settings
  return {
    ...(reset !== true && before),
    ...(concurrency !== undefined && { concurrency }),
    ...(rate !== undefined && { rateCount: rate[0], rateMs: rate[1] }),
    ...(weight !== undefined && { weight }),
    ...(paused !== undefined && { pausedUntil: paused ? FOR_EVER : 0 }),
    ...(pausedForMs !== undefined && { pausedUntil: now + pausedForMs }),
  }
}

/** The settings that give these defaults. Undefined: there are none. */
export function settingsFor(own: OwnLimits): TenantSettings | undefined {
  const { concurrency, rateCount, rateMs = 0, weight, pausedUntil } = own
  if (Object.keys(own).length === 0) return undefined
  const rate = rateCount === undefined ? undefined : ([rateCount, rateMs] as const)
  return {
    concurrency,
    rate,
    weight,
    paused: pausedUntil === undefined ? undefined : pausedUntil > 0,
  }
}

export function writeLimits(writer: Writer, own: OwnLimits): void {
  writer.u8(NAMES.reduce((bits, name, i) => bits | (Number(name in own) << i), 0))
  for (const name of NAMES) if (name in own) writer.varint(own[name] as number)
}

/** @returns null: they are not within their bounds */
export function readLimits(reader: Reader): OwnLimits | null {
  const bits = reader.u8()
  const given = NAMES.filter((_, i) => (bits >> i) & 1)
  const own: OwnLimits = Object.fromEntries(given.map(name => [name, reader.count()]))
  const isWhole = Math.sign(own.rateCount ?? -1) === Math.sign(own.rateMs ?? -1)
  const fits = given.every(name => (own[name] as number) <= LIMITS_MAX[name])
  return fits && isWhole && own.weight !== 0 ? own : null
}
