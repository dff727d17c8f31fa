// Runs XJOB CHILDREN on all streams that may have the children of one call, page by page.

import { isError } from '../../../machine/command.ts'
import type { Reply } from '../../../machine/replies/reply.ts'
import { type Done, type JobCommands, onSuccess, type Word } from '../commands.ts'
import { inAll } from '../fan-out.ts'
import type { Layout } from '../layout.ts'
import { itemsOf, numberIn } from '../replies.ts'

/** See machine/stream/journal/commands/child-jobs.ts. */
export type ChildSelection = {
  readonly action: 'LOOK' | 'RETRY' | 'REMOVE'
  readonly token: string
  readonly tenant: Buffer
  readonly marks: string
  /** The words after the index. */
  readonly rest?: readonly Word[]
}

/** @param take gets the items of a page after its first. The next page is read when it calls `goOn` */
export function throughChildren(
  commands: JobCommands,
  layout: Layout,
  { action, token, tenant, marks, rest = [] }: ChildSelection,
  take: (items: readonly Reply[], goOn: Done<null>) => void,
  done: Done<null>,
): void {
  const read = (key: string, first: number, end: Done<null>): void =>
    commands.persist(
      ['XJOB', 'CHILDREN', key, action, token, tenant, marks, String(first), ...rest],
      onSuccess(end, reply => {
        const [next, ...items] = itemsOf(reply)
        const isLast = numberIn(next) >= marks.length
        take(items, error =>
          isError(error) || isLast ? end(error) : read(key, numberIn(next), end),
        )
      }),
    )
  inAll<null>(
    layout,
    (key, end, index) =>
      tenant.length === 0 || index === layout.indexOf(tenant) ? read(key, 0, end) : end(null),
    onSuccess(done, () => done(null)),
  )
}
