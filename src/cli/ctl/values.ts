// Sizes, durations and numbers as operators type and read them. The parsers throw OperationalError CONFIG.

import type { Ms } from '../../base/types.ts'
import type { Duration } from '../../gen/google/protobuf/duration.ts'
import { refuse } from './output.ts'

const MS_BY_UNIT: Readonly<Record<string, Ms>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
}
const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB']

/** @param what the name of the value, for the error */
export function parseCount(what: string, text: string, most = Number.POSITIVE_INFINITY): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) refuse(`${what} needs a whole number from 1 on, not "${text}"`)
  if (Number(text) > most) refuse(`${what} is at most ${most}`)
  return Number(text)
}

/** Reads `500ms`, `30s`, `10m`, `1h` or `7d`. */
export function parseMs(what: string, text: string): Ms {
  const [, count, unit = ''] = /^(\d{1,8})(ms|[smhd])$/.exec(text) ?? []
  return (
    Number(count) *
    (MS_BY_UNIT[unit] ?? refuse(`${what} needs a time such as 30s, 10m or 1h, not "${text}"`))
  )
}

export function parseDuration(what: string, text: string): Duration {
  const ms = parseMs(what, text)
  return { seconds: BigInt(Math.floor(ms / 1000)), nanos: (ms % 1000) * 1e6 }
}

/** Reads `65536`, `64K`, `8M`, `8MiB` or `1G`. All units are powers of 1024. */
export function parseBytes(what: string, text: string): bigint {
  const [, count, unit = 'B'] = /^(\d{1,10})(?:([KMG])(?:I?B)?)?$/.exec(text.toUpperCase()) ?? []
  if (count === undefined) refuse(`${what} needs a size such as 512K or 8M, not "${text}"`)
  return BigInt(count) * 1024n ** BigInt('BKMG'.indexOf(unit))
}

export function bytesText(bytes: bigint): string {
  const power = BYTE_UNITS.findLastIndex((_, i) => bytes >= 1024 ** i)
  return power <= 0
    ? `${bytes} B`
    : `${(Number(bytes) / 1024 ** power).toFixed(1)} ${BYTE_UNITS[power]}`
}

/** Also of a Timestamp. */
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
