// A key with its value and metadata. A key has such a record while it is open (key-store.ts).

import type { Index, Ms, Slot } from '../../base/types.ts'
import type { Cut } from '../encoding/part.ts'
import { ExpiringHash } from '../hash/expiring-hash.ts'
import type { Value, ValueType } from './value.ts'

/** In place of a slot: there is none, or it is not known. */
export const NO_SLOT = -1

/** Where a key is in memory: its page and its place there (key-page.ts). Not part of the state. */
export type Location = number
/** In place of a location: there is no such key. */
export const NOWHERE: Location = -1

/** Does not change after the key is deleted, because a cut may still have to write it. */
export type KeyRecord = {
  readonly key: string
  value: Value
  /** Number of the key in the order of creation. Never reused. */
  readonly number: number
  readonly slot: Slot
  /** Unix ms at which the key expires; 0: never. Only `KeyStore.setExpiry` changes it. */
  expiry: Ms
  /** Index of the log entry that changed it last. */
  changed: Index
  /** Last access to the value on this node, as `KeyspaceShared.age`. Not part of the state. */
  used: Ms
  location: Location
  /** The record's place among the recently used records of its store, or NO_PLACE. */
  recent: number
  /** The record's place among the busy records (busy-keys.ts), or NO_PLACE. */
  busy: number
  /** Whether it was looked up since the last review of the busy records. */
  isUsed: boolean
}

/** What WATCH needs to know of a key that is removed. */
export type KeyFacts = Pick<KeyRecord, 'key' | 'expiry' | 'changed'> & { readonly value?: Value }

/** Whether the key has expired, or all fields of its hash have. */
export function isDeadAt({ expiry, value }: KeyFacts, now: Ms): boolean {
  return (expiry !== 0 && expiry <= now) || (value instanceof ExpiringHash && value.isOverAt(now))
}

/** Must see a key's value and expiry before they change: a cut. */
export interface KeyGuard {
  beforeChange(record: KeyRecord): void
  /** The record is still in the list of its slot. */
  beforeRemoval?(record: KeyRecord): void
  /** An undo has put a removed key back, under its old number. */
  afterReturn?(record: KeyRecord): void
}

/** A key's value and metadata as of its cut. */
export type KeyCut = {
  readonly type: ValueType
  readonly expiry: Ms
  readonly changed: Index
  readonly cut: Cut
}

export function cutOf({ value, expiry, changed }: KeyRecord): KeyCut {
  return { type: value.type, expiry, changed, cut: value.cut() }
}
