// A time in which a shard has taken no renewals although its leader has stayed. Leases outlast it.
//
// Only the leader can see that (replica/stall-watch.ts), so it tells the replicas by an entry with one command:
//
//   slotcast.stall from until

import { Argv } from './argv.ts'
import { PAYLOAD_HEADER_BYTES, payloadLevel, payloadNow, writePayloadHeader } from './payload.ts'
import type { Ms } from './types.ts'

const NAME = 'SLOTCAST.STALL'

/** A lease that would end after `from` lasts at least until `until`. Both are Unix ms. */
export type Stall = { readonly from: Ms; readonly until: Ms }

/** The entry that goes before the payload `next`, and has its time. */
export function stallEntry(next: Buffer, stall: Stall): Buffer {
  const times = [stall.from, stall.until].map(ms => String(Math.max(0, Math.round(ms))))
  const { buffer, start, end } = Argv.from([NAME, ...times])
  const payload = Buffer.allocUnsafeSlow(PAYLOAD_HEADER_BYTES + end - start)
  writePayloadHeader(payload, payloadNow(next), 1, 0, payloadLevel(next))
  buffer.copy(payload, PAYLOAD_HEADER_BYTES, start, end)
  return payload
}

/** @returns null: `argv` is another command */
export function readStall(argv: Argv): Stall | null {
  if (argv.count !== 3 || !argv.is(0, NAME)) return null
  const [from, until] = [Number(argv.latin1(1)), Number(argv.latin1(2))]
  return [from, until].every(ms => Number.isSafeInteger(ms) && ms >= 0) ? { from, until } : null
}
