// Runs long reports a slice at a time, so that other work goes on in between.
//
// A report is a generator. It counts its work with `Pace.spend`, and yields when a slice is used up.

import type { Clock } from '../../base/clock.ts'

export type { Sliced } from '../../base/sliced.ts'

/** A unit is the work for one key or one pending entry, some 100 ns. */
const SLICE_UNITS = 20_000
/** Tasks that have begun. Each may keep a page of results. */
const RUNNING_MAX = 16

export class ReportSlicer {
  /** Rises whenever a slice is used up. */
  slice = 0
  #left = SLICE_UNITS

  /** @returns true: the slice is used up, and the caller must yield */
  spend(units: number): boolean {
    this.#left -= units
    if (this.#left > 0) return false
    this.#left = SLICE_UNITS
    this.slice += 1
    return true
  }
}

/** Runs a slice. @returns false: the task is done */
export type Task = () => boolean

export class Slices {
  readonly #clock: Pick<Clock, 'soon'>
  /** Each of the first RUNNING_MAX in turn gets a slice. */
  readonly #tasks: Task[] = []

  constructor(clock: Pick<Clock, 'soon'>) {
    this.#clock = clock
  }

  /** @param task must not throw. Its first slice runs after this call has returned */
  add(task: Task): void {
    if (this.#tasks.push(task) === 1) this.#clock.soon(this.#run)
  }

  readonly #run = (): void => {
    const task = this.#tasks[0] as Task
    const goesOn = task()
    this.#tasks.shift()
    if (goesOn) this.#tasks.splice(RUNNING_MAX - 1, 0, task)
    if (this.#tasks.length > 0) this.#clock.soon(this.#run)
  }
}
