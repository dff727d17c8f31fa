// The entries in a reply of XREADGROUP, as slices of their blocks.
//
// Consume and Work send a slice with one copy. To all others the reply is an ordinary array, whose items are made when
// they are first used.

import { idIn } from '../../../base/id-series.ts'
import { type ArraySize, array, EMPTY_ARRAY, type Reply } from '../../replies/reply.ts'
import { entryRepliesBytes, replyBytes } from '../../replies/reply-room.ts'
import { type BlockSlice, boundsIn } from '../block.ts'

/** Entries that a group has delivered for the first time. */
export type SliceReply = {
  readonly kind: 'slice'
  readonly slice: BlockSlice
  /** The integers that follow the fields of each entry but the last, and the items that follow those of the last. */
  readonly numbers: readonly Reply[]
  readonly lastNumbers: readonly Reply[]
}

export type ReadPart = Reply | SliceReply

class SlicedReply {
  readonly kind = 'array'
  readonly parts: readonly ReadPart[]
  readonly size: ArraySize
  #items: Reply[] | null = null

  constructor(parts: readonly ReadPart[]) {
    let count = 0
    let bytes = replyBytes(EMPTY_ARRAY)
    for (const part of parts) {
      count += part.kind === 'slice' ? part.slice.count : 1
      bytes += part.kind === 'slice' ? bytesOf(part) : replyBytes(part)
    }
    this.parts = parts
    this.size = { count, bytes }
  }

  get items(): readonly Reply[] {
    if (this.#items !== null) return this.#items
    const items: Reply[] = []
    for (const part of this.parts) {
      if (part.kind !== 'slice') items.push(part)
      else for (const entry of entriesOf(part)) items.push(entry)
    }
    this.#items = items
    return items
  }
}

function bytesOf({ slice, numbers, lastNumbers }: SliceReply): number {
  const { count, names, wordBytes } = slice
  const words = count * names.length + (count - 1) * numbers.length
  const lastBytes = lastNumbers.reduce((sum, each) => sum + replyBytes(each), 0)
  return entryRepliesBytes(count, words, wordBytes) + lastBytes
}

export function entriesOf({ slice, numbers, lastNumbers }: SliceReply): Reply[] {
  const { bytes, count } = slice
  return boundsIn(slice).map((bounds, i) => {
    const id: Reply = { kind: 'id', id: idIn(slice, i) }
    const fields: Reply = { kind: 'bulks', bytes, bounds }
    const more = i === count - 1 ? lastNumbers : numbers
    return array(more.length === 0 ? [id, fields] : [id, fields, ...more])
  })
}

export function replyOfParts(parts: readonly ReadPart[]): Reply {
  return parts.every(part => part.kind !== 'slice') ? array(parts) : new SlicedReply(parts)
}

/** The entries of one stream in a reply. One that has come from another node has no slices. */
export function partsOf(reply: Reply | undefined): readonly ReadPart[] {
  if (reply instanceof SlicedReply) return reply.parts
  return reply?.kind === 'array' ? reply.items : []
}
