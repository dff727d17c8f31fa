// Deletes one queue's entries from a companion stream that it shares with another (machine/stream/jobs/ownership.ts).

import type { Reply } from '../../machine/replies/reply.ts'
import { isEntryOf } from '../../machine/stream/jobs/ownership.ts'
import { latin1Of } from '../../machine/stream/jobs/queue-settings.ts'
import { type Done, type JobCommands, onSuccess, type Word } from './commands.ts'
import { itemsOf, textIn } from './replies.ts'

/** An entry may have several MiB, so pages are short. */
const PAGE_ENTRIES = 16

/** @param done whether there was such an entry */
export function deleteOwnEntries(
  commands: JobCommands,
  queue: string,
  companions: readonly Word[],
  done: Done<boolean>,
): void {
  const isOwn = (fields: Reply | undefined): boolean =>
    fields?.kind === 'bulks' &&
    isEntryOf(latin1Of(queue), { bytes: fields.bytes, bounds: Array.from(fields.bounds) })
  let hadEntries = false
  // It goes backwards, so that it ends although the other queue adds entries.
  const page = (index: number, before: string): void => {
    const key = companions[index]
    if (key === undefined) done(hadEntries)
    else
      commands.persist(
        ['XREVRANGE', key, before, '-', 'COUNT', String(PAGE_ENTRIES)],
        onSuccess(done, reply => {
          const entries = itemsOf(reply).map(itemsOf)
          const own = entries.filter(([, fields]) => isOwn(fields)).map(([id]) => textIn(id))
          const goOn = (): void =>
            entries.length === 0
              ? page(index + 1, '+')
              : page(index, `(${textIn(entries.at(-1)?.[0])}`)
          hadEntries ||= own.length > 0
          if (own.length === 0) goOn()
          else commands.persist(['XDEL', key, ...own], onSuccess(done, goOn))
        }),
      )
  }
  page(0, '+')
}
