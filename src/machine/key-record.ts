// A key with its value and metadata. A keyspace consists of these records.

import type { Index, Ms, Slot } from '../base/types.ts'
import type { Cut } from './types/part.ts'
import type { Value, ValueType } from './types/value.ts'

/** In place of a slot: there is none, or it is not known. */
export const NO_SLOT = -1

/** Does not change after the key is deleted, because a cut may still have to write it. */
export type KeyRecord = {
  readonly key: string
  value: Value
  /** Number of the key in the order of creation. Never reused. */
  readonly number: number
  readonly slot: Slot
  /** Unix ms at which the key expires; 0: never. */
  expiry: Ms
  /** Index of the log entry that changed it last. */
  changed: Index
  /** Its place in the heap of keys that expire (expiries.ts). */
  place: number
  /** Last access to the value on this node, as `KeyspaceShared.age`. Not part of the state. */
  used: Ms
  /** 0 while the key exists; afterwards the number of cuts begun before its deletion, plus one. */
  died: number
  /** Neighbours in the list of the slot's keys. */
  before: KeyRecord | null
  after: KeyRecord | null
}

export function isDeadAt({ expiry }: KeyRecord, now: Ms): boolean {
  return expiry !== 0 && expiry <= now
}

/** Must see a key's value and expiry before they change: a cut. */
export interface Guard {
  beforeChange(record: KeyRecord): void
  /** The record is still in the list of its slot. */
  beforeRemoval?(record: KeyRecord): void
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
