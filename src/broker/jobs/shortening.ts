// Shortens the time of the ids that a queue has: first those in its tables, and then those that are strings.

import type { Ms } from '../../base/types.ts'
import { fail, type Reply } from '../../machine/replies/reply.ts'
import { companionOf } from '../../machine/stream/delivery/companions.ts'
import { latin1Of } from '../../machine/stream/jobs/queue-settings.ts'
import { type Done, type JobCommands, onSuccess } from './commands.ts'
import { inAll } from './fan-out.ts'
import type { Layout } from './layout.ts'
import { bytesIn, itemsOf, textIn } from './replies.ts'

const noQueue = fail('ERR no such key: the queue does not exist, and has left no ids')

export function shortenIds(commands: JobCommands, layout: Layout, ms: Ms, done: Done<null>): void {
  const each = (key: string, end: Done<boolean>): void =>
    commands.persist(
      ['XJOB', 'SHORTEN', key, String(ms)],
      onSuccess(end, () => shortenStrings(commands, key, ms, end)),
    )
  inAll(
    layout,
    each,
    onSuccess(done, found => done(layout.partitions > 0 || found.includes(true) ? null : noQueue)),
  )
}

/**
 * Goes from the oldest keys to the newest, so that memory is freed from the first page on.
 *
 * @param done false: the queue has no key at all, not even its stream
 */
function shortenStrings(commands: JobCommands, key: string, ms: Ms, done: Done<boolean>): void {
  let hasKeys = false
  const page = (cursor: string): void =>
    commands.persist(
      ['XJOB', 'KEYS', key, cursor],
      onSuccess(done, reply => {
        const [next, keys] = itemsOf(reply)
        hasKeys ||= itemsOf(keys).length > 0
        const ids = idsAmong(key, itemsOf(keys))
        const turnPage = (): void => (textIn(next) === '0' ? done(hasKeys) : page(textIn(next)))
        if (ids.length === 0) turnPage()
        else
          commands.persist(['XJOB', 'EXPIRE', key, String(ms), ...ids], onSuccess(done, turnPage))
      }),
    )
  page('0')
}

function idsAmong(queue: string, keys: readonly Reply[]): Buffer[] {
  const { length } = companionOf(latin1Of(queue), '') ?? ''
  const ids = keys.flatMap(
    key => /^(?:id|job):(.+)$/s.exec(bytesIn(key).latin1Slice().slice(length))?.[1] ?? [],
  )
  return Array.from(new Set(ids), id => Buffer.from(id, 'latin1'))
}
