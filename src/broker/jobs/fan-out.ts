// Runs a step on all streams of a queue at once, so that a shard that is down holds up no other.

import { isError } from '../../machine/command.ts'
import { type ErrorReply, fail } from '../../machine/replies/reply.ts'
import type { Done } from './commands.ts'
import type { Layout } from './layout.ts'

type Step<T> = (key: string, done: Done<T>, index: number) => void

export function inEach<T>(
  { keys }: Layout,
  step: Step<T>,
  done: (outcomes: (T | ErrorReply)[]) => void,
): void {
  const outcomes: (T | ErrorReply)[] = []
  let left = keys.length
  for (const [index, key] of keys.entries()) {
    const take: Done<T> = outcome => {
      outcomes[index] = outcome
      left -= 1
      if (left === 0) done(outcomes)
    }
    step(key, take, index)
  }
}

/** Fails if any step has failed. */
export function inAll<T>(layout: Layout, step: Step<T>, done: Done<T[]>): void {
  inEach(layout, step, outcomes => done(failureAmong(layout, outcomes) ?? (outcomes as T[])))
}

export function failureAmong(
  { partitions }: Layout,
  outcomes: readonly unknown[],
): ErrorReply | null {
  const errors = outcomes.filter(each => isError(each))
  const [first = null] = errors
  if (first === null || errors.length >= partitions) return first
  return fail(`${first.text} (in ${errors.length} of ${partitions} partitions)`)
}
