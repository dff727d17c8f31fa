// An extent as one replica knows it. Its name and its facts are replicated state. Where its bytes are is not.

import type { Reader, Writer } from '../../../base/bytes.ts'
import type { ExtentName } from '../../../base/extent.ts'
import { compareIds, type StreamId } from '../stream-id.ts'
import { type ExtentIndex, type FileFacts, INDEX } from './extent-file.ts'

export type ExtentFacts = FileFacts & {
  /** Sixteen hexadecimal digits, drawn by the leader that closed it. */
  readonly id: string
}

/** The first and the last ID. */
export type IdRange = readonly [StreamId, StreamId]

/** The table of its replica (extent-table.ts). */
export interface ExtentOwner {
  noteFlaws(extent: Extent, flaws: readonly number[]): void
  /** A command waits for the repair of `extent`. */
  noteAwaited(extent: Extent): void
}

export class Extent implements ExtentFacts, ExtentName {
  readonly owner: ExtentOwner
  readonly id: string
  readonly name: string
  readonly size: number
  readonly blocks: number
  readonly entries: number
  readonly indexBytes: number
  readonly checksum: number
  /** Of the entries that streams have had in it here, for errors while its index is unreadable. */
  ids: IdRange | null = null
  /** The file, until it is durable. */
  image: Buffer | null = null
  /** The table's `serial` when the state last got it. */
  serial = 0
  /** The parts of the file that are known to be damaged (extent-file.ts); null: none. */
  flaws: Set<number> | null = null
  /** Kept while blocks are damaged, so that a leader can tell at once which writes need them. */
  keptIndex: ExtentIndex | null = null
  /** It has flaws, and the last attempt to repair them has failed. */
  isLost = false
  /** That attempt has had an answer from every replica. */
  isAnswered = false
  /** Nor can any of them still get it from its log. */
  isLostForGood = false

  constructor(owner: ExtentOwner, facts: ExtentFacts) {
    this.owner = owner
    this.id = facts.id
    this.name = nameOf(facts)
    this.size = facts.size
    this.blocks = facts.blocks
    this.entries = facts.entries
    this.indexBytes = facts.indexBytes
    this.checksum = facts.checksum
  }

  /** A stream has the entries from `first` to `last` in it. */
  noteIds(first: StreamId, last: StreamId): void {
    const [low, high] = this.ids ?? [first, last]
    this.ids = [compareIds(first, low) < 0 ? first : low, compareIds(last, high) > 0 ? last : high]
  }

  /** Whether block i, or the index, is known to be unreadable. */
  hasFlawAt(i: number): boolean {
    return this.flaws !== null && (this.flaws.has(INDEX) || this.flaws.has(i))
  }
}

export function nameOf({ id, checksum }: ExtentFacts): string {
  return `${id}-${checksum.toString(16).padStart(8, '0')}`
}

/** id, varint size, varint blocks, varint entries, varint bytes of the index, u32 checksum. */
export function writeFacts(writer: Writer, facts: ExtentFacts): void {
  writer.latin1(facts.id)
  for (const value of [facts.size, facts.blocks, facts.entries, facts.indexBytes])
    writer.varint(value)
  writer.u32(facts.checksum)
}

export function readFacts(reader: Reader): ExtentFacts {
  return {
    id: reader.latin1(),
    size: reader.count(),
    blocks: reader.count(),
    entries: reader.count(),
    indexBytes: reader.count(),
    checksum: reader.u32(),
  }
}
