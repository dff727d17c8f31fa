// Reads a shard's log and snapshot from the directory of a stopped node.

import { OperationalError } from '../base/errors.ts'
import type { Index, ShardId } from '../base/types.ts'
import type { Entry, SnapshotMeta } from '../raft/message.ts'
import { loadSnapshot, type Replayed } from '../replay/replay.ts'
import { DiskError } from '../storage/disk.ts'
import type { ShardLog } from '../storage/shard-log.ts'
import type { Storage } from '../storage/storage.ts'

const READ_BYTES = 4 * 1024 * 1024

/** All entries of a log from `from` on, in batches. */
export async function* entriesOf(log: ShardLog, from: Index): AsyncGenerator<readonly Entry[]> {
  const end = log.lastIndex() + 1
  for (let next = from; next < end;) {
    const entries = await readEntries(log, next, end)
    yield entries
    next += entries.length
  }
}

/** A batch of entries from `low` on, before `high`. */
export async function readEntries(
  log: ShardLog,
  low: Index,
  high: Index,
): Promise<readonly Entry[]> {
  const found = log.entries(low, high, READ_BYTES)
  if (typeof found !== 'string') return found
  if (found !== 'not-now') throw new OperationalError('CORRUPT', `entry ${low} is ${found}`)
  await new Promise<void>((resolve, reject) => {
    log.stored.fetch(low, high, READ_BYTES, error => (error === null ? resolve() : reject(error)))
  })
  return readEntries(log, low, high)
}

/** The contents of a snapshot, in chunks. */
export async function* stateOf(
  { snapshots }: Storage,
  shard: ShardId,
  meta: SnapshotMeta,
): AsyncGenerator<Buffer> {
  const file = snapshots.open(shard, meta)
  if (file === null) throw new DiskError(`snapshot ${meta.index} of shard ${shard} is gone`, false)
  for (let offset = 0; offset < file.size;) {
    const bytes = await new Promise<Buffer>((resolve, reject) => {
      file.read(offset, READ_BYTES, (error, found) =>
        error === null ? resolve(found) : reject(error),
      )
    })
    yield bytes
    offset += bytes.length
  }
  file.close()
}

/** Gives an empty machine the state of a snapshot. @throws OperationalError CORRUPT, DiskError */
export function loadState(
  machine: Replayed,
  storage: Storage,
  shard: ShardId,
  meta: SnapshotMeta,
): Promise<void> {
  return loadSnapshot(machine.restore(), stateOf(storage, shard, meta), cause => {
    const text = `snapshot ${meta.index} of shard ${shard} cannot be read: ${cause.message}`
    return new OperationalError('CORRUPT', text, cause)
  })
}
