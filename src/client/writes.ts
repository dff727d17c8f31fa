// Counts the adds and appends that have begun, so that `flush` and `close` can wait for them.

import { setImmediate as nextTurn } from 'node:timers/promises'
import { paceResult } from './append/result-pacer.ts'
import { ClosedError, DeadlineError, InDoubtError } from './errors.ts'
import type { CallOptions } from './executor.ts'

/** The options of a question that adds and other calls both ask. Only that of an add goes on while `close` flushes. */
export type SharedOptions = CallOptions & { readonly isForAdd?: boolean }

/** The writes that have begun between two flushes. */
export type Cohort = { open: number; ended: (() => void) | null }

export class Writes {
  /** The client is closing, so no further write may begin. */
  isClosed = false
  /** Writes without an outcome. */
  open = 0
  /** Writes that have run out of time since the client began to close. */
  givenUp = 0
  #current: Cohort = { open: 0, ended: null }
  /** Resolves when all cohorts before the current one have ended. */
  #earlier: Promise<unknown> = Promise.resolve()

  begin(): Cohort {
    this.open += 1
    this.#current.open += 1
    return this.#current
  }

  /** @param count how many jobs or entries have this outcome */
  end(cohort: Cohort, outcome?: unknown, count = 1): void {
    if (this.isClosed && isGivenUp(outcome)) this.givenUp += count
    this.open -= 1
    cohort.open -= 1
    if (cohort.open === 0) cohort.ended?.()
  }

  /** Ends a write when `outcome` settles. */
  endWith<T>(cohort: Cohort, outcome: Promise<T>): Promise<T> {
    // The caller gets a promise of its own, so that an error that it ignores is an unhandled rejection.
    return outcome.then(
      value => {
        this.end(cohort)
        return value
      },
      error => {
        this.end(cohort, error)
        throw error
      },
    )
  }

  /** Resolves when the writes that have begun have ended, and their callers know it. */
  async flush(): Promise<void> {
    const cohort = this.#current
    if (cohort.open > 0) {
      const earlier = this.#earlier
      this.#current = { open: 0, ended: null }
      this.#earlier = new Promise<void>(resolve => {
        cohort.ended = resolve
      }).then(() => earlier)
    }
    await this.#earlier
    await afterResults()
  }
}

/** Resolves when the outcomes that are known by now have reached their callers. */
export async function afterResults(): Promise<void> {
  await new Promise(resolve => paceResult(resolve, null))
  await nextTurn()
}

function isGivenUp(error: unknown): boolean {
  return [ClosedError, DeadlineError, InDoubtError].some(type => error instanceof type)
}
