// Keeps the name of a schedule unique across the partitions of its queue, from FENCE_LEVEL on.
//
// A schedule's `order` chooses its partition, so a namesake may be in any other. Whoever adds a schedule therefore
// removes its namesakes. Two callers that do so at once may remove each other's, so each adds its own again afterwards,
// and goes on until it finds no namesake, or until another caller has replaced it. Thus exactly one is left.
//
// A schedule enters a partition only if all others answer. An add that finds it there already makes no new namesake,
// so it passes over the partitions that are down. A service that adds its schedules at each start relies on that.

import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail, type Reply } from '../../machine/replies/reply.ts'
import {
  type Done,
  isFailover,
  type JobCommands,
  onSuccess,
  RETRY_MS,
  type Word,
} from './commands.ts'
import { failureAmong, inAll, inEach } from './fan-out.ts'
import type { Layout } from './layout.ts'
import { ANSWER_MS, silent } from './outage.ts'
import { type JobInfo, jobIn } from './replies.ts'

const ROUNDS_MAX = 8

const contended = fail(
  'TRYAGAIN other callers keep adding this schedule with another order, so it may exist twice',
)

export type NewSchedule = {
  readonly name: Word
  readonly partition: number
  /** The words of its XADD after the key. */
  readonly words: readonly Word[]
}

function leftBehind({ text }: ErrorReply): ErrorReply {
  return fail(`${text} (an earlier schedule with this name may be left: add the schedule again)`)
}

export function isDown(outcome: unknown): boolean {
  return isError(outcome) && isFailover(outcome)
}

/** Ends a read that goes on through failovers once an election has had its time. */
export function askBriefly<T>(
  commands: JobCommands,
  ask: (end: Done<T>) => void,
  done: Done<T>,
): void {
  let isOver = false
  const end: Done<T> = outcome => {
    if (isOver) return
    isOver = true
    cancelTimer()
    done(outcome)
  }
  const cancelTimer = commands.after(ANSWER_MS, () => end(silent))
  ask(end)
}

function named(action: string, key: string, name: Word): Word[] {
  return ['XJOB', action, key, 'SCHEDULE', name]
}

/** The namesakes of the schedules that one call adds. */
export class Namesakes {
  readonly #commands: JobCommands
  readonly #layout: Layout
  /** The schedules that their partitions had before the call. */
  readonly #known = new Set<NewSchedule>()
  /** The partitions that the call has waited for in vain. */
  readonly #down = new Set<number>()

  constructor(commands: JobCommands, layout: Layout) {
    this.#commands = commands
    this.#layout = layout
  }

  /** An XADD replaces a schedule, so the node removes namesakes for whoever may add to their partitions. */
  get mayRemove(): boolean {
    const { ports, caller } = this.#commands
    return this.#layout.keys.every(key => ports.allows(caller, ['XADD', key, '*', 'data', '']))
  }

  /** Fails if one of the schedules is new to its partition while another partition is down. It changes nothing. */
  prepare(schedules: readonly NewSchedule[], done: Done<null>, from = 0): void {
    const schedule = schedules[from]
    if (schedule === undefined) {
      done(null)
      return
    }
    const { name, partition } = schedule
    const get = (key: string, end: Done<Reply>): void =>
      this.#commands.persistAsNode(named('GET', key, name), end)
    // Any other error is left to the add, which can tell its cause.
    const next: Done<unknown> = outcome =>
      isDown(outcome) ? done(outcome as ErrorReply) : this.prepare(schedules, done, from + 1)
    get(
      this.#layout.keys[partition] as string,
      onSuccess(next, reply => {
        if (jobIn(reply) === null) return inAll(this.#layout, get, next)
        this.#known.add(schedule)
        next(null)
      }),
    )
  }

  /** @param done gets what each partition has under the name */
  #find(schedule: NewSchedule, done: Done<(JobInfo | null)[]>): void {
    const commands = this.#commands
    const mayPass = (index: number): boolean =>
      index !== schedule.partition && this.#known.has(schedule)
    const ask = (key: string, end: Done<Reply>, index: number): void => {
      const get = (take: Done<Reply>): void =>
        commands.persistAsNode(named('GET', key, schedule.name), take)
      if (!mayPass(index)) get(end)
      else if (this.#down.has(index)) commands.soon(() => end(silent))
      else askBriefly(commands, get, end)
    }
    inEach<Reply>(this.#layout, ask, replies => {
      const isPassed = (reply: Reply, index: number): boolean => mayPass(index) && isDown(reply)
      for (const [index, reply] of replies.entries())
        if (isPassed(reply, index)) this.#down.add(index)
      const needed = replies.filter((reply, index) => !isPassed(reply, index))
      done(
        failureAmong(this.#layout, needed) ??
          replies.map(reply => (isError(reply) ? null : jobIn(reply))),
      )
    })
  }

  /** To be called when `schedule` is stored. @param done gets the reply of the last XADD; null: none was needed */
  remove(schedule: NewSchedule, done: Done<Reply | null>): void {
    const [commands, layout] = [this.#commands, this.#layout]
    const { name, partition, words } = schedule
    const home = layout.keys[partition] as string
    const add = (options: readonly Word[], end: Done<Reply>): void =>
      commands.persist(['XADD', home, 'NOMKSTREAM', ...options, ...words], end)
    const giveUp: Done<never> = error => done(leftBehind(error))

    /** With the same rule, the time of the next run stays. FIRST applies only to a schedule that is new. */
    const takeOver = (own: JobInfo | null, namesake: JobInfo, end: Done<Reply>): void => {
      const { rule, dueAt } = namesake
      if (own?.rule !== rule || dueAt === 0 || dueAt === own.dueAt) add([], end)
      else
        commands.persistAsNode(
          named('REMOVE', home, name),
          onSuccess(end, () => add(['FIRST', String(dueAt)], end)),
        )
    }
    const removeAmong = (found: readonly (JobInfo | null)[], end: Done<Reply>): void =>
      inAll<unknown>(
        layout,
        (key, next, i) =>
          i === partition || found[i] === null
            ? commands.soon(() => next(null))
            : commands.persistAsNode(named('REMOVE', key, name), next),
        removed => add([], reply => end(isError(removed) ? removed : reply)),
      )
    const round = (count: number, last: Reply | null): void =>
      this.#find(
        schedule,
        onSuccess(giveUp, found => {
          const namesake = found.find((job, i) => job !== null && i !== partition)
          const isReplaced = count > 0 && found[partition] === null
          if (!namesake || isReplaced) return done(last)
          if (count === ROUNDS_MAX) return done(contended)
          // A pause by chance lets one of two callers finish first.
          const again = onSuccess<Reply>(giveUp, reply =>
            commands.after(commands.ports.random.below(count * RETRY_MS + 1), () =>
              round(count + 1, reply),
            ),
          )
          // A missing partition has not taken the schedule, so the namesake must stay.
          const remove = onSuccess<Reply>(giveUp, reply =>
            reply.kind === 'null' ? done(reply) : removeAmong(found, again),
          )
          takeOver(found[partition] ?? null, namesake, remove)
        }),
      )
    round(0, null)
  }
}
