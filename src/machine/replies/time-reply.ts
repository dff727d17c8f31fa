// The answers of TIME. Clocks have whole milliseconds here, but clients build IDs and orders from the microseconds.

import type { Ms } from '../../base/types.ts'
import { array, type Reply, text } from './reply.ts'

/** Unix time in microseconds. */
export type Micros = number

const MILLISECOND: Micros = 1000
const SECOND: Micros = 1_000_000

/** The time `now`, or one microsecond after `last` if that is later. It is `now` if that is a second or more behind. */
export function microsAfter(last: Micros, now: Ms): Micros {
  const micros = Math.floor(now * MILLISECOND)
  return last >= micros && last < micros + SECOND ? last + 1 : micros
}

export function timeReply(time: Micros): Reply {
  return array([text(String(Math.floor(time / SECOND))), text(String(time % SECOND))])
}
