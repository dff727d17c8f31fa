// The class of each value type, and how a snapshot's parts become a value again.

import type { Builder } from '../encoding/part.ts'
import { AnyHashBuilder } from '../hash/expiring-hash.ts'
import type { Hash } from '../hash/hash.ts'
import type { List } from '../list/list.ts'
import { ListBuilder } from '../list/list-builder.ts'
import { type MemberSet, MemberSetBuilder } from '../set/member-set.ts'
import type { Stream } from '../stream/stream.ts'
import { StreamBuilder } from '../stream/stream-builder.ts'
import { type Text, TextBuilder } from '../string/text.ts'
import type { SortedSet } from '../zset/sorted-set.ts'
import { SortedSetBuilder } from '../zset/sorted-set-builder.ts'
import { VALUE_TYPES, type Value, type ValueType } from './value.ts'

export type ValueByType = {
  stream: Stream
  list: List
  set: MemberSet
  string: Text
  hash: Hash
  zset: SortedSet
}

/** A value of any type, as a union discriminated by `type`. */
export type AnyValue = ValueByType[ValueType]

const BUILDERS: { readonly [T in ValueType]: (isWary: boolean) => Builder<ValueByType[T]> } = {
  stream: () => new StreamBuilder(),
  list: isWary => new ListBuilder(isWary),
  set: isWary => new MemberSetBuilder(isWary),
  string: () => new TextBuilder(),
  hash: isWary => new AnyHashBuilder(isWary),
  zset: isWary => new SortedSetBuilder(isWary),
}

/** @returns null if this build does not know the type */
export function builderOf(number: number): Builder<Value> | null {
  const type = VALUE_TYPES[number]
  return type === undefined ? null : BUILDERS[type](false)
}

/** A builder for parts that come from a client. */
export function waryBuilderOf(type: ValueType): Builder<AnyValue> {
  return BUILDERS[type](true)
}
