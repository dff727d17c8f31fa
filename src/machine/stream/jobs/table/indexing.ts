// Makes a table of a plain stream of records, as a load or RESTORE brings it. No client's index is believed.

import type { Ms } from '../../../../base/types.ts'
import type { ApplyContext } from '../../../command.ts'
import { BlockCursor, isBefore } from '../../block.ts'
import type { Runs } from '../../runs.ts'
import type { Stream } from '../../stream.ts'
import { MIN_ID, type StreamId } from '../../stream-id.ts'
import { Generation, type Seed } from './generation.ts'
import { forgetBlock, JobIndex } from './job-index.ts'
import { queueOfTable } from './table-key.ts'
import { recordAt } from './table-record.ts'

/** A lookup visits each generation. A table has this many only after as many restores. */
export const GENERATIONS_MAX = 1_024
export const NUMBER_END = 2 ** 32
const TIME_END = 2 ** 50

/**
 * Gives rows to the records after `after`, which must all be in the tail.
 *
 * @returns false: an entry is no record, and `index` is useless
 */
export function indexRecords(index: JobIndex, runs: Runs, after: StreamId, seed: Seed): boolean {
  const { tail } = runs
  const cursor = new BlockCursor()
  forgetBlock()
  for (let i = tail.find(after.ms, after.seq); i < tail.end; i += 1)
    for (cursor.open(tail.at(i)); cursor.next();) {
      const { ms, seq } = cursor
      if (!isBefore(after.ms, after.seq, ms, seq)) continue
      const record = recordAt(cursor)
      if (record === null || ms >= TIME_END || seq >= NUMBER_END) return false
      const { generations } = index
      if (generations.at(-1)?.ms !== ms) {
        if (generations.length >= GENERATIONS_MAX) return false
        const floor = seq as number
        const generation = new Generation(ms as number, seed)
        generations.push(Object.assign(generation, { floor, compactedFloor: floor }))
      }
      const { id, isRequest, expirySecond, writtenAt } = record
      index.add(id, seq as number, expirySecond, index.find(runs, id, isRequest), writtenAt)
      if (record.isCopy) index.copiedTo = { ms, seq }
    }
  return true
}

/** A stream that has come with its index is a table, unless it has what no table has. */
export function finishLoaded(stream: Stream, now: Ms): void {
  const { jobIndex, groups, length } = stream
  if (jobIndex === null) return
  jobIndex.close()
  jobIndex.loadedAt = now
  if (groups.size > 0 || !stream.isPlain || stream.idempotence !== null || length === 0)
    stream.jobIndex = null
  else stream.lastId = stream.topId()
}

/** For a stream that is in memory whole, and is about to be stored under `key`. */
export function indexRestored(key: string, stream: Stream, { prng, now }: ApplyContext): void {
  if (queueOfTable(key) === null) return
  const index = new JobIndex()
  const seed: Seed = [prng.next() >>> 0, prng.next() >>> 0]
  if (indexRecords(index, stream.runs, MIN_ID, seed)) stream.jobIndex = index
  finishLoaded(stream, now)
}
