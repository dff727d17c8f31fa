// How often a stream sends a frame if it has nothing else to send.

import type { Duration } from '../../gen/google/protobuf/duration.ts'
import { milliseconds } from './mapping/writing.ts'

const HEARTBEAT_MS = 5_000
const HEARTBEAT_MS_MIN = 100
const HEARTBEAT_MS_MAX = 60_000

/** Milliseconds between heartbeats, or what is wrong with them. */
export function heartbeatOf(asked: Duration | undefined): number | string {
  const ms = asked === undefined ? HEARTBEAT_MS : milliseconds(asked)
  return ms === null || ms < HEARTBEAT_MS_MIN || ms > HEARTBEAT_MS_MAX
    ? `heartbeat is not between ${HEARTBEAT_MS_MIN} and ${HEARTBEAT_MS_MAX} ms`
    : Number(ms)
}
