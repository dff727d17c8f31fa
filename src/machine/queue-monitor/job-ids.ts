// The ids that queues remember, in their tables and as strings, and what they cost on one replica.

import { slotOfKey } from '../../base/slot.ts'
import type { Keyspace } from '../keys/keyspace.ts'
import {
  queuesWithStrings,
  type StringFigures,
  stringFiguresOf,
} from '../stream/jobs/legacy/string-figures.ts'
import { idFiguresOf } from '../stream/jobs/table/figures.ts'
import { queueOfTable, tableKeyOf } from '../stream/jobs/table/table-key.ts'

/** See `JobIds` in job.proto. */
export type JobIds = Readonly<Record<'count' | 'memoryBytes' | 'diskBytes' | 'strings', number>>

export const NO_IDS: JobIds = { count: 0, memoryBytes: 0, diskBytes: 0, strings: 0 }

export function addIds(a: JobIds, b: JobIds): JobIds {
  return {
    count: a.count + b.count,
    memoryBytes: a.memoryBytes + b.memoryBytes,
    diskBytes: a.diskBytes + b.diskBytes,
    strings: a.strings + b.strings,
  }
}

function ofStrings(figures: StringFigures): JobIds {
  return { ...figures, diskBytes: 0, strings: figures.count }
}

function inTable(state: Keyspace, queue: string): JobIds {
  return { ...idFiguresOf(state, queue), strings: 0 }
}

/** @param queue the key of a plain queue or of a partition */
export function idsOf(state: Keyspace, queue: string): JobIds {
  return addIds(inTable(state, queue), ofStrings(stringFiguresOf(state, queue)))
}

/**
 * The ids of one kind, for each queue or partition that has more than a few. It walks no keys, so any replica can tell.
 * A queue with both kinds comes twice.
 */
export function* notableIds(state: Keyspace): Generator<[queue: string, ids: JobIds]> {
  for (const [queue, figures] of queuesWithStrings(state)) yield [queue, ofStrings(figures)]
  for (const key of [...state.table.longStreams.all]) {
    const queue = queueOfTable(key)
    if (queue !== null && key === tableKeyOf(queue) && !state.states.hides(slotOfKey(key)))
      yield [queue, inTable(state, queue)]
  }
}
