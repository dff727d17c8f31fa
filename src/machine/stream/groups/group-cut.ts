// Writes a consumer group into a snapshot, in parts.
//
//   part     := [head] u32 count, consumer x count, u32 count, row x count
//   head     := last ID, u8 marks, [entries read], [place of the next release],
//               count of consumers, count of pending entries                           (first part only)
//   marks    := bits: 1, entries read follow (else unknown); 2, a place follows (else it is 1);
//               4, the parts of management.ts follow those of the group
//   consumer := name, seen time, active time                                           (by name)
//   row      := ms, seq, owner, time less the time of the row before, delivery count   (by ID)
//
// A released entry has its place in the order of release instead of a time. An owner is the position of
// its consumer by name, from 1; 0: no owner. Consumers' numbers in memory differ between replicas that
// were restored at different times.

import type { Writer } from '../../../base/bytes.ts'
import type { Ms } from '../../../base/types.ts'
import { type Cut, writeItems } from '../../encoding/part.ts'
import { type FixedRows, halfAt } from '../rows.ts'
import type { Half, StreamId } from '../stream-id.ts'
import { PENDING_COUNT, PENDING_OWNER, PENDING_TIME } from './pending.ts'

/** Marks of a group's head. */
export const MARK_ENTRIES_READ = 1
export const MARK_RELEASES = 2
export const MARK_MANAGED = 4

export type GroupFacts = {
  readonly lastId: StreamId
  readonly entriesRead: Half | null
  readonly nextRelease: number
}

export type ConsumerFacts = {
  readonly name: string
  readonly number: number
  readonly seenTime: Ms
  readonly activeTime: Ms
}

export class GroupCut implements Cut {
  readonly #facts: GroupFacts
  readonly #consumers: ConsumerFacts[] = []
  readonly #pending: FixedRows
  readonly #management: Cut | null
  #isWritten = false
  /** Position by name for each consumer's number; null: the consumers are not sorted yet. */
  #places: number[] | null = null
  #nextConsumer = 0
  #nextChunk = 0
  /** Next row within the chunk, from 0. */
  #nextRow = 0

  /** @param pending rows of group.ts: ID, time, count, owner */
  constructor(
    facts: GroupFacts,
    consumers: Iterable<ConsumerFacts>,
    pending: FixedRows,
    management: Cut | null,
  ) {
    this.#management = management
    this.#facts = facts
    this.#pending = pending
    for (const { name, number, seenTime, activeTime } of consumers)
      this.#consumers.push({ name, number, seenTime, activeTime })
  }

  write(writer: Writer, bytesMax: number): boolean {
    if (this.#isWritten && this.#management !== null)
      return this.#management.write(writer, bytesMax)
    const end = writer.length + bytesMax
    const places = this.#places ?? this.#writeHead(writer)
    this.#nextConsumer = writeItems(writer, this.#consumers, this.#nextConsumer, end, consumer => {
      writer.latin1(consumer.name)
      writer.f64(consumer.seenTime)
      writer.f64(consumer.activeTime)
    })
    const all = this.#nextConsumer === this.#consumers.length
    this.#writeRows(writer, places, all ? end : 0)
    this.#isWritten = all && this.#nextChunk === this.#pending.chunks.length
    return this.#isWritten && this.#management === null
  }

  #writeHead(writer: Writer): number[] {
    this.#consumers.sort((a, b) => (a.name < b.name ? -1 : 1))
    const places: number[] = [0]
    for (const [i, consumer] of this.#consumers.entries()) places[consumer.number] = i + 1
    this.#places = places
    const { lastId, entriesRead, nextRelease } = this.#facts
    writer.varint(lastId.ms)
    writer.varint(lastId.seq)
    writer.u8(
      (entriesRead === null ? 0 : MARK_ENTRIES_READ) +
        (nextRelease > 1 ? MARK_RELEASES : 0) +
        (this.#management === null ? 0 : MARK_MANAGED),
    )
    if (entriesRead !== null) writer.varint(entriesRead)
    if (nextRelease > 1) writer.varint(nextRelease)
    writer.varint(this.#consumers.length)
    writer.varint(this.#pending.size)
    return places
  }

  /** @param end where to stop; 0: writes no rows */
  #writeRows(writer: Writer, places: readonly number[], end: number): void {
    const countAt = writer.length
    writer.u32(0)
    const { chunks, width } = this.#pending
    let count = 0
    let before = 0
    while (end > 0 && this.#nextChunk < chunks.length && (count === 0 || writer.length < end)) {
      const { words, from, to } = chunks[this.#nextChunk] as FixedRows['chunks'][number]
      const at = (from + this.#nextRow) * width
      const time = Number(halfAt(words, at + PENDING_TIME))
      writer.varint(halfAt(words, at))
      writer.varint(halfAt(words, at + 2))
      writer.varint(places[words[at + PENDING_OWNER] as number] as number)
      writer.signed(time - before)
      writer.varint(halfAt(words, at + PENDING_COUNT))
      before = time
      count += 1
      this.#nextRow += 1
      if (from + this.#nextRow === to) {
        this.#nextChunk += 1
        this.#nextRow = 0
      }
    }
    writer.patchU32(countAt, count)
  }
}
