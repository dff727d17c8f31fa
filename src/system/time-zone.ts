// The offsets of time zones, from the tables of this process.

import { getOrMake } from '../base/get-or-make.ts'
import type { Ms } from '../base/types.ts'

const KEPT_MAX = 64
/** By zone. It takes much longer to make one than to use it. */
const formats = new Map<string, Intl.DateTimeFormat>()

/**
 * @returns how many ms the local time of `zone` is ahead of UTC at a moment (Unix ms)
 * @throws RangeError if the zone is unknown
 */
export function offsetsOf(zone: string): (at: Ms) => Ms {
  if (formats.size >= KEPT_MAX && !formats.has(zone)) formats.clear()
  const make = () =>
    new Intl.DateTimeFormat('en-US', { timeZone: zone, timeZoneName: 'longOffset' })
  const format = getOrMake(formats, zone, make)
  return at => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d+):(\d+)/.exec(format.format(at)) ?? []
    return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000
  }
}
