// Shortens the time of the ids that a queue has: first those in its tables, and then those that are strings.

import type { Ms } from '../../base/types.ts'
import { type Done, type JobCommands, onSuccess } from './commands.ts'
import { inAll } from './fan-out.ts'
import type { Layout } from './layout.ts'
import { textIn } from './replies.ts'

export function shortenIds(commands: JobCommands, layout: Layout, ms: Ms, done: Done<null>): void {
  const each = (key: string, end: Done<null>): void => {
    const words = ['XJOB', 'SHORTEN', key, String(ms)]
    const strings = (cursor: string): void =>
      commands.persist(
        [...words, cursor],
        onSuccess(end, next => (textIn(next) === '0' ? end(null) : strings(textIn(next)))),
      )
    commands.persist(
      words,
      onSuccess(end, () => strings('0')),
    )
  }
  inAll(
    layout,
    each,
    onSuccess(done, () => done(null)),
  )
}
