// The deletion of a partitioned queue, as the logs have it: `XJOB DROP name BEGIN`, then UNLINKs in the shards of all
// partitions, its *sweeps*, and `XJOB DROP name END`.

import type { Argv } from '../../base/argv.ts'
import type { Database } from '../../base/database.ts'
import { partitionOfKey } from '../../base/partitions.ts'
import type { Ms } from '../../base/types.ts'

/** The times of two shards agree within this. */
export const SKEW_MS: Ms = 250

export type Step = {
  readonly kind: 'begin' | 'sweep' | 'end'
  readonly database: Database
  readonly queue: string
}

type Command = { readonly time: Ms; readonly step: Step | null }

/** `first` is no BEGIN if that was before the search. `until` is infinite without an END. */
type Deletion<T> = { readonly first: T; until: Ms }

/** A user's own UNLINK looks like a sweep. Only its time tells them apart. */
export function stepOf(argv: Argv): Step | null {
  const { database } = argv
  if (argv.count === 4 && argv.is(0, 'XJOB') && argv.is(1, 'DROP'))
    return { kind: argv.is(3, 'END') ? 'end' : 'begin', database, queue: argv.latin1(2) }
  const partition = argv.is(0, 'UNLINK') ? partitionOfKey(argv.latin1(1)) : null
  return partition && { kind: 'sweep', database, queue: partition.queue }
}

const idOf = (step: Step | null): string => `${step?.database} ${step?.queue}`

export class Deletions<T extends Command> {
  readonly #byQueue = new Map<string, Deletion<T>[]>()

  /** @param commands in the order of time. A deletion that was interrupted and repeated counts once */
  constructor(commands: readonly T[]) {
    for (const command of commands) {
      const { step, time } = command
      if (step === null || step.kind === 'sweep') continue
      const own = this.#byQueue.get(idOf(step)) ?? []
      let last = own.at(-1)
      if (last === undefined || (step.kind === 'begin' && last.until !== Infinity)) {
        last = { first: command, until: Infinity }
        own.push(last)
      }
      if (step.kind === 'end') last.until = time
      this.#byQueue.set(idOf(step), own)
    }
  }

  get firsts(): T[] {
    return [...this.#byQueue.values()].flat().map(({ first }) => first)
  }

  /** The first command of the deletion to which a sweep belongs; null: to none. */
  firstOf({ step, time }: Command): T | null {
    let nearest: T | null = null
    let least = SKEW_MS
    for (const { first, until } of this.#byQueue.get(idOf(step)) ?? []) {
      const distance = Math.max(
        0,
        first.step?.kind === 'begin' ? first.time - time : 0,
        time - until,
      )
      if (distance <= least) [nearest, least] = [first, distance]
    }
    return nearest
  }
}
