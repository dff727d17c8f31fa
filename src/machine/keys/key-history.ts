// What WATCH needs to know of a database beside its living keys: which keys were removed, and when it was swapped.
//
// It is replicated state. SWAPDB exchanges the keys of two databases and leaves their histories in place.

import type { Level } from '../../base/level.ts'
import type { Watched } from '../../base/transaction.ts'
import type { Index, Ms } from '../../base/types.ts'
import { isDeadAt, type KeyFacts, type KeyRecord } from './key-record.ts'
import type { KeyTable } from './key-table.ts'
import { Removals } from './removals.ts'

/** SWAPDB notes so many keys of a database one by one. With more, every watch on the two databases fails. */
const SWAPPED_SINGLY_MAX = 1024

/** The entry that is being applied. */
type Applying = { readonly index: Index; readonly expiryNow: Ms; readonly level: Level }

export class KeyHistory {
  removals = new Removals()
  /** The entry of the last SWAPDB; 0: there was none. */
  swapped: Index = 0

  /** An entry removes `record`. For a WATCH that found it dead already, that is no change. */
  noteRemoval(record: KeyFacts, { index, expiryNow, level }: Applying): void {
    this.removals.note(record.key, isDeadAt(record, expiryNow) ? record.changed : index, level)
  }

  /** An entry replaces the keys `gone` by the keys `come`. Either may be gone again when a watch is checked. */
  noteSwap(gone: KeyTable, come: KeyTable, entry: Applying): void {
    this.swapped = entry.index
    if (Math.max(gone.store.size, come.store.size) > SWAPPED_SINGLY_MAX)
      this.removals.noteAll(entry.index)
    else for (const table of [gone, come]) table.each(one => this.noteRemoval(one, entry))
  }

  /** Whether a key has changed since it was watched. @param record what the database has under it now */
  isChanged(key: string, record: KeyRecord | null, { existed, index }: Watched, now: Ms): boolean {
    if ((record !== null && !isDeadAt(record, now)) !== existed) return true
    // A key that was created since and has expired may still have its record.
    if ((record?.changed ?? 0) > index) return true
    return existed ? this.swapped > index : this.removals.mayHave(key, index)
  }
}
