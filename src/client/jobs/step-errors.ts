// The errors that an attempt's handler has got from its calls: which it has gone on past, and which have ended it.

import type { CaughtError } from '../../gen/slotcast/v1/work.ts'
import type { CellCall } from './cell-call.ts'
import { recordError } from './recorded-error.ts'
import { walkCauses } from './thrown.ts'

/** One request has at most so many bytes of errors, so that it fits into a frame. The next one has the rest. */
const CAUGHT_BYTES_MAX = 16 * 1024 * 1024

export type CallError = { readonly call: CellCall; readonly error: unknown }

export class StepErrors {
  /** The errors of step functions and of children, oldest first. */
  readonly #all: CallError[] = []
  /** Those that the broker has not been told, with what it will be told. */
  readonly #pending = new Map<CallError, () => Buffer>()
  readonly #recorded = new Set<CallError>()
  /** The errors of calls, by what was thrown in their place without naming them as its cause. */
  readonly #replaced = new Map<unknown, unknown>()

  get hasPending(): boolean {
    return this.#pending.size > 0
  }

  /** The error is described at once, since the handler may change it. */
  noteNew(call: CellCall, error: unknown): void {
    const entry = { call, error }
    this.#all.push(entry)
    this.#pending.set(entry, call.kind === 'step' ? recordError(error) : () => Buffer.alloc(0))
    // An earlier run may have caught the error of these children.
    if (call.kind === 'children') this.#recorded.add(entry)
  }

  noteRecorded(call: CellCall, error: unknown): void {
    const entry = { call, error }
    this.#all.push(entry)
    this.#recorded.add(entry)
  }

  /** `thrown` counts as having the cause `error`, unless it has another error of a call as its cause. */
  noteReplaced(error: unknown, thrown: unknown): void {
    if (this.behind(thrown).length === 0) this.#replaced.set(thrown, error)
  }

  /** The end of a step stands for all that has happened inside it. */
  dropInside(step: CellCall): void {
    for (const entry of this.#pending.keys())
      if (entry.call.within.includes(step)) this.#pending.delete(entry)
  }

  /** The errors that the handler goes on past. One that it has not looked at yet stays pending. */
  takeCaught(): CaughtError[] {
    const caught: CaughtError[] = []
    let bytes = 0
    for (const [entry, encode] of this.#pending) {
      const { name, previous, isObserved } = entry.call
      if (!isObserved || bytes > CAUGHT_BYTES_MAX) continue
      this.#pending.delete(entry)
      this.#recorded.add(entry)
      const error = encode()
      caught.push({ name, error, previous })
      bytes += error.length
    }
    return caught
  }

  /**
   * The errors of calls that `thrown` is or has as its causes. Several steps may throw one object, so the last counts.
   */
  behind(thrown: unknown, step: CellCall | null = null): CallError[] {
    const found: CallError[] = []
    if (this.#all.length === 0) return found
    const entryOf = (wanted: unknown): CallError | undefined =>
      this.#all.findLast(
        ({ call, error }) =>
          Object.is(error, wanted) && (step === null || call.within.includes(step)),
      )
    walkCauses(thrown, each => {
      const entry =
        entryOf(each) ?? (this.#replaced.has(each) ? entryOf(this.#replaced.get(each)) : undefined)
      if (entry === undefined) return true
      found.push(entry)
      for (const inner of this.behind(entry.error, entry.call)) found.push(inner)
      return false
    })
    return found
  }

  /** The names of those among `errors` that the broker may have recorded. */
  recordedNamesOf(errors: readonly CallError[]): string[] {
    return [
      ...new Set(errors.filter(each => this.#recorded.has(each)).map(({ call }) => call.name)),
    ]
  }
}
