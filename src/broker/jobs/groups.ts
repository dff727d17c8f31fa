// Redrives, moves and deletes a group in all streams of its queue.

import { NAMESAKES_LEVEL, TENANTS_LEVEL } from '../../base/level.ts'
import type { Ms } from '../../base/types.ts'
import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply, text } from '../../machine/replies/reply.ts'
import { lacksGroup } from '../../machine/stream/commands/group-lookup.ts'
import { WORKERS } from '../../machine/stream/jobs/format.ts'
import { MAX_ID } from '../../machine/stream/stream-id.ts'
import { type Done, isQueueMissing, type JobCommands, onSuccess, reasonOf } from './commands.ts'
import { store } from './configuring.ts'
import { inAll } from './fan-out.ts'
import type { Layout } from './layout.ts'
import { itemsOf, numberIn, textIn } from './replies.ts'
import { manageStep } from './stepwise-set-up.ts'

const noQueue = fail('ERR no such key: the queue or one of its partitions does not exist')
const stillStored = fail(
  'OOM the group is deleted, but the stored settings still name it. Delete it again when there is room',
)

/** The count in `reply`. A missing group has nothing to count. */
function countIn(reply: Reply): number | ErrorReply {
  return isError(reply) && !isQueueMissing(reply) ? reply : numberIn(reply)
}

export type RedriveRequest = {
  readonly group: string
  readonly most: number
  /** Undefined: the oldest letters. Otherwise a page of those that are dead when their stream's turn comes. */
  readonly pageToken: string | undefined
}
export type Redriven = {
  readonly count: number /** The jobs that stay dead, because a newer job has taken their `id`. */
  readonly superseded: number
  readonly nextPageToken: string
}

export function redrive(
  commands: JobCommands,
  layout: Layout,
  { group, most, pageToken }: RedriveRequest,
  done: Done<Redriven>,
): void {
  const isPaged = pageToken !== undefined
  // Only a reply with a cursor counts the superseded jobs.
  const counts = commands.ports.directory.map().level >= NAMESAKES_LEVEL
  let superseded = 0
  const from = (index: number, cursor: string, moved: number): void => {
    const key = layout.keys[index]
    // A stream that has stopped at one of its bounds ends the page too.
    if (
      key === undefined ||
      moved >= most ||
      (cursor !== '0' && isBegun && (isPaged || moved > 0))
    ) {
      const hasMore = isPaged && key !== undefined
      done({
        count: moved,
        superseded,
        nextPageToken: hasMore ? layout.qualify(index, cursor) : '',
      })
      return
    }
    isBegun = true
    const words = ['XGROUP', 'REDRIVE', key, group, 'COUNT', String(most - moved)]
    if (isPaged || counts) words.push('CURSOR', cursor)
    if (counts) words.push('WITHSUPERSEDED')
    commands.run(words, reply => {
      const [next = text('0'), counted = reply, passed] = itemsOf(reply)
      superseded += numberIn(passed)
      // A misspelt group must not pass for one without dead jobs. Released callers ask for no pages.
      const isMissing = isPaged && group !== WORKERS && isError(reply) && isQueueMissing(reply)
      const count = isMissing ? lacksGroup(group) : countIn(counted)
      if (!isError(count)) from(index + Number(textIn(next) === '0'), textIn(next), moved + count)
      // Callers repeat a call that is refused, as if it had done nothing.
      else
        done(
          moved === 0 ? count : fail(`ERR the retrying stopped after ${moved} jobs: ${count.text}`),
        )
    })
  }
  let isBegun = false
  const start = pageToken ? layout.resolve(pageToken) : { index: 0, entry: '0' }
  if (isError(start)) done(start)
  else from(start.index, start.entry, 0)
}

export function seek(
  commands: JobCommands,
  layout: Layout,
  group: string,
  time: Ms,
  done: Done<null>,
): void {
  const before = time === 0 ? '0' : `${time - 1}-${MAX_ID.seq}`
  // A position in the future would silently skip the jobs that are added until then.
  const after = time > commands.ports.clock.now() ? '$' : before
  // Only a group that takes turns can skip the backlogs of tenants, so a new one is moved again once it does.
  const maySkipBacklogs = time > 0 && commands.ports.directory.map().level >= TENANTS_LEVEL
  const each = (key: string, end: Done<unknown>): void => {
    const move = (): void => commands.persist(['XGROUP', 'SETID', key, group, after], end)
    commands.persist(['XGROUP', 'CREATE', key, group, after], reply => {
      if (isError(reply) && reasonOf(reply) === 'BUSYGROUP') move()
      else if (isError(reply)) end(isQueueMissing(reply) ? noQueue : reply)
      else commands.persist(manageStep(key, group), maySkipBacklogs ? onSuccess(end, move) : end)
    })
  }
  inAll(
    layout,
    each,
    onSuccess(done, () => done(null)),
  )
}

export function deleteGroup(
  commands: JobCommands,
  layout: Layout,
  group: string,
  done: Done<boolean>,
): void {
  const { settings } = layout
  const each = (key: string, end: Done<number>): void =>
    commands.persist(['XGROUP', 'DESTROY', key, group], reply => end(countIn(reply)))
  const destroy = (refusal: ErrorReply | null = null): void =>
    inAll(
      layout,
      each,
      onSuccess(done, all => done(refusal ?? all.includes(1))),
    )
  const groups = settings.groups?.filter(name => name !== group)
  if (groups?.length === settings.groups?.length) destroy()
  else
    store(commands, layout, { ...settings, groups }, stored => {
      if (!isError(stored)) destroy()
      // The jobs that the group keeps may be what has filled the node.
      else if (reasonOf(stored) === 'OOM') destroy(stillStored)
      else done(stored)
    })
}
