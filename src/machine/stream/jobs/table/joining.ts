// Puts the records of an old copy of a table into the live one. Of two records of one id, the later generation's counts.

import { Runs } from '../../runs.ts'
import { Stream } from '../../stream.ts'
import { laterId } from '../../stream-id.ts'
import { GENERATIONS_MAX } from './indexing.ts'
import type { JobIndex } from './job-index.ts'
import type { JobTable } from './job-table.ts'

/**
 * The old generations take the place of all that the live table has from their time. So it must have nothing there but
 * earlier states of them, as after a restore of an earlier point.
 *
 * @param old a table that must not be used afterwards
 * @returns false: the live table lacks nothing that it can take
 */
export function joinTable(live: JobTable, old: Stream, now: number): boolean {
  const { stream, index } = live
  const former = old.jobIndex as JobIndex
  const [from, to] = [old.firstId().ms, old.topId().ms]
  const before = index.generations.filter(({ ms }) => ms < from)
  const after = index.generations.filter(({ ms }) => ms > to)
  const within = index.generations.filter(({ ms }) => ms >= from && ms <= to)
  const gainOver = ({ ms, next }: (typeof within)[number]): number =>
    (former.generations.find(each => each.ms === ms)?.next ?? -1) - next
  const isLonger = to > (within.at(-1)?.ms ?? -1) || within.some(each => gainOver(each) > 0)
  const generations = [...before, ...former.generations, ...after]
  if (within.some(each => gainOver(each) < 0) || !isLonger || generations.length > GENERATIONS_MAX)
    return false
  live.beforeChange(now)
  const front = before.length === 0 ? [] : stream.runs.upTo({ ms: Number(from) - 1, seq: 2 ** 32 })
  const rest = Stream.of(stream, Runs.of(stream.runs.frozen()), [], null)
  if (after.length < index.generations.length)
    rest.trim(0, { ms: Number(to) + 1, seq: 0 }, false, 0)
  const runs = [...front, ...old.runs.frozen(), ...rest.runs.frozen()]
  const lastId = laterId(stream.lastId, old.topId())
  const entriesAdded = Number(stream.entriesAdded) + old.length
  stream.rewind({ lastId, maxDeletedId: stream.maxDeletedId, entriesAdded }, runs)
  index.generations = generations
  index.copiedTo = laterId(index.copiedTo, former.copiedTo)
  index.lost = index.lost.filter(([first, last]) => first.ms < from || last.ms > to)
  index.looksAt = 0
  index.loadedAt = now
  live.state.table.longStreams.note(live.key, stream)
  return true
}
