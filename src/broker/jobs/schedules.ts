// Keeps the name of a schedule unique across the partitions of its queue, from FENCE_LEVEL on.
//
// A schedule's `order` chooses its partition, so a namesake may be in any other. Whoever adds a schedule therefore
// removes its namesakes. Two callers that do so at once may remove each other's, so each adds its own again afterwards,
// and goes on until it finds no namesake. Thus exactly one is left.

import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import { type Done, type JobCommands, onSuccess, RETRY_MS, type Word } from './commands.ts'
import { inAll } from './fan-out.ts'
import type { Layout } from './layout.ts'
import { type JobInfo, jobIn } from './replies.ts'

const ROUNDS_MAX = 8

const contended = fail(
  'TRYAGAIN other callers keep adding this schedule with another order, so it may exist twice',
)

/** A schedule that was just stored. */
export type AddedSchedule = {
  readonly name: Word
  readonly partition: number
  /** The words of its XADD after the key. */
  readonly words: readonly Word[]
}

function leftBehind({ text }: ErrorReply): ErrorReply {
  return fail(`${text} (an earlier schedule with this name may be left: add the schedule again)`)
}

/** @param done gets the reply of the last XADD; null: none was needed */
export function removeNamesakes(
  commands: JobCommands,
  layout: Layout,
  { name, partition, words }: AddedSchedule,
  done: Done<Reply | null>,
): void {
  const { ports, caller } = commands
  const home = layout.keys[partition] as string
  const named = (action: string, key: string): Word[] => ['XJOB', action, key, 'SCHEDULE', name]
  const add = (options: readonly Word[], end: Done<Reply>): void =>
    commands.persist(['XADD', home, 'NOMKSTREAM', ...options, ...words], end)
  const giveUp: Done<never> = error => done(leftBehind(error))

  /** With the same rule, the time of the next run stays. FIRST applies only to a schedule that is new. */
  const takeOver = (own: JobInfo | null, namesake: JobInfo, end: Done<Reply>): void => {
    const { rule, dueAt } = namesake
    if (own?.rule !== rule || dueAt === 0 || dueAt === own.dueAt) add([], end)
    else
      commands.persist(
        named('REMOVE', home),
        onSuccess(end, () => add(['FIRST', String(dueAt)], end)),
      )
  }
  const removeAmong = (found: readonly (JobInfo | null)[], end: Done<Reply>): void =>
    inAll<unknown>(
      layout,
      (key, next, i) =>
        i === partition || found[i] === null
          ? commands.soon(() => next(null))
          : commands.persist(named('REMOVE', key), next),
      removed => add([], reply => end(isError(removed) ? removed : reply)),
    )
  const round = (count: number, last: Reply | null): void =>
    inAll<Reply>(
      layout,
      (key, end) => commands.persist(named('GET', key), end),
      onSuccess(giveUp, replies => {
        const found = replies.map(reply => jobIn(reply))
        const namesake = found.find((job, i) => job !== null && i !== partition)
        if (!namesake) return done(last)
        if (count === ROUNDS_MAX) return done(contended)
        // A pause by chance lets one of two callers finish first.
        const again = onSuccess<Reply>(giveUp, reply =>
          commands.after(ports.random.below(count * RETRY_MS + 1), () => round(count + 1, reply)),
        )
        // A missing partition has not taken the schedule, so the namesake must stay.
        const remove = onSuccess<Reply>(giveUp, reply =>
          reply.kind === 'null' ? done(reply) : removeAmong(found, again),
        )
        takeOver(found[partition] ?? null, namesake, remove)
      }),
    )

  // A user who may only add jobs must still be able to add a schedule.
  const isDenied = ['GET', 'REMOVE'].some(action => ports.denial(caller, named(action, home)))
  if (isDenied) commands.soon(() => done(null))
  else round(0, null)
}
