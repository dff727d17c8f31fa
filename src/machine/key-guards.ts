// The cuts of a keyspace that are under way. They are told before a record changes.

import type { Guard, KeyRecord } from './key-record.ts'

export class KeyGuards {
  /** Number of cuts that were ever begun. */
  begun = 0
  readonly #guards: Guard[] = []

  /**
   * Begins a cut: until `remove`, `guard` is called before a command can change a record.
   *
   * @returns the cut's number: a record was dead before the cut if `died` is not 0 and at most this
   */
  add(guard: Guard): number {
    this.#guards.push(guard)
    this.begun += 1
    return this.begun
  }

  remove(guard: Guard): void {
    const i = this.#guards.indexOf(guard)
    if (i >= 0) this.#guards.splice(i, 1)
  }

  beforeChange(record: KeyRecord): void {
    if (this.#guards.length > 0) for (const guard of this.#guards) guard.beforeChange(record)
  }

  beforeRemoval(record: KeyRecord): void {
    if (this.#guards.length > 0) for (const guard of this.#guards) guard.beforeRemoval?.(record)
  }
}
