// The keys that the source has changed since a moment, so that a cut-over need not compare all keys.

import { bareKey, databaseOf, qualifiedKey } from '../../base/database.ts'
import type { Unit } from './translator.ts'

/** Approximate memory of all keys, and of one beside its bytes. */
const BYTES_MAX = 32 * 1024 * 1024
const KEY_BYTES = 64
/** A qualified key has one character for its database. */
const DATABASE_MAX = 60_000

export type Changes = {
  /** With the source's database. */
  readonly keys: readonly { readonly database: number; readonly key: Buffer }[]
  /** Any key may have changed. */
  readonly isAll: boolean
}

export class ChangedKeys {
  /** Null: any key may have changed. Nothing is known of the time before this process. */
  #keys: Set<string> | null = null
  #bytes = 0

  /** @param keys null: any */
  add(keys: Unit['keys']): void {
    const known = this.#keys
    if (known === null) return
    for (const { database, key } of keys ?? []) {
      const { size } = known
      known.add(qualifiedKey(database, key.latin1Slice()))
      if (known.size > size)
        this.#bytes += database > DATABASE_MAX ? BYTES_MAX : KEY_BYTES + key.length
    }
    if (keys === null || this.#bytes >= BYTES_MAX) this.#keys = null
  }

  /** Returns the changes so far, and begins anew. */
  take(): Changes {
    const known = this.#keys
    this.#keys = new Set()
    this.#bytes = 0
    const keys = Array.from(known ?? [], name => ({
      database: databaseOf(name),
      key: Buffer.from(bareKey(name), 'latin1'),
    }))
    return { keys, isAll: known === null }
  }
}
