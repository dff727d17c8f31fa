// The table of one queue, for the length of a command: it finds records, and appends new ones.

import type { Ms } from '../../../../base/types.ts'
import type { ApplyContext } from '../../../command.ts'
import { isDeadAt } from '../../../keys/key-record.ts'
import type { Keyspace } from '../../../keys/keyspace.ts'
import { Stream } from '../../stream.ts'
import { Generation, type Seed } from './generation.ts'
import { forgetBlock, JobIndex } from './job-index.ts'
import { tableKeyOf } from './table-key.ts'
import { expirySecondOf, fieldsOfRecord, type TableRecord } from './table-record.ts'

/** A lookup goes through half a block. This decides the state, so only a level or a test changes it. */
export const blockLimits = { records: 128 }
/** So long after a write, the leader looks whether the table needs a sweep. */
export const LOOK_MS: Ms = 1_000
/** The sweep looks at least this often, since jobs leave without a record. */
export const UNSEEN_MS_MAX: Ms = 86_400_000
/** On a full node, a table takes no more records once so much of it waits for the disk. */
export const FULL_TABLE_BYTES = 32 * 1024 * 1024

export class JobTable {
  readonly state: Keyspace
  readonly key: string
  readonly stream: Stream
  readonly index: JobIndex
  #isChanged = false

  constructor(state: Keyspace, key: string, stream: Stream) {
    this.state = state
    this.key = key
    this.stream = stream
    this.index = stream.jobIndex as JobIndex
    forgetBlock()
  }

  /** The table of `queue`, if it has one. This changes nothing, so forecasts may use it. */
  static of(state: Keyspace, queue: string, key = tableKeyOf(queue)): JobTable | null {
    const record = key === null ? null : state.recordOf(key)
    if (!(record?.value instanceof Stream) || record.value.jobIndex === null) return null
    const isDead = record.expiry !== 0 && isDeadAt(record, state.shared.expiryNow)
    return isDead ? null : new JobTable(state, record.key, record.value)
  }

  /** Creates a table under `key`, which must be free. A record must follow. @param looksAt see `JobIndex` */
  static create(state: Keyspace, key: string, at: ApplyContext, looksAt: Ms): JobTable {
    const stream = new Stream()
    const seed: Seed = [at.prng.next() >>> 0, at.prng.next() >>> 0]
    stream.jobIndex = new JobIndex()
    stream.jobIndex.generations.push(new Generation(Math.max(at.now, 1), seed))
    stream.jobIndex.looksAt = Math.min(looksAt, at.now + UNSEEN_MS_MAX)
    state.put(key, stream)
    return new JobTable(state, key, stream)
  }

  /** The table of `queue`, which is created if necessary. A record must follow. @returns null: its key is not free */
  static open(
    state: Keyspace,
    queue: string,
    at: ApplyContext,
    looksAt: Ms,
    key = tableKeyOf(queue),
  ): JobTable | null {
    const table = JobTable.of(state, queue, key)
    return table !== null || key === null || state.has(key)
      ? table
      : JobTable.create(state, key, at, looksAt)
  }

  /** See `JobIndex.find`. */
  find(id: string, isRequest = false, skipsLost = false): TableRecord | null {
    return this.index.find(this.stream.runs, id, isRequest, skipsLost)
  }

  /** To be called before any change, since snapshots and savepoints must see the table as it was. */
  beforeChange(now: Ms): void {
    if (this.#isChanged) return
    this.#isChanged = true
    this.state.value(this.key)
    this.state.noteChange(this.key)
    this.state.alarms.advance(this.key, now + LOOK_MS)
  }

  /** Makes `record` the newest of its id. @param replaced the newest so far. It may be the same object */
  append(record: TableRecord, replaced: TableRecord | null, now: Ms): void {
    const { stream, index } = this
    this.beforeChange(now)
    let generation = index.generations.at(-1) as Generation
    if (!generation.takesRecords) {
      generation = new Generation(Math.max(now, generation.ms + 1), generation.seed)
      index.generations.push(generation)
    }
    const place = { ms: generation.ms, seq: generation.next }
    record.writtenAt = now
    if (record.isCopy) index.copiedTo = place
    if (stream.append(place, fieldsOfRecord(record), 0, blockLimits.records))
      this.state.table.longStreams.note(this.key, stream)
    index.add(record.id, place.seq, expirySecondOf(record), replaced, now)
  }

  /** Like `append`, for an id that has a record only after a restore. */
  appendNew(record: TableRecord, now: Ms): void {
    this.append(record, this.find(record.id, false, true), now)
  }

  /** Writes a stored record again, after a change that is no step in its job's life. */
  rewrite(record: TableRecord, now: Ms): void {
    record.isCopy = record.location === 'done' && !record.isGone
    this.append(record, record, now)
  }
}
