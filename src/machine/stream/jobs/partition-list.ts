// The keys that make a partitioned queue: the list of its partitions under its name, and its settings beside it.

import {
  canHavePartitions,
  PARTITIONED_NAME_BYTES_MAX,
  PARTITIONS_MAX,
  partitionKeyOf,
  partitionKeysOf,
  settingsKeyOf,
} from '../../../base/partitions.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { Value } from '../../keys/value.ts'
import { List } from '../../list/list.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { contentFrom, Text } from '../../string/text.ts'

/** Takes the place of the settings until all partitions are deleted, so that nobody makes one again. */
export const DELETING = 'deleting'
export const SETTINGS_BYTES_MAX = 64 * 1024

export const badPartitionedName = fail(
  `ERR the name of a partitioned queue has 1 to ${PARTITIONED_NAME_BYTES_MAX} bytes, and no braces`,
)
export const beingDeleted = fail(
  'ERR the queue is being deleted. If that was interrupted, delete it again',
)

/** @returns 0: `value` is not the list of this queue's partitions */
export function partitionCountOf(queue: string, value: Value | null): number {
  if (!(value instanceof List) || value.length > PARTITIONS_MAX || !canHavePartitions(queue))
    return 0
  const count = value.length
  for (const index of [0, count - 1]) {
    const key = partitionKeyOf({ queue, index, count })
    const atHead = index === 0
    if (value.endLength(atHead) !== key.length || value.endWord(atHead).latin1Slice() !== key)
      return 0
  }
  return count
}

/** As latin1 text. Only the broker knows what they mean. */
export function settingsIn(value: Value | null): string {
  return value instanceof Text && value.length <= SETTINGS_BYTES_MAX
    ? value.view().latin1Slice()
    : ''
}

export function otherCount(has: number, wanted: number): ErrorReply {
  return fail(
    has === 0
      ? 'ERR the name is taken by a queue or stream without partitions'
      : `ERR the queue has ${has} partitions, not ${wanted}, and their number cannot change`,
  )
}

export function storeSettings(state: Keyspace, queue: string, settings: string): void {
  const bytes = Buffer.from(settings, 'latin1')
  const key = settingsKeyOf(queue)
  state.replace(key, new Text(contentFrom(bytes, 0, bytes.length)))
  state.notify(EVENT.STRING, 'set', key)
}

export function writeList(state: Keyspace, queue: string, count: number): void {
  const list = new List()
  for (const key of partitionKeysOf(queue, count))
    list.push(false, Buffer.from(key, 'latin1'), 0, key.length)
  state.put(queue, list)
  state.touch(queue)
  state.notify(EVENT.LIST, 'rpush', queue)
}
