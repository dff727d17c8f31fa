// The extents that a snapshot of a stopped node names, and what the given directories have of them.

import { spellName } from '../base/readable.ts'
import type { ShardId } from '../base/types.ts'
import type { Machine } from '../machine/machine.ts'
import type { Extent, ExtentFacts } from '../machine/stream/extents/extent.ts'
import { nameOf } from '../machine/stream/extents/extent.ts'
import { flawsOf, mended } from '../machine/stream/extents/extent-file.ts'
import { storedStreams } from '../machine/stream/extents/named.ts'
import { formatId } from '../machine/stream/stream-id.ts'
import type { SnapshotMeta } from '../raft/message.ts'
import { emptyMachine } from '../replay/replay.ts'
import type { Storage } from '../storage/storage.ts'
import { loadState } from './log-reader.ts'

const KEY_CHARACTERS_MAX = 100

export type LostExtent = {
  readonly shard: ShardId
  readonly name: string
  /** Its entries in each stream, as text. None: it belongs to a key that is arriving, by a move or a load. */
  readonly entries: readonly string[]
}

export type NamedExtents = {
  readonly extents: readonly ExtentFacts[]
  /** Those that have a damaged part in all copies. */
  readonly lost: readonly LostExtent[]
}

/** @throws OperationalError CORRUPT, DiskError */
export async function machineOf(
  storage: Storage,
  shard: ShardId,
  meta: SnapshotMeta,
): Promise<Machine> {
  const machine = emptyMachine()
  await loadState(machine, storage, shard, meta)
  return machine
}

/** The sound parts of all copies, also of those in other shards; null: none has a sound index. */
export function bestFileOf(facts: ExtentFacts, storages: readonly Storage[]): Buffer | null {
  const name = nameOf(facts)
  const copies: Buffer[] = []
  for (const { extents } of storages)
    for (const shard of extents.shards().filter(each => extents.filesOf(each).has(name))) {
      const copy = extents.readNow(shard, name, 0, facts.size)
      if (flawsOf(facts, copy).length === 0) return copy
      copies.push(copy)
    }
  return mended(facts, copies)
}

/** Reads all extents that `machine` names. */
export function checkExtents(
  machine: Machine,
  shard: ShardId,
  fileOf: (facts: ExtentFacts) => Buffer | null,
): NamedExtents {
  const named = machine.namedExtents()
  const isLost = (extent: Extent): boolean => {
    const file = fileOf(extent)
    return file === null || flawsOf(extent, file).length > 0
  }
  const lost = new Map(named.filter(isLost).map(({ name }) => [name, [] as string[]]))
  for (const keyspace of machine.databases)
    for (const [key, { runs }] of storedStreams(keyspace))
      for (const { extent, length, first, limit } of runs.stored()) {
        if (!lost.has(extent.name)) continue
        const stream = spellName(Buffer.from(key, 'latin1'), KEY_CHARACTERS_MAX)
        const where = keyspace.number === 0 ? '' : ` in database ${keyspace.number}`
        const range = `${formatId(first)} to ${formatId(limit)}`
        lost.get(extent.name)?.push(`${length} entries of ${stream}${where}, ${range}`)
      }
  return {
    // An extent would keep its machine's table.
    extents: named.map(({ id, size, blocks, entries, indexBytes, checksum }) => ({
      id,
      size,
      blocks,
      entries,
      indexBytes,
      checksum,
    })),
    lost: Array.from(lost, ([name, entries]) => ({ shard, name, entries })),
  }
}

export function lostText({ name, entries }: LostExtent): string {
  return `extent ${name} (${entries.join('; ') || 'a key that was arriving'})`
}
