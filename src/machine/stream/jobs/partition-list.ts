// The keys that make a partitioned queue: the list of its partitions under its name, and its settings beside it.

import { SHARED_QUEUES_LEVEL } from '../../../base/level.ts'
import {
  canHavePartitions,
  firstPartitionKeysOf,
  PARTITIONED_NAME_BYTES_MAX,
  PARTITIONS_MAX,
  partitionKeyOf,
  partitionKeysOf,
  settingsKeyOf,
} from '../../../base/partitions.ts'
import type { ApplyContext } from '../../command.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import type { Value } from '../../keys/value.ts'
import { List } from '../../list/list.ts'
import { type ErrorReply, fail } from '../../replies/reply.ts'
import { contentFrom, Text } from '../../string/text.ts'
import { laterKeyOf } from '../delivery/companions.ts'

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

/** JSON, as latin1 text. */
export function settingsIn(value: Value | null): string {
  return value instanceof Text && value.length <= SETTINGS_BYTES_MAX
    ? value.view().latin1Slice()
    : ''
}

/** @param why a clause about the plain queue, and what to do */
export function staysPlain(why?: string): ErrorReply {
  const taken = 'ERR the name is taken by a queue or stream without partitions'
  return fail(why === undefined ? taken : `${taken}: ${why.replace(/[\r\n]/g, ' ')}`)
}

export function otherCount(has: number, wanted: number): ErrorReply {
  if (has === 0) return staysPlain()
  return fail(`ERR the queue has ${has} partitions, not ${wanted}, and their number cannot change`)
}

export function hasEntries(state: Keyspace, key: string | null): boolean {
  const value = key === null ? null : state.peek(key)
  return value?.type === 'stream' && value.length > 0
}

/** Whether `key` is missing, or a stream that has never had an entry and awaits none. */
export function isUnused(state: Keyspace, key: string): boolean {
  const value = state.peek(key)
  const isBlank = value === null || (value.type === 'stream' && value.entriesAdded === 0)
  return isBlank && !hasEntries(state, laterKeyOf(key))
}

/**
 * The number of partitions of a queue whose list was deleted. Its producers still add to them, so from
 * SHARED_QUEUES_LEVEL on the name stays theirs. The first partition is in the slot of the name, so its shard can tell.
 *
 * @returns 0: the name is in use, or there are no such partitions
 */
export function unlistedCountOf(state: Keyspace, queue: string): number {
  if (!isUnused(state, queue) || !canHavePartitions(queue)) return 0
  return 1 + firstPartitionKeysOf(queue).findIndex(key => state.peek(key)?.type === 'stream')
}

/** Whether commands on the plain queue `key` must get WRONGTYPE, as they would if the list still existed. */
export function hasUnlistedPartitions(
  state: Keyspace,
  key: string,
  at: Pick<ApplyContext, 'level' | 'clusterLevel'>,
): boolean {
  return (at.clusterLevel ?? at.level) >= SHARED_QUEUES_LEVEL && unlistedCountOf(state, key) > 0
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
