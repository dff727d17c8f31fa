// Which keys the reports show as one partitioned queue: its list, its partitions, and their companion streams.

import { type Partition, partitionOfKey } from '../../base/partitions.ts'
import type { ValueByType } from '../../machine/keys/value-types.ts'
import { partitionCountOf } from '../../machine/stream/jobs/partition-list.ts'
import type { KeyVisibility } from './key-visibility.ts'

/** A partition, or with `rest` the stream of its delayed jobs or dead letters. */
export type Member = Partition & { readonly rest: string }

type Keyed = { readonly key: string; readonly value: ValueByType['stream' | 'list'] }

/** What the key of the first partition adds to the name, with one and with two digits. */
const ENDING_BYTES = [':0{of1.abcd}'.length, ':0{of10.abcd}'.length]

export function memberOf({ key, value }: Keyed): Member | null {
  const member = value.type === 'stream' ? partitionOfKey(key) : null
  return member !== null && /^$|^:later$|^:dead(?::|$)/.test(member.rest) ? member : null
}

/** The number of partitions that the value lists, or 0. It is cheap for other lists, which come and go quickly. */
export function listedCount({ key, value }: Keyed): number {
  if (value.type !== 'list' || value.length === 0) return 0
  return ENDING_BYTES.includes(value.endLength(true) - key.length)
    ? partitionCountOf(key, value)
    : 0
}

export function isOfPartitioned(record: Keyed): boolean {
  return memberOf(record) !== null || listedCount(record) > 0
}

/** A user who may not read the queue's name sees its partitions as ordinary streams. */
export function isFolded(partition: Partition | null, visibility: KeyVisibility): boolean {
  return partition !== null && visibility.sees(partition.queue)
}

/** In the numbers of streams and groups, the first partition stands for its queue. */
export function isCounted(member: Member | null, visibility: KeyVisibility): boolean {
  return (member?.index === 0 && member.rest === '') || !isFolded(member, visibility)
}
