// Which replay each job of a group belongs to, from JOB_KEYS_LEVEL on. It is a part of the trail. In snapshots:
//
//   ranges     := 6, group, count, ( ID before, last ID, replay ) x count
//   unfinished := 7, rows of the group that was named last
//
// A replay is named by a random number, and 0 stands for the first run.

import type { Reader } from '../../../base/bytes.ts'
import type { IdSeries } from '../../../base/id-series.ts'
import { limits } from '../../../base/limits.ts'
import type { SnapshotParts } from '../../encoding/part.ts'
import { partsOfRows, readId, readRows, writeId } from '../../encoding/tagged-parts.ts'
import { clipped, type IdRange } from '../lineage.ts'
import { type FixedRows, ID_WORDS, Rows, rowsBytes } from '../rows.ts'
import { compareIds, MAX_ID, MIN_ID, type StreamId } from '../stream-id.ts'

export const RANGES = 6
export const UNFINISHED = 7

/** These bounds decide the state, so they change only with a level. Deleted groups count too. */
const RANGES_MAX = 256
const GROUPS_MAX = 2 * limits.managedGroupsMax
const REPLAY = ID_WORDS
const WORDS = ID_WORDS + 1
const REPLAY_MAX = 0xffff_ffff
const RANGE_BYTES_MIN = 5
/** Approximate memory. */
const GROUP_BYTES = 512
const RANGE_BYTES = 160

type Range = IdRange & { readonly replay: number }

export class GroupReplays {
  /** Rising. The array never changes. */
  ranges: readonly Range[]
  /** The jobs that a seek has found unfinished. Each stays in its run until the group has finished it. */
  readonly unfinished: Rows

  constructor(ranges: readonly Range[] = [], unfinished = new Rows(WORDS)) {
    this.ranges = ranges
    this.unfinished = unfinished
  }

  #rangeFrom(id: StreamId): Range | undefined {
    return this.ranges.find(({ last }) => compareIds(last, id) >= 0)
  }

  replayOf(id: StreamId): number {
    if (this.unfinished.seek(id)) return this.unfinished.word(REPLAY)
    const range = this.#rangeFrom(id)
    return range !== undefined && compareIds(range.after, id) < 0 ? range.replay : 0
  }

  /** Whether `replayOf` gives the same for all entries of `series`, which ends at `last`. */
  areAlike(series: IdSeries, last: StreamId): boolean {
    if (this.unfinished.hasAnyOf(series)) return false
    const range = this.#rangeFrom(series)
    if (range === undefined || compareIds(last, range.after) <= 0) return true
    return compareIds(range.after, series) < 0 && compareIds(last, range.last) <= 0
  }

  /** Lets the job `id` stay in `replay`, whatever ranges come. */
  keep(id: StreamId, replay: number): void {
    this.unfinished.place(id)
    this.unfinished.setWord(REPLAY, replay)
  }

  finish(id: StreamId): void {
    if (this.unfinished.seek(id)) this.unfinished.remove()
  }

  /** @param finishedTo no entry up to this ID runs again without another seek */
  begin(range: Range, finishedTo: StreamId): void {
    const before = clipped(this.ranges, { after: finishedTo, last: range.after })
    const after = clipped(this.ranges, { after: range.last, last: MAX_ID })
    this.ranges = [...before, range, ...after].slice(-RANGES_MAX)
  }

  /** A restore has put the entries of `old` up to `edge` in front. */
  takeIn(old: GroupReplays, edge: StreamId): void {
    const before = clipped(old.ranges, { after: MIN_ID, last: edge })
    const after = clipped(this.ranges, { after: edge, last: MAX_ID })
    this.ranges = [...before, ...after].slice(-RANGES_MAX)
    const rows = old.unfinished
    for (rows.first(); rows.valid && compareIds(rows.id(), edge) <= 0; rows.next())
      this.keep(rows.id(), rows.word(REPLAY))
  }
}

export class Replays {
  /** In the order of their last seeks. */
  readonly groups = new Map<string, GroupReplays>()
  #lastRead: GroupReplays | null = null

  /** @param exists whether the stream has a group. Beyond the limit, one that it has lost is forgotten */
  open(name: string, exists: (name: string) => boolean): GroupReplays {
    const { groups } = this
    const own = groups.get(name) ?? new GroupReplays()
    groups.delete(name)
    if (groups.size >= GROUPS_MAX) {
      const names = [...groups.keys()]
      groups.delete(names.find(each => !exists(each)) ?? (names[0] as string))
    }
    groups.set(name, own)
    return own
  }

  memoryBytes(): number {
    let bytes = 0
    if (this.groups.size > 0)
      for (const [name, { ranges, unfinished }] of this.groups)
        bytes +=
          GROUP_BYTES +
          name.length +
          ranges.length * RANGE_BYTES +
          rowsBytes(unfinished.size, WORDS)
    return bytes
  }

  copy(): Replays {
    const copy = new Replays()
    for (const [name, { ranges, unfinished }] of this.groups)
      copy.groups.set(name, new GroupReplays(ranges, unfinished.copy()))
    return copy
  }

  /** The parts have the present state, whenever they are written. */
  parts(): SnapshotParts {
    return partsOf([...this.groups].map(([name, own]) => [name, own.ranges, own.unfinished.cut()]))
  }

  /** Reads one part, after its tag. @returns what is wrong, or null */
  read(tag: number, reader: Reader): string | null {
    const last = this.#lastRead
    if (tag === RANGES) return this.#readRanges(reader)
    if (last === null) return 'the unfinished jobs of a replay follow its ranges'
    return readRows(reader, WORDS, (id, [replay = 0]) => {
      last.keep(id, replay)
      return null
    })
  }

  #readRanges(reader: Reader): string | null {
    const name = reader.latin1()
    const ranges: Range[] = []
    for (let left = reader.things(RANGE_BYTES_MIN); left > 0; left -= 1) {
      const [after, last, replay] = [readId(reader), readId(reader), reader.count()]
      if (compareIds(after, last) >= 0 || compareIds(after, ranges.at(-1)?.last ?? MIN_ID) < 0)
        return 'replays have rising IDs'
      if (replay > REPLAY_MAX || ranges.push({ after, last, replay }) > RANGES_MAX)
        return 'the replays of a group are within their limits'
    }
    this.#lastRead = new GroupReplays(ranges)
    this.groups.set(name, this.#lastRead)
    return this.groups.size > GROUPS_MAX ? 'few groups have replays' : null
  }
}

function* partsOf(groups: readonly [string, readonly Range[], FixedRows][]): SnapshotParts {
  for (const [name, ranges, rows] of groups) {
    const { writer } = yield
    writer.u8(RANGES)
    writer.latin1(name)
    writer.varint(ranges.length)
    for (const { after, last, replay } of ranges) {
      writeId(writer, after)
      writeId(writer, last)
      writer.varint(replay)
    }
    yield* partsOfRows(UNFINISHED, rows)
  }
}
