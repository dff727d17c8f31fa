// Puts the records of an old copy of a table into the live one. The later generation's record of an id counts.

import type { Ms } from '../../../../base/types.ts'
import type { Run } from '../../blocks.ts'
import { Runs } from '../../runs.ts'
import { Stream } from '../../stream.ts'
import { laterId, type StreamId } from '../../stream-id.ts'
import type { Generation } from './generation.ts'
import { GENERATIONS_MAX, NUMBER_END } from './indexing.ts'
import type { JobIndex } from './job-index.ts'
import type { JobTable } from './job-table.ts'

/**
 * Generations with one time are states of the same one, so the table takes the longer of the two.
 *
 * @param old a table that must not be used afterwards
 * @returns false: the live table lacks nothing that it can take
 */
export function joinTable(live: JobTable, old: Stream, now: Ms): boolean {
  const { stream, index } = live
  const former = old.jobIndex as JobIndex
  const byTime = new Map(index.generations.map(generation => [generation.ms, generation]))
  const taken = new Set(
    former.generations.filter(({ ms, next }) => next > (byTime.get(ms)?.next ?? 0)),
  )
  for (const generation of taken) byTime.set(generation.ms, generation)
  if (taken.size === 0 || byTime.size > GENERATIONS_MAX) return false
  live.beforeChange(now)
  const generations = [...byTime.values()].sort((a, b) => a.ms - b.ms)
  const runs: Run[] = []
  let from = generations[0] as Generation
  for (const [i, generation] of generations.entries()) {
    const next = generations[i + 1]
    if (next !== undefined && taken.has(next) === taken.has(from)) continue
    for (const run of runsBetween(taken.has(from) ? old : stream, from.ms, generation.ms))
      runs.push(run)
    from = next ?? from
  }
  const lastId = laterId(stream.lastId, old.topId())
  const entriesAdded = Number(stream.entriesAdded) + old.length
  stream.rewind({ lastId, maxDeletedId: stream.maxDeletedId, entriesAdded }, runs)
  const isTaken = ({ ms }: StreamId): boolean => taken.has(byTime.get(ms as Ms) as Generation)
  index.generations = generations
  index.copiedTo = laterId(index.copiedTo, former.copiedTo)
  index.lost = index.lost.filter(range => !range.every(isTaken))
  index.looksAt = 0
  index.loadedAt = now
  live.state.table.longStreams.note(live.key, stream)
  return true
}

/** The records of the generations `from` to `to`. Only an edge within the table is read. */
function runsBetween(table: Stream, from: Ms, to: Ms): readonly Run[] {
  const { runs } = table
  const front = to >= table.topId().ms ? runs.frozen() : runs.upTo({ ms: to, seq: NUMBER_END })
  if (from <= table.firstId().ms) return front
  const part = Stream.of(table, Runs.of(front), [], null)
  part.trim(0, { ms: from, seq: 0 }, false, 0)
  return part.runs.frozen()
}
