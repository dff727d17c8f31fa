// Keeps a load from putting a second form of a queue under a name that clients have just taken.

import type { Level } from '../../base/level.ts'
import { canHavePartitions, settingsKeyOf } from '../../base/partitions.ts'
import { isError } from '../command.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import type { Value } from '../keys/value.ts'
import { targetKeysOf } from '../stream/delivery/companions.ts'
import { storeList } from '../stream/jobs/commands/xjob-queues.ts'
import { lastingSettingsOf } from '../stream/jobs/conversion.ts'
import {
  isUnused,
  partitionCountOf,
  settingsIn,
  unlistedCountOf,
} from '../stream/jobs/partition-list.ts'
import { merged, storedSettingsIn, utf8Of } from '../stream/jobs/queue-settings.ts'
import { backlogNameOf } from '../stream/tenants/names.ts'

/**
 * Decides on a key that is loaded with `join` or `merge`, from LIVE_RESTORE_LEVEL on.
 *
 * @returns true: it is the list of a queue, and is written. False: it is left out. Null: the usual rules apply
 */
export function loadQueueKey(
  state: Keyspace,
  key: string,
  value: Value,
  level: Level,
): boolean | null {
  const count = partitionCountOf(key, value)
  if (count > 0) return isUnused(state, key) && claim(state, key, count, level)
  if (value.type !== 'stream') return null
  // No worker would get the jobs of a plain queue, or those of its companions, beside partitions.
  const names = [backlogNameOf(key)?.queue ?? key, ...targetKeysOf(key)]
  return names.some(name => hasPartitions(state, name)) ? false : null
}

function hasPartitions(state: Keyspace, name: string): boolean {
  if (!canHavePartitions(name)) return false
  return partitionCountOf(name, state.peek(name)) > 0 || unlistedCountOf(state, name) > 0
}

/** What was configured in a queue that has never had a job is newer than the settings that the load has brought. */
function claim(state: Keyspace, queue: string, count: number, level: Level): boolean {
  const blank = state.peek(queue)
  const loaded = storedSettingsIn(utf8Of(settingsIn(state.peek(settingsKeyOf(queue)))))
  const change =
    blank?.type === 'stream' ? merged(loaded, lastingSettingsOf(blank, level), level) : ''
  return !isError(storeList(state, queue, count, change, level))
}
