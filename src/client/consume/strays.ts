// Gives back the entries that a node read for a consumer just as the consumer stopped reading. They never arrive, and
// would otherwise fail when their leases end.

import { itemsOf } from '../entry.ts'
import { SlotcastError } from '../errors.ts'
import type { Executor } from '../executor.ts'
import type { Ledger, Renewed } from './ledger.ts'
import type { Stream } from './stream.ts'

/** No entry has this ID. */
const NO_ID = '0-0'
const PAGE = 1_000

/**
 * Call it after `stream.endReading()`. It does nothing in a plain group. If a command fails, it leaves the entries to
 * their leases.
 */
export async function giveBackStrays(
  executor: Executor,
  ledger: Ledger,
  stream: Stream,
  { group, consumer }: { readonly group: string; readonly consumer: string },
  signal: AbortSignal,
): Promise<void> {
  // This renewal follows the last read in the shard's log. Its result also says whether the group is managed.
  const renewed = await new Promise<Renewed | Error>(done => ledger.renew(stream, [NO_ID], done))
  if (renewed instanceof Error || renewed.leaseMs === null) return
  const known = new Set([...stream.held.ids(), ...stream.lapsing.keys(), ...stream.ending])
  try {
    for (let from = '-'; ;) {
      const args = ['XPENDING', stream.key, group, from, '+', PAGE, consumer]
      const rows = itemsOf(await executor.execute(args, { signal }))
      const ids = rows.map(row => String(itemsOf(row)[0]))
      const strays = ids.filter(id => !known.has(id) && stream.held.get(id) === undefined)
      await Promise.all(strays.map(id => ledger.add(stream, 'nack-silent', id)))
      if (ids.length < PAGE) return
      from = `(${ids.at(-1)}`
    }
  } catch (error) {
    if (!(error instanceof SlotcastError)) throw error
  }
}
