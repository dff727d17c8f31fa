// Quicker ways for the later entries of a batch, which give the state that XADD would give.
//
// Whether a replica takes them may depend on what is no part of the state, such as its listeners. The fuzzer
// test/fuzz/batches.test.ts compares both ways.

import { ByteCopier } from '../../../base/byte-copier.ts'
import { limits } from '../../../base/limits.ts'
import type { Ms } from '../../../base/types.ts'
import type { ApplyContext } from '../../command.ts'
import { EVENT } from '../../keys/key-events.ts'
import type { Keyspace } from '../../keys/keyspace.ts'
import { hasIdOptions, jobIdWord, REMEMBER_DEFAULT, REMEMBER_DEFAULT_MS } from '../jobs/format.ts'
import { idKeyOf, recordKeyOf } from '../jobs/record.ts'
import { mayHaveStrings } from '../jobs/records.ts'
import { AlikeRecords } from '../jobs/table/alike-records.ts'
import { JobTable } from '../jobs/table/job-table.ts'
import { newTableRecord } from '../jobs/table/table-record.ts'
import type { Stream } from '../stream.ts'
import { type BatchEntries, PackedEntries } from './batch-entries.ts'
import type { XaddArgs } from './xadd.ts'

const AHEAD_MAX = 256

export interface Shortcut {
  /**
   * Adds the current entry, and perhaps later ones, under the IDs after the stream's last.
   *
   * @returns how many it has added; 0: XADD must add the current one
   */
  append(entries: BatchEntries): number
}

/** To be called after an entry with the options `head` was added to the stream at `key`. */
export function shortcutFor(
  state: Keyspace,
  key: string,
  { delivery, producer, id }: XaddArgs,
  at: ApplyContext,
): Shortcut | null {
  if (producer > 0 || id !== null || delivery?.isDelayed || delivery?.hasTenants) return null
  const stream = state.stream(key) as Stream
  // With so much room, all IDs of the batch are exact numbers with the same time, and ReplyRuns folds them.
  if (!Number.isSafeInteger(Number(stream.lastId.seq) + 2 * limits.batchEntriesMax)) return null
  const entries = new NextEntries(state, key, stream, at)
  if (delivery === null) return entries
  const { rememberMs, ttl, usesTable } = delivery
  const table = usesTable ? JobTable.of(state, key) : null
  if (rememberMs === null || ttl !== null || table === null) return null
  const ms = rememberMs === REMEMBER_DEFAULT ? REMEMBER_DEFAULT_MS : rememberMs
  return new NextJobs(table, key, entries, ms, at.now)
}

/** Plain entries need none of the look-ups of XADD. */
class NextEntries implements Shortcut {
  readonly stream: Stream
  readonly #state: Keyspace
  readonly #key: string
  readonly #at: ApplyContext
  readonly #copier = new ByteCopier()

  constructor(state: Keyspace, key: string, stream: Stream, at: ApplyContext) {
    this.#state = state
    this.#key = key
    this.stream = stream
    this.#at = at
  }

  append(entries: BatchEntries): number {
    this.appendOne(entries)
    return this.mayCopy(entries) ? 1 + this.#fillBlock(entries) : 1
  }

  /** Whether many entries may be added in one step. */
  mayCopy(entries: BatchEntries): entries is PackedEntries {
    return entries instanceof PackedEntries && this.#state.shared.listener === null
  }

  /** Adds exactly `count` entries after the current one. */
  appendFollowing(entries: PackedEntries, count: number): void {
    for (let left = count - this.#fillBlock(entries, count); left > 0;) {
      entries.next()
      this.appendOne(entries)
      left -= 1 + this.#fillBlock(entries, left - 1)
    }
  }

  #fillBlock(entries: PackedEntries, most?: number): number {
    const { shared, queues } = this.#state
    const count = this.stream.appendPacked(entries, shared.blockEntries, this.#copier, most)
    if (count > 0) queues?.wrote(this.#key, this.stream, count, this.#at)
    return count
  }

  appendOne(entries: BatchEntries): void {
    const { stream } = this
    const state = this.#state
    const { blockEntries } = state.shared
    const isCopied =
      entries instanceof PackedEntries &&
      stream.appendPacked(entries.current(), blockEntries, this.#copier) > 0
    if (!isCopied) {
      const { ms, seq } = stream.lastId
      const id = { ms, seq: (seq as number) + 1 }
      if (stream.append(id, entries.entry, entries.firstField, blockEntries))
        state.table.longStreams.note(this.#key, stream)
    }
    state.queues?.wrote(this.#key, stream, 1, this.#at)
    if (state.shared.listener !== null) state.notify(EVENT.STREAM, 'xadd', this.#key)
  }
}

/** A job whose `id` is new, and has no options, needs only its entry and its record. */
class NextJobs implements Shortcut {
  readonly #table: JobTable
  readonly #entries: NextEntries
  readonly #rememberMs: Ms
  readonly #now: Ms
  readonly #idBytesMax: number
  /** What the keys of the queue's strings begin with. It is empty if there can be none. */
  readonly #prefixes: readonly string[]
  /** How many ids are hashed in advance. A duplicate wastes those behind it. */
  #ahead = AHEAD_MAX

  constructor(table: JobTable, key: string, entries: NextEntries, rememberMs: Ms, now: Ms) {
    const prefixes = [idKeyOf(key, '') as string, recordKeyOf(key, '') as string] as const
    this.#table = table
    this.#entries = entries
    this.#rememberMs = rememberMs
    this.#now = now
    this.#idBytesMax = limits.keyBytesMax - prefixes[1].length
    this.#prefixes = mayHaveStrings(table.state, table, key) ? prefixes : []
  }

  append(entries: BatchEntries): number {
    const { entry, firstField } = entries
    const word = jobIdWord(entry, firstField, entry.count)
    const id = entry.latin1(word)
    if (id.length > this.#idBytesMax || hasIdOptions(entry, firstField) || !this.#isNew(id))
      return 0
    this.#entries.appendOne(entries)
    const first = { location: 'queue', entryId: this.#entries.stream.lastId } as const
    const record = newTableRecord(id, first, this.#rememberMs, this.#now)
    this.#table.append(record, null, this.#now)
    if (!this.#entries.mayCopy(entries)) return 1
    const alike = new AlikeRecords(this.#table, entry.buffer)
    entries.lookAhead(word, this.#ahead, (from, to) => alike.noteId(from, to))
    const needsLook = this.#prefixes.length > 0 || this.#table.index.generations.length > 1
    const count = alike.addAfter(record, this.#idBytesMax, needsLook ? id => this.#isNew(id) : null)
    this.#entries.appendFollowing(entries, count)
    this.#ahead = Math.min(4 * count + 1, AHEAD_MAX)
    return 1 + count
  }

  #isNew(id: string): boolean {
    const table = this.#table
    for (const prefix of this.#prefixes)
      if (table.state.recordOf(prefix + id) !== null) return false
    return table.find(id) === null
  }
}
