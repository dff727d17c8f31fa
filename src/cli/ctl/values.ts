// Sizes, durations and numbers as operators type and read them. The parsers throw OperationalError CONFIG.

import type { Ms } from '../../base/types.ts'
import { orRefuse } from '../../config/command-line.ts'
import { readBoolean, readDuration, readInteger, readSize } from '../../config/quantities.ts'
import type { Duration } from '../../gen/google/protobuf/duration.ts'
import type { QueueSettings } from '../../gen/slotcast/v1/job.ts'
import { refuse } from './output/output.ts'
import { shown } from './output/untrusted.ts'

const MS_BY_UNIT: Readonly<Record<string, Ms>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}
const COUNT_MAX = 999_999_999
/** A smaller number without a unit may well mean seconds. */
const BARE_MS_MIN = 1000

/** @param what the name of the value, for the error */
export function parseCount(what: string, text: string, most = COUNT_MAX): number {
  const count = orRefuse(what, readInteger(text))
  if (count < 1) refuse(`${what} must be at least 1`)
  if (count > most) refuse(`${what} is at most ${most}`)
  return count
}

/** @param bare `ms`: the Redis command takes milliseconds, so a number without a unit does too */
export function parseMs(what: string, text: string, bare: 'ms' | null = null): Ms {
  const count = readInteger(text)
  const isEvident = typeof count === 'number' && count >= BARE_MS_MIN
  return orRefuse(what, readDuration(text, 'ms', isEvident ? bare : null))
}

export function parseDuration(what: string, text: string, bare: 'ms' | null = null): Duration {
  return asDuration(parseMs(what, text, bare))
}

export function asDuration(ms: Ms): Duration {
  return { seconds: BigInt(Math.floor(ms / 1000)), nanos: (ms % 1000) * 1e6 }
}

/** Reads bytes per second. Unlike in Redis, `8M` is 8 MiB here, which scripts rely on. */
export function parseBytes(what: string, text: string): bigint {
  return BigInt(orRefuse(what, readSize(text.replace(/\/s\s*$/i, ''), 1024)))
}

export function parseBoolean(what: string, text: string): boolean {
  return orRefuse(what, readBoolean(text))
}

export function isOff(text: string): boolean {
  return readBoolean(text) === false
}

/** A count, or 0 for `off`. */
export function parseLimit(what: string, text: string): number {
  return isOff(text) ? 0 : parseCount(what, text)
}

export function parsePair(
  what: string,
  text: string,
  mark: string,
  example: string,
): [string, string] {
  const [first, second, more] = text.split(mark)
  if (!first || !second || more !== undefined)
    refuse(`${what} needs a value such as ${example}, not ${shown(text)}`)
  return [first, second]
}

export function parseRate(what: string, text: string): QueueSettings['rate'] {
  if (isOff(text)) return { count: 0, period: undefined }
  const [count, period] = parsePair(what, text, '/', '10/1s')
  return {
    count: parseCount(what, count),
    period: parseDuration(what, period.replace(/^[a-z]/, '1$&')),
  }
}

/** The milliseconds of a Duration or a Timestamp. */
export function msOf(duration: Duration | undefined): Ms | null {
  return duration === undefined ? null : Number(duration.seconds) * 1000 + duration.nanos / 1e6
}

/** Rounded down to one unit: `45s`, `90m`, `3d`. */
export function ageText(ms: Ms | null): string {
  if (ms === null) return '-'
  const [unit, size] = Object.entries(MS_BY_UNIT).findLast(
    ([, size]) => ms >= 2 * size && size > 1,
  ) ?? ['s', 1000]
  return `${Math.floor(Math.max(0, ms) / size)}${unit}`
}

/** Per second. Small rates have one decimal. */
export function rateText(rate: number | undefined): string {
  if (rate === undefined) return '-'
  return rate.toFixed(rate > 0 && rate < 10 ? 1 : 0)
}

/** Rounded up to seconds: `45s`, `1h 30m`. */
export function durationText(duration: Duration | undefined): string {
  const seconds = Number(duration?.seconds ?? 0) + (duration?.nanos ? 1 : 0)
  const parts = [
    `${Math.floor(seconds / 3600)}h`,
    `${Math.floor(seconds / 60) % 60}m`,
    `${seconds % 60}s`,
  ]
  return parts.filter(part => !part.startsWith('0')).join(' ') || '0s'
}
