// Divides a consumer's credit among its calls.
//
// The entries that the consumer holds, and the credit that nodes have not spent, together stay within its credit.
// Held entries belong to their streams and not to calls, so they still count after a call has broken.

import type { ConsumeCall } from './consume-call.ts'
import type { ConsumePlan } from './options.ts'
import type { Stream } from './stream.ts'

/** Bytes that an entry costs in addition to its names and values, as ConsumeCredit says. */
const ENTRY_BYTES = 32

type Unit = 'entries' | 'bytes'

/** Bytes of credit that an entry costs, as nodes count them. It is 0 if the consumer does not limit bytes. */
export function bytesOf({ creditBytes }: ConsumePlan, fields: readonly Buffer[]): number {
  if (creditBytes === 0) return 0
  return fields.reduce((sum, bytes) => sum + bytes.length, ENTRY_BYTES)
}

/** Tops `call` up to its share, as far as the other calls and the held entries leave room. */
export function grantCredit(
  plan: ConsumePlan,
  streams: ReadonlyMap<string, Stream>,
  calls: readonly ConsumeCall[],
  call: ConsumeCall,
): void {
  const reading = calls.filter(({ isLeaving }) => !isLeaving)
  const missing = (unit: Unit): number => {
    const credit = unit === 'entries' ? plan.credit : plan.creditBytes
    const shareOf = (one: ConsumeCall): number => {
      const { size } = one.streams
      // Rounding at the sum of the earlier calls makes the shares add up to the credit.
      const before = sumOf(reading.slice(0, reading.indexOf(one)), each => each.streams.size)
      const upTo = (count: number): number => Math.floor((credit * count) / streams.size)
      // Each idle stream holds one entry of credit, and the others must still get theirs.
      const least = unit === 'entries' ? 2 * size - 1 : Math.min(size, 1)
      return Math.max(upTo(before + size) - upTo(before), least)
    }
    const wanted = shareOf(call) - call.unspent[unit] - heldIn(call.streams, unit)
    // Without acks nothing stays held, and ending a call could lose the entries that are on their way.
    if (wanted <= 0 || plan.open.noAck) return Math.max(0, wanted)
    const limit = Math.max(credit, sumOf(reading, shareOf))
    const room =
      limit - heldIn(streams.values(), unit) - sumOf(reading, ({ unspent }) => unspent[unit])
    // A call that has lost streams still has their credit, and may never spend it.
    if (room < wanted)
      for (const other of reading) if (other.unspent[unit] > shareOf(other)) other.end()
    return Math.max(0, Math.min(wanted, room))
  }
  const bytes = plan.creditBytes === 0 ? 0 : missing('bytes')
  if (plan.creditBytes > 0 && bytes === 0 && !call.limitsBytes) return
  const entries = missing('entries')
  if (entries + bytes > 0) call.grant(entries, bytes)
}

function heldIn(streams: Iterable<Stream>, unit: Unit): number {
  return sumOf(streams, stream => (unit === 'entries' ? stream.held.size : stream.heldBytes))
}

function sumOf<T>(items: Iterable<T>, amountOf: (item: T) => number): number {
  let sum = 0
  for (const item of items) sum += amountOf(item)
  return sum
}
