// What the ids in a queue's table cost on one replica.

import type { Keyspace } from '../../../keys/keyspace.ts'
import { JobTable } from './job-table.ts'

export type IdFigures = {
  /** It may include ids whose time has just run out. */
  readonly count: number
  readonly memoryBytes: number
  readonly diskBytes: number
}

const NO_IDS: IdFigures = { count: 0, memoryBytes: 0, diskBytes: 0 }

export function idFiguresOf(state: Keyspace, queue: string): IdFigures {
  const table = JobTable.of(state, queue)
  if (table === null) return NO_IDS
  const { index, stream } = table
  let count = index.currentCount
  for (const generation of index.generations)
    for (const [second, expired] of generation.expiries())
      if (second * 1_000 <= state.shared.now) count -= expired
  // A snapshot has the index, and the records that are not in extents.
  const diskBytes = stream.bytes + index.memoryBytes()
  return { count, memoryBytes: stream.memoryWithoutGroups(), diskBytes }
}
