// Makes tables of ids or of cells from some records of a backup's tables, and finds what a live table lacks.

import type { Ms } from '../../base/types.ts'
import { ReplyError } from '../../client/errors.ts'
import type { Executor } from '../../client/executor.ts'
import { ask, LoadError } from '../../load/target.ts'
import type { Value } from '../../machine/keys/value.ts'
import { Generation } from '../../machine/stream/jobs/table/generation.ts'
import { JobIndex } from '../../machine/stream/jobs/table/job-index.ts'
import { blockLimits } from '../../machine/stream/jobs/table/job-table.ts'
import { frontOf } from '../../machine/stream/jobs/table/sweep.ts'
import {
  expiryOf,
  expirySecondOf,
  fieldsOfRecord,
  isFinished,
  type TableRecord,
} from '../../machine/stream/jobs/table/table-record.ts'
import type { JoinFacts } from '../../machine/stream/join-plan.ts'
import { Stream } from '../../machine/stream/stream.ts'
import {
  compareIds,
  formatId,
  MAX_ID,
  nextId,
  type StreamId,
} from '../../machine/stream/stream-id.ts'

export type Table = Stream & { readonly jobIndex: JobIndex }

export function isTable(value: Value): value is Table {
  return value instanceof Stream && value.jobIndex !== null
}

/** Whether it is a stream of clients. A restore treats a table like the strings that hold ids. */
export function hasEntries(value: Value): boolean {
  return value instanceof Stream && value.jobIndex === null
}

/** The newest record of each id, in the order of the table, as far as it comes before `end`. */
export function* newestIn(table: Table, end: StreamId = MAX_ID): Generator<TableRecord> {
  const { jobIndex, runs } = table
  for (let from = table.firstId(); compareIds(from, table.topId()) <= 0;)
    for (const record of frontOf(table, from)) {
      const place = record.place as StreamId
      if (compareIds(place, end) >= 0) return
      if (jobIndex.isNewest(runs, record)) yield jobIndex.shortened(record)
      from = nextId(place) as StreamId
    }
}

/** Like `newestIn`, by the time of writing. Each record comes with the position of its table. */
export function* newestInAll(tables: readonly Table[]): Generator<[number, TableRecord]> {
  const rests = tables.map(table => newestIn(table))
  const heads = rests.map(rest => rest.next().value as TableRecord | undefined)
  for (;;) {
    let first = -1
    for (const [i, head] of heads.entries())
      if (head !== undefined && head.writtenAt < (heads[first]?.writtenAt ?? Infinity)) first = i
    if (first < 0) return
    yield [first, heads[first] as TableRecord]
    heads[first] = rests[first]?.next().value
  }
}

/** A table of one generation, which is only sent. Its index tells the memory that it will take. */
export class NewTable {
  readonly stream = Object.assign(new Stream(), { jobIndex: new JobIndex() })
  readonly #generation: Generation

  constructor(ms: Ms) {
    this.#generation = new Generation(ms, [0, 0])
    this.stream.jobIndex.generations.push(this.#generation)
  }

  /** Appends a record to the table. It replaces any earlier record with its id. */
  add(record: TableRecord): void {
    const { ms, next: seq } = this.#generation
    this.stream.append({ ms, seq }, fieldsOfRecord(record), 0, blockLimits.records)
    this.stream.jobIndex.add(record.id, seq, expirySecondOf(record), null, record.writtenAt)
  }
}

/** Whether the live table at `key` is a later state of `old`. No two tables have different records under one ID. */
async function continues(
  target: Executor,
  key: Buffer,
  { firstId, lastId }: JoinFacts,
  old: Table,
): Promise<boolean> {
  const top = old.topId()
  if (compareIds(top, firstId) < 0) return top.ms === firstId.ms
  if (top.ms >= lastId.ms) return compareIds(top, lastId) <= 0
  const found = await ask(target, ['XRANGE', key, formatId(top), formatId(top)], key).catch(
    (error: unknown) => {
      // If that record is lost, the shard decides.
      if (!(error instanceof LoadError && error.cause instanceof ReplyError)) throw error
      return []
    },
  )
  return Array.isArray(found) && found.length > 0
}

/**
 * What a live table must be joined with. If it has outlived its queue, the sweep may have dropped the records of jobs
 * that had waited beyond their time. Those come back in a generation of their own, and count only if their jobs do.
 * Cells have no time, so all that were swept come back.
 *
 * @returns null: it lacks nothing
 */
export async function lackedBy(
  target: Executor,
  key: Buffer,
  live: JoinFacts,
  old: Table,
): Promise<Table | null> {
  if (!(await continues(target, key, live, old))) return old
  const ms = Number(old.firstId().ms) - 1
  const swept = new NewTable(ms)
  for (const record of newestIn(old, live.firstId))
    if (!isFinished(record) && expiryOf(record) <= Date.now()) swept.add(record)
  return swept.stream.length > 0 && ms > 0 ? swept.stream : null
}
