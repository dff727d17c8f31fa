// The cuts of a keyspace that are under way. They are told before a record changes.

import type { KeyGuard, KeyRecord } from './key-record.ts'

export class KeyGuards {
  readonly #guards: KeyGuard[] = []

  get isActive(): boolean {
    return this.#guards.length > 0
  }

  /** Begins a cut: until `remove`, `guard` is called before a command can change a record. */
  add(guard: KeyGuard): void {
    this.#guards.push(guard)
  }

  remove(guard: KeyGuard): void {
    const i = this.#guards.indexOf(guard)
    if (i >= 0) this.#guards.splice(i, 1)
  }

  beforeChange(record: KeyRecord): void {
    if (this.#guards.length > 0) for (const guard of this.#guards) guard.beforeChange(record)
  }

  afterReturn(record: KeyRecord): void {
    for (const guard of this.#guards) guard.afterReturn?.(record)
  }

  beforeRemoval(record: KeyRecord): void {
    if (this.#guards.length > 0) for (const guard of this.#guards) guard.beforeRemoval?.(record)
  }
}
