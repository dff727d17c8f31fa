// Writes a stream into a snapshot, in parts: facts, producers, blocks, groups.
//
//   head   := 0, last ID, max deleted ID, entries added, count of blocks, count of groups
//   blocks := 1, count, block x count
//   block  := base ID, count of entries, name bytes, entry bytes    (as block.ts encodes them)
//   name   := 2, name                                                 (begins a group)
//   group  := 3, a part of the group begun last
//   idmp   := 4, a part of the idempotent producers                   (idempotence.ts; omitted without any)
//   more   := 5, a part of stream-delivery.ts                         (omitted in a stream without it)
//
// Blocks are written as they are in memory, without the space of trimmed entries. So a restored follower has
// the same blocks as its leader.

import type { Writer } from '../../base/bytes.ts'
import { type Cut, cutOf, type SnapshotParts, writeItems } from '../encoding/part.ts'
import { writeId } from '../encoding/tagged-parts.ts'
import type { Block } from './block.ts'
import type { GroupGuard, Groups } from './groups/groups.ts'
import type { Referring } from './groups/references.ts'
import type { Half, StreamId } from './stream-id.ts'

export const PART_HEAD = 0
export const PART_BLOCKS = 1
export const PART_GROUP_NAME = 2
export const PART_GROUP = 3
export const PART_IDEMPOTENCE = 4
export const PART_DELIVERY = 5

type Cuttable = {
  readonly lastId: StreamId
  readonly maxDeletedId: StreamId
  readonly entriesAdded: Half
  readonly idempotence: { cut(): Cut } | null
  readonly delivery: { cut(): Cut } | null
  readonly groups: Groups
}

/** Writes the parts of `cut`, each after the number `kind`. */
function* partsOfCut(kind: number, cut: Cut): SnapshotParts {
  for (let isLast = false; !isLast; ) {
    const { writer, bytesMax } = yield
    writer.u8(kind)
    isLast = cut.write(writer, bytesMax)
  }
}

function* partsOfBlocks(blocks: readonly Block[]): SnapshotParts {
  for (let next = 0; next < blocks.length; ) {
    const { writer, bytesMax } = yield
    const end = writer.length + bytesMax
    writer.u8(PART_BLOCKS)
    next = writeItems(writer, blocks, next, end, block => {
      writeId(writer, block.base)
      writer.varint(block.count)
      writer.varint(block.namesEnd)
      writer.varint(block.end - block.start)
      writer.raw(block.bytes, 0, block.namesEnd)
      writer.raw(block.bytes, block.start, block.end)
    })
  }
}

export class StreamCut implements Cut, GroupGuard {
  readonly #source: Groups
  /** Cuts of groups that were about to change before they were written; null: the group is written. */
  readonly #early = new Map<Referring, Cut | null>()
  readonly #parts: Cut

  /** @param blocks must not change any more */
  constructor(stream: Cuttable, blocks: readonly Block[]) {
    this.#source = stream.groups
    this.#parts = cutOf(this.#write(stream, blocks))
  }

  beforeGroup(group: Referring): void {
    if (!this.#early.has(group)) this.#early.set(group, group.cut())
  }

  close(): void {
    this.#source.unguard(this)
  }

  write(writer: Writer, bytesMax: number): boolean {
    const isLast = this.#parts.write(writer, bytesMax)
    if (isLast) this.close()
    return isLast
  }

  *#write(stream: Cuttable, blocks: readonly Block[]): SnapshotParts {
    const { lastId, maxDeletedId, entriesAdded } = stream
    const idempotence = stream.idempotence?.cut()
    const delivery = stream.delivery?.cut()
    const groups = this.#source.guard(this)
    const { writer } = yield
    writer.u8(PART_HEAD)
    writeId(writer, lastId)
    writeId(writer, maxDeletedId)
    writer.varint(entriesAdded)
    writer.varint(blocks.length)
    writer.varint(groups.length)
    if (idempotence !== undefined) yield* partsOfCut(PART_IDEMPOTENCE, idempotence)
    if (delivery !== undefined) yield* partsOfCut(PART_DELIVERY, delivery)
    yield* partsOfBlocks(blocks)
    groups.sort(([a], [b]) => (a < b ? -1 : 1))
    for (const [name, group] of groups) {
      const { writer } = yield
      writer.u8(PART_GROUP_NAME)
      writer.latin1(name)
      const cut = this.#early.get(group) ?? group.cut()
      this.#early.set(group, null)
      yield* partsOfCut(PART_GROUP, cut)
    }
  }
}
